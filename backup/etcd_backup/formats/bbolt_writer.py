"""Writes a snapshot file from sorted rows, in the layout that etcd_operator/etcd/pages.py reads.

Like etcd's own files, it has no list of free pages.
"""

from __future__ import annotations

import hashlib
import struct
from typing import TYPE_CHECKING, Any

from etcd_operator.etcd import pages
from etcd_operator.etcd.pages import BRANCH, BUCKET, HEADER, IS_BRANCH, IS_LEAF, LEAF

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    Row = tuple[bytes, bytes]

_PAGE = 4096
_LEAF_BYTES = 8 * _PAGE
"""A leaf ends with the row that takes it beyond this size, so the rest of its last page wastes at most an eighth."""

_CHILDREN = 120
_IS_META = 4
_META_PAGES = 2
_META = struct.Struct("<IIIIQQQQQ")  # magic, version, page size, flags, root, sequence, free list, pages, transaction
_NO_FREE_LIST = 2**64 - 1


def write_snapshot(file: Any, buckets: Mapping[bytes, Iterable[Row]]) -> None:
    """Write a database and etcd's hash to an empty file. The buckets are read one after the other, in their order."""
    writer = _Writer(file)
    roots = {name: BUCKET.pack(writer.tree(rows), 0) for name, rows in buckets.items()}
    root = writer.tree(sorted(roots.items()), are_buckets=True)
    for number in range(_META_PAGES):
        transaction = _META_PAGES - number  # a snapshot's first page is its newest
        meta = _META.pack(pages.MAGIC, pages.VERSION, _PAGE, 0, root, 0, _NO_FREE_LIST, writer.pages, transaction)
        file.seek(number * _PAGE)
        file.write(HEADER.pack(number, _IS_META, 0, 0) + meta + pages.checksum_of(meta).to_bytes(8, "little"))
    file.seek(0)
    file.write(hashlib.file_digest(file, "sha256").digest())
    file.flush()


class _Writer:
    def __init__(self, file: Any) -> None:
        self.pages = _META_PAGES
        self._file = file
        file.write(bytes(_META_PAGES * _PAGE))

    def tree(self, rows: Iterable[Row], *, are_buckets: bool = False) -> int:
        """Write the pages of one bucket, from the leaves up; return its root page."""
        level: list[tuple[bytes, int]] = []
        leaf: list[Row] = []
        size = HEADER.size
        for row in rows:
            if size > _LEAF_BYTES:
                level.append((leaf[0][0], self._leaf(leaf, are_buckets)))
                leaf, size = [], HEADER.size
            leaf.append(row)
            size += LEAF.size + len(row[0]) + len(row[1])
        level.append((leaf[0][0] if leaf else b"", self._leaf(leaf, are_buckets)))
        while (count := len(level)) > 1:
            branches = -(-count // _CHILDREN)  # in even shares: bbolt panics on a branch with one child
            shares = (level[each * count // branches : (each + 1) * count // branches] for each in range(branches))
            level = [(share[0][0], self._branch(share)) for share in shares]
        return level[0][1]

    def _leaf(self, rows: Sequence[Row], flags: int) -> int:
        content: list[bytes] = []
        elements, position = [], LEAF.size * len(rows)
        for key, value in rows:
            elements.append(LEAF.pack(flags, position, len(key), len(value)))
            content += (key, value)
            position += len(key) + len(value) - LEAF.size  # it is relative to each element
        return self._page(IS_LEAF, elements, content)

    def _branch(self, children: Sequence[tuple[bytes, int]]) -> int:
        elements, position = [], BRANCH.size * len(children)
        for key, child in children:
            elements.append(BRANCH.pack(position, len(key), child))
            position += len(key) - BRANCH.size
        return self._page(IS_BRANCH, elements, [key for key, _ in children])

    def _page(self, kind: int, elements: list[bytes], content: list[bytes]) -> int:
        size = HEADER.size + sum(map(len, elements + content))
        number, count = self.pages, -(-size // _PAGE)
        header = HEADER.pack(number, kind, len(elements), count - 1)
        self._file.write(b"".join((header, *elements, *content, bytes(count * _PAGE - size))))
        self.pages += count
        return number
