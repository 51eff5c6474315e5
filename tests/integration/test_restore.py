"""Restores snapshots with the programs and arguments of the operator's Pods, as docs/adr/0014-restores.md describes."""

from __future__ import annotations

import json
import os
import shutil
import signal
import subprocess
import time
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING

import grpc
import pytest

from e2e.cluster import binaries, versions
from e2e.cluster.waiting import until
from e2e.support import etcd_process, restored_apiserver
from e2e.support.apiserver import ApiServer
from etcd_operator.api.backup import StoreSpec
from etcd_operator.api.cluster import RestoreSettings
from etcd_operator.etcd.client import NO_SPACE
from etcd_operator.etcd.errors import EtcdError
from etcd_operator.record import Restore
from etcd_operator.resources.flags import DATA_DIR
from etcd_operator.resources.pod import Restart
from etcd_operator.resources.restore_pod import DEFRAGMENT, PUBLISH, RESTORE, restore_pod
from etcd_operator.startcheck import publish
from tests.integration import rendered
from tests.integration.etcd_servers import until as answer
from tests.integration.kubelet import DEADLINE
from tests.integration.rendered import MEMBERS, WITHIN, Cluster, agreed_list, read
from tests.unit.resources.build import IDENTITY, START_CHECK, container

if TYPE_CHECKING:
    from pathlib import Path

    from etcd_operator.etcd.client import Endpoint
    from etcd_operator.etcd.grpc_client import GrpcEtcdClient
    from tests.integration.kubelet import Kubelet, Running

version, kubelet, cluster, client = rendered.version, rendered.kubelet, rendered.cluster, rendered.client

FIRST = MEMBERS[0]
QUOTA, LARGE = 16 * 2**20, 2**20
STORE = StoreSpec("backups", None, None, None, None, None, None, None, ())


@pytest.fixture(scope="module")
def snapshot(version: str, tmp_path_factory: pytest.TempPathFactory) -> tuple[Path, int]:
    """A snapshot of another cluster with "key", and its revision."""
    folder = tmp_path_factory.mktemp("lost")
    minor = version.rpartition(".")[0]
    with etcd_process.running(minor, folder) as lost:
        revision = etcd_process.fill(lost, keys=50, size=100_000, prefix="other")
        lost.ctl("put", "key", "value")
        lost.ctl("snapshot", "save", str(folder / "snapshot.db"))
    return folder / "snapshot.db", revision + 1


@pytest.fixture
def full_snapshot(version: str, tmp_path: Path) -> tuple[Path, int]:
    """A snapshot with "key" and the alarm NOSPACE, and its revision. All other keys were deleted and compacted."""
    folder = tmp_path / "lost"
    folder.mkdir()
    with etcd_process.running(version.rpartition(".")[0], folder, quota=QUOTA) as lost:
        lost.ctl("put", "key", "value")
        # etcd only counts what it has committed to its database, so a fast machine can write more than the quota.
        with pytest.raises(grpc.RpcError, match="database space exceeded"):
            etcd_process.fill(lost, keys=1000, size=LARGE, prefix="other")
        until(lambda: NO_SPACE in lost.ctl("alarm", "list"), "etcd has raised the alarm", seconds=DEADLINE)
        revision = json.loads(lost.ctl("del", "--prefix", "other", "--write-out=json"))["header"]["revision"]
        lost.ctl("compact", "--physical", str(revision))
        lost.ctl("snapshot", "save", str(folder / "snapshot.db"))
    return folder / "snapshot.db", revision


