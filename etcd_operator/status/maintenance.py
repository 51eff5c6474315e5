"""Warnings about maintenance that doesn't happen."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_operator.api.maintenance import DEFRAG_ABOVE_PERCENT
from etcd_operator.observation import Unknown
from etcd_operator.plan.facts.defragmentation import is_fragmented
from etcd_operator.resources.ownership import DEFRAGMENT

if TYPE_CHECKING:
    from etcd_operator.observation import Observation


def fragmented(observed: Observation) -> str | None:
    """Return a warning if the last defragmentation has failed, or if one is due that the spec doesn't allow."""
    cluster = observed.cluster
    settings, last = cluster.spec.maintenance, cluster.record.maintenance.round
    if last is not None and last.failure:
        return f"the last defragmentation failed: {last.failure}"
    if settings is not None and (settings.window is not None or len(cluster.record.voters) > 1):
        return None
    percent = DEFRAG_ABOVE_PERCENT if settings is None else settings.defrag_above_percent
    statuses = (view.status for view in observed.etcd.views.values() if not isinstance(view.status, Unknown))
    sizes = ((each.db_size, max(each.db_size_in_use, observed.findings.peak_in_use)) for each in statuses)
    if not any(is_fragmented(size, in_use, percent=percent) for size, in_use in sizes):
        return None
    way = (
        "Set spec.maintenance"
        if settings is None
        else "A single member restarts only in a maintenance window. Set maintenance.window"
    )
    return (
        f"more than {percent}% of the database is free space. {way}, or defragment once with kubectl -n "
        f'{cluster.namespace} annotate --overwrite etcd {cluster.meta.name} {DEFRAGMENT}="$(date +%s)"'
    )


def uncompared(observed: Observation) -> str | None:
    """Return a warning if the last comparison of hashes had no result."""
    failure = observed.cluster.record.maintenance.hashes.failure
    return f"the members' hashes can't be compared, so damaged data may go unnoticed: {failure}" if failure else None
