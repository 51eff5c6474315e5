"""Backups to a real S3 server, and their restore tests."""

import hashlib
import json
from collections.abc import Iterator

import pytest

from e2e.cluster import Cluster
from e2e.support.backups import completed, create_backup
from e2e.support.clusters import EtcdCluster
from e2e.support.etcdctl import etcdctl
from e2e.support.guarantees import writing
from e2e.support.kube import Json, Kind, Kube, KubeError
from e2e.support.namespaces import Namespaces
from e2e.support.operator import Operator
from e2e.support.stages import BackupStage, backup_reaches
from e2e.support.store import BUCKET, Store
from e2e.support.waiting import eventually
from etcd_operator.api import API_VERSION

KEY = "age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p"
"""A public key. Its private key doesn't exist here."""


@pytest.fixture(scope="module")
def orders(cluster: Cluster, kube: Kube, namespaces: Namespaces) -> Iterator[EtcdCluster]:
    """A cluster with a suspended schedule of one backup a minute. The last two are kept."""
    with namespaces.new("backups") as namespace:
        Store(kube, namespace).start(cluster, encryption={"recipients": [KEY]})
        backup = {"storeName": "prod", "schedule": "* * * * *", "restoreTest": "Always", "retention": {"last": 2}}
        yield EtcdCluster(kube, namespace).apply(backup={**backup, "suspend": True}).becomes_healthy()


def _backups(orders: EtcdCluster) -> dict[str, Json]:
    return {each["metadata"]["name"]: each for each in orders.kube.list(Kind.BACKUP, orders.namespace)}


def _finishes(orders: EtcdCluster, name: str) -> Json:
    """Wait until a backup is complete, check that the bucket has it once and whole, and return its status."""
    status = completed(orders, name)
    with Store(orders.kube, orders.namespace).client() as s3:
        keys = [each["Key"] for each in s3.list_objects_v2(Bucket=BUCKET)["Contents"]]
        manifest = f"{status['path']}/manifest.json"
        assert [key for key in keys if key.endswith(f"/{name}/manifest.json")] == [manifest]
        data = json.load(s3.get_object(Bucket=BUCKET, Key=manifest)["Body"])["data"]
        stored = s3.get_object(Bucket=BUCKET, Key=f"{status['path']}/{data['file']}")["Body"].read()
    assert hashlib.sha256(stored).hexdigest() == data["sha256"]
    return status


def test_an_encrypted_backup_is_taken_and_test_restored_while_clients_write(orders: EtcdCluster) -> None:
    with writing(orders):
        create_backup(orders, "before-migration", ttl="720h")
        status = _finishes(orders, "before-migration")
    assert status["path"] == f"{orders.namespace}/orders/{orders.uid()}/before-migration"
    assert status["restoreTest"]["result"] == "Passed", status
    assert status["restoreTest"]["keys"] > 0, status
    jobs = orders.kube.list(Kind.JOB, orders.namespace)
    assert not [job for job in jobs if job["metadata"]["name"].startswith("before-migration")], "the Job wasn't deleted"


def test_scheduled_backups_are_taken_pruned_and_reported_in_the_cluster_status(orders: EtcdCluster) -> None:
    create_backup(orders, "before-migration", ttl="720h")  # it may exist already
    orders.change(backup={"suspend": False})

    def scheduled() -> list[str]:
        found = _backups(orders).items()
        complete = (name for name, each in found if each.get("status", {}).get("phase") == "Complete")
        return sorted(name for name in complete if name.startswith("orders-"))

    first = eventually(lambda: _first(scheduled()))
    orders.becomes("BackupHealthy", "True")
    assert orders.status()["backup"]["lastTested"]["name"]

    def pruned() -> None:
        assert first not in _backups(orders), f"{first} is still there, beside {scheduled()}"

    eventually(pruned, within=5 * 60)
    assert len(scheduled()) <= 3
    assert "before-migration" in _backups(orders), "the retention must not delete a backup that a user created"
    orders.change(backup={"suspend": True})


def _first(names: list[str]) -> str:
    assert names, "no scheduled backup is complete"
    return names[0]


FEW = (BackupStage.SAVING, BackupStage.RESTORING, BackupStage.CHECKING)


@pytest.mark.parametrize("kind", [Kind.POD, Kind.JOB], ids=["pod", "job"])
@pytest.mark.repeated("stage", tuple(BackupStage), few=FEW)
def test_a_backup_completes_even_if_its_pod_or_job_is_deleted(
    orders: EtcdCluster, kind: Kind, stage: BackupStage
) -> None:
    name = f"{kind.name}-deleted-{stage.name}".lower()
    create_backup(orders, name)
    for pod in backup_reaches(orders, name, stage):
        victim = pod["metadata"] if kind is Kind.POD else pod["metadata"]["ownerReferences"][0]
        orders.kube.delete(kind, orders.namespace, victim["name"], grace_seconds=0)
    status = _finishes(orders, name)
    assert status["path"].endswith(name)
    assert status["restoreTest"]["result"] in {"Passed", "Untested"}, status


@pytest.mark.serial
@pytest.mark.repeated("stage", tuple(BackupStage), few=(BackupStage.SAVING,))
def test_a_backup_completes_even_if_the_operator_is_killed(
    orders: EtcdCluster, operator: Operator, stage: BackupStage
) -> None:
    name = f"operator-killed-{stage.name}".lower()
    create_backup(orders, name)
    backup_reaches(orders, name, stage)
    operator.kill_leader()
    assert _finishes(orders, name)["restoreTest"]["result"] == "Passed"


