"""The errors of the commands that work on a data directory."""

import errno
import json
from pathlib import Path

import pytest
from click.testing import CliRunner

from etcd_backup.cli import app
from etcd_backup.etcd.restored_etcd import write_certificate
from tests.unit.backup.test_wal import encoded, entries, snapshot


def run(*arguments):
    return json.loads(CliRunner().invoke(app, [*map(str, arguments), "-o", "json"], catch_exceptions=False).stdout)


def reason(*arguments):
    return run(*arguments)["error"]["reason"]


def volume(folder, records):
    """Create a data directory with a log and no database."""
    log = folder / "volume/member/wal" / f"{0:016x}-{0:016x}.wal"
    log.parent.mkdir(parents=True)
    log.write_bytes(encoded(records)[0][0])
    return folder / "volume"


def test_only_a_folder_that_can_be_read_has_no_log(tmp_path):
    assert reason("inspect", tmp_path) == reason("inspect", tmp_path / "data") == "NotFound"
    assert reason("inspect", tmp_path / "not-mounted/data") == "LocalFailure"
    (tmp_path / "member").touch()
    assert reason("inspect", tmp_path) == "LocalFailure"


@pytest.mark.parametrize("number", [errno.EIO, errno.EACCES])
def test_a_failed_read_is_not_damage(tmp_path, monkeypatch, number):
    def fail(_path):
        raise OSError(number, "no")

    data = volume(tmp_path, entries(1, 1, 3))
    monkeypatch.setattr(Path, "read_bytes", fail)
    assert reason("inspect", data) == "LocalFailure"


def test_a_log_with_all_entries_needs_no_database(tmp_path):
    report = run("inspect", volume(tmp_path, entries(2, 1, 3)))
    assert (report["term"], report["index"], report["revision"], report["databaseBytes"]) == (2, 3, 1, 0)


def test_a_log_with_a_snapshot_needs_a_database(tmp_path):
    assert reason("inspect", volume(tmp_path, [*entries(2, 1, 3), snapshot(2, 2)])) == "Damaged"


def test_a_copy_replaces_an_earlier_one(tmp_path):
    data, left = volume(tmp_path, entries(2, 1, 3)), tmp_path / "data/member/wal/left.wal"
    left.parent.mkdir(parents=True)
    left.touch()
    assert run("copy-volume", data, tmp_path, "--at-least=1/9")["index"] == 3
    assert not left.exists()


def test_a_copy_never_changes_its_source(tmp_path):
    data = volume(tmp_path, entries(2, 1, 3)).rename(tmp_path / "data")
    before = list(tmp_path.rglob("*"))
    assert reason("copy-volume", data, tmp_path) == reason("copy-volume", data, data / "member") == "InvalidInput"
    assert list(tmp_path.rglob("*")) == before


@pytest.mark.parametrize("option", ["--at-least=7", "--at-least=-1/2", "--cluster-id=orders", "--cluster-id="])
def test_invalid_options_are_rejected(tmp_path, option):
    assert reason("copy-volume", volume(tmp_path, entries(2, 1, 3)), tmp_path, option) == "InvalidInput"


def test_a_log_without_entries_is_not_copied(tmp_path):
    assert reason("copy-volume", volume(tmp_path, []), tmp_path) == "Refused"


def test_without_an_etcd_no_snapshot_is_written(tmp_path):
    assert reason("save-copy", tmp_path, tmp_path / "snapshot.db") == "InvalidInput"
    write_certificate(tmp_path)
    assert reason("save-copy", tmp_path, tmp_path / "snapshot.db", "--timeout=1s") == "LocalFailure"
    assert not list(tmp_path.glob("*snapshot*"))
