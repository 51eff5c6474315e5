"""Keeps a rollback from getting worse until a user decides: no new write, and no change to the newest data."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_operator.api.conditions import Action
from etcd_operator.plan.check import combined
from etcd_operator.plan.facts.loss import claim_terminating
from etcd_operator.plan.facts.rollback import behind, what_happened
from etcd_operator.plan.holds import Emergency
from etcd_operator.plan.model import Delete, Patch, Plan
from etcd_operator.plan.rules.certificates import write_secrets
from etcd_operator.plan.rules.data_state import mark_superseded
from etcd_operator.plan.rules.objects import apply_objects, set_claim_owner
from etcd_operator.plan.rules.pods import ensure_pods
from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.ownership import HELD, SERVING

if TYPE_CHECKING:
    from collections.abc import Iterator

    from etcd_operator.plan.model import Step
    from etcd_operator.plan.state import ClusterState


def contain_rollback(state: ClusterState) -> Plan | None:
    """Keep clients away and stop held members. Until a user accepts the rollback, only keep the others running."""
    rollback, stops = state.record.rolled_back, hold_members(state)
    if state.record.copied:  # an election among copies from different moments might choose an older one
        return stops or Plan(Action.BLOCKED, Emergency.COPIED.value, state.record)
    if rollback is None:
        return stops or mark_superseded(state)
    rules = (apply_objects, write_secrets, set_claim_owner, ensure_pods)
    plans = [plan for plan in (stops, *(rule(state) for rule in rules)) if plan is not None]
    if not any(plan.steps for plan in plans):
        return Plan(Action.BLOCKED, what_happened(state.observed.cluster, rollback), state.record)
    return combined(state, plans)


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
            yield Delete(Kind.POD, pod.meta, f"stopping {name}, because its data may be newer than the quorum's data")
        elif (
            pod.receives_traffic and not pod.meta.deleting and (record.has_old_data or name in (*record.held, *lacking))
        ):
            patch = {"metadata": {"labels": {SERVING: None}}}
            yield Patch(Kind.POD, pod.meta, patch, f"{name} gets no traffic, because its data may be old")
