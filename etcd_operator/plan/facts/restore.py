"""What is known about the backup from which a cluster is restored, and why it can't be restored."""

from __future__ import annotations

from dataclasses import replace
from datetime import timedelta
from typing import TYPE_CHECKING

from etcd_operator.agent_api.errors import ErrorCode, ErrorReason
from etcd_operator.api.backup import StoreSpec
from etcd_operator.api.cluster import IfMissing, RestoreSettings
from etcd_operator.api.conditions import BlockReason
from etcd_operator.etcd.client import CORRUPT
from etcd_operator.etcd.versions import parse_version, running_version
from etcd_operator.observation import Cause, Unknown
from etcd_operator.plan.facts.running_backups import awaited_backup
from etcd_operator.plan.model import Blocker
from etcd_operator.resources.quantity import rounded
from etcd_operator.resources.restore_pod import (
    DEFRAGMENT,
    FETCH,
    FIND,
    IDENTITY_FILE,
    IDENTITY_KEY,
    REPLAY,
    RESTORE,
    SPEC_HASH,
    find_pod,
    find_pod_name,
    replay_pod,
    restore_pod,
)
from etcd_operator.resources.tuning import tuning, volume

if TYPE_CHECKING:
    from collections.abc import Iterator

    from etcd_operator.agent_api.reports import FoundBackup
    from etcd_operator.api.cluster import Json
    from etcd_operator.observation import RestorePod
    from etcd_operator.plan.state import ClusterState
    from etcd_operator.record import Restore

EVIDENCE_LASTS = timedelta(minutes=5)
"""How long the store's answer counts. Later there may be another newest backup, or one at all."""

_REASONS: dict[str, BlockReason] = {
    ErrorReason.NOT_FOUND: BlockReason.BACKUP_NOT_FOUND,
    ErrorReason.TARGET_UNREACHABLE: BlockReason.TARGET_UNREACHABLE,
    ErrorReason.STORE_UNAVAILABLE: BlockReason.STORE_UNAVAILABLE,
    ErrorReason.INVALID_INPUT: BlockReason.BACKUP_REJECTED,
    ErrorReason.DAMAGED: BlockReason.BACKUP_REJECTED,
    ErrorReason.REFUSED: BlockReason.BACKUP_REJECTED,
}
"""By the agent's error reason (docs/reference/etcd-backup.md)."""

_CAUSES = {
    Cause.UNSCHEDULABLE: BlockReason.UNSCHEDULABLE,
    Cause.IMAGE: BlockReason.IMAGE,
    Cause.CONTAINER_CONFIG: BlockReason.CONTAINER_CONFIG_ERROR,
}


def restore_settings(state: ClusterState) -> RestoreSettings | None:
    """Return what to restore: `spec.bootstrap.restore`, or the recorded backup if someone has removed that field."""
    wanted, recorded = state.observed.cluster.spec.bootstrap.restore, state.record.restore
    if wanted is not None or recorded is None:
        return wanted
    return RestoreSettings(recorded.store_name, recorded.requested_path)


def requested_path(state: ClusterState, settings: RestoreSettings) -> str:
    """Return the path in the store; by default that of the backups of a cluster with this name and namespace."""
    return settings.path_in_store(state.identity.namespace, state.identity.name)


def restore_source(state: ClusterState) -> str:
    """Return the store, path and target from which the spec asks to restore; empty if it doesn't ask for that."""
    settings = state.observed.cluster.spec.bootstrap.restore
    if settings is None:
        return ""
    until = "" if settings.target is None else f" up to {settings.target}"
    return f"{settings.store_name}/{requested_path(state, settings)}{until}"


def is_recent(state: ClusterState, pod: RestorePod) -> bool:
    """Return whether the answer of the store, with which the Pod has ended, still counts.

    The clock of the Pod's node may be ahead. The operator deletes the Pod when its answer is outdated.
    """
    if pod.meta.deleting:
        return False
    return pod.ended is not None and state.observed.at - pod.ended < EVIDENCE_LASTS


