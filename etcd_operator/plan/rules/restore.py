"""Restores a new cluster from a backup (docs/adr/0014-restores.md).

| phase | what happens | if the volume or its node is lost |
| --- | --- | --- |
| no `status.restore` yet | a Pod finds the backup | another Pod looks again |
| Restoring | a Pod restores the first member, and Pods of other members wait | another first member is restored |
| Joining | etcd starts, and the others join it as learners | another first member is restored |
| Complete | clients can connect, and nothing needs the backup any more | as for any other cluster |

Only one member is restored, because two that were restored separately could have different data at the same position of
their logs, which etcd doesn't notice.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from etcd_operator.agent_api.name_set import may_have
from etcd_operator.agent_api.reports import Snapshot
from etcd_operator.api.conditions import Action
from etcd_operator.api.stream import RestoreTarget
from etcd_operator.api.times import timestamp
from etcd_operator.observation import Cause
from etcd_operator.plan.facts.bootstrap import bootstrap_disabled
from etcd_operator.plan.facts.loss import loss, node_outage
from etcd_operator.plan.facts.restore import (
    backup_problem,
    has_no_backup,
    has_used_data,
    is_current,
    is_recent,
    requested_path,
    restore_blockers,
    restore_settings,
    restore_source,
    search_pod,
    second_search,
    starts_empty,
    wanted_pod,
)
from etcd_operator.plan.facts.running_backups import awaited_backup
from etcd_operator.plan.facts.users import is_settled
from etcd_operator.plan.model import Awaited, Delete, DisarmAlarms, Plan, save
from etcd_operator.plan.restore_pods import NODE_LOST_AFTER, deletion, is_lost, is_on_lost_node, is_silent, next_step
from etcd_operator.plan.state import act
from etcd_operator.record import ClusterRecord, PendingCleanup, RemovalCause, Restore, RestorePhase, StreamPoint
from etcd_operator.resources.claim import REQUESTED_STORAGE, requested_storage
from etcd_operator.resources.provision_pod import provision_pod_name
from etcd_operator.resources.quantity import rounded

if TYPE_CHECKING:
    from collections.abc import Iterator

    from etcd_operator.agent_api.reports import FoundBackup
    from etcd_operator.api.cluster import RestoreSettings
    from etcd_operator.observation import Backup, RestorePod
    from etcd_operator.plan.model import Step
    from etcd_operator.plan.state import ClusterState

CLOCK_WAS_AHEAD = 10**9
"""Added to the revision of a backup that is higher than the current time in microseconds."""


def select_backup(state: ClusterState) -> Plan | None:
    """Find the backup for a new cluster, and record it with the name of the first member.

    None if the cluster has started, if it starts empty, or if the backup is recorded already.
    """
    record, settings = state.record, restore_settings(state)
    if settings is None or record.voters or record.bootstrapped or starts_empty(state):
        return None
    path, found = requested_path(state, settings), state.observed.restore_pods.get(search_pod(state))
    if awaited := awaited_backup(state.observed, path):
        return _waiting(state, awaited, found)
    if found is not None and found.succeeded and is_recent(state, found) and is_current(state, found):
        backup = found.reports.found
        if backup is not None and backup_problem(state, settings, backup) is None:
            return _selected(state, settings, backup)
    if (second := second_search(state)) is not None and has_no_backup(state):
        if awaited := awaited_backup(second.observed, path):
            return _waiting(second, awaited, second.observed.restore_pods.get(search_pod(second)))
        state, settings = second, restore_settings(second) or settings
    step = _next_step(state, search_pod(state))
    why = f"looking for a backup at {path} in EtcdBackupStore {settings.store_name}"
    return Plan(Action.FIND_BACKUP, why, record, () if step is None else (step,), requeue_after=1.0)


def _waiting(state: ClusterState, backup: Backup, search: RestorePod | None) -> Plan:
    """Wait for a backup. What the store has answered so far is outdated once that is complete."""
    why = f"waiting for the backup {backup.path}, which is still running. To continue without it, delete its EtcdBackup"
    step = None if search is None else deletion(state, search, f"{backup.meta.name} is still running")
    steps = () if step is None else (step,)
    return Plan(Action.FIND_BACKUP, why, state.record, steps, requeue_after=1.0, awaits=Awaited.BACKUP)


def _selected(state: ClusterState, settings: RestoreSettings, found: FoundBackup) -> Plan:
    target, requested = found.target, str(settings.target or "")
    revision = found.revision if target is None else target.revision
    stopped = target is not None and target.stopped and settings.target in {None, RestoreTarget()}
    restore = Restore(
        store_name=settings.store_name,
        requested_path=requested_path(state, settings),
        path=found.path,
        created_at=found.created_at,
        size=found.size,
        revision=revision,
        new_revision=new_revision(state, revision),
        source_cluster_id=found.cluster_id,
        target=None if target is None else StreamPoint(requested, target.time, target.size, target.arriving, stopped),
        stream_missed_at=timestamp(state.observed.at) if found.stream_missing else "",
    )
    record = first_record(state, restore)
    why = (
        f"restoring {restore.path}, taken at {restore.created_at} with revision {revision} and {rounded(restore.size)}"
    )
    if target is not None:
        why = f"restoring {restore.path} and the change stream up to revision {revision} ({rounded(restore.size)})"
    if found.stream_missing:
        why += "; the store lacks its change stream, so any later writes are missing"
    if found.skipped:
        why += f"; newer backups can't be restored: {', '.join(found.skipped)}"
    return save(Action.FIND_BACKUP, why, record)


def new_revision(state: ClusterState, revision: int) -> int:
    """Return the revision with which data of `revision` begins again: one that no client has seen."""
    now = int(state.observed.at.timestamp() * 1_000_000)
    return max(now if now > revision else revision + CLOCK_WAS_AHEAD, state.takeover.revision)


def first_record(state: ClusterState, restore: Restore) -> ClusterRecord:
    """Return the record of a cluster that starts with `restore`: one first member, and those that join it."""
    version = state.observed.cluster.spec.version
    first, *others = state.fresh_names(state.spec.replicas)
    return ClusterRecord(
        voters=(first,),
        joining=tuple(others),
        pending_cleanup=state.record.pending_cleanup,
        target_version=version,
        oldest_log_version=version,
        restore=restore,
        replaces=state.observed.cluster.spec.bootstrap.replaces,
    )


def restart_restore(state: ClusterState) -> Plan | None:
    """Give up the first members if their data is lost or the spec asks for another backup; None once clients connect.

    No client has reached them. But if the backup is gone by now, they have the only copy of its data. So volumes with
    all of it are kept until the restore is complete.
    """
    record = state.record
    if record.accepts_clients or not record.voters or _has_completed(record):
        return None
    copies = _copies(state)
    given_up = (*record.pending_cleanup, *(PendingCleanup(name, retain_volume=False) for name in record.all_members))
    # Only the user knows whether another backup can replace a copy.
    with_copies = tuple(replace(each, retain_volume=True) if each.member in copies else each for each in given_up)
    fresh = ClusterRecord(
        pending_cleanup=with_copies,
        target_version=record.target_version,
        oldest_log_version=record.oldest_log_version,
        replaces=record.replaces,
    )
    restore, asked = record.restore, restore_source(state)
    source = record.no_backup_at if restore is None else _source_of(restore)
    if asked not in ("", source) and not record.bootstrapped and not state.has_leader():
        return save(Action.FIND_BACKUP, f"the backup at {asked} is requested: starting over", fresh)
    if restore is None or any(has_used_data(state, pod) for pod in state.observed.restore_pods.values()):
        return None
    if other := _other_backup(state, restore):
        return save(Action.FIND_BACKUP, f"{other}: starting over", fresh)
    lost = _lost(state)
    if lost is None:
        return None
    first, *others = state.fresh_names(state.spec.replicas)
    restart = replace(restore, phase=RestorePhase.RESTORING, copies=copies)
    again = replace(fresh, voters=(first,), joining=tuple(others), pending_cleanup=given_up, restore=restart)
    return save(Action.RESTORE_BACKUP, f"{lost}: restoring {first} instead", again)


def _source_of(restore: Restore) -> str:
    """Return what `restore_source` was when this backup was selected."""
    requested = "" if restore.target is None else restore.target.requested
    return f"{restore.store_name}/{restore.requested_path}{requested and f' up to {requested}'}"


def _copies(state: ClusterState) -> tuple[str, ...]:
    """Return the members, also former ones, whose volumes have all data of the backup."""
    restored = (name for name in state.record.all_members if _is_restored(state, name))
    return tuple(name for name in (*state.record.copies, *restored) if not _is_known_to_be_empty(state, name))


def _is_restored(state: ClusterState, member: str) -> bool:
    """Return whether the member has ever had all data."""
    recorded = state.record.restore
    if recorded is None or not state.record.restoring:
        return recorded is not None and (member in state.record.voters or bootstrap_disabled(state, member))
    pod = state.observed.restore_pods.get(member)
    if pod is None or not pod.succeeded or _has_earlier_data(pod):
        return False
    snapshot = pod.reports.snapshot
    return snapshot is not None and (recorded.volume is not None or snapshot.revision == recorded.revision)


def _has_earlier_data(pod: RestorePod) -> bool:
    return pod.reports.published is not None and pod.reports.published.earlier


def _is_known_to_be_empty(state: ClusterState, member: str) -> bool:
    """Return whether the member's data is gone. A claim that is only missing may have been created since."""
    claim, pod = state.observed.claims.get(member), state.observed.pods.get(member)
    emptied = pod is not None and pod.problem is not None and pod.problem.cause is Cause.DATA_LOST
    return emptied or (claim is not None and (claim.lost or claim.meta.deleting))


