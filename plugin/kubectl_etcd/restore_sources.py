"""The sources of a restore: what each loses, and how long it takes."""

from __future__ import annotations

from datetime import datetime
from typing import TYPE_CHECKING, NamedTuple

from etcd_operator.api.conditions import BlockReason
from etcd_operator.etcd.quorum import quorum
from etcd_operator.resources.data_state import ONLY_IF_NAMED, DataState, state_in
from etcd_operator.resources.ownership import CLUSTER_ID, CLUSTER_UID, is_replaced
from etcd_operator.resources.quantity import count, whole_number
from kubectl_etcd import backups, clusters, streams
from kubectl_etcd.clusters import label, name_of
from kubectl_etcd.errors import PluginError, nearest
from kubectl_etcd.moments import moment
from kubectl_etcd.terminal import warn
from kubectl_etcd.units import seconds_of

if TYPE_CHECKING:
    from etcd_operator.api.stream import RestoreTarget
    from kubectl_etcd.health import Health
    from kubectl_etcd.kube import Json, Kube


# Rounded from docs/benchmarks.md#restores.
_BACKUP_SECONDS, _VOLUME_SECONDS, _SECONDS_PER_GIB = 25, 40, 30


class Source(NamedTuple):
    """`spec` has the source's part of the EtcdRestore, and `suffix` ends its name. `seconds` is an estimate."""

    suffix: str
    spec: Json
    description: str
    lost: str
    seconds: int


def from_backup(kube: Kube, health: Health, wanted: str | None, *, before: str | None, store: str | None) -> Source:
    """Return the source for the name of an EtcdBackup or a path; for None, the newest backup. Raises PluginError."""
    cluster = health.cluster
    known = backups.read(kube, cluster)
    if wanted is None:
        return _of_backup(kube, health, _newest(backups.usable(cluster, known), before, kube.now()), store)
    if matching := [each for each in known if wanted in {name_of(each), each["status"].get("path")}]:
        if backups.is_lost(matching[-1], known):
            warn(
                f"the last check found that {name_of(matching[-1])} is missing from the store, so the restore may fail"
            )
        return _of_backup(kube, health, matching[-1], store)
    if "/" not in wanted and store is None:
        hint = nearest(wanted, map(name_of, known))
        raise PluginError(f'{health.name} has no EtcdBackup "{wanted}".{hint} For a file in a store, add --store.')
    store = store or cluster["spec"].get("backup", {}).get("storeName")
    if store is None:
        raise PluginError(f"{health.name} has no spec.backup. Name the EtcdBackupStore with --store")
    lost = "all writes that aren't in this file. Its age is unknown, because it has no EtcdBackup"
    spec = {"backup": {"storeName": store, "path": wanted}}
    return Source(
        "from-backup", spec, f"{wanted} in the store {store}", lost, _estimate(_BACKUP_SECONDS, _size(health))
    )


def _newest(good: list[Json], before: str | None, now: datetime) -> Json:
    """A backup counts from when the store had it, so it has no write after `before`."""
    if not good:
        raise PluginError(
            "this cluster has no EtcdBackup that can be restored. To list the backups in a store, run `etcd-backup "
            "list`"
        )
    limit = None if before is None else moment(before, now)
    earlier = [each for each in good if limit is None or datetime.fromisoformat(backups.time_of(each)) < limit]
    if not earlier:
        raise PluginError(
            f"there is no backup from before {before}. The oldest backup is from {backups.time_of(good[0])}"
        )
    return earlier[-1]


def _of_backup(kube: Kube, health: Health, backup: Json, store: str | None) -> Source:
    status, result = backup["status"], backups.result_of(backup)
    if status.get("phase") != "Complete":
        raise PluginError(
            f"{name_of(backup)} is {status.get('phase', 'new')}, not Complete: {status.get('message', '')}"
        )
    tested = {"Passed": "passed its restore test", "Failed": "FAILED its restore test"}.get(result, "not tested")
    measured = seconds_of(status.get("restoreTest", {}).get("duration") or "0")
    store = store or status.get("storeName") or health.cluster["spec"].get("backup", {}).get("storeName")
    return Source(
        suffix="from-backup",
        spec={"backup": {"storeName": store, "path": status["path"]}},
        description=f"the backup {name_of(backup)} ({status.get('size', 'size unknown')}, {tested})",
        lost=backups.loss(health, backup, kube.now()),
        seconds=max(_estimate(_BACKUP_SECONDS, whole_number(status.get("size", "0"))), _BACKUP_SECONDS + measured),
    )


def from_stream(kube: Kube, health: Health, target: RestoreTarget) -> Source:
    """Return the source for a moment of the cluster's own change stream. Raises PluginError."""
    cluster, now = health.cluster, kube.now()
    streams.check_target(health, target, now)
    if "backup" not in cluster["spec"]:
        raise PluginError(f"{health.name} has no spec.backup, so the store of its change stream is unknown")
    path = f"{clusters.namespace_of(cluster)}/{health.name}/{cluster['metadata']['uid']}"
    until = (
        {"time": str(target)} if target.time else {"revision": target.revision} if target.revision else {"latest": True}
    )
    spec = {"backup": {"target": {"storeName": cluster["spec"]["backup"]["storeName"], "path": path, **until}}}
    description = f"the change stream up to {target}, with the users and roles of the backup before it"
    return Source(
        "from-stream", spec, description, streams.loss(health, target, now), _estimate(_BACKUP_SECONDS, _size(health))
    )


