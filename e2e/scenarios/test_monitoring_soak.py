"""Half an hour of routine work on a healthy cluster fires no alert."""

import time
from itertools import count

import pytest

from e2e.support.backups import back_up
from e2e.support.clusters import EtcdCluster
from e2e.support.prometheus import install_operator
from e2e.support.service import service
from e2e.support.stack import Stack
from e2e.support.store import Store
from e2e.support.waiting import eventually
from e2e.support.writer import Writer

SECONDS = 30 * 60


@pytest.mark.serial
@pytest.mark.usefixtures("nodes")
def test_no_alert_fires_in_half_an_hour_of_rollouts_resizes_backups_and_drains(
    cluster, kube, namespaces, pytestconfig, record_testsuite_property
):
    if not pytestconfig.getoption("soak"):
        pytest.skip("runs only with --soak")
    install_operator(cluster, kube)
    with namespaces.new("shop") as namespace:
        Store(kube, namespace).start(cluster)
        stack = Stack(kube, namespace).install()
        backup = {"storeName": "prod", "schedule": "*/10 * * * *"}
        orders = EtcdCluster(kube, namespace).apply(backup=backup).becomes_healthy()
        stack.scrapes(namespace, orders.name)
        start = time.time()
        with Writer(service(orders), interval=0.05):
            for turn in count(1):
                _routine(orders, turn, cluster.nodes[turn % len(cluster.nodes)])
                if time.time() - start > SECONDS:
                    break
        eventually(lambda: [stack.replica(number).query("up") for number in range(2)])  # after the last drain
        end = time.time()
        record_testsuite_property("rounds", turn)

        for replica in map(stack.replica, range(2)):
            # An alert can only fire if the rules were evaluated, and saw the work.
            evaluated = replica.history("max(etcd_cluster:voters:count)", start, end)
            assert {"3", "5"} <= {value for _, value in evaluated[0]["values"]}
            assert replica.value("sum(prometheus_rule_evaluation_failures_total)") == 0
            fired = replica.history('ALERTS{alertstate="firing"}', start - 300, end)
            assert [series["metric"] for series in fired] == []


def _routine(orders, turn, node):
    """Restart all members, grow and shrink the cluster, back it up, and drain a node."""
    orders.change(etcd={"snapshotCount": 10_000 + turn})
    orders.becomes_healthy()
    for replicas in (5, 3):
        orders.scale(replicas)
        orders.becomes_healthy()
        Stack(orders.kube, orders.namespace).scrapes(orders.namespace, orders.name, replicas)
    back_up(orders, f"round-{turn}")
    # The store has no volume, so it stays. Prometheus, Alertmanager and the operator are evicted like the members.
    evicted = "--pod-selector=app.kubernetes.io/name in (etcd, etcd-operator, prometheus, alertmanager)"
    orders.kube.kubectl("drain", node, evicted, "--delete-emptydir-data", "--timeout=290s", timeout=300)
    orders.kube.kubectl("uncordon", node)
    orders.becomes_healthy()
