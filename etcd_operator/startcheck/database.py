"""Reads the size of etcd's database as its quota counts it."""

from __future__ import annotations

import struct
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from pathlib import Path

_META = struct.Struct("<16xI4xI28xQQ")  # of bbolt's first two pages: magic, page size, number of pages, transaction
_MAGIC = 0xED0CDAED


def database_bytes(path: Path) -> int:
    """Return the size of the database's pages, or that of the file if it has no meta page.

    The file is larger, because bbolt extends it in advance.
    """
    sizes, offset = dict[int, int](), 0
    with path.open("rb") as file:
        for _ in range(2):
            file.seek(offset)
            magic, offset, pages, transaction = _META.unpack(file.read(_META.size).ljust(_META.size, b"\0"))
            if magic != _MAGIC:
                return path.stat().st_size
            sizes[transaction] = pages * offset
    return sizes[max(sizes)]
