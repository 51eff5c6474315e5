"""etcd's quota stops writes before the volume is full, and before the memory limit kills a member."""

import pytest

from e2e.support.kube import Kind
from e2e.support.waiting import eventually
from etcd_operator.etcd.errors import EtcdError

LIMIT_RANGE = {
    "apiVersion": "v1",
    "kind": "LimitRange",
    "metadata": {"name": "defaults"},
    "spec": {"limits": [{"type": "Container", "default": {"memory": "512Mi"}}]},
}
VALUE = "v" * 1_400_000
MOST_WRITES = 400


def test_a_volume_without_room_for_the_log_gets_a_warning(orders):
    orders.apply(replicas=1, storage={"size": "512Mi"}).becomes_healthy()
    assert _warnings(orders) == {"VolumeTooSmall"}


def test_the_quota_stops_writes_before_the_limit_of_a_limit_range(orders, kube):
    kube.apply(LIMIT_RANGE, namespace=orders.namespace)
    orders.apply(replicas=1).becomes_healthy()
    (member,) = orders.members()
    before = orders.pod(member)
    assert f"--quota-backend-bytes={256 * 2**20}" in before["spec"]["containers"][0]["args"]
    assert _warnings(orders) == set()

    with orders.etcd() as etcd, pytest.raises(EtcdError, match="space exceeded"):
        _fill(etcd)

    orders.becomes_blocked("NoSpace")
    after = orders.pod(member)
    assert after["metadata"]["uid"] == before["metadata"]["uid"]
    assert after["status"]["containerStatuses"][0]["restartCount"] == 0
    assert _warnings(orders) == {"QuotaAlmostFull"}


def test_a_later_limit_range_keeps_the_quota_and_causes_a_warning(orders, kube):
    (member,) = orders.apply(replicas=1).becomes_healthy().members()
    kube.apply(LIMIT_RANGE, namespace=orders.namespace)
    kube.delete(Kind.POD, orders.namespace, member)

    def warns():
        assert _warnings(orders) == {"MemoryLimitTooLow"}

    eventually(warns)
    assert f"--quota-backend-bytes={3840 * 2**20}" in orders.pod(member)["spec"]["containers"][0]["args"]


def _fill(etcd):
    for number in range(MOST_WRITES):
        etcd.put(f"key-{number}", VALUE)


def _warnings(orders):
    return {each["reason"] for each in orders.status().get("warnings", ())}
