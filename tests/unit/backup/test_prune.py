"""What can't be read is neither pruned nor in the way."""

from dataclasses import replace

import pytest

from etcd_backup.catalog.retention import Policy
from etcd_backup.commands.prune import delete, prune
from etcd_backup.errors import ArchivedError, RefusedError, RejectedError, StoreError
from tests.unit.backup.memory_store import MemoryStore


@pytest.mark.parametrize("file", ["manifest.json", "restore-test.json"])
def test_a_backup_that_cannot_be_read_stays_whole_and_others_are_pruned(file):
    store = MemoryStore()
    unreadable, old, _ = store.add(1, verified=True), store.add(2), store.add(3)
    store.errors[f"{unreadable}/{file}"] = ArchivedError("archived")
    before = set(store.objects)
    for _ in range(3):
        pruned = prune(store, "shop/orders", Policy(last=1), dry_run=False)
        store.wait(2)
    assert set(store.objects) == {key for key in before if not key.startswith(old)}
    assert pruned.warnings == (f"{unreadable} stays, because it can't be read: archived",)


@pytest.mark.parametrize("file", ["manifest.json", "restore-test.json"])
def test_nothing_expires_while_a_backup_after_the_newest_verified_one_cannot_be_read(file):
    store = MemoryStore()
    old, _, unreadable, _ = store.add(1), store.add(2, verified=True), store.add(3, verified=True), store.add(4)
    store.errors[f"{unreadable}/{file}"] = RejectedError("denied")
    pruned = prune(store, "shop/orders", Policy(last=1), dry_run=False)
    assert pruned.expired == ()
    assert f"all backups stay until {unreadable} can be read, or a newer one is verified" in pruned.warnings
    store.add(5, verified=True)
    assert old in map(str, prune(store, "shop/orders", Policy(last=1), dry_run=False).expired)


def test_prune_fails_if_the_store_returns_no_manifest():
    store = MemoryStore()
    store.errors = {f"{store.add(day)}/manifest.json": RejectedError("denied") for day in (1, 2)}
    with pytest.raises(StoreError, match="denied"):
        prune(store, "shop/orders", Policy(last=1), dry_run=False)


def test_data_stays_if_its_manifest_is_neither_listed_nor_readable():
    store = MemoryStore()
    key, _ = f"{store.add(1)}/manifest.json", store.add(2)
    whole, store.errors[key] = store.list(), StoreError("no answer")
    store.list = lambda _: replace(whole, objects=tuple(each for each in whole.objects if each.key != key))
    assert prune(store, "shop/orders", Policy(last=1), dry_run=False).leftovers == ()


def test_a_backup_that_cannot_be_read_is_only_deleted_if_it_is_not_the_newest_verified_one():
    store = MemoryStore()
    path = store.add(1, verified=True)
    store.errors[f"{path}/manifest.json"] = ArchivedError("archived")
    with pytest.raises(RefusedError, match="may be the newest backup that was restored"):
        delete(store, path, force=False)
    newer = store.add(2, verified=True)
    delete(store, path, force=False)
    assert {key.rpartition("/")[0] for key in store.objects} == {newer}
