"""Reads what a snapshot says of itself out of bbolt's pages: from a file, and from a stream that passes only once.

etcd's Snapshot call doesn't report the revision of what it sends. The layout is that of bbolt's format version 2
(internal/common/page.go and meta.go of go.etcd.io/bbolt); the buckets are etcd's (server/storage/schema).
"""

from __future__ import annotations

import os
import struct
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, BinaryIO

from etcd_backup.errors import DamagedError

if TYPE_CHECKING:
    from collections.abc import Iterator

_HEADER = struct.Struct("<QHHI")  # page number, kind, number of elements, number of further pages
_LEAF = struct.Struct("<IIII")  # whether it is a bucket, position, key size, value size
_BRANCH = struct.Struct("<IIQ")  # position, key size, child
_BUCKET = struct.Struct("<QQ")  # root page, sequence; without a root page, the only page follows
_META = struct.Struct("<IIIIQ")  # magic, version, page size, flags, root page of all buckets
_PAGES = struct.Struct("<56xQ")  # of a meta page: number of pages
_COMMIT = struct.Struct("<64xQQ")  # of a meta page: transaction, checksum of all after the header

_MAGIC = 0xED0CDAED
_VERSION = 2
_IS_BRANCH = 1
_IS_LEAF = 2
_PAGE_SIZES = tuple(1024 << shift for shift in range(15))
_FNV_BASIS, _FNV_PRIME = 0xCBF29CE484222325, 0x100000001B3

_FIRST_REVISION = 1  # of a cluster to which nothing was ever written
_REVISION = 8  # bytes at the beginning of each key of the bucket "key"
_REVISION_KEYS = (17, 18)  # sizes: main revision, "_", sub-revision, and "t" for a deletion
_LAST_KEY_OF_META = b"term"
_COMPACTIONS = (b"finishedCompactRev", b"scheduledCompactRev")

_MALFORMED = (struct.error, IndexError, RecursionError, UnicodeDecodeError)

LARGEST_INDEX = 32 * 1024 * 1024
"""The most bytes that are read of one bucket, such as that of the users. Keys and values are never read."""

_DEEPEST = 64  # levels of branch pages; 8 GiB have about 5
_LONGEST_KEY = 1024

# The last key of a page comes after the values before it. Only what looks like a page but isn't can be longer.
_LONGEST_PAGE = 64 * 1024 * 1024


@dataclass(frozen=True, slots=True)
class Contents:
    """What a restore has to know of a snapshot before etcd starts on it.

    `storage_version` is empty for data of etcd 3.5. `alarms` are those that were active, under etcd's names. `users`
    are the names of etcd's users.
    """

    revision: int
    storage_version: str
    alarms: tuple[str, ...]
    authentication: bool
    users: tuple[str, ...] = ()

    def to_json(self) -> dict[str, Any]:
        """Return the fields that `fetch` and `save-copy` report."""
        return {
            "revision": self.revision,
            "storageVersion": self.storage_version,
            "alarms": list(self.alarms),
            "authentication": self.authentication,
            "users": list(self.users),
        }


@dataclass(frozen=True, slots=True)
class Applied:
    """A member's database: its contents, and the index of the last log entry that it has applied."""

    contents: Contents
    index: int


@dataclass(frozen=True, slots=True)
class Head:
    """What the newest meta page, which is at `offset`, says of a database. `size` is the bytes of all its pages."""

    offset: int
    page_size: int
    root: int
    size: int


EMPTY = Applied(Contents(_FIRST_REVISION, "", (), authentication=False), 0)


def read_head(file: BinaryIO) -> Head:
    """Read the first pages of a snapshot or of a member's database; raises DamagedError if it is neither."""
    offset = file.seek(_newest_meta(file))
    page = file.read(_COMMIT.size)
    page_size, root = _read_meta(page)
    return Head(offset, page_size, root, _PAGES.unpack_from(page)[0] * page_size)


def read_contents(file: BinaryIO, meta: int = 0) -> Contents:
    """Read an uncompressed snapshot with a few random reads; raises DamagedError if it isn't one of etcd.

    `meta` is the offset of its newest meta page.
    """
    try:
        return _Database(file, meta).contents()
    except _MALFORMED as error:
        raise _not_a_database(error) from error


def read_applied(file: BinaryIO) -> Applied:
    """Read the database of a stopped member, and check that it has all its pages; raises DamagedError if not.

    bbolt has no checksums of keys and values, so a change within a page isn't found.
    """
    if not file.seek(0, os.SEEK_END):
        return EMPTY
    try:
        database = _Database(file, _newest_meta(file))
        database.check_pages()
        index = dict(database.items(b"meta")).get(b"consistent_index", b"")
        return Applied(database.contents(), int.from_bytes(index, "big"))
    except _MALFORMED as error:
        raise DamagedError(f"its pages can't be read ({error})") from error


