"""The manifests of docs/guides/own-ca.md work with the real cert-manager, through renewals of all certificates."""

import base64
import re
from datetime import UTC, datetime
from pathlib import Path

import pytest
import yaml
from cryptography import x509

from e2e.cluster.local import LocalCluster
from e2e.support import cert_manager, tls
from e2e.support.certificates import foreign
from e2e.support.clusters import manifest
from e2e.support.etcd import Etcd
from e2e.support.guarantees import writing
from e2e.support.kube import Kind
from e2e.support.rotation import awaits_confirmation, complete_rotation
from e2e.support.service import service
from e2e.support.waiting import eventually
from etcd_operator.resources.names import CLIENT_PORT

GUIDE = Path(__file__).parents[2] / "docs" / "guides" / "own-ca.md"
OWN_CA, OWN_SERVER = re.findall(r"```yaml\n(.*?)```", GUIDE.read_text(), re.DOTALL)


@pytest.fixture(scope="module")
def manager(cluster, kube, namespaces):
    if not isinstance(cluster, LocalCluster):
        pytest.skip("this would replace the CRDs of the cluster's own cert-manager")
    with namespaces.new("cert-manager") as namespace, cert_manager.running(kube, namespace) as found:
        yield found


@pytest.fixture
def company(manager, namespace):
    """The name of a ClusterIssuer, and of the Certificate of its root."""
    name = f"company-{namespace}"
    spec = {"isCA": True, "commonName": "company", "secretName": name, "duration": "87600h"}
    root = _object("Certificate", name, **spec, issuerRef={"name": "self-signed"})
    manager.kube.apply([_object("Issuer", "self-signed", selfSigned={}), root], namespace=manager.namespace)
    manager.issued(manager.namespace, name)
    manager.kube.apply(_object("ClusterIssuer", name, ca={"secretName": name}), namespace=namespace)
    yield name
    manager.kube.kubectl("delete", "clusterissuer", name)


def test_a_client_ca_is_renewed_without_a_rotation(manager, company, orders):
    _apply(orders, OWN_CA, company)
    members, before = orders.identities(), _certificate(orders, "orders-ca")
    with writing(orders):
        manager.renew(orders.namespace, "orders-ca")
        renewed = _certificate(orders, "orders-ca")
        assert (renewed != before, renewed.public_key() == before.public_key()) == (True, True)
        eventually(lambda: _has(orders, "orders-client-ca", renewed))
        orders.becomes_healthy()
    assert "rotation" not in orders.status()["certificates"]
    assert orders.identities() == members
    _accepts(service(orders))


def test_a_server_certificate_is_renewed_and_then_its_root(manager, company, orders):
    _apply(orders, OWN_SERVER, company)
    pods, application = _pod_uids(orders), service(orders)
    with writing(orders):
        manager.renew(orders.namespace, "orders-server")
        eventually(lambda: _all_serve(orders, _certificate(orders, "orders-server")))
    _accepts(application)

    manager.renew(manager.namespace, company)  # with a new key, which is cert-manager's default
    eventually(lambda: _has_the_root_of(manager, company, orders))
    rotation = awaits_confirmation(orders)
    _accepts(application)
    with writing(orders):
        complete_rotation(orders, rotation)
        orders.becomes_healthy()
    _all_serve(orders, _certificate(orders, "orders-server"))
    _accepts(service(orders))
    assert _pod_uids(orders) == pods


def test_a_ca_of_an_older_cert_manager_gets_another_key_identifier_and_locks_no_client_out(manager, orders):
    """Up to 1.18, the identifier was a SHA-1 hash, as that of `foreign` is."""
    old = foreign("orders etcd CA", now=datetime.now(UTC))
    data = {"tls.crt": old.certificate.decode(), "tls.key": old.key.decode(), "ca.crt": old.certificate.decode()}
    secret = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "orders-ca"}, "type": "kubernetes.io/tls"}
    orders.kube.apply({**secret, "stringData": data}, namespace=orders.namespace)
    orders.apply(replicas=1, tls={"clientCASecretName": "orders-ca"}).becomes_healthy()
    application, before = service(orders), _certificate(orders, "orders-ca")

    certificate, _ = yaml.safe_load_all(OWN_CA.replace("shop", orders.namespace))
    certificate["spec"]["issuerRef"] = {"name": "self-signed"}
    orders.kube.apply([_object("Issuer", "self-signed", selfSigned={}), certificate], namespace=orders.namespace)
    manager.renew(orders.namespace, "orders-ca")
    renewed = _certificate(orders, "orders-ca")
    assert (renewed.public_key(), renewed.subject) == (before.public_key(), before.subject)
    assert _key_identifier(renewed) != _key_identifier(before)

    rotation = awaits_confirmation(orders)
    _accepts(application)
    application = service(orders)
    complete_rotation(orders, rotation)
    orders.becomes_healthy()
    _accepts(application)
    _accepts(service(orders))


def _object(kind, name, **spec):
    return {"apiVersion": cert_manager.API_VERSION, "kind": kind, "metadata": {"name": name}, "spec": spec}


def _apply(orders, text, company):
    """Apply the guide's manifests in this scenario's namespace, with small Pods."""
    certificate, cluster = yaml.safe_load_all(text.replace("shop", orders.namespace).replace("company", company))
    cluster["spec"] |= {key: manifest()["spec"][key] for key in ("resources", "storage")}
    orders.kube.kubectl("apply", "--filename=-", stdin=yaml.safe_dump_all([certificate, cluster]))
    orders.becomes_healthy()


def _certificate(orders, secret, key="tls.crt", namespace=None):
    found = orders.kube.get(Kind.SECRET, namespace or orders.namespace, secret)["data"][key]
    return x509.load_pem_x509_certificate(base64.b64decode(found))


def _key_identifier(certificate):
    return certificate.extensions.get_extension_for_class(x509.SubjectKeyIdentifier).value


def _has(orders, secret, certificate):
    assert _certificate(orders, secret) == certificate
    assert orders.status()["certificates"]["clientCA"]["generation"] > 0


def _has_the_root_of(manager, company, orders):
    """Renew the server certificate until cert-manager's cache has the issuer's new Secret."""
    manager.renew(orders.namespace, "orders-server")
    assert _certificate(orders, "orders-server", "ca.crt") == _certificate(orders, company, namespace=manager.namespace)


def _all_serve(orders, certificate):
    for pod in orders.pods():
        assert tls.server_certificate(pod["status"]["podIP"], CLIENT_PORT, tls.anonymous()) == certificate


def _accepts(endpoints):
    with Etcd(endpoints) as etcd:
        eventually(lambda: etcd.put("key", "value"))


def _pod_uids(orders):
    return {pod["metadata"]["uid"] for pod in orders.pods()}
