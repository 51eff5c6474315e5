"""Which backup is chosen for a path."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest

from etcd_backup.catalog.listing import Backup, choose
from etcd_backup.errors import DamagedError, NotFoundError, RefusedError
from tests.unit.backup.backups import backup

NEW, OLD = backup("20261217-060000"), backup("20261216-060000")


def test_the_path_of_a_cluster_means_its_newest_backup() -> None:
    assert choose([NEW, OLD], "shop/orders") is NEW


def test_a_full_path_means_that_backup_even_if_it_is_damaged() -> None:
    damaged = backup("20261215-060000", problem="cut off")
    assert choose([NEW, damaged], str(damaged.path)) is damaged


@pytest.mark.parametrize("bad", [backup("20261218-060000", "failed"), backup("20261218-060000", problem="cut off")])
def test_a_backup_that_cannot_be_restored_is_skipped(bad: Backup) -> None:
    assert choose([bad, NEW, OLD], "shop/orders") == replace(NEW, skipped=(str(bad.path),))


def test_an_error_says_that_there_is_no_backup() -> None:
    with pytest.raises(NotFoundError, match="there is no backup at shop/orders"):
        choose([], "shop/orders")


def test_an_error_says_that_no_backup_can_be_restored() -> None:
    with pytest.raises(DamagedError, match="none of its 2 backups can be restored"):
        choose([backup("a", problem="cut off"), backup("b", "failed")], "shop/orders")


def test_a_path_that_matches_several_clusters_is_rejected() -> None:
    with pytest.raises(RefusedError, match="name one of shop/orders, shop/users"):
        choose([NEW, backup("20261216-060000", cluster="shop/users")], "shop")


def test_a_new_cluster_with_the_same_name_does_not_hide_the_earlier_backups() -> None:
    recreated = backup("20261218-060000", uid="b2")
    with pytest.raises(RefusedError, match="name one of shop/orders/a1, shop/orders/b2"):
        choose([recreated, NEW], "shop/orders")


def test_a_cluster_that_started_over_does_not_hide_its_earlier_backups() -> None:
    emptied = backup("20261218-060000", revision=3)
    with pytest.raises(RefusedError, match=r"started over .* \(revision 42\) and .* \(revision 3\)"):
        choose([emptied, NEW, OLD], "shop/orders")


def test_a_restored_cluster_continues_the_earlier_backups() -> None:
    restored = backup("20261218-060000", revision=3, restored_from=str(OLD.path))
    assert choose([restored, NEW, OLD], "shop/orders") is restored


def test_two_backups_at_the_same_time_do_not_count_as_starting_over() -> None:
    slower = backup("20261217-060001", revision=41, seconds=60)
    assert choose([slower, NEW], "shop/orders") is slower


def test_a_cluster_that_was_restored_twice_continues_the_first_backups() -> None:
    second = backup("20261218-060000", uid="b2", restored_from="shop/orders/a1/20261217-060000")
    third = backup("20261219-060000", uid="c3", restored_from="shop/orders/b2/20261218-060000")
    assert choose([third, second, NEW], "shop/orders") is third


def test_clusters_that_took_backups_at_the_same_time_are_ambiguous() -> None:
    """A copy of the cluster elsewhere may have started from a backup and taken the newest one since."""
    copy = (backup(name, uid="b2", restored_from=str(OLD.path)) for name in ("20261218-060000", "20261216-120000"))
    with pytest.raises(RefusedError, match="ran at the same time: name one of shop/orders/a1, shop/orders/b2"):
        choose(sorted((*copy, NEW, OLD), key=lambda each: each.path.name, reverse=True), "shop/orders")


@pytest.mark.parametrize("lineage", [{"replaces": ("a1",)}, {"restored_from": "shop/orders/a1/20261217-060000"}])
def test_a_cluster_that_replaces_another_continues_its_backups(lineage: dict[str, Any]) -> None:
    replacement = backup("20261218-060000", uid="b2", **lineage)
    assert choose([replacement, NEW], "shop/orders") is replacement
