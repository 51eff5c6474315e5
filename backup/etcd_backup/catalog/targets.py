"""Turns the target of a restore into a base backup and a revision, or says which targets can be reached instead."""

from __future__ import annotations

import time
from contextlib import suppress
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from etcd_backup.catalog.overlaps import View, is_handover, may_be_reused
from etcd_backup.catalog.revisions import Mark, Revision, read_entries
from etcd_backup.catalog.streams import (
    began,
    is_arriving,
    is_superseded,
    last_of,
    runs_of,
    scan_segments,
    stream_of,
    time_of,
    timelines_if_allowed,
    windows_of,
)
from etcd_backup.errors import UnreachableError
from etcd_backup.formats.manifest import write_time
from etcd_backup.formats.segment import MILLISECOND, SECOND, time_text
from etcd_backup.formats.timeline import TIMELINES
from etcd_operator.agent_api.stream import Reachable

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from etcd_backup.catalog.listing import Backup
    from etcd_backup.catalog.streams import Run, Segment, Window
    from etcd_backup.formats.manifest import Manifest
    from etcd_backup.formats.timeline import StreamPath, Timeline
    from etcd_backup.store.s3 import Store

_SLACK = 3 * SECOND
"""The most time between a target and the mark before it. A streamer that is watching adds one each second."""

_TIME_WAIT, _REVISION_WAIT, _POLL = 75.0, 15.0, 2.0
"""Seconds to wait for a segment that is still to arrive. That of an idle cluster takes a minute."""

_MOST_NEAREST, _MOST_LATER = 2, 12


@dataclass(frozen=True, slots=True)
class Wanted:
    """A target: a time in nanoseconds, a revision, or with neither the latest write."""

    time: int | None = None
    revision: int | None = None

    def __str__(self) -> str:
        if self.time is not None:
            return time_text(self.time)
        return "the latest write" if self.revision is None else f"revision {self.revision}"

    def may_follow(self, base: Manifest) -> bool:
        """Return whether a backup is certainly not after the target."""
        if self.time is not None:
            return time_of(base) <= self.time
        return self.revision is None or base.snapshot.revision <= self.revision


LATEST = Wanted()


@dataclass(frozen=True, slots=True)
class Resolved:
    """`segments` have the revisions from that of `base` to `revision`. `time` is 0 if it isn't known.

    `later` are the next segments, which may know a lease that etcd didn't report in time.
    """

    base: Manifest
    revision: int
    time: int
    timeline: str = ""
    segments: tuple[Segment, ...] = ()
    arriving: bool = False
    later: tuple[Segment, ...] = ()

    def to_json(self) -> dict[str, Any]:
        """Return the fields of `Target` in the reports."""
        added = sum(each.name.size for each in self.segments)  # the row of a short key takes up to four times as much
        return {
            "targetRevision": self.revision,
            "targetTime": time_text(self.time) if self.time else "",
            "usersAsOf": write_time(self.base.created),
            "timeline": self.timeline,
            "targetBytes": self.base.snapshot.size * 9 // 8 + 4 * added,
            "arriving": self.arriving,
        }


def resolve(
    store: Store,
    backups: Sequence[Backup],
    chosen: Manifest,
    wanted: Wanted | None,
    identities: Sequence[Any],
    *,
    exact: bool,
) -> Resolved | None:
    """Return how to reach a target from one of `backups`, of which `chosen` is the newest or the `exact` one.

    Without a target, that is the latest write, or None for `chosen` as it is. Raises UnreachableError.
    """
    if exact and (wanted is None or wanted.revision == chosen.snapshot.revision):
        return None if wanted is None else _alone(chosen)
    search = _Search(store, backups, chosen, wanted or LATEST, identities, exact)
    if not (timelines := search.timelines()):
        if wanted is None:
            return None
        what = f"{chosen.path} belongs to" if exact else f"{stream_of(chosen)} has"
        raise UnreachableError(f"{wanted} can't be restored: {what} no change stream", (_snapshot(chosen),))
    found = search.run(timelines)
    return None if wanted is None and not found.timeline else found


