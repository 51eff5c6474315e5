"""Damaged data never wins: not in a scale-down, not in the client Service, and not in a restore from volumes."""

from e2e.support.etcd import Etcd
from e2e.support.kube import Kind
from e2e.support.maintenance import damage_a_value
from e2e.support.restores import EtcdRestore, destroy_volumes
from e2e.support.service import service
from e2e.support.waiting import eventually
from etcd_operator.resources.ownership import DATA_STATE, SERVING


def _value_through_service(orders, value):
    with Etcd(service(orders)) as etcd:
        return eventually(lambda: etcd.get(value[::-1]))


def _with_clients(orders):
    return {pod["metadata"]["name"] for pod in orders.pods() if SERVING in pod["metadata"]["labels"]}


def _recreate_pod(orders, member):
    """Delete the member's Pod as a drain would, and wait until the next one has clients."""
    before = orders.pod(member)["metadata"]["uid"]
    orders.kube.delete(Kind.POD, orders.namespace, member)

    def serves_again():
        assert orders.pod(member)["metadata"]["uid"] != before
        assert member in _with_clients(orders), orders.status()["plan"]

    eventually(serves_again)


def test_a_scale_down_without_maintenance_does_not_keep_only_the_damaged_leader(cluster, orders):
    orders.apply().becomes_healthy()
    members = orders.members()
    with orders.etcd() as etcd:
        damaged = etcd.leader()
    value = damage_a_value(cluster, orders, damaged, is_compared=False)
    orders.scale(1)
    orders.becomes_blocked("CorruptAlarm", "--from-volumes --claim MEMBER")
    assert orders.members() == members
    assert not [claim for claim in map(orders.claim, members) if "deletionTimestamp" in claim["metadata"]]

    good = next(name for name in members if name != damaged)
    source = {"clusterID": orders.status()["clusterID"], "claimName": good}
    EtcdRestore(orders, "from-the-good-member").apply(volumes=source).completes()
    assert len(orders.members()) == 1
    assert _value_through_service(orders, value) == value


def test_only_the_majority_serves_and_a_restore_knows_the_damaged_volume_after_the_cluster_is_deleted(cluster, orders):
    orders.apply(maintenance={"replaceCorrupt": False}, storage={"whenDeleted": "Retain"}).becomes_healthy()
    # Of equal logs, a restore takes the one with the last name.
    lost, good, damaged = sorted(orders.members())
    value = damage_a_value(cluster, orders, damaged)
    _recreate_pod(orders, lost)
    orders.becomes_blocked("CorruptAlarm", f"The data of {damaged} is damaged")
    _recreate_pod(orders, good)
    assert _with_clients(orders) == {lost, good}
    assert orders.claim(damaged)["metadata"]["annotations"][DATA_STATE] == "Damaged"
    assert _value_through_service(orders, value) == value

    def nothing_runs():
        assert orders.pods() == []
        assert orders.kube.find(Kind.SECRET, orders.namespace, "orders-client") is None

    orders.delete()
    eventually(nothing_runs)
    destroy_volumes(orders, lost)
    orders.apply(replicas=1).becomes_blocked("EarlierVolumes")
    status = EtcdRestore.proposed(orders).completes()
    assert (status["source"]["claimName"], status["lost"]) == (good, "possibly the most recent writes")
    assert _value_through_service(orders, value) == value
