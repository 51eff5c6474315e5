"""Generates the tables of docs/reference/metrics.md from the operator's metrics."""  # noqa: INP001 - see render.py

from __future__ import annotations

from pathlib import Path

from etcd_operator.runtime.metrics import Metrics

PAGE = Path(__file__).parents[1] / "docs" / "reference" / "metrics.md"

_OF_CLUSTERS = "etcd_operator_cluster_"

TEXT = """\
# Metrics

Each replica of the operator serves Prometheus metrics at `/metrics` on port 8080, which its Pod names `http`. Scrape
both replicas: only the active one has series of clusters, and the other one may take over at any time.

etcd's own metrics are at `/metrics` on port 2381 of each member's Pod, which is named `metrics`. Both ports use plain
HTTP without authentication.

This page is written by `deploy/render.py` from `etcd_operator/runtime/metrics.py`.

## Clusters
All these have the labels `namespace` and `cluster`. The values of other labels are [fixed words](status.md), never the
names of members or backups. The operator removes a cluster's series when the cluster is deleted.

The charts' PodMonitors copy `cluster` to [`etcd_cluster`](../guides/monitoring.md#what-is-scraped), which alerts and
dashboards use. Do the same in a scrape job of your own.

{clusters}

## Backups
These have the same labels. A cluster without backups has only the first two.

{backups}

Until there is such a backup, a timestamp is the creation time of the EtcdCluster. An alert on its age therefore fires
for a cluster that never had one, but not for a new cluster. With `restoreTest: Never`, the second timestamp is absent
instead.

The operator reads the values from the status of the EtcdBackups. They survive its restarts, and are rounded as in the
status.

## The operator

{operator}

| `outcome` of a step | Meaning |
| --- | --- |
| `done` | The change was made |
| `conflict` | The object has changed or was deleted since the operator read it. The next reconcile decides again |
| `rejected` | etcd, the API server or an admission policy refused the change, or etcd didn't respond |
| `failed` | Any other failure, such as a timeout of the API server |

## Deprecated names
The first build of 0.1.0 used other names for five metrics. The operator exports the same series under both.

| Use | Instead of |
| --- | --- |
{deprecated}
"""


def rendered() -> str:
    """Return the page."""
    metrics = Metrics()
    head = "| Metric | Type | Labels | Meaning |\n| --- | --- | --- | --- |"
    tables = {"clusters": [head], "backups": [head], "operator": [head], "deprecated": []}
    for metric, labels in metrics.labels.items():
        (family,) = metric.collect()
        of_cluster = family.name.startswith(_OF_CLUSTERS)
        shown = ", ".join(f"`{label}`" for label in (labels[2:] if of_cluster else labels))
        table = ("backups" if "backup" in family.name else "clusters") if of_cluster else "operator"
        cells = (f"`{_name(family.name, family.type)}`", family.type, shown, family.documentation)
        tables[table].append(f"| {' | '.join(cells)} |")
    for family in metrics.registry.collect():
        if (new := family.documentation.removeprefix("Deprecated: use ")) != family.documentation:
            tables["deprecated"].append(f"| `{_name(new, family.type)}` | `{_name(family.name, family.type)}` |")
    return TEXT.format_map({name: "\n".join(rows) for name, rows in tables.items()})


def _name(family: str, kind: str) -> str:
    return f"{family}_total" if kind == "counter" else family
