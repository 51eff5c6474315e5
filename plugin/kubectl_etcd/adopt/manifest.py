"""Builds the EtcdCluster that adopts a source, with the source's settings."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, NamedTuple
from urllib.parse import urlsplit

from etcd_operator.api import API_VERSION
from etcd_operator.etcd.versions import NEWEST
from etcd_operator.resources.ownership import ADOPTED_FROM, KIND
from etcd_operator.resources.quantity import quantity, whole_number
from kubectl_etcd.adopt.source import client_port, requires_certificates

if TYPE_CHECKING:
    from kubectl_etcd.adopt.source import Source
    from kubectl_etcd.adopt.workload import Workload
    from kubectl_etcd.kube import Json

NEVER = "87600h"
"""The retention for a source that doesn't compact: ten years."""

NUMBERS = {
    "snapshot-count": "snapshotCount",
    "heartbeat-interval": "heartbeatIntervalMs",
    "election-timeout": "electionTimeoutMs",
}
EXTRA = (
    *("max-request-bytes", "max-txn-ops", "max-concurrent-streams", "auth-token-ttl", "bcrypt-cost", "log-level"),
    *("enable-grpc-gateway", "grpc-keepalive-min-time", "grpc-keepalive-interval", "grpc-keepalive-timeout"),
)
"""Flags that are copied as they are."""

COPIED = ("quota-backend-bytes", "auto-compaction-mode", "auto-compaction-retention", "auth-token", *NUMBERS, *EXTRA)

_ETCDS_QUOTA = 2 * 2**30


class Adoption(NamedTuple):
    """The source, and the new cluster's name and namespace. `credentials` are the keys that a client needs."""

    workload: Workload
    source: Source
    name: str
    namespace: str
    credentials: frozenset[str]

    @property
    def settings(self) -> dict[str, str]:
        """The source's settings whose values are known."""
        return {name: value for name, value in self.workload.settings.items() if "$" not in value}

    @property
    def jwt(self) -> dict[str, str] | None:
        """The options of the source's JWTs; None if it has simple tokens."""
        kind, *options = self.settings.get("auth-token", "simple").split(",")
        return {key: value for key, _, value in (each.partition("=") for each in options)} if kind == "jwt" else None

    @property
    def peer_tls(self) -> str:
        """The value of `bootstrap.adopt.peerTLS`."""
        if not any(url.startswith("https:") for each in self.source.members for url in each["peerURLs"]):
            return "Disabled"
        return "Auto" if self.workload.is_on("peer-auto-tls") and "peer-cert-file" not in self.settings else "Mutual"

    def secret(self, purpose: str) -> str:
        """Return the name of a Secret that `--create-secrets` writes: for "source", "token" or "source-peer"."""
        return f"{self.name}-{purpose}"


def manifest(adoption: Adoption) -> Json:
    """Return the EtcdCluster."""
    workload, source = adoption.workload, adoption.source
    etcd = _etcd(adoption)
    adopt = {"endpoints": endpoints(adoption), "clusterID": source.cluster_id}
    adopt |= {"credentialsSecretName": adoption.secret("source")} if adoption.credentials else {}
    adopt |= {"peerTLS": adoption.peer_tls, "stage": "Hold"}
    adopt |= {"peerSecretName": adoption.secret("source-peer")} if adoption.peer_tls == "Mutual" else {}
    spec = {
        "replicas": 3 if len(source.members) < 5 else 5,  # noqa: PLR2004
        "version": str(max(NEWEST.get(source.version.minor, source.version), source.version)),
        "storage": _storage(workload, whole_number(etcd["quota"])),
        "resources": workload.container.get("resources"),
        "etcd": etcd,
        "tls": _tls(workload),
        "auth": _auth(adoption),
        "bootstrap": {"adopt": adopt},
    }
    origin = {ADOPTED_FROM: f"{workload.namespace}/{workload}"}
    about = {"name": adoption.name, "namespace": adoption.namespace, "annotations": origin}
    return {"apiVersion": API_VERSION, "kind": KIND, "metadata": about, "spec": {k: v for k, v in spec.items() if v}}


def _etcd(adoption: Adoption) -> Json:
    settings = adoption.settings
    numbers = {
        name: int(settings[name]) for name in ("quota-backend-bytes", *NUMBERS) if settings.get(name, "").isdigit()
    }
    quota = numbers.get("quota-backend-bytes") or max(_ETCDS_QUOTA, 2 * adoption.source.size)
    retention = settings.get("auto-compaction-retention", "0")
    if not retention.strip("0hms"):
        compaction = {"mode": "Periodic", "retention": NEVER}
    elif settings.get("auto-compaction-mode") == "revision":
        compaction = {"mode": "Revision", "retention": retention}
    else:
        compaction = {"mode": "Periodic", "retention": f"{retention}h" if retention.isdigit() else retention}
    extra = {
        name: settings[name] for name in EXTRA if name in settings and (name, settings[name]) != ("log-level", "info")
    }
    copied = {field: numbers[name] for name, field in NUMBERS.items() if name in numbers}
    return {"quota": quantity(quota), "autoCompaction": compaction, **copied, **({"extraArgs": extra} if extra else {})}


def _storage(workload: Workload, quota: int) -> Json:
    """A volume needs room for the log, and for a second copy of a full database."""
    spec = workload.body["spec"]
    claim: Json = next((each["spec"] for each in spec.get("volumeClaimTemplates", ())), {})
    old = spec.get("storage") or {**claim, "size": claim.get("resources", {}).get("requests", {}).get("storage", 0)}
    gibibytes = -(-max(whole_number(str(old["size"])), 2 * quota + 2**30) // 2**30)
    return {"size": f"{gibibytes}Gi", **({"storageClassName": name} if (name := old.get("storageClassName")) else {})}


def _tls(workload: Workload) -> Json:
    if client_port(workload)[0] == "http":
        return {"peer": "Adopted", "client": "Mutual", "allowPlaintext": True}
    return {"peer": "Adopted", "client": "Mutual" if requires_certificates(workload) else "Server"}


def _auth(adoption: Adoption) -> Json:
    if (jwt := adoption.jwt) is None:
        return {"enabled": True} if adoption.source.has_auth else {}
    return {
        "enabled": adoption.source.has_auth,
        "tokenKeySecretName": adoption.secret("token"),
        "tokenSignMethod": jwt.get("sign-method", ""),
        "tokenTTL": jwt.get("ttl", "5m"),
    }


def endpoints(adoption: Adoption) -> list[str]:
    """Return an address of each member alone. One that several members advertise is a Service."""
    members, (scheme, port) = adoption.source.members, client_port(adoption.workload)
    every = [url for each in members for url in each.get("clientURLs", ())]

    def host(member: Json) -> str:
        own = (
            url
            for url in member.get("clientURLs", ())
            if every.count(url) == 1 and not re.search(r"//(0|127|localhost)\b", url)
        )
        return urlsplit(next(own, member["peerURLs"][0])).hostname or ""

    return [f"{scheme}://{qualified(host(each), adoption.workload.namespace)}:{port}" for each in members]


def qualified(host: str, namespace: str) -> str:
    """Return a name that also resolves in other namespaces, such as the operator's."""
    if ":" in host:
        return f"[{host}]"
    is_short = host.count(".") <= 1 and not host.endswith(f".{namespace}")
    return f"{host}.{namespace}.svc" if is_short else host
