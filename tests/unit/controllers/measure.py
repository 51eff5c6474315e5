"""Runs the metrics of a cluster over a series of observations."""

from etcd_operator.controllers.cluster_metrics import ClusterMetrics
from etcd_operator.plan.planner import plan
from etcd_operator.runtime.metrics import Metrics
from etcd_operator.status import document
from etcd_operator.status.last_known import LastKnownState
from tests.builders import START_CHECK


def measured(*observations, cluster=None):
    """Return the series of the cluster by name and further labels, such as "alarm:NOSPACE"."""
    metrics, cluster = Metrics(), cluster or ClusterMetrics()
    for observed in observations:
        decision = plan(observed, start_check=START_CHECK, entropy=bytes(16))
        status = document.build(observed, decision, blocked=decision.blocked, memory=LastKnownState())
        cluster.measure(metrics, observed, status, stale=False)
    return {
        ":".join((sample.name.removeprefix("etcd_operator_cluster_"), *[*sample.labels.values()][2:])): sample.value
        for family in metrics.registry.collect()
        for sample in family.samples
        if sample.name.startswith("etcd_operator_cluster_")
    }
