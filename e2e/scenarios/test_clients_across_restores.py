"""Clients that keep running during an EtcdRestore never show stale data silently."""

from functools import partial

import pytest

from e2e.support import restored_apiserver
from e2e.support.apiserver import ApiServer
from e2e.support.application import watcher
from e2e.support.backups import back_up
from e2e.support.clusters import VERSION, EtcdCluster
from e2e.support.etcd import Etcd
from e2e.support.kube import Kind
from e2e.support.restores import EtcdRestore
from e2e.support.service import service
from e2e.support.store import Store
from e2e.support.waiting import eventually


@pytest.fixture(scope="module")
def orders(cluster, kube, namespaces):
    """One member without TLS, because the API server runs on this machine and can't use the Service's name."""
    with namespaces.new("clients-across-restores") as namespace:
        orders = EtcdCluster(kube, namespace).apply(replicas=1, backup={"storeName": "prod"}, tls={"client": "Off"})
        Store(kube, namespace).start(cluster)
        yield orders.becomes_healthy()


def _source(orders, name):
    return {"storeName": "prod", "path": orders.kube.get(Kind.BACKUP, orders.namespace, name)["status"]["path"]}


def test_a_watching_client_gets_an_error_after_two_restores_of_one_backup_and_after_an_undo(orders):
    kube, first_id = orders.kube, orders.status()["clusterID"]
    with orders.etcd() as etcd:
        etcd.put("order", "saved")
    back_up(orders, "first", restoreTest=False)

    def receives_changes(pod):
        with orders.etcd() as etcd:
            etcd.put("order", f"seen by {pod}")
        assert f"seen by {pod}" in kube.log(orders.namespace, pod)

    def is_canceled(pod):
        assert "required revision has been compacted" in kube.log(orders.namespace, pod)

    for name, source, value in (
        ("once", {"backup": _source(orders, "first")}, "saved"),
        ("twice", {"backup": _source(orders, "first")}, "saved"),
        ("undo", {"volumes": {"clusterID": first_id}}, "seen by once"),
    ):
        kube.create(Kind.POD, orders.namespace, watcher(orders.name, name=name, version=VERSION, key="order"))
        eventually(partial(receives_changes, name), every=1)
        EtcdRestore(orders, name).apply(**source).completes()
        eventually(partial(is_canceled, name), every=1)
        with orders.etcd() as etcd:
            assert etcd.get("order") == value


def test_a_kubernetes_api_server_continues_after_an_etcd_restore(orders, tmp_path):
    with Etcd(service(orders)) as etcd:
        eventually(lambda: etcd.get("any"))  # the API server exits if kube-proxy doesn't know the member yet
        (endpoint,) = etcd.endpoints.values()
    with ApiServer.built(tmp_path, external_etcd=f"http://{endpoint.address}") as server:
        revision = restored_apiserver.write_around(server, partial(back_up, orders, "kubernetes", restoreTest=False))
        status = EtcdRestore(orders, "kubernetes").apply(backup=_source(orders, "kubernetes")).completes()
        restored_apiserver.continues(server, old=revision, new=status["newRevision"])
