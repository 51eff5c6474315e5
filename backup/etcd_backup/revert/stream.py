"""The change stream as the past. It has every revision since a backup, each with its time."""

from __future__ import annotations

from datetime import UTC, datetime
from functools import cached_property
from itertools import chain, islice
from typing import TYPE_CHECKING

from etcd_backup.catalog.revisions import Revision, read_revisions
from etcd_backup.catalog.streams import (
    PAGE,
    Run,
    first_segment,
    newest_segment,
    runs_of,
    scan_segments,
    seek,
    stream_of,
    timelines_if_allowed,
)
from etcd_backup.catalog.targets import Wanted, resolve
from etcd_backup.catalog.windows import linked_to, windows_of
from etcd_backup.errors import NotFoundError
from etcd_backup.formats.segment import SECOND
from etcd_backup.revert.keys import Change
from etcd_backup.revert.sources import STREAM, Past

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator

    from etcd_backup.catalog.streams import Segment
    from etcd_backup.formats.timeline import StreamPath, Timeline
    from etcd_backup.revert.backups import Backups
    from etcd_backup.revert.keys import Keys


class Stream:
    """The newest timeline of the UID of `backups`, if it has the same history. Without one, they are the past."""

    def __init__(self, backups: Backups) -> None:
        self.backups = backups
        self._listed: tuple[int, list[Run]] | None = None  # the runs from that revision on

    def past(self, keys: Keys, target: int, wanted: int) -> Past:
        """See `Archive.past`."""
        linked = linked_to(self._id, self.backups.usable)
        starts = [each.link.revision for each in linked if each.link and each.snapshot.revision <= target]
        for window in windows_of(self._id, self._runs(starts[-1]) if starts else (), self.backups.usable):
            if window.first_revision <= target <= window.run.last:
                base = next(each for each in reversed(window.bases) if each.snapshot.revision <= target)
                start, reaches = base.snapshot.revision, min(window.run.last, wanted)
                changes = chain(self.backups.changes(base, keys, start), self.changes(keys, start, reaches))
                return Past(STREAM, changes, reaches)
        return self.backups.past(keys, target, wanted)

    def spans(self, since: int) -> list[tuple[int, int]]:
        """Return its ranges of revisions from `since` on, oldest first. Each begins after its first number."""
        return [(run.start, run.last) for run in self._runs(since)]

    @property
    def start(self) -> int | None:
        """The revision after which it begins; None without a stream."""
        return None if self._first is None else self._first.name.first - 1

    def changes(self, keys: Keys, after: int, last: int) -> Iterator[Change]:
        """As `Live.changes`, but with times, except where the streamer was catching up."""
        for revision in self._revisions(after, last):
            time = datetime.fromtimestamp(revision.time / SECOND, UTC) if revision.live else None
            yield from (Change.of(event, time) for event in revision.events if keys.has(event.kv.key))

    def _revisions(self, after: int, last: int) -> Iterator[Revision]:
        """Read a page of segments at a time. A gap raises DamagedError."""
        segments = (each for each in self._scan(after + 1) if each.name.has_events)
        while after < last:
            page = list(islice(segments, PAGE))
            until = min(page[-1].name.last, last) if page else last
            yield from read_revisions(self.backups.store, page, self.backups.identities, after=after, until=until)
            after = until

    def changes_at(self, keys: Keys, revisions: Collection[int]) -> Iterator[Change]:
        """Yield the changes from each of these revisions to the end of its segment."""
        reached = 0
        for number in sorted(revisions):
            segment = first_segment(self.backups.store, self._path, self._id, number) if number > reached else None
            if segment is not None and segment.name.first <= number:
                store, reached = self.backups.store, segment.name.last
                for each in read_revisions(store, [segment], self.backups.identities, after=number - 1, until=reached):
                    yield from (Change.of(event, None) for event in each.events if keys.has(event.kv.key))

    def last_revision(self) -> int:
        """Return the highest revision that it or one of the backups has, or 0."""
        saved = (each.snapshot.revision for each in self.backups.manifests)
        last = newest_segment(self.backups.store, self._path, self._id, self.backups.usable) if self._id else None
        return max((last.name.last if last else 0, *saved))

    def began_by(self, time: int) -> bool:
        """Return whether it has a segment from before a time in nanoseconds."""
        return self._first is not None and self._first.name.opened <= time

    def revision_at(self, time: int) -> int:
        """Return the last revision at a time in nanoseconds. Raises UnreachableError unless the streamer saw it."""
        backups = self.backups
        if self._first is None:
            raise NotFoundError(
                "the store has no change stream of this cluster, and only that has times: use a revision"
            )
        newest = backups.manifests[-1]
        found = resolve(backups.store, backups.usable, newest, Wanted(time=time), backups.identities, exact=False)
        return newest.snapshot.revision if found is None else found.revision

    def revision_before(self, time: int) -> int | None:
        """Return a revision shortly before a time in nanoseconds, judging by names alone; None without a stream."""
        if self._first is None:
            return None
        found = seek(self.backups.store, self._path, self._id, self._first, lambda it: it.opened <= time)
        return found.name.first - 1

    @cached_property
    def timeline(self) -> Timeline | None:
        """The timeline, if there is one."""
        backups = self.backups
        if not backups.manifests:
            return None
        timelines = timelines_if_allowed(backups.store, stream_of(backups.manifests[-1]), backups.usable)
        return next((each for each in timelines[-1:] if backups.is_current(each.cluster_id, each.created)), None)

    @property
    def _id(self) -> str:
        return self.timeline.id if self.timeline else ""

    @cached_property
    def _path(self) -> StreamPath:
        return stream_of(self.backups.manifests[-1])

    @cached_property
    def _first(self) -> Segment | None:
        return next(self._scan(0, page=1), None)

    def _scan(self, since: int, page: int | None = None) -> Iterator[Segment]:
        return scan_segments(self.backups.store, self._path, self._id, since, page) if self._id else iter(())

    def _runs(self, since: int) -> list[Run]:
        if self._listed is None or since < self._listed[0]:
            self._listed = since, runs_of(each.name for each in self._scan(since))
        return self._listed[1]
