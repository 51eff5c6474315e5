"""The operator's metrics for Prometheus."""

from __future__ import annotations

from prometheus_client import generate_latest

from etcd_operator.resources.kinds import Kind
from etcd_operator.runtime.metrics import Metrics


def text(metrics: Metrics) -> str:
    """Return all samples in the format of Prometheus."""
    return generate_latest(metrics.registry).decode()


def test_api_requests_are_counted_by_verb_resource_and_code() -> None:
    metrics = Metrics()
    for code in (200, 200, 0):
        metrics.on_call("list", Kind.CLAIM, code)
    resource = 'resource="persistentvolumeclaims",verb="list"'
    assert f'etcd_operator_api_requests_total{{code="200",{resource}}} 2.0' in text(metrics)
    assert f'etcd_operator_api_requests_total{{code="0",{resource}}} 1.0' in text(metrics)


def test_only_the_series_of_the_deleted_cluster_are_removed() -> None:
    metrics = Metrics()
    for name in ("orders", "users"):
        metrics.reconciles.labels("shop", name, "done").inc()
        metrics.reconciles.labels("shop", name, "failed").inc()
        metrics.steps.labels("shop", name, "Create", "done").inc()
        metrics.failure_tolerance.labels("shop", name).set(1)
        metrics.leader_changes.labels("shop", name).inc()
        metrics.blocked.labels("shop", name).set(1)
    metrics.forget("shop", "orders")
    assert 'cluster="orders"' not in text(metrics)
    assert text(metrics).count('cluster="users"') >= 6


def test_a_cluster_without_series_can_be_removed() -> None:
    metrics = Metrics()
    metrics.forget("shop", "orders")
    assert "cluster=" not in text(metrics)


def test_two_operators_in_one_process_have_separate_metrics() -> None:
    one, other = Metrics(), Metrics()
    one.leader.set(1)
    assert "etcd_operator_leader 0.0" in text(other)
