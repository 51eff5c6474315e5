"""What an observation says about the copies of the data."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_operator.etcd.errors import hex_id
from etcd_operator.observation import Unknown
from etcd_operator.plan.facts.stream import streamed_revision
from etcd_operator.recovery.inventory import Evidence

if TYPE_CHECKING:
    from etcd_operator.observation import Observation


def evidence(observed: Observation) -> Evidence:
    """Return the input of the package `recovery`."""
    etcd, record, backups = observed.etcd, observed.cluster.record, observed.backups
    statuses = {name: view.status for name, view in etcd.views.items()}
    return Evidence(
        cluster=observed.cluster,
        claims={**observed.kept_claims, **observed.claims},
        pods=observed.pods,
        backups=backups if isinstance(backups, Unknown) else (*observed.earlier_backups, *backups),
        seen=etcd.highest or observed.last_seen,
        revisions={name: each.revision for name, each in statuses.items() if not isinstance(each, Unknown)},
        serving="" if isinstance(etcd.members, Unknown) else hex_id(etcd.members.cluster_id),
        outages={name: node.outage for name in record.all_members if (node := observed.lost_node_of(name))},
        streamed=streamed_revision(observed, record.epoch),
    )
