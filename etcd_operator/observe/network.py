"""Reads a cluster's NetworkPolicies. Clusters without them cost no request."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from etcd_operator.kube.errors import NotFound, Refused, ServerFailed
from etcd_operator.observation import Policy, Unknown
from etcd_operator.observe import parse
from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.ownership import CLUSTER_UID

if TYPE_CHECKING:
    from etcd_operator.kube.port import Kube
    from etcd_operator.observation import Cluster, Observation


async def with_policies(kube: Kube, observed: Observation, operator_namespace: str) -> Observation:
    """Return `observed` with its policies. Raises Unreachable if the API server doesn't answer."""
    cluster = observed.cluster
    if cluster.spec.network_policy is None and "networkPolicies" not in cluster.status:
        return observed
    return replace(observed, policies=await _policies(kube, cluster), operator_namespace=operator_namespace)


async def _policies(kube: Kube, cluster: Cluster) -> dict[str, Policy] | Unknown:
    try:
        bodies = await kube.list(Kind.POLICY, cluster.namespace, labels=f"{CLUSTER_UID}={cluster.meta.uid}")
    except (Refused, NotFound, ServerFailed) as error:
        return Unknown(error.message)
    policies = (Policy(parse.meta(body), body["spec"]) for body in bodies)
    return {policy.meta.name: policy for policy in policies if policy.meta.owner == cluster.meta.uid}
