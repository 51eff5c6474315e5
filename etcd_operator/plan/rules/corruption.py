"""Compares the members' hashes, keeps clients from a damaged minority, and removes it (docs/adr/0017-maintenance.md).

The operator removes it like a user would, without `removing` in the record. So its claim is always kept.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from etcd_operator.api.conditions import Action
from etcd_operator.etcd.client import CORRUPT
from etcd_operator.plan.facts.corruption import has_alarm, is_expendable, is_in_doubt, outvoted
from etcd_operator.plan.facts.hashes import is_comparison_due, unproven_removal
from etcd_operator.plan.facts.placement import can_remove, leadership_target
from etcd_operator.plan.graceful_stop import stop_traffic, transfer_leadership
from etcd_operator.plan.model import CompareHashes, DisarmAlarms, Plan, Remove
from etcd_operator.plan.state import act, wait

if TYPE_CHECKING:
    from etcd_operator.plan.state import ClusterState, Membership


def repair_corruption(state: ClusterState) -> Plan | None:
    """While members may have different data, find out which one is damaged, and isolate or remove it."""
    if not is_in_doubt(state):
        return None
    membership, plan = state.membership, _stop_traffic(state)
    if membership is None:
        return plan
    if state.record.maintenance.hashes.damaged:
        plan = plan or _move_leader(state, membership) or _remove_damaged(state, membership)
    else:
        plan = plan or compare_hashes(state) or _move_leader(state, membership)
    if plan is None and _may_reconfigure(state, membership):
        return None
    held = Plan(
        Action.WAIT_FOR_MAINTENANCE, "no member will join or restart until all members have the same data", state.record
    )
    return replace(plan or held, under_way=True)


def _stop_traffic(state: ClusterState) -> Plan | None:
    pods = (state.observed.pods.get(name) for name in sorted(outvoted(state)))
    plans = (stop_traffic(state, Action.REPLACE_MEMBER, pod) for pod in pods if pod and not pod.meta.deleting)
    return next(filter(None, plans), None)


def _move_leader(state: ClusterState, membership: Membership) -> Plan | None:
    """A damaged leader would send its database to each member that falls behind."""
    target = leadership_target(state, membership) if membership.leader in outvoted(state) else None
    if target is None:
        return None
    why = f"the data of {membership.leader} is damaged"
    return act(state, Action.MOVE_LEADER, transfer_leadership(membership, target, why))


def _may_reconfigure(state: ClusterState, membership: Membership) -> bool:
    """Return whether the next change only removes a learner, which may have copied the damage, or a lost member."""
    record, leaving = state.record, state.record.removing
    if membership.learners:
        return membership.learners.keys().isdisjoint(record.joining)
    if leaving is None or leaving.member not in membership.voters:
        return False
    return is_expendable(state, leaving.member, leaving.cause)


def _remove_damaged(state: ClusterState, membership: Membership) -> Plan | None:
    action, damaged = Action.REPLACE_MEMBER, state.record.maintenance.hashes.damaged
    name = next((name for name in damaged if name in membership.voters), None)
    if name is None:
        why = "clearing the alarm CORRUPT: the damaged member is removed"
        disarms = has_alarm(state) and membership.leader is not None
        step = DisarmAlarms(membership.leader or "", why, only=CORRUPT)
        return act(state, Action.DISARM_ALARMS, step) if disarms else None
    if membership.leader in damaged:
        return None
    removal = Remove(name, membership.voters[name].id, f"removing {name}: its data differs from the quorum's data")
    return act(state, action, removal) if can_remove(membership, name) else None


def compare_before_change(state: ClusterState) -> Plan | None:
    """Compare the hashes before a healthy member leaves, and before another one joins if a comparison is due anyway.

    The members that stay may have damaged data, and each new member would get a copy of it.
    """
    membership = state.membership
    if membership is None or membership.unmanaged or membership.learners:
        return None
    if leaving := unproven_removal(state, membership):
        why = f"{leaving} will be removed once all members are serving and their hashes have been compared"
        return replace(compare_hashes(state) or wait(state, Action.COMPARE_HASHES, why, soon=True), under_way=True)
    return compare_hashes(state) if state.record.joining and not is_in_doubt(state) else None


def compare_hashes(state: ClusterState) -> Plan | None:
    """Compare the hashes of the voters that serve, if that is due."""
    membership = state.membership
    if membership is None or not is_comparison_due(state, membership):
        return None
    step = CompareHashes(tuple(sorted(membership.serving)), "comparing the hashes of the members' data")
    return act(state, Action.COMPARE_HASHES, step)
