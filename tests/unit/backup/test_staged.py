"""Reading the restored data: an etcd that was killed says nothing about the backup."""

from __future__ import annotations

from types import SimpleNamespace
from typing import TYPE_CHECKING

import pytest

from etcd_backup.commands import staged
from etcd_backup.errors import DamagedError, InputError, LocalError
from etcd_backup.etcd.restored_etcd import write_certificate
from tests.unit.backup.backups import manifest

if TYPE_CHECKING:
    from pathlib import Path


@pytest.mark.parametrize(("failures", "passed"), [(0, True), (1, True), (2, True), (3, False)])
def test_a_backup_fails_its_test_only_if_etcd_repeatedly_fails_to_read_it(
    failures: int,
    passed: bool,  # noqa: FBT001
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    left = [DamagedError("etcd can't read the restored data: connection refused")] * failures

    def read_all(*_: object, within: float) -> int:
        assert within > 0
        if left:
            raise left.pop()
        return 7

    write_certificate(tmp_path)
    monkeypatch.setattr(staged, "await_etcd", lambda *_: SimpleNamespace(version="3.6.18"))
    monkeypatch.setattr(staged, "read_all", read_all)
    test = staged.check(manifest(), tmp_path, timeout=60)
    assert (test.passed, test.keys) == (passed, 7 if passed else 0)


def test_a_backup_is_not_judged_if_etcd_does_not_come_back(tmp_path: Path) -> None:
    write_certificate(tmp_path)
    with pytest.raises(LocalError, match="etcd didn't serve"):
        staged.check(manifest(), tmp_path, timeout=0.1)


def test_a_backup_is_not_judged_by_the_folder_of_another_one(tmp_path):
    with pytest.raises(InputError, match="wasn't prepared for"):
        staged.check(manifest(), tmp_path, timeout=0.1)
    write_certificate(tmp_path)
    (tmp_path / staged.PREPARED).write_text("another hash")
    with pytest.raises(InputError, match="wasn't prepared for"):
        staged.check(manifest(), tmp_path, timeout=0.1)
