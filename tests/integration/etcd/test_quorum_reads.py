"""A member's metrics port reports whether it can read with a quorum, even before the member serves clients."""

import socket
from dataclasses import replace

import pytest

from e2e.support.ports import free_ports
from etcd_operator.etcd.client import Endpoint
from etcd_operator.etcd.errors import EtcdError, UnansweredError
from etcd_operator.etcd.grpc_client import GrpcEtcdClient
from etcd_operator.etcd.versions import Version
from tests.integration.etcd_servers import (
    CAs,
    Lab,
    Server,
    add_member,
    healthy,
    in_sync,
    initial_cluster,
    leader_of,
    remove_member,
    until,
)

WITHIN = 30.0


def observed(server: Server) -> tuple[Endpoint, tuple[str, ...]]:
    """Return the server's endpoint with a metrics port, and the argument that opens that port."""
    (port,) = free_ports(1)
    url = f"http://127.0.0.1:{port}"
    return replace(server.endpoint(), metrics_url=url), (f"--listen-metrics-urls={url}",)


async def until_reads_ok(client: GrpcEtcdClient, at: Endpoint) -> None:
    """Wait until the member can read with a quorum."""

    async def ask() -> None:
        if not await client.reads_ok(at, within=1.0):
            raise UnansweredError(at.member, "it can't read with a quorum yet")

    await until(ask)


async def is_listed_as_started(client: GrpcEtcdClient, at: Endpoint, member_id: int) -> None:
    """Check that the member at `at` lists another one as started.

    It learns that only after the other one has begun to read with a quorum.
    """
    listed = await client.member_list(at, within=WITHIN)
    assert [member.started for member in listed.members if member.id == member_id] == [True]


async def test_a_learner_can_be_promoted_before_it_serves_clients(
    client: GrpcEtcdClient, trio: list[Server], version: Version, cas: CAs, lab: Lab
) -> None:
    # From 3.6 on, a leader with more than a hundred entries sends a snapshot. If that already contains the joining
    # member's own announcement, the member serves no clients for seven seconds (publishV3 and
    # snapshotIfNeededAndCompactRaftLog).
    for number in range(150):
        await client.put(trio[0].endpoint(), b"filling", str(number).encode(), within=WITHIN)
    joining = lab.server(version, "joining", cas=cas)
    at, metrics = observed(joining)
    leader = (await leader_of(client, trio)).endpoint()
    learner = await add_member(client, leader, joining.peer_url, learner=True)
    try:
        joining.start(initial_cluster([*trio, joining]), state="existing", arguments=metrics)
        await until_reads_ok(client, at)
        await until(lambda: is_listed_as_started(client, leader, learner.id))
        await in_sync(trio, learner.id)
        promoted = await client.member_promote(leader, learner.id, within=WITHIN)
        assert [(member.started, member.is_learner) for member in promoted.members if member.id == learner.id] == [
            (True, False)
        ]
        assert await client.reads_ok(at, within=WITHIN)
        await healthy(client, joining)
    finally:
        await remove_member(client, leader, learner.id)


async def test_a_member_without_a_quorum_reports_that_it_cannot_read(
    client: GrpcEtcdClient, version: Version, lab: Lab
) -> None:
    servers = [lab.server(version, f"m{number}") for number in range(3)]
    at, metrics = observed(servers[0])
    servers[0].start(servers, arguments=metrics)
    for server in servers[1:]:
        server.start(servers)
    await until_reads_ok(client, at)
    for server in servers[1:]:
        server.kill()
    assert not await client.reads_ok(at, within=3.0)


async def test_an_unreachable_member_counts_as_unable_to_read(client: GrpcEtcdClient) -> None:
    (port,) = free_ports(1)
    at = Endpoint("m0", "127.0.0.1:1", None)
    assert not await client.reads_ok(at, within=1.0)
    assert not await client.reads_ok(replace(at, metrics_url=f"http://127.0.0.1:{port}"), within=1.0)


async def test_a_connection_attempt_outlasts_the_call_that_began_it(client):
    with socket.create_server(("127.0.0.1", 0)) as listener:  # like the client port of a member that doesn't serve yet
        at = Endpoint("new", f"127.0.0.1:{listener.getsockname()[1]}", None)
        assert not client.is_connecting(at)
        with pytest.raises(EtcdError):
            await client.status(at, within=0.1)
        assert client.is_connecting(at)
        assert not client.is_connecting(replace(at, address="127.0.0.1:1"))

        async def gives_up():
            if client.is_connecting(at):
                raise UnansweredError(at.member, "it is still connecting")

        await until(gives_up)
