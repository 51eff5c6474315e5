"""A cluster with a change stream can be restored to any moment, whatever has happened to it in the meantime."""

from datetime import UTC, datetime, timedelta
from functools import partial

import pyrage
import pytest

from e2e.support import rotation
from e2e.support.apiserver import ApiServer, RefusedError
from e2e.support.clusters import EtcdCluster
from e2e.support.etcd import Etcd
from e2e.support.kube import Kind
from e2e.support.plugin import Plugin
from e2e.support.restores import EtcdRestore, destroy_volumes
from e2e.support.service import service
from e2e.support.store import Store, secret
from e2e.support.streams import BACKUP, folder_of, has_uploaded, streams, windows
from e2e.support.waiting import eventually
from etcd_operator.resources.restore_pod import IDENTITY_KEY

IDENTITY = pyrage.x25519.Identity.generate()
KEY = {"identitySecretName": "backup-key"}


@pytest.fixture(scope="module")
def orders(cluster, kube, namespaces):
    with namespaces.new("stream") as namespace:
        Store(kube, namespace).start(cluster, encryption={"recipients": [str(IDENTITY.to_public())]})
        kube.apply(secret("backup-key", {IDENTITY_KEY: str(IDENTITY)}), namespace=namespace)
        yield streams(EtcdCluster(kube, namespace).apply(backup=BACKUP).becomes_healthy())


def _put(cluster, value):
    with cluster.etcd() as etcd:
        return etcd.put("order", value)


def _get(cluster):
    with cluster.etcd() as etcd:
        return etcd.get("order")


def test_the_window_stays_open_through_faults_a_rotation_and_hibernation(orders):
    kube, namespace, before = orders.kube, orders.namespace, windows(orders)

    def is_unchanged():
        assert windows(orders) == before

    def goes_on(value):
        has_uploaded(streams(orders.becomes_healthy()), _put(orders, value))
        eventually(is_unchanged)

    kube.delete(Kind.POD, namespace, "orders-stream", grace_seconds=1)
    goes_on("without the Pod")
    uid = kube.get(Kind.POD, namespace, "orders-stream")["metadata"]["uid"]
    kube.kubectl(f"--namespace={namespace}", "delete", "pod", orders.status()["leader"], "--now")
    goes_on("without the leader")
    rotation.request_rotation(orders, "1")
    rotation.complete_rotation(orders, rotation.awaits_confirmation(orders))
    goes_on("with new CAs")
    assert kube.get(Kind.POD, namespace, "orders-stream")["metadata"]["uid"] == uid
    orders.scale(0)
    orders.becomes("Available", "False", reason="Hibernated")
    assert [each["fromRevision"] for each in windows(orders)] == [each["fromRevision"] for each in before]
    orders.scale(3)
    goes_on("after hibernation")


def test_a_target_that_cannot_be_reached_changes_nothing(orders):
    own, now = orders.status()["clusterID"], datetime.now(UTC)
    for time, words in ((now - timedelta(days=1), "nearest"), (now + timedelta(hours=1), "in the future")):
        target = {"storeName": "prod", "path": folder_of(orders), "time": time.isoformat()}
        restore = EtcdRestore(orders, "refused").apply(backup={"target": target, **KEY})
        assert restore.becomes_blocked("TargetUnreachable", words)["phase"] == "Preparing"
        restore.delete()
    assert orders.becomes_healthy().status()["clusterID"] == own


def test_the_plugin_restores_the_moment_before_a_mistake_and_the_stream_goes_on(orders):
    plugin, good = Plugin(orders.kube.kubeconfig, orders.namespace), _put(orders, "good")
    has_uploaded(orders, good)
    moment = datetime.now(UTC).isoformat()
    _put(orders, "the mistake")
    flags = (f"--to-time={moment}", "--identity-secret=backup-key", "--yes")
    status = plugin.json("restore", "orders", *flags)["status"]
    assert (_get(orders.becomes_healthy()), status["source"]["targetRevision"]) == ("good", good)
    *_, old, new = windows(streams(orders))
    assert old["timeline"] != new["timeline"]
    assert old["untilRevision"] > good, "the stream was flushed before the members stopped"