def _has_completed(record: ClusterRecord) -> bool:
    """Return whether clients have connected, even if someone has removed `status.clusterID` since."""
    return record.restore is not None and record.restore.phase is RestorePhase.COMPLETE


def _other_backup(state: ClusterState, recorded: Restore) -> str | None:
    """Return why the first member has other data than was selected: someone has replaced the backup. None if not."""
    pod = state.observed.restore_pods.get(state.record.voters[0]) if state.record.restoring else None
    snapshot = None if pod is None or not pod.succeeded else pod.reports.snapshot
    revision = None if snapshot is None else snapshot.revision
    if revision in (None, recorded.revision):
        return None
    if recorded.volume is not None:  # its log has more than its database
        return None
    return f"{recorded.path} now has revision {revision} instead of {recorded.revision}"


def _lost(state: ClusterState) -> str | None:
    """Return why the restored data is lost, or its volume can't be used; None if neither is so."""
    return _lost_while_restoring(state) if state.record.restoring else _lost_while_joining(state)


def _lost_while_restoring(state: ClusterState) -> str | None:
    member = state.record.voters[0]
    claim, pod = state.observed.claims.get(member), state.observed.restore_pods.get(member)
    if pod is not None and (is_silent(state, pod) or is_on_lost_node(state, pod)):
        return f"the node of {member} is lost"
    if pod is not None and _has_earlier_data(pod):
        return f"{member} has the data of an earlier attempt, maybe of another backup"
    if claim is None:
        return None
    if claim.lost or claim.meta.deleting:
        return f"the volume of {member} is gone"
    # Any node may mount a network volume, whichever it was created for.
    unschedulable = pod is not None and pod.problem is not None and pod.problem.cause is Cause.UNSCHEDULABLE
    if claim.node is not None and (unschedulable or not claim.bound) and is_lost(state, claim.node):
        return f"the volume of {member} is on node {claim.node}, which is lost"
    # An admission webhook may have changed the claim itself.
    asked = requested_storage(state.spec.storage)
    return None if claim.meta.annotations.get(REQUESTED_STORAGE, asked) == asked else "other volumes are requested"


