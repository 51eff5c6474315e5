"""Prometheus metrics of the operator and of each cluster."""

from __future__ import annotations

from typing import TYPE_CHECKING

from prometheus_client import CollectorRegistry, Counter, Gauge, Histogram

from etcd_operator.format1.metrics import DeprecatedMetrics

if TYPE_CHECKING:
    from etcd_operator.resources.kinds import Kind

_CLUSTER = ("namespace", "cluster")


class Metrics:
    """The operator's metrics, in their own registry."""

    def __init__(self) -> None:
        self.registry = CollectorRegistry()
        self.leader = Gauge("etcd_operator_leader", "1 while this replica holds the Lease", registry=self.registry)
        self.reconciles = Counter(
            "etcd_operator_reconciles", "Reconciles by outcome", (*_CLUSTER, "outcome"), registry=self.registry
        )
        self.reconcile_seconds = Histogram(
            "etcd_operator_reconcile_duration_seconds",
            "Duration of a reconcile",
            buckets=(0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10),
            registry=self.registry,
        )
        self.steps = Counter(
            "etcd_operator_steps", "Steps by kind and outcome", (*_CLUSTER, "kind", "outcome"), registry=self.registry
        )
        self.api_requests = Counter(
            "etcd_operator_api_requests",
            "Requests to the API server; code 0 is no answer",
            ("verb", "resource", "code"),
            registry=self.registry,
        )
        self.failure_tolerance = Gauge(
            "etcd_operator_cluster_failure_tolerance",
            "How many more voters may fail before the quorum is lost; negative when it is lost",
            _CLUSTER,
            registry=self.registry,
        )
        self.leader_changes = Counter(
            "etcd_operator_cluster_leader_changes", "Changes of etcd's leader seen", _CLUSTER, registry=self.registry
        )
        self.status_stale = Gauge(
            "etcd_operator_cluster_status_stale",
            "1 while the status can't be saved and therefore shows an older state",
            _CLUSTER,
            registry=self.registry,
        )
        self.backup_healthy = Gauge(
            "etcd_operator_cluster_backup_healthy",
            "1 if there are recent backups, and one of them was restored to test it",
            _CLUSTER,
            registry=self.registry,
        )
        self.last_backup = Gauge(
            "etcd_operator_cluster_last_backup_timestamp_seconds",
            "When the newest backup was stored; without one, when the cluster was created",
            _CLUSTER,
            registry=self.registry,
        )
        self.last_tested_backup = Gauge(
            "etcd_operator_cluster_last_tested_backup_timestamp_seconds",
            "When the newest backup that passed a restore test was stored; without one, when the cluster was created",
            _CLUSTER,
            registry=self.registry,
        )
        self.backup_seconds, self.backup_bytes, self.restore_seconds = (
            Gauge(f"etcd_operator_cluster_backup_{name}", meaning, _CLUSTER, registry=self.registry)
            for name, meaning in (
                ("duration_seconds", "How long the last backup took to save"),
                ("size_bytes", "What the last backup takes in the store"),
                ("restore_seconds", "How long the last successful restore test took, download included"),
            )
        )
        self.blocked = Gauge(
            "etcd_operator_cluster_blocked", "How many actions are blocked", _CLUSTER, registry=self.registry
        )
        renamed = (self.leader, self.reconciles, self.reconcile_seconds, self.api_requests, self.failure_tolerance)
        self.registry.register(DeprecatedMetrics(*renamed))

    def on_call(self, verb: str, kind: Kind, code: int) -> None:
        """Count a request to the API server."""
        self.api_requests.labels(verb, kind.value.plural, str(code)).inc()

    def forget(self, namespace: str, cluster: str) -> None:
        """Remove the series of a deleted cluster."""
        metrics = (
            self.reconciles,
            self.steps,
            self.failure_tolerance,
            self.leader_changes,
            self.status_stale,
            self.backup_healthy,
            self.last_backup,
            self.last_tested_backup,
            self.backup_seconds,
            self.backup_bytes,
            self.restore_seconds,
            self.blocked,
        )
        for metric in metrics:
            metric.remove_by_labels({"namespace": namespace, "cluster": cluster})
