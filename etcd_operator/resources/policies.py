"""Builds the NetworkPolicies of a cluster. They allow all that it needs in a namespace that denies everything."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_operator.resources.client_pod import BACKUP_OF
from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.names import CLIENT_PORT, METRICS_PORT, PEER_PORT
from etcd_operator.resources.ownership import CLUSTER_UID, MEMBER, cluster_labels, metadata
from etcd_operator.resources.restore_pod import PROGRESS_PORT, RESTORES

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from etcd_operator.api.cluster import Json
    from etcd_operator.api.network import PolicySettings
    from etcd_operator.resources.names import Identity

OPERATOR_LABELS = {"app.kubernetes.io/name": "etcd-operator"}

_DNS = {"ports": [{"port": 53, "protocol": "UDP"}, {"port": 53, "protocol": "TCP"}]}
"""To any address: the resolver may be a Pod, a cache on the node, or outside Kubernetes."""

_OPENSHIFT_DNS = {
    "to": [{"namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": "openshift-dns"}}}],
    "ports": [{"port": 5353, "protocol": "UDP"}, {"port": 5353, "protocol": "TCP"}],
}

_ANYWHERE: Json = {}
"""For Pods that need the store. A NetworkPolicy can't select it by name."""


def policy_names(identity: Identity) -> tuple[str, str, str]:
    """Return the names of the policies for members, backups and restores. No cluster's name has a dot."""
    return f"{identity.name}.members", f"{identity.name}.backups", f"{identity.name}.restores"


def network_policies(
    identity: Identity,
    settings: PolicySettings,
    operator_namespace: str,
    *,
    streams: bool = False,
    old: Sequence[Json] = (),
) -> dict[str, Json]:
    """Return the policies by name, exactly as the API server stores them.

    `streams` is whether a change stream runs. `old` selects the old members of an adoption, which may have any port.
    """
    members, restores = ({"podSelector": _with_label(identity, label)} for label in (MEMBER, RESTORES))
    backups = {"podSelector": {"matchLabels": {BACKUP_OF: identity.uid}}}
    operator = {
        "namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": operator_namespace}},
        "podSelector": {"matchLabels": OPERATOR_LABELS},
    }
    # No list of peers is empty, which would mean everyone.
    ingress = [
        _rule("from", (operator, backups, *settings.clients), CLIENT_PORT),
        _rule("from", (operator, members, *old), PEER_PORT),
        _rule("from", (operator, *settings.metrics), METRICS_PORT),
    ]
    egress = [_rule("to", (members,), PEER_PORT), _DNS, _OPENSHIFT_DNS]
    egress += [{"to": [_as_stored(peer) for peer in old]}] if old else []
    reports = {"ingress": [_rule("from", (operator,), PROGRESS_PORT)]}
    specs = (
        {**members, "ingress": ingress, "egress": egress},
        {**backups, **(reports if streams else {}), "egress": [_ANYWHERE]},
        {**restores, **reports, "egress": [_ANYWHERE]},
    )
    return {
        name: {
            "apiVersion": Kind.POLICY.value.api_version,
            "kind": Kind.POLICY.value.kind,
            "metadata": metadata(identity, name, cluster_labels(identity)),
            "spec": {**spec, "policyTypes": ["Ingress", "Egress"]},
        }
        for name, spec in zip(policy_names(identity), specs, strict=True)
    }


def _with_label(identity: Identity, label: str) -> Json:
    return {"matchLabels": {CLUSTER_UID: identity.uid}, "matchExpressions": [{"key": label, "operator": "Exists"}]}


def _rule(direction: str, peers: Iterable[Json], port: int) -> Json:
    return {direction: [_as_stored(peer) for peer in peers], "ports": [{"port": port, "protocol": "TCP"}]}


def _as_stored(peer: Json) -> Json:
    """Return a peer without the empty lists and maps inside its parts, which the API server drops."""
    parts = {name: {key: value for key, value in part.items() if value} for name, part in peer.items()}
    for part in parts.values():
        if "matchExpressions" in part:
            part["matchExpressions"] = [{k: v for k, v in each.items() if v} for each in part["matchExpressions"]]
    return parts
