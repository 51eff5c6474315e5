"""When the members' hashes are compared (docs/adr/0017-maintenance.md)."""

from __future__ import annotations

from datetime import timedelta

from etcd_operator.etcd.client import NO_SPACE
from etcd_operator.plan.facts.corruption import has_alarm, is_in_doubt
from etcd_operator.plan.facts.window import is_open, is_recent
from etcd_operator.plan.state import ClusterState, Membership, is_stopping
from etcd_operator.record import RemovalCause
from etcd_operator.resources.data_state import BY_HASH

ROUTINE = timedelta(hours=23)
"""A little less than a day, so that a short daily window isn't missed every other day."""

AGAIN = timedelta(minutes=10)
"""The time between two comparisons without a result, or while the members differ."""

AGAIN_IF_URGENT = timedelta(seconds=20)
"""The same after one without a result, while etcd or a member serves no clients."""


PROOF_LASTS = timedelta(minutes=10)
"""How long an agreement justifies the deletion of a claim. Any jump of the clock beyond that ends it early."""


def is_comparison_due(state: ClusterState, membership: Membership) -> bool:
    """Return whether to compare now: on any suspicion, before a healthy member leaves, and as routine maintenance."""
    hashes = state.record.maintenance.hashes
    if not can_compare(state) or hashes.damaged or len(membership.serving) <= 1:
        return False
    is_urgent = has_alarm(state) or not membership.serving.isdisjoint(hashes.unchecked)
    if has_alarm(state) and not hashes.during_alarm:
        return True
    if hashes.failure and is_recent(state, hashes.tried_at, AGAIN_IF_URGENT if is_urgent else AGAIN):
        return False
    if is_in_doubt(state):
        return _is_due_in_doubt(state, membership)
    if unproven_removal(state, membership):
        return membership.serving == membership.voters.keys()
    return state.spec.maintenance is not None and _is_routine_due(state, membership)


def can_compare(state: ClusterState) -> bool:
    """Return whether the members may have data of clients, and the status can keep the result of a comparison."""
    record = state.record
    return record.accepts_clients and not record.is_guest and not state.observed.cluster.reported.drops_fields


def is_proven_redundant(state: ClusterState, member: str) -> bool:
    """Return whether the last comparison, minutes ago, has shown that all voters have the same data as `member`."""
    hashes = state.record.maintenance.hashes
    all_agreed = hashes.agreed_at == hashes.tried_at and not hashes.groups and not hashes.failure
    is_complete = {member, *state.record.voters} <= {*hashes.compared}
    return all_agreed and is_complete and is_recent(state, hashes.agreed_at, PROOF_LASTS)


def unproven_removal(state: ClusterState, membership: Membership) -> str | None:
    """Return the healthy member that leaves once all hashes were compared; None if no removal waits for that.

    If the comparison fails, the member leaves all the same, and its claim is kept.
    """
    leaving = state.record.removing
    if leaving is None or leaving.cause is not RemovalCause.SCALE_DOWN or is_proven_redundant(state, leaving.member):
        return None
    can_answer = leaving.member in membership.in_quorum and not is_stopping(state, leaving.member)
    is_due = can_compare(state) and not state.record.maintenance.hashes.failure
    return leaving.member if can_answer and is_due else None


def _is_due_in_doubt(state: ClusterState, membership: Membership) -> bool:
    hashes, voters = state.record.maintenance.hashes, membership.voters.keys()
    has_left = any(name not in voters for group in hashes.groups for name in group)
    if membership.serving != {*hashes.compared} or hashes.failure or (has_left and membership.serving == voters):
        return True
    # Only a claim may still say that the members differ, for example after the status was lost.
    is_unconfirmed = not hashes.groups and any(state.saved_states.get(name) in BY_HASH for name in membership.serving)
    return not is_recent(state, hashes.tried_at, AGAIN_IF_URGENT if is_unconfirmed else AGAIN)


def _is_routine_due(state: ClusterState, membership: Membership) -> bool:
    record, hashes = state.record, state.record.maintenance.hashes
    if membership.serving != membership.voters.keys() or membership.learners or record.maintenance.turn is not None:
        return False
    if not membership.serving <= {*hashes.compared}:
        return True
    if not membership.serving <= {*hashes.trusted}:
        # A member that keeps lagging must not cause one comparison after the other.
        is_awaited = record.maintenance.running is not None or NO_SPACE in state.observed.etcd.alarms
        return not is_recent(state, hashes.tried_at, AGAIN_IF_URGENT if is_awaited else AGAIN)
    return is_open(state) and not is_recent(state, hashes.agreed_at, ROUTINE)


def awaits_comparison(state: ClusterState, membership: Membership) -> bool:
    """Return whether no member may restart yet: each might get the database of a leader that is damaged."""
    hashes = state.record.maintenance.hashes
    if state.spec.maintenance is None or membership.size == 1 or hashes.failure:
        return False
    return not membership.serving <= {*hashes.trusted} or is_comparison_due(state, membership)