class Attempt:
    """One Pod that restores the first member. Its containers run as processes on this machine."""

    def __init__(self, cluster: Cluster, kubelet: Kubelet, snapshot: Path, revision: int, *, uid: str = "1") -> None:
        chosen = Restore(
            "prod", "", "", "", snapshot.stat().st_size, revision, new_revision=int(time.time() * 1_000_000)
        )
        self.pod = restore_pod(IDENTITY, cluster.spec, FIRST, chosen, RestoreSettings("prod", None), STORE, START_CHECK)
        self.revision, self._snapshot, self._uid = chosen.new_revision, snapshot, uid
        self.data = kubelet.directory / FIRST / "volume" / "data"
        self._etcdutl = binaries.ensure("etcdutl", version=cluster.spec.version.rpartition(".")[0])

    def start(self, name: str = RESTORE) -> subprocess.Popen[bytes]:
        """Start etcdutl as the container `name` does."""
        self.data.parent.mkdir(parents=True, exist_ok=True)
        command = [str(self._etcdutl), *self._arguments(name)]
        return subprocess.Popen(command, env={"PATH": os.defpath}, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    def await_path(self, process: subprocess.Popen[bytes], path: str | None) -> float:
        """Wait until etcdutl has created `path` in its directory or has exited, and return the monotonic time."""
        directory = self.data / f"restore-{self._uid}"
        until(
            lambda: process.poll() is not None or (path is not None and (directory / path).exists()),
            f"etcdutl has created {path or 'all files'}",
            seconds=DEADLINE,
            every=0.0002,
        )
        return time.monotonic()

    def publish(self, log: Path) -> int:
        """Run the last container, and return its exit code."""
        return publish.main(self._arguments(PUBLISH), termination_log=log)

    def _arguments(self, name: str) -> list[str]:
        replaced = {DATA_DIR: str(self.data), "/work/snapshot.db": str(self._snapshot), "$(POD_UID)": self._uid}
        arguments: list[str] = container(self.pod, name)["args"]
        for old, new in replaced.items():
            arguments = [argument.replace(old, new) for argument in arguments]
        return arguments


async def _revision(client: GrpcEtcdClient, at: Endpoint) -> int:
    return (await answer(partial(client.get, at, b"key", within=WITHIN))).revision


def _start(cluster: Cluster) -> Running:
    """Start the first member as the operator does after a restore."""
    running = cluster.start(FIRST, Restart())
    running.await_probe("/readyz")
    return running


async def test_etcd_starts_on_the_restored_data_with_a_higher_revision(
    cluster: Cluster, kubelet: Kubelet, client: GrpcEtcdClient, snapshot: tuple[Path, int], tmp_path: Path
) -> None:
    attempt = Attempt(cluster, kubelet, *snapshot)
    assert attempt.start().wait(DEADLINE) == 0
    assert attempt.publish(tmp_path / "log") == 0
    cluster.disable_bootstrap()
    at = cluster.endpoint(_start(cluster))
    assert await read(client, at) == b"value"
    assert [member.name for member in (await agreed_list(client, at)).members] == [FIRST]
    assert await _revision(client, at) >= attempt.revision


def _kill(attempt: Attempt, begin: str, end: str | None, share: float) -> None:
    """Kill etcdutl after this share of the time between the creation of two paths. An `end` of None is its exit.

    A first run measures that time. If etcdutl exits before the signal, it is killed earlier in another run. If it
    always does, its complete directory is left, as when the Pod is killed before its last container.
    """
    with attempt.start() as process:
        began = attempt.await_path(process, begin)
        delay = share * (attempt.await_path(process, end) - began)
    assert process.returncode == 0
    assert (attempt.data / "restore-1" / begin).exists()
    for factor in (1, 0.8, 0.5, 0.2, 0):
        shutil.rmtree(attempt.data)
        with attempt.start() as process:
            attempt.await_path(process, begin)
            time.sleep(delay * factor)
            process.kill()
        if process.returncode == -signal.SIGKILL:
            return
        assert process.returncode == 0


LOG = "member/wal/0000000000000000-0000000000000000.wal"
MOMENTS = [
    pytest.param(
        (begin, end, percent / 100), id=f"{percent}% of the {part}", marks=() if percent in few else pytest.mark.soak
    )
    for part, begin, end, few in (("database", "member", LOG, {50}), ("log", LOG, None, {0, 50}))
    for percent in range(0, 100, 10)
]
"""Half of them are in the short time after etcdutl has created a log, which etcd would take for complete data."""


@pytest.mark.parametrize("moment", MOMENTS)
async def test_a_restore_that_is_killed_leaves_nothing_on_which_etcd_starts(
    cluster: Cluster,
    kubelet: Kubelet,
    client: GrpcEtcdClient,
    snapshot: tuple[Path, int],
    tmp_path: Path,
    moment: tuple[str, str | None, float],
) -> None:
    attempt = Attempt(cluster, kubelet, *snapshot)
    _kill(attempt, *moment)
    cluster.disable_bootstrap()
    assert [path.name for path in attempt.data.iterdir()] == ["restore-1"]

    again = Attempt(cluster, kubelet, *snapshot, uid="2")
    assert again.start().wait(DEADLINE) == 0
    assert again.publish(tmp_path / "log") == 0
    assert [path.name for path in again.data.iterdir()] == ["member"]
    assert await read(client, cluster.endpoint(_start(cluster))) == b"value"


async def test_a_snapshot_of_a_full_database_accepts_writes_once_it_is_defragmented_and_disarmed(
    cluster: Cluster, kubelet: Kubelet, client: GrpcEtcdClient, full_snapshot: tuple[Path, int], tmp_path: Path
) -> None:
    cluster.spec = replace(cluster.spec, etcd=replace(cluster.spec.etcd, quota=str(QUOTA)))
    attempt = Attempt(cluster, kubelet, *full_snapshot)
    assert attempt.start().wait(DEADLINE) == 0
    assert attempt.start(DEFRAGMENT).wait(DEADLINE) == 0
    assert attempt.publish(tmp_path / "log") == 0
    assert json.loads((tmp_path / "log").read_text())["databaseBytes"] < QUOTA
    cluster.disable_bootstrap()
    at = cluster.endpoint(_start(cluster))
    assert await read(client, at) == b"value"
    assert (await client.status(at, within=WITHIN)).alarms == (NO_SPACE,)
    with pytest.raises(EtcdError, match="database space exceeded"):
        await client.put(at, b"new", b"", within=WITHIN)

    await answer(partial(client.disarm_alarms, at, within=WITHIN))
    assert await answer(partial(client.put, at, b"new", bytes(LARGE), within=WITHIN)) > attempt.revision
    assert (await client.status(at, within=WITHIN)).alarms == ()


@pytest.mark.parametrize("version", [versions.ETCD["3.6"]], indirect=True)
def test_a_running_api_server_continues_with_the_restored_data(
    version: str, cluster: Cluster, kubelet: Kubelet, tmp_path: Path
) -> None:
    minor, snapshot = version.rpartition(".")[0], tmp_path / "snapshot.db"
    with ApiServer.built(tmp_path / "kubernetes") as server:
        etcd = etcd_process.Cluster(minor, (f"http://127.0.0.1:{server.etcd_port}",))
        revision = restored_apiserver.write_around(server, lambda: etcd.ctl("snapshot", "save", str(snapshot)))
        attempt = Attempt(cluster, kubelet, snapshot, revision)
        assert attempt.start().wait(DEADLINE) == 0
        assert attempt.publish(tmp_path / "log") == 0
        server.replace_data(attempt.data)
        restored_apiserver.continues(server, old=revision, new=attempt.revision, within=DEADLINE)
