"""etcd doesn't start on a marked volume, and its data stays."""

import json
import subprocess
import sys
from pathlib import Path

import pytest

from etcd_operator.startcheck.check import ExitCode, check, create_links
from etcd_operator.startcheck.mark import main, mark

MEMBER, ETCD = "orders-x7k2p", Path("/usr/local/bin/etcd")


@pytest.mark.parametrize("linked", [True, False])
def test_the_start_check_refuses_a_marked_volume(tmp_path, linked):
    home = tmp_path / "member"
    (home / "wal").mkdir(parents=True)
    (home / "wal/0.wal").write_bytes(b"log")
    if linked:
        create_links(MEMBER, home, etcd=ETCD)
    for _ in range(2):
        assert mark(tmp_path) == {"marked": True}
        verdict = check(MEMBER, tmp_path, may_bootstrap=frozenset({MEMBER}), etcd=ETCD)
        assert verdict.code is ExitCode.DATA_LOST
        assert verdict.message.endswith("holds the data of a replaced cluster")
        assert sorted(path.name for path in home.iterdir()) == ["owner", "wal"]
    assert (home / "wal/0.wal").read_bytes() == b"log"


def test_a_volume_without_data_stays_empty(tmp_path):
    log = tmp_path / "log"
    assert main([f"--data-dir={tmp_path}/data"], termination_log=log) == 0
    assert json.loads(log.read_text()) == {"marked": True}
    assert list(tmp_path.iterdir()) == [log]


def test_a_volume_that_is_not_mounted_is_an_error(tmp_path):
    log = tmp_path / "log"
    assert main([f"--data-dir={tmp_path}/volume/data"], termination_log=log) == 1
    assert json.loads(log.read_text())["error"]["reason"] == "LocalFailure"


def test_it_runs_in_isolated_mode():
    command = [sys.executable, "-I", "-m", "etcd_operator.startcheck.mark", "--help"]
    assert b"--data-dir" in subprocess.run(command, capture_output=True, check=True).stdout
