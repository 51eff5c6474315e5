"""A user who does what the status says, and knows nothing else but which data is right if it is asked."""

import re

import yaml

from etcd_operator.api.conditions import BlockReason
from etcd_operator.resources.kinds import Kind
from tests.simulation import events, outcomes, rotations, tls_modes
from tests.simulation.changes import Remove
from tests.simulation.kubernetes import merged
from tests.simulation.scenario import NAME
from tests.simulation.triggers import at_once
from tests.simulation.walk import adopting, requests, truth

_ANNOTATE = re.compile(r"kubectl -n \S+ annotate (?:--overwrite )?etcd \S+ (?:--overwrite )?([\w./-]+)=([\w:.+-]*\w)")


def follow_status(cluster, tried):
    """Take one of the recovery options that the status names, and return whether there is one.

    `tried` has the restores that were applied before: one that has failed isn't applied again.
    """
    if rotations.rotation(cluster.world).get("needsConfirmation"):
        return cluster.do("confirm")
    return (
        (tls_modes.needs_confirmation(cluster.world) and cluster.do("require certificates"))
        or adopting.decide(cluster)
        or _access(cluster)
        or _settings(cluster)
        or _open_restore(cluster)
        or _recovery(cluster, tried)
        or _annotation(cluster)
        or (_says(cluster, "its tls.key cannot be read") and cluster.do("renew", "readable"))
        or _by_hand(cluster)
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
    if cluster.reasons == {BlockReason.VERSION_REJECTED}:
        return cluster.do("version", world.record.target_version)
    if cluster.reasons & {BlockReason.NO_SPACE, BlockReason.QUOTA} and _says(cluster, "etcd.quota"):
        return cluster.do("quota", "2Gi")
    return BlockReason.DEFRAGMENTATION in cluster.reasons and world.replicas == 1 and cluster.do("replicas", 3)


def _open_restore(cluster):
    """Give up a restore that is blocked or can't begin, or apply it again with the field that its message names."""
    for body in truth.open_restores(cluster.world):
        message = body["status"]["message"]
        if "acceptCorrupt" in message and not body["spec"]["acceptCorrupt"]:
            cluster.do("cancel")
            cluster.settle()
            return requests.apply_restore(cluster, body["spec"] | {"acceptCorrupt": True})
        claim = re.search(rf"{NAME}-[a-z0-9]{{5}}\b", message)
        if "set volumes.claimName" in message and claim and "claimName" not in body["spec"]["volumes"]:
            cluster.do("cancel")
            cluster.settle()
            return requests.apply_restore(cluster, merged(body["spec"], {"volumes": {"claimName": claim[0]}}))
        if body["status"]["phase"] == "Pending" or body["status"].get("progress", "").startswith("blocked"):
            return cluster.do("cancel")
    return False


def _recovery(cluster, tried):
    """Apply a printed EtcdRestore. After a rollback, only a user who wants the missing writes does so."""
    world = cluster.world
    if truth.open_restores(world) or (world.record.rolled_back and cluster.setup.accepts_loss):
        return False
    for way in ("fromVolumes", "fromBackup"):
        if (text := world.status.get("recovery", {}).get(way)) and text not in tried:
            tried.add(text)
            world.tell(f"* applies status.recovery.{way}")
            return requests.apply_restore(cluster, yaml.safe_load(text)["spec"])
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
    if BlockReason.EARLIER_VOLUMES in cluster.reasons and not truth.open_restores(world):
        world.tell("* deletes the claims of the earlier cluster, because nothing could be restored from them")
        for claim in world.server.list(Kind.CLAIM):
            world.server.delete(Kind.CLAIM, claim["metadata"]["namespace"], claim["metadata"]["name"])
        return True
    return False
