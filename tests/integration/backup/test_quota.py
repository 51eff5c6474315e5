"""A database that fitted its quota fits it after a restore."""

import subprocess

import pytest

from e2e.cluster import binaries
from e2e.cluster.versions import MINOR_VERSIONS
from e2e.support import etcd_process
from e2e.support.versions import each_etcd
from etcd_operator.agent_api.restored import restore_arguments
from etcd_operator.startcheck.database import database_bytes

QUOTA = 32 * 2**20


@pytest.mark.parametrize("version", each_etcd(MINOR_VERSIONS))
def test_the_quota_counts_pages_and_not_the_file(version, tmp_path):
    snapshot, data = tmp_path / "snapshot.db", tmp_path / "new" / "m0"
    # Without the quota: a slow machine commits more often, which leaves more free pages until the defragmentation.
    with etcd_process.running(version, tmp_path) as old:
        etcd_process.fill(old, keys=460, size=64 * 1024)
        old.ctl("snapshot", "save", str(snapshot))
    for arguments in (restore_arguments(str(snapshot), str(data), name="m0"), ("defrag", f"--data-dir={data}")):
        subprocess.run([binaries.ensure("etcdutl", version=version), *arguments], check=True, capture_output=True)
    file = data / "member/snap/db"
    assert 0.9 * QUOTA < database_bytes(file) < QUOTA <= file.stat().st_size
    with etcd_process.running(version, data.parent, quota=QUOTA) as new:
        assert new.ctl("put", "key", "value").strip() == "OK"
