"""What an adoption reads from a real etcd: logins, tokens and metrics."""

import asyncio
from dataclasses import replace

import pytest

from e2e.support.certificates import foreign
from etcd_operator.etcd import auth
from etcd_operator.etcd.client import Endpoint, Login
from etcd_operator.etcd.errors import Refusal, UnreachableError
from etcd_operator.observe.source import PROBED_SECONDS, PROBES, QUIET_FOR, QUOTA, RECEIVED
from etcd_operator.pki.tokens import is_jwt, is_signed_with
from tests.integration.etcd_servers import add_member, failed, healthy, leader_of, refused, until

WITHIN = 10.0
ROOT = Login("root", "sécret")
ENABLE = (
    auth.AddUser("root", ROOT.password),
    auth.SetRole("root", "root", granted=True),
    auth.SetEnabled(enabled=True),
)


async def with_auth(client, server):
    await healthy(client, server)
    for change in ENABLE:
        await client.change_auth(server.endpoint(), change, within=WITHIN)
    return replace(server.endpoint(), login=ROOT)


async def test_parallel_calls_share_one_login_and_a_restart_needs_another(client, version, lab):
    (server,) = lab.cluster(version, 1)
    at = await with_auth(client, server)
    assert (await refused(client.get(server.endpoint(), b"a", within=WITHIN))).reason is Refusal.NOT_AUTHENTICATED
    first = await client.authenticate(at, ROOT, within=WITHIN)
    assert not is_jwt(first)
    for _ in range(2):
        await asyncio.gather(*(client.get(at, b"a", within=WITHIN) for _ in range(5)))
    last = await client.authenticate(at, ROOT, within=WITHIN)
    assert int(last.partition(".")[2]) - int(first.partition(".")[2]) == 2  # a simple token ends with its log index
    server.start([server])
    await until(lambda: client.users_and_roles(at, within=WITHIN))
    wrong = replace(at, login=Login("root", "wrong"))
    assert (await refused(client.get(wrong, b"a", within=WITHIN))).reason is Refusal.NOT_AUTHENTICATED


@pytest.mark.parametrize("method", ["RS256", "PS384", "ES256"])
async def test_a_jwt_is_verified_with_its_key_and_replaced_after_a_change_of_users(client, version, lab, method):
    server, (key, other) = lab.server(version, "one"), (foreign("key", use_rsa=method != "ES256").key for _ in range(2))
    (server.directory / "token.key").write_bytes(key)
    server.start([server], arguments=[f"--auth-token=jwt,priv-key={server.directory}/token.key,sign-method={method}"])
    at = await with_auth(client, server)
    token = await client.authenticate(at, ROOT, within=WITHIN)
    assert is_jwt(token)
    assert is_signed_with(token, key, method)
    assert not is_signed_with(token, other, method)
    assert not is_signed_with(token, key, "RS512")
    await client.change_auth(at, auth.AddUser("another"), within=WITHIN)
    assert (await client.get(at, b"a", serializable=True, within=WITHIN)).value is None


@pytest.mark.parametrize(("flag", "quota"), [(0, 2**31), (2**30, 2**30), (-1, -1)])
async def test_the_client_port_has_the_quota_beside_a_metrics_port(client, version, lab, cas, flag, quota):
    arguments = (f"--quota-backend-bytes={flag}", "--listen-metrics-urls=http://127.0.0.1:0")
    (server,) = lab.cluster(version, 1, cas=cas, arguments=arguments)
    await healthy(client, server)
    assert await client.metrics(server.endpoint(), (QUOTA,), within=WITHIN) == {(QUOTA, 0): quota}
    anonymous = replace(server.endpoint(), tls=replace(server.endpoint().tls, certificate=None, key=None))
    assert isinstance(await failed(client.metrics(anonymous, (QUOTA,), within=WITHIN)), UnreachableError)


async def test_metrics_show_whom_a_member_has_dialed_and_who_has_stopped(client, version, lab):
    servers = await lab.connected_cluster(client, version, 3)
    leader = await leader_of(client, servers)
    follower = next(each for each in servers if each is not leader)
    peer = (await client.status(follower.endpoint(), within=WITHIN)).member_id
    absent = (await add_member(client, leader.endpoint(), lab.server(version, "absent").peer_url, learner=True)).id

    async def shows(holds):
        assert holds(await client.metrics(leader.endpoint(), (PROBES, PROBED_SECONDS), within=WITHIN))

    await until(lambda: shows(lambda found: found[PROBED_SECONDS, peer] > 0))
    await until(lambda: shows(lambda found: found[PROBES, absent] > 0 and found[PROBED_SECONDS, absent] == 0))

    async def senders_are(count):
        before = await client.metrics(leader.endpoint(), (RECEIVED,), within=WITHIN)
        await asyncio.sleep(QUIET_FOR.total_seconds())
        after = await client.metrics(leader.endpoint(), (RECEIVED,), within=WITHIN)
        senders = {each for (_, each), total in after.items() if each and total != before[RECEIVED, each]}
        assert (len(senders), peer in senders) == (count, count == 2)

    await senders_are(2)
    follower.freeze()  # as if its node had lost its power: no connection is closed
    await until(lambda: senders_are(1))


async def test_a_name_that_does_not_resolve_is_unreachable_each_time(client):
    at = Endpoint("endpoint 1", "old..invalid:2379", None)  # no resolver sends a query for a name with an empty label
    for _ in range(2):
        assert isinstance(await failed(client.status(at, within=WITHIN)), UnreachableError)