def _lost_while_joining(state: ClusterState) -> str | None:
    """Return which member is lost, if no quorum is left."""
    if state.membership is not None:
        return None
    for member in state.record.voters:
        lost = loss(state, member)
        if lost is not None and lost.cause is RemovalCause.DATA_LOST:
            return lost.message
        outage = node_outage(state, member)
        if outage is not None and state.observed.at - outage.since >= NODE_LOST_AFTER:
            return outage.message
    return None


def record_restored(state: ClusterState) -> Plan | None:
    """Record that the first member has the data, so that its etcd may start; None before that."""
    record = state.record
    pod = state.observed.restore_pods.get(record.voters[0]) if record.restoring else None
    if record.restore is None or pod is None or not pod.succeeded or not is_current(state, pod):
        return None
    if any(restore_blockers(state)):
        return Plan(Action.RESTORE_BACKUP, f"{record.restore.path} is restored, but etcd doesn't start on it", record)
    snapshot, user = pod.reports.snapshot or Snapshot(record.restore.revision), state.identity.client_secret
    missing = snapshot.authentication and state.spec.auth is None and not may_have(snapshot.users, user)
    restored = replace(
        record.restore,
        phase=RestorePhase.JOINING,
        missing_user=user if missing else "",
        authentication=snapshot.authentication,
        # The replay of a volume has raised both.
        revision=snapshot.revision,
        new_revision=record.restore.new_revision + snapshot.revision - record.restore.revision,
    )
    why = f"{record.voters[0]} has the data of {record.restore.path}"
    return save(Action.RESTORE_BACKUP, why, replace(record, restore=restored))