@dataclass(frozen=True, slots=True)
class _Search:
    store: Store
    backups: Sequence[Backup]
    chosen: Manifest
    wanted: Wanted
    identities: Sequence[Any]
    exact: bool

    def timelines(self) -> list[tuple[StreamPath, Timeline]]:
        """Return the timelines to search, oldest first. Earlier clusters of the name have earlier moments."""
        own = stream_of(self.chosen)
        linked = (each.manifest for each in reversed(self.backups) if each.manifest and each.manifest.link)
        earlier = () if self.wanted == LATEST else dict.fromkeys(map(stream_of, linked))
        paths = (*(each for each in earlier if each != own), own)
        found = [(path, each) for path in paths for each in timelines_if_allowed(self.store, path, self.backups)]
        link = self.chosen.link
        return [each for each in found if not self.exact or (link and each[1].id == link.timeline)]

    def run(self, timelines: Sequence[tuple[StreamPath, Timeline]]) -> Resolved:
        """Search the end of each timeline, and only for an error all of it."""
        deadline = time.monotonic() + (_REVISION_WAIT if self.wanted.time is None else _TIME_WAIT)
        while True:
            views = [self._view(*each, whole=False) for each in timelines[-1 if self.wanted == LATEST else 0 :]]
            with suppress(UnreachableError):
                if found := self._find(views):
                    return found
            if not self._is_on_its_way(views[-1]) or time.monotonic() > deadline:
                break
            self.store.require_time()
            time.sleep(_POLL)
        views = [self._view(*each, whole=True) for each in timelines]
        if found := self._find(views):
            return found
        raise self._unreachable(views)

    def _view(self, path: StreamPath, timeline: Timeline, *, whole: bool) -> View:
        bases = (each.manifest for each in self.backups if each.manifest and self.wanted.may_follow(each.manifest))
        starts = [each.link.revision for each in bases if each.link and each.link.timeline == timeline.id]
        segments = list(scan_segments(self.store, path, timeline.id, 0 if whole else max(starts, default=0)))
        runs = runs_of(each.name for each in segments)
        arriving = is_arriving(last_of(segments), self.store.list(path.key(TIMELINES)).time)
        return View(path, timeline, segments, runs, windows_of(timeline.id, runs, self.backups), arriving)

    def _is_on_its_way(self, view: View) -> bool:
        if not view.arriving or not view.windows or view.windows[-1].run != view.runs[-1]:
            return False
        if self.wanted.time is not None:
            return view.runs[-1].protected < self.wanted.time <= time.time_ns() + _SLACK
        return self.wanted.revision is not None and self.wanted.revision > view.runs[-1].last

    def _find(self, views: Sequence[View]) -> Resolved | None:
        windows = [(view, window) for view in reversed(views) for window in reversed(view.windows)]
        if self.wanted.time is not None:
            return self._at_time(windows, self.wanted.time)
        if self.wanted.revision is not None:
            return self._at_revision(views, windows, self.wanted.revision)
        return self._latest(views[-1])

    def _at_time(self, windows: Sequence[tuple[View, Window]], moment: int) -> Resolved | None:
        fitting = [each for each in windows if each[1].run.opened <= moment <= each[1].run.protected]
        if len(paths := sorted({str(view.path) for view, _ in fitting})) > 1:
            raise UnreachableError(
                f"several clusters of that name ran at {self.wanted}: give one of the paths {', '.join(paths)}"
            )
        return self._reached(*fitting[0], self._revision_at(*fitting[0], moment), moment) if fitting else None

    def _at_revision(
        self, views: Sequence[View], windows: Sequence[tuple[View, Window]], revision: int
    ) -> Resolved | None:
        fitting = [each for each in windows if each[1].first_revision <= revision <= each[1].run.last]
        fitting[1:] = [
            each
            for each in fitting[1:]
            if not is_handover(self.store, each[0], fitting[0][0], revision, self.identities)
        ]
        if len(fitting) > 1 or (fitting and may_be_reused(revision, fitting[0][0], views, self.backups)):
            choices = tuple(_reachable(each, revision, each.run.end) for _, each in fitting[:_MOST_NEAREST])
            cause = f"revision {revision} may exist on several timelines: give the path of a base backup"
            raise UnreachableError(cause, choices)
        return self._reached(*fitting[0], revision, 0) if fitting else None

    def _latest(self, view: View) -> Resolved | None:
        window = view.windows[-1] if view.windows and view.windows[-1].run == view.runs[-1] else None
        if not (window and self.chosen in window.bases):
            if is_superseded(view.timeline, view.segments, self.chosen):
                return _alone(self.chosen)
            if window and (self.chosen.snapshot.revision > window.run.last or began(self.chosen) > window.run.end):
                raise UnreachableError(
                    f"the latest write can't be restored: {self.chosen.path} doesn't belong to the change stream, and "
                    "either may have the later data. Choose a revision, or a backup by its whole path",
                    (_reachable(window, window.run.last, window.run.end), _snapshot(self.chosen)),
                )
        return self._reached(view, window, window.run.last, window.run.end) if window else None

    def _reached(self, view: View, window: Window, revision: int, moment: int) -> Resolved | None:
        if not (bases := [each for each in window.bases if each.snapshot.revision <= revision]):
            return None
        base = next(filter(self.wanted.may_follow, reversed(bases)), bases[0])  # its users are from before the target
        start = base.snapshot.revision
        needed = [it for it in view.segments if start <= it.name.last and it.name.first <= min(revision, it.name.last)]
        needed = needed if revision > start else []
        if needed and (self.identities or not any(each.name.encrypted for each in needed)):
            self._time_of(needed[0], revision)  # a wrong key shows before anything is downloaded
            last = next(each for each in needed if each.name.last >= revision)
            moment = max(moment, self._time_of(last, revision))
        moment = moment or (0 if needed else time_of(base))
        later = tuple(each for each in view.segments if each.name.first > revision)[:_MOST_LATER]
        return Resolved(base, revision, moment, view.timeline.id, tuple(needed), view.arriving, later)

    def _time_of(self, segment: Segment, revision: int) -> int:
        entries = read_entries(self.store, [segment], self.identities, after=segment.name.first - 1)
        return max((each.time for each in entries if isinstance(each, Revision) and each.number == revision), default=0)

    def _revision_at(self, view: View, window: Window, moment: int) -> int:
        """Return the last revision that the streamer had received by then, if it was watching."""
        own = [each for each in view.segments if window.run.has(each.name.last)]
        earlier = (each for each in own if each.name.opened <= moment - _SLACK)
        start = (last_of(earlier) or min(own, key=lambda each: (each.name.first, each.name.opened))).name
        revision, marked = start.first - 1, 0
        later = [each for each in own if (each.name.last, each.name.opened) >= (revision, start.opened)]
        entries = read_entries(self.store, later, self.identities, after=revision)
        for entry in entries:
            if isinstance(entry, Mark) and (marked := max(marked, entry.time)) >= moment:
                return revision
            if isinstance(entry, Revision):
                if entry.time <= moment:
                    revision = entry.number
                elif entry.live and marked >= moment - _SLACK:
                    return revision
                else:
                    break
        raise UnreachableError(
            f"{self.wanted} can't be restored: the streamer wasn't watching then, so the times of the writes after "
            f"revision {revision} are unknown",
            tuple(
                _reachable(window, *each)
                for each in ((revision, marked or start.protected or start.opened), _resumption(entries, window.run))
                if each[0] >= window.first_revision
            ),
        )

    def _unreachable(self, views: Sequence[View]) -> UnreachableError:
        windows = [window for view in views for window in view.windows]
        ends = [(each.run.end, each.run.last, each) for each in windows]
        starts = [(each.first_time, each.first_revision, each) for each in windows]
        if self.wanted == LATEST:
            why = "has a gap after its last base backup" if views[-1].windows else "has no base backup"
            cause = (
                f"the latest write can't be restored: the newest timeline {why}, and an earlier backup may belong to "
                "a history that a restore has discarded. Choose a revision, or a backup by its whole path"
            )
            last = [_reachable(window, revision, moment) for moment, revision, window in ends[-1:]]
            return UnreachableError(cause, (*last, _snapshot(self.chosen)))
        index, value = (1, self.wanted.revision or 0) if self.wanted.time is None else (0, self.wanted.time)
        before = sorted((each for each in ends if each[:2][index] < value), key=lambda each: each[:2][index])[-1:]
        after = sorted((each for each in starts if each[:2][index] > value), key=lambda each: each[:2][index])[:1]
        if index == 0 and value > time.time_ns():
            why = "it is in the future"
        elif before and after:
            why = "it is in a gap of the change stream"
        elif before or after:
            why = "it is after the end of the change stream" if before else "it is before the oldest window"
        else:
            why = "the change stream has no base backup before it"
        nearest = tuple(_reachable(window, revision, moment) for moment, revision, window in (*before, *after))
        return UnreachableError(f"{self.wanted} can't be restored: {why}", nearest or (_snapshot(self.chosen),))


def _resumption(entries: Iterable[object], run: Run) -> tuple[int, int]:
    """Return the first revision and time at which the streamer had caught up."""
    received = 0
    for entry in entries:
        if isinstance(entry, Revision):
            received = entry.time
        elif isinstance(entry, Mark) and entry.time > received:
            return entry.revision, entry.time + MILLISECOND
    return run.last, run.end


def _reachable(window: Window, revision: int, moment: int) -> Reachable:
    base = next(each for each in reversed(window.bases) if each.snapshot.revision <= revision)
    return Reachable(str(base.path), revision, time_text(moment))


def _snapshot(base: Manifest) -> Reachable:
    return Reachable(str(base.path), base.snapshot.revision, write_time(base.created))


def _alone(base: Manifest) -> Resolved:
    return Resolved(base, base.snapshot.revision, time_of(base))
