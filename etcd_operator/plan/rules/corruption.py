"""Compares the members' hashes, and removes a damaged minority (docs/adr/0017-maintenance.md).

The operator removes it like a user would, without `removing` in the record. So its claim is always kept.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from etcd_operator.api.conditions import Action
from etcd_operator.etcd.client import CORRUPT
from etcd_operator.etcd.quorum import quorum
from etcd_operator.plan.facts.hashes import has_alarm, is_comparison_due, is_in_doubt, minority
from etcd_operator.plan.facts.placement import can_remove, leadership_target
from etcd_operator.plan.facts.window import now
from etcd_operator.plan.graceful_stop import stop_traffic, transfer_leadership
from etcd_operator.plan.model import CompareHashes, DisarmAlarms, Plan, Remove, save
from etcd_operator.plan.state import act
from etcd_operator.record import RemovalCause
from etcd_operator.record.maintenance import HashCheck

if TYPE_CHECKING:
    from etcd_operator.observation.findings import Comparison
    from etcd_operator.plan.state import ClusterState, Membership


def record_hashes(state: ClusterState) -> Plan | None:
    """Record the result of a comparison, and what follows from it."""
    before, membership = state.record.maintenance.hashes, state.membership
    if state.spec.maintenance is None:
        return _saving(state, HashCheck(), "spec.maintenance is gone: hashes aren't compared")
    if plan := _record_members(state):
        return plan
    if membership is None:
        return None
    comparison = state.observed.findings.comparison
    if comparison is not None and comparison.after == before and (plan := _result(state, membership, comparison)):
        return plan
    return _end_of_repair(state, membership) if before.damaged else _name_damaged(state, membership)


def _name_damaged(state: ClusterState, membership: Membership) -> Plan | None:
    before = state.record.maintenance.hashes
    found = minority(state, membership) if before.groups and {*before.compared} == membership.serving else ""
    if isinstance(found, str) or not found:
        return None
    why = f"{', '.join(found)} will be replaced: a quorum has other data"
    return _saving(state, replace(before, damaged=found, repaired_at=now(state)), why)


def _record_members(state: ClusterState) -> Plan | None:
    """Record members that may have received the leader's database, and those that fail etcd's own check.

    That check also fails for a healthy member whose peer is damaged. So such a member starts without it.
    """
    record, before, pods = state.record, state.record.maintenance.hashes, state.observed.pods
    failing = {name for name in record.voters if name in pods and pods[name].fails_initial_check}
    unchecked = tuple(name for name in record.voters if name in failing or name in before.unchecked)
    compared = tuple(name for name in before.compared if name not in failing - {*before.unchecked})
    trusted = tuple(name for name in before.trusted if name not in state.observed.findings.lagging)
    why = f"{', '.join(unchecked)} starts without etcd's check of its data, and the operator compares the hashes"
    changed = replace(before, unchecked=unchecked, compared=compared, trusted=trusted)
    return _saving(state, changed, why if failing else "a member was away, so the hashes are compared when it is back")


def _result(state: ClusterState, membership: Membership, comparison: Comparison) -> Plan | None:
    before, groups = state.record.maintenance.hashes, comparison.groups
    tried = replace(before, tried_at=now(state), during_alarm=has_alarm(state), failure=comparison.failure)
    if not groups:
        return _saving(state, tried, f"the hashes can't be compared now: {comparison.failure}")
    compared = tuple(sorted(name for group in groups for name in group))
    if len(groups) > 1:
        return _saving(state, replace(tried, compared=compared, groups=groups), "the members have different data")
    agreed = replace(tried, compared=compared)
    if len(compared) >= quorum(membership.size):
        agreed = replace(agreed, unchecked=tuple(name for name in before.unchecked if name not in compared))
    # The member that is missing may be the one that differs, or the only one with the right data.
    if {*compared} >= membership.voters.keys():
        agreed = replace(agreed, groups=(), agreed_at=now(state), trusted=compared)
    return _saving(state, agreed, f"{', '.join(compared)} have the same data")


def _end_of_repair(state: ClusterState, membership: Membership) -> Plan | None:
    before = state.record.maintenance.hashes
    if not membership.voters.keys().isdisjoint(before.damaged) or has_alarm(state):
        return None
    right = before.groups[0]
    unchecked = tuple(name for name in before.unchecked if name not in right)
    done = replace(before, compared=right, groups=(), damaged=(), during_alarm=False, unchecked=unchecked)
    return _saving(state, done, f"{', '.join(before.damaged)} is removed, and its claim is kept")


def _saving(state: ClusterState, hashes: HashCheck, why: str) -> Plan | None:
    record = replace(state.record, maintenance=replace(state.record.maintenance, hashes=hashes))
    return None if record == state.record else save(Action.COMPARE_HASHES, why, record)


def repair_corruption(state: ClusterState) -> Plan | None:
    """While members may have different data, find out which one is damaged, remove it, and let nothing else happen."""
    membership = state.membership
    if membership is None or not is_in_doubt(state):
        return None
    hashes = state.record.maintenance.hashes
    plan = _remove_damaged(state, membership) if hashes.damaged else compare_hashes(state)
    if plan is None and _may_reconfigure(state, membership):
        return None
    held = Plan(Action.WAIT_FOR_MAINTENANCE, "no member joins or restarts until all have the same data", state.record)
    return replace(plan or held, under_way=True)


def _may_reconfigure(state: ClusterState, membership: Membership) -> bool:
    """Return whether the next change only removes a learner, which may have copied the damage, or a lost member.

    If the members are known to differ, one on a lost node may be the only one with the right data.
    """
    record, leaving = state.record, state.record.removing
    if membership.learners:
        return membership.learners.keys().isdisjoint(record.joining)
    causes = {RemovalCause.DATA_LOST} | (set() if record.maintenance.hashes.groups else {RemovalCause.NODE_LOST})
    return leaving is not None and leaving.cause in causes and leaving.member in membership.voters


def _remove_damaged(state: ClusterState, membership: Membership) -> Plan | None:
    action, damaged = Action.REPLACE_MEMBER, state.record.maintenance.hashes.damaged
    name = next((name for name in damaged if name in membership.voters), None)
    if name is None:
        why = "clearing the alarm CORRUPT: the damaged member is removed"
        disarms = has_alarm(state) and membership.leader is not None
        step = DisarmAlarms(membership.leader or "", why, only=CORRUPT)
        return act(state, Action.DISARM_ALARMS, step) if disarms else None
    pod = state.observed.pods.get(name)
    if pod is not None and (stopping := stop_traffic(state, action, pod)):
        return stopping
    if membership.leader in damaged:
        target = leadership_target(state, membership)
        why = f"the data of {membership.leader} is damaged"
        return None if target is None else act(state, action, transfer_leadership(membership, target, why))
    removal = Remove(name, membership.voters[name].id, f"removing {name}: its data differs from that of a quorum")
    return act(state, action, removal) if can_remove(membership, name) else None


def compare_hashes(state: ClusterState) -> Plan | None:
    """Compare the hashes of the voters that serve, if that is due."""
    membership = state.membership
    if membership is None or not is_comparison_due(state, membership):
        return None
    step = CompareHashes(tuple(sorted(membership.serving)), "comparing the hashes of the members' data")
    return act(state, Action.COMPARE_HASHES, step)
