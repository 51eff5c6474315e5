"""Sums up the changes of keys, so that a mistake stands out among ordinary writes."""

from __future__ import annotations

from collections import Counter, deque
from dataclasses import dataclass, field
from datetime import timedelta
from itertools import groupby
from typing import TYPE_CHECKING, Any

from etcd_backup.errors import InputError
from etcd_operator.agent_api.revert import key_text

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator
    from datetime import datetime

    from etcd_backup.revert.keys import Change

CREATED, CHANGED, DELETED = "created", "changed", "deleted"

MANY = 10
"""From this number of keys on, a change is a mass change."""

_EXAMPLES = 3
_NEAR_REVISIONS, _NEAR_TIME = 100, timedelta(seconds=5)


@dataclass(slots=True)
class Burst:
    """The changes of one revision, or of several that look like one command: a loop, or a series of transactions."""

    first: int
    last: int
    began: datetime | None
    ended: datetime | None
    counts: Counter[str] = field(default_factory=Counter)
    examples: list[bytes] = field(default_factory=list)
    in_bulk: bool = False

    @property
    def harm(self) -> tuple[int, int]:
        """Orders bursts by how many values they have replaced or deleted."""
        return self.counts[CHANGED] + self.counts[DELETED], self.counts[DELETED]

    def continues_with(self, later: Burst) -> bool:
        """Return whether the next revision seems to be part of the same command. Single overwrites never are."""
        is_near = later.first - self.last <= _NEAR_REVISIONS
        if self.ended is not None and later.began is not None:
            is_near = later.began - self.ended <= _NEAR_TIME
        is_alike = self.counts.keys() == later.counts.keys() and self.in_bulk == later.in_bulk
        return is_near and is_alike and (self.in_bulk or self.counts.keys() in ({CREATED}, {DELETED}))

    def to_json(self) -> dict[str, Any]:
        """Return it for the plugin."""
        return {
            "firstRevision": self.first,
            "lastRevision": self.last,
            "time": self.began and self.began.isoformat(),
            **{kind: self.counts[kind] for kind in (CREATED, CHANGED, DELETED)},
            "mass": self.harm[0] >= MANY,
            "examples": [key_text(key) for key in self.examples],
        }


def kind_of(change: Change) -> str:
    """Return what a change did to its key."""
    return DELETED if change.value is None else CREATED if change.version == 1 else CHANGED


def bursts(changes: Iterable[Change]) -> Iterator[Burst]:
    """Group changes, which are in the order of their revisions."""
    current: Burst | None = None
    for burst in _revisions(changes):
        if current is not None and current.continues_with(burst):
            current.last, current.ended = burst.last, burst.ended
            current.counts += burst.counts
            current.examples = [*current.examples, *burst.examples][:_EXAMPLES]
            continue
        if current is not None:
            yield current
        current = burst
    if current is not None:
        yield current


def _revisions(changes: Iterable[Change]) -> Iterator[Burst]:
    for (revision, time), group in groupby(changes, lambda change: (change.revision, change.time)):
        burst = Burst(revision, revision, time, time)
        for change in group:
            burst.counts[kind_of(change)] += 1
            if len(burst.examples) < _EXAMPLES:
                burst.examples.append(change.key)
        burst.in_bulk = burst.counts.total() >= MANY
        yield burst


def proposal(later: Iterable[Burst], *, by_time: bool, is_known: bool) -> tuple[Burst | None, Burst | None]:
    """Return the change that seems to be the mistake, and the largest mass change after it, from those after a target.

    It is the first one, because proposing too little loses nothing. After a time, it must have replaced or deleted a
    value. Unless all changes after the target are known, there is none: then only missing keys are created.
    Raises InputError if that would leave deletions out.
    """
    end, largest = None, None
    for burst in later:
        if not is_known and burst.counts[DELETED]:
            raise InputError(
                f"some changes after the target are compacted, and keys were deleted at revision {burst.first}. "
                f"If that is the mistake, use --to-revision {burst.first - 1}. Otherwise name the end of the mistake "
                "with --until-revision: the target's own revision only creates keys that went missing before"
            )
        if is_known and end is None:
            end = burst if burst.harm[0] or not by_time else None
        elif burst.harm[0] >= MANY and (largest is None or burst.harm > largest.harm):
            largest = burst
    return end, largest


def summary(changes: Iterable[Change], limit: int) -> dict[str, Any]:
    """Return the last `limit` bursts, and before them the most harmful mass changes, however old they are."""
    newest, worst, total = deque[Burst](maxlen=limit), list[Burst](), 0
    for burst in bursts(changes):
        newest.append(burst)
        worst = sorted([burst, *worst], key=lambda each: each.harm, reverse=True)[:_EXAMPLES]
        total += 1
    older = (each for each in worst if each.first < newest[0].first and (each.harm[0] >= MANY or each is worst[0]))
    shown = [*sorted(older, key=lambda each: each.first), *newest]
    return {
        "changes": [each.to_json() for each in shown],
        "omitted": total - len(shown),
        "largest": worst[0].to_json() if worst else None,
    }


def events(changes: Iterable[Change], limit: int, *, values: bool) -> dict[str, Any]:
    """Return the last `limit` changes of single keys."""
    newest, total = deque[dict[str, Any]](maxlen=limit), 0
    for change in changes:
        time = change.time and change.time.isoformat()
        about = {"revision": change.revision, "time": time, "event": kind_of(change), "key": change.key}
        newest.append(about | ({"value": change.value} if values and change.value is not None else {}))
        total += 1
    shown = [{name: key_text(it) if isinstance(it, bytes) else it for name, it in each.items()} for each in newest]
    return {"events": shown, "omitted": total - len(shown)}