def restore_first_member(state: ClusterState) -> Plan | None:
    """Restore the first member, and delete Pods that are no longer needed for that."""
    record = state.record
    unneeded = tuple(_unneeded(state))
    if not record.restoring or record.restore is None:
        return Plan(Action.RESTORE_BACKUP, unneeded[0].why, record, unneeded, requeue_after=0) if unneeded else None
    member = record.voters[0]
    step = _next_step(state, member) if member in state.observed.claims else None
    pod = state.observed.restore_pods.get(member)
    done = "" if pod is None or pod.downloaded is None else f", {pod.downloaded}% downloaded"
    why = f"restoring {record.restore.path} to {member} ({rounded(record.restore.size)}{done})"
    return Plan(Action.RESTORE_BACKUP, why, record, (*unneeded, *([step] if step else [])), requeue_after=1.0)


def _unneeded(state: ClusterState) -> Iterator[Delete]:
    record = state.record
    needed = (record.voters[0], *map(provision_pod_name, record.joining)) if record.restoring else ()
    for name, pod in state.observed.restore_pods.items():
        if name not in needed and (step := deletion(state, pod, f"Pod {name} is no longer needed")):
            yield step


def _next_step(state: ClusterState, name: str) -> Step | None:
    body = wanted_pod(state)
    return None if body is None else next_step(state, body, state.observed.restore_pods.get(name))


def disarm_alarms(state: ClusterState) -> Plan | None:
    """Clear the alarms that came with the backup. Those members no longer exist, and no client has written yet."""
    membership, record = state.membership, state.record
    if record.restore is None or record.accepts_clients or membership is None or membership.leader is None:
        return None
    alarms = state.observed.etcd.alarms
    if not alarms:
        return None
    why = f"the alarm {', '.join(alarms)} was restored with the backup"
    return act(state, Action.DISARM_ALARMS, DisarmAlarms(membership.leader, why))


def complete_restore(state: ClusterState) -> Plan | None:
    """Let clients connect once two members have the data, or the only one, so that each write is on two disks.

    The backup has the users of its time, including revoked ones, so those must have been corrected, too.
    """
    membership, record = state.membership, state.record
    if record.restore is None or record.accepts_clients or membership is None or state.observed.etcd.alarms:
        return None
    if len(membership.in_quorum) < min(2, state.spec.replicas) or not is_settled(state.observed):
        return None
    complete = replace(record.restore, phase=RestorePhase.COMPLETE, copies=())
    why = (
        f"{record.restore.path} is restored: {len(membership.in_quorum)} members have its data, and clients can connect"
    )
    return save(Action.COMPLETE_RESTORE, why, replace(record, restore=complete))
