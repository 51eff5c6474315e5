"""The change stream as the past. It has every revision since a backup, each with its time."""

from __future__ import annotations

from datetime import UTC, datetime
from functools import cached_property
from itertools import chain
from typing import TYPE_CHECKING

from etcd_backup.catalog.revisions import read_revisions
from etcd_backup.catalog.streams import runs_of, scan_segments, stream_of, timelines_if_allowed, windows_of
from etcd_backup.catalog.targets import Wanted, resolve
from etcd_backup.errors import NotFoundError
from etcd_backup.formats.segment import SECOND
from etcd_backup.revert.keys import Change
from etcd_backup.revert.sources import STREAM, Past

if TYPE_CHECKING:
    from collections.abc import Iterator

    from etcd_backup.catalog.streams import Segment
    from etcd_backup.revert.backups import Backups
    from etcd_backup.revert.keys import Keys


class Stream:
    """The newest timeline of the cluster of `backups`, if it has the same history. Without one, they are the past."""

    def __init__(self, backups: Backups) -> None:
        self._backups = backups

    def past(self, keys: Keys, target: int, wanted: int) -> Past:
        """See `Archive.past`."""
        timeline, segments = self._timeline
        for window in windows_of(timeline, runs_of(each.name for each in segments), self._backups.usable):
            if window.first_revision <= target <= window.run.last:
                base = next(each for each in reversed(window.bases) if each.snapshot.revision <= target)
                start, reaches = base.snapshot.revision, min(window.run.last, wanted)
                changes = chain(self._backups.changes(base, keys, start), self.changes(keys, start, reaches))
                return Past(STREAM, changes, reaches)
        return self._backups.past(keys, target, wanted)

    def spans(self) -> list[tuple[int, int]]:
        """Return the ranges of revisions that it has, oldest first. Each begins after its first number."""
        return [(run.start, run.last) for run in runs_of(each.name for each in self._timeline[1])]

    def changes(self, keys: Keys, after: int, last: int) -> Iterator[Change]:
        """As `Live.changes`, but with times, except where the streamer was catching up."""
        store, identities = self._backups.store, self._backups.identities
        for revision in read_revisions(store, self._timeline[1], identities, after=after, until=last):
            time = datetime.fromtimestamp(revision.time / SECOND, UTC) if revision.live else None
            yield from (Change.of(event, time) for event in revision.events if keys.has(event.kv.key))

    def revision_at(self, time: int) -> int:
        """Return the last revision at a time in nanoseconds. Raises UnreachableError unless the streamer saw it."""
        backups = self._backups
        if not self._timeline[1]:
            raise NotFoundError(
                "the store has no change stream of this cluster, and only that has times: use a revision"
            )
        newest = backups.manifests[-1]
        found = resolve(backups.store, backups.usable, newest, Wanted(time=time), backups.identities, exact=False)
        return newest.snapshot.revision if found is None else found.revision

    def revision_before(self, time: int) -> int | None:
        """Return a revision shortly before a time in nanoseconds, judging by names alone; None without a stream."""
        names = [each.name for each in self._timeline[1]]
        earliest = min((name.first - 1 for name in names), default=None)
        return max((name.first - 1 for name in names if name.opened <= time), default=earliest)

    @cached_property
    def _timeline(self) -> tuple[str, list[Segment]]:
        """Its ID and its segments."""
        backups = self._backups
        if not backups.manifests:
            return "", []
        path = stream_of(backups.manifests[-1])
        timelines = timelines_if_allowed(backups.store, path, backups.usable)
        if not timelines or not backups.is_current(timelines[-1].cluster_id, timelines[-1].created):
            return "", []
        return timelines[-1].id, list(scan_segments(backups.store, path, timelines[-1].id))
