"""What the names in a store say about a change stream: its timelines, its gaps, and the windows that can be restored.

Nothing here needs a private key.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from datetime import timedelta
from itertools import chain, pairwise
from typing import TYPE_CHECKING, Any

from etcd_backup.catalog.listing import State
from etcd_backup.errors import RejectedError
from etcd_backup.formats.segment import SECOND, Name, nanoseconds, parse_name, time_text
from etcd_backup.formats.timeline import TEST_RESULT, TIMELINES, StreamPath, Timeline, described_id, read_timeline
from etcd_backup.store import successors
from etcd_operator.agent_api import reports
from etcd_operator.agent_api.stream import StreamTest
from etcd_operator.agent_api.untrusted import json_object

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence
    from datetime import datetime

    from etcd_backup.catalog.listing import Backup
    from etcd_backup.formats.manifest import Manifest
    from etcd_backup.store.s3 import Store

_SILENCE = timedelta(minutes=2)
"""A streamer uploads a segment at least once a minute."""


@dataclass(frozen=True, slots=True)
class Segment:
    """A segment in the store. `size` is its stored bytes, and `modified` is by the store's clock."""

    folder: str
    name: Name
    size: int
    modified: datetime

    @property
    def key(self) -> str:
        """Its key, relative to the store's prefix."""
        return f"{self.folder}/{self.name}"


@dataclass(frozen=True, slots=True)
class Run:
    """Segments without a gap. They lead from the revision `start` to `last`; the times are as in `Name`."""

    start: int
    last: int
    opened: int
    protected: int

    @property
    def end(self) -> int:
        """The last time that it covers."""
        return self.protected or self.opened

    def has(self, revision: int) -> bool:
        """Return whether the run passes through `revision`."""
        return self.start <= revision <= self.last


@dataclass(frozen=True, slots=True)
class Window:
    """A run with the backups from which it can be followed, oldest first."""

    timeline: str
    run: Run
    bases: tuple[Manifest, ...]

    @property
    def first_revision(self) -> int:
        """The lowest revision that can be restored."""
        return self.bases[0].snapshot.revision

    @property
    def first_time(self) -> int:
        """The earliest time that can be restored."""
        return max(time_of(self.bases[0]), self.run.opened)

    def to_json(self, *, is_open: bool = False) -> dict[str, Any]:
        """Return the window for reports. One that is open has no end."""
        end = {"untilTime": time_text(self.run.end), "untilRevision": self.run.last}
        return {
            "timeline": self.timeline,
            "base": str(self.bases[0].path),
            "fromTime": time_text(self.first_time if is_open else min(self.first_time, self.run.end)),
            "fromRevision": self.first_revision,
            **({} if is_open else end),
        }


def time_of(base: Manifest) -> int:
    """Return a time by which the snapshot had been taken. The manifest's is rounded down to seconds."""
    return nanoseconds(base.created) + SECOND


def stream_of(manifest: Manifest) -> StreamPath:
    """Return the stream of a backup's cluster."""
    return StreamPath(manifest.path.cluster, manifest.path.uid)


def read_timelines(store: Store, path: StreamPath) -> list[Timeline]:
    """Return the timelines of a stream, oldest first; none if there is no stream."""
    files = (item.key.removeprefix(path.key("")) for item in store.scan(path.key(TIMELINES)))
    contents = {each: store.get(path.key(f"{TIMELINES}/{each}.json")) for each in map(described_id, files) if each}
    found = [read_timeline(content, path, each) for each, content in contents.items() if content is not None]
    return sorted(found, key=lambda timeline: (timeline.number, timeline.id))


def timelines_if_allowed(store: Store, path: StreamPath, backups: Iterable[Backup]) -> list[Timeline]:
    """As `read_timelines`, for a policy that may allow only the cluster's own folder.

    A refusal means that there is no stream, unless a backup shows that there was one.
    """
    try:
        return read_timelines(store, path)
    except RejectedError:
        if any(each.manifest and each.manifest.link and stream_of(each.manifest) == path for each in backups):
            raise
        return []


def scan_segments(store: Store, path: StreamPath, timeline: str, since: int = 0) -> Iterator[Segment]:
    """Yield the segments of a timeline whose last revision is at least `since`, ordered by that revision."""
    folder = path.key(timeline)
    for item in store.scan(folder, after=f"{folder}/{since:020}" if since else ""):
        if (name := parse_name(item.key.removeprefix(f"{folder}/"))) is not None and name.last >= since:
            yield Segment(folder, name, item.size, item.modified)


