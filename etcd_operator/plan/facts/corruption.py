"""Which members are damaged if their hashes differ, and what can be done about it (docs/adr/0017-maintenance.md)."""

from __future__ import annotations

from datetime import timedelta
from typing import TYPE_CHECKING

from etcd_operator.api.conditions import BlockReason
from etcd_operator.api.times import timestamp
from etcd_operator.etcd.client import CORRUPT
from etcd_operator.etcd.quorum import quorum
from etcd_operator.plan.facts.window import is_recent
from etcd_operator.plan.holds import Emergency, emergencies
from etcd_operator.plan.model import Blocker
from etcd_operator.record import RemovalCause
from etcd_operator.resources.data_state import DataState

if TYPE_CHECKING:
    from collections.abc import Iterator

    from etcd_operator.plan.state import ClusterState, Membership

ONE_REPAIR_IN = timedelta(weeks=1)
"""A second damaged member suggests a common cause, which a person should find."""


def has_alarm(state: ClusterState) -> bool:
    """Return whether etcd has raised the alarm CORRUPT."""
    return CORRUPT in state.observed.etcd.alarms


def is_in_doubt(state: ClusterState) -> bool:
    """Return whether the members have different data, or may have."""
    return not {Emergency.DATA_DIFFERS, Emergency.DATA_IN_DOUBT}.isdisjoint(emergencies(state))


def trusted_majority(state: ClusterState) -> tuple[str, ...]:
    """Return the group of equal hashes that is known to be right; empty if there is none.

    Only trusted members count, because a damaged leader copies its data to each new member. They must be a quorum. An
    even number of voters means that one is joining or leaving, so half of them are enough if the others can't match.
    """
    hashes, voters = state.record.maintenance.hashes, state.record.voters
    trusted = {name for name in hashes.trusted if name in voters} - _saved_as(state, DataState.DAMAGED)
    for group in hashes.groups:
        votes = len(trusted & {*group})
        if votes > 1 and 2 * votes >= len(voters) and 2 * votes > len(trusted):
            return group
    return ()


def outvoted(state: ClusterState) -> frozenset[str]:
    """Return the voters whose data differed from a trusted majority's data, in this or an earlier comparison."""
    hashes, right = state.record.maintenance.hashes, trusted_majority(state)
    found = {name for group in hashes.groups if right and group != right for name in group}
    return frozenset((found | {*hashes.damaged}) & {*state.record.voters}) | _saved_as(state, DataState.DAMAGED)


def is_disputed(state: ClusterState) -> bool:
    """Return whether members differ of which none is known to be damaged."""
    remaining = {*state.record.voters} - outvoted(state)
    return sum(not remaining.isdisjoint(group) for group in state.record.maintenance.hashes.groups) > 1


def is_unverified(state: ClusterState, member: str) -> bool:
    """Return whether etcd has found a difference, and no comparison since has shown on which side the member is."""
    hashes = state.record.maintenance.hashes
    if not (has_alarm(state) or hashes.unchecked) or any(member in group for group in hashes.groups):
        return False
    is_current = not hashes.failure and (hashes.during_alarm or not has_alarm(state))
    return not (is_current and member in hashes.compared and len(hashes.compared) >= quorum(len(state.record.voters)))


def is_suspect(state: ClusterState, member: str) -> bool:
    """Return whether clients must not reach the member: it was outvoted, or has failed etcd's check of its data.

    A healthy member fails that check, too, if its peer is damaged. So it serves again once it agrees with a majority.
    """
    hashes = state.record.maintenance.hashes
    if member in outvoted(state):
        return True
    if member not in hashes.unchecked:
        return False
    peers = next((group for group in hashes.groups if member in group and member in hashes.compared), ())
    return len(peers) < quorum(len(state.record.voters)) and not (peers and peers == trusted_majority(state))


def is_expendable(state: ClusterState, member: str, cause: RemovalCause) -> bool:
    """Return whether the member may be removed for this cause while the data is in doubt.

    If the members are known to differ, one on a lost node may be the only one with the right data. But a repair
    can't wait for it if another member with the right data serves.
    """
    hashes, membership = state.record.maintenance.hashes, state.membership
    right = {name for group in hashes.groups if hashes.damaged for name in group} - outvoted(state)
    if hashes.repaired_at is not None and not hashes.groups:  # only a member that missed the repair is still disputed
        right = {*hashes.compared} - _saved_as(state, DataState.DISPUTED) - outvoted(state)
    has_other_copy = membership is not None and not right.isdisjoint(membership.serving - {member})
    may_be_needed = (
        Emergency.DATA_DIFFERS in emergencies(state) and member not in outvoted(state) and not has_other_copy
    )
    return cause is RemovalCause.DATA_LOST or (cause is RemovalCause.NODE_LOST and not may_be_needed)