def wanted_pod(state: ClusterState) -> Json | None:
    """Return the Pod that finds or restores the backup now; None if there is nothing to restore, or no store."""
    settings, store, record = restore_settings(state), state.observed.store, state.record
    identity, agent, restore = state.identity, state.start_check, record.restore
    if settings is not None and restore is not None and restore.volume is not None:
        version = state.takeover.version or state.spec.version
        return replay_pod(
            identity, state.spec, record.voters[0], restore, restore.volume, settings, agent, version=version
        )
    if settings is None or not isinstance(store, StoreSpec):
        return None
    if record.restore is None:
        return find_pod(identity, state.spec, requested_path(state, settings), settings, store, agent)
    return restore_pod(identity, state.spec, record.voters[0], record.restore, settings, store, agent)


def search_pod(state: ClusterState) -> str:
    """Return the name of the Pod that finds the backup."""
    return find_pod_name(state.identity, restore_settings(state))


def in_other_store(state: ClusterState, settings: RestoreSettings) -> ClusterState:
    """Return the cluster as if it were restored with `settings`, from the second of two stores."""
    observed, spec = state.observed, state.observed.cluster.spec
    cluster = replace(observed.cluster, spec=replace(spec, bootstrap=replace(spec.bootstrap, restore=settings)))
    return replace(state, observed=replace(observed, cluster=cluster, store=observed.other_store))


def second_search(state: ClusterState) -> ClusterState | None:
    """Return the view of the other store that must be empty too before the cluster starts empty; None without one."""
    settings = restore_settings(state)
    if settings is None or settings.is_second or settings.if_missing is not IfMissing.START_EMPTY:
        return None
    name = settings.other_store(state.spec.backup)
    return in_other_store(state, replace(settings, store_name=name, is_second=True)) if name else None


def starts_empty(state: ClusterState) -> bool:
    """Return whether the cluster starts without data, because none of its stores has a backup."""
    return has_no_backup(state) and ((second := second_search(state)) is None or has_no_backup(second))


def has_no_backup(state: ClusterState) -> bool:
    """Return whether the store has just answered that there is no backup, and the cluster may start without one."""
    settings, found = restore_settings(state), state.observed.restore_pods.get(search_pod(state))
    if settings is None or settings.if_missing is not IfMissing.START_EMPTY or found is None:
        return False
    if _why_not_empty(state, settings) or awaited_backup(state.observed, requested_path(state, settings)):
        return False
    # Only an empty cluster needs to know that the answer isn't older than it seems.
    in_the_future = found.ended is not None and found.ended - state.observed.at >= EVIDENCE_LASTS
    recent = is_recent(state, found) and not in_the_future
    return recent and found.error_reason == ErrorReason.NOT_FOUND and is_current(state, found)


def _why_not_empty(state: ClusterState, settings: RestoreSettings) -> str:
    """Return why `ifMissing: StartEmpty` doesn't apply; empty if it does."""
    if settings.target is not None:
        return "correct bootstrap.restore.target; to start without data, remove it and set ifMissing: StartEmpty"
    if settings.path is not None:
        return "correct bootstrap.restore.path. To start without data, remove the path and set ifMissing: StartEmpty"
    if isinstance(running := state.observed.running_backups, Unknown):
        return f"a backup may still be running, but EtcdBackups can't be read: {running.reason}"
    return ""


def is_current(state: ClusterState, pod: RestorePod) -> bool:
    """Return whether the Pod does what the spec and the record ask for now."""
    return is_built_from(pod, wanted_pod(state))


def is_built_from(pod: RestorePod, body: Json | None) -> bool:
    """Return whether the Pod was created with the spec in `body`."""
    return body is not None and pod.spec_hash == body["metadata"]["annotations"][SPEC_HASH]


def _is_restoring(state: ClusterState) -> bool:
    """Return whether the cluster looks for its backup, or its first member is being restored."""
    record = state.record
    return not record.bootstrapped and (record.restoring or (record.restore is None and not record.voters))


def _current_pod(state: ClusterState) -> RestorePod | None:
    record = state.record
    pod = state.observed.restore_pods.get(search_pod(state) if record.restore is None else record.voters[0])
    return pod if pod is not None and is_current(state, pod) else None


