"""Builds the Service for applications, and one for each member for its peers."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_operator.api.network import ServiceSettings
from etcd_operator.resources.names import CLIENT_PORT, PEER_PORT
from etcd_operator.resources.ownership import (
    CLUSTER_UID,
    MEMBER,
    SERVICE_ANNOTATIONS,
    cluster_labels,
    member_labels,
    metadata,
    serving_selector,
)

if TYPE_CHECKING:
    from etcd_operator.api.cluster import Json
    from etcd_operator.observation import Service
    from etcd_operator.resources.names import Identity

_CLIENT = {"name": "client", "port": CLIENT_PORT, "targetPort": CLIENT_PORT, "protocol": "TCP"}
_PEER = {"name": "peer", "port": PEER_PORT, "targetPort": PEER_PORT, "protocol": "TCP"}


def client_service(identity: Identity) -> Json:
    """Return the Service for applications. It selects voters that are ready."""
    return _service(
        identity,
        identity.client_service,
        cluster_labels(identity),
        {"selector": serving_selector(identity), "ports": [_CLIENT]},
    )


def exposure(service: Service, settings: ServiceSettings | None) -> Json:
    """Return the patch that applies `spec.service` to the client Service; empty if it needs none.

    It is one patch, because annotations and source ranges may be what keeps a load balancer private. If the field is
    removed, what it had set is undone. Other annotations stay.
    """
    present = service.meta.annotations
    if settings is None and SERVICE_ANNOTATIONS not in present:
        return {}
    wanted = settings or ServiceSettings()
    annotations: Json = dict.fromkeys(filter(None, present.get(SERVICE_ANNOTATIONS, "").split(",")))
    annotations |= wanted.annotations
    annotations[SERVICE_ANNOTATIONS] = None if settings is None else ",".join(sorted(wanted.annotations))
    spec = {"type": wanted.type, "loadBalancerSourceRanges": list(wanted.source_ranges) or None}
    if all(present.get(key) == value for key, value in annotations.items()) and all(
        service.spec.get(key) == value for key, value in spec.items()
    ):
        return {}
    return {"metadata": {"annotations": annotations}, "spec": spec}


def member_service(identity: Identity, member: str) -> Json:
    """Return the Service with the stable address of one member, whether it is ready or not.

    Its ClusterIP stays the same when the Pod is recreated. With a headless Service and caching DNS, every restart would
    take 20 to 30 s longer (etcd-behavior.md#tls-and-dns).
    """
    spec = {
        "selector": {CLUSTER_UID: identity.uid, MEMBER: member},
        "ports": [_PEER, _CLIENT],
        "publishNotReadyAddresses": True,
    }
    return _service(identity, member, member_labels(identity, member), spec)


def _service(identity: Identity, name: str, labels: dict[str, str], spec: Json) -> Json:
    return {
        "apiVersion": "v1",
        "kind": "Service",
        "metadata": metadata(identity, name, labels),
        "spec": {"type": "ClusterIP", **spec},
    }
