"""Snapshots of other tools: compressed, without a hash, or something else."""

import bz2
import gzip
import hashlib
import io
import lzma
import struct
import tarfile
import zipfile

import pytest

from etcd_backup.codecs import zstd
from etcd_backup.commands import snapshot_file
from etcd_backup.commands.snapshot_file import SnapshotFile
from etcd_backup.errors import DamagedError
from tests.unit.backup.memory_store import MemoryStore
from tests.unit.backup.test_bbolt import BUCKET, PAGE, VALUE, inline, leaf, revision


def meta_page(number, *, root, transaction, pages=4):
    fields = struct.pack("<IIIIQQQQQ", 0xED0CDAED, 2, PAGE, 0, root, 0, 0, pages, transaction)
    checksum = 0xCBF29CE484222325
    for byte in fields:
        checksum = (checksum ^ byte) * 0x100000001B3 % 2**64
    return struct.pack("<QHHI", number, 4, 0, 0) + fields + struct.pack("<Q", checksum)


def database(*metas):
    """Return a database whose page 2 has revision 7, and page 3 revision 8."""
    roots = (leaf(n, [(BUCKET, b"key", inline([(VALUE, revision(n + 5), b"value")]))]) for n in (2, 3))
    return b"".join(page.ljust(PAGE, b"\0") for page in (*metas, *roots))


def hashed(content):
    return content + hashlib.sha256(content).digest()


def zipped(*contents, names=("snapshot", "other"), method=zipfile.ZIP_DEFLATED):
    file = io.BytesIO()
    with zipfile.ZipFile(file, "w", method) as archive:
        for name, content in zip(names, contents, strict=False):
            archive.writestr(name, content)
    return file.getvalue()


def tarred(content):
    file, entry = io.BytesIO(), tarfile.TarInfo("snapshot.db")
    entry.size = len(content)
    with tarfile.open(fileobj=file, mode="w:gz") as archive:
        archive.addfile(entry, io.BytesIO(content))
    return file.getvalue()


SNAPSHOT = hashed(database(meta_page(0, root=3, transaction=9), meta_page(1, root=3, transaction=8)))
MEMBER = database(meta_page(0, root=2, transaction=8), meta_page(1, root=3, transaction=9)) + bytes(4 * PAGE)
FORMATS = {
    "plain": bytes,
    "gzip": gzip.compress,
    "gzip in two members": lambda content: gzip.compress(content[:99]) + gzip.compress(content[99:]),
    "zstd": zstd.compress,
    "zstd in two frames": lambda content: zstd.compress(content[:99]) + zstd.compress(content[99:]),
    "zip": zipped,
    "zip without compression": lambda content: zipped(content, method=zipfile.ZIP_STORED),
    "zip of macOS": lambda content: zipped(b"", content, b"x", names=("a/", "a/db", "__MACOSX/a/._db")),
}
each_format = pytest.mark.parametrize("pack", FORMATS.values(), ids=FORMATS)


def stored(content):
    store = MemoryStore()
    store.put("imports/file", content)
    return SnapshotFile(store, store.stat("imports/file"))


def fetch(content, folder, *, skip=False):
    return stored(content).fetch(folder / "out", skip_hash_check=skip, timeout=60, progress=lambda *_: None)


@each_format
def test_a_snapshot_is_described_and_fetched(pack, tmp_path):
    assert stored(pack(SNAPSHOT)).to_json()["manifest"]["snapshot"] == {"sizeBytes": len(SNAPSHOT), "revision": 8}
    assert fetch(pack(SNAPSHOT), tmp_path).revision == 8
    assert (tmp_path / "out").read_bytes() == SNAPSHOT


@each_format
def test_the_database_of_a_member_needs_consent_and_gets_a_hash(pack, tmp_path):
    assert stored(pack(MEMBER)).to_json()["manifest"]["snapshot"]["revision"] == 8
    with pytest.raises(DamagedError, match="add --skip-hash-check") as caught:
        fetch(pack(MEMBER), tmp_path)
    assert (caught.value.code, list(tmp_path.iterdir())) == ("NoHash", [])
    assert fetch(pack(MEMBER), tmp_path, skip=True).revision == 8
    assert (tmp_path / "out").read_bytes() == hashed(MEMBER)


@each_format
@pytest.mark.parametrize(
    ("content", "words"),
    [
        (SNAPSHOT[: 3 * PAGE], "cut off after"),
        (SNAPSHOT[:-1], "cut off or has extra bytes"),
        (SNAPSHOT.replace(b"value", b"other"), "doesn't match the hash"),
        (MEMBER[: 3 * PAGE] + bytes(PAGE), "page 3 is missing"),
        (b"", "it is empty"),
        (b"x" * 99_999, "does not begin like an etcd database"),
    ],
    ids=range(6),
)
def test_consent_does_not_accept_damage(pack, content, words, tmp_path):
    with pytest.raises(DamagedError, match=f"^imports/file .*{words}"):
        fetch(pack(content), tmp_path, skip=True)
    assert list(tmp_path.iterdir()) == []


@pytest.mark.parametrize(
    ("content", "words"),
    [
        *((pack(SNAPSHOT)[:-9], "can't be unpacked") for pack in (gzip.compress, zstd.compress, zipped)),
        (zipped(SNAPSHOT, SNAPSHOT), "has 2 files"),
        (zipped(), "has 0 files"),
        (zipped(SNAPSHOT, method=zipfile.ZIP_BZIP2), "isn't compressed with deflate"),
        (tarred(SNAPSHOT), "is a tar archive"),
        (lzma.compress(SNAPSHOT), "compressed with xz"),
        (bz2.compress(SNAPSHOT), "compressed with bzip2"),
        (gzip.compress(gzip.compress(SNAPSHOT)), "compressed twice"),
        (gzip.compress(meta_page(0, root=3, transaction=9, pages=2**40)), "larger than 128 GiB"),
    ],
    ids=range(11),
)
def test_the_error_says_what_the_file_is(content, words, tmp_path):
    for command in (stored(content).to_json, lambda: fetch(content, tmp_path)):
        with pytest.raises(DamagedError, match=words):
            command()


def test_unpacking_stops_soon_after_the_last_page(tmp_path, monkeypatch):
    monkeypatch.setattr(snapshot_file, "_UNUSED", 2**20)
    with pytest.raises(DamagedError, match="continues for more than 1 MiB"):
        fetch(gzip.compress(MEMBER + bytes(3 * 2**20)), tmp_path, skip=True)
