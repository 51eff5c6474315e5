"""The certificates of `pki/` with real etcd: which clients each port accepts, and how certificates are renewed."""

import http.client
import ssl
from collections.abc import Callable
from dataclasses import replace
from datetime import UTC, datetime

import pytest
from cryptography import x509

from etcd_operator import pki
from etcd_operator.etcd import grpc_client
from etcd_operator.etcd.client import Endpoint, Tls
from etcd_operator.etcd.errors import UnreachableError
from etcd_operator.etcd.grpc_client import GrpcEtcdClient
from etcd_operator.etcd.versions import Version
from tests.integration.etcd_servers import CAs, Lab, Server, failed, healthy, tls_context, until

WITHIN = 30.0


def members_on_peer_port(server: Server, shown: pki.KeyPair | None) -> str:
    """Return the cluster ID that the peer port reports to a client with the certificate `shown`."""
    assert server.cas is not None
    context = tls_context(server.directory, server.cas.peer.certificate, shown)
    connection = http.client.HTTPSConnection("127.0.0.1", server.peer_port, context=context, timeout=WITHIN)
    try:
        connection.request("GET", "/members")
        return connection.getresponse().headers["X-Etcd-Cluster-Id"]
    finally:
        connection.close()


def serial_shown(port: int) -> int:
    """Return the serial number of the certificate that a server uses now."""
    shown = ssl.get_server_certificate(("127.0.0.1", port), timeout=WITHIN)
    return x509.load_pem_x509_certificate(shown.encode()).serial_number


def without_certificate(server: Server) -> Endpoint:
    """Return the server's endpoint for a client without a certificate."""
    endpoint = server.endpoint()
    assert endpoint.tls is not None
    return replace(endpoint, tls=replace(endpoint.tls, certificate=None, key=None))


def as_peer(tls: Tls, cas: CAs) -> Tls:
    """Return the same client settings with a certificate of the peer CA."""
    leaf = pki.issue(cas.peer, pki.Profile.PEER, common_name="m9", fresh=pki.fresh(), now=datetime.now(UTC))
    return replace(tls, certificate=leaf.certificate, key=leaf.key)


async def test_the_peer_port_rejects_certificates_of_the_client_ca(trio: list[Server]) -> None:
    cas = trio[0].cas
    assert cas is not None
    for certificate in (cas.application, None):
        with pytest.raises((ssl.SSLError, ConnectionError)):
            members_on_peer_port(trio[0], certificate)


async def test_the_peer_port_accepts_certificates_of_the_peer_ca(
    client: GrpcEtcdClient, trio: list[Server], cas: CAs
) -> None:
    now = datetime.now(UTC)
    peer = pki.issue(cas.peer, pki.Profile.PEER, common_name="m9", fresh=pki.fresh(), now=now)
    report = await client.status(trio[0].endpoint(), within=WITHIN)
    assert int(members_on_peer_port(trio[0], peer), 16) == report.cluster_id


@pytest.mark.parametrize(
    ("spoil", "message"),
    [
        (lambda tls, _: replace(tls, certificate=None, key=None), "it rejected our client certificate"),
        (as_peer, "it rejected our client certificate"),
        (lambda tls, _: replace(tls, server_name="other.etcd.test"), "names other than the one expected"),
        (
            lambda tls, cas: replace(tls, ca=cas.peer.certificate),
            "not signed by the expected CA",
        ),
        (lambda tls, _: replace(tls, key=b"nonsense"), "our own certificate, key or trust bundle"),
    ],
    ids=["no certificate", "certificate of the peer CA", "wrong name", "wrong CA", "invalid key"],
)
async def test_a_failed_handshake_is_explained(
    client: GrpcEtcdClient,
    trio: list[Server],
    cas: CAs,
    spoil: Callable[[Tls, CAs], Tls],
    message: str,
) -> None:
    endpoint = trio[0].endpoint()
    assert endpoint.tls is not None
    error = await failed(client.put(replace(endpoint, tls=spoil(endpoint.tls, cas)), b"k", b"v", within=WITHIN))
    assert isinstance(error, UnreachableError)
    assert message in error.detail
    assert not error.outcome_unknown


