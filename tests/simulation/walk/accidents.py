"""What goes wrong, and what ends it. A number stands for the member at that position of the record."""

from dataclasses import replace
from datetime import timedelta

from cryptography import x509

from etcd_operator.etcd.quorum import quorum
from etcd_operator.observe.parse import SELECTED_NODE
from etcd_operator.resources.kinds import Kind
from tests.simulation import events, injections, maintenance
from tests.simulation.actual_state import actual_state
from tests.simulation.explore import LATEST, LATEST_IN_ETCD, STALE
from tests.simulation.kube_client import Call
from tests.simulation.kubernetes import NEVER_REMOVED, secret_data
from tests.simulation.lineage import owed, writes_in
from tests.simulation.nodes import Nodes
from tests.simulation.restore_pods import SECOND
from tests.simulation.scenario import NAMESPACE
from tests.simulation.triggers import at_once
from tests.simulation.walk import truth
from tests.simulation.walk.actions import ACTIONS, Action, action
from tests.simulation.wire import CallFailure, Disturbance

_NUMBERS = (0, 1, 2, 0, 1, 2, 3, 4)


def _on_member(name, event, *, weight=1, **how):
    """Add an action for a function of events.py that takes the number of a member."""

    def do(cluster, number):
        members = cluster.world.record.all_members
        if members:
            event(number % len(members), when=at_once, **how).do(cluster.world)
        return bool(members)

    ACTIONS[name] = Action(do, _NUMBERS, weight)


_on_member("pod", events.delete_pods, weight=2)
_on_member("container", events.restart_containers)
_on_member("sandbox", events.restart_sandboxes)
_on_member("evict", events.evict)
_on_member("force delete", events.force_delete_pod)
_on_member("stall", events.stall_pods)
_on_member("cut off", events.cut_off)
_on_member("slow", events.stop_replication, weight=2)
_on_member("mute", events.stop_serving)
_on_member("hide", events.hide_from_operator)
_on_member("disk full", events.fill_up)
_on_member("secret", lambda number, when: events.delete(Kind.SECRET, events.member(number), when=when))
_on_member("service", lambda number, when: events.delete(Kind.SERVICE, events.member(number), when=when))
_on_member("lose", events.delete_with_claims, weight=3)
_on_member("volume gone", events.claims_lost)
_on_member("empty", events.restart_sandboxes, emptied=True)
_on_member("empty in place", events.restart_containers, emptied=True)
_on_member("break log", events.damage)
_on_member("node off", events.on_node_of, says="is off", do=Nodes.power_off, weight=2)
_on_member("node cut off", events.on_node_of, says="is cut off", do=Nodes.cut_off)
_on_member("cordon", events.on_node_of, says="is cordoned", do=Nodes.cordon)


