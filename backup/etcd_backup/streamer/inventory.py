"""What the store has of the stream and its backups, as far as the streamer has read or written it."""

from __future__ import annotations

import hashlib
import math
import threading
import time
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from etcd_backup.catalog.listing import read_catalog
from etcd_backup.catalog.streams import bases_of, gaps_of, read_test_result, read_timelines, runs_of, scan_segments
from etcd_backup.errors import BackupError
from etcd_operator.agent_api.stream import Need, NeedReason

if TYPE_CHECKING:
    from etcd_backup.catalog.listing import Backup
    from etcd_backup.catalog.streams import Run
    from etcd_backup.formats.segment import Name
    from etcd_backup.formats.timeline import Timeline
    from etcd_backup.store.s3 import Store, StoredObject
    from etcd_backup.streamer.settings import Settings
    from etcd_operator.agent_api.stream import StreamTest

_RESCAN = 3600.0
"""Seconds after which a timeline is listed again, although its first segment is the same: one may be lost."""

_CHECK_SHARE = 0.005
"""The share of a CPU for listing the segments since the newest base. With daily backups, that takes seconds."""


@dataclass(frozen=True, slots=True)
class _Scan:
    first: str
    time: float


class Inventory:
    """`runs` are by timeline. `is_read` is whether `refresh` has succeeded once.

    `failing_since` is the monotonic time since which each `refresh` has failed.
    """

    def __init__(self, store: Store, settings: Settings) -> None:
        self.timelines: list[Timeline] = []
        self.runs: dict[str, list[Run]] = {}
        self.backups: tuple[Backup, ...] = ()
        self.test: StreamTest | None = None
        self.is_read = False
        self.failing_since = math.inf
        self._next_check = 0.0
        self._store, self._settings = store, settings
        self._objects: tuple[StoredObject, ...] | None = None
        self._backups_read = 0.0
        self._deleted = ""
        self._scans: dict[str, _Scan] = {}
        self._uploaded: dict[str, list[Run]] = {}  # since the last scan began
        self._lock = threading.Lock()

    def add(self, timeline: str, name: Name) -> None:
        """Count a segment that was uploaded."""
        with self._lock:
            self._uploaded[timeline] = runs_of([name], self._uploaded.get(timeline, ()))
            self.runs = {**self.runs, timeline: runs_of([name], self.runs.get(timeline, ()))}

    def refresh(self) -> None:
        """Read what has changed in the store; raises StoreError or DamagedError."""
        try:
            self._read()
        except BackupError:
            self.failing_since = min(self.failing_since, time.monotonic())
            raise
        self.is_read, self.failing_since = True, math.inf

    def _read(self) -> None:
        store, path = self._store, self._settings.path
        if store.list(str(path)).objects != self._objects:
            backups, listing = read_catalog(store, str(path))
            if self.backups and all(each.path != self.backups[0].path for each in backups):
                self._deleted = self.backups[0].path.name
            self.backups, self._backups_read = backups, time.monotonic()
            self._objects = None if any(each.unreadable for each in backups) else listing.objects
        self.timelines = read_timelines(store, path)
        for timeline in self.timelines:
            first = next((each.key for each in store.scan(path.key(timeline.id), page=1)), "")
            last = self._scans.get(timeline.id)
            if (
                last is None
                or last.first != first
                or time.monotonic() - last.time > _RESCAN
                or self._has_lost(timeline)
            ):
                self._scan(timeline.id)
                self._scans[timeline.id] = _Scan(first, time.monotonic())
        self.test = read_test_result(store, path)

    def _has_lost(self, timeline: Timeline) -> bool:
        """Return whether a segment is gone that a restore of the latest write needs."""
        runs, began = self.runs.get(timeline.id), time.monotonic()
        if not runs or timeline != self.timelines[-1] or began < self._next_check:
            return False
        links = [each.link.revision for each in bases_of(timeline.id, runs[-1], self.backups) if each.link]
        since, used = max(links, default=runs[-1].last), time.thread_time()
        found = runs_of(each.name for each in scan_segments(self._store, self._settings.path, timeline.id, since))
        self._next_check = began + (time.thread_time() - used) / _CHECK_SHARE
        return not any(each.has(since) and each.has(runs[-1].last) for each in found)

    def last_gap(self, timeline: Timeline) -> dict[str, Any] | None:
        """Return the last gap of a timeline. Its beginning is one, too, unless another epoch had announced it."""
        parents = (each for each in self.timelines if each.id == timeline.parent and each.epoch == timeline.epoch)
        before = [run for each in parents for run in self.runs.get(each.id, [])[-1:]]
        return next(reversed(gaps_of([*before, *self.runs.get(timeline.id, ())])), None)

    def _scan(self, timeline: str) -> None:
        with self._lock:
            self._uploaded[timeline] = []
        found = runs_of(each.name for each in scan_segments(self._store, self._settings.path, timeline))
        with self._lock:
            self.runs = {**self.runs, timeline: runs_of((), (*found, *self._uploaded[timeline]))}

    def need(self, timeline: Timeline, users: tuple[str, float]) -> Need | None:
        """Return why the stream needs a backup. None until the store has a segment to which `save` can link one."""
        if not (runs := self.runs.get(timeline.id)):
            return None
        if not (bases := bases_of(timeline.id, runs[-1], self.backups)):
            first = NeedReason.NEW_TIMELINE if timeline.parent else NeedReason.NO_BASE
            return _need(NeedReason.GAP if len(runs) > 1 else first, timeline.id, runs[-1].start, self._deleted)
        base, recipients = bases[-1], set(self._settings.recipients)
        # An answer from before the backup was found may be older than the backup.
        if base.link and base.link.users != users[0] and users[1] > self._backups_read:
            return _need(NeedReason.USERS_CHANGED, base.path, users[0])
        if recipients != set(base.recipients) and recipients.isdisjoint(base.recipients):
            return _need(NeedReason.KEYS_CHANGED, timeline.id, sorted(recipients))
        return None


def _need(reason: NeedReason, *about: object) -> Need:
    return Need(reason, hashlib.sha256(" ".join(map(str, (reason, *about))).encode()).hexdigest()[:16])
