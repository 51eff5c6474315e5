"""Imitates OpenShift's restricted SCC in one namespace: Pods without IDs get them, and other IDs are rejected."""

from collections.abc import Iterator
from contextlib import contextmanager

from e2e.cluster import Cluster
from e2e.support.admission import Response, Webhook, pods_only_if
from e2e.support.kube import Json, Kube

ASSIGNED = 1000700000

_IN_RANGE = f"""
object.spec.securityContext.fsGroup == {ASSIGNED} &&
(object.spec.containers + object.spec.?initContainers.orValue([])).all(each,
  each.securityContext.runAsUser >= {ASSIGNED} && each.securityContext.runAsUser < {ASSIGNED} + 10000)
"""


@contextmanager
def restricted_scc(cluster: Cluster, kube: Kube, namespace: str) -> Iterator[None]:
    """Apply it while the context is open. Raises ExistingClusterError on an existing cluster."""
    with (
        Webhook(cluster, kube, namespace, Response(_assign, in_dry_runs=True)),
        pods_only_if(kube, namespace, _IN_RANGE, "unable to validate against any security context constraint"),
    ):
        yield


def _assign(spec: Json) -> None:
    """Like the SCC, give the user to each container, and `fsGroup` to the Pod."""
    context = spec.setdefault("securityContext", {})
    context.setdefault("fsGroup", ASSIGNED)
    for container in (*spec.get("initContainers", ()), *spec["containers"]):
        container.setdefault("securityContext", {}).setdefault("runAsUser", context.get("runAsUser", ASSIGNED))
