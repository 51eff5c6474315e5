"""The rows of a folded snapshot. tests/integration/backup/test_stream_exactness.py lets etcd read them."""

import pytest

from etcd_backup.catalog.targets import Resolved
from etcd_backup.commands.fold import UNKNOWN_LEASE, Fold
from etcd_backup.errors import DamagedError
from etcd_backup.formats.bbolt_writer import write_snapshot
from etcd_backup.formats.segment import LEASE, LIVE, frame
from etcd_backup.formats.snapshot import HashCheck
from etcd_operator.etcd.pages import Database, revision_of
from etcd_operator.etcd.rpc_pb2 import Event, KeyValue, Lease
from tests.unit.backup.backups import manifest
from tests.unit.backup.streams import Stream, put, response

BASE = [put(2, b"a", version=1), put(3, b"b", version=1), put(4, b"c", version=1)]


def delete(revision, key):
    return Event(type=Event.DELETE, kv=KeyValue(key=key, mod_revision=revision))


def fold(folder, events, *more, later=()):
    """Return the revision and key of each row, and the leases."""
    stream, last = Stream(), events[-1].kv.mod_revision
    for event in events:
        stream.add(event.kv.mod_revision, event.kv.mod_revision, [frame(LIVE, 1, response(event)), *more])
    rows = [(each.kv.mod_revision.to_bytes(8) + b"_" + bytes(8), each.kv.SerializeToString()) for each in BASE]
    leases = [((1).to_bytes(8), Lease(ID=1, TTL=100).SerializeToString())]
    with (folder / "base").open("w+b") as file:
        write_snapshot(file, {b"key": rows, b"meta": [], b"lease": leases})
    segments = tuple(stream.segments)
    stream.add(last + 1, last, later)
    resolved = Resolved(manifest(revision=4), last, 0, segments=segments, later=tuple(stream.segments[-1:]))
    assert Fold(stream.store, resolved, ()).write(folder / "base", folder / "result").revision == last
    with (folder / "result").open("rb") as file:
        database = Database(file)
        keys = [(revision_of(row), KeyValue.FromString(value).key) for row, value in database.rows()]
        return keys, {each.ID: each.TTL for each in (Lease.FromString(value) for _, value in database.rows(b"lease"))}


def test_only_live_rows_and_those_of_the_target_stay(tmp_path):
    events = [
        put(5, b"a", version=2),
        delete(6, b"b"),
        put(7, b"brief", version=1),
        put(8, b"a", version=3),
        delete(9, b"brief"),
    ]
    assert fold(tmp_path, events)[0] == [(4, b"c"), (8, b"a"), (9, b"brief")]


def test_each_key_with_a_lease_will_expire(tmp_path):
    events = [put(4 + lease, b"key%d" % lease, version=1, lease=lease) for lease in (1, 2, 3)]
    known = frame(LEASE, 1, Lease(ID=2, TTL=500).SerializeToString())
    assert fold(tmp_path, events, known)[1] == {1: 100, 2: 500, 3: UNKNOWN_LEASE}
    assert fold(tmp_path, events, later=[known])[1] == {1: 100, 2: 500, 3: UNKNOWN_LEASE}


def test_a_base_of_another_history_is_refused(tmp_path):
    with pytest.raises(DamagedError, match="different data at revision 4"):
        fold(tmp_path, [put(4, b"c", b"other", version=1), put(5)])
    assert not (tmp_path / "result").exists()
    assert fold(tmp_path, [BASE[-1], put(5)])[0][-1] == (5, b"key")


@pytest.mark.parametrize("count", [0, 1, 121, 5000])
def test_a_written_file_has_all_rows_and_its_hash(tmp_path, count):
    rows = [(number.to_bytes(17), bytes(40_000 if number < 121 else number % 50)) for number in range(count)]
    with (tmp_path / "file").open("w+b") as file:
        write_snapshot(file, {b"key": rows})
        Database(file).check_pages()
        assert list(Database(file).rows()) == rows
    check = HashCheck()
    check.feed((tmp_path / "file").read_bytes())
    assert check.finish()