def test_a_new_cluster_starts_with_the_latest_write_and_warns_of_the_running_source(orders):
    has_uploaded(orders, _put(orders, "copied"))
    restore = {"storeName": "prod", "path": f"{orders.namespace}/orders", **KEY}
    copy = EtcdCluster(orders.kube, orders.namespace, "copy").apply(replicas=1, bootstrap={"restore": restore})
    assert _get(copy.becomes_healthy()) == "copied"
    assert "SourceStillRuns" in [each["reason"] for each in copy.status()["warnings"]]
    copy.delete()


def test_the_plugin_restores_a_moment_from_before_the_cluster_was_recreated(orders):
    again = EtcdCluster(orders.kube, orders.namespace, "again")
    spec = {"replicas": 1, "backup": BACKUP, "storage": {"whenDeleted": "Delete"}}
    has_uploaded(streams(again.apply(**spec).becomes_healthy()), _put(again, "good"))
    moment = datetime.now(UTC).isoformat()
    has_uploaded(again, _put(again, "the mistake"))
    again.delete()
    again.becomes_gone()
    streams(again.apply(**spec, bootstrap={"restore": {"storeName": "prod", **KEY}}).becomes_healthy())
    assert _get(again) == "the mistake"
    flags = (f"--to-time={moment}", "--identity-secret=backup-key", "--yes")
    Plugin(orders.kube.kubeconfig, orders.namespace).run("restore", "again", *flags)
    assert _get(again.becomes_healthy()) == "good"
    again.delete()


def test_a_write_after_the_last_backup_survives_the_loss_of_all_volumes(orders):
    revision = _put(orders, "the last write")
    has_uploaded(orders, revision)
    destroy_volumes(orders, *orders.members())
    manifest = eventually(lambda: orders.status()["recovery"]["fromStream"]).replace("# identity", "identity")
    name = orders.kube.apply(manifest, namespace=orders.namespace).split("/")[1].split()[0]
    assert EtcdRestore(orders, name).completes()["revision"] == revision
    assert _get(orders) == "the last write"


def test_a_kubernetes_api_server_is_restored_to_the_second_before_a_namespace_was_deleted(orders, tmp_path):
    hosted = EtcdCluster(orders.kube, orders.namespace, "hosted").apply(
        replicas=1, backup=BACKUP, tls={"client": "Off"}
    )
    with Etcd(service(streams(hosted.becomes_healthy()))) as etcd:
        eventually(lambda: etcd.get("any"))  # the API server exits if kube-proxy doesn't know the member yet
        (endpoint,) = etcd.endpoints.values()
    shop, flags = "/api/v1/namespaces/shop", ("--etcd-compaction-interval=2s",)
    with ApiServer.built(tmp_path, external_etcd=f"http://{endpoint.address}", flags=flags) as server:
        server.request("POST", "/api/v1/namespaces", {"metadata": {"name": "shop"}})
        saved = server.request("POST", f"{shop}/configmaps", {"metadata": {"name": "prices"}, "data": {"tea": "2"}})
        revision = int(saved["metadata"]["resourceVersion"])
        has_uploaded(hosted, revision)
        moment = datetime.now(UTC).isoformat()
        server.request("DELETE", f"{shop}/configmaps/prices")  # as the namespace controller would
        server.request("PUT", f"{shop}/finalize", server.request("DELETE", shop) | {"spec": {"finalizers": []}})
        with pytest.raises(RefusedError):
            server.request("GET", shop)
        with hosted.etcd() as etcd:
            eventually(partial(_is_compacted, etcd, revision))
        target = {"storeName": "prod", "path": folder_of(hosted), "time": moment}
        EtcdRestore(hosted, "namespace").apply(backup={"target": target, **KEY}).completes()
        assert eventually(partial(_read, server, f"{shop}/configmaps/prices"))["data"] == {"tea": "2"}
        assert server.request("GET", shop)["status"]["phase"] == "Active"


def _is_compacted(etcd, revision):
    (member,) = etcd.members()
    assert etcd.hash_kv(member, 0)[1] > revision


def _read(server, path):
    try:
        return server.request("GET", path)
    except (RefusedError, OSError) as error:  # it reconnects to etcd
        raise AssertionError(error) from error
