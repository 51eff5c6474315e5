"""After each backup, the agent checks whether a restore would find it, and what has happened to the others."""

import json
from datetime import timedelta

import pytest

from etcd_backup.catalog.listing import find
from etcd_backup.cli.short_audit import LARGEST, short_audit
from etcd_backup.commands.audit import audit
from etcd_backup.errors import ArchivedError, StoreError
from etcd_backup.formats.manifest import RestoreTest, encode
from etcd_operator.agent_api.name_set import may_have
from etcd_operator.agent_api.reports import Audit
from tests.unit.backup.backups import manifest
from tests.unit.backup.memory_store import MemoryStore


@pytest.fixture
def store():
    return MemoryStore()


def taken(day, uid="a1", **changes):
    return manifest(f"202612{day:02}-000000", uid=uid, **changes)


def add(store, described, *, tested=True):
    files = {"manifest.json": encode(described), described.data.file: bytes(described.data.size)}
    if tested:
        files["restore-test.json"] = encode(
            RestoreTest("da", passed=True, message="", tested=described.created, keys=5)
        )
    store.objects |= {described.path.key(name): (content, described.created) for name, content in files.items()}
    return described


def default(store):
    return find(store, "shop/orders")[0].path


def test_nothing_is_reported_of_intact_backups(store):
    tested, new = add(store, taken(1)), add(store, taken(2), tested=False)
    found = audit(store, new.path)
    assert (found.problem, found.earlier, found.lost, found.other_keys) == ("", (), (), 0)
    assert found.verified == tested.created


def test_earlier_clusters_are_described_until_they_are_replaced(store):
    add(store, taken(1))
    add(store, taken(2, revision=50), tested=False)
    found = audit(store, add(store, taken(3, "b2", revision=1)).path).to_json()
    assert "several clusters" in found["problem"]
    assert found["earlier"] == [
        {"clusterUID": "a1", "name": "20261202-000000", "createdAt": "2026-12-02T00:00:00Z", "revision": 50, "keys": 5}
    ]
    found = audit(store, add(store, taken(4, "b2", revision=1, replaces=("a1",))).path)
    assert (found.problem, found.earlier) == ("", ())


def test_a_cluster_that_ran_at_the_same_time_can_be_replaced_once_it_has_stopped(store):
    source = add(store, taken(1))
    add(store, taken(3))
    for day in (2, 4):
        copy = add(store, taken(day, "b2", restored_from=str(source.path)))
    assert len(audit(store, copy.path).earlier) == 1
    new = add(store, taken(5, "b2", restored_from=str(source.path), replaces=("a1",)))
    assert default(store) == new.path


def test_a_cluster_that_started_over_is_reported(store):
    add(store, taken(1))
    assert "started over" in audit(store, add(store, taken(2, revision=1)).path).problem


ACCIDENTS = {
    "is missing": lambda store, data, _: store.delete(data),
    "instead of 2000": lambda store, data, _: store.put(data, b"cut"),
    "written again": lambda store, data, _: store.put(data, b"x" * 2000),
    "in the archive": lambda store, data, _: store.errors.update({data: ArchivedError("in the archive")}),
    "not valid JSON": lambda store, _, described: store.put(described, b"{"),
    "archived too": lambda store, _, described: store.errors.update({described: ArchivedError("archived too")}),
}


@pytest.mark.parametrize("words", ACCIDENTS)
def test_what_happens_to_a_backup_after_its_test_is_found(store, words):
    old, new = add(store, taken(1)), add(store, taken(2), tested=False)
    ACCIDENTS[words](store, old.path.key(old.data.file), old.path.key("manifest.json"))
    found = audit(store, new.path)
    assert (found.verified, found.problem) == (None, "")
    assert [each.startswith(old.path.name) and words in each for each in found.lost] == [True]
    assert audit(store, old.path).problem


FILES = ("manifest.json", "restore-test.json", taken(1).data.file)


@pytest.mark.parametrize("file", FILES)
@pytest.mark.parametrize("new_is_tested", [True, False])
def test_no_answer_for_the_newest_or_the_newest_tested_backup_fails_the_audit(store, file, new_is_tested):
    add(store, taken(1))
    tested, new = add(store, taken(2)), add(store, taken(3), tested=new_is_tested)
    for doubtful in [new] if new_is_tested else [tested] if file == "restore-test.json" else [tested, new]:
        store.errors = {doubtful.path.key(file): StoreError("no answer")}
        with pytest.raises(StoreError):
            audit(store, new.path)


@pytest.mark.parametrize("file", FILES)
def test_no_answer_for_an_old_backup_affects_that_one(store, file):
    old, new = add(store, taken(1)), add(store, taken(2))
    store.errors[old.path.key(file)] = StoreError("no answer")
    found = audit(store, new.path)
    assert (found.lost, found.verified) == ((f"{old.path.name}: no answer",), new.created)
    if file == "manifest.json":  # a restore refuses, because it may show that the cluster started over
        assert f"{old.path} can't be read" in found.problem
    else:
        assert (found.problem, default(store)) == ("", new.path)


def test_no_answer_for_many_backups_fails_the_audit_without_any_test(store):
    *old, new = (add(store, taken(day), tested=False) for day in range(1, 10))
    store.errors = {each.path.key(each.data.file): StoreError("no answer") for each in old}
    with pytest.raises(StoreError):
        audit(store, new.path)
    store.errors.popitem()
    assert len(audit(store, new.path).lost) == 7


@pytest.mark.parametrize(
    ("recipients", "is_tested", "others"),
    [
        (("ssh-ed25519 A new comment",), True, 0),
        (("ssh-ed25519 A", "age1b"), False, 0),
        (("age1b",), False, 1),
        ((), False, 1),
    ],
)
def test_a_test_counts_only_for_its_recipients(store, recipients, is_tested, others):
    add(store, taken(1, recipients=("ssh-ed25519 A",)))
    found = audit(store, add(store, taken(2, recipients=recipients), tested=False).path)
    assert (found.verified is not None, found.other_keys) == (is_tested, others)


@pytest.mark.parametrize("kept", [300, 10_000])
def test_the_longest_report_fits_into_a_termination_message(store, kept):
    for number in range(20):
        created = taken(1).created + timedelta(hours=number)
        new = add(store, manifest("n" * 128, uid=f"{number:036}", created=created, revision=2**53))
    found = {**audit(store, new.path).to_json(), "lost": ["x" * 2000] * 50, "lostCount": 50}
    names = [f"orders-{number}" for number in range(kept)]
    line = short_audit(
        {"audit": found, "kept": names, "expired": ["a/b/old"], "deleted": [], "warnings": ["w" * 900] * 9}
    )
    assert len(line.encode()) <= LARGEST
    report = Audit.parse(json.loads(line))
    assert (report.earlier_count, report.lost_count, report.earlier[0].uid) == (19, 50, f"{18:036}")
    assert report.warnings
    if kept < 1000:
        assert may_have(report.unneeded, "old")
        assert all(may_have(json.loads(line)["kept"], name) for name in names)
