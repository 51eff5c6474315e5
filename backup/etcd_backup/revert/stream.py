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
    from collections.abc import Collection, Iterator

    from etcd_backup.catalog.streams import Segment
    from etcd_backup.formats.timeline import Timeline
    from etcd_backup.revert.backups import Backups
    from etcd_backup.revert.keys import Keys


class Stream:
    """The newest timeline of the UID of `backups`, if it has the same history. Without one, they are the past."""

    def __init__(self, backups: Backups) -> None:
        self.backups = backups

    def past(self, keys: Keys, target: int, wanted: int) -> Past:
        """See `Archive.past`."""
        timeline, segments = self.timeline.id if self.timeline else "", self._segments
        for window in windows_of(timeline, runs_of(each.name for each in segments), self.backups.usable):
            if window.first_revision <= target <= window.run.last:
                base = next(each for each in reversed(window.bases) if each.snapshot.revision <= target)
                start, reaches = base.snapshot.revision, min(window.run.last, wanted)
                changes = chain(self.backups.changes(base, keys, start), self.changes(keys, start, reaches))
                return Past(STREAM, changes, reaches)
        return self.backups.past(keys, target, wanted)

    def spans(self) -> list[tuple[int, int]]:
        """Return the ranges of revisions that it has, oldest first. Each begins after its first number."""
        return [(run.start, run.last) for run in runs_of(each.name for each in self._segments)]

    def changes(self, keys: Keys, after: int, last: int) -> Iterator[Change]:
        """As `Live.changes`, but with times, except where the streamer was catching up."""
        store, identities = self.backups.store, self.backups.identities
        for revision in read_revisions(store, self._segments, identities, after=after, until=last):
            time = datetime.fromtimestamp(revision.time / SECOND, UTC) if revision.live else None
            yield from (Change.of(event, time) for event in revision.events if keys.has(event.kv.key))

    def changes_at(self, keys: Keys, revisions: Collection[int]) -> Iterator[Change]:
        """Yield the changes in each segment that has one of these revisions."""
        for name in (each.name for each in self._segments):
            if any(name.first <= revision <= name.last for revision in revisions):
                yield from self.changes(keys, name.first - 1, name.last)

    def last_revision(self) -> int:
        """Return the highest revision that it or one of the backups has, or 0."""
        saved = (each.snapshot.revision for each in self.backups.manifests)
        return max(chain(saved, (each.name.last for each in self._segments)), default=0)

    def began_by(self, time: int) -> bool:
        """Return whether it has a segment from before a time in nanoseconds."""
        return any(each.name.opened <= time for each in self._segments)

    def revision_at(self, time: int) -> int:
        """Return the last revision at a time in nanoseconds. Raises UnreachableError unless the streamer saw it."""
        backups = self.backups
        if not self._segments:
            raise NotFoundError(
                "the store has no change stream of this cluster, and only that has times: use a revision"
            )
        newest = backups.manifests[-1]
        found = resolve(backups.store, backups.usable, newest, Wanted(time=time), backups.identities, exact=False)
        return newest.snapshot.revision if found is None else found.revision

    def revision_before(self, time: int) -> int | None:
        """Return a revision shortly before a time in nanoseconds, judging by names alone; None without a stream."""
        names = [each.name for each in self._segments]
        earliest = min((name.first - 1 for name in names), default=None)
        return max((name.first - 1 for name in names if name.opened <= time), default=earliest)

    @cached_property
    def timeline(self) -> Timeline | None:
        """The timeline, if there is one."""
        backups = self.backups
        if not backups.manifests:
            return None
        timelines = timelines_if_allowed(backups.store, stream_of(backups.manifests[-1]), backups.usable)
        return next((each for each in timelines[-1:] if backups.is_current(each.cluster_id, each.created)), None)

    @cached_property
    def _segments(self) -> list[Segment]:
        if self.timeline is None:
            return []
        return list(scan_segments(self.backups.store, stream_of(self.backups.manifests[-1]), self.timeline.id))
