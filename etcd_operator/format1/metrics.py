"""Exports metrics under their names of format 1 as well."""

from __future__ import annotations

from typing import TYPE_CHECKING

from prometheus_client import Metric
from prometheus_client.registry import Collector

if TYPE_CHECKING:
    from collections.abc import Iterator

_OLD_NAMES = {
    "etcd_operator_leader": "etcd_operator_leading",
    "etcd_operator_reconciles": "etcd_operator_passes",
    "etcd_operator_reconcile_duration_seconds": "etcd_operator_pass_duration_seconds",
    "etcd_operator_api_requests": "etcd_operator_api_calls",
    "etcd_operator_cluster_failure_tolerance": "etcd_operator_cluster_quorum_margin",
}


class DeprecatedMetrics(Collector):
    """Copies of the `renamed` metrics, made at each scrape."""

    def __init__(self, *renamed: Collector) -> None:
        self._renamed = renamed

    def collect(self) -> Iterator[Metric]:
        """Yield each metric with all its series under the old name."""
        for family in (family for metric in self._renamed for family in metric.collect()):
            name = _OLD_NAMES[family.name]
            copy = Metric(name, f"Deprecated: use {family.name}", family.type)
            copy.samples = [each._replace(name=name + each.name.removeprefix(family.name)) for each in family.samples]
            yield copy