def backup_verdict(state: ClusterState) -> tuple[str, str] | None:
    """Return the path of the backup that the restore has tried, and what is wrong with it: nothing if it was restored.

    None if that isn't known. A wrong key, an unavailable store or a small volume say nothing about the backup.
    """
    settings, recorded = restore_settings(state), state.record.restore
    if settings is None or settings.volumes or not _is_restoring(state) or (pod := _current_pod(state)) is None:
        return None
    if recorded is None and (found := pod.reports.found) is not None:
        return (found.path, found.problem) if found.problem else None
    if not pod.succeeded and (settings.target or (recorded and recorded.target)):  # a segment may be at fault
        return None
    path = requested_path(state, settings) if recorded is None else recorded.path
    if pod.failed_container in {FIND, FETCH} and pod.error_reason in {ErrorReason.DAMAGED, ErrorReason.NOT_FOUND}:
        return path, pod.error
    return (path, "") if pod.succeeded and pod.reports.snapshot is not None else None


def restore_blockers(state: ClusterState) -> Iterator[Blocker]:
    """Yield why the backup can't be found or restored."""
    settings = restore_settings(state)
    other = "" if settings is None or settings.or_newer or settings.volumes else settings.other_store(state.spec.backup)
    for each in _blockers(state):
        if settings and other and each.reason in {BlockReason.STORE_UNAVAILABLE, BlockReason.BACKUP_NOT_FOUND}:
            listed = f"delete the EtcdRestore, and run `kubectl etcd restore {state.identity.name}`"
            way = listed if settings.in_place else f"{settings.advice('storeName')} to {other}"
            yield replace(each, message=f"{each.message.rstrip('.')}. To use the cluster's other store, {way}")
        else:
            yield each
    if has_no_backup(state) and _is_restoring(state) and (second := second_search(state)) is not None:
        yield from _against_empty(second, other)


def _against_empty(second: ClusterState, name: str) -> Iterator[Blocker]:
    """Yield why the other store keeps the cluster from starting empty. Only a user may switch to that store."""
    if (pod := _current_pod(second)) is not None and (found := pod.reports.found) is not None:
        message = (
            f"the store of bootstrap.restore has no backup, but EtcdBackupStore {name} has {found.path}. To restore "
            f"it, set bootstrap.restore.storeName to {name}. To start without data, remove bootstrap.restore"
        )
        yield Blocker("find the backup", BlockReason.BACKUP_NOT_FOUND, message)
        return
    why = f"the cluster only starts empty if EtcdBackupStore {name} has no backup either"
    yield from (replace(each, message=f"{why}: {each.message}") for each in _blockers(second))


def _blockers(state: ClusterState) -> Iterator[Blocker]:
    settings, store, record = restore_settings(state), state.observed.store, state.record
    if settings is None or not _is_restoring(state):
        return
    action = "find the backup" if record.restore is None else "restore the backup"
    if isinstance(store, Unknown):
        yield Blocker(action, BlockReason.STORE_UNAVAILABLE, store.reason)
        return
    pod = _current_pod(state)
    if pod is None:
        return
    if pod.problem is not None:
        yield Blocker(action, _CAUSES.get(pod.problem.cause, BlockReason.RESTORE_FAILED), pod.problem.message)
    if pod.ended is not None and not pod.succeeded:
        if not has_no_backup(state):
            reason = _REASONS.get(pod.error_reason, BlockReason.RESTORE_FAILED)
            yield Blocker(action, reason, _failure(state, settings, pod))
    elif pod.succeeded and (why := _result_problem(state, settings, pod)):
        yield Blocker(action, *why)


def _failure(state: ClusterState, settings: RestoreSettings, pod: RestorePod) -> str:
    """Return why the Pod has failed, and what the user can do."""
    recorded = state.record.restore
    pod = replace(pod, error=_with_fields(settings, pod))
    if recorded is None:
        return f"{pod.error}{_remedy(state, settings, pod)}"
    if recorded.volume is not None:
        why = f"the volume of {recorded.volume.claim} can't be restored: {pod.error}"
        if pod.failed_container == REPLAY:
            why += ". If its data is from another minor version of etcd, set version to that version"
        return f"{why}. To use another volume, {settings.claim_advice}"
    if pod.failed_container in {RESTORE, DEFRAGMENT}:
        return (
            f"etcdutl failed on {recorded.path}: {pod.error}{_copy(state)}. If the backup is the cause, "
            f"{settings.advice('path')} to an older backup"
        )
    return f"{pod.error}{_copy(state)}"


