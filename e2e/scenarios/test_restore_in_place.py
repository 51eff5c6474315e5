"""An EtcdRestore replaces the data of a running cluster with a backup. Bad input and cancellations lose nothing."""

import secrets
from contextlib import contextmanager

import pyrage
import pytest

from e2e.support import etcd_process
from e2e.support.backups import back_up
from e2e.support.clusters import EtcdCluster
from e2e.support.etcd import Etcd
from e2e.support.guarantees import wait_for_writes, writing
from e2e.support.invariants import all_members_have_the_same_data
from e2e.support.kube import Kind
from e2e.support.restores import EtcdRestore
from e2e.support.service import service
from e2e.support.store import BUCKET, Store, secret
from e2e.support.waiting import eventually
from e2e.support.watch import Watch
from e2e.support.writer import Writer
from etcd_operator.resources.restore_pod import IDENTITY_KEY

IDENTITY = pyrage.x25519.Identity.generate()
NEWER_VERSION = "3.7.5"
BALLAST = 2**21
"""Random bytes in the database. No backup is smaller."""


@pytest.fixture(scope="module")
def orders(cluster, kube, namespaces):
    """A cluster with the encrypted backup "first", and a write after it."""
    with namespaces.new("restore-in-place") as namespace:
        orders = EtcdCluster(kube, namespace).apply(backup={"storeName": "prod"})
        Store(kube, namespace).start(cluster, encryption={"recipients": [str(IDENTITY.to_public())]})
        for name, identity in (("backup-key", IDENTITY), ("other-key", pyrage.x25519.Identity.generate())):
            kube.apply(secret(name, {IDENTITY_KEY: str(identity)}), namespace=namespace)
        with orders.becomes_healthy().etcd() as etcd:
            for number in range(8):
                etcd.put(f"ballast-{number}", secrets.token_hex(BALLAST // 8))
            etcd.put("order", "saved")
            back_up(orders, "first", restoreTest=False)
            etcd.put("order", "changed")
        yield orders


def _backup(orders, name="first", **changes):
    path = orders.kube.get(Kind.BACKUP, orders.namespace, name)["status"]["path"]
    return {"storeName": "prod", "path": path, "identitySecretName": "backup-key", **changes}


def _uids(objects):
    return {each["metadata"]["name"]: each["metadata"]["uid"] for each in objects}


@contextmanager
def _undisturbed(orders):
    """Check that the members keep their Pods and acknowledge writes during the block."""
    before = _uids(map(orders.pod, orders.members()))
    with writing(orders):
        yield
    assert _uids(map(orders.pod, orders.members())) == before


def _is_refused(orders, reason, words, backup):
    with _undisturbed(orders):
        restore = EtcdRestore(orders, "refused").apply(backup=backup)
        assert restore.becomes_blocked(reason, words)["phase"] == "Preparing"
        restore.delete()


def test_a_wrong_cluster_id_and_the_volumes_of_a_quorum_are_rejected(orders):
    own = orders.status()["clusterID"]
    with _undisturbed(orders):
        wrong = EtcdRestore(orders, "wrong-id").apply(clusterID="abc", backup=_backup(orders))
        wrong.reports(f"spec.clusterID is abc, but orders has the ID {own}", phase="Rejected")
        needless = EtcdRestore(orders, "needless").apply(volumes={"clusterID": own})
        needless.reports("nothing needs to be restored", phase="Rejected")


def test_a_backup_that_is_cut_off_is_refused(orders):
    path = back_up(orders, "cut-off", restoreTest=False)["path"]
    with Store(orders.kube, orders.namespace).client() as s3:
        (found,) = s3.list_objects_v2(Bucket=BUCKET, Prefix=f"{path}/snapshot-")["Contents"]
        whole = s3.get_object(Bucket=BUCKET, Key=found["Key"])["Body"].read()
        s3.put_object(Bucket=BUCKET, Key=found["Key"], Body=whole[: len(whole) // 2])
    _is_refused(orders, "BackupRejected", path, _backup(orders, "cut-off"))
    test = orders.kube.get(Kind.BACKUP, orders.namespace, "cut-off")["status"]["restoreTest"]
    assert (test["result"], "a restore couldn't use it" in test["message"]) == ("Failed", True)


def test_a_snapshot_of_a_newer_etcd_is_refused(orders, tmp_path):
    with etcd_process.running(NEWER_VERSION, tmp_path) as etcd:
        etcd.ctl("put", "order", "newer")
        etcd.ctl("snapshot", "save", str(tmp_path / "newer.db"))
    with Store(orders.kube, orders.namespace).client() as s3:
        s3.put_object(Bucket=BUCKET, Key="newer.db", Body=(tmp_path / "newer.db").read_bytes())
    _is_refused(orders, "BackupRejected", "comes from etcd 3.7", {"storeName": "prod", "path": "newer.db"})


def test_a_store_that_goes_away_during_the_download_is_reported(cluster, orders):
    with Store(orders.kube, orders.namespace).gone_after(cluster, BALLAST * 9 // 10):
        _is_refused(orders, "StoreUnavailable", "", _backup(orders))


def test_a_wrong_key_is_refused_and_a_cancellation_restarts_members_that_were_stopped_for_it(orders):
    before = orders.identities()
    with _undisturbed(orders):
        restore = EtcdRestore(orders, "wrong-key").apply(backup=_backup(orders, identitySecretName="other-key"))
        restore.becomes_blocked("BackupRejected", "identity.txt of Secret other-key")
    restore.change(stopFirst=True)
    restore.reports(phase="Restoring")
    assert not _uids(orders.pods()).keys() & before.keys()
    _is_cancelled(restore, before)


def test_no_room_for_a_volume_is_reported_and_a_restore_is_cancelled_after_its_first_member_has_started(orders):
    before, kube = orders.identities(), orders.kube

    def allow(claims):
        hard = {"persistentvolumeclaims": str(claims)}
        quota = {"apiVersion": "v1", "kind": "ResourceQuota", "metadata": {"name": "claims"}, "spec": {"hard": hard}}
        kube.apply(quota, namespace=orders.namespace)

    claims = len(orders.claims())
    allow(claims)
    with _undisturbed(orders):
        restore = EtcdRestore(orders, "no-room").apply(backup=_backup(orders))
        restore.reports("exceeded quota", phase="Preparing")
    allow(claims + 1)
    restore.reports("exceeded quota", phase="Starting")
    kube.kubectl(f"--namespace={orders.namespace}", "wait", "etcd/orders", "--for=jsonpath={.status.leader}")
    _is_cancelled(restore, before)
    kube.delete(Kind.QUOTA, orders.namespace, "claims")


def _is_cancelled(restore, identities):
    orders = restore.cluster
    restore.delete()
    assert orders.becomes_healthy().identities() == identities
    with Etcd(service(orders)) as etcd:
        assert eventually(lambda: etcd.get("order")) == "changed"


def _what_applications_use(orders):
    names = ("orders-client", "orders-client-ca", "orders-peer-ca")
    found = [orders.kube.get(Kind.SECRET, orders.namespace, name) for name in names]
    address = orders.kube.get(Kind.SERVICE, orders.namespace, orders.status()["clientService"])
    return _uids([address]), _uids(found), [each["data"] for each in found]


def test_a_backup_is_restored_under_a_writer_and_the_undo_has_every_write_up_to_the_fence(orders):
    old_id, before, kube = orders.status()["clusterID"], _what_applications_use(orders), orders.kube
    back_up(orders, "tested")
    orders.becomes("BackupHealthy", "True")
    restore = EtcdRestore(orders, "go-back")
    with Watch(kube, orders.namespace, [Kind.CLUSTER]) as watch, Writer(service(orders), interval=0.05) as written:
        with _undisturbed(orders):
            status = restore.apply(backup=_backup(orders), paused=True).reports(progress="paused")
        assert status["lost"].startswith(f"writes after {status['source']['time']}, at least"), status
        restore.change(paused=False)
        new_id = restore.completes()["clusterID"]
        wait_for_writes(written)
        _is_backed_up(orders, new_id, watch)
    assert _what_applications_use(orders) == before
    with orders.etcd() as etcd:
        assert etcd.get("order") == "saved"
        discarded = etcd.missing(written.acknowledged)
    assert discarded == list(written.acknowledged[: len(discarded)]), "the writer went back to the old cluster"
    all_members_have_the_same_data(orders)

    restore.delete()
    restore.apply(clusterID=old_id, backup=_backup(orders)).reports("nothing is restored", phase="Rejected")

    assert EtcdRestore(orders, "undo").apply(volumes={"clusterID": old_id}).completes()["clusterID"] != new_id
    with orders.etcd() as etcd:
        assert etcd.get("order") == "changed"
        assert etcd.missing(written.acknowledged) == list(written.acknowledged[len(discarded) :])
    assert _what_applications_use(orders) == before


def _is_backed_up(orders, cluster_id, watch):
    """Check that the new cluster gets a backup, and that BackupHealthy is true only because of that one."""
    orders.becomes("BackupHealthy", "True")
    backups = orders.kube.list(Kind.BACKUP, orders.namespace)
    (name,) = (each["metadata"]["name"] for each in backups if each["status"].get("clusterID") == cluster_id)
    for status in (change.object["status"] for change in watch.changes()):
        conditions = {each["type"]: each["status"] for each in status["conditions"]}
        if status.get("clusterID") == cluster_id and conditions["BackupHealthy"] == "True":
            assert status["backup"]["last"]["name"] == name
