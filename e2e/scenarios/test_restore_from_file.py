"""New clusters start from snapshot files that etcdctl has saved from an etcd outside Kubernetes."""

import json
from collections.abc import Iterator
from functools import partial
from pathlib import Path

import grpc
import pytest

from e2e.cluster import Cluster
from e2e.cluster.waiting import until
from e2e.support import etcd_process
from e2e.support.application import watcher
from e2e.support.clusters import VERSION, EtcdCluster, one_pod_per
from e2e.support.invariants import all_members_have_the_same_data, has_exactly
from e2e.support.kube import Json, Kind, Kube
from e2e.support.namespaces import Namespaces
from e2e.support.store import BUCKET, Store
from e2e.support.waiting import DEADLINE, eventually

QUOTA_MIB = 16

PLAIN: Json = {"restore": {"storeName": "prod", "path": "plain.db"}}
FULL: Json = {"restore": {"storeName": "prod", "path": "full.db"}}


@pytest.fixture(scope="module")
def store(
    cluster: Cluster, kube: Kube, namespaces: Namespaces, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[Store]:
    """A store with the snapshots of `_save_snapshots`."""
    folder = tmp_path_factory.mktemp("snapshots")
    _save_snapshots(folder)
    with namespaces.new("snapshot-files") as namespace:
        store = Store(kube, namespace)
        store.start(cluster)
        with store.client() as s3:
            for file in folder.glob("*.db"):
                s3.put_object(Bucket=BUCKET, Key=file.name, Body=file.read_bytes())
        yield store


def _save_snapshots(folder: Path) -> None:
    """Save plain.db with one key, and full.db, which also has authentication, NOSPACE and mostly free pages."""
    with etcd_process.running(VERSION, folder, quota=QUOTA_MIB * 2**20) as etcd:
        etcd.ctl("put", "order", "saved")
        etcd.ctl("snapshot", "save", str(folder / "plain.db"))
        with pytest.raises(grpc.RpcError, match="database space exceeded"):
            etcd_process.fill(etcd, keys=1000, size=2**19, prefix="filler")
        revision = json.loads(etcd.ctl("del", "--prefix", "filler", "--write-out=json"))["header"]["revision"]
        etcd.ctl("compact", "--physical", str(revision))
        until(lambda: "NOSPACE" in etcd.ctl("alarm", "list"), "etcd has raised the alarm", seconds=DEADLINE)
        for user in ("root", "orders-client"):
            etcd.ctl("user", "add", f"{user}:not-a-secret")
            etcd.ctl("user", "grant-role", user, "root")
        etcd.ctl("auth", "enable")
        etcd.ctl("snapshot", "save", str(folder / "full.db"), "--user=root:not-a-secret")


@pytest.fixture
def orders(store: Store, kube: Kube, namespace: str) -> EtcdCluster:
    """The EtcdCluster of this scenario, in a namespace that can use the store. It isn't created yet."""
    store.offer(namespace)
    return EtcdCluster(kube, namespace)


def _has_the_data(orders: EtcdCluster) -> None:
    orders.becomes_healthy()
    with orders.etcd() as etcd:
        assert etcd.get("order") == "saved"
    all_members_have_the_same_data(orders)


def test_a_full_database_with_authentication_accepts_writes_after_its_restore(orders: EtcdCluster) -> None:
    _has_the_data(orders.apply(replicas=1, bootstrap=FULL, etcd={"quota": f"{QUOTA_MIB}Mi"}))
    with orders.etcd() as etcd:
        etcd.put("large", "x" * 2**20)


def test_a_watching_client_gets_an_error_each_time_that_the_same_snapshot_is_restored(
    orders: EtcdCluster, kube: Kube
) -> None:
    """Without TLS, because the new CA would keep the client from connecting at all."""
    restore = partial(orders.apply, replicas=1, bootstrap=PLAIN, tls={"client": "Off"})

    def receives_changes(pod: str) -> None:
        with orders.etcd() as etcd:
            etcd.put("order", "changed")
        assert "changed" in kube.log(orders.namespace, pod)

    def is_canceled(pod: str) -> None:
        assert "required revision has been compacted" in kube.log(orders.namespace, pod)

    _has_the_data(restore())
    for pod in ("first", "second"):
        kube.create(Kind.POD, orders.namespace, watcher(orders.name, name=pod, version=VERSION, key="order"))
        eventually(partial(receives_changes, pod), every=1)
        orders.delete()
        orders.becomes_gone()
        _has_the_data(restore())
        eventually(partial(is_canceled, pod), every=1)


def test_a_restore_starts_over_each_time_that_the_first_member_loses_its_volume(orders: EtcdCluster) -> None:
    lost: list[str] = []

    def first_claim(phases: set[str], *, bootstrapped: bool) -> Json:
        status = orders.status()
        claim = orders.claim(status["membership"]["voters"][0])
        assert claim["metadata"]["uid"] not in lost
        assert status["restore"]["phase"] in phases, status["plan"]
        assert status["restore"].get("clusterID") or not bootstrapped, status["plan"]
        assert claim["status"]["phase"] == "Bound"
        return claim

    # With room for only one Pod, the restore can't complete.
    orders.apply(bootstrap=PLAIN, pod=one_pod_per("kubernetes.io/os"))
    for moment in (
        partial(first_claim, {"Restoring", "Joining"}, bootstrapped=False),
        partial(first_claim, {"Joining"}, bootstrapped=False),
        partial(first_claim, {"Joining"}, bootstrapped=True),
    ):
        claim = eventually(moment)["metadata"]
        lost.append(claim["uid"])
        for kind in (Kind.CLAIM, Kind.POD):
            orders.kube.delete(kind, orders.namespace, claim["name"])
    orders.change(pod={"affinity": None})
    _has_the_data(orders)
    has_exactly(orders, 3)
