"""Selects the best of all copies of a cluster's data."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from etcd_operator.etcd.quorum import quorum
from etcd_operator.recovery.copies import Medium
from etcd_operator.recovery.loss import EVERYTHING, UNTIL_READ, loss_of
from etcd_operator.resources.data_state import DataState

if TYPE_CHECKING:
    from collections.abc import Sequence

    from etcd_operator.recovery.copies import Copy, History
    from etcd_operator.recovery.loss import Loss

NEVER_CHOSEN = frozenset({DataState.DAMAGED, DataState.SUPERSEDED})


@dataclass(frozen=True, slots=True)
class Comparison:
    """`best` has the newest data that is known, and loses `loss`. It is None if no copy can be used.

    With a proven `majority`, no other copy matters. Otherwise, the `unexamined` copies may be newer. `objection` is
    why only a user may choose the best copy. `diverged` are usable copies of other histories, which can't be ranked.
    """

    best: Copy | None
    loss: Loss
    majority: bool = False
    unexamined: tuple[Copy, ...] = ()
    objection: str = ""
    diverged: tuple[Copy, ...] = ()


def compare(history: History, copies: Sequence[Copy]) -> Comparison:
    """Return the best copy of `history`, the copies that may be better, and the data loss."""
    own = [each for each in copies if history.includes(each)]
    usable = [each for each in copies if not each.flaw and not each.replaced and each.state not in NEVER_CHOSEN]
    diverged = tuple(each for each in usable if each not in own)
    usable = [each for each in usable if each in own]
    if (proven := _of_majority(history, usable)) is not None:
        return Comparison(proven, loss_of(history, proven, majority=True), majority=True, diverged=diverged)
    if not usable:
        return Comparison(None, EVERYTHING, diverged=diverged)
    best, unexamined = _newest(history, usable, own), tuple(each for each in usable if not each.is_examined)
    reachable = (each for each in usable if each.medium is Medium.VOLUME and not each.obstacle)
    may_be_whole = history.doubt is None and (history.has_majority(reachable) or not history.voters)
    if may_be_whole and any(each.medium is Medium.VOLUME for each in unexamined):
        loss = UNTIL_READ
    else:  # a loss isn't known while another copy may have the writes
        loss = loss_of(history, max(unexamined, key=lambda each: (each.revision, not each.verdict), default=best))
    return Comparison(best, loss, unexamined=unexamined, objection=_objection(history, best, own), diverged=diverged)


def _of_majority(history: History, copies: list[Copy]) -> Copy | None:
    """Return a copy that has every acknowledged write; None if nothing proves that.

    Among a majority of the voters, that is the WAL with the highest term and index, by which Raft elects a leader. Any
    other volume may have a higher term of a history that was rolled back.
    """
    if history.doubt is not None:
        return None
    good = [each for each in copies if each.verdict is None]
    best = next((each for each in good if each.medium is Medium.MEMBERS), None)
    if best is not None:
        return None if best.is_older_than(history.highest) else best
    read = [each for each in good if each.log and (each.name in history.voters or not history.voters)]
    best = max(read, key=_position, default=None)
    if best is None or best.is_older_than(max(history.highest, *(each.revision for each in read))):
        return None
    by_log = _meets_every_quorum(best, read)
    is_majority = history.has_majority(read) and by_log is not False if history.voters else by_log
    return best if is_majority else None


def _meets_every_quorum(best: Copy, read: list[Copy]) -> bool | None:
    """Return whether the voters in the best WAL have no quorum without those that were read; None if it names none.

    Each commit, and each later change of the voters, has then reached one of these WALs.
    """
    voters = set(best.log.voters if best.log else ())
    return len(voters - {each.log.member_id for each in read if each.log}) < quorum(len(voters)) if voters else None


def _position(copy: Copy) -> tuple[int, int, str]:
    return (0, 0, copy.name) if copy.log is None else (copy.log.term, copy.log.index, copy.name)


def _newest(history: History, usable: list[Copy], own: list[Copy]) -> Copy:
    """Rank WALs by Raft's rule, and everything else by revision."""
    logs, others = [each for each in usable if each.log], [each for each in usable if not each.log]
    order = list(Medium)
    other = max(
        others,
        key=lambda each: (each.revision, not each.verdict, not each.secondary, -order.index(each.medium)),
        default=None,
    )
    # Members with old data may have elected a leader in a higher term, but they can't hide a higher revision.
    highest = max((each.revision for each in logs if each.state is not DataState.OUTDATED), default=0)
    current = [each for each in logs if not each.is_older_than(highest)]
    if other is not None and all(_has_all_of(other, each) for each in current):
        return other
    return max(current, key=lambda each: _rank(history, each, own))


def _has_all_of(other: Copy, volume: Copy) -> bool:
    """A volume wins a tie, because it also has the latest users and leases."""
    return other.revision > volume.revision and volume.is_older_than(other.revision + 1)


def _rank(history: History, copy: Copy, own: list[Copy]) -> tuple[bool, int, tuple[int, int, str]]:
    """Return the sort key of a WAL. It comes first if it is a voter's good copy, or has more than the old data.

    After a rollback, such a volume may have been dragged into the old data's higher term, so its revision counts first.
    """
    old = max((each.verdict.revision for each in own if each.verdict), default=0)
    if copy.state in {None, DataState.REMOVED}:
        is_preferred = copy.name in history.voters or copy.revision >= old
    else:
        is_preferred = copy.state is not DataState.OUTDATED and copy.revision > old
    has_good_voter = any(each.log and each.name in history.voters and each.verdict is None for each in own)
    by_revision = is_preferred and any(each.state is DataState.MAY_BE_NEWER for each in own) and not has_good_voter
    return is_preferred, copy.revision * by_revision, _position(copy)


def _objection(history: History, best: Copy, own: list[Copy]) -> str:
    """Return why it isn't known that `best` is what a user wants; empty if it is."""
    if best.state is not None and best.state in {DataState.DISPUTED, DataState.UNVERIFIED}:
        return best.state.meaning
    is_no_voter = best.medium is Medium.VOLUME and bool(history.voters) and best.name not in history.voters
    is_old = best.state in {DataState.OUTDATED, DataState.REMOVED} or is_no_voter
    has_damaged = any(it.state is DataState.DAMAGED for it in own)
    return "it may be older than the damaged data" if is_old and has_damaged else ""
