"""Reads etcd's database file out of bbolt's pages. It needs only the standard library, for the start check.

The layout follows bbolt's format version 2 (internal/common/page.go and meta.go of go.etcd.io/bbolt); the buckets
are etcd's (server/storage/schema).
"""

from __future__ import annotations

import os
import struct
from dataclasses import dataclass
from typing import TYPE_CHECKING, BinaryIO

if TYPE_CHECKING:
    from collections.abc import Iterator

HEADER = struct.Struct("<QHHI")  # page number, kind, number of elements, number of further pages
LEAF = struct.Struct("<IIII")  # whether it is a bucket, position, key size, value size
BRANCH = struct.Struct("<IIQ")  # position, key size, child
BUCKET = struct.Struct("<QQ")  # root page, sequence; without a root page, the only page follows
META = struct.Struct("<IIIIQ")  # magic, version, page size, flags, root page of all buckets
_PAGES = struct.Struct("<56xQ")  # of a meta page: number of pages
_COMMIT = struct.Struct("<64xQQ")  # of a meta page: transaction, checksum of all after the header

MAGIC = 0xED0CDAED
VERSION = 2
IS_BRANCH = 1
IS_LEAF = 2
_PAGE_SIZES = tuple(1024 << shift for shift in range(15))
_FNV_BASIS, _FNV_PRIME = 0xCBF29CE484222325, 0x100000001B3

FIRST_REVISION = 1  # of a cluster to which nothing was ever written
REVISION_BYTES = 8  # bytes at the beginning of each key of the bucket "key"
_COMPACTIONS = (b"finishedCompactRev", b"scheduledCompactRev")

MALFORMED = (struct.error, IndexError, RecursionError, UnicodeDecodeError)

LARGEST_INDEX = 32 * 1024 * 1024
"""The maximum number of bytes to read from one bucket, such as the users bucket."""

DEEPEST = 64  # levels of branch pages; 8 GiB have about 5
_LONGEST_KEY = 1024


class PagesError(Exception):
    """The file is no intact database. The message says why."""


@dataclass(frozen=True, slots=True)
class Head:
    """What the newest meta page, which is at `offset`, says of a database. `size` is the bytes of all its pages."""

    offset: int
    page_size: int
    root: int
    size: int


def read_head(file: BinaryIO) -> Head:
    """Read the first pages of a snapshot or of a member's database; raises PagesError if it is neither."""
    offset = file.seek(newest_meta(file))
    page = file.read(_COMMIT.size)
    page_size, root = read_meta(page)
    return Head(offset, page_size, root, _PAGES.unpack_from(page)[0] * page_size)


class Database:
    """The buckets of a database file, as of the meta page at the offset `meta`."""

    def __init__(self, file: BinaryIO, meta: int = 0) -> None:
        self._file = file
        self._size = file.seek(0, os.SEEK_END)
        file.seek(meta)
        self._page_size, self._root = read_meta(file.read(HEADER.size + META.size))

    def revision(self) -> int:
        """The revision with which etcd starts on it, before it replays its log."""
        return max(FIRST_REVISION, revision_of(self.last_key(b"key")), compacted_revision(dict(self.items(b"meta"))))

    def check_pages(self) -> None:
        """Raise PagesError unless each page that is referred to is in the file, and is referred to once."""
        seen: set[int] = set()
        self._check_below([self._root], seen)
        roots = (BUCKET.unpack_from(value)[0] for _, value in self._below(self._page(self._root)))
        self._check_below([root for root in roots if root], seen)

    def remove_last(self, bucket: bytes, key: bytes) -> bool:
        """Remove `key` if it is the last of a bucket that has a single page, by lowering that page's count."""
        top = self._top(bucket)
        if top is None or HEADER.unpack_from(top)[1] != IS_LEAF or self.last_key(bucket) != key:
            return False
        number, kind, count, further = HEADER.unpack_from(top)
        self._file.seek(number * self._page_size if number else self._inline_offset(self._root, bucket))
        self._file.write(HEADER.pack(number, kind, count - 1, further))
        return True

    def items(self, bucket: bytes) -> Iterator[tuple[bytes, bytes]]:
        """All keys and values of a bucket, in order; none if there is no such bucket."""
        top = self._top(bucket)
        return iter(()) if top is None else self._below(top)

    def buckets(self) -> list[bytes]:
        """The names of all buckets."""
        return [name for name, _ in self._below(self._page(self._root))]

    def rows(self, bucket: bytes = b"key") -> Iterator[tuple[bytes, bytes]]:
        """As `items`, for a bucket of any size: by default the revisions of all keys, oldest first."""
        top = self._top(bucket)
        return iter(()) if top is None else self._below(top, largest=self._size)

    def last_key(self, bucket: bytes) -> bytes:
        """The last key of a bucket; empty if it has none. Its page isn't read whole, because values can be large."""
        value = self._bucket(bucket)
        if value is None:
            return b""
        number, _ = BUCKET.unpack_from(value)
        if not number:
            return max((key for key, _ in items_of(value[BUCKET.size :])), default=b"")
        for _ in range(DEEPEST):
            start = number * self._page_size
            _, kind, count, _ = HEADER.unpack(self._read(start, HEADER.size))
            if kind != IS_BRANCH:
                last = element_at(start, count - 1, LEAF)
                _, position, key_size, _ = LEAF.unpack(self._read(last, LEAF.size))
                return self._read(last + position, min(key_size, _LONGEST_KEY)) if count else b""
            number = BRANCH.unpack(self._read(element_at(start, count - 1, BRANCH), BRANCH.size))[2]
        raise too_deep()

    def _check_below(self, level: list[int], seen: set[int]) -> None:
        """Check these pages and all below them, level by level and in the order of the file."""
        pages = self._size // self._page_size
        while level:
            children: list[int] = []
            for number in sorted(level):
                self._file.seek(min(number, pages) * self._page_size)
                found, kind, _, further = HEADER.unpack(self._file.read(HEADER.size).ljust(HEADER.size, b"\0"))
                if found != number or number in seen or number + further >= pages or kind not in (IS_BRANCH, IS_LEAF):
                    raise PagesError(f"page {number} is missing or overwritten")
                seen.add(number)
                children += children_of(self._page(number)) if kind == IS_BRANCH else ()
            level = children

    def _inline_offset(self, number: int, bucket: bytes) -> int:
        """Where the page of a small bucket is in the file: within its value, below page `number`. 0 if it isn't."""
        page = self._page(number)
        if HEADER.unpack_from(page)[1] == IS_BRANCH:
            return max(self._inline_offset(child, bucket) for child in children_of(page))
        for index, (name, _) in enumerate(items_of(page)):
            if name == bucket:
                element = element_at(0, index, LEAF)
                position: int = LEAF.unpack_from(page, element)[1]
                return number * self._page_size + element + position + len(name) + BUCKET.size
        return 0

    def _bucket(self, name: bytes) -> bytes | None:
        return dict(self._below(self._page(self._root))).get(name)

    def _top(self, bucket: bytes) -> bytes | None:
        value = self._bucket(bucket)
        if value is None:
            return None
        root, _ = BUCKET.unpack_from(value)
        return self._page(root) if root else value[BUCKET.size :]

    def _below(self, page: bytes, largest: int = LARGEST_INDEX) -> Iterator[tuple[bytes, bytes]]:
        waiting: list[int] = []
        seen: set[int] = set()
        size = 0
        while True:
            if HEADER.unpack_from(page)[1] == IS_BRANCH:
                waiting += reversed(children_of(page))
            else:
                yield from items_of(page)
            if not waiting:
                return
            number = waiting.pop()
            if number in seen:
                raise too_deep()
            seen.add(number)
            page = self._page(number)
            if (size := size + len(page)) > largest:
                raise PagesError(f"a bucket of its metadata is larger than {LARGEST_INDEX // 2**20} MiB")

    def _page(self, number: int) -> bytes:
        start = number * self._page_size
        size = (1 + HEADER.unpack(self._read(start, HEADER.size))[3]) * self._page_size
        if size > LARGEST_INDEX:
            raise PagesError(f"page {number} is larger than {LARGEST_INDEX // 2**20} MiB")
        return self._read(start, size)

    def _read(self, start: int, size: int) -> bytes:
        self._file.seek(min(start, self._size))
        return self._file.read(size)


