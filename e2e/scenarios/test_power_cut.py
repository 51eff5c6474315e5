"""All nodes lose power. The data is on the volumes, so the cluster recovers without help."""

from contextlib import ExitStack

import pytest

from e2e.cluster import Cluster
from e2e.support.clusters import EtcdCluster
from e2e.support.operator import Operator
from e2e.support.waiting import eventually
from e2e.support.writer import Writer


@pytest.mark.serial
@pytest.mark.usefixtures("powered")
@pytest.mark.parametrize("operator_runs", [True, False], ids=["operator up", "operator down"])
def test_no_acknowledged_write_is_lost_if_all_nodes_lose_power(
    orders: EtcdCluster, cluster: Cluster, operator: Operator, *, operator_runs: bool
) -> None:
    """All members look dead for a while, and after a reboot a Pod may briefly be reported as completed.

    Neither is a reason to delete a member or to give up on it.
    """
    orders.apply().becomes_healthy()
    recorded_id, pods = int(orders.status()["clusterID"], 16), {pod["metadata"]["uid"] for pod in orders.pods()}
    with ExitStack() as stack:
        if not operator_runs:
            stack.enter_context(operator.down())
        with orders.etcd() as etcd, Writer(etcd.endpoints) as written:
            eventually(lambda: _has_written_enough(written))
            for node in cluster.nodes:
                cluster.power_off(node)
        for node in cluster.nodes:
            cluster.power_on(node)
        cluster.wait_ready()
        eventually(lambda: _has_recovered(orders, written.acknowledged, recorded_id), every=1)
        assert {pod["metadata"]["uid"] for pod in orders.pods()} == pods
    orders.becomes_healthy()


def _has_written_enough(written: Writer) -> None:
    assert len(written.acknowledged) >= 100, "fewer than 100 writes so far"


def _has_recovered(orders: EtcdCluster, keys: tuple[str, ...], recorded_id: int) -> None:
    """Check that all members run with the same cluster ID, have all acknowledged writes, and accept new ones."""
    with orders.etcd() as etcd:
        statuses = etcd.statuses()
        assert len(statuses) == 3
        assert {status.cluster_id for status in statuses.values()} == {recorded_id}
        assert etcd.missing(keys) == []
        etcd.put("after", "the power cut")
