"""Overrides the settings that would be unsafe while our members are guests of an adoption's source."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from etcd_operator.api.cluster import WhenDeleted
from etcd_operator.plan.facts.adoption import FEWEST_REPLICAS

if TYPE_CHECKING:
    from etcd_operator.observation import Observation


def with_adoption(observed: Observation) -> Observation:
    """Return `observed` with enough replicas, and with claims that outlive the EtcdCluster.

    Hibernation would stop all our voters at once, and their claims may have the last copies of the data.
    """
    cluster, spec = observed.cluster, observed.cluster.spec
    if not cluster.has_source:
        return observed
    storage = replace(spec.storage, when_deleted=WhenDeleted.RETAIN)
    safe = replace(spec, replicas=max(spec.replicas, FEWEST_REPLICAS), storage=storage)
    return replace(observed, cluster=replace(cluster, spec=safe))
