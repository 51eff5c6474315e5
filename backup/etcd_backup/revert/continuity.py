"""Compares what was stored under an earlier UID with the running cluster's history.

The cluster ID proves nothing, because members that run on older copies of their volumes keep it. A write that both
sides have at the same revision shows that the histories are the same up to that revision.
"""

from __future__ import annotations

import hashlib
from heapq import nlargest
from typing import TYPE_CHECKING

from etcd_backup.errors import RefusedError
from etcd_backup.revert.keys import Keys

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

    from etcd_backup.formats.manifest import Manifest
    from etcd_backup.revert.backups import Backups
    from etcd_backup.revert.keys import Change
    from etcd_backup.revert.live import Live
    from etcd_backup.revert.stream import Stream

Fingerprint = tuple[int, bytes]
"""The revision of a write, and a hash of its key, value, lease and version."""

_ALL = Keys.below(b"")
_COMPARED = 100
"""The number of writes that are compared."""


class DivergedError(RefusedError):
    """What was stored has writes that the running cluster doesn't have."""

    def __init__(self, revision: int) -> None:
        super().__init__(f"its revision {revision} isn't in the cluster's history, so the data was rolled back since")


def shared_until(earlier: Stream, live: Live, witnesses: Sequence[Manifest]) -> int:
    """Return the revision up to which `earlier` provably has the history of `live`. Raises DivergedError.

    `witnesses` are later backups of that history, by revision. They have writes that etcd has compacted.
    """
    backups, shared = earlier.backups, 0
    newest = backups.manifests[-1]
    end = earlier.last_revision()
    if end > live.newest():
        raise DivergedError(end)
    if end > newest.snapshot.revision:
        sample = _sample(live, backups, witnesses, end)
        spans = earlier.spans(min((revision for revision, _ in sample), default=end))
        sample = {each for each in sample if any(start < each[0] <= last for start, last in spans)}
        shared = compare(sample, earlier.changes_at(_ALL, {revision for revision, _ in sample}), compacted=0)
    if shared < newest.snapshot.revision:
        sample = _sample(live, backups, witnesses, newest.snapshot.revision)
        with backups.opened(newest, _ALL) as (compacted, changes):
            shared = max(shared, compare(sample, changes, compacted=compacted))
    if shared < end and witnesses and witnesses[0].snapshot.revision < end:
        raise DivergedError(end)
    return shared


def compare(sample: set[Fingerprint], stored: Iterable[Change], *, compacted: int) -> int:
    """Return the highest revision of `sample` that `stored` has too, or 0.

    Raises DivergedError if `stored` lacks a write that it can't have compacted.
    """
    revisions = {revision for revision, _ in sample}
    missing = sample.difference(fingerprint(each) for each in stored if each.revision in revisions)
    if different := [revision for revision, _ in missing if revision > compacted]:
        raise DivergedError(min(different))
    first_doubt = min((revision for revision, _ in missing), default=None)
    return max((each for each in revisions if first_doubt is None or each < first_doubt), default=0)


def fingerprint(change: Change) -> Fingerprint:
    """Return what identifies a write in etcd, in a snapshot and in a stream."""
    about = repr((change.key, change.value is None, change.lease, change.version)).encode()
    return change.revision, hashlib.sha256(about + (change.value or b"")).digest()


def _sample(live: Live, backups: Backups, witnesses: Sequence[Manifest], end: int) -> set[Fingerprint]:
    """Return the newest writes up to the revision `end` that are known of the running cluster."""
    oldest = live.oldest()
    witness = next((each for each in witnesses if each.snapshot.revision >= end), None)
    if end > oldest or witness is None:
        return _newest(_known_to(live, oldest, end), end)
    with backups.opened(witness, _ALL) as (_, changes):
        return _newest(changes, end)


def _known_to(live: Live, oldest: int, end: int) -> Iterator[Change]:
    """A compaction leaves the last write of each key that exists."""
    if end - _COMPARED < oldest:
        yield from live.read(_ALL, oldest)
    yield from live.changes(_ALL, max(oldest, end - _COMPARED), end)


def _newest(changes: Iterable[Change], end: int) -> set[Fingerprint]:
    return set(nlargest(_COMPARED, (fingerprint(each) for each in changes if each.revision <= end)))
