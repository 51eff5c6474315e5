"""Hashes of the keys in a snapshot file, to compare it with a member or with another snapshot."""

from __future__ import annotations

import hashlib
from typing import TYPE_CHECKING

import google_crc32c

from etcd_backup.formats.bbolt import TOMBSTONE, reading_rows
from etcd_operator.etcd import pages
from etcd_operator.etcd.rpc_pb2 import KeyValue

if TYPE_CHECKING:
    from pathlib import Path

_ROW_BYTES = 17


def live_digest(snapshot: Path) -> int:
    """Return a digest of the keys that exist, with their values and metadata. Their history doesn't count."""
    newest: dict[bytes, int] = {}
    with snapshot.open("rb") as file, reading_rows():
        for row, value in pages.Database(file).rows():
            digest = 0 if _is_tombstone(row) else int.from_bytes(hashlib.sha256(row + value).digest()[:16])
            newest[KeyValue.FromString(value).key] = digest
    return sum(newest.values())


def hash_kv(snapshot: Path, compacted: int) -> int:
    """Return what etcd's HashKV gives at the snapshot's revision, after a compaction up to `compacted`.

    It covers all rows after the compaction, and of the earlier ones those that are live (server/storage/mvcc/hash.go).
    """
    with snapshot.open("rb") as file, reading_rows():
        database = pages.Database(file)
        done = pages.revision_of(dict(database.items(b"meta")).get(b"finishedCompactRev", b""))
        changed = database.rows() if compacted > 0 else ()
        # Up to `done`, each key has at most one live row.
        newest = {KeyValue.FromString(value).key: row for row, value in changed if pages.revision_of(row) >= done}
        found: int = google_crc32c.value(b"key")
        for row, value in database.rows():
            if pages.revision_of(row) > compacted or (
                not _is_tombstone(row) and newest.get(KeyValue.FromString(value).key, row) == row
            ):
                found = google_crc32c.extend(found, row + value)
    return found


def _is_tombstone(row: bytes) -> bool:
    return row[_ROW_BYTES:] == TOMBSTONE