@pytest.mark.serial
@pytest.mark.usefixtures("nodes", "powered")
@pytest.mark.repeated("stage", tuple(BackupStage), few=(BackupStage.SAVING,))
def test_backups_complete_on_another_node_if_their_node_loses_power(
    cluster: Cluster, kube: Kube, namespace: str, stage: BackupStage
) -> None:
    """Each of three backups starts when the previous one has reached `stage`, so the power fails at three stages."""
    *others, lost = cluster.nodes
    kube.kubectl("cordon", lost)
    Store(kube, namespace).start(cluster)
    clusters = [EtcdCluster(kube, namespace, name) for name in ("orders", "users", "items")]
    for each in clusters:
        each.apply(replicas=1, backup={"storeName": "prod"})
    for each in clusters:
        each.becomes_healthy()
    kube.kubectl("uncordon", lost)
    kube.kubectl("cordon", *others)
    for each in clusters:
        create_backup(each, f"{each.name}-interrupted")
        for pod in backup_reaches(each, f"{each.name}-interrupted", stage):
            assert pod["spec"]["nodeName"] == lost
    cluster.power_off(lost)
    kube.kubectl("uncordon", *others)
    for each in clusters:
        status = _finishes(each, f"{each.name}-interrupted")
        assert status["restoreTest"]["result"] in {"Passed", "Untested"}, status


@pytest.mark.parametrize(
    ("store", "message"),
    [
        ({"s3": {"bucket": "elsewhere", "endpoint": "http://s3:8333"}}, "there is no such bucket: create the bucket"),
        ({"credentialsSecretName": "no-such"}, 'secret "no-such" not found'),
        ({"s3": {"bucket": "backups", "endpoint": "http://no-such:8333"}}, "no-such"),
    ],
    ids=["bucket", "secret", "address"],
)
def test_a_backup_reports_what_is_wrong_with_its_store(
    orders: EtcdCluster, request: pytest.FixtureRequest, store: Json, message: str
) -> None:
    name = f"wrong-{request.node.callspec.id}"
    valid: Json = {"s3": {"bucket": "backups", "endpoint": "http://s3:8333"}, "credentialsSecretName": "s3-credentials"}
    about = {"apiVersion": API_VERSION, "kind": "EtcdBackupStore", "metadata": {"name": name}}
    orders.kube.apply({**about, "spec": {**valid, **store}}, namespace=orders.namespace)
    orders.change(backup={"storeName": name, "suspend": True})
    create_backup(orders, name)

    def explained() -> None:
        status = orders.kube.get(Kind.BACKUP, orders.namespace, name).get("status", {})
        assert message in status.get("message", ""), status

    eventually(explained)
    orders.kube.delete(Kind.BACKUP, orders.namespace, name)
    orders.change(backup={"storeName": "prod"})


def test_backups_and_the_location_of_a_store_are_immutable(orders: EtcdCluster) -> None:
    create_backup(orders, "fixed")
    with pytest.raises(KubeError, match="create another EtcdBackup"):
        orders.kube.patch(Kind.BACKUP, orders.namespace, "fixed", {"spec": {"ttl": "1h"}})
    with pytest.raises(KubeError, match="create another EtcdBackupStore"):
        orders.kube.patch(Kind.STORE, orders.namespace, "prod", {"spec": {"s3": {"bucket": "other"}}})


def test_backups_and_scaling_work_with_etcd_authentication(cluster: Cluster, kube: Kube, namespace: str) -> None:
    Store(kube, namespace).start(cluster)
    orders = EtcdCluster(kube, namespace).apply(replicas=1, backup={"storeName": "prod"}).becomes_healthy()
    (member,) = orders.members()
    for command in ("user add root --no-password", "user grant-role root root", "auth enable"):
        etcdctl(orders, *command.split(), member=member)
    create_backup(orders, "authenticated")
    assert _finishes(orders, "authenticated")["restoreTest"]["result"] == "Passed"
    orders.scale(3)
    orders.becomes_healthy()


def test_authentication_without_client_certificates_is_reported_and_restarts_no_member(
    kube: Kube, namespace: str
) -> None:
    orders = EtcdCluster(kube, namespace).apply(replicas=1, tls={"client": "Server"}).becomes_healthy()
    (before,) = orders.pods()
    (member,) = orders.members()
    for command in ("user add root:not-a-secret", "user grant-role root root", "auth enable"):
        etcdctl(orders, *command.split(), member=member)
    orders.becomes_blocked("RejectedByEtcd", "Run etcdctl auth disable")
    orders.becomes("HasQuorum", "True")
    assert [pod["metadata"]["uid"] for pod in orders.pods()] == [before["metadata"]["uid"]]
    etcdctl(orders, "auth", "disable", "--user=root:not-a-secret", member=member)
    orders.becomes_healthy()


def test_an_upgrade_to_another_minor_version_waits_for_a_backup(cluster: Cluster, kube: Kube, namespace: str) -> None:
    Store(kube, namespace).start(cluster)
    orders = EtcdCluster(kube, namespace).apply(replicas=1, backup={"storeName": "prod"}).becomes_healthy()
    orders.change(version="3.7.5")

    def saved() -> str:
        version = orders.status()["version"]  # first: the backup may complete between the two reads
        found = [each for name, each in _backups(orders).items() if name.endswith("-before-3.7.5")]
        assert found, "no backup for the new version"
        if found[0].get("status", {}).get("phase") != "Complete" and version != "3.6.18":
            pytest.fail("the upgrade didn't wait for its backup")
        assert found[0].get("status", {}).get("phase") == "Complete", found[0].get("status")
        return str(found[0]["status"]["restoreTest"]["result"])

    assert eventually(saved) == "Passed"

    def upgraded() -> None:
        assert orders.status()["version"] == "3.7.5", orders.status()["plan"]

    eventually(upgraded)
