"""Files as users have them, with a real etcd and a real store."""

import gzip
import subprocess
from dataclasses import replace

import pytest

from e2e.cluster import binaries, versions
from e2e.support import etcd_process
from e2e.support.agent_command import PROGRAM, environment, run
from e2e.support.versions import each_etcd
from etcd_backup.codecs import zstd
from tests.integration.backup.test_prune import DAYS, add
from tests.unit.backup.test_snapshot_file import zipped


@pytest.mark.parametrize("version", each_etcd(versions.ETCD))
def test_compressed_snapshots_and_the_database_of_a_member_are_restored(version, location, store, tmp_path):
    with etcd_process.running(version, tmp_path) as cluster:
        revision = etcd_process.fill(cluster, keys=300, size=10_000)
        cluster.ctl("snapshot", "save", str(tmp_path / "snapshot"))
        database = (tmp_path / "m0/member/snap/db").read_bytes()
    snapshot, file = (tmp_path / "snapshot").read_bytes(), tmp_path / "fetched.db"
    add(store, DAYS[0])
    for path, content, size in (
        ("k3s/etcd-snapshot-server-0-1797487200.zip", zipped(snapshot), len(snapshot)),
        ("coreos/etcd.backup_v301_2026-12-17-06:00:00", gzip.compress(snapshot, 1), len(snapshot)),
        ("shop/orders/Sicherung März+1 (2).zst", zstd.compress(snapshot), len(snapshot)),
        ("copies/db", database, len(database)),
    ):
        store.put(path, content)
        described = run(location, "describe", path)
        assert described.document["manifest"]["snapshot"] == {"revision": revision, "sizeBytes": size}
        fetched = run(location, "fetch", path, file, "--force")
        assert (fetched.exit_code, file.read_bytes() == snapshot) == (6 if content is database else 0, True)

    for target, exit_code in ((revision + 1, 10), (revision, 0)):
        options = ("--force", "--skip-hash-check", f"--to-revision={target}")
        assert run(location, "fetch", "copies/db", file, *options).exit_code == exit_code
    (restored := tmp_path / "restored").mkdir()
    restore = [binaries.ensure("etcdutl", version=version), "snapshot", "restore", file, "--data-dir=m0"]
    subprocess.run(restore, cwd=restored, check=True, capture_output=True)
    with etcd_process.running(version, restored) as cluster:
        assert len(cluster.ctl("get", "key", "--prefix", "--keys-only").split()) == 300


def test_standard_output_gets_a_checked_snapshot_or_nothing(etcd, location, store, tmp_path):
    def fetch(path):
        command = [PROGRAM, "fetch", path, "-"]
        return subprocess.run(command, env=environment(location), cwd=tmp_path, capture_output=True, check=False)

    etcd.ctl("snapshot", "save", str(tmp_path / "snapshot"))
    snapshot = (tmp_path / "snapshot").read_bytes()
    store.put("good", snapshot)
    store.put("changed", snapshot[:-1] + bytes([snapshot[-1] ^ 1]))
    good, changed = fetch("good"), fetch("changed")
    assert (good.returncode, good.stdout == snapshot, changed.returncode, changed.stdout) == (0, True, 6, b"")
    assert [file.name for file in tmp_path.iterdir()] == ["snapshot"]
    for unusable in ("-", tmp_path):  # `run` asks for JSON
        assert run(location, "fetch", "good", unusable, "--force").exit_code == 2


def test_pem_files_from_windows_work_and_a_wrong_one_is_named(server, location, tmp_path):
    secure, ca = replace(location, endpoint_url=f"https://127.0.0.1:{server.https_port}"), tmp_path / "store.crt"
    ca.write_bytes(server.ca.read_text().replace("\n", "\r\n").encode("utf-16"))
    with etcd_process.running("3.6", tmp_path, tls=True) as cluster:
        (windows := tmp_path / "windows").mkdir()
        for name in ("ca.crt", "root.crt", "root.key"):
            (windows / name).write_bytes((tmp_path / name).read_text().replace("\n", "\r\n").encode("utf-8-sig"))
        save = ("save", "orders", f"--s3-ca={ca}", *replace(cluster, certificates=windows).options())
        saved, wrong = run(secure, *save), run(secure, *save, f"--key={tmp_path / 'application.key'}")
    assert saved.exit_code == 0, saved.notes
    assert (wrong.exit_code, "--key doesn't belong to" in wrong.notes) == (2, True), wrong.notes