def read_meta(start: bytes) -> tuple[int, int]:
    """The page size and the root page; a snapshot's first page always has the newest (bbolt, Tx.WriteTo)."""
    if len(start) < HEADER.size + META.size:
        raise PagesError("the snapshot is empty or ends within its first page")
    magic, version, page_size, _, root = META.unpack_from(start, HEADER.size)
    if (magic, version) != (MAGIC, VERSION) or page_size not in _PAGE_SIZES:
        raise PagesError("the snapshot does not begin like an etcd database")
    return page_size, root


def newest_meta(file: BinaryIO) -> int:
    """The offset of the valid meta page with the last transaction. bbolt alternates between the first two pages."""
    valid: dict[int, int] = {}
    for offset in (0, *_PAGE_SIZES):
        file.seek(offset)
        page = file.read(_COMMIT.size).ljust(_COMMIT.size, b"\0")
        transaction, checksum = _COMMIT.unpack(page)
        expected = checksum_of(page[HEADER.size : -8])
        if checksum == expected and offset in (0, META.unpack_from(page, HEADER.size)[2]):
            valid[transaction] = offset
    if not valid:
        raise PagesError("it does not begin like an etcd database")
    return valid[max(valid)]


def checksum_of(meta: bytes) -> int:
    """The checksum with which a meta page ends."""
    found = _FNV_BASIS
    for byte in meta:
        found = (found ^ byte) * _FNV_PRIME % 2**64
    return found


def element_at(page: int, index: int, kind: struct.Struct) -> int:
    """The position of one of a page's elements."""
    return page + HEADER.size + index * kind.size


def children_of(page: bytes) -> list[int]:
    """The pages below a branch page."""
    count = HEADER.unpack_from(page)[2]
    return [BRANCH.unpack_from(page, element_at(0, index, BRANCH))[2] for index in range(count)]


def items_of(page: bytes) -> Iterator[tuple[bytes, bytes]]:
    """Keys and values of a leaf page."""
    room = len(page)
    for index in range(HEADER.unpack_from(page)[2]):
        element = element_at(0, index, LEAF)
        _, position, key_size, value_size = LEAF.unpack_from(page, element)
        value = element + position + key_size
        item = page[element + position : value], page[value : value + value_size]
        room -= len(item[0]) + len(item[1])
        if room < 0:
            raise struct.error("the elements of a page overlap")
        yield item


def revision_of(key: bytes) -> int:
    """The revision with which a key of the bucket "key" begins."""
    return int.from_bytes(key[:REVISION_BYTES], "big")


def compacted_revision(meta: dict[bytes, bytes]) -> int:
    """The revision of the last compaction: it is the newest one if that was a deletion, which is then gone."""
    return max(revision_of(meta.get(name, b"")) for name in _COMPACTIONS)


def too_deep() -> PagesError:
    """The error for pages that never lead to a leaf."""
    return PagesError(f"its pages form a loop, or more than {DEEPEST} levels")