def _replace_node(nodes, name):
    """Delete a node with its disks, and add another one in its zone. Only such disks need a PersistentVolume."""
    if nodes.server.find(Kind.NODE, "", name) is None:
        return
    nodes.remove(name)
    del nodes.silent[name]
    for about in (claim["metadata"] for claim in nodes.server.list(Kind.CLAIM)):
        if about["annotations"].get(SELECTED_NODE) == name:
            nodes.etcd.remove_volume(about["uid"])
            host = {"key": "kubernetes.io/hostname", "operator": "In", "values": [name]}
            spec = {"nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [host]}]}}}
            if nodes.server.find(Kind.VOLUME, "", volume := f"pvc-{about['uid']}"):
                nodes.server.delete(Kind.VOLUME, "", volume)
            nodes.server.create(Kind.VOLUME, "", {"metadata": {"name": volume}, "spec": spec})
    nodes.add(f"{name}.new")


_on_member("node deleted", events.on_node_of, says="is deleted", do=_replace_node, weight=2)


@action(0, 1)
def cordon_others(cluster, number):
    """Cordon all nodes except that of one member, so that new members share its node."""
    world = cluster.world
    pod = world.members and world.server.find(Kind.POD, NAMESPACE, world.members[number % len(world.members)])
    if not pod or "nodeName" not in pod["spec"]:
        return False
    for node in world.server.list(Kind.NODE):
        world.nodes.cordon(node["metadata"]["name"], cordoned=node["metadata"]["name"] != pod["spec"]["nodeName"])
    return True


@action(weight=2)
def nodes_on(cluster):
    """All nodes are on and schedulable, and all members are connected."""
    events.every_node_on(when=at_once).do(cluster.world)


@action(weight=2)
def others_start(cluster):
    """The Pods that were stalled make progress."""
    cluster.world.nodes.stalled = frozenset()


@action(True, False)
def other_clusters_restart(cluster, do):
    """Other clusters use up the operator's limit on defragmentations and rotations, or have finished."""
    cluster.world.others_restart = do


@action()
def heal(cluster):
    """Every fault ends that can end by itself. What is lost, damaged or put back stays so."""
    world = cluster.world
    world.others_restart = False
    for event in (
        events.every_node_on,
        events.resume_pods,
        events.resume_replication,
        events.resume_serving,
        events.show_to_operator,
        events.free_space,
        events.operator_starts,
        events.inject,
    ):
        event(when=at_once).do(world)
    world.etcd.woken = world.etcd.unhashable = world.server.forbidden = frozenset()
    world.server.limits, world.server.policy_until = {}, None
    world.etcd.databases = {uid: replace(each, can_defragment=True) for uid, each in world.etcd.databases.items()}
    world.nodes.store = replace(world.nodes.store, available=True).changed(SECOND, available=True)
    for pod in world.server.list(Kind.POD):
        if injections.CRASHING[1] in pod["spec"]["containers"]:
            world.server.delete(Kind.POD, NAMESPACE, pod["metadata"]["name"])


@action(weight=2)
def power_cut(cluster):
    """All nodes restart, and so does the operator."""
    nodes = cluster.world.nodes
    for name in (node["metadata"]["name"] for node in nodes.server.list(Kind.NODE)):
        nodes.power_off(name)
        nodes.power_on(name)
    cluster.world.restart_operator()


@action(False, False, True)
def operator(cluster, is_up):
    (events.operator_starts if is_up else events.operator_stops)(when=at_once).do(cluster.world)


def _mishap(mishap):
    return Action(lambda cluster, number: cluster.world.tick(Disturbance(number, mishap)), (0, 0, 1, 2), 1)


ACTIONS["crash"] = _mishap(CallFailure.CRASH)
ACTIONS["lost call"] = _mishap(CallFailure.LOST_CALL)
ACTIONS["lost reply"] = _mishap(CallFailure.LOST_REPLY)


@action(1, 3)
def freeze(cluster, ticks):
    """A replica observes, is frozen for some ticks while another one works, and then acts."""
    world, then = cluster.world, cluster.world.copy()
    for _ in range(ticks):
        world.tick()
    world.tick(Disturbance(stale=dict.fromkeys(STALE, then.server), past=then.etcd, frozen=True, lease=then.lease))


@action(1, 4)
def late_calls(cluster, ticks):
    """The calls of the next reconcile arrive a second time after some ticks."""
    world, sent = cluster.world, cluster.world.server.now
    world.tick()
    calls = world.calls
    for _ in range(ticks):
        world.tick()
    for call in calls:
        if world.server.now - sent <= (LATEST if isinstance(call, Call) else LATEST_IN_ETCD):
            world.deliver_late(call)


@action()
def status_rejected(cluster):
    """A policy rejects every update of a status."""
    cluster.world.server.policy_until = NEVER_REMOVED


@action("Pod", "PersistentVolumeClaim")
def namespace_full(cluster, name):
    """A quota allows no more objects of this kind."""
    server, kind = cluster.world.server, next(kind for kind in Kind if kind.value.kind == name)
    server.limits = {kind: len(server.list(kind, NAMESPACE))}


@action()
def nodes_forbidden(cluster):
    cluster.world.server.forbidden = frozenset({Kind.NODE, Kind.VOLUME})


@action()
def bad_sidecar(cluster):
    """A webhook adds a container to each new Pod that keeps it from becoming ready."""
    cluster.world.server.injected = (injections.CRASHING,)


@action("prod", "prod", SECOND)
def store_down(cluster, name="prod"):
    cluster.world.nodes.store = cluster.world.nodes.store.changed(name, available=False)


@action()
def stale_leaders(cluster):
    """Each follower says that it still leads."""
    events.followers_claim_to_lead(when=at_once).do(cluster.world)


@action(2, 25, 25, 24 * 8, weight=3)
def hours(cluster, count):
    cluster.world.server.now += timedelta(hours=count)


@action(1, 3)
def clock_back(cluster, count):
    """All clocks go back by some hours, but not to before a certificate is valid: no operator could help then."""
    world = cluster.world
    secrets = (
        secret_data(world.server, NAMESPACE, each["metadata"]["name"]) for each in world.server.list(Kind.SECRET)
    )
    texts = {text for data in (*secrets, *world.etcd.files.values()) for key, text in data.items() if ".crt" in key}
    newest = max(each.not_valid_before_utc for text in texts for each in x509.load_pem_x509_certificates(text))
    if world.server.now - timedelta(hours=count) < newest or world.server.has_policy:
        return False
    world.set_clocks_back(timedelta(hours=count))
    return True


@action("fragmented", "history", "keys", "no room", weight=3)
def grow(cluster, kind):
    """All databases become fragmented, or reach a quota of 1Gi with old revisions or with keys.

    With "no room", they become fragmented, and a defragmentation fails until the faults end.
    """
    world, etcd = cluster.world, cluster.world.etcd
    if not actual_state(world).agreed or not world.record.accepts_clients or world.record.is_fenced or etcd.alarms:
        return False
    size = {"fragmented": maintenance.FRAGMENTED, "history": maintenance.FULL_OF_HISTORY}.get(kind)
    if kind == "no room":
        size = replace(maintenance.FRAGMENTED, can_defragment=False)
    for process in etcd.processes.values():
        etcd.set_database(process, replace(size or maintenance.FULL_OF_KEYS, flaw=etcd.database(process).flaw))
    if any(etcd.database(process).size > process.quota for process in etcd.processes.values()):
        etcd.alarms |= {"NOSPACE"}
    return True


@action()
def compact(cluster):
    """Etcd compacts the history from which the EtcdReverts read."""
    return cluster.reverts.compact()


@action("leader", "leader", "follower", "learner", 0, 1, 2, weight=5)
def damage(cluster, who):
    """A value changes on the disk of one member, unless one is damaged already or its repair hasn't ended."""
    world, etcd, record = cluster.world, cluster.world.etcd, cluster.world.record
    voters = truth.running(world)
    choice = {
        "leader": [one for one in voters if one in etcd.leaders],
        "follower": [one for one in voters if one not in etcd.leaders],
        "learner": [one for one in etcd.processes.values() if one.learns],
    }.get(who, voters[who % len(voters) :] if voters and isinstance(who, int) else [])
    others = [volume for name, volume in truth.volumes(world).items() if name in record.all_members]
    if not choice or len(others) < 2 or not record.accepts_clients or any(volume.is_damaged for volume in others):
        return False
    if record.maintenance.hashes.damaged:  # the repair follows from a comparison, which can't see later damage
        return False
    etcd.set_database(choice[0], replace(etcd.database(choice[0]), flaw=choice[0].member))
    leaving = (*filter(None, [record.removing]), *record.pending_cleanup)
    cluster.witness.leaving |= {each.member for each in leaving}
    if world.status["plan"]["action"] == "CompareHashes":  # the proof is there, and nothing can make it last
        cluster.witness.leaving |= {*record.voters}
    return True


@action(weight=3)
def alarm(cluster):
    """Etcd's own check finds that the members differ, and raises CORRUPT."""
    world = cluster.world
    if not actual_state(world).agreed or len({world.etcd.database(one).flaw for one in truth.running(world)}) < 2:
        return False
    world.etcd.alarms |= {"CORRUPT"}
    return True


@action(True, True, False, weight=2)
def hashes_fail(cluster, fail):
    """The present members don't answer HashKV, or do so again."""
    cluster.world.etcd.unhashable = frozenset(cluster.world.record.all_members if fail else ())


@action()
def copy(cluster):
    """Someone copies all volumes, and the application goes on writing."""
    cluster.world.copies = dict(cluster.world.etcd.stored)
    cluster.write(2)


def _outdated_copies(cluster):
    """Return the UIDs of the voters' claims by name, if the operator can tell their copies from them.

    That takes a higher revision that it has seen. A history has one such accident. The copies are of a cluster of the
    same size, because the simulated etcd can't have two leaders with one cluster ID.
    """
    world, found = cluster.world, truth.volumes(cluster.world)
    uids = {name: found[name].uid for name in world.members if name in found and found[name].uid in world.copies}
    sizes = {len(world.copies[uid].log.voters) for uid in uids.values()}
    if cluster.witness.put_back or world.record.in_place or sizes != {len(world.members)}:
        return {}
    seen = truth.seen_revision(world)
    return uids if all(seen > world.copies[uid].log.revision for uid in uids.values()) else {}


def _put_back(cluster, uids):
    world = cluster.world
    for name, uid in uids.items():
        world.etcd.stored[uid] = world.copies[uid]
        cluster.witness.put_back[name] = owed(world) - writes_in(world.copies[uid])
    left = [world.etcd.stored[volume.uid] for volume in truth.volumes(world, world.lineage.cluster_id).values()]
    if any(data.log.revision >= truth.seen_revision(world) for data in left):
        cluster.witness.without_trace = owed(world).difference(*map(writes_in, left))
    if len(uids) >= quorum(len(world.members)):  # a rollback even if the start checks let none of them run
        world.lineage = replace(world.lineage, put_back=frozenset(uids))


@action(2, 2, 3, 5, weight=3)
def put_back(cluster, count):
    """All Pods are deleted, and the volumes of the first members are put back. The others wait for "others start"."""
    world, uids = cluster.world, dict(list(_outdated_copies(cluster).items())[:count])
    if not uids or world.nodes.silent:
        return False
    for pod in world.server.list(Kind.POD):
        world.nodes.restart_sandbox(pod)
        world.server.delete(Kind.POD, NAMESPACE, pod["metadata"]["name"], grace_seconds=0)
    world.nodes.stalled |= {*world.record.all_members} - uids.keys()
    _put_back(cluster, uids)
    return True


@action(*_NUMBERS, weight=2)
def put_one_back(cluster, number):
    """The volume of one member is put back, and it restarts in its Pod."""
    world, uids = cluster.world, _outdated_copies(cluster)
    if not uids:
        return False
    name = list(uids)[number % len(uids)]
    pod = world.server.find(Kind.POD, NAMESPACE, name)
    if pod is None:
        return False
    world.nodes.restart_sandbox(pod)
    _put_back(cluster, {name: uids[name]})
    return True


@action(1, 3)
def write(cluster, count):
    """The application writes between two reconciles."""
    return bool(cluster.write(count))


@action(1, 3, 8)
def wait(cluster, ticks):
    """The operator reconciles so many times, and the application writes once."""
    cluster.tick(ticks)
    cluster.write()


@action()
def learner_runs(cluster):
    """The operator reconciles until a learner runs, if a member is about to join."""
    world = cluster.world
    for _ in range(15 if len(world.members) < world.replicas else 0):
        world.tick()
        if any(process.learns for process in world.etcd.processes.values()):
            return True
    return False


@action()
def member_leaves(cluster):
    """The operator reconciles until a removed member awaits its cleanup, if one is about to leave."""
    world = cluster.world
    for _ in range(30 if len(world.members) > world.replicas > 0 else 0):
        world.tick()
        if world.record.pending_cleanup:
            return True
    return False


@action(weight=4)
def settle(cluster):
    """Nothing happens from outside until the operator has done what it can at once."""
    cluster.settle(patiently=False)