def newest_segment(store: Store, path: StreamPath, timeline: str, backups: Iterable[Backup]) -> Segment | None:
    """Return the last segment of a timeline. `backups` only shorten the listing."""
    links = (each.manifest.link for each in backups if each.manifest)
    hint = max((link.revision for link in links if link and link.timeline == timeline), default=0)
    for since in dict.fromkeys((hint, 0)):
        if found := last_of(scan_segments(store, path, timeline, since)):
            return found
    return None


def last_of(segments: Iterable[Segment]) -> Segment | None:
    """Return the segment with the highest revision, and of those the latest one."""
    return max(segments, key=lambda each: (each.name.last, each.name.opened, each.name.final), default=None)


def is_arriving(last: Segment | None, now: datetime) -> bool:
    """Return whether a streamer still adds to the timeline that ends with `last`."""
    return last is not None and not last.name.final and now - last.modified < _SILENCE


def is_superseded(timeline: Timeline, segments: Sequence[Segment], backup: Manifest) -> bool:
    """Return whether a backup has later data than the whole timeline, as after the stream was switched off."""
    last = last_of(segments)
    if timeline.cluster_id in backup.replaces_cluster_ids and timeline.cluster_id != backup.source.cluster_id:
        return True
    if last is None:
        return began(backup) > nanoseconds(timeline.created)
    # A streamer that has lost etcd still uploads a last segment. So its mark counts, but that has another clock.
    is_linked = backup.link is not None and backup.link.timeline == timeline.id
    if backup.snapshot.revision > last.name.last and (is_linked or began(backup) > last.name.protected):
        return True
    return began(backup) > nanoseconds(last.modified)


def began(backup: Manifest) -> int:
    """Return a time that isn't after the snapshot was taken."""
    return nanoseconds(backup.created - timedelta(seconds=backup.seconds))


def read_test_result(store: Store, path: StreamPath) -> StreamTest | None:
    """Return the last test of a stream; one that can't be parsed proves nothing."""
    content = successors.read(store, path.key(TEST_RESULT)) or b""
    return reports.read(StreamTest.parse, json_object(content.decode(errors="replace")))


def runs_of(names: Iterable[Name], known: Iterable[Run] = ()) -> list[Run]:
    """Return the runs that segments form with those `known`, oldest first, without keeping the names in memory."""
    runs: list[Run] = []
    for each in chain(known, (Run(name.first - 1, name.last, name.opened, name.protected) for name in names)):
        joined = [each, *(run for run in runs if run.start <= each.last and each.start <= run.last)]
        start, opened = min(run.start for run in joined), min(run.opened for run in joined)
        last, protected = max(run.last for run in joined), max(run.protected for run in joined)
        runs = [*(run for run in runs if not start <= run.start <= last), Run(start, last, opened, protected)]
    return sorted(runs, key=lambda run: run.start)


def bases_of(timeline: str, run: Run, backups: Iterable[Backup]) -> tuple[Manifest, ...]:
    """Return the restorable backups that were taken during a run, oldest first. They may be ahead of its end."""
    usable = (each.manifest for each in backups if each.manifest and each.state in (State.VERIFIED, State.UNTESTED))
    linked = (each for each in usable if each.link and each.link.timeline == timeline and run.has(each.link.revision))
    return tuple(sorted(linked, key=lambda each: (each.snapshot.revision, each.created)))


def windows_of(timeline: str, runs: Iterable[Run], backups: Sequence[Backup]) -> list[Window]:
    """Return the windows of a timeline, oldest first."""
    found = (Window(timeline, run, bases_of(timeline, run, backups)) for run in runs)
    reached = (
        replace(it, bases=tuple(each for each in it.bases if it.run.has(each.snapshot.revision))) for it in found
    )
    return [window for window in reached if window.bases]


def gaps_of(runs: Sequence[Run]) -> list[dict[str, Any]]:
    """Return the gaps between the runs of a timeline for reports, oldest first."""
    return [
        {
            "fromTime": time_text(before.end),
            "fromRevision": before.last,
            "untilTime": time_text(after.opened),
            "untilRevision": after.start,
        }
        for before, after in pairwise(runs)
    ]
