"""Restores the volume of the new cluster's first member. No etcd of the new cluster runs meanwhile."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, TypeGuard

from etcd_operator.api.conditions import Action, BlockReason
from etcd_operator.api.seal import SealPhase
from etcd_operator.plan.backup_verdicts import with_backup_verdict
from etcd_operator.plan.check import combined
from etcd_operator.plan.facts.evidence import evidence
from etcd_operator.plan.facts.in_place import patch_command
from etcd_operator.plan.facts.restore import restore_blockers
from etcd_operator.plan.in_place.second_volume import provision_second
from etcd_operator.plan.in_place.volumes import select_volume
from etcd_operator.plan.model import Blocker, Create, Delete, Plan
from etcd_operator.plan.restore_pods import deletion
from etcd_operator.plan.rules.restore import record_restored, restart_restore, restore_first_member, select_backup
from etcd_operator.plan.rules.versions import set_version
from etcd_operator.plan.state import with_steps
from etcd_operator.record import Doubt, PendingCleanup
from etcd_operator.recovery.copies import Medium
from etcd_operator.recovery.inventory import is_given_up
from etcd_operator.recovery.options import assess
from etcd_operator.resources.claim import member_claim
from etcd_operator.resources.data_state import DataState
from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.ownership import CREATED_FOR

if TYPE_CHECKING:
    from etcd_operator.observation import RestoreRequest
    from etcd_operator.plan.model import Step
    from etcd_operator.plan.state import ClusterState
    from etcd_operator.record import ClusterRecord


def is_prepared(new: ClusterRecord) -> bool:
    """Return whether the first member has the data, and it has passed all checks."""
    return new.restore is not None and not new.restoring


def prepare(old: ClusterState, new: ClusterState, request: RestoreRequest) -> Plan:
    """Return the next step toward a first member with verified data. The plan has the record of `new`."""
    source = request.spec.source.volumes
    if source is not None and not new.record.voters:
        return select_volume(old, new, request, source)
    decision = restart_restore(new) or _select_backup(old, new) or set_version(new) or record_restored(new)
    if decision is None:
        plans = (restore_first_member(new), _first_claim(new), _inspections_ended(old, new))
        decision = combined(new, [plan for plan in plans if plan is not None] or [_prepared(new)])
        decision = with_steps(decision, tuple(provision_second(new)))
    blocked = () if decision.record != new.record else (*_claim_blockers(new), *restore_blockers(new))
    decision = replace(decision, blocked=tuple(_with_remedy(old, request, each) for each in blocked))
    return with_backup_verdict(new, decision)


def _select_backup(old: ClusterState, new: ClusterState) -> Plan | None:
    """Record the backup, with what is known about the data that it replaces."""
    plan = select_backup(new)
    if plan is None or (restore := plan.record.restore) is None:
        return plan
    found = assess(evidence(old.observed))
    unexamined = (each for each in found.comparison.unexamined if each.medium is Medium.VOLUME)
    is_read = old.record.seal is not None and old.record.seal.phase is SealPhase.SEALED  # by the proof of the seal
    unread = () if is_read else tuple(each.name for each in unexamined if each.state is not DataState.OUTDATED)
    has_diverged = is_given_up(evidence(old.observed), restore.path, restore.revision, restore.created_at)
    doubt = Doubt.DIVERGED if has_diverged else found.history.doubt
    return replace(plan, record=replace(plan.record, restore=replace(restore, unread=unread, doubt=doubt)))


def keeping_claims(plan: Plan, new: ClusterState, request: RestoreRequest) -> Plan:
    """Return a plan of the new cluster such that it never deletes a bound claim.

    If Kubernetes itself was restored from a backup, a claim that looks unused may have the newest writes. A joining
    member whose claim is in the way is given up instead.
    """
    claims = new.observed.claims
    spared = {step.name for step in plan.steps if _deletes_claim(step) and claims[step.name].bound}
    record = plan.record
    given_up = (PendingCleanup(name, retain_volume=True) for name in record.joining if name in spared)
    record = replace(
        record,
        joining=tuple(name for name in record.joining if name not in spared),
        pending_cleanup=(*(replace(each, retain_volume=True) for each in record.pending_cleanup), *given_up),
    )
    steps = (step for step in plan.steps if not (_deletes_claim(step) and step.name in spared))
    return replace(plan, record=record, steps=tuple(_annotated(step, request) for step in steps))


def _deletes_claim(step: Step) -> TypeGuard[Delete]:
    return isinstance(step, Delete) and step.kind is Kind.CLAIM


def _annotated(step: Step, request: RestoreRequest) -> Step:
    """Return the step with an annotation if it creates a claim, so that a warning can name it if it is never used."""
    if not isinstance(step, Create) or step.kind is not Kind.CLAIM:
        return step
    about = step.body["metadata"]
    about = {**about, "annotations": {**about["annotations"], CREATED_FOR: request.meta.name}}
    return replace(step, body={**step.body, "metadata": about})


def _prepared(new: ClusterState) -> Plan:
    return Plan(Action.RESTORE_BACKUP, f"{new.record.voters[0]} has the restored data", new.record)


def _first_claim(new: ClusterState) -> Plan | None:
    member = new.record.voters[0]
    if member in new.observed.claims or not new.record.restoring:
        return None
    step = Create(Kind.CLAIM, member, member_claim(new.identity, member, new.spec.storage), f"creating claim {member}")
    return Plan(Action.RESTORE_BACKUP, step.why, new.record, (step,))


def _inspections_ended(old: ClusterState, new: ClusterState) -> Plan | None:
    pods = old.observed.volume_pods.items()
    steps = tuple(step for name, pod in pods if (step := deletion(old, pod, f"Pod {name} is no longer needed")))
    return Plan(Action.RESTORE_BACKUP, steps[0].why, new.record, steps) if steps else None


def _claim_blockers(new: ClusterState) -> tuple[Blocker, ...]:
    claim = new.observed.claims.get(new.record.voters[0]) if new.record.restoring else None
    if claim is None or claim.problem is None:
        return ()
    message = f"claim {claim.member}: {claim.problem.message}"
    return (Blocker("restore the first member", BlockReason.VOLUME_UNAVAILABLE, message),)


def _with_remedy(old: ClusterState, request: RestoreRequest, blocker: Blocker) -> Blocker:
    """Add what a user can do if the store may be newer, or the Pod that restores the first member finds no node."""
    if blocker.reason is BlockReason.NO_USABLE_VOLUME:
        command = patch_command(old, request, skipStore=True)
        return replace(blocker, message=f"{blocker.message}. To use the volume anyway, run: {command}")
    if blocker.reason is not BlockReason.UNSCHEDULABLE:
        return blocker
    message = blocker.message.rstrip(".")
    if request.spec.source.volumes is not None:
        message += (
            ". The source volume and the new volume must be mounted on the same node. If the source volume is lost, "
            "delete the EtcdRestore and apply it again"
        )
    if old.observed.pods:
        message += ". If there is no room next to the running members, set stopFirst: true"
    return replace(blocker, message=message)
