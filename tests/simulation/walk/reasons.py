"""Whether the reason of a blocker is true, once all faults that can end have ended."""

from etcd_operator.api.conditions import BlockReason
from etcd_operator.etcd.errors import hex_id
from etcd_operator.etcd.quorum import quorum
from etcd_operator.etcd.versions import parse_version
from etcd_operator.plan.holds import Emergency
from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.quantity import whole_number
from tests.simulation import outcomes, rotations, storage
from tests.simulation.actual_state import actual_state
from tests.simulation.invariants import require
from tests.simulation.scenario import NAME, NAMESPACE
from tests.simulation.services import TAKEN_PORT
from tests.simulation.walk import expiry, objects, truth


def _named(world, blocker):
    return [name for name in world.record.all_members if name in blocker["action"]]


def _has_no_quorum(cluster, _):
    """Return whether too few voters have their data, or it needs another version. Otherwise they must be running."""
    world = cluster.world
    if expiry.locks_out_members(world) or expiry.has_expired(world, f"{NAME}-operator"):
        return True
    known, found = actual_state(world), truth.volumes(world)
    intact = [name for name in known.voters if name in found and name not in cluster.witness.put_back]
    is_lost = len(intact) < quorum(known.size or 1) or outcomes.version_needed_to_start(world) is not None
    return not known.agreed and (is_lost or bool(cluster.witness.put_back or world.history.removed_by_user))


def _has_lost_data(cluster, blocker):
    world, found = cluster.world, truth.volumes(cluster.world)
    return all(
        name not in found or name in cluster.witness.put_back or name in world.history.removed
        for name in _named(world, blocker)
    )


def _crashes(cluster, blocker):
    return not {*_named(cluster.world, blocker)} & actual_state(cluster.world).running


def _differ(cluster, _):
    world = cluster.world
    found = truth.volumes(world, world.lineage.cluster_id)
    is_mixed = {volume.is_damaged for name, volume in found.items() if name in world.members} == {True, False}
    return is_mixed or "CORRUPT" in world.etcd.alarms or _has_lost_a_damaged_disk(world)


def _has_lost_a_damaged_disk(world):
    """While a member's claim exists, the operator can't know that its disk went with its node."""
    claims = (each["metadata"] for each in world.server.list(Kind.CLAIM))
    gone = {each["uid"] for each in claims if each["name"] in world.members} - world.etcd.volumes.keys()
    return any(database.flaw for uid, database in world.etcd.databases.items() if uid in gone)


def _cannot_change_version(cluster, _):
    world = cluster.world
    asked, known = parse_version(world.cluster["spec"]["version"]), actual_state(world)
    versions = (world.record.target_version, *(one.version for one in truth.running(world)))
    is_far = any(abs(asked.minor - parse_version(each).minor) > 1 for each in versions)
    is_changing = known.healthy != {*world.members} or len(world.members) != world.replicas
    return is_far or is_changing or bool(world.etcd.alarms or world.record.joining)


def _needs_another_volume(cluster, blocker):
    world = cluster.world
    asked = world.cluster["spec"]["storage"]
    claims = (claim for claim in world.server.list(Kind.CLAIM) if claim["metadata"]["name"] in _named(world, blocker))
    return any(
        asked.get("storageClassName") not in (None, claim["spec"]["storageClassName"])
        or storage.requested_bytes(claim) < whole_number(asked["size"])
        for claim in claims
    )


