"""Rendered Pods of neighboring TLS stages with real etcd: everything that docs/adr/0024-tls-modes.md relies on."""

import base64
import json
from dataclasses import replace
from datetime import UTC, datetime
from functools import partial
from http.client import HTTPConnection

import pytest
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat

from etcd_operator import pki
from etcd_operator.api.cluster import TLS, ClientTLS, PeerTLS
from etcd_operator.api.user import Jwt
from etcd_operator.etcd import auth
from etcd_operator.resources import names
from etcd_operator.resources import secret as keys
from etcd_operator.resources.pod import FirstStart, InitialClusterState, Restart, member_pod
from tests.integration import rendered
from tests.integration.etcd_servers import failed, until
from tests.integration.rendered import MEMBERS, NEW, WITHIN, agreed_list, others, read, write
from tests.unit.resources.build import IDENTITY, START_CHECK

version, kubelet, cluster, client = rendered.version, rendered.kubelet, rendered.cluster, rendered.client

A, B, C = MEMBERS
PREPARED, MUTUAL = (TLS(ClientTLS.MUTUAL, peer) for peer in (PeerTLS.PREPARED, PeerTLS.MUTUAL))


def _put_into_secret(cluster, member, data):
    cluster.kubelet.secrets[member]["data"] |= {key: base64.b64encode(value).decode() for key, value in data.items()}


def _start(cluster, member, tls, start=Restart()):  # noqa: B008 - it is frozen
    spec = replace(cluster.spec, tls=tls)
    return cluster.kubelet.start(member_pod(IDENTITY, spec, member, start=start, start_check=START_CHECK))


def _bootstrap(cluster, tls, members=MEMBERS):
    for member in members:
        _put_into_secret(
            cluster, member, {keys.INITIAL_CLUSTER: names.initial_cluster(IDENTITY, members, tls).encode()}
        )
    return {member: _start(cluster, member, tls, NEW) for member in members}


async def _all_serve(cluster, client, running):
    for each in running.values():
        await write(client, cluster.endpoint(each))


async def _update(cluster, client, at, member, tls):
    listed = await agreed_list(client, cluster.endpoint(at))
    (entry,) = (each for each in listed.members if names.member_of(IDENTITY, each.peer_urls) == member)
    url = names.peer_url(IDENTITY, member, tls)
    await until(partial(client.member_update, cluster.endpoint(at), entry.id, url, within=WITHIN))
    listed = await agreed_list(client, cluster.endpoint(at))
    assert [each.peer_urls for each in listed.members if each.id == entry.id] == [(url,)]


@pytest.mark.parametrize(("before", "after"), [(PREPARED, MUTUAL), (MUTUAL, PREPARED)], ids=["https", "http"])
async def test_a_member_that_is_listed_with_the_other_scheme_completes_a_quorum(cluster, client, before, after):
    running = _bootstrap(cluster, before)
    await _all_serve(cluster, client, running)
    for each in running.values():
        each.stop()

    running = {A: _start(cluster, A, after), B: _start(cluster, B, before)}
    await _all_serve(cluster, client, running)
    await _update(cluster, client, running[B], A, after)

    running[B].stop()
    running[C] = _start(cluster, C, before)
    await write(client, cluster.endpoint(running[C]))


async def test_a_single_member_updates_its_own_url_after_its_restart(cluster, client):
    await _all_serve(cluster, client, _bootstrap(cluster, PREPARED, (A,)))
    for tls in (MUTUAL, PREPARED):
        running = _start(cluster, A, tls)
        await _update(cluster, client, running, A, tls)
        assert await read(client, cluster.endpoint(running)) == b"value"


def _add_source_files(cluster):
    now = datetime.now(UTC)
    ca = pki.new_ca("source", fresh=pki.fresh(), now=now)
    served, dial = (
        pki.issue(ca, pki.Profile.PEER, common_name="etcd", names=hosts, fresh=pki.fresh(), now=now)
        for hosts in ((f"*.{IDENTITY.namespace}.svc",), ("unused.invalid",))
    )
    data = {keys.SOURCE_CERTIFICATE: served.certificate, keys.SOURCE_KEY: served.key}
    data |= {keys.DIAL_CERTIFICATE: dial.certificate, keys.DIAL_KEY: dial.key}
    for member in MEMBERS:
        _put_into_secret(cluster, member, data | {keys.BOTH_CAS: cluster.peer_ca.certificate + ca.certificate})