def remove_last_alarm(file: BinaryIO, alarm: bytes) -> bool:
    """Remove `alarm` from a snapshot if it is the last key of its bucket. Return whether it was."""
    return _Database(file).remove_last(b"alarm", alarm)


class RevisionScan:
    """Finds the revision of a snapshot while it passes, in little memory.

    A page may come before the one that refers to it. So this remembers where each branch page ends, and the newest
    revision of each leaf page that can have the newest of all: the snapshot's is at least `floor`, which the member
    had reached before. Free pages still have their old content, but no page in use refers to them.

    A member's database needs its `head`, because its first page may not be the newest meta page.
    """

    def __init__(self, floor: int, head: Head | None = None) -> None:
        self._floor = floor
        self._page_size, self._root = (0, 0) if head is None else (head.page_size, head.root)
        self._first = 0  # number of the first page in `_rest`
        self._rest = b""
        self._last_child: dict[int, int] = {}
        self._top: list[int] = []  # the pages that list the buckets
        self._buckets: dict[int, dict[bytes, int | tuple[int, bytes]]] = {}
        self._newest: dict[int | tuple[int, bytes], int] = {}

    def feed(self, block: bytes) -> None:
        """Take the next bytes of the file, in blocks of any size."""
        data = self._rest + block if self._rest else block
        if not self._page_size:
            if len(data) < _HEADER.size + _META.size:
                self._rest = data
                return
            self._page_size, self._root = _read_meta(data)
        size, offset = self._page_size, 0
        while offset + size <= len(data):
            number, kind, count, further = _HEADER.unpack_from(data, offset)
            if number == self._first and count:
                end = offset + size * (1 + further)
                try:
                    needed = self._remember(data, offset, number, kind, count)
                except struct.error:  # a value that looks like a page
                    needed = 0
                if len(data) < needed <= min(end, offset + _LONGEST_PAGE):
                    break
            offset += size
            self._first += 1
        self._rest = data[offset:]

    def revision(self) -> int:
        """The revision of the whole snapshot; raises DamagedError if its pages don't lead to one."""
        buckets = {name: page for top in self._top for name, page in self._buckets.get(top, {}).items()}
        if b"key" not in buckets:
            raise DamagedError("the snapshot is not a complete etcd database: its list of buckets is missing")
        return max(_FIRST_REVISION, *(self._newest_below(page) for page in buckets.values()))

    def _newest_below(self, page: int | tuple[int, bytes]) -> int:
        for _ in range(_DEEPEST):
            if not isinstance(page, int) or page not in self._last_child:
                return self._newest.get(page, 0)
            page = self._last_child[page]
        raise _too_deep()

    def _remember(self, data: bytes, offset: int, number: int, kind: int, count: int) -> int:
        """Keep what matters of one page; returns up to where `data` must reach for that, and keeps nothing before."""
        if kind not in (_IS_BRANCH, _IS_LEAF):
            return 0
        element = _BRANCH if kind == _IS_BRANCH else _LEAF
        last = _element(offset, count - 1, element)
        if last + element.size > len(data):
            return last + element.size
        if kind == _IS_LEAF:
            return self._remember_leaf(data, offset, number, last)
        if number == self._root:
            self._top = _children(data[offset : last + element.size])
        else:
            self._last_child[number] = _BRANCH.unpack_from(data, last)[2]
        return 0

    def _remember_leaf(self, data: bytes, offset: int, number: int, last: int) -> int:
        is_bucket, position, key_size, value_size = _LEAF.unpack_from(data, last)
        key = last + position
        end: int = key + key_size + (0 if key_size in _REVISION_KEYS else value_size)
        if end > len(data):
            return end
        if is_bucket:
            self._remember_buckets(data[offset:end], number)
        elif key_size in _REVISION_KEYS:
            revision = _revision(data[key : key + _REVISION])
            if revision >= self._floor:
                self._newest[number] = revision
        elif data[key : key + key_size] == _LAST_KEY_OF_META:
            self._newest[number] = _compacted(dict(_items(data[offset:end])))
        return 0

    def _remember_buckets(self, page: bytes, number: int) -> None:
        if number == self._root:
            self._top = [number]
        roots: dict[bytes, int | tuple[int, bytes]] = {}
        for name, value in _items(page):
            if name in (b"key", b"meta"):
                root, _ = _BUCKET.unpack_from(value)
                roots[name] = root or (number, name)
                if not root:
                    inline = dict(_items(value[_BUCKET.size :]))
                    self._newest[number, name] = (
                        _compacted(inline) if name == b"meta" else _revision(max(inline, default=b""))
                    )
        self._buckets[number] = roots