def _has_no_usable_volume(cluster, blocker):
    """Return whether no volume is good, or the user is asked to name one because the operator can't know which is."""
    world, witness = cluster.world, cluster.witness
    source = world.lineage.asked[world.lineage.running].source.volumes
    found = truth.volumes(world, hex_id(source.cluster_id))
    bad = {*world.history.removed, *witness.put_back, *world.lineage.asked[world.lineage.running].skip_volumes}
    wanted = (volume for name, volume in found.items() if source.claim_name in (None, name) and name not in bad)
    is_unclear = bool(witness.put_back) or (_was_damaged(world) and not witness.known_damaged)
    if "may be older than the damaged data" in blocker["message"]:
        damaged = {name for name, volume in found.items() if volume.is_damaged}
        is_unclear |= bool(damaged) and found.keys() & {*world.members} <= damaged
    if "skipStore" in blocker["message"]:
        store, chosen = world.nodes.store, found.get(world.record.in_place.other.restore.volume.claim)
        given_up = world.lineage.undone if world.record.accepted_rollback else frozenset()
        own = (each.latest for each in (store, store.second) if each and each.latest_of == hex_id(source.cluster_id))
        copies = filter(None, (store.stream and store.stream.keys, *(it for it in own if given_up.isdisjoint(it))))
        is_newer = any(chosen is None or {*keys} - chosen.writes for keys in copies)
        return is_newer or "may be newer" in blocker["message"]
    asks = source.claim_name is None and "volumes.claimName" in blocker["message"]
    return all(volume.is_damaged for volume in wanted) or (is_unclear and asks)


def _was_damaged(world):
    return any(database.flaw for database in world.etcd.databases.values())


def _has_its_emergency(cluster, blocker):  # noqa: PLR0911 - one case for each emergency
    world = cluster.world
    match Emergency(blocker["message"]):
        case Emergency.ROLLBACK:
            return bool(cluster.witness.put_back)
        case Emergency.DATA_DIFFERS | Emergency.DATA_IN_DOUBT:  # without a quorum, nothing can end the doubt
            return _differ(cluster, blocker) or (_was_damaged(world) and not actual_state(world).agreed)
        case Emergency.COPIED:
            return _has_lost_its_status(cluster, blocker)
        case Emergency.ROTATION:
            return bool(rotations.rotation(world))
        case Emergency.TLS_CHANGE:
            stage = world.status["tls"]
            return stage["peer"] == "Prepared" or stage["client"] != stage["announced"]
        case Emergency.FIRST_RESTORE | Emergency.ADOPTION as emergency:
            return world.record.is_guest if emergency is Emergency.ADOPTION else not world.history.served
        case _:
            return bool(truth.open_restores(world))


def _lists_a_former_member(cluster, _):
    world = cluster.world
    return bool(cluster.witness.put_back and actual_state(world).names - {*world.record.all_members})


def _rejects_backup(cluster, blocker):
    world = cluster.world
    alarms = (world.etcd.alarms, *world.etcd.other_alarms.values())
    if "acceptCorrupt" in blocker["message"]:
        return any("CORRUPT" in each for each in alarms)
    if "tls.client" in blocker["message"]:
        stage = world.status.get("tls", {})
        return {stage.get("client"), stage.get("announced")} != {"Mutual"}
    return parse_version(world.cluster["spec"]["version"]).minor != 6  # the version of the simulated backups


def _has_lost_its_source(cluster, _):
    run = cluster.world.record.in_place
    restore = run and (run.other.restore or cluster.world.record.restore)
    return bool(restore and restore.volume) and restore.volume.claim not in truth.volumes(cluster.world)


def _exceeds_quota(cluster, _):
    etcd, asked = cluster.world.etcd, whole_number(cluster.world.cluster["spec"]["etcd"]["quota"])
    return any(etcd.database(process).size > asked for process in etcd.processes.values())


def _lacks_healthy_voters(cluster, _):
    known = actual_state(cluster.world)
    return known.healthy != known.voters


def _has_impossible_service(cluster, blocker):
    wanted = cluster.world.cluster["spec"].get("service", {})
    if "nodePort" in blocker["message"]:
        return wanted.get("nodePort") == TAKEN_PORT
    present = cluster.world.server.get(Kind.SERVICE, NAMESPACE, NAME)["spec"]
    if "ipFamilies" in blocker["message"]:
        return wanted["ipFamilies"][0] != present["ipFamilies"][0]
    is_balancer = wanted.get("type") == present["type"] == "LoadBalancer"
    return is_balancer and wanted.get("loadBalancerClass") != present.get("loadBalancerClass")


def _has_lost_its_status(cluster, _):
    return not cluster.done.isdisjoint({"status lost", "bring back", "delete cluster"})


def _has_other_version_than_source(cluster, blocker):
    asked = parse_version(cluster.world.cluster["spec"]["version"]).minor
    running = {parse_version(one.version).minor for one in cluster.world.etcd.processes.values()}
    return "set version to" in blocker["message"] and asked not in running


