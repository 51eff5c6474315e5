"""A stream outlasts wrong keys, and its last write outlasts the deletion of every object in a versioned bucket."""

from e2e.support.clusters import EtcdCluster
from e2e.support.kube import Kind
from e2e.support.store import BUCKET, KEYS, Store, secret
from e2e.support.streams import BACKUP, has_uploaded, streams
from e2e.support.waiting import eventually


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
        has_uploaded(orders, revision := etcd.put("order", "the last write"))
    assert streamer() == before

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
        assert etcd.get("order") == "the last write"
