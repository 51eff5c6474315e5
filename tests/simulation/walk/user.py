"""A user who does what the status says, and knows nothing else but which data is right if it is asked."""

import re

import yaml

from etcd_operator.api.conditions import BlockReason
from etcd_operator.resources.kinds import Kind
from kubectl_etcd.errors import PluginError
from tests.simulation import events, outcomes, rotations, tls_modes
from tests.simulation.changes import Remove
from tests.simulation.kubernetes import merged
from tests.simulation.scenario import NAME, NAMESPACE
from tests.simulation.triggers import at_once
from tests.simulation.walk import adopting, expiry, objects, plugin, requests, truth
from tests.simulation.walk.actions import action

_ANNOTATE = re.compile(r"kubectl -n \S+ annotate (?:--overwrite )?etcd \S+ (?:--overwrite )?([\w./-]+)=([\w:.+-]*\w)")


def follow_status(cluster, tried):
    """Take one of the recovery options that the status names, and return whether there is one.

    `tried` has the restores that were applied before: one that has failed isn't applied again.
    """
    return (
        expiry.follow_runbook(cluster)
        or (rotations.rotation(cluster.world).get("needsConfirmation") and cluster.do("confirm"))
        or (tls_modes.needs_confirmation(cluster.world) and cluster.do("require certificates"))
        or adopting.decide(cluster)
        or _access(cluster)
        or _settings(cluster)
        or _open_restore(cluster)
        or (cluster.world.record.is_sealed and not _says(cluster, "etcd recover") and cluster.do("seal", "undo"))
        or run_recover(cluster, tried)
        or (cluster.world.record.is_sealed and cluster.do("seal", "undo"))
        or _recovery(cluster, tried)
        or _annotation(cluster)
        or _by_hand(cluster)
        or _start_over(cluster)
        or _delete_orphan(cluster)
    )


def _says(cluster, words):
    return any(words in blocker["message"] for blocker in cluster.blockers)


def _access(cluster):
    if BlockReason.TLS_CHANGE_REJECTED in cluster.reasons:
        return cluster.do("tls", "mutual")
    if _says(cluster, "set service.nodePort to another port"):
        return cluster.do("service", "port")
    if _says(cluster, "kubectl delete service") and cluster.world.status["plan"]["action"] == "Blocked":
        return cluster.do("delete service")
    users = cluster.world.status.get("auth", {}).get("users", ())
    is_unusable = not cluster.blockers and any(each["reason"] == "PasswordUnusable" for each in users)
    return is_unusable and cluster.do("password", "new")


def _settings(cluster):
    world = cluster.world
    if _says(cluster, "Set spec.maintenance to {}") or _says(cluster, "replaceCorrupt is false"):
        return cluster.do("maintenance", "on")
    if _says(cluster, "set storage.resize: Replace"):
        return cluster.do("replace volumes")
    if BlockReason.CRASHING in cluster.reasons and (needed := outcomes.version_needed_to_start(world)):
        return cluster.do("version", needed)
    of_source = re.search(r"the source runs etcd \S+ so set version to ([\d.]+\d)", str(cluster.blockers))
    if of_source or cluster.reasons == {BlockReason.VERSION_REJECTED}:
        return cluster.do("version", of_source[1] if of_source else world.record.target_version)
    if cluster.reasons & {BlockReason.NO_SPACE, BlockReason.QUOTA} and _says(cluster, "etcd.quota"):
        return cluster.do("quota", "2Gi")
    return BlockReason.DEFRAGMENTATION in cluster.reasons and world.replicas == 1 and cluster.do("replicas", 3)


def _undamaged(world):
    return [
        name for name, volume in truth.volumes(world, world.lineage.cluster_id or None).items() if not volume.is_damaged
    ]


def _open_restore(cluster):
    """Give up a restore that is blocked or can't begin, or apply it again with the field that its message names."""
    for body in truth.open_restores(cluster.world):
        message = body["status"]["message"]
        if "acceptCorrupt" in message and not body["spec"]["acceptCorrupt"]:
            cluster.do("cancel")
            cluster.settle()
            return requests.apply_restore(cluster, body["spec"] | {"acceptCorrupt": True})
        claim = re.search(rf"{NAME}-[a-z0-9]{{5}}\b", message) or _undamaged(cluster.world)
        if "set volumes.claimName" in message and claim and "claimName" not in body["spec"]["volumes"]:
            cluster.do("cancel")
            cluster.settle()
            named = {"volumes": {"claimName": claim[0], "orNewer": None}, "skipStores": None}
            return requests.apply_restore(cluster, merged(body["spec"], named))
        if '"skip' in message and cluster.do("skip"):
            return True
        if body["status"]["phase"] == "Pending" or body["status"].get("progress", "").startswith("blocked"):
            return cluster.do("cancel")
    return False


