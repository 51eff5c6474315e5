"""Reads where a Service sends its clients."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_operator.kube.errors import NotFound, Refused
from etcd_operator.observation import Unknown
from etcd_operator.resources.kinds import Kind

if TYPE_CHECKING:
    from etcd_operator.kube.port import Kube


async def ready_endpoints(kube: Kube, namespace: str, service: str) -> frozenset[str] | Unknown:
    """Return the Pods that are ready endpoints of the Service.

    `Unknown` if the API server rejects the request. Raises another KubeError if it couldn't answer.
    """
    try:
        slices = await kube.list(Kind.ENDPOINT_SLICE, namespace, labels=f"kubernetes.io/service-name={service}")
    except (Refused, NotFound) as error:
        return Unknown(error.message)
    endpoints = (endpoint for each in slices for endpoint in each.get("endpoints") or ())
    # For Kubernetes, an endpoint without the condition is ready.
    ready = (each for each in endpoints if each.get("conditions", {}).get("ready") is not False)
    return frozenset(each["targetRef"]["name"] for each in ready if "targetRef" in each)
