"""CAs are rotated, and replaced by a user's own, while an application writes."""

import base64
from dataclasses import replace
from datetime import UTC, datetime

import pytest
from cryptography import x509

from e2e.support import tls
from e2e.support.backups import back_up
from e2e.support.certificates import foreign
from e2e.support.etcd import Etcd
from e2e.support.guarantees import writing
from e2e.support.kube import Kind, KubeError
from e2e.support.rotation import awaits_confirmation, complete_rotation, request_rotation
from e2e.support.service import service
from e2e.support.store import Store
from e2e.support.waiting import eventually
from etcd_operator.etcd.errors import UnreachableError
from etcd_operator.resources.names import CLIENT_PORT


def _data(orders, name):
    found = orders.kube.get(Kind.SECRET, orders.namespace, name)["data"]
    return {key: base64.b64decode(value) for key, value in found.items()}


def _provide(orders, name, pair, root):
    """Write a Secret as cert-manager does."""
    data = {"tls.crt": pair.certificate, "tls.key": pair.key, "ca.crt": root.certificate}
    body = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name}, "type": "kubernetes.io/tls"}
    encoded = {key: base64.b64encode(value).decode() for key, value in data.items()}
    orders.kube.apply({**body, "data": encoded}, namespace=orders.namespace)


def test_a_rotation_loses_no_write_and_locks_out_old_certificates(orders):
    orders.apply().becomes_healthy()
    members, old = orders.identities(), service(orders)["orders"]
    old_ca = orders.kube.get(Kind.SECRET, orders.namespace, "orders-client-ca")["data"]
    with writing(orders):
        request_rotation(orders, "1")
        rotation = awaits_confirmation(orders)
    with writing(orders):
        complete_rotation(orders, rotation)
        orders.becomes_healthy()
    assert orders.identities() == members

    stolen = replace(old, tls=replace(old.tls, ca=_data(orders, "orders-client")["ca.crt"]))
    with Etcd({"orders": stolen}) as etcd, pytest.raises(UnreachableError):
        etcd.status("orders")

    orders.kube.patch(Kind.SECRET, orders.namespace, "orders-client-ca", {"data": old_ca})
    orders.becomes_blocked("CAUnusable", "an old copy")
    with orders.etcd() as etcd:
        etcd.put("still", "served")


def test_a_cluster_starts_with_its_own_ca_and_changes_to_its_own_server_certificate(orders, cluster):
    now = datetime.now(UTC)
    root, public = foreign("root", use_rsa=True, now=now), foreign("public", now=now)
    Store(orders.kube, orders.namespace).start(cluster)
    settings = {"clientCASecretName": "team-ca", "extraNames": ["etcd.example.com"]}
    orders.apply(replicas=1, tls=settings, backup={"storeName": "prod"})
    orders.becomes_blocked("TLSSecretUnusable", "doesn't exist")
    _provide(orders, "team-ca", foreign("team", by=root, use_rsa=True, now=now), root)
    orders.becomes_healthy()
    (member,) = orders.members()
    assert _data(orders, "orders-client")["ca.crt"] == root.certificate
    assert "etcd.example.com" in _served(orders, member).extensions.get_extension_for_class(
        x509.SubjectAlternativeName
    ).value.get_values_for_type(x509.DNSName)

    with pytest.raises(KubeError, match="remove extraNames"):
        orders.change(tls={"serverSecretName": "public"})
    server = foreign("etcd", by=public, dns=[f"orders.{orders.namespace}.svc"], use_rsa=True, now=now)
    _provide(orders, "public", server, public)
    orders.change(tls={"serverSecretName": "public", "extraNames": None})
    complete_rotation(orders, awaits_confirmation(orders))
    orders.becomes_healthy()
    assert _served(orders, member) == x509.load_pem_x509_certificate(server.certificate)
    with Etcd(service(orders)) as etcd:
        eventually(lambda: etcd.put("key", "value"))
    assert back_up(orders, "afterwards")["revision"] > 1


def _served(orders, member):
    return tls.server_certificate(orders.pod(member)["status"]["podIP"], CLIENT_PORT, tls.anonymous())