def _with_fields(settings: RestoreSettings, pod: RestorePod) -> str:
    """Return the Pod's error with advice that fits the fields which are set, and which an EtcdRestore can't change."""
    failure, secret = pod.reports.failure, settings.identity_secret_name
    if failure is not None and failure.code == ErrorCode.WRONG_IDENTITY:
        way = settings.advice("identitySecretName")
        if secret is None:
            return f"{failure.cause}: {way} to a Secret with the private key"
        return (
            f"{failure.cause}. Put the right private key into {IDENTITY_KEY} of Secret {secret}, and the operator "
            f"will retry. Alternatively, {way} to another Secret"
        )
    if failure is not None and failure.code == ErrorCode.NO_HASH:
        return f"{failure.cause}. To restore it anyway, {settings.advice('skipHashCheck')} to true"
    if settings.in_place and "storageClassName" in pod.error:
        return f"{pod.error}. To change that field, {settings.advice('storageClassName')}"
    return pod.error.replace(IDENTITY_FILE, f"{IDENTITY_KEY} of Secret {secret}")


def _remedy(state: ClusterState, settings: RestoreSettings, pod: RestorePod) -> str:
    if pod.error_reason == ErrorReason.TARGET_UNREACHABLE:
        return f". To choose one, {settings.advice('target')}"
    if pod.error_reason != ErrorReason.NOT_FOUND:
        return ""
    if settings.in_place:
        return f" in EtcdBackupStore {settings.store_name}: {settings.advice('path')} to the path of an EtcdBackup"
    way = "set bootstrap.restore.path, or set ifMissing: StartEmpty to start without data"
    return f" in EtcdBackupStore {settings.store_name}: {_why_not_empty(state, settings) or way}"


def _copy(state: ClusterState) -> str:
    name = next((name for name in state.record.copies if name in state.observed.claims), None)
    return "" if name is None else f". The volume of {name} also has its data"


def _result_problem(state: ClusterState, settings: RestoreSettings, pod: RestorePod) -> tuple[BlockReason, str] | None:
    """Return why what the Pod has found or restored can't be used."""
    recorded, found = state.record.restore, pod.reports.found
    if recorded is not None:
        return _in_place_problem(state, settings, recorded, pod) or _snapshot_problem(state, settings, recorded, pod)
    if found is None:
        return BlockReason.RESTORE_FAILED, f"container {FIND} of Pod {pod.meta.name} has not reported what it found"
    return backup_problem(state, settings, found)


def backup_problem(
    state: ClusterState, settings: RestoreSettings, found: FoundBackup
) -> tuple[BlockReason, str] | None:
    """Return why the backup that the agent has found can't be restored; None if it can, as far as its manifest says."""
    path = found.path
    if flaw := found.problem or ("it has no change stream" if settings.target and not found.target else ""):
        message = f"{path} can't be restored: {flaw}"
        return BlockReason.BACKUP_REJECTED, f"{message}. To continue, {settings.advice('path')} to another backup"
    if settings.in_place and settings.target is None and path != settings.path and not settings.or_newer:
        message = (
            f"{settings.path} doesn't name a single backup, and the newest backup may contain the mistake that you "
            "want to undo"
        )
        way = f"{settings.advice('path')} to the status.path of an EtcdBackup from before the mistake"
        return BlockReason.BACKUP_REJECTED, f"{message}. To continue, {way}"
    if found.encrypted and settings.identity_secret_name is None:
        message = (
            f"{path} is encrypted. To continue, {settings.advice('identitySecretName')} to a Secret with the private "
            "key"
        )
        return BlockReason.BACKUP_REJECTED, message
    if problem := _version_problem(state, found.etcd_version):
        return BlockReason.BACKUP_REJECTED, f"{path} {problem}"
    size, capacity = found.size, volume(state.spec)
    if size * 10 > capacity * 9:
        message = (
            f"{path} needs {rounded(size)}, but the volumes have only {rounded(capacity)}. Set storage.size to twice "
            "the size of the backup"
        )
        return BlockReason.BACKUP_REJECTED, message
    return None


def _version_problem(state: ClusterState, version: str) -> str | None:
    """Return why data of this etcd version can't be used; None if it can, or for 3.5, which doesn't store a version."""
    asked = state.observed.cluster.spec.version
    if not version or replace(running_version(version), patch=0) <= parse_version(asked):
        return None
    return f"comes from etcd {version}, which {asked} can't read: set version to {version} or newer"


