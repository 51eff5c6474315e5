"""Decides which backups a change stream needs, and which of its segments no restore needs. Pure, like retention.py."""

from __future__ import annotations

from dataclasses import dataclass, field
from datetime import timedelta
from typing import TYPE_CHECKING

from etcd_backup.catalog.listing import State, not_replaced
from etcd_backup.catalog.streams import is_superseded, last_of, runs_of, windows_of
from etcd_operator.agent_api.retention import GRACE_HOURS

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping, Sequence
    from datetime import datetime

    from etcd_backup.catalog.listing import Backup
    from etcd_backup.catalog.streams import Segment
    from etcd_backup.formats.layout import BackupPath
    from etcd_backup.formats.manifest import Manifest
    from etcd_backup.formats.timeline import Timeline

_GRACE = timedelta(hours=GRACE_HOURS)


@dataclass(slots=True)
class StreamPlan:
    """The `bases` must stay. The `segments`, oldest first, and then the `timelines` can be deleted."""

    bases: set[BackupPath] = field(default_factory=set)
    segments: list[Segment] = field(default_factory=list)
    timelines: list[Timeline] = field(default_factory=list)


def plan_stream(
    stream: Mapping[Timeline, Sequence[Segment]],
    backups: Sequence[Backup],
    window: timedelta,
    now: datetime,
    keep_paths: Collection[str] = (),
) -> StreamPlan:
    """Return what keeps each moment of the last `window` restorable. The timelines are oldest first.

    The newest writes stay restorable at any age, until a later backup has them. Segments stay six hours longer than
    they are needed, as backups do, because a restore may have begun.
    """
    plan, start = StreamPlan(), now - window
    runs = {timeline: runs_of(each.name for each in segments) for timeline, segments in stream.items()}
    windows = {(each, it.run): it.bases for each in stream for it in windows_of(each.id, runs[each], backups)}
    usable = (each for each in not_replaced(backups) if each.state in (State.VERIFIED, State.UNTESTED))
    newest = next((each.manifest for each in usable), None)
    superseded = {each for each in stream if newest and is_superseded(each, stream[each], newest)}
    tip = next((each for each in reversed(windows) if each[0] not in superseded), None)
    for timeline, segments in stream.items():
        unneeded: list[Segment] = []
        for run in runs[timeline]:
            own, bases = [each for each in segments if run.has(each.name.last)], windows.get((timeline, run), ())
            ended, is_tip = max(each.modified for each in own), (timeline, run) == tip
            pinned = [each for each in bases if str(each.path) in keep_paths]
            if bases and (is_tip or ended >= start):
                plan.bases.update(_needed_bases(bases, start))
            if is_tip or pinned or ended >= start - _GRACE:
                floors = [*pinned, _base_at(bases, start - _GRACE)] if bases else []
                unneeded += _before(own, floors, start - _GRACE)
            else:
                unneeded += own
        plan.segments += unneeded if not any(each.unreadable for each in backups) else ()  # it may be a base
    deleted = set(plan.segments)
    for timeline, segments in stream.items():  # a later one never goes first: an earlier one would become the newest
        if timeline.created >= start - _GRACE or not deleted.issuperset(segments) or timeline not in superseded:
            break
        plan.timelines.append(timeline)
    return plan


def _base_at(bases: Sequence[Manifest], moment: datetime) -> Manifest:
    return next((each for each in reversed(bases) if each.created <= moment), bases[0])


def _needed_bases(bases: Sequence[Manifest], start: datetime) -> set[BackupPath]:
    """The base of the window's first moment, and the first of each later day: one of them takes its place."""
    firsts = {each.created.date(): each.path for each in reversed(bases)}
    return {
        _base_at(bases, start).path,
        *(it.path for it in bases if it.created > start and it.path in firsts.values()),
    }


def _before(segments: Sequence[Segment], bases: Sequence[Manifest], old: datetime) -> Iterator[Segment]:
    """Yield the old segments of a run that come before all of `bases`. The last one says where the run ends."""
    last = last_of(segments)
    for segment in segments:
        if segment is not last and segment.modified < old and all(_precedes(segment, each) for each in bases):
            yield segment


def _precedes(segment: Segment, base: Manifest) -> bool:
    name, linked = segment.name, base.link.revision if base.link else 0
    is_idle = name.first > name.last  # an idle cluster has one of these for each minute
    return name.last < linked or (is_idle and name.last == linked and segment.modified < base.created)
