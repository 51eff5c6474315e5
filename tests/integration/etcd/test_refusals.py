"""The client recognizes why real etcd servers of each minor version reject a request."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

from etcd_operator.etcd.client import Endpoint, Member
from etcd_operator.etcd.errors import Refusal, UnansweredError
from etcd_operator.etcd.grpc_client import GrpcEtcdClient
from etcd_operator.etcd.versions import Version
from tests.integration.etcd_servers import (
    Lab,
    Server,
    accepts_changes,
    add_member,
    failed,
    healthy,
    leader_of,
    refused,
    remove_member,
    until,
)

WITHIN = 30.0


@asynccontextmanager
async def pending(client: GrpcEtcdClient, at: Endpoint, peer_url: str, *, learner: bool) -> AsyncIterator[Member]:
    """Add a member that never starts, and remove it at the end."""
    member = await add_member(client, at, peer_url, learner=learner)
    try:
        yield member
    finally:
        await remove_member(client, at, member.id)


async def test_a_member_added_right_after_the_start_is_rejected_with_a_reason(
    client: GrpcEtcdClient, version: Version, lab: Lab
) -> None:
    at = lab.cluster(version, 3)[0].endpoint()
    error = await until(lambda: refused(client.member_add(at, "http://127.0.0.1:1", learner=True, within=WITHIN)))
    assert (error.reason, error.outcome_unknown) == (Refusal.UNHEALTHY_CLUSTER, False)


async def test_a_second_learner_is_rejected(client: GrpcEtcdClient, trio: list[Server]) -> None:
    at = (await leader_of(client, trio)).endpoint()
    async with pending(client, at, "https://127.0.0.1:1", learner=True):
        error = await refused(client.member_add(at, "https://127.0.0.1:2", learner=True, within=WITHIN))
    assert error.reason is Refusal.TOO_MANY_LEARNERS


async def test_a_learner_that_has_not_caught_up_is_not_promoted(client: GrpcEtcdClient, trio: list[Server]) -> None:
    at = (await leader_of(client, trio)).endpoint()
    async with pending(client, at, "https://127.0.0.1:1", learner=True) as learner:
        error = await refused(client.member_promote(at, learner.id, within=WITHIN))
    assert (error.reason, error.outcome_unknown) == (Refusal.LEARNER_NOT_READY, False)


async def test_voters_are_added_only_while_enough_have_started(client: GrpcEtcdClient, trio: list[Server]) -> None:
    at = (await leader_of(client, trio)).endpoint()
    async with (
        pending(client, at, "https://127.0.0.1:1", learner=False),
        pending(client, at, "https://127.0.0.1:2", learner=False),
    ):
        error = await refused(client.member_add(at, "https://127.0.0.1:3", learner=False, within=WITHIN))
    assert error.reason is Refusal.NOT_ENOUGH_STARTED_MEMBERS


async def test_impossible_changes_are_rejected_with_their_reason(client: GrpcEtcdClient, trio: list[Server]) -> None:
    leads = await leader_of(client, trio)
    await accepts_changes(client, leads)
    leader, follower = leads.endpoint(), next(server.endpoint() for server in trio if server is not leads)
    voter = (await client.status(follower, within=WITHIN)).member_id
    reasons = {
        Refusal.MEMBER_NOT_FOUND: client.member_remove(leader, 4711, within=WITHIN),
        Refusal.NOT_A_LEARNER: client.member_promote(leader, voter, within=WITHIN),
        Refusal.PEER_URL_EXISTS: client.member_add(leader, trio[2].peer_url, learner=True, within=WITHIN),
        Refusal.BAD_PEER_URL: client.member_add(leader, "nonsense", learner=True, within=WITHIN),
        Refusal.BAD_TRANSFEREE: client.move_leader(leader, 4711, within=WITHIN),
        Refusal.NOT_LEADER: client.move_leader(follower, voter, within=WITHIN),
        Refusal.FUTURE_REVISION: client.hash_kv(leader, 1_000_000, within=WITHIN),
    }
    found = {expected: await refused(call) for expected, call in reasons.items()}
    assert {expected: error.reason for expected, error in found.items()} == {reason: reason for reason in reasons}
    assert not any(error.outcome_unknown for error in found.values())


async def test_a_member_without_quorum_reports_its_status_but_is_not_healthy(
    client: GrpcEtcdClient, version: Version, lab: Lab
) -> None:
    servers = lab.cluster(version, 3)
    await healthy(client, servers[0])
    for other in servers[1:]:
        other.kill()

    async def leaderless() -> None:
        report = await client.status(servers[0].endpoint(), within=WITHIN)
        assert report.leader_id == 0
        assert report.errors == ("etcdserver: no leader",)

    await until(leaderless)
    for call in (
        client.check_health(servers[0].endpoint(), within=0.5),
        client.member_list(servers[0].endpoint(), within=0.5),
    ):
        error = await failed(call)
        assert isinstance(error, UnansweredError)
        assert not error.outcome_unknown
