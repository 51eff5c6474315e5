"""Builds the Secrets that the manifest names. They are copies, because uninstalling the source deletes its own."""

from __future__ import annotations

import base64
from typing import TYPE_CHECKING

from etcd_operator import pki
from etcd_operator.api.adoption import ADOPT_FOR
from kubectl_etcd.adopt.manifest import endpoints
from kubectl_etcd.adopt.workload import content, secret_data
from kubectl_etcd.clusters import name_of
from kubectl_etcd.errors import PluginError

if TYPE_CHECKING:
    from kubectl_etcd.adopt.manifest import Adoption
    from kubectl_etcd.kube import Json, Kube


def secrets(kube: Kube, adoption: Adoption, credentials: dict[str, bytes], peer_ca: str | None) -> list[Json]:
    """Return the Secrets. `peer_ca` names one with the key of the source's peer CA. Raises PluginError."""
    # The operator sends the credentials only to the addresses that their Secret names.
    found = {"source": credentials | {"endpoints": ",".join(endpoints(adoption)).encode()}} if credentials else {}
    if (jwt := adoption.jwt) is not None:
        key = content(kube, adoption.workload, adoption.workload.secret_of(jwt.get("priv-key", "")))
        if key is None:
            raise PluginError(
                f"the source's JWT key isn't in a Secret. Create Secret {adoption.secret('token')} with the key in "
                f"token.key and the label {ADOPT_FOR}={adoption.name}"
            )
        found["token"] = {"token.key": key}
    if adoption.peer_tls == "Mutual":
        found["source-peer"] = _peer_certificates(kube, adoption, peer_ca)
    return [
        {
            "apiVersion": "v1",
            "kind": "Secret",
            "metadata": {
                "name": adoption.secret(purpose),
                "namespace": adoption.namespace,
                "labels": {ADOPT_FOR: adoption.name},
            },
            "data": {key: base64.b64encode(value).decode() for key, value in data.items()},
        }
        for purpose, data in found.items()
    ]


def _peer_certificates(kube: Kube, adoption: Adoption, name: str | None) -> dict[str, bytes]:
    """The old members check the sender's address against a certificate's names, so the one for dialing has none."""
    workload = adoption.workload
    if name is None and workload.kind == "etcdcluster":
        name = f"{name_of(workload.body)}-peer-ca"
    if name is None:
        raise PluginError(
            "the source's members use certificates of their own CA. Name a Secret with that CA in tls.crt and tls.key "
            "with --peer-ca. Its key only signs two certificates here, and isn't copied"
        )
    data = secret_data(kube, workload.namespace, name)
    prefix = "ca" if "ca.key" in data else "tls"
    ca, now = pki.KeyPair(data.get(f"{prefix}.crt", b""), data.get(f"{prefix}.key", b"")), kube.now()
    if problem := pki.ca_problem(ca, now=now):
        raise PluginError(f"Secret {name} has no usable CA in {prefix}.crt and {prefix}.key: {problem}")
    trusted = content(kube, workload, workload.secret_of(workload.settings.get("peer-trusted-ca-file", "")))
    found = {"ca.crt": trusted or ca.certificate}
    for prefix, names in (("tls", [f"*.{adoption.namespace}.svc"]), ("dial", [])):
        pair = pki.issue(ca, pki.Profile.PEER, common_name=adoption.name, names=names, fresh=pki.fresh(), now=now)
        found |= {f"{prefix}.crt": pair.certificate, f"{prefix}.key": pair.key}
    return found
