"""One command gives a managed cluster again after its objects were exported and restored, or its status was lost."""

import json

import pytest

from e2e.support.backups import back_up
from e2e.support.clusters import EtcdCluster
from e2e.support.guarantees import wait_for_writes, writing
from e2e.support.kube import Kind
from e2e.support.maintenance import compact_all
from e2e.support.plugin import Plugin
from e2e.support.service import service
from e2e.support.store import Store
from etcd_operator.resources.ownership import CLUSTER

SELECTOR = f"--selector={CLUSTER}=orders"


@pytest.fixture(scope="module")
def orders(cluster, kube, namespaces):
    with namespaces.new("recover") as namespace:
        Store(kube, namespace).start(cluster)
        spec = {"storage": {"whenDeleted": "Retain"}, "backup": {"storeName": "prod"}}
        orders = EtcdCluster(kube, namespace).apply(**spec).becomes_healthy()
        with orders.etcd() as etcd:
            etcd.put("order", "kept")
        back_up(orders, "before", restoreTest=False)
        yield orders


def _kubectl(orders, *arguments, stdin=""):
    return orders.kube.kubectl(f"--namespace={orders.namespace}", *arguments, stdin=stdin)


def _exported(*objects):
    """Return the objects as Velero restores them."""
    for each in objects:
        each.pop("status", None)
        each["metadata"] = {
            key: each["metadata"][key] for key in ("name", "labels", "annotations") if key in each["metadata"]
        }
    return json.dumps({"apiVersion": "v1", "kind": "List", "items": objects})


def _identity(orders):
    """Return what applications and members would notice a change of."""
    secret = orders.kube.get(Kind.SECRET, orders.namespace, "orders-client")["data"]
    return secret, {each["metadata"]["uid"] for each in orders.pods()}, orders.status()["clusterID"]


def _plugin(orders):
    return Plugin(orders.kube.kubeconfig, orders.namespace)


def test_a_lost_status_is_written_again(orders):
    before = _identity(orders)
    assert "nothing to recover" in _plugin(orders).text("recover", "orders")
    _kubectl(
        orders,
        "patch",
        "etcd/orders",
        "--subresource=status",
        "--type=json",
        '--patch=[{"op":"remove","path":"/status/membership"}]',
    )
    orders.becomes_blocked("StatusLost", "kubectl etcd recover orders")
    _plugin(orders).run("recover", "orders")
    assert _identity(orders.becomes_healthy()) == before


def test_members_that_run_with_a_quorum_keep_serving(orders):
    before, manifest = _identity(orders), _exported(orders.object())
    with writing(orders, service(orders)) as writer:
        _kubectl(orders, "delete", "etcd/orders", "--cascade=orphan")
        _kubectl(orders, "create", "--filename=-", stdin=manifest)
        orders.becomes_blocked("StaleObject", "kubectl etcd recover orders")
        assert "nothing was changed" in _plugin(orders).text("recover", "orders", "--dry-run")
        _plugin(orders).run("recover", "orders")
        assert _identity(orders.becomes_healthy()) == before
        wait_for_writes(writer)
    assert writer.failures == ()
    back_up(orders, "after")
    orders.becomes("BackupHealthy", "True")
    _reverts_to_a_backup_of_the_earlier_uid(orders)


def _reverts_to_a_backup_of_the_earlier_uid(orders):
    with orders.etcd() as etcd:
        mistake = etcd.put("order", "a mistake")
        compact_all(orders)
        flags = ("--key=order", "--from-backup=before", f"--until-revision={mistake}", "--yes")
        assert "/before" in _plugin(orders).text("revert", "orders", *flags)
        assert etcd.get("order") == "kept"


def test_restored_objects_without_pods_are_restored_from_the_volumes(orders):
    secret, _, cluster_id = _identity(orders)
    objects = json.loads(_kubectl(orders, "get", "secrets,services,pdb", SELECTOR, "--output=json"))["items"]
    export = _exported(*(each for each in objects if "kept-ca" not in str(each["metadata"]["labels"])), orders.object())
    orders.delete()
    orders.becomes_gone()
    _kubectl(orders, "create", "--filename=-", stdin=export)
    orders.becomes_blocked("StaleObject")
    assert "nothing was changed" in _plugin(orders).text("recover", "orders", stdin="no\n", code=1)
    assert "Data loss: possibly all writes since" in _plugin(orders).text(
        "restore", "orders", "--from-volumes", "--yes"
    )
    found = _identity(orders.becomes_healthy())
    assert (found[0], found[2] == cluster_id) == (secret, False)
    with orders.etcd() as etcd:
        assert etcd.get("order") == "kept"