async def test_a_member_is_called_by_its_address_and_verified_by_its_name(
    client: GrpcEtcdClient, trio: list[Server]
) -> None:
    endpoint = trio[0].endpoint()
    assert endpoint.address.startswith("127.0.0.1:")
    assert endpoint.tls is not None
    assert endpoint.tls.server_name == trio[0].host_name
    await client.check_health(endpoint, within=WITHIN)


async def test_a_server_without_a_client_ca_accepts_clients_without_a_certificate(
    client: GrpcEtcdClient, version: Version, cas: CAs, lab: Lab
) -> None:
    server = lab.server(version, "m0", cas=cas)
    server.start([server], arguments=["--client-cert-auth=false", "--trusted-ca-file="])
    await until(lambda: client.check_health(without_certificate(server), within=WITHIN))


async def test_a_server_with_a_client_ca_requires_certificates_even_if_auth_is_disabled(
    client: GrpcEtcdClient, version: Version, cas: CAs, lab: Lab
) -> None:
    server = lab.server(version, "m0", cas=cas)
    server.start([server], arguments=["--client-cert-auth=false"])
    await healthy(client, server)
    error = await failed(client.check_health(without_certificate(server), within=WITHIN))
    assert isinstance(error, UnreachableError)


async def test_renewed_certificates_are_used_without_a_restart(
    client: GrpcEtcdClient, version: Version, cas: CAs, lab: Lab
) -> None:
    (server,) = lab.cluster(version, 1, cas=cas)
    await healthy(client, server)
    before = [serial_shown(port) for port in (server.client_port, server.peer_port)]
    assert before == [serial_shown(port) for port in (server.client_port, server.peer_port)]
    server.write_certificates()
    after = [serial_shown(port) for port in (server.client_port, server.peer_port)]
    assert not set(before) & set(after)
    await client.check_health(replace(server.endpoint(), member="a new connection"), within=WITHIN)


async def test_a_bundle_of_two_client_cas_accepts_certificates_of_both(
    client: GrpcEtcdClient, version: Version, cas: CAs, lab: Lab
) -> None:
    now = datetime.now(UTC)
    second = pki.new_ca("second client CA", fresh=pki.fresh(), now=now)
    both = pki.bundle(second.certificate, cas.client.certificate)
    server = lab.server(version, "m0", cas=cas)
    server.write_certificates()
    (server.directory / "client-ca.crt").write_bytes(both)
    server.start([server])
    application = pki.issue(second, pki.Profile.CLIENT, common_name="new", fresh=pki.fresh(), now=now)
    await healthy(client, server)
    by_second = replace(server.endpoint(by=application), member="by the second CA")
    assert by_second.tls is not None
    trusting_both = replace(by_second, tls=replace(by_second.tls, ca=both))
    await client.check_health(trusting_both, within=WITHIN)


async def test_a_key_that_etcd_cannot_read_fails_only_new_connections(client, version, cas, lab, monkeypatch):
    monkeypatch.setattr(grpc_client, "RECONNECT_EVERY", 0)
    (server,) = lab.cluster(version, 1, cas=cas)
    await healthy(client, server)
    at, file = server.endpoint(), server.directory / "client.key"
    key = file.read_bytes()
    assert await client.connection_problem(at, within=30) is None

    file.write_bytes(b"\xef\xbb\xbf" + key)
    *first, last = [await client.connection_problem(at, within=30) for _ in range(grpc_client.FAILED_CONNECTIONS)]
    assert (any(first), bool(last)) == (False, True)
    await client.check_health(at, within=30)

    file.write_bytes(key)
    assert await client.connection_problem(at, within=30) is None
