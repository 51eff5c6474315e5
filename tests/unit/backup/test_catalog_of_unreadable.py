"""A manifest that is damaged, archived or unreadable affects only its own backup."""

import pytest

from etcd_backup.catalog.listing import find, read_catalog
from etcd_backup.errors import ArchivedError, RejectedError, StoreError
from tests.unit.backup.memory_store import MemoryStore

ERRORS = [ArchivedError("archived"), RejectedError("denied"), StoreError("no answer")]


@pytest.mark.parametrize("error", ERRORS[:2], ids=str)
def test_an_older_manifest_that_cannot_be_read_leaves_the_others_usable(error):
    store = MemoryStore()
    old, new = store.add(1), store.add(2)
    store.errors[f"{old}/manifest.json"] = error
    chosen, backups = find(store, "shop/orders")
    assert (str(chosen.path), chosen.skipped) == (new, ())
    assert [backup.state for backup in backups] == ["Untested", "Unreadable"]


@pytest.mark.parametrize("error", ERRORS[1:], ids=str)
def test_a_newer_backup_is_not_skipped_because_the_store_fails(error):
    store = MemoryStore()
    old, new = store.add(1), store.add(2)
    store.errors[f"{new}/manifest.json"] = error
    with pytest.raises(StoreError, match=f"{new} can't be read, which may be newer than {old}"):
        find(store, "shop/orders")
    assert find(store, old)[0].state == "Untested"


def test_newer_backups_that_are_archived_or_damaged_are_reported_as_skipped():
    store = MemoryStore()
    old, archived, damaged = store.add(1), store.add(2), store.add(3)
    store.errors[f"{archived}/manifest.json"] = ArchivedError("archived")
    store.put(f"{damaged}/manifest.json", b"[" * 100_000)
    chosen = find(store, "shop/orders")[0]
    assert (str(chosen.path), chosen.skipped) == (old, (archived, damaged))


@pytest.mark.parametrize("error", ERRORS, ids=str)
def test_a_cluster_whose_only_backup_cannot_be_read_is_neither_missing_nor_damaged(error):
    store = MemoryStore()
    store.errors[f"{store.add(1)}/manifest.json"] = error
    with pytest.raises(StoreError):
        find(store, "shop/orders")


def test_an_older_manifest_without_an_answer_may_show_that_the_cluster_started_over():
    store = MemoryStore()
    old, new = store.add(1), store.add(2)
    store.errors[f"{old}/manifest.json"] = StoreError("no answer")
    with pytest.raises(StoreError, match=f"{old} can't be read, which may have other data than {new}"):
        find(store, "shop/orders")
    assert find(store, new)[0].state == "Untested"


@pytest.mark.parametrize("error", ERRORS, ids=str)
def test_a_backup_whose_restore_test_cannot_be_read_is_not_chosen_as_untested(error):
    store = MemoryStore()
    store.add(1, verified=True)
    store.errors[f"{store.add(2, verified=True)}/restore-test.json"] = error
    with pytest.raises(StoreError, match="which may have failed"):
        find(store, "shop/orders")


def test_many_archived_backups_are_listed_but_many_missing_answers_are_a_failure_of_the_store():
    store = MemoryStore()
    keys = [f"{store.add(day)}/manifest.json" for day in range(1, 11)]
    store.errors = dict.fromkeys(keys, ArchivedError("archived"))
    assert len(read_catalog(store)[0]) == 10
    store.errors = dict.fromkeys(keys, StoreError("no answer"))
    with pytest.raises(StoreError, match="no answer"):
        read_catalog(store)
