"""Histories that begin with the adoption of a running etcd: their sources, their actions, and their user."""

from etcd_operator.api.conditions import BlockReason
from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.ownership import GIVEN_BACK
from tests.simulation import adoptions, events, source
from tests.simulation.actual_state import actual_state
from tests.simulation.adoption_invariants import listed_old
from tests.simulation.changes import MoveLeader, Remove
from tests.simulation.kubernetes import merged
from tests.simulation.scenario import NAMESPACE
from tests.simulation.source import Source
from tests.simulation.triggers import at_once
from tests.simulation.walk import objects, requests, truth
from tests.simulation.walk.actions import action

SOURCES = {
    "three": Source(),
    "one": Source(1),
    "two": Source(2),
    "five": Source(5),
    "auto-TLS": Source(peers="Auto", tokens="JWT"),
    "own CA": Source(peers="Mutual", client_tls=True, tokens="Simple"),
    "simple tokens": Source(tokens="Simple"),
}

_FOR_RECOVER = {BlockReason.STALE_OBJECT, BlockReason.STATUS_LOST}

OWN_ACTIONS = ("stage", "old member stops", "old member restarts", "old members start", "leader moves")
"""They need a source."""

EXCLUDED = dict.fromkeys(
    ("export", "bring back"), "an export lacks the old members, and the rules A1 to A6 assume that no phase returns"
)
"""The actions that never happen in these histories, each with the reason."""


@action("Finish", "Finish", "Cancel", weight=4)
def stage(cluster, value):
    """Finish or cancel the adoption. The CRD accepts no way back."""
    return _stage(cluster) == "Hold" and _ask(cluster, value)


def _stage(cluster):
    return (cluster.world.cluster or {"spec": {}})["spec"].get("bootstrap", {}).get("adopt", {}).get("stage")


def _ask(cluster, value):
    return requests.change(cluster, {"bootstrap": {"adopt": {"stage": value}}})


def _old_member(cluster, number):
    names = cluster.world.etcd.source.names
    return names[number % len(names)]


@action(0, 1, 2, weight=3)
def old_member_stops(cluster, number):
    source.stop(cluster.world, _old_member(cluster, number))


@action(0, 1, 2, weight=2)
def old_member_restarts(cluster, number):
    name = _old_member(cluster, number)
    if name not in cluster.world.etcd.processes:
        return False
    cluster.world.etcd.kill(name)
    return True


@action(weight=2)
def old_members_start(cluster):
    """All old members start again, also those that etcd has removed."""
    source.change(cluster.world, stopped=frozenset())


@action(0, 1, 2, 3, 4, weight=2)
def leader_moves(cluster, number):
    """Someone gives the leadership to a healthy voter of either side."""
    known = actual_state(cluster.world)
    if not known.agreed or not known.healthy:
        return False
    move = MoveLeader(known.members[sorted(known.healthy)[number % len(known.healthy)]].id)
    events.etcdctl("", lambda _: move, when=at_once).do(cluster.world)
    return True


def _after_deletion(cluster):
    """Adopt the source again if it still has all its members. Otherwise, give it up for the volumes that are left."""
    world, known = cluster.world, actual_state(cluster.world)
    old = {*world.etcd.source.names}
    if not (known.agreed and old <= known.names):
        return give_up_source(cluster)
    world.tell("* cleans up, and adopts again")
    for name in sorted(known.names - old):
        events.etcdctl("", lambda _, name=name: Remove(known.members[name].id), when=at_once).do(world)
    world.statuses = ()
    claims = [each["metadata"] for each in world.server.list(Kind.CLAIM)]
    unmarked = [each["name"] for each in claims if GIVEN_BACK not in each.get("annotations", {})]
    for name in unmarked:
        world.server.patch(Kind.CLAIM, NAMESPACE, name, {"metadata": {"annotations": {GIVEN_BACK: "true"}}})
    return bool(unmarked) or known.names != old


def start_again(cluster):
    """Delete an EtcdCluster that can't be recovered beside its source, and apply it again."""
    cluster.world.tell("* deletes the EtcdCluster and its objects, and applies it again")
    objects.delete_everything(cluster, claims=False)
    cluster.world.create_cluster(cluster.deleted_spec)
    _after_deletion(cluster)
    return True


def _repair_source(world):
    """The operator repairs nothing beside old members, so their administrator does."""
    world.tell("* repairs the databases, and disarms the alarms")
    world.etcd.databases, world.etcd.alarms = {}, frozenset()
    return True


def _remove_damaged(world):
    known = actual_state(world)
    damaged = {*truth.damaged(world), *(name for name, volume in truth.volumes(world).items() if volume.is_damaged)}
    name = min(damaged & known.names, default=None)
    if name is None or not known.agreed:
        return False
    if name in world.etcd.source.names:
        source.stop(world, name)
        return True
    world.apply_event(events.etcdctl(f"member remove {name}", lambda _: Remove(known.members[name].id), when=at_once))
    return True


def give_up_source(cluster):
    """Stop the old members for good, and create the EtcdCluster again without `bootstrap.adopt`."""
    world = cluster.world
    world.tell("* applies the EtcdCluster without bootstrap.adopt")
    for name in world.etcd.source.names:
        source.stop(world, name)
        world.etcd.remove_volume(name)
    world.etcd.source = None
    objects.delete_everything(cluster, claims=False)
    world.create_cluster(merged(cluster.deleted_spec, {"bootstrap": {"adopt": None}, "tls": {"peer": "Mutual"}}))
    return True


def decide(cluster):
    """Let the user end an adoption that holds, or cancel one that someone has disturbed. Return whether they do."""
    if cluster.world.etcd.source is None:
        return False
    if cluster.world.etcd.alarms and listed_old(cluster.world) and actual_state(cluster.world).agreed:
        return _repair_source(cluster.world)
    if adoptions.phase(cluster.world) == "Checking" and cluster.deleted_spec and cluster.reasons - _FOR_RECOVER:
        return _after_deletion(cluster)
    differs = "etcdctl endpoint hashkv" in str(cluster.blockers)
    if adoptions.phase(cluster.world) not in {"Joining", "Holding"}:
        return differs and _remove_damaged(cluster.world)
    if differs or BlockReason.SOURCE_CHANGED in cluster.reasons:
        return _ask(cluster, "Cancel")
    return cluster.world.status["adoption"].get("next", {}).get("action") == "Finish" and cluster.do("stage", "Finish")
