"""Combines the plans of several rules, and checks the result. Every plan leaves the planner through `checked`.

The check looks only at steps, so it also covers a rule that was added to the wrong list.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_operator.api.conditions import Action
from etcd_operator.plan.model import AddLearner, Delete, Downgrade, MoveLeader, Patch, Plan, Promote, Remove
from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.ownership import stops_traffic

if TYPE_CHECKING:
    from collections.abc import Sequence

    from etcd_operator.plan.model import Step
    from etcd_operator.plan.state import ClusterState

STOPS_THE_CLUSTER = frozenset({Action.HIBERNATE, Action.STOP_CLUSTER, Action.CANCEL_RESTORE, Action.HOLD_MEMBERS})
"""Actions that take the whole cluster away from clients. That is one disruption, whatever the number of Pods."""


class ConflictingPlansError(Exception):
    """Rules have planned what is only safe alone. That is a bug of the operator, and no step may run."""


def checked(state: ClusterState, plans: Sequence[Plan]) -> Plan:
    """Return `plans` as one plan, with the action of the first.

    Raises ConflictingPlansError if they have more than one disruption, or more than one change of the record.
    """
    changes = [plan for plan in plans if plan.record != state.record]
    if len(changes) > 1:
        raise ConflictingPlansError(f"two changes of the record: {'; '.join(plan.message for plan in changes)}")
    found = [why for plan in plans for why in _disruptions(state, plan)]
    if len(found) > 1:
        raise ConflictingPlansError(f"two disruptions: {'; '.join(found)}")
    return Plan(
        plans[0].action,
        "; ".join(plan.message for plan in plans),
        changes[0].record if changes else state.record,
        tuple(step for plan in plans for step in plan.steps),
        tuple(blocker for plan in plans for blocker in plan.blocked),
        requeue_after=min(plan.requeue_after for plan in plans),
        awaits=plans[0].awaits,
    )


def _disruptions(state: ClusterState, plan: Plan) -> list[str]:
    found = [step.why for step in plan.steps if _disrupts(state, step)]
    return found[:1] if plan.action in STOPS_THE_CLUSTER else found


def _disrupts(state: ClusterState, step: Step) -> bool:
    """Return whether the step changes etcd, takes a member away from clients, or stops a healthy voter."""
    match step:
        case AddLearner() | Promote() | Remove() | MoveLeader() | Downgrade():
            return True
        case Patch(kind=Kind.POD):
            return stops_traffic(step.patch)
        case Delete(kind=Kind.POD):
            return state.membership is not None and step.name in state.membership.in_quorum
        case _:
            return False
