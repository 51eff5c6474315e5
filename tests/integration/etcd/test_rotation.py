"""What renewals and rotations of CAs rely on, and the handshakes that prove their stages."""

import asyncio
from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest

from e2e.support.certificates import foreign
from etcd_operator import pki
from etcd_operator.etcd.client import Tls
from etcd_operator.etcd.errors import UnreachableError
from etcd_operator.etcd.handshake import HandshakeError, shake_hands
from tests.integration.etcd_servers import failed, healthy, until

WITHIN = 30.0
PUT = ("kv/put", {"key": "aw==", "value": "dg=="})


def now():
    return datetime.now(UTC)


def signed(ca, profile=pki.Profile.CLIENT, *, names=(), chain=b""):
    leaf = pki.issue(ca, profile, common_name="test", names=names, fresh=pki.fresh(), now=now())
    return pki.KeyPair(leaf.certificate + chain, leaf.key)


def prepared(lab, version, cas, files):
    server = lab.server(version, "m0", cas=cas)
    server.write_certificates()
    write(server, files)
    return server


def write(server, files):
    for name, content in files.items():
        (server.directory / name).write_bytes(content)


def serving(pair):
    return {"client.crt": pair.certificate, "client.key": pair.key}


def endpoint(server, trust, shown):
    return replace(server.endpoint(), tls=Tls(trust, shown.certificate, shown.key, server.host_name))


async def handshake(port, ca):
    """Return the next result. A reset connection may hide etcd's alert, and then the operator asks again, too."""
    leaf = signed(ca)
    return await until(lambda: shake_hands("127.0.0.1", port, leaf.certificate, leaf.key, within=WITHIN))


async def test_handshakes_show_that_both_ports_trust_a_new_ca_only_after_a_restart(client, version, cas, lab):
    new = pki.new_ca("new", fresh=pki.fresh(), now=now())
    (server,) = lab.cluster(version, 1, cas=cas)
    await healthy(client, server)
    ports = {"peer": (server.peer_port, cas.peer), "client": (server.client_port, cas.client)}
    write(server, {f"{use}-ca.crt": new.certificate for use in ports})
    for use, (port, old) in ports.items():
        found = await handshake(port, old)
        assert (found.accepted, found.served) == (True, (server.directory / f"{use}.crt").read_bytes())
        assert not (await handshake(port, new)).accepted
    server.start([server])
    for port, old in ports.values():
        assert (await handshake(port, new)).accepted
        assert not (await handshake(port, old)).accepted
    server.close()
    with pytest.raises(HandshakeError):
        await shake_hands("127.0.0.1", server.peer_port, cas.application.certificate, cas.application.key, within=5)


async def test_a_renewed_ca_works_with_certificates_and_bundles_of_both_times(client, version, cas, lab):
    renewed = pki.renewed(cas.client, fresh=pki.fresh(), now=now())
    server = prepared(lab, version, cas, {})
    for trusted, signer in ((cas.client, renewed), (renewed, cas.client)):
        own = signed(signer, pki.Profile.SERVER, names=[server.host_name])
        write(server, {"client-ca.crt": trusted.certificate, **serving(own)})
        server.start([server])
        at = endpoint(server, trusted.certificate, signed(signer))
        await until(lambda at=at: client.put(at, b"k", b"v", within=WITHIN))


async def test_members_trust_two_intermediate_cas_with_the_same_name_but_not_their_sibling(client, version, cas, lab):
    root = foreign("root", use_rsa=True, now=now())
    old, new, sibling = (foreign(name, by=root, use_rsa=True, now=now()) for name in ("team", "team", "other"))
    server = prepared(lab, version, cas, {"client-ca.crt": pki.bundle(new.certificate, old.certificate)})
    write(server, serving(signed(old, pki.Profile.SERVER, names=[server.host_name], chain=old.certificate)))
    server.start([server])
    for ca in (old, new):
        at = endpoint(server, root.certificate, signed(ca, chain=ca.certificate))
        await until(lambda at=at: client.put(at, b"k", b"v", within=WITHIN))
    at = endpoint(server, root.certificate, signed(sibling, chain=sibling.certificate + root.certificate))
    assert isinstance(await failed(client.put(at, b"k", b"v", within=WITHIN)), UnreachableError)


async def test_a_bundle_works_with_an_expired_ca_of_the_same_name_after_the_valid_one(client, version, cas, lab):
    expired = pki.new_ca("client", fresh=pki.fresh(), now=now() - timedelta(days=4000))
    both = pki.bundle(cas.client.certificate, expired.certificate)
    server = prepared(lab, version, cas, {"client-ca.crt": both})
    server.start([server])
    await until(lambda: client.put(endpoint(server, both, cas.application), b"k", b"v", within=WITHIN))


async def test_with_a_foreign_server_certificate_the_gateway_needs_one_of_the_client_ca(client, version, cas, lab):
    root = foreign("root", now=now())
    server = prepared(lab, version, cas, serving(signed(root, pki.Profile.SERVER, names=["m0.etcd.test", "127.0.0.1"])))
    own = signed(cas.client)
    write(server, {"gateway.crt": own.certificate, "gateway.key": own.key})
    server.cas = replace(cas, client=root)  # what the test's clients trust
    server.start([server])
    await healthy(client, server)
    with pytest.raises(OSError, match="503"):
        await asyncio.to_thread(server.gateway, *PUT)
    flags = [f"--client-cert-file={server.directory}/gateway.crt", f"--client-key-file={server.directory}/gateway.key"]
    server.start([server], arguments=flags)
    await healthy(client, server)
    await asyncio.to_thread(server.gateway, *PUT)
    assert (await client.get(server.endpoint(), b"k", within=WITHIN)).value == b"v"
