"""The revision of a snapshot, read from a file and from a stream."""

from __future__ import annotations

import io
import struct

import pytest

from etcd_backup.errors import DamagedError
from etcd_backup.formats.bbolt import Contents, RevisionScan, read_contents

PAGE = 4096
BUCKET, VALUE = 1, 0
Item = tuple[int, bytes, bytes]


def header(number: int, kind: int, count: int, size: int = 0) -> bytes:
    """Return the first 16 bytes of a page. `size` is the number of bytes of its elements."""
    return struct.pack("<QHHI", number, kind, count, (16 + size - 1) // PAGE)


def leaf(number: int, items: list[Item]) -> bytes:
    """Return a leaf page of bbolt: elements, then keys and values."""
    elements, data = b"", b""
    for index, (flags, key, value) in enumerate(items):
        position = 16 * (len(items) - index) + len(data)
        elements += struct.pack("<IIII", flags, position, len(key), len(value))
        data += key + value
    return header(number, 2, len(items), len(elements + data)) + elements + data


def branch(number: int, children: list[int]) -> bytes:
    """Return a branch page. Its keys are empty, because nothing here searches for them."""
    return header(number, 1, len(children)) + b"".join(struct.pack("<IIQ", 0, 0, child) for child in children)


def root_of(page: int) -> bytes:
    """Return the value of a bucket that has its own pages."""
    return struct.pack("<QQ", page, 0)


def inline(items: list[Item]) -> bytes:
    """Return the value of a bucket that is small enough to be stored in its parent."""
    return root_of(0) + leaf(0, items)


def revision(number: int, *, deleted: bool = False) -> bytes:
    """Return a key of etcd's bucket "key"."""
    return struct.pack(">QcQ", number, b"_", 0) + (b"t" if deleted else b"")


def database(*pages: bytes, root: int = 2) -> bytes:
    """Return a database of these pages. The first one has number 2."""
    meta = [
        header(n, 4, 0) + struct.pack("<IIIIQQQQQQ", 0xED0CDAED, 2, PAGE, 0, root, 0, 0, 0, 9 - n, 0) for n in (0, 1)
    ]
    return b"".join(page + bytes(-len(page) % PAGE) for page in (*meta, *pages))


def meta(**values: bytes) -> Item:
    """Return the bucket "meta", which is inline as in real databases."""
    return BUCKET, b"meta", inline([(VALUE, name.encode(), value) for name, value in sorted(values.items())])


KEYS = leaf(4, [(VALUE, revision(n), b"value") for n in (7, 8)])
BIG = leaf(4, [(VALUE, revision(7), bytes(3 * PAGE)), (VALUE, revision(8, deleted=True), b"")])
POINTER: Item = (BUCKET, b"key", root_of(3))


@pytest.mark.parametrize(
    ("content", "expected"),
    [
        pytest.param(
            database(leaf(2, [(BUCKET, b"key", inline([])), meta(term=b"1")])), 1, id="nothing was ever written"
        ),
        pytest.param(
            database(leaf(2, [(BUCKET, b"key", inline([(VALUE, revision(5), b"v")])), meta(term=b"1")])),
            5,
            id="few keys",
        ),
        pytest.param(database(leaf(2, [POINTER, meta(term=b"1")]), branch(3, [9, 4]), KEYS), 8, id="several pages"),
        pytest.param(database(leaf(2, [POINTER, meta(term=b"1")]), branch(3, [4]), BIG), 8, id="a value of many pages"),
        pytest.param(
            database(leaf(2, [POINTER, meta(finishedCompactRev=revision(9), term=b"1")]), branch(3, [4]), KEYS),
            9,
            id="a compaction removed the last one",
        ),
        pytest.param(
            database(KEYS.replace(b"\4", b"\2", 1), branch(3, [2]), leaf(4, [POINTER, meta(term=b"1")]), root=4),
            8,
            id="pages before those that refer to them",
        ),
        pytest.param(
            database(branch(2, [5, 6]), branch(3, [4]), KEYS, leaf(5, [POINTER]), leaf(6, [meta(term=b"1")])),
            8,
            id="a list of buckets with several pages",
        ),
        pytest.param(
            database(
                leaf(2, [POINTER, (BUCKET, b"meta", root_of(5))]),
                branch(3, [4]),
                KEYS,
                leaf(5, [(VALUE, b"scheduledCompactRev", revision(9)), (VALUE, b"term", b"1")]),
            ),
            9,
            id="a large bucket meta",
        ),
        pytest.param(
            database(
                leaf(2, [POINTER, meta(term=b"1")]), branch(3, [4]), KEYS, header(5, 2, 60000), header(6, 1, 9999)
            ),
            8,
            id="values that look like pages",
        ),
    ],
)
def test_the_revision_is_found_in_a_file_and_in_a_stream(content: bytes, expected: int) -> None:
    assert read_contents(io.BytesIO(content)).revision == expected
    for block in (PAGE, 1000, 5 * PAGE + 1, len(content)):
        scan = RevisionScan(floor=expected)
        for start in range(0, len(content), block):
            scan.feed(content[start : start + block])
        assert scan.revision() == expected


def test_the_contents_of_a_snapshot_have_what_a_restore_needs() -> None:
    content = database(
        leaf(
            2,
            [
                (BUCKET, b"alarm", inline([(VALUE, b"\x08\x05\x10\x01", b""), (VALUE, b"\x08\x06\x10\x02", b"")])),
                (BUCKET, b"auth", inline([(VALUE, b"authEnabled", b"\1")])),
                (BUCKET, b"key", inline([(VALUE, revision(5), b"v")])),
                meta(storageVersion=b"3.6.0", term=b"1"),
            ],
        )
    )
    expected = Contents(revision=5, storage_version="3.6.0", alarms=("CORRUPT", "NOSPACE"), authentication=True)
    assert read_contents(io.BytesIO(content)) == expected


@pytest.mark.parametrize("content", [b"", bytes(PAGE), database()[: 2 * PAGE], database(b"x" * PAGE)])
def test_a_file_that_is_no_database_is_rejected(content: bytes) -> None:
    with pytest.raises(DamagedError):
        read_contents(io.BytesIO(content))
    scan = RevisionScan(floor=1)
    with pytest.raises(DamagedError):  # noqa: PT012 - either may raise it
        scan.feed(content)
        scan.revision()


@pytest.mark.parametrize(
    "pages",
    [
        (leaf(2, [POINTER]), branch(3, [3])),
        (branch(2, [3, 3]), branch(3, [2, 2])),
        (struct.pack("<QHHI", 2, 2, 1, 2**32 - 1),),
        (leaf(2, [(BUCKET, b"key", root_of(2**64 - 1))]),),
        (header(2, 2, 200) + struct.pack("<IIII", 0, 0, 1, 2**31) * 200,),
    ],
    ids=["loop of keys", "loop of buckets", "endless page", "page beyond the file", "overlapping values"],
)
def test_pages_that_would_be_read_without_end_are_rejected(pages):
    with pytest.raises(DamagedError):
        read_contents(io.BytesIO(database(*pages)))


def test_a_loop_of_pages_in_a_stream_is_rejected():
    scan = RevisionScan(0)
    scan.feed(database(leaf(2, [POINTER]), branch(3, [3])))
    with pytest.raises(DamagedError, match="form a loop"):
        scan.revision()
