"""Collects responses and marks, and writes them to the spool as segments."""

from __future__ import annotations

import secrets
import threading
import time
from collections import deque
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

from etcd_backup.catalog.revisions import Mark
from etcd_backup.errors import LocalError
from etcd_backup.etcd.watch import GapError
from etcd_backup.formats import segment
from etcd_backup.formats.segment import CAUGHT_UP, FULL, LEASE, LIVE, Name
from etcd_backup.streamer.spool import Position
from etcd_operator.etcd import rpc_pb2

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from etcd_backup.etcd.watch import Response
    from etcd_backup.streamer.spool import Spool


@dataclass(slots=True)
class _Batch:
    opened: int = 0
    size: int = 0
    frames: list[bytes] = field(default_factory=list)
    leases: set[int] = field(default_factory=set)
    tail: list[rpc_pb2.Event] = field(default_factory=list)

    def add(self, frame: bytes, at: int) -> None:
        self.opened = self.opened or at
        self.size += len(frame)
        self.frames.append(frame)


class Recorder:
    """Continues a timeline from a position. Several threads may use it.

    `position` is the end of what is in the spool or the store, and `last` the newest revision that it has taken.
    `proven` is the newest mark whose revision it has.
    """

    def __init__(self, spool: Spool, position: Position) -> None:
        self.position, self.last = position, position.last
        self.proven = Mark(0, 0)
        self._spool = spool
        self._batch = _Batch()
        self._pending: deque[Mark] = deque()
        self._ended = False
        self._changed = threading.Condition()
        self._writing = threading.Lock()

    @property
    def has_events(self) -> bool:
        """Whether it has revisions that aren't in a segment."""
        return self.last > self.position.last

    @property
    def is_full(self) -> bool:
        """Whether the segment should be written without delay."""
        return self._batch.size >= FULL

    @property
    def leases(self) -> set[int]:
        """The leases of the keys that aren't in a segment."""
        with self._changed:
            return set(self._batch.leases)

    def take(self, response: Response, *, live: bool) -> None:
        """Add the revisions of a response that are new; raises GapError if one is missing."""
        new = [each for each in response.revisions if each[0] > self.last]
        if not new:
            return
        for expected, (number, _) in enumerate(new, self.last + 1):
            if number != expected:
                raise GapError(f"etcd has sent revision {number} after {expected - 1}")
        raw = response.raw
        if len(new) < len(response.revisions):
            raw = rpc_pb2.WatchResponse(events=[each for _, events in new for each in events]).SerializeToString()
        with self._changed:
            self._batch.add(segment.frame(LIVE if live else CAUGHT_UP, response.time, raw), response.time)
            self._batch.leases.update(each.kv.lease for _, events in new for each in events)
            self.last, self._batch.tail = new[-1]
            self._prove()

    def mark(self, mark: Mark) -> None:
        """Add a mark as soon as its revision is there: only then does the stream have all writes before its time."""
        with self._changed:
            self._pending.append(mark)
            self._prove()

    def await_marks(self, seconds: float) -> bool:
        """Return whether it has the revisions of all marks within that time."""
        with self._changed:
            return self._changed.wait_for(lambda: not self._pending, seconds)

    def write(
        self, recipients: Sequence[Any], durations: Callable[[set[int]], Mapping[int, int]], *, final: bool = False
    ) -> None:
        """Write what it has as a segment. After a `final` one, or after LocalError, it writes no more."""
        with self._writing:
            with self._changed:
                batch, last, proven, self._batch = self._batch, self.last, self.proven, _Batch()
            if self._ended or not (batch.frames or final):
                return
            self._ended = True
            for lease, seconds in durations(batch.leases - {0}).items():
                now = time.time_ns()
                batch.add(segment.frame(LEASE, now, rpc_pb2.Lease(ID=lease, TTL=seconds).SerializeToString()), now)
            timeline = self.position.timeline
            digest = segment.digest(timeline.salt, batch.tail) if batch.tail else self.position.digest
            if batch.size > segment.LARGEST - FULL:
                raise LocalError("a segment has become too large")
            first, opened = self.position.last + 1, batch.opened or time.time_ns()
            name = Name(
                last, first, opened, proven.time, batch.size, digest, secrets.token_hex(4), final, bool(recipients)
            )
            key, end = f"{timeline.id}/{name}", Position(timeline, last, digest)
            self._spool.add(key, segment.pack(key, batch.frames, recipients), end)
            self.position, self._ended = end, final

    def _prove(self) -> None:
        while self._pending and self._pending[0].revision <= self.last:
            self.proven = self._pending.popleft()
            self._batch.add(segment.mark(*self.proven), time.time_ns())
            self._changed.notify_all()