def _lacks_backup(cluster, _):
    """The simulated store has only its newest backup and its stream, whatever EtcdBackups exist."""
    store = cluster.world.nodes.store
    paths = {each["spec"].get("backup", {}).get("path") for each in truth.open_restores(cluster.world)}
    return store.moment is None or (store.keys is None and bool(paths - {None, store.latest_path}))


def _has_idle_members(cluster):
    known = actual_state(cluster.world)
    return known.healthy != known.names


CHECKS = {
    BlockReason.REJECTED_BY_KUBERNETES: _has_impossible_service,
    BlockReason.SEAL_INCOMPLETE: lambda cluster, _: cluster.routine.has_accident and cluster.world.record.is_sealed,
    BlockReason.NO_QUORUM: _has_no_quorum,
    BlockReason.QUORUM: _lacks_healthy_voters,
    BlockReason.DATA_LOST: _has_lost_data,
    BlockReason.DATA_CORRUPTED: _has_lost_data,
    BlockReason.VOLUME_CHECK_PENDING: _has_lost_data,
    BlockReason.VOLUME_UNAVAILABLE: _has_lost_data,
    BlockReason.UNSCHEDULABLE: _has_lost_data,
    BlockReason.CRASHING: _crashes,
    BlockReason.DATA_ROLLED_BACK: lambda cluster, _: bool(cluster.witness.put_back),
    BlockReason.CORRUPT: _differ,
    BlockReason.NO_SPACE: lambda cluster, _: "NOSPACE" in cluster.world.etcd.alarms,
    BlockReason.QUOTA: _exceeds_quota,
    BlockReason.DEFRAGMENTATION: lambda cluster, _: actual_state(cluster.world).size < 3,
    BlockReason.VERSION_REJECTED: _cannot_change_version,
    BlockReason.VOLUME_REPLACEMENT_REQUIRED: _needs_another_volume,
    BlockReason.EARLIER_VOLUMES: lambda cluster, _: any(
        claim["metadata"]["name"] not in cluster.world.record.all_members
        for claim in cluster.world.server.list(Kind.CLAIM)
    ),
    BlockReason.NO_USABLE_VOLUME: _has_no_usable_volume,
    BlockReason.BACKUP_REJECTED: _rejects_backup,
    BlockReason.RESTORE_FAILED: _has_lost_its_source,
    BlockReason.ON_HOLD: _has_its_emergency,
    BlockReason.UNMANAGED_MEMBER: _lists_a_former_member,
    BlockReason.TLS_SECRET_UNUSABLE: expiry.is_unusable,
    BlockReason.CA_UNUSABLE: expiry.is_unusable,
    BlockReason.TLS_CHANGE_REJECTED: lambda cluster, _: cluster.world.cluster["spec"]["tls"]["client"] != "Mutual",
    BlockReason.SOURCE_CHANGED: lambda cluster, _: bool(cluster.world.history.removed_by_user),
    BlockReason.SOURCE_MISMATCH: _has_other_version_than_source,
    BlockReason.STALE_OBJECT: lambda cluster, _: objects.has_orphans(cluster.world),
    BlockReason.NAME_CONFLICT: lambda cluster, _: objects.has_orphans(cluster.world) or objects.orphaned_pod(cluster),
    BlockReason.STATUS_LOST: _has_lost_its_status,
    BlockReason.BACKUP_NOT_FOUND: _lacks_backup,
    BlockReason.STALLED: lambda cluster, _: len(cluster.blockers) > 1 or objects.has_orphans(cluster.world),
    BlockReason.SOURCE_UNHEALTHY: lambda cluster, _: bool(cluster.world.etcd.alarms) or _has_idle_members(cluster),
}
"""The reasons that can outlast the faults of the walk. Each check gets the cluster and the blocker."""


def check(cluster):
    """Require that each blocker is true."""
    for blocker in cluster.blockers:
        is_true = blocker["reason"] in CHECKS and CHECKS[blocker["reason"]](cluster, blocker)
        require(cluster.world, is_true, f"S3: {blocker['reason']} has no cause: {blocker['message']}")
