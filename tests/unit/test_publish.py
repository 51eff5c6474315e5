"""A restored data directory becomes that of a member in one step, and never replaces existing data."""

from __future__ import annotations

import json
import struct
from typing import TYPE_CHECKING

import pytest

from etcd_operator.startcheck.publish import main, publish

if TYPE_CHECKING:
    from pathlib import Path

MEMBER = "orders-x7k2p"
WAL = "wal/0000000000000000-0000000000000000.wal"


def restored(data: Path, name: str = "restore-1", *, database: bytes = b"data") -> Path:
    """Create what etcdutl leaves."""
    member = data / name / "member"
    for file, content in (("snap/db", database), (WAL, b"log")):
        (member / file).parent.mkdir(parents=True, exist_ok=True)
        (member / file).write_bytes(content)
    return data / name


def test_the_data_is_moved_with_the_links_that_start_etcd(tmp_path: Path, etcd: Path) -> None:
    published = publish(MEMBER, tmp_path, restored(tmp_path), etcd=etcd)
    home = tmp_path / "member"
    assert published == {"databaseBytes": 4, "earlier": False, "used": False}
    assert (home / "snap/db").read_bytes() == b"data"
    assert (home / f"start-{MEMBER}").readlink() == etcd
    assert (home / "owner").readlink().name == MEMBER
    assert [path.name for path in tmp_path.iterdir()] == ["member"]


def test_data_of_an_earlier_pod_stays_and_unfinished_directories_are_deleted(tmp_path: Path, etcd: Path) -> None:
    publish(MEMBER, tmp_path, restored(tmp_path), etcd=etcd)
    (tmp_path / "restore-killed" / "member").mkdir(parents=True)
    published = publish(MEMBER, tmp_path, restored(tmp_path, "restore-2", database=b"other"), etcd=etcd)
    assert published["earlier"] is True
    assert published["used"] is True, "this log doesn't rule it out"
    assert (tmp_path / "member/snap/db").read_bytes() == b"data"
    assert [path.name for path in tmp_path.iterdir()] == ["member"]


def test_data_of_another_member_is_an_error_and_stays(tmp_path: Path, etcd: Path) -> None:
    publish("orders-other", tmp_path, restored(tmp_path), etcd=etcd)
    with pytest.raises(ValueError, match="already has the data of orders-other"):
        publish(MEMBER, tmp_path, restored(tmp_path, "restore-2", database=b"new"), etcd=etcd)
    assert (tmp_path / "member/snap/db").read_bytes() == b"data"


def test_an_incomplete_directory_is_not_published(tmp_path: Path, etcd: Path) -> None:
    source = restored(tmp_path)
    (source / "member" / WAL).unlink()
    with pytest.raises(ValueError, match="has no write-ahead log"):
        publish(MEMBER, tmp_path, source, etcd=etcd)
    assert not (tmp_path / "member").exists()


def test_the_result_is_the_termination_message(tmp_path: Path, etcd: Path) -> None:
    source, log = restored(tmp_path), tmp_path / "log"
    arguments = [f"--name={MEMBER}", f"--data-dir={tmp_path}", f"--restored={source}", f"--etcd={etcd}"]
    assert main(arguments, termination_log=log) == 0
    assert json.loads(log.read_text()) == {"databaseBytes": 4, "earlier": False, "used": False}
    (tmp_path / "member" / WAL).unlink()
    assert main(arguments, termination_log=log) == 1
    assert json.loads(log.read_text())["error"]["reason"] == "LocalFailure"


@pytest.fixture
def etcd(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return the path of a program."""
    return tmp_path_factory.mktemp("bin") / "etcd"


def meta_page(*, pages, transaction):
    """Return a meta page of bbolt, with its checksum."""
    fields, checksum = struct.pack("<III28xQQ", 0xED0CDAED, 2, 4096, pages, transaction), 0xCBF29CE484222325
    for byte in fields:
        checksum = (checksum ^ byte) * 0x100000001B3 % 2**64
    return (bytes(16) + fields + struct.pack("<Q", checksum)).ljust(4096, b"\0")


@pytest.mark.parametrize("transactions", [(7, 8), (8, 7)])
def test_the_size_of_the_database_is_that_of_its_pages(tmp_path, etcd, transactions):
    database = b"".join(meta_page(pages=2 * each, transaction=each) for each in transactions).ljust(2**20, b"\0")
    assert publish(MEMBER, tmp_path, restored(tmp_path, database=database), etcd=etcd)["databaseBytes"] == 16 * 4096
