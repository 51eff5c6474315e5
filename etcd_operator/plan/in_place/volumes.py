"""Selects the source of a restore from volumes: the best of them, or on request a newer backup or change stream."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from etcd_operator.api.conditions import Action, BlockReason
from etcd_operator.etcd.errors import hex_id
from etcd_operator.plan.facts.evidence import evidence
from etcd_operator.plan.in_place.inspection import (
    FIND_SOURCE,
    inspect_stores,
    inspect_volumes,
    store_blockers,
    store_views,
)
from etcd_operator.plan.model import Blocker, Plan, save
from etcd_operator.plan.rules.restore import first_record, new_revision, select_backup
from etcd_operator.record import Doubt, Restore, SourceVolume
from etcd_operator.recovery.compare import compare
from etcd_operator.recovery.inventory import history_of
from etcd_operator.resources.data_state import ONLY_IF_NAMED, DataState
from etcd_operator.resources.ownership import CLUSTER_ID

if TYPE_CHECKING:
    from etcd_operator.agent_api.reports import VolumeLog
    from etcd_operator.api.cluster import VolumeSource
    from etcd_operator.observation import RestoreRequest
    from etcd_operator.plan.in_place.inspection import Survey
    from etcd_operator.plan.state import ClusterState
    from etcd_operator.recovery.compare import Comparison
    from etcd_operator.recovery.copies import Copy


def select_volume(old: ClusterState, new: ClusterState, request: RestoreRequest, source: VolumeSource) -> Plan:
    """Inspect the copies, and record the best one with the first member of `new`. No member may run on the volumes."""
    history, survey = (
        history_of(evidence(old.observed), hex_id(source.cluster_id)),
        inspect_volumes(old, request, source),
    )
    if old.record.in_place is not None and request.spec.uses_own_volumes:
        history = replace(history, highest=max(history.highest, old.record.in_place.last_revision))
    found = compare(history, survey.copies)
    if not (found.majority or survey.awaited or request.spec.skip_store) and request.spec.or_newer is not None:
        inspect_stores(old, new, request, survey)
    if survey.awaited and not found.majority:
        message = f"inspecting {', '.join(survey.awaited)}"
        return Plan(Action.INSPECT_VOLUMES, message, new.record, tuple(survey.steps), tuple(survey.blocked), 1.0)
    read = [each for each in survey.copies if each.is_examined or each.flaw]
    found = found if found.majority else compare(history, read)
    best = next((each for each in read if each.log and each.name == source.claim_name), found.best)
    if best is None:
        why = f"no volume has a usable WAL of cluster {history.cluster_id}{survey.remarks or _no_claim(source)}"
        return _blocked(new, request, survey, why)
    if source.claim_name is None and found.objection:
        why = f"{best.name} has the most up-to-date WAL, but {found.objection}{survey.remarks}"
        return _blocked(new, request, survey, why)
    new = store_views(new, request).get(best.store, new)
    plan = select_backup(new) if best.log is None else _of_volume(new, request, survey, found, best, best.log)
    if plan is None or plan.record.restore is None:
        waiting = plan or Plan(Action.FIND_BACKUP, f"{best.name} can't be restored", new.record)
        return replace(waiting, blocked=tuple(store_blockers(old, new, request, best.store)))
    unread = () if found.majority else tuple(each.name for each in survey.copies if each not in read)
    doubt = Doubt.DIVERGED if best.state is DataState.SUPERSEDED else history.doubt
    if best.state is not None:
        doubt = doubt or (Doubt.SUSPECT if best.state in ONLY_IF_NAMED else Doubt.COPIED)
    return replace(plan, record=replace(plan.record, restore=replace(plan.record.restore, unread=unread, doubt=doubt)))


def _of_volume(
    new: ClusterState, request: RestoreRequest, survey: Survey, found: Comparison, best: Copy, log: VolumeLog
) -> Plan:
    restore = Restore(
        store_name="",
        requested_path=request.spec.source.path or "",
        path=f"claim {best.name}",
        created_at=log.modified_at,
        size=log.database_bytes,
        revision=log.revision,
        new_revision=new_revision(new, log.revision),
        volume=SourceVolume(best.name, log.term, log.index, log.data_bytes, found.majority),
        source_cluster_id=best.cluster_id,
        stored_revision=max((each.revision for each in survey.copies if each.is_stored), default=0),
    )
    message = (
        f"{best.name} has the most up-to-date WAL of {sum(each.log is not None for each in survey.copies)} inspected, "
        f"up to term {log.term} and index {log.index}{survey.remarks}"
    )
    return save(Action.INSPECT_VOLUMES, message, first_record(new, restore))


def _blocked(new: ClusterState, request: RestoreRequest, survey: Survey, message: str) -> Plan:
    source = request.spec.source
    if source.volumes and not source.volumes.claim_name and any(it.state in ONLY_IF_NAMED for it in survey.copies):
        message += f". To use a volume anyway, {source.claim_advice}"
    blocker = Blocker(FIND_SOURCE, BlockReason.NO_USABLE_VOLUME, message)
    return Plan(Action.INSPECT_VOLUMES, message, new.record, blocked=(blocker,))


def _no_claim(source: VolumeSource) -> str:
    if source.claim_name is not None:
        return f": {source.claim_name} is not a claim of this cluster or of an earlier one with its name"
    return (
        ": no claim has that ID. Delete the EtcdRestore, and create a new one with a complete ID from kubectl get "
        f"pvc -L {CLUSTER_ID}. If the volumes are gone, restore a backup"
    )