@pytest.mark.parametrize(
    "stages", [(PeerTLS.AUTO, PeerTLS.MUTUAL), (PeerTLS.FOREIGN, PeerTLS.BOTH_CAS, PeerTLS.MUTUAL)], ids=lambda s: s[0]
)
async def test_a_guest_passes_its_start_check_and_forms_a_quorum_with_the_next_stage(cluster, client, stages):
    _add_source_files(cluster)
    first = TLS(ClientTLS.MUTUAL, stages[0], guest=True)
    running = {member: _start(cluster, member, first, NEW) for member in (A, B)}
    await _all_serve(cluster, client, running)
    rendered.await_cluster_version(running.values())
    running[C] = _start(cluster, C, first, FirstStart(InitialClusterState.EXISTING, peers=others(C)))
    await _all_serve(cluster, client, running)
    assert "etcd_server_quota_backend_bytes -1" in running[C].probe("/metrics")[1]

    running.pop(C).stop()
    for stage in stages[1:]:
        for member in (A, B):
            running[member] = _start(cluster, member, TLS(ClientTLS.MUTUAL, stage))
            await _all_serve(cluster, client, running)
            await until(partial(_dial_each_other, running.values()))


async def _dial_each_other(running):
    """One direction is enough for a quorum. The round trips are probes that each member sends itself."""
    for each in running:
        lines = each.probe("/metrics")[1].splitlines()
        sums = [line.split()[-1] for line in lines if line.startswith("etcd_network_peer_round_trip_time_seconds_sum")]
        assert any(map(float, sums)), f"{each.name} has dialed no peer"


def _post(running, path, body, headers=None):
    """Call the HTTP gateway without TLS. Unlike most clients, http.client sends no Accept header of its own."""
    connection = HTTPConnection(running.address, names.CLIENT_PORT, timeout=WITHIN)
    try:
        connection.request("POST", f"/v3/{path}", json.dumps(body), headers or {})
        reply = connection.getresponse()
        return reply.status, json.loads(reply.read())
    finally:
        connection.close()


_KEY = {"key": base64.b64encode(b"key").decode()}


@pytest.mark.parametrize("mode", [ClientTLS.MUTUAL, ClientTLS.SERVER])
async def test_one_port_serves_clients_with_and_without_tls(cluster, client, mode):
    (running,) = _bootstrap(cluster, TLS(mode, PeerTLS.MUTUAL, allow_plaintext=True), (A,)).values()
    at = cluster.endpoint(running)
    await write(client, at)
    assert await read(client, replace(at, tls=None)) == b"value"
    assert _post(running, "kv/range", _KEY)[1]["count"] == "1"
    assert (await agreed_list(client, at)).members[0].client_urls == ("http://orders.shop.svc:2379",)
    anonymous = replace(at, tls=replace(at.tls, certificate=None, key=None))
    if mode is ClientTLS.SERVER:
        assert await read(client, anonymous) == b"value"
    else:
        await failed(client.get(anonymous, b"key", within=5))


async def test_with_authentication_plaintext_clients_need_a_password_and_get_a_jwt(cluster, client):
    key = ec.generate_private_key(ec.SECP256R1()).private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption())
    _put_into_secret(cluster, A, {keys.TOKEN_KEY: key})
    tls = TLS(ClientTLS.MUTUAL, PeerTLS.MUTUAL, allow_plaintext=True, jwt=Jwt("ES256", "10m"))
    (running,) = _bootstrap(cluster, tls, (A,)).values()
    at = cluster.endpoint(running)
    await write(client, at)
    for change in (auth.AddUser("root", "secret"), auth.SetRole("root", "root", granted=True), auth.SetEnabled(True)):  # noqa: FBT003
        await client.change_auth(at, change, within=WITHIN)

    await failed(client.get(replace(at, tls=None), b"key", within=5))
    for headers in ({}, {"Accept": "*/*"}):
        for path in ("kv/range", "kv/put", "kv/deleterange"):
            assert _post(running, path, _KEY, headers)[0] != 200, path
        assert _post(running, "auth/user/list", {}, headers)[0] != 200
        assert _post(running, "kv/compaction", {"revision": 2}, headers)[0] != 200
    token = _post(running, "auth/authenticate", {"name": "root", "password": "secret"})[1]["token"]
    assert token.count(".") == 2
    assert _post(running, "kv/range", _KEY, {"Authorization": token})[1]["count"] == "1"
    # The gateway's own certificate names no user, which is enough for these.
    assert [_post(running, path, {})[0] for path in ("lease/grant", "cluster/member/list")] == [200, 200]
