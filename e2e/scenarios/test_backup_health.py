"""BackupHealthy is true only if a restore without a path would bring back the cluster's data."""

import pytest

from e2e.support.backups import back_up, create_backup
from e2e.support.clusters import EtcdCluster
from e2e.support.damage import Volume
from e2e.support.kube import Kind
from e2e.support.store import BUCKET, Store
from e2e.support.waiting import eventually

BACKUP = {"storeName": "prod"}


@pytest.fixture
def orders(cluster, kube, namespace):
    Store(kube, namespace).start(cluster)
    return EtcdCluster(kube, namespace)


def lose(orders):
    orders.delete()
    orders.becomes_gone()

    def no_claims():
        assert not orders.claims()

    eventually(no_claims)


def reports(orders, reason, *words):
    def check():
        condition = orders.condition("BackupHealthy")
        assert condition["reason"] == reason, condition
        assert all(each in condition["message"] for each in words), condition

    eventually(check)


def warns(orders, reason, words):
    def check():
        found = {each["reason"]: each["message"] for each in orders.status().get("warnings", ())}
        assert words in found.get(reason, ""), found

    eventually(check)


def test_a_cluster_that_comes_back_empty_points_to_the_earlier_backups(orders):
    orders.apply(replicas=1, backup=BACKUP).becomes_healthy()
    with orders.etcd() as etcd:
        etcd.put("data", "precious")
    old = back_up(orders, "before-migration")
    lose(orders)
    orders.kube.delete(Kind.BACKUP, orders.namespace, "before-migration")
    orders.apply(replicas=1, backup=BACKUP).becomes_healthy()
    create_backup(orders, "before-migration")

    def points_to_the_old_one():
        status = orders.kube.get(Kind.BACKUP, orders.namespace, "before-migration").get("status", {})
        assert (status.get("phase"), status.get("existingPath")) == ("Failed", old["path"]), status

    eventually(points_to_the_old_one)
    back_up(orders, "empty")
    reports(orders, "EarlierBackups", old["path"], old["createdAt"], f"revision {old['revision']}, 1 keys")
    orders.change(backup={"dismissedClusters": [old["clusterUID"]]})
    reports(orders, "BackedUp")


def test_a_member_with_other_data_is_named_and_not_backed_up(cluster, orders):
    good, bad = "balance=" + "1" * 24, "balance=" + "9" * 24
    orders.apply(replicas=3, backup=BACKUP).becomes_healthy()
    with orders.etcd() as etcd:
        etcd.put("account", good)
        follower = next(member for member in orders.members() if member != etcd.leader())

        def damaged():
            Volume.of(cluster, orders.kube, orders.claim(follower)).overwrite_in_database(good, bad)
            etcd.put("other", "value")  # until the next write, etcd reads the old value from a cache
            assert etcd.get("account", member=follower) == bad

        eventually(damaged)
    back_up(orders, "compared")
    warns(orders, "MemberDataDiffers", follower)
    lose(orders)
    orders.apply(replicas=1, bootstrap={"restore": BACKUP}).becomes_healthy()
    with orders.etcd() as etcd:
        assert etcd.get("account") == good


def test_a_lost_backup_and_one_that_cannot_start_are_reported(orders):
    orders.apply(replicas=1, backup=BACKUP).becomes_healthy()
    tested = back_up(orders, "tested")
    reports(orders, "BackedUp")
    with Store(orders.kube, orders.namespace).client() as s3:
        s3.delete_object(Bucket=BUCKET, Key=f"{tested['path']}/manifest.json")
    quota = {"metadata": {"name": "cpu"}, "spec": {"hard": {"requests.cpu": "4"}}}
    orders.kube.create(Kind.QUOTA, orders.namespace, quota)

    def enforced():
        assert orders.kube.get(Kind.QUOTA, orders.namespace, "cpu").get("status", {}).get("hard")

    eventually(enforced)
    create_backup(orders, "next", restoreTest=False)
    reports(orders, "BackupBlocked", "failed quota", "backup.resources")
    orders.change(backup={"resources": {"requests": {"cpu": "10m"}}})
    warns(orders, "BackupsLost", "tested: it was deleted")
    reports(orders, "NotTested")