class _Database:
    """The buckets of a database file, as of the meta page at the offset `meta`."""

    def __init__(self, file: BinaryIO, meta: int = 0) -> None:
        self._file = file
        self._size = file.seek(0, os.SEEK_END)
        file.seek(meta)
        self._page_size, self._root = _read_meta(file.read(_HEADER.size + _META.size))

    def contents(self) -> Contents:
        """What a restore has to know of it."""
        meta = dict(self.items(b"meta"))
        return Contents(
            revision=max(_FIRST_REVISION, _revision(self.last_key(b"key")), _compacted(meta)),
            storage_version=meta.get(b"storageVersion", b"").decode(),
            alarms=tuple(sorted({_alarm(key) for key, _ in self.items(b"alarm")})),
            authentication=dict(self.items(b"auth")).get(b"authEnabled") == b"\x01",
            users=tuple(name.decode(errors="replace") for name, _ in self.items(b"authUsers")),
        )

    def check_pages(self) -> None:
        """Raise DamagedError unless each page that is referred to is in the file, and is referred to once."""
        seen: set[int] = set()
        self._check_below([self._root], seen)
        roots = (_BUCKET.unpack_from(value)[0] for _, value in self._below(self._page(self._root)))
        self._check_below([root for root in roots if root], seen)

    def remove_last(self, bucket: bytes, key: bytes) -> bool:
        """Remove `key` if it is the last of a bucket that has a single page, by lowering that page's count."""
        top = self._top(bucket)
        if top is None or _HEADER.unpack_from(top)[1] != _IS_LEAF or self.last_key(bucket) != key:
            return False
        number, kind, count, further = _HEADER.unpack_from(top)
        self._file.seek(number * self._page_size if number else self._inline_offset(self._root, bucket))
        self._file.write(_HEADER.pack(number, kind, count - 1, further))
        return True

    def items(self, bucket: bytes) -> Iterator[tuple[bytes, bytes]]:
        """All keys and values of a bucket, in order; none if there is no such bucket."""
        top = self._top(bucket)
        return iter(()) if top is None else self._below(top)

    def last_key(self, bucket: bytes) -> bytes:
        """The last key of a bucket; empty if it has none. Its page isn't read whole, because values can be large."""
        value = self._bucket(bucket)
        if value is None:
            return b""
        number, _ = _BUCKET.unpack_from(value)
        if not number:
            return max((key for key, _ in _items(value[_BUCKET.size :])), default=b"")
        for _ in range(_DEEPEST):
            start = number * self._page_size
            _, kind, count, _ = _HEADER.unpack(self._read(start, _HEADER.size))
            if kind != _IS_BRANCH:
                last = _element(start, count - 1, _LEAF)
                _, position, key_size, _ = _LEAF.unpack(self._read(last, _LEAF.size))
                return self._read(last + position, min(key_size, _LONGEST_KEY)) if count else b""
            number = _BRANCH.unpack(self._read(_element(start, count - 1, _BRANCH), _BRANCH.size))[2]
        raise _too_deep()

    def _check_below(self, level: list[int], seen: set[int]) -> None:
        """Check these pages and all below them, level by level and in the order of the file."""
        pages = self._size // self._page_size
        while level:
            children: list[int] = []
            for number in sorted(level):
                self._file.seek(min(number, pages) * self._page_size)
                found, kind, _, further = _HEADER.unpack(self._file.read(_HEADER.size).ljust(_HEADER.size, b"\0"))
                if found != number or number in seen or number + further >= pages or kind not in (_IS_BRANCH, _IS_LEAF):
                    raise DamagedError(f"page {number} is missing or overwritten")
                seen.add(number)
                children += _children(self._page(number)) if kind == _IS_BRANCH else ()
            level = children

    def _inline_offset(self, number: int, bucket: bytes) -> int:
        """Where the page of a small bucket is in the file: within its value, below page `number`. 0 if it isn't."""
        page = self._page(number)
        if _HEADER.unpack_from(page)[1] == _IS_BRANCH:
            return max(self._inline_offset(child, bucket) for child in _children(page))
        for index, (name, _) in enumerate(_items(page)):
            if name == bucket:
                element = _element(0, index, _LEAF)
                position: int = _LEAF.unpack_from(page, element)[1]
                return number * self._page_size + element + position + len(name) + _BUCKET.size
        return 0

    def _bucket(self, name: bytes) -> bytes | None:
        return dict(self._below(self._page(self._root))).get(name)

    def _top(self, bucket: bytes) -> bytes | None:
        value = self._bucket(bucket)
        if value is None:
            return None
        root, _ = _BUCKET.unpack_from(value)
        return self._page(root) if root else value[_BUCKET.size :]

    def _below(self, page: bytes) -> Iterator[tuple[bytes, bytes]]:
        waiting: list[int] = []
        seen: set[int] = set()
        size = 0
        while True:
            if _HEADER.unpack_from(page)[1] == _IS_BRANCH:
                waiting += reversed(_children(page))
            else:
                yield from _items(page)
            if not waiting:
                return
            number = waiting.pop()
            if number in seen:
                raise _too_deep()
            seen.add(number)
            page = self._page(number)
            if (size := size + len(page)) > LARGEST_INDEX:
                raise DamagedError(f"a bucket of its metadata is larger than {LARGEST_INDEX // 2**20} MiB")

    def _page(self, number: int) -> bytes:
        start = number * self._page_size
        size = (1 + _HEADER.unpack(self._read(start, _HEADER.size))[3]) * self._page_size
        if size > LARGEST_INDEX:
            raise DamagedError(f"page {number} is larger than {LARGEST_INDEX // 2**20} MiB")
        return self._read(start, size)

    def _read(self, start: int, size: int) -> bytes:
        self._file.seek(min(start, self._size))
        return self._file.read(size)


