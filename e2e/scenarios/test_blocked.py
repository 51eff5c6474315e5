"""If something prevents a cluster from starting, `Blocked` has the cause. The operator continues once it is gone."""

import base64

import pytest

from e2e.support.clusters import NO_SUCH_VERSION, EtcdCluster
from e2e.support.kube import Json, Kind, Kube
from e2e.support.namespaces import limit_pods
from e2e.support.storage import storage_class
from e2e.support.waiting import throughout


def test_an_unavailable_image_is_reported_and_can_be_corrected(orders: EtcdCluster) -> None:
    orders.apply(replicas=1, version=NO_SUCH_VERSION)
    message = orders.becomes_blocked("ImageUnavailable")
    assert f"v{NO_SUCH_VERSION}" in message
    orders.apply(replicas=1).becomes_healthy()


def test_a_node_selector_that_matches_no_node_is_reported_and_can_be_corrected(orders: EtcdCluster) -> None:
    orders.apply(replicas=1, pod={"nodeSelector": {"disk": "of-gold"}})
    orders.becomes_blocked("Unschedulable", "didn't match Pod's node affinity/selector")
    orders.apply(replicas=1).becomes_healthy()


def test_a_missing_storage_class_is_reported_and_can_be_created_later(orders: EtcdCluster, kube: Kube) -> None:
    """A new cluster must not fail permanently because something that it needs is created a little later."""
    later = f"later-{orders.namespace}"
    orders.apply(replicas=1, storage={"storageClassName": later, "whenDeleted": "Delete"})
    orders.becomes_blocked("VolumeUnavailable", later)
    with storage_class(kube, later):
        orders.becomes_healthy()


def test_a_quota_that_is_too_small_is_reported_and_can_be_raised(orders: EtcdCluster, kube: Kube) -> None:
    limit_pods(kube, orders.namespace, 2)
    orders.apply()
    message = orders.becomes_blocked("RejectedByKubernetes", "exceeded quota: small")
    assert "pods=2" in message
    kube.patch(Kind.QUOTA, orders.namespace, "small", {"spec": {"hard": {"pods": "10"}}})
    orders.becomes_healthy()


@pytest.mark.parametrize(
    ("kind", "body"),
    [
        (Kind.SERVICE, {"metadata": {"name": "orders"}, "spec": {"ports": [{"port": 80}]}}),
        (Kind.SECRET, {"metadata": {"name": "orders-client"}, "data": {"password": base64.b64encode(b"x").decode()}}),
    ],
    ids=["Service", "Secret"],
)
def test_an_unowned_object_with_the_same_name_is_reported_and_not_changed(
    orders: EtcdCluster, kube: Kube, kind: Kind, body: Json
) -> None:
    name = body["metadata"]["name"]
    before = kube.create(kind, orders.namespace, body)
    orders.apply(replicas=1)
    message = orders.becomes_blocked("NameConflict")
    assert f'"{name}" already exists' in message
    assert "doesn't belong to this cluster" in message

    def the_object_is_not_changed() -> None:
        assert kube.get(kind, orders.namespace, name) == before

    throughout(the_object_is_not_changed, seconds=5)
    kube.delete(kind, orders.namespace, name)
    orders.becomes_healthy()


def test_a_blocked_cluster_does_not_delay_another_cluster(orders: EtcdCluster, kube: Kube) -> None:
    orders.apply(version=NO_SUCH_VERSION)
    orders.becomes_blocked("ImageUnavailable")
    EtcdCluster(kube, orders.namespace, "invoices").apply(replicas=1).becomes_healthy()
    assert orders.condition("Blocked")["status"] == "True"
