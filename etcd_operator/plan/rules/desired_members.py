"""Selects the members that the cluster should have: names joining members, and chooses the one to remove.

Decisions are saved to the status before any step runs, so the next reconcile finds them after a crash. First the record
follows etcd's member list: a joining member that votes is a member, and one that is no longer listed has left. Without
that list from a quorum nothing is decided.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from etcd_operator.api.cluster import WhenScaled
from etcd_operator.api.conditions import Action
from etcd_operator.etcd.quorum import may_remove_dead
from etcd_operator.observation import Cause, Unknown
from etcd_operator.plan.facts.adoption import is_cancelled, wanted_members
from etcd_operator.plan.facts.corruption import is_expendable
from etcd_operator.plan.facts.data_state import may_have_data
from etcd_operator.plan.facts.hashes import is_proven_redundant
from etcd_operator.plan.facts.joining import has_lost_its_place, has_started
from etcd_operator.plan.facts.loss import loss, node_is_back
from etcd_operator.plan.facts.minimum_revision import outdated
from etcd_operator.plan.facts.placement import can_remove, removal_candidate
from etcd_operator.plan.facts.replacement import replacement_reason, required_replacement_reason
from etcd_operator.plan.facts.volumes import waits_for_outdated_claim
from etcd_operator.plan.holds import Operation, blocking_emergency
from etcd_operator.plan.model import Plan, save
from etcd_operator.plan.state import is_stopping
from etcd_operator.record import PendingCleanup, Removal, RemovalCause

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from etcd_operator.plan.state import ClusterState, Membership
    from etcd_operator.record import ClusterRecord


def sync_membership(state: ClusterState) -> Plan | None:
    """Update the record from etcd's member list: voters are members, and members that are no longer listed have left.

    The claim of a member is deleted only if the operator itself removed it. If a user did, they may still want the
    data.
    """
    membership = state.membership
    if membership is None:
        return None
    record = state.record
    votes = tuple(name for name in membership.voters if name not in record.voters)
    removed = tuple(name for name in record.voters if _removed_from_etcd(state, membership, name))
    dropped = tuple(name for name in record.joining if name not in membership.entries and has_started(state, name))
    is_confirmed = record.unconfirmed and {*record.voters} <= membership.voters.keys()
    if not (votes or removed or dropped or is_confirmed):
        return None
    ours = record.removing.member if record.removing is not None else None
    keep = record.removing is None or _keeps_claim(state, record.removing)
    settled = replace(
        record,
        voters=(*(name for name in record.voters if name not in removed), *votes),
        joining=tuple(name for name in record.joining if name not in (*votes, *dropped)),
        removing=None if ours in removed else record.removing,
        unconfirmed=record.unconfirmed and not is_confirmed,
        pending_cleanup=(
            *(leaving for leaving in record.pending_cleanup if leaving.member not in votes),
            *(PendingCleanup(name, retain_volume=keep or name != ours) for name in removed),
            *(PendingCleanup(name, retain_volume=True) for name in dropped),
        ),
    )
    if ours in removed and not is_proven_redundant(state, ours):
        # A member that is still listed as compared would lose its claim only while that comparison is recent.
        compared = tuple(name for name in record.maintenance.hashes.compared if name != ours)
        hashes = replace(record.maintenance.hashes, compared=compared)
        settled = replace(settled, maintenance=replace(record.maintenance, hashes=hashes))
    parts = [f"{name} is now a voter" for name in votes] + [
        f"{name} is no longer in etcd's member list" for name in (*removed, *dropped)
    ]
    return save(Action.SYNC_MEMBERSHIP, "; ".join(parts) or "a quorum has confirmed the voters", settled)


def _keeps_claim(state: ClusterState, removal: Removal) -> bool:
    """Return whether the claim stays. Deleting it takes the loss of the member, or proof that others have its data."""
    if state.spec.storage.when_scaled is WhenScaled.RETAIN or removal.retain_volume:
        return True
    if blocking_emergency(state, Operation.DELETE_CLAIM):
        return True
    name = removal.member
    if removal.cause in {RemovalCause.DATA_LOST, RemovalCause.NODE_LOST} or _is_lost(state, name):
        return False
    return state.record.accepts_clients and may_have_data(state, name) and not is_proven_redundant(state, name)


def _removed_from_etcd(state: ClusterState, membership: Membership, member: str) -> bool:
    """Return whether etcd lists the member neither by its URL nor by its name or ID."""
    view = state.observed.etcd.views.get(member)
    own_id = 0 if view is None or isinstance(view.status, Unknown) else view.status.member_id
    elsewhere = any(member == entry.name or own_id == entry.id for entry in membership.unmanaged)
    return member not in membership.entries and not elsewhere


def select_members(state: ClusterState) -> Plan | None:
    """Choose the member to remove, and name or drop joining members, until there are as many as the spec asks for.

    At most one member is being removed. It is chosen only if a quorum of healthy voters remains without it. If the
    reason disappears before etcd's list has changed, it stays.
    """
    membership = state.membership
    if membership is None or is_cancelled(state) or any(not entry.is_learner for entry in membership.unmanaged):
        return None
    record = state.record
    wanted = _with_joining(state, membership, replace(record, removing=_removal(state, membership)))
    if wanted == record:
        return None
    if (
        wanted.removing != record.removing
        and wanted.removing is not None
        and wanted.removing.cause is RemovalCause.SCALE_DOWN
    ):
        # An earlier comparison proves nothing, and an earlier failure excuses nothing.
        hashes = replace(record.maintenance.hashes, compared=(), failure="")
        wanted = replace(wanted, maintenance=replace(record.maintenance, hashes=hashes))
    return save(Action.SELECT_MEMBERS, _difference(record, wanted), wanted)


def _removal(state: ClusterState, membership: Membership) -> Removal | None:
    """Return the member to remove now. A previous choice stays as long as its reason does."""
    record, spec = state.record, state.spec
    chosen = record.removing
    if chosen is not None and _is_allowed(state, chosen) and _still_holds(state, membership, chosen):
        return chosen
    if len(record.voters) > spec.replicas and not blocking_emergency(
        state, Operation.CHANGE_MEMBERS, Operation.RESTART
    ):
        leaving = removal_candidate(state, membership)
        if leaving is None or not can_remove(membership, leaving) or _is_new_replacement(state, membership, leaving):
            return None
        too_many = f"spec.replicas is {spec.replicas}, and there are {len(record.voters)} members"
        why = replacement_reason(state, leaving) or too_many
        return Removal(leaving, RemovalCause.SCALE_DOWN, why, retain_volume=_may_be_needed(state, leaving))
    if not may_remove_dead(membership.size, membership.healthy):
        return None
    return next((each for each in _lost_members(state, membership) if _is_allowed(state, each)), None)


def _is_allowed(state: ClusterState, removal: Removal) -> bool:
    has_failed = is_expendable(state, removal.member, removal.cause)
    return not blocking_emergency(state, Operation.REMOVE_FAILED if has_failed else Operation.CHANGE_MEMBERS)


def _lost_members(state: ClusterState, membership: Membership) -> Iterator[Removal]:
    for name in state.record.voters:
        lost = loss(state, name)
        if lost is not None and lost.due(state.observed.at):
            yield Removal(name, lost.cause, lost.message, retain_volume=_may_be_needed(state, name))
        elif why := _down_with_wrong_volume(state, membership, name):
            yield Removal(name, RemovalCause.VOLUME_CHANGE, why, retain_volume=_may_be_needed(state, name))


def _may_be_needed(state: ClusterState, member: str) -> bool:
    """Return whether something is known against the member's data, or it is one of the last two trusted members.

    The claim of a member on a lost node can't be compared, and the other members may be copies of a damaged one.
    """
    lost, trusted = loss(state, member), {*state.record.maintenance.hashes.trusted} & {*state.record.voters}
    if member in outdated(state) or member in state.saved_states:
        return True
    is_away = lost is not None and lost.cause is RemovalCause.NODE_LOST
    return is_away and member in trusted and len(trusted - {member}) <= 1


def _is_new_replacement(state: ClusterState, membership: Membership, member: str) -> bool:
    """Return whether `member` replaces a healthy one, and has been a voter for seconds only."""
    pod = state.observed.pods.get(member)
    progressing = pod is not None and pod.problem is None and loss(state, member) is None
    others = any(replacement_reason(state, name) for name in state.record.voters)
    return member not in membership.in_quorum and progressing and others and replacement_reason(state, member) is None


def _down_with_wrong_volume(state: ClusterState, membership: Membership, member: str) -> str | None:
    """Return why a member that doesn't run is replaced, although its data may be there.

    It never had a volume, or the user wants another volume or member, for example because the disk is full.
    """
    pod = state.observed.pods.get(member)
    if member in membership.in_quorum or pod is None or pod.problem is None:
        return None
    if waits_for_outdated_claim(state, member):
        return f"{member} waits for a volume that is no longer requested"
    return required_replacement_reason(state, member)


def _still_holds(state: ClusterState, membership: Membership, chosen: Removal) -> bool:
    """Return whether there is still a reason to remove the member that was chosen before.

    Lost data doesn't come back. A healthy member isn't removed while another one is in a worse state, unless its Pod is
    already stopping.
    """
    record, name = state.record, chosen.member
    match chosen.cause:
        case RemovalCause.SCALE_DOWN:
            worse = name in membership.in_quorum and any(other not in membership.in_quorum for other in record.voters)
            stops = is_stopping(state, name) or (can_remove(membership, name) and not worse)
            return len(record.voters) > state.spec.replicas and stops
        case RemovalCause.DATA_LOST:
            return name not in membership.in_quorum
        case RemovalCause.NODE_LOST:
            return name not in membership.in_quorum and not node_is_back(state, name)
        case RemovalCause.VOLUME_CHANGE:
            return _down_with_wrong_volume(state, membership, name) is not None


def _with_joining(state: ClusterState, membership: Membership, record: ClusterRecord) -> ClusterRecord:
    """Return `record` with as many joining members as will be missing after the removal.

    While a member that has its data is being replaced, that is one more: the new one votes first. Names of
    dropped members are never reused.
    """

    def by_progress(name: str) -> tuple[bool, bool]:
        return name not in membership.learners, not _is_ready_to_join(state, name)

    remaining = len(record.voters) - (1 if record.removing is not None else 0)
    missing = max(wanted_members(state) + _surge(state, record) - remaining, 0)
    viable = [name for name in record.joining if not _should_give_up(state, membership, record, name)]
    wanted = sorted(viable, key=by_progress)[:missing]
    kept = tuple(name for name in record.joining if name in wanted)
    dropped = [name for name in record.joining if name not in wanted]
    is_held = bool(dropped) and blocking_emergency(state, Operation.DELETE_CLAIM) is not None
    given_up = tuple(PendingCleanup(name, retain_volume=is_held and may_have_data(state, name)) for name in dropped)
    fresh = state.fresh_names(missing - len(kept))
    return replace(record, joining=(*kept, *fresh), pending_cleanup=(*record.pending_cleanup, *given_up))


def _surge(state: ClusterState, record: ClusterRecord) -> int:
    leaving = record.removing
    if record.is_guest or (leaving is not None and leaving.cause is not RemovalCause.SCALE_DOWN):
        return 0
    remaining = (name for name in record.voters if leaving is None or name != leaving.member)
    return 1 if any(replacement_reason(state, name) for name in remaining) else 0


def _should_give_up(state: ClusterState, membership: Membership, record: ClusterRecord, joining: str) -> bool:
    """Return whether to give up on a joining member and create another one instead.

    That is so if its data or node is lost, if its volume isn't empty, or if it waits for an outdated claim. A learner
    that doesn't make progress is also dropped if a lost member must be replaced, since there can be only one learner.
    """
    pod = state.observed.pods.get(joining)
    problem = None if pod is None else pod.problem
    if waits_for_outdated_claim(state, joining) or _is_lost(state, joining) or has_lost_its_place(state, joining):
        return True
    if joining in membership.learners and blocking_emergency(
        state, Operation.CHANGE_MEMBERS
    ):  # it may have copied a damaged leader
        return True
    if record.is_guest and joining in sorted(membership.learners)[1:]:  # alongside another one, none is promoted
        return True
    if problem is None:
        return False
    needed = record.removing is not None and record.removing.cause is not RemovalCause.SCALE_DOWN
    return problem.cause is Cause.DATA_LOST or (needed and joining in membership.learners)


def _is_lost(state: ClusterState, member: str) -> bool:
    lost = loss(state, member)
    return lost is not None and lost.due(state.observed.at)


def _is_ready_to_join(state: ClusterState, joining: str) -> bool:
    pod = state.observed.pods.get(joining)
    return pod is not None and pod.start_check_running


def _difference(before: ClusterRecord, after: ClusterRecord) -> str:
    """Describe the change of the record."""
    parts: list[str] = []
    if after.removing != before.removing:
        parts.append(_removal_message(before, after))
    parts += _named("will join", set(after.joining) - set(before.joining))
    parts += _named("will not join", set(before.joining) - set(after.joining))
    return "; ".join(parts)


def _removal_message(before: ClusterRecord, after: ClusterRecord) -> str:
    if after.removing is not None:
        return f"{after.removing.member} will be removed: {after.removing.message}"
    return f"{before.removing.member} will not be removed" if before.removing is not None else ""


def _named(what: str, names: Iterable[str]) -> list[str]:
    return [f"{name} {what}" for name in sorted(names)]