def _saved_as(state: ClusterState, wanted: DataState) -> frozenset[str]:
    return frozenset(name for name, found in state.saved_states.items() if found is wanted)


def replaceable(state: ClusterState) -> tuple[str, ...]:
    """Return the outvoted voters that the last comparison has set apart from all others, unless those differ, too."""
    wrong, voters = outvoted(state), {*state.record.voters}
    groups = [voters & {*group} for group in state.record.maintenance.hashes.groups]
    if is_disputed(state) or all(group <= wrong for group in groups):
        return ()
    return tuple(sorted(name for group in groups if group <= wrong for name in group))


def allows_repair(state: ClusterState) -> bool:
    """Return whether the spec lets the operator replace a damaged member."""
    return state.spec.maintenance is not None and state.spec.maintenance.replace_corrupt


def why_not_repaired(state: ClusterState) -> str | None:
    """Return why the operator doesn't replace a damaged member, and what changes that; None if it does."""
    repaired_at = state.record.maintenance.hashes.repaired_at
    if state.spec.maintenance is None:
        return "Set spec.maintenance to {} to let the operator replace it"
    if not allows_repair(state):
        return "maintenance.replaceCorrupt is false. Set it to true to let the operator replace the member"
    if repaired_at is not None and is_recent(state, repaired_at, ONE_REPAIR_IN):
        return f"The operator already replaced a damaged member at {timestamp(repaired_at)}. Look for a common cause"
    return None


def hash_blockers(state: ClusterState, membership: Membership) -> Iterator[Blocker]:
    """Report members with different data, and the alarm CORRUPT."""
    if not (has_alarm(state) or Emergency.DATA_DIFFERS in emergencies(state)):
        return
    groups = " and ".join(f"[{', '.join(group)}]" for group in state.record.maintenance.hashes.groups)
    what = f"{groups} have different data" if groups else "members may have different data"
    message = f"{what}{' (alarm CORRUPT)' * has_alarm(state)}. {_advice(state, membership)}"
    yield Blocker("return consistent data", BlockReason.CORRUPT, message)


def _advice(state: ClusterState, membership: Membership) -> str:
    hashes, identity = state.record.maintenance.hashes, state.identity
    restore = f"kubectl -n {identity.namespace} etcd restore {identity.name} --from-volumes --claim MEMBER"
    restore += " --accept-corrupt" * has_alarm(state)
    if is_disputed(state):
        return (
            "No trusted majority has matching hashes, and a majority may have copied its data from a damaged leader. "
            f"Decide which member has the right data, and restore the cluster from that member: {restore}"
        )
    if wrong := hashes.damaged or replaceable(state):
        return _advice_for_minority(state, membership, wrong, restore)
    return _advice_without_result(state, membership)


def _advice_without_result(state: ClusterState, membership: Membership) -> str:
    hashes = state.record.maintenance.hashes
    if hashes.failure:
        return f"Their hashes can't be compared: {hashes.failure}"
    if state.observed.cluster.reported.drops_fields:
        return "To let the operator compare their hashes, apply the CRDs of the operator's release"
    if absent := sorted(membership.voters.keys() - membership.serving):
        return f"The operator is waiting for {', '.join(absent)} to serve, so that it can compare all hashes"
    if has_alarm(state) and not hashes.groups and (hashes.during_alarm or membership.size == 1):
        found = "The hashes of all members are equal" if membership.size > 1 else "There is no member to compare with"
        return f"{found}. If the data is right, run etcdctl alarm disarm. Otherwise restore a backup"
    return "The operator is comparing their hashes"


def _advice_for_minority(state: ClusterState, membership: Membership, wrong: tuple[str, ...], restore: str) -> str:
    """Deleting a claim is only advised if the other members are a quorum without it."""
    names, others = ", ".join(wrong), membership.remaining - {*wrong}
    why = None if state.record.maintenance.hashes.damaged else why_not_repaired(state)
    what = (
        f"The operator is replacing {names}"
        if why is None
        else f"The data of {names} is damaged, so it gets no clients. {why}"
    )
    if len(others) < quorum(membership.size) and (absent := membership.voters.keys() - others - {*wrong}):
        return (
            f"{what}. Without {', '.join(sorted(absent))}, the other members don't form a quorum. Bring the missing "
            f"members back, or restore from a member that isn't damaged: {restore}"
        )
    if why is None or len(others) < quorum(membership.size):
        return what
    return f"{what}. To replace it yourself, delete the claim of {wrong[0]} and then its Pod"
