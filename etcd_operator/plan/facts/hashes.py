"""When the members' hashes are compared, and which member is damaged (docs/adr/0017-maintenance.md)."""

from __future__ import annotations

from datetime import timedelta
from typing import TYPE_CHECKING

from etcd_operator.api.conditions import BlockReason
from etcd_operator.api.times import timestamp
from etcd_operator.etcd.client import CORRUPT, NO_SPACE
from etcd_operator.etcd.quorum import quorum
from etcd_operator.plan.facts.window import is_open, now
from etcd_operator.plan.model import Blocker

if TYPE_CHECKING:
    from collections.abc import Iterator
    from datetime import datetime

    from etcd_operator.plan.state import ClusterState, Membership

ROUTINE = timedelta(hours=23)
"""A little less than a day, so that a short daily window isn't missed every other day."""

AGAIN = timedelta(minutes=10)
"""The time between two comparisons without a result, or while the members differ."""

AGAIN_IF_URGENT = timedelta(seconds=20)
"""The same after one without a result, while etcd or a member serves no clients."""

ONE_REPAIR_IN = timedelta(weeks=1)
"""A second damaged member suggests a common cause, which a person should find."""


def has_alarm(state: ClusterState) -> bool:
    """Return whether etcd has raised the alarm CORRUPT."""
    return CORRUPT in state.observed.etcd.alarms


def is_in_doubt(state: ClusterState) -> bool:
    """Return whether the members may have different data, so that none may be copied, restarted or given up."""
    hashes = state.record.maintenance.hashes
    watched = state.spec.maintenance is not None and state.record.accepts_clients
    return watched and bool(has_alarm(state) or hashes.groups or hashes.unchecked)


def is_comparison_due(state: ClusterState, membership: Membership) -> bool:
    """Return whether to compare now: daily in the window, after a member has joined, and on any suspicion."""
    record, hashes = state.record, state.record.maintenance.hashes
    if state.spec.maintenance is None or not record.accepts_clients or hashes.damaged or len(membership.serving) <= 1:
        return False
    is_urgent = has_alarm(state) or not membership.serving.isdisjoint(hashes.unchecked)
    if has_alarm(state) and not hashes.during_alarm:
        return True
    if hashes.failure and _is_recent(state, hashes.tried_at, AGAIN_IF_URGENT if is_urgent else AGAIN):
        return False
    if is_in_doubt(state):
        is_new = membership.serving != {*hashes.compared} or bool(hashes.failure)
        return is_new or not _is_recent(state, hashes.tried_at, AGAIN)
    return _is_routine_due(state, membership)


def _is_routine_due(state: ClusterState, membership: Membership) -> bool:
    record, hashes = state.record, state.record.maintenance.hashes
    if membership.serving != membership.voters.keys() or membership.learners or record.maintenance.turn is not None:
        return False
    if not membership.serving <= {*hashes.compared}:
        return True
    if not membership.serving <= {*hashes.trusted}:
        # A member that keeps lagging must not cause one comparison after the other.
        is_awaited = record.maintenance.running is not None or NO_SPACE in state.observed.etcd.alarms
        return not _is_recent(state, hashes.tried_at, AGAIN_IF_URGENT if is_awaited else AGAIN)
    return is_open(state) and not _is_recent(state, hashes.agreed_at, ROUTINE)


def awaits_comparison(state: ClusterState, membership: Membership) -> bool:
    """Return whether no member may restart yet: each might get the database of a leader that is damaged."""
    hashes = state.record.maintenance.hashes
    if state.spec.maintenance is None or membership.size == 1 or hashes.failure:
        return False
    return not membership.serving <= {*hashes.trusted} or is_comparison_due(state, membership)


def _is_recent(state: ClusterState, time: datetime | None, within: timedelta) -> bool:
    return time is not None and abs(now(state) - time) < within


def minority(state: ClusterState, membership: Membership) -> tuple[str, ...] | str:
    """Return the damaged members of a cluster whose hashes differ, or why the operator can't replace any.

    Only trusted members count for the majority. A damaged leader copies its data to each new member.
    """
    hashes, settings = state.record.maintenance.hashes, state.spec.maintenance
    majority, *others = hashes.groups
    if len({*majority} & {*hashes.trusted} & membership.voters.keys()) < quorum(membership.size):
        return (
            "no quorum with equal hashes has agreed with the others before, and a majority may have copied a damaged "
            "leader: decide yourself which data is right"
        )
    if settings is None or not settings.replace_corrupt:
        return "maintenance.replaceCorrupt is false: set it to true, or replace the minority yourself"
    if hashes.repaired_at is not None and _is_recent(state, hashes.repaired_at, ONE_REPAIR_IN):
        return (
            f"the operator has already replaced a damaged member at {timestamp(hashes.repaired_at)}: look for a common "
            "cause, then replace the minority yourself"
        )
    return tuple(sorted(name for group in others for name in group if name in membership.voters))


def hash_blockers(state: ClusterState, membership: Membership) -> Iterator[Blocker]:
    """Report members with different data, and the alarm CORRUPT."""
    hashes = state.record.maintenance.hashes
    if not (has_alarm(state) or hashes.groups):
        return
    groups = " and ".join(f"[{', '.join(group)}]" for group in hashes.groups)
    what = f"{groups} have different data" if groups else "members have different data"
    message = f"{what}{' (alarm CORRUPT)' * has_alarm(state)}: {_way_out(state, membership)}"
    yield Blocker("return consistent data", BlockReason.CORRUPT, message)


def _way_out(state: ClusterState, membership: Membership) -> str:
    hashes = state.record.maintenance.hashes
    if state.spec.maintenance is None:
        return (
            "set spec.maintenance to {} to let the operator compare their hashes, or compare them, replace the one "
            "that differs from the majority, and disarm the alarm yourself"
        )
    if hashes.groups:
        found = hashes.damaged or minority(state, membership)
        return found if isinstance(found, str) else f"the operator is replacing {', '.join(found)}"
    if hashes.failure:
        return f"their hashes can't be compared: {hashes.failure}"
    if hashes.during_alarm:
        return f"the hashes of {', '.join(hashes.compared)} are equal: if their data is right, run etcdctl alarm disarm"
    return "the operator is comparing their hashes"