def has_used_data(state: ClusterState, pod: RestorePod) -> bool:
    """Return whether a restore in place has found data on which etcd has run. It may have the newest writes."""
    settings, published = restore_settings(state), pod.reports.published
    return settings is not None and settings.in_place and published is not None and published.used


def _in_place_problem(
    state: ClusterState, settings: RestoreSettings, recorded: Restore, pod: RestorePod
) -> tuple[BlockReason, str] | None:
    """Return what shows that there is newer data than the restored one."""
    if has_used_data(state, pod):
        message = (
            f"etcd has already run on the volume of {pod.meta.name}. This restore may have completed before "
            "Kubernetes itself was restored to an earlier state, so that volume may have the newest data"
        )
        return BlockReason.STATUS_LOST, f"{message}. Delete the EtcdRestore, and restore from that volume"
    snapshot, backup = pod.reports.snapshot, state.observed.source_backup
    if settings.volumes is None or settings.volumes.claim_name is not None or snapshot is None:
        return None
    way = f"To use the newer data, delete the EtcdRestore and run `kubectl etcd restore {state.identity.name}"
    if newer := _newer_stream(recorded, snapshot.revision, state.takeover.streamed):
        stored = "--to-latest" if state.spec.backup and state.spec.backup.continuous else "--from-backup"
        return BlockReason.NO_USABLE_VOLUME, f"{newer}. {way} {stored if state.takeover.streamed else '--newest'}`"
    if isinstance(backup, Unknown):
        return (
            BlockReason.NO_USABLE_VOLUME,
            f"a backup may be newer, but the EtcdBackups can't be read: {backup.reason}. {way} --newest`",
        )
    if backup is not None and snapshot.revision < backup.revision:
        message = (
            f"{recorded.path} has revision {snapshot.revision}, but the backup {backup.path} has {backup.revision}"
        )
        return BlockReason.NO_USABLE_VOLUME, f"{message}. {way} --from-backup {backup.meta.name}`"
    return None


def _newer_stream(recorded: Restore, revision: int, streamed: int | None) -> str:
    """Return why the change stream may have writes that the volume lacks. The best of a majority has them all."""
    if streamed == 0 and not (recorded.volume and recorded.volume.majority):
        return f"{recorded.path} has revision {revision}, and the change stream may be newer"
    if streamed and revision < streamed:
        return f"{recorded.path} has revision {revision}, but the store has {streamed}"
    return ""


def _snapshot_problem(
    state: ClusterState, settings: RestoreSettings, recorded: Restore, pod: RestorePod
) -> tuple[BlockReason, str] | None:
    """Return why etcd shouldn't start on the restored data."""
    snapshot, size = pod.reports.snapshot, 0 if pod.reports.published is None else pod.reports.published.database_bytes
    if snapshot is None:
        message = f"container {FETCH} of Pod {pod.meta.name} has not reported what {recorded.path} contains"
        return BlockReason.RESTORE_FAILED, f"{message}. Remove any containers that webhooks inject"
    if CORRUPT in snapshot.alarms and not settings.accept_corrupt:
        message = (
            f"{recorded.path} was taken while etcd reported corrupt data. Choose an older backup, or "
            f"{settings.advice('acceptCorrupt')} to true"
        )
        return BlockReason.BACKUP_REJECTED, message
    if snapshot.authentication and not state.spec.tls_stage.is_mutual:
        way = (
            "delete the EtcdRestore, and restore into another EtcdCluster"
            if settings.in_place
            else "delete this EtcdCluster, and create it"
        )
        message = (
            f"authentication is enabled in {recorded.path}, and the operator only has a user if tls.client is Mutual. "
            f"To continue, {way} with tls.client: Mutual"
        )
        return BlockReason.BACKUP_REJECTED, message
    if problem := _version_problem(state, snapshot.storage_version):
        return BlockReason.BACKUP_REJECTED, f"{recorded.path} {problem}"
    quota = tuning(state.spec_of(state.record.voters[0])).quota
    if size >= quota:
        message = f"the restored database is {rounded(size)}, but etcd's quota is {rounded(quota)}"
        return BlockReason.QUOTA, f"{message}. Set a larger etcd.quota or storage.size"
    return None