def from_volumes(kube: Kube, health: Health, claim: str | None) -> Source:
    """Return the source for the cluster's own volumes, or those of a deleted EtcdCluster. Raises PluginError."""
    rolled_back = health.status.get("phase") == "RolledBack"
    if health.has_quorum and health.status.get("clusterID") and not rolled_back and _is_own_good_data(health, claim):
        raise PluginError(
            f"{health.name} has a quorum that serves all the data on its volumes, so nothing needs to be restored"
        )
    claims = _claims(kube, health)
    cluster_id = health.status.get("clusterID") or _earlier_id(claims, claim)
    names = _with_id(claims, cluster_id, claim)
    if not names:
        raise PluginError(f"no PersistentVolumeClaim has data from cluster {cluster_id}. Use --from-backup")
    states = {name_of(each): state for each in claims if (state := _state(each))}
    voters = [member for member in health.voters if member.name in ([claim] if claim else names)]
    good = [member for member in voters if member.name not in states]
    answering = [member for member in good if member.answer is not None]
    if health.status.get("clusterID") and health.voters and not voters:
        lost = "all writes since that volume's member left the cluster, which may have been long ago"
    elif rolled_back:
        lost = (
            "all writes since the rollback. The writes that the rollback dropped are recovered if a volume still has "
            "them"
        )
    elif claim is None and health.voters and len(answering) >= quorum(len(health.voters)):
        lost = "none, if the WALs of a majority of the members can be read"
    elif claim is None and (len(good) >= quorum(len(health.voters)) or not health.voters):
        lost = "none if a majority of the volumes can be read, otherwise possibly the most recent writes"
    else:
        lost = "possibly the most recent writes, if they hadn't reached this member"
    if claim in states:
        lost += f". Be careful with {claim}: {states[claim].meaning}"
    return _of_volumes(health, "from-volumes", cluster_id, names, claim, lost)


def _is_own_good_data(health: Health, claim: str | None) -> bool:
    """Return whether the source is a member's volume, and nothing says that the members have different data."""
    reasons = {each["reason"] for each in health.status.get("plan", {}).get("blocked", ())}
    return BlockReason.CORRUPT not in reasons and claim in {None, *(member.name for member in health.members)}


def _state(claim: Json) -> DataState | None:
    return state_in(claim["metadata"].get("annotations", {}))


def undo(kube: Kube, health: Health, claim: str | None) -> Source:
    """Return the source for the volumes that the last restore has replaced. Raises PluginError."""
    replaced = health.status.get("membership", {}).get("replaced")
    if not replaced:
        raise PluginError(f"{health.name} hasn't been restored in place, so there is nothing to undo")
    cluster_id = replaced[-1]["clusterID"]
    names = _with_id(_claims(kube, health), cluster_id, claim)
    if not names:
        raise PluginError(
            f"the volumes from before the last restore (cluster {cluster_id}) have been deleted. Use --from-backup"
        )
    lost, first = "all writes since the last restore", health.status.get("restore", {}).get("newRevision")
    if first and health.revision is not None and health.revision >= first:
        lost += f", at least {count(health.revision - first, 'revision')}"
    if claim is not None:
        lost += f", and any earlier writes that hadn't reached {claim}"
    return _of_volumes(health, "undo", cluster_id, names, claim, lost)


def _of_volumes(health: Health, suffix: str, cluster_id: str, names: list[str], claim: str | None, lost: str) -> Source:
    spec = {"volumes": {"clusterID": cluster_id} | ({"claimName": claim} if claim else {})}
    which = (
        f"the volume {claim or names[0]}"
        if claim or not names[1:]
        else f"the most up-to-date of the volumes {', '.join(names)}"
    )
    return Source(suffix, spec, which, lost, _estimate(_VOLUME_SECONDS, _size(health)))


def _claims(kube: Kube, health: Health) -> list[Json]:
    found = clusters.labelled(kube, "persistentvolumeclaims", health.cluster)
    there = (each for each in found if each.get("status", {}).get("phase") != "Lost")
    return [each for each in there if "deletionTimestamp" not in each["metadata"]]


def _with_id(claims: list[Json], cluster_id: str, wanted: str | None) -> list[str]:
    """Return the claims that the operator would use. One with wrong data counts only if it is named."""
    own = {name_of(each): _state(each) for each in claims if label(each, CLUSTER_ID) == cluster_id}
    names = [name for name, state in own.items() if wanted or state not in ONLY_IF_NAMED]
    if own and not names:
        found = "; ".join(f"{name}: {state.meaning}" for name, state in own.items() if state)
        raise PluginError(f"the operator can't choose a volume ({found}). Choose one with --claim")
    if wanted is not None and wanted not in names:
        raise PluginError(f'"{wanted}" is not a claim with data from cluster {cluster_id}.{nearest(wanted, names)}')
    return names


def _earlier_id(claims: list[Json], wanted: str | None) -> str:
    """Return the ID on the claims of a deleted EtcdCluster, without those that one of its restores had replaced."""
    named = [each for each in claims if name_of(each) == wanted]
    current = named or [each for each in claims if not is_replaced(label(each, CLUSTER_UID))]
    found = sorted({label(each, CLUSTER_ID) for each in current} - {""})
    if not found:
        raise PluginError("the cluster has not started yet, and no claim has the ID of an earlier one")
    if found[1:]:
        raise PluginError(f"the claims belong to several clusters ({', '.join(found)}). Choose a claim with --claim")
    return found[0]


def _size(health: Health) -> int:
    return max((each.size for each in health.answers), default=health.status.get("sizing", {}).get("databaseBytes", 0))


def _estimate(fixed: int, size: int) -> int:
    return fixed + _SECONDS_PER_GIB * size // 2**30
