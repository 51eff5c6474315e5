"""Reads and writes the records of etcd's write-ahead log (server/storage/wal/decoder.go and encoder.go).

A record follows its length and is padded to 8 bytes. Its CRC continues that of the record before, also across segments.
"""

from __future__ import annotations

from dataclasses import dataclass
from enum import IntEnum
from typing import TYPE_CHECKING

import google_crc32c
from google.protobuf.message import DecodeError

from etcd_backup import wal_pb2
from etcd_backup.errors import DamagedError

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence
    from pathlib import Path

_WORD = 8
_SECTOR = 512
_SIZE_BITS = 56  # of a length; the byte above them has a flag and the size of the padding
_PADDED = 0x80


class Kind(IntEnum):
    """The types of records."""

    METADATA = 1
    ENTRY = 2
    STATE = 3
    CRC = 4
    SNAPSHOT = 5


@dataclass(slots=True)
class Cursor:
    """The end of the last intact record: its segment, the offset behind it, and the CRC that the next one continues."""

    segment: Path
    offset: int = 0
    crc: int = 0

    def damage(self, problem: str) -> DamagedError:
        """Return the error for a problem at this place."""
        return DamagedError(f"the log {self.segment} is damaged near byte {self.offset}: {problem}")


def read_records(segments: Sequence[Path], cursor: Cursor) -> Iterator[tuple[int, bytes]]:
    """Yield the type and data of each record, and move `cursor` behind it.

    Ends before a record of the last segment that etcd would cut off as torn. Raises DamagedError for other damage.
    """
    for segment in segments:
        cursor.segment, cursor.offset = segment, 0
        content = segment.read_bytes()
        while length := int.from_bytes(content[cursor.offset : cursor.offset + _WORD], "little"):
            start, size, flags = cursor.offset + _WORD, length % (1 << _SIZE_BITS), length >> _SIZE_BITS
            end = start + size + (flags % _WORD if flags & _PADDED else 0)
            record = _checked(content[start : start + size], cursor.crc) if end <= len(content) else None
            if record is None:
                if segment == segments[-1] and _is_torn(content, start, end):
                    return
                raise cursor.damage("a record is incomplete or doesn't match its checksum")
            cursor.offset, cursor.crc = end, record.crc
            yield record.type, record.data


def encode_record(kind: Kind, data: bytes, crc: int) -> tuple[bytes, int]:
    """Return the bytes of a record that continues `crc`, and its own CRC."""
    crc = _continued(crc, data)
    record = wal_pb2.Record(type=kind, crc=crc, data=data).SerializeToString()
    padding = -len(record) % _WORD
    length = len(record) | ((_PADDED | padding) << _SIZE_BITS if padding else 0)
    return length.to_bytes(_WORD, "little") + record + bytes(padding), crc


def is_intact_snapshot_file(file: Path) -> bool:
    """Return whether a `.snap` file exists and matches its checksum."""
    try:
        content = wal_pb2.SnapshotFile.FromString(file.read_bytes())
    except (FileNotFoundError, DecodeError):
        return False
    return bool(content.data) and content.crc == _continued(0, content.data)


def _checked(data: bytes, crc: int) -> wal_pb2.Record | None:
    """Return the record in `data`; None if it can't be parsed or doesn't continue `crc`."""
    try:
        record = wal_pb2.Record.FromString(data)
    except DecodeError:
        return None
    if record.type == Kind.CRC:  # the first one that is read continues a segment that etcd has deleted
        return record if crc in (0, record.crc) else None
    return record if record.crc == _continued(crc, record.data) else None


def _continued(crc: int, data: bytes) -> int:
    return int(google_crc32c.extend(crc, data))


def _is_torn(content: bytes, start: int, end: int) -> bool:
    """Return whether a write was interrupted: the file ends within the record, or one of its sectors is still empty."""
    if end > len(content):
        return True
    sectors = range(start - start % _SECTOR, end, _SECTOR)
    return start < end and any(not any(content[max(start, at) : min(end, at + _SECTOR)]) for at in sectors)
