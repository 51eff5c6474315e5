"""The files that wait for their upload, in order. They outlast a restart of the process."""

from __future__ import annotations

import hashlib
import os
import re
import threading
from collections import deque
from typing import TYPE_CHECKING

from etcd_backup.errors import LocalError
from etcd_operator.agent_api.stream import SPOOL_BYTES

if TYPE_CHECKING:
    from pathlib import Path

_FILE = re.compile(r"([0-9]{20})\+(.+)")
_BLOCK = 4096


class Spool:
    """A queue on disk, in a folder of its own below `parent` for each `stream`. `size` is the bytes that it takes."""

    def __init__(self, parent: Path, stream: str) -> None:
        self._folder = parent / hashlib.sha256(stream.encode()).hexdigest()[:16]
        self._folder.mkdir(mode=0o700, exist_ok=True)
        files = sorted(each for each in self._folder.iterdir() if _FILE.fullmatch(each.name))
        self._waiting = deque((each.name, _on_disk(each.stat().st_size)) for each in files)
        self._next = int(files[-1].name.partition("+")[0]) + 1 if files else 0
        self._changed = threading.Condition()
        self.size = sum(size for _, size in self._waiting)

    @property
    def is_full(self) -> bool:
        """Whether nothing more should be added."""
        return self.size >= SPOOL_BYTES

    def add(self, key: str, content: bytes) -> None:
        """Append an object, whose key is relative to the stream's folder; raises LocalError."""
        with self._changed:
            name, unfinished = f"{self._next:020}+{key.replace('/', '+')}", self._folder / "unfinished"
            try:
                with unfinished.open("wb") as file:
                    file.write(content)
                    file.flush()
                    os.fsync(file.fileno())  # or a power failure could leave half a segment for the upload
                unfinished.rename(self._folder / name)
            except OSError as error:
                raise LocalError(f"the spool can't be written: {error.strerror}", "check --spool") from error
            self._next += 1
            self.size += _on_disk(len(content))
            self._waiting.append((name, _on_disk(len(content))))
            self._changed.notify_all()

    def first(self) -> tuple[str, bytes]:
        """Wait for an object, and return the key and content of the oldest."""
        with self._changed:
            self._changed.wait_for(lambda: self._waiting)
            name = self._waiting[0][0]
        return name.partition("+")[2].replace("+", "/"), (self._folder / name).read_bytes()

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


def _on_disk(size: int) -> int:
    return -(-size // _BLOCK) * _BLOCK
