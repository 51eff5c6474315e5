"""The files that wait for their upload, in order, and where they end. Both outlast a restart of the process."""

from __future__ import annotations

import hashlib
import json
import os
import re
import threading
from collections import deque
from contextlib import suppress
from dataclasses import dataclass
from typing import TYPE_CHECKING, NamedTuple

from etcd_backup.errors import DamagedError, LocalError
from etcd_backup.formats.segment import NO_DIGEST, parse_name
from etcd_backup.formats.stream_notes import parse_transition
from etcd_backup.formats.timeline import StreamPath, Timeline, read_timeline
from etcd_operator.agent_api.stream import SPOOL_BYTES

if TYPE_CHECKING:
    from pathlib import Path

_FILE = re.compile(r"([0-9]{20})\+(.+)")
_BLOCK = 4096
_POSITION, _UNCONFIRMED = "position", "unconfirmed"


@dataclass(frozen=True, slots=True)
class Position:
    """Where a timeline ends: at the revision `last`, which has `digest`. `last` is 0 if it has no segment."""

    timeline: Timeline
    last: int = 0
    digest: str = NO_DIGEST

    @property
    def order(self) -> tuple[int, str, int]:
        """The key by which later positions of a stream sort last."""
        return self.timeline.number, self.timeline.id, self.last


class Unconfirmed(NamedTuple):
    """The objects from `number` on continue a position with this `order`, which may not be the end in the store."""

    number: int
    order: tuple[int, str, int]


class Spool:
    """A queue on disk, in a folder of its own below `parent` for each `stream`. `size` is the bytes that it takes.

    Objects are numbered, and the next one gets `next_number`.
    """

    def __init__(self, parent: Path, stream: str) -> None:
        self._folder = parent / hashlib.sha256(stream.encode()).hexdigest()[:16]
        self._folder.mkdir(mode=0o700, exist_ok=True)
        files = sorted(each for each in self._folder.iterdir() if _FILE.fullmatch(each.name))
        self._waiting = deque((each.name, _on_disk(each.stat().st_size)) for each in files)
        self.next_number = int(files[-1].name.partition("+")[0]) + 1 if files else 0
        self._changed = threading.Condition()
        self.size = sum(size for _, size in self._waiting)
        self.unconfirmed: Unconfirmed | None = None
        with suppress(FileNotFoundError):
            number, order = json.loads((self._folder / _UNCONFIRMED).read_bytes())
            self.unconfirmed, self.next_number = Unconfirmed(number, tuple(order)), max(self.next_number, number)

    def begin_unconfirmed(self, position: Position) -> None:
        """Note that the next objects continue `position` without the store's word. An earlier note stays."""
        with self._changed:
            self.unconfirmed = self.unconfirmed or Unconfirmed(self.next_number, position.order)
            self._write(_UNCONFIRMED, json.dumps(self.unconfirmed).encode())

    def confirm(self) -> None:
        """Note that all objects may be uploaded."""
        (self._folder / _UNCONFIRMED).unlink(missing_ok=True)
        self.unconfirmed = None

    @property
    def is_full(self) -> bool:
        """Whether nothing more should be added."""
        return self.size >= SPOOL_BYTES

    @property
    def first_number(self) -> int:
        """The number of the oldest object that waits, or else of the next one."""
        with self._changed:
            return int(self._waiting[0][0].partition("+")[0]) if self._waiting else self.next_number

    def position(self, path: StreamPath) -> Position | None:
        """Return the end of everything that was ever added; None if that isn't known."""
        try:
            head, _, description = (self._folder / _POSITION).read_bytes().partition(b"\n")
            timeline, last, digest = head.decode().split(" ")
            saved = Position(read_timeline(description, path, timeline), int(last), digest)
        except (OSError, ValueError, DamagedError):
            return None
        if not self._waiting or (key := _key_of(self._waiting[-1][0])) == saved.timeline.file:
            return saved
        if transition := parse_transition(key):
            return saved if transition.timeline == timeline else None
        # The process may have ended between the last object and its position.
        name = parse_name(key.removeprefix(f"{timeline}/")) if key.startswith(f"{timeline}/") else None
        return None if name is None else Position(saved.timeline, name.last, name.digest)

    def add(self, key: str, content: bytes, end: Position) -> None:
        """Append an object, whose key is relative to the stream's folder; raises LocalError."""
        with self._changed:
            name = f"{self.next_number:020}+{key.replace('/', '+')}"
            self._write(name, content)
            self.next_number += 1
            self.size += _on_disk(len(content))
            self._waiting.append((name, _on_disk(len(content))))
            self._changed.notify_all()
            self._write(_POSITION, f"{end.timeline.id} {end.last} {end.digest}\n".encode() + end.timeline.encode())

    def _write(self, name: str, content: bytes) -> None:
        unfinished = self._folder / "unfinished"
        try:
            with unfinished.open("wb") as file:
                file.write(content)
                file.flush()
                os.fsync(file.fileno())  # or a power failure could leave half a segment for the upload
            unfinished.rename(self._folder / name)
        except OSError as error:
            raise LocalError(f"the spool can't be written: {error.strerror}", "check --spool") from error

    def first(self) -> tuple[str, bytes]:
        """Wait for an object, and return the key and content of the oldest."""
        with self._changed:
            self._changed.wait_for(lambda: self._waiting)
            name = self._waiting[0][0]
        return _key_of(name), (self._folder / name).read_bytes()

    def remove_first(self) -> None:
        """Remove the oldest object."""
        with self._changed:
            (self._folder / self._waiting[0][0]).unlink()
            self.size -= self._waiting.popleft()[1]
            self._changed.notify_all()

    def await_empty(self, seconds: float | None = None) -> bool:
        """Return whether all objects were removed in time."""
        with self._changed:
            return self._changed.wait_for(lambda: not self._waiting, seconds)


def _key_of(file: str) -> str:
    return file.partition("+")[2].replace("+", "/")


def _on_disk(size: int) -> int:
    return -(-size // _BLOCK) * _BLOCK
