"""Keeps claims that may be needed, and saves on each claim what is known about its data."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from etcd_operator.api.cluster import WhenScaled
from etcd_operator.api.conditions import Action
from etcd_operator.plan.facts.data_state import may_have_data, verdicts
from etcd_operator.plan.facts.hashes import PROOF_LASTS
from etcd_operator.plan.facts.window import is_recent
from etcd_operator.plan.holds import Operation, blocking_emergency
from etcd_operator.plan.model import Delete, Patch, Plan, save
from etcd_operator.plan.state import with_steps
from etcd_operator.resources.data_state import read_verdict, verdict_annotations
from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.ownership import CLUSTER_ID

if TYPE_CHECKING:
    from collections.abc import Iterator

    from etcd_operator.plan.state import ClusterState


def keep_claims(state: ClusterState) -> Plan | None:
    """Record that the claims of removed members stay: in an emergency, if they are held, or if their proof is old.

    An emergency may end with the wrong data, so they aren't deleted afterwards either. They also stay if the claims of
    all voters are being deleted, although those may still answer, or if `whenScaled` has become Retain since.
    """
    record, hashes = state.record, state.record.maintenance.hashes
    doomed = [each.member for each in record.pending_cleanup if not each.retain_volume]
    is_held = bool(doomed) and (
        blocking_emergency(state, Operation.DELETE_CLAIM) is not None or _voters_lose_their_data(state)
    )
    expired = () if is_recent(state, hashes.agreed_at, PROOF_LASTS) else hashes.compared
    kept = [
        name for name in doomed if name in record.held or ((is_held or name in expired) and may_have_data(state, name))
    ]
    if record.has_old_data:  # an old member list doesn't show whether a learner has started
        bound = {name for name, claim in state.observed.claims.items() if claim.bound}
        kept += [name for name in doomed if name in bound and name not in kept]
    if state.spec.storage.when_scaled is WhenScaled.RETAIN:
        used = {name for name, claim in state.observed.claims.items() if CLUSTER_ID in claim.meta.labels}
        kept += [name for name in doomed if name in used and name not in kept]
    if not kept:
        return None
    cleanup = tuple(
        replace(each, retain_volume=True) if each.member in kept else each for each in record.pending_cleanup
    )
    why = f"keeping the claims of {', '.join(kept)}, which may have data that the members lack"
    return save(Action.KEEP_VOLUMES, why, replace(record, pending_cleanup=cleanup))


def _voters_lose_their_data(state: ClusterState) -> bool:
    claims = [state.observed.claims.get(name) for name in state.record.voters]
    return state.record.accepts_clients and all(claim is None or claim.lost or claim.meta.deleting for claim in claims)


def mark_superseded(state: ClusterState) -> Plan | None:
    """Mark the claims that an accepted rollback has given up, before the record forgets their members."""
    steps = tuple(step for step in _changes(state) if step.name in state.record.superseded) if state.record.held else ()
    return Plan(Action.KEEP_VOLUMES, steps[0].why, state.record, steps) if steps else None


def with_data_states(state: ClusterState, plan: Plan) -> Plan:
    """Return `plan` with the steps that save what is known about the claims. They don't wait for anything."""
    cluster = state.observed.cluster
    if cluster.spec.paused or cluster.meta.deleting:
        return plan
    if (
        plan.record.maintenance.hashes.groups
        and replace(plan.record, maintenance=state.record.maintenance) == state.record
    ):
        state = state.with_record(plan.record)  # the status with this difference may be lost before the next reconcile
    changed = {step.name for step in plan.steps if isinstance(step, Patch | Delete) and step.kind is Kind.CLAIM}
    steps = tuple(step for step in _changes(state) if step.name not in changed)
    return with_steps(plan, steps, Action.KEEP_VOLUMES)


def _changes(state: ClusterState) -> Iterator[Patch]:
    known = verdicts(state)
    for name, claim in sorted(state.observed.claims.items()):
        verdict = known.get(name)
        if verdict != read_verdict(claim.meta.annotations) and not claim.meta.deleting:
            why = f"claim {name}: {'its data is current' if verdict is None else verdict.state.meaning}"
            yield Patch(Kind.CLAIM, claim.meta, {"metadata": {"annotations": verdict_annotations(verdict)}}, why)
