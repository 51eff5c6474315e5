"""Keeps a rollback from getting worse until a user decides: no new write, and no change to the newest data."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from etcd_operator.api.conditions import Action
from etcd_operator.plan.check import checked
from etcd_operator.plan.facts.loss import claim_terminating
from etcd_operator.plan.facts.rollback import behind, what_happened
from etcd_operator.plan.model import Delete, Patch, Plan, save
from etcd_operator.plan.rules.certificates import write_secrets
from etcd_operator.plan.rules.objects import apply_objects, set_claim_owner
from etcd_operator.plan.rules.pods import ensure_pods
from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.ownership import HELD, SERVING, TRUE

if TYPE_CHECKING:
    from collections.abc import Iterator

    from etcd_operator.plan.model import Step
    from etcd_operator.plan.state import ClusterState


def contain_rollback(state: ClusterState) -> Plan | None:
    """Keep clients away and stop held members. Until a user accepts the rollback, only keep the others running."""
    rollback, stops = state.record.rolled_back, hold_members(state)
    if rollback is None:
        return stops or _retain_held_claims(state) or _mark_held_claims(state)
    rules = (apply_objects, write_secrets, set_claim_owner, ensure_pods)
    plans = [plan for plan in (stops, *(rule(state) for rule in rules)) if plan is not None]
    steps = tuple(step for plan in plans for step in plan.steps if not _deletes_claim(step))
    if not steps:
        return Plan(Action.BLOCKED, what_happened(state.observed.cluster, rollback), state.record)
    return replace(checked(state, plans), steps=steps)


def hold_members(state: ClusterState) -> Plan | None:
    """Remove all members from the Service during a rollback, and stop those that may have newer data.

    Each write would start a second history. And a member with more entries than its leader can crash the others, or
    have its database overwritten.
    """
    steps = tuple(_stops(state))
    return Plan(Action.HOLD_MEMBERS, "; ".join(step.why for step in steps), state.record, steps) if steps else None


def _stops(state: ClusterState) -> Iterator[Step]:
    record, lacking = state.record, behind(state)
    for name, pod in sorted(state.observed.pods.items()):
        may_run = HELD not in pod.meta.annotations or pod.node is not None
        if name in record.held and may_run and not pod.meta.deleting and not claim_terminating(state, name):
            yield Delete(Kind.POD, pod.meta, f"{name} stops, because its data may be newer than that of the quorum")
        elif (
            pod.receives_traffic and not pod.meta.deleting and (record.rolled_back or name in (*record.held, *lacking))
        ):
            patch = {"metadata": {"labels": {SERVING: None}}}
            yield Patch(Kind.POD, pod.meta, patch, f"{name} gets no traffic, because the data was rolled back")


def _retain_held_claims(state: ClusterState) -> Plan | None:
    """Keep the claims of held members when they are replaced. A user may still want the writes."""
    record = state.record
    cleanup = tuple(
        replace(each, retain_volume=True) if each.member in record.held else each for each in record.pending_cleanup
    )
    if cleanup == record.pending_cleanup:
        return None
    why = f"keeping the claims of {', '.join(record.held)}, which may have data from before the rollback"
    return save(Action.HOLD_MEMBERS, why, replace(record, pending_cleanup=cleanup))


def _mark_held_claims(state: ClusterState) -> Plan | None:
    """Mark the claims of replaced members, so that no restore takes them for the best of the cluster's volumes."""
    record = state.record
    claims = (state.observed.claims.get(name) for name in record.held if name not in record.all_members)
    steps = tuple(
        Patch(
            Kind.CLAIM, claim.meta, {"metadata": {"annotations": {HELD: TRUE}}}, f"{claim.member} has another history"
        )
        for claim in claims
        if claim is not None and HELD not in claim.meta.annotations
    )
    return Plan(Action.HOLD_MEMBERS, steps[0].why, record, steps) if steps else None


def _deletes_claim(step: Step) -> bool:
    return isinstance(step, Delete) and step.kind is Kind.CLAIM