def _recovery(cluster, tried):
    """Apply a printed EtcdRestore. After a rollback, only a user who wants the missing writes does so."""
    world = cluster.world
    if truth.open_restores(world) or (world.record.rolled_back and cluster.setup.accepts_loss):
        return False
    options = world.status.get("recovery", {})
    best = f"from{options.get('recommended')}"
    for way in (best, "fromNewest", "fromVolumes", "fromStream", "fromBackup", "fromSecondary"):
        if (text := options.get(way)) and (attempt := (text, world.cluster["metadata"]["generation"])) not in tried:
            tried.add(attempt)
            world.tell(f"* applies status.recovery.{way}")
            restore = requests.apply_restore(cluster, yaml.safe_load(text)["spec"])
            cluster.losses.promise(restore, options["dataLoss"] if way == best else None)
            return True
    return False


@action(weight=2)
def run_recover(cluster, tried=None):
    """Run `kubectl etcd recover` if the status asks for it: with the recommended option, or else with another one."""
    world, is_last_resort, tried = cluster.world, tried is not None, set() if tried is None else tried
    if not _says(cluster, "kubectl etcd recover") or "inPlace" in world.status or truth.open_restores(world):
        return False
    good = [("volumes", name) for name, volume in truth.volumes(world).items() if not volume.is_damaged]
    for way, claim in (
        *((way, None) for way in (None, "best", "newest", "volumes", "backup", "secondary", "members")),
        *good,
    ):
        if (attempt := (way, claim, world.cluster["metadata"]["uid"])) in tried:
            continue
        tried.add(attempt)
        try:
            best = plugin.examine(world).known.assessment.recommended
            plugin.recover(cluster, best and best.lower() if way == "best" else way, claim=claim)
        except PluginError as error:
            world.tell(f"* recover refuses {way}: {error}")
            if "--clean-up" in str(error) and is_last_resort:
                return adopting.start_again(cluster)
            continue
        if way in {None, "best"} and world.lineage.rewound:
            cluster.losses.expect_the_newest(world)
        return True
    return False


def _annotation(cluster):
    for blocker in cluster.blockers:
        if found := _ANNOTATE.search(blocker["message"]):
            cluster.world.tell(f"* annotates {found[1]}={found[2]}")
            return requests.annotate(cluster, found[1], found[2])
    return False


def _by_hand(cluster):
    world = cluster.world
    if found := re.search(r"etcdctl member remove ([0-9a-f]+)", str(cluster.blockers)):
        world.apply_event(events.etcdctl(found[0], lambda _: Remove(int(found[1], 16)), when=at_once))
        return True
    if _says(cluster, "etcdctl alarm disarm"):
        return cluster.do("disarm")
    if found := re.search(rf"To replace it yourself, delete the claim of ({NAME}-\w+)", str(cluster.blockers)):
        return cluster.do("lose", world.record.all_members.index(found[1]))
    if _says(cluster, "--from-volumes --claim MEMBER") and not truth.open_restores(world):
        good = [
            name for name, volume in truth.volumes(world).items() if name in world.members and not volume.is_damaged
        ]
        return bool(good) and cluster.do("restore", world.record.all_members.index(good[0]))
    return False


def _delete_orphan(cluster):
    if name := objects.orphaned_pod(cluster):
        cluster.world.server.delete(Kind.POD, NAMESPACE, name)
    return bool(name)


def _start_over(cluster):
    """Delete a lost cluster with its claims, but only if none of them really has usable data."""
    world = cluster.world
    if not cluster.reasons & {
        BlockReason.EARLIER_VOLUMES,
        BlockReason.NO_QUORUM,
        BlockReason.STALE_OBJECT,
        BlockReason.STATUS_LOST,
    }:
        return False
    newest = world.lineage.cluster_id or next(reversed(world.lineage.earlier), None)
    left = (volume for name, volume in truth.volumes(world, newest).items() if not volume.is_damaged)
    if newest is not None and any(volume.writes and not volume.writes & world.lineage.undone for volume in left):
        return False
    world.tell("* starts over, because no data is left")
    objects.delete_everything(cluster, claims=True)
    world.create_cluster(cluster.deleted_spec)
    return True
