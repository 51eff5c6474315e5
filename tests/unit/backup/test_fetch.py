"""A download is limited by its manifest, and a test repeats one that was damaged."""

import hashlib

import pytest

from etcd_backup.codecs import zstd
from etcd_backup.commands.fetch import fetch, fetch_for_test
from etcd_backup.errors import DamagedError
from etcd_backup.formats.manifest import DataObject, Snapshot
from tests.unit.backup.backups import manifest
from tests.unit.backup.memory_store import MemoryStore
from tests.unit.backup.test_snapshot_file import SNAPSHOT


def saved(content):
    """Return a store with `content` as the data of a backup of SNAPSHOT, and its manifest."""
    data, store = zstd.compress(content), MemoryStore()
    snapshot = Snapshot(len(SNAPSHOT), hashlib.sha256(SNAPSHOT).hexdigest(), 8)
    described = manifest(snapshot=snapshot, data=DataObject("snapshot-0a.db.zst", len(data), "da"))
    store.put(described.path.key(described.data.file), data)
    return store, described


def test_no_more_is_unpacked_than_was_saved(tmp_path):
    with pytest.raises(DamagedError, match="larger than the 16416 bytes that were saved"):
        fetch(*saved(bytes(2**24)), tmp_path / "out", (), timeout=60, progress=lambda *_: None)


def test_one_damaged_download_does_not_fail_a_test(tmp_path):
    store, described = saved(SNAPSHOT)
    data = store.get(described.path.key(described.data.file))
    answers = iter([bytes(len(data)), data])
    store.get = lambda _: next(answers)
    assert fetch_for_test(store, described, tmp_path / "out", (), timeout=60, progress=lambda *_: None).revision == 8
