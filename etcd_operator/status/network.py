"""Builds `status.networkPolicies`."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_operator.observation import Unknown
from etcd_operator.resources.names import Identity
from etcd_operator.resources.policies import policy_names

if TYPE_CHECKING:
    from etcd_operator.observation import Observation


def policies_status(observed: Observation) -> list[str] | None:
    """Return the policies that exist or are about to. While there are any, the operator reads them."""
    cluster = observed.cluster
    if cluster.spec.network_policy is not None:
        return list(policy_names(Identity(cluster.meta.name, cluster.namespace, cluster.meta.uid)))
    if isinstance(observed.policies, Unknown):
        return list(cluster.status["networkPolicies"])
    return sorted(observed.policies) or None
