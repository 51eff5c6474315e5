"""Where the past comes from once etcd has compacted it."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple, Protocol

from etcd_operator.agent_api.revert import ETCD

if TYPE_CHECKING:
    from collections.abc import Iterable

    from etcd_backup.revert.keys import Change, Keys

STREAM = "the change stream"
"""The name of that source. A backup is named by its path."""


class Past(NamedTuple):
    """`changes` lead to the state at the target. They continue without a gap up to the revision `reaches`."""

    source: str
    changes: Iterable[Change]
    reaches: int


class Archive(Protocol):
    """The past of one history of a cluster."""

    def past(self, keys: Keys, target: int, wanted: int) -> Past:
        """Return the keys at `target`, and their changes up to `wanted` as far as they are known.

        Raises NotFoundError with the nearest revision if `target` can't be reached.
        """


class Span(NamedTuple):
    """The revisions after `after` up to `last`. `source` has their changes, and is None if they are unknown."""

    after: int
    last: int
    source: str | None


def spans(after: int, last: int, *, oldest: int, streamed: Iterable[tuple[int, int]]) -> list[Span]:
    """Divide revisions among the `streamed` ranges, which have times, and etcd's history, which begins at `oldest`."""
    found: list[Span] = []
    for start, end in (*streamed, (last, last)):
        for limit, source in ((min(start, oldest), None), (start, ETCD), (end, STREAM)):
            if after < min(limit, last):
                found.append(Span(after, after := min(limit, last), source))
    return found
