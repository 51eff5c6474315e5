"""A stream outlasts wrong keys, and all writes up to a seal outlast the deletion of a versioned bucket's objects."""

from e2e.support.clusters import EtcdCluster
from e2e.support.kube import Kind
from e2e.support.service import service
from e2e.support.store import BUCKET, KEYS, Store, secret
from e2e.support.streams import BACKUP, has_uploaded, seal, streams
from e2e.support.waiting import eventually
from e2e.support.writer import Writer


def test_the_originals_are_restored_instead_of_an_empty_cluster(cluster, kube, namespace):
    store = Store(kube, namespace)
    store.start(cluster)
    with store.client() as client:
        client.put_bucket_versioning(Bucket=BUCKET, VersioningConfiguration={"Status": "Enabled"})
    kube.apply(secret("s3-credentials", KEYS | {"AWS_SECRET_ACCESS_KEY": "mistyped"}), namespace=namespace)
    orders = EtcdCluster(kube, namespace).apply(replicas=1, backup=BACKUP, storage={"whenDeleted": "Delete"})

    def streamer():
        (container,) = kube.get(Kind.POD, namespace, "orders-stream")["status"]["containerStatuses"]
        return container["containerID"]

    orders.becomes("ContinuousBackupHealthy", "False", reason="StoreFailing")
    before = streamer()
    kube.apply(secret("s3-credentials", KEYS), namespace=namespace)
    with streams(orders).etcd() as etcd:
        has_uploaded(orders, etcd.put("order", "uploaded"))
    assert streamer() == before
    with Writer(service(orders), interval=0.1) as writer:
        sealed = seal(orders, 1)
    assert sealed["phase"] == "Sealed", sealed
    revision = sealed["revision"]

    def nothing_writes():
        assert [
            each["metadata"]["name"] for each in kube.list(Kind.POD, namespace) if each["status"]["phase"] == "Running"
        ] == ["s3"]

    orders.delete()
    orders.becomes_gone()
    eventually(nothing_writes)
    with store.client() as client:
        for each in client.list_objects_v2(Bucket=BUCKET)["Contents"]:
            client.delete_object(Bucket=BUCKET, Key=each["Key"])
    orders.apply(replicas=1, bootstrap={"restore": {"storeName": "prod", "ifMissing": "StartEmpty"}})
    orders.becomes_blocked("BackupRejected", "readOriginals")
    Store(kube, namespace, "originals").offer(namespace, readOriginals=True)
    orders.apply(replicas=1, bootstrap={"restore": {"storeName": "originals"}})
    orders.becomes_blocked("BackupRejected", "set a target")
    orders.apply(replicas=1, bootstrap={"restore": {"target": {"storeName": "originals", "revision": revision}}})
    with orders.becomes_healthy().etcd() as etcd:
        assert etcd.get("order") == "uploaded"
        assert writer.acknowledged
        assert [key for key in writer.acknowledged if etcd.get(key) != key] == []
