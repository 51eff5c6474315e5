"""A sealed cluster stays stopped, and its successor has every acknowledged write. Only manifests are used."""

from e2e.support.clusters import EtcdCluster
from e2e.support.plugin import Plugin
from e2e.support.restores import EtcdRestore
from e2e.support.service import service
from e2e.support.store import Store
from e2e.support.streams import BACKUP, seal, streams
from e2e.support.writer import Writer
from etcd_operator.resources.ownership import UNDO_SEAL


def test_a_cluster_is_sealed_resumed_sealed_again_and_replaced(cluster, kube, namespace):
    Store(kube, namespace).start(cluster)
    orders = EtcdCluster(kube, namespace).apply(auth={"enabled": True}).becomes_healthy()
    assert "no change stream" in seal(orders, 1)["message"]
    orders.change(backup=BACKUP)
    with Writer(service(streams(orders))) as writer:
        first = seal(orders, 2)
        assert first["phase"] == "Sealed", first
        kube.kubectl(f"--namespace={namespace}", "annotate", "etcd", "orders", f"{UNDO_SEAL}={first['id']}")
        streams(orders.becomes_healthy())
        with orders.etcd() as etcd:
            etcd.put("after the undo", "")
        sealed = seal(orders, 3)
    assert sealed.get("revision", 0) > first["revision"], sealed
    orders.change(seal=None)
    target = {"target": {key: sealed[key] for key in ("storeName", "path", "revision")}}
    EtcdRestore(orders, "unaware").apply(backup=target).reports("is sealed", phase="Rejected")
    assert Plugin(kube.kubeconfig, namespace).json("status", "orders")["phase"] == "Sealed"
    EtcdRestore(orders, "back").apply(backup=target, replacesSeal=sealed["id"]).completes()
    assert "seal" not in orders.becomes_healthy().status()
    with orders.etcd() as etcd:
        assert writer.acknowledged
        assert [key for key in writer.acknowledged if etcd.get(key) != key] == []
