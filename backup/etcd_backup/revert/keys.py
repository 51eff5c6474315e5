"""A range of keys, and a change of one key."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple, Self

if TYPE_CHECKING:
    from datetime import datetime

    from etcd_operator.etcd.rpc_pb2 import Event

_NO_END = b"\0"


class Keys(NamedTuple):
    """The keys from `start` up to, but not including, `end`. As in etcd's API, a zero byte means no end."""

    start: bytes
    end: bytes

    @classmethod
    def below(cls, prefix: bytes) -> Self:
        """Return all keys that begin with `prefix`."""
        stem = prefix.rstrip(b"\xff")
        return cls(prefix or _NO_END, stem[:-1] + bytes([stem[-1] + 1]) if stem else _NO_END)

    @classmethod
    def only(cls, key: bytes) -> Self:
        """Return a single key."""
        return cls(key, key + b"\0")

    def has(self, key: bytes) -> bool:
        """Return whether `key` is in the range."""
        return self.start <= key and (self.end == _NO_END or key < self.end)


class Change(NamedTuple):
    """A write of one key. `value` is None for a deletion, and `version` is 1 if the write has created the key."""

    revision: int
    key: bytes
    value: bytes | None
    lease: int = 0
    version: int = 0
    time: datetime | None = None

    @classmethod
    def of(cls, event: Event, time: datetime | None = None) -> Self:
        """Return the change in an event of a watch."""
        kv = event.kv
        return cls(
            kv.mod_revision, kv.key, None if event.type == event.DELETE else kv.value, kv.lease, kv.version, time
        )