def _read_meta(start: bytes) -> tuple[int, int]:
    """The page size and the root page; a snapshot's first page always has the newest (bbolt, Tx.WriteTo)."""
    if len(start) < _HEADER.size + _META.size:
        raise DamagedError("the snapshot is empty or ends within its first page")
    magic, version, page_size, _, root = _META.unpack_from(start, _HEADER.size)
    if (magic, version) != (_MAGIC, _VERSION) or page_size not in _PAGE_SIZES:
        raise DamagedError("the snapshot does not begin like an etcd database")
    return page_size, root


def _newest_meta(file: BinaryIO) -> int:
    """The offset of the valid meta page with the last transaction. bbolt writes the first two pages in turns."""
    valid: dict[int, int] = {}
    for offset in (0, *_PAGE_SIZES):
        file.seek(offset)
        page = file.read(_COMMIT.size).ljust(_COMMIT.size, b"\0")
        transaction, checksum = _COMMIT.unpack(page)
        expected = _FNV_BASIS
        for byte in page[_HEADER.size : -8]:
            expected = (expected ^ byte) * _FNV_PRIME % 2**64
        if checksum == expected and offset in (0, _META.unpack_from(page, _HEADER.size)[2]):
            valid[transaction] = offset
    if not valid:
        raise DamagedError("it does not begin like an etcd database")
    return valid[max(valid)]


def _element(page: int, index: int, kind: struct.Struct) -> int:
    """The position of one of a page's elements."""
    return page + _HEADER.size + index * kind.size


def _children(page: bytes) -> list[int]:
    count = _HEADER.unpack_from(page)[2]
    return [_BRANCH.unpack_from(page, _element(0, index, _BRANCH))[2] for index in range(count)]


def _items(page: bytes) -> Iterator[tuple[bytes, bytes]]:
    """Keys and values of a leaf page."""
    room = len(page)
    for index in range(_HEADER.unpack_from(page)[2]):
        element = _element(0, index, _LEAF)
        _, position, key_size, value_size = _LEAF.unpack_from(page, element)
        value = element + position + key_size
        item = page[element + position : value], page[value : value + value_size]
        room -= len(item[0]) + len(item[1])
        if room < 0:
            raise struct.error("the elements of a page overlap")
        yield item


def _revision(key: bytes) -> int:
    return int.from_bytes(key[:_REVISION], "big")


def _compacted(meta: dict[bytes, bytes]) -> int:
    """The revision of the last compaction: it is the newest one if that was a deletion, which is then gone."""
    return max(_revision(meta.get(name, b"")) for name in _COMPACTIONS)


def _alarm(member: bytes) -> str:
    """The kind of an AlarmMember, its second and last field (api/etcdserverpb/rpc.proto)."""
    return {1: "NOSPACE", 2: "CORRUPT"}.get(member[-1], f"alarm {member[-1]}")


def _too_deep() -> DamagedError:
    return DamagedError(f"its pages form a loop, or more than {_DEEPEST} levels")


def _not_a_database(error: Exception) -> DamagedError:
    return DamagedError(f"the snapshot is not a valid etcd database: {error}")
