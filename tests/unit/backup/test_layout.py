"""Paths of backups, and keys of their objects."""

from __future__ import annotations

import pytest

from etcd_backup.errors import InputError
from etcd_backup.formats.layout import BackupPath, checked_path, checked_segment, snapshot_file, split_key

ORDERS = BackupPath("shop/orders", "a1", "daily")


@pytest.mark.parametrize(
    ("key", "expected"),
    [
        ("shop/orders/a1/daily/manifest.json", (ORDERS, "manifest.json")),
        ("shop/orders/a1/daily/restore-test.json", (ORDERS, "restore-test.json")),
        ("shop/orders/a1/daily/snapshot-0aff.db.zst", (ORDERS, "snapshot-0aff.db.zst")),
        ("shop/orders/a1/daily/snapshot-0aff.db.zst.age", (ORDERS, "snapshot-0aff.db.zst.age")),
        ("orders/a1/daily/manifest.json", (BackupPath("orders", "a1", "daily"), "manifest.json")),
        ("a1/daily/manifest.json", None),
        ("manifest.json", None),
        ("shop/orders/a1/daily/notes.txt", None),
        ("shop/orders/a1/daily/snapshot-0aff.db", None),
        ("shop//a1/daily/manifest.json", None),
        ("shop/../a1/daily/manifest.json", None),
        ("shop/orders/a1/daily/", None),
    ],
)
def test_a_key_is_split_into_backup_and_file_unless_it_belongs_to_no_backup(
    key: str, expected: tuple[BackupPath, str] | None
) -> None:
    assert split_key(key) == expected


@pytest.mark.parametrize("encrypted", [True, False])
def test_a_data_object_is_recognized_by_its_name(*, encrypted: bool) -> None:
    file = snapshot_file("0aff", encrypted=encrypted)
    assert split_key(ORDERS.key(file)) == (ORDERS, file)


@pytest.mark.parametrize("text", ["", "/", "a/", "a//b", "..", "a/../b", "a b", "ä", "-a", "a\n", "a" * 254])
def test_an_invalid_path_is_rejected(text: str) -> None:
    with pytest.raises(InputError, match="--name"):
        checked_path(text, what="--name")


def test_a_path_segment_with_a_slash_is_rejected() -> None:
    with pytest.raises(InputError, match="can't contain '/'"):
        checked_segment("a/b", what="--name")
