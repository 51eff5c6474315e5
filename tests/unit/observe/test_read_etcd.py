"""Which members are asked, with which credentials, and which answers count."""

from __future__ import annotations

import asyncio
from dataclasses import replace
from typing import TYPE_CHECKING

import pytest

from etcd_operator.api.adoption import AdoptionPhase
from etcd_operator.etcd.errors import UnreachableError
from etcd_operator.observation import KnownRevision, Unauthorized, Unknown
from etcd_operator.observe import etcd as etcd_reader
from etcd_operator.observe.etcd import DEADLINE, SHORT_DEADLINE
from etcd_operator.resources.kinds import Kind
from tests.builders import (
    CLUSTER_ID,
    IDENTITY,
    MEMBERS,
    NOW,
    Stage,
    a_member,
    a_member_list,
    a_node,
    a_pod,
    a_spec,
    a_status,
    an_observation,
    having,
    with_data,
    with_status,
    without,
)
from tests.unit.fakes import FakeEtcd
from tests.unit.plan.adopting import before, with_adoption

if TYPE_CHECKING:
    from etcd_operator.observation import Etcd, Node, Observation, Pod

A, B, C = (a_member(name) for name in MEMBERS[:3])
AGREED = a_member_list(A, B, C)


def answering(*names: str) -> FakeEtcd:
    """Return an etcd in which only these members answer."""
    members = {member.name: member for member in (A, B, C)}
    return FakeEtcd(
        statuses={name: a_status(members[name], leader=A) for name in names}, lists=dict.fromkeys(names, AGREED)
    )


async def read(etcd: FakeEtcd, observed: Observation, highest: KnownRevision | None = None) -> Etcd:
    """Ask the members of `observed`."""
    return await etcd_reader.read(etcd, observed, highest)


async def test_every_running_member_is_asked_at_the_address_of_its_pod() -> None:
    etcd = answering(*MEMBERS[:3])
    await read(etcd, an_observation(Stage.STABLE))
    assert {at.member: at.address for at in etcd.asked} == dict.fromkeys(MEMBERS[:3], "10.244.1.7:2379")


async def test_an_ipv6_address_is_written_in_brackets() -> None:
    etcd = answering()
    pod = replace(a_pod(MEMBERS[0]), ip="fd00::7")
    await read(etcd, having(an_observation(Stage.STABLE), pod))
    assert "[fd00::7]:2379" in {at.address for at in etcd.asked}


async def test_a_member_that_does_not_run_is_not_asked() -> None:
    etcd = answering()
    waiting = replace(a_pod(MEMBERS[0], running=False), ip="10.244.1.7")
    await read(etcd, having(an_observation(Stage.STABLE), waiting))
    assert {at.member for at in etcd.asked} == {MEMBERS[1], MEMBERS[2]}


async def test_connections_to_members_without_a_pod_are_closed() -> None:
    etcd = answering()
    await read(etcd, without(an_observation(Stage.STABLE), Kind.POD, MEMBERS[0]))
    assert etcd.kept == {MEMBERS[1], MEMBERS[2]}


@pytest.mark.parametrize(("stage", "expected"), [(Stage.HEALTHY, None), (Stage.BOOTSTRAPPED, CLUSTER_ID)])
async def test_only_answers_with_the_clusters_id_count_once_it_has_bootstrapped(
    stage: Stage, expected: int | None
) -> None:
    etcd = answering()
    await read(etcd, an_observation(stage))
    assert {at.cluster_id for at in etcd.asked} == {expected}


async def test_the_operator_shows_its_certificate_and_verifies_the_name_of_each_member() -> None:
    etcd = answering()
    observed = an_observation(Stage.STABLE)
    await read(etcd, observed)
    tls, secret = etcd.asked[0].tls, observed.secrets[IDENTITY.operator_secret]
    assert tls is not None
    assert tls.server_name == f"{etcd.asked[0].member}.shop.svc"
    assert (tls.ca, tls.certificate, tls.key) == (
        secret.data["ca.crt"],
        secret.data["tls.crt"],
        secret.data["tls.key"],
    )


async def test_members_without_tls_are_asked_without_tls() -> None:
    etcd = answering()
    await read(etcd, an_observation(Stage.STABLE, spec=a_spec(tls={"client": "Off", "peer": "Off"})))
    assert {at.tls for at in etcd.asked} == {None}


async def test_a_member_that_accepts_plaintext_is_asked_without_tls_if_the_operator_has_no_certificate() -> None:
    observed = an_observation(Stage.STABLE, spec=a_spec(tls={"allowPlaintext": True}))
    etcd, own = answering(), observed.secrets[IDENTITY.operator_secret]
    await read(etcd, having(observed, with_data(own, {"tls.crt": None, "tls.key": None})))
    assert {at.tls for at in etcd.asked} == {None}


async def test_no_member_is_asked_while_the_operators_certificate_is_missing() -> None:
    observed = without(an_observation(Stage.STABLE), Kind.SECRET, IDENTITY.operator_secret)
    found = await read(answering(*MEMBERS[:3]), observed)
    assert found.views == {}
    assert isinstance(found.members, Unknown)


async def test_the_member_list_is_unknown_while_the_operators_ca_is_missing() -> None:
    observed = an_observation(Stage.STABLE)
    damaged = with_data(observed.secrets[IDENTITY.operator_secret], {"ca.crt": None})
    found = await read(answering(*MEMBERS[:3]), having(observed, damaged))
    assert isinstance(found.members, Unknown)


async def test_the_member_list_is_known_even_if_one_member_does_not_respond() -> None:
    found = await read(answering(MEMBERS[1], MEMBERS[2]), an_observation(Stage.STABLE))
    assert found.members == AGREED
    silent = found.views[MEMBERS[0]]
    assert isinstance(silent.status, Unknown)
    assert "connection refused" in silent.status.reason
    assert not silent.healthy
    assert found.views[MEMBERS[1]].healthy


async def test_a_member_that_returns_no_member_list_is_not_healthy() -> None:
    etcd = answering(MEMBERS[0])
    etcd.lists.clear()
    found = await read(etcd, an_observation(Stage.STABLE))
    assert not found.views[MEMBERS[0]].healthy
    assert isinstance(found.members, Unknown)


async def test_the_reason_why_etcd_rejects_the_operator_is_known_even_if_a_member_is_silent() -> None:
    etcd = answering(MEMBERS[1], MEMBERS[2])
    etcd.rejecting = {MEMBERS[1], MEMBERS[2]}
    found = await read(etcd, an_observation(Stage.STABLE))
    assert isinstance(found.members, Unauthorized)
    assert "user name is empty" in found.members.reason


async def test_the_member_list_is_unknown_if_no_member_responds() -> None:
    """If a failed request counted as an empty member list, the operator would delete the claims of members."""
    found = await read(answering(), an_observation(Stage.STABLE))
    assert isinstance(found.members, Unknown)


async def test_the_member_list_is_unknown_while_no_member_runs() -> None:
    found = await read(answering(), an_observation(Stage.NAMED))
    assert found.members == Unknown("no member runs")


async def test_the_endpoint_of_each_member_is_known() -> None:
    etcd = answering(*MEMBERS[:3])
    found = await read(etcd, an_observation(Stage.STABLE))
    assert set(found.endpoints) == set(MEMBERS[:3])
    assert set(found.endpoints.values()) == set(etcd.asked)


@pytest.mark.parametrize(
    ("nodes", "deadline"),
    [
        ({"node-9": a_node("node-9", ready=False)}, SHORT_DEADLINE),
        ({"node-9": a_node("node-9", exists=False, ready=False)}, SHORT_DEADLINE),
        ({"node-9": a_node("node-9", cordoned=True)}, DEADLINE),
        ({}, DEADLINE),
        (Unknown("forbidden"), DEADLINE),
    ],
    ids=["not ready", "deleted", "cordoned", "unknown", "forbidden"],
)
async def test_a_member_on_a_lost_node_has_a_shorter_deadline(
    nodes: dict[str, Node] | Unknown, deadline: float
) -> None:
    etcd = answering(*MEMBERS[:3])
    observed = having(an_observation(Stage.STABLE), a_pod(MEMBERS[0], node="node-9", voter=True))
    await read(etcd, replace(observed, nodes=nodes))
    assert etcd.timeouts == {MEMBERS[0]: deadline, MEMBERS[1]: DEADLINE, MEMBERS[2]: DEADLINE}
    assert SHORT_DEADLINE < DEADLINE


@pytest.mark.parametrize(
    ("pod", "deadline"),
    [
        (a_pod(MEMBERS[2]), DEADLINE),
        (a_pod(MEMBERS[2], deleting=True), SHORT_DEADLINE),
        (replace(a_pod(MEMBERS[2]), etcd_ready=False), SHORT_DEADLINE),
    ],
    ids=["ready", "stopping", "starting"],
)
async def test_a_member_without_traffic_has_a_shorter_deadline_unless_it_is_ready(pod: Pod, deadline: float) -> None:
    etcd = answering(*MEMBERS[:3])
    await read(etcd, having(an_observation(Stage.STABLE), pod))
    assert etcd.timeouts == {MEMBERS[0]: DEADLINE, MEMBERS[1]: DEADLINE, MEMBERS[2]: deadline}


@pytest.mark.parametrize(
    ("status", "deadline"), [({}, DEADLINE), ({"lastKnownRevision": {"revision": 7}}, SHORT_DEADLINE)], ids=str
)
async def test_no_election_is_awaited_once_the_quorum_is_known_to_be_lost(status, deadline) -> None:
    etcd = answering(*MEMBERS[:2])
    etcd.statuses[MEMBERS[0]] = replace(etcd.statuses[MEMBERS[0]], leader_id=0)
    await read(etcd, with_status(an_observation(Stage.STABLE), status))
    assert etcd.list_timeouts == {MEMBERS[0]: deadline, MEMBERS[1]: DEADLINE, MEMBERS[2]: deadline}
    assert etcd.timeouts == {MEMBERS[0]: DEADLINE, MEMBERS[1]: DEADLINE, MEMBERS[2]: deadline}


async def test_the_metrics_port_of_a_member_of_another_cluster_is_ignored() -> None:
    etcd = answering(*MEMBERS[:2])
    etcd.serving_reads = set(MEMBERS[:3])
    etcd.in_other_cluster = {MEMBERS[2]}
    found = await read(etcd, having(an_observation(Stage.STABLE), a_pod(MEMBERS[2])))
    assert not found.views[MEMBERS[2]].reads_ok


async def test_only_members_that_receive_no_traffic_yet_are_asked_at_their_metrics_port() -> None:
    etcd = answering(*MEMBERS[:2])
    etcd.serving_reads = set(MEMBERS[:3])
    found = await read(etcd, having(an_observation(Stage.STABLE), a_pod(MEMBERS[2])))
    assert {name: view.reads_ok for name, view in found.views.items()} == {
        MEMBERS[0]: False,
        MEMBERS[1]: False,
        MEMBERS[2]: True,
    }
    assert etcd.asked_at_metrics_port == [MEMBERS[2]]
    assert {at.metrics_url for at in etcd.asked} == {"http://10.244.1.7:2381"}


async def test_new_connections_are_tried_to_members_that_answer_and_receive_traffic() -> None:
    etcd = answering(MEMBERS[0], MEMBERS[2])
    etcd.connection_problems = dict.fromkeys(MEMBERS, "TLS")
    found = await read(etcd, having(an_observation(Stage.STABLE), a_pod(MEMBERS[2])))
    assert [found.views[name].connection_problem for name in MEMBERS[:3]] == ["TLS", None, None]
    assert found.views[MEMBERS[0]].healthy


class Catching(FakeEtcd):
    """An etcd whose members answer the second request for their status with `then`: a revision, or no answer."""

    then = None

    async def status(self, at, *, within):
        """See `EtcdClient.status`."""
        first = at not in self.asked
        found = await super().status(at, within=within)
        if not first and self.then is None:
            raise UnreachableError(f"{at.member}, Status", "connection refused")
        return found if first else replace(found, revision=self.then)


async def below(then):
    """Return the answers of a member at revision 1, after the operator has seen revision 100."""
    etcd = Catching(statuses={A.name: a_status(A, leader=A)}, lists={A.name: AGREED})
    etcd.then = then
    return await read(etcd, an_observation(Stage.STABLE), KnownRevision(A.name, 100, NOW))


@pytest.mark.parametrize(("then", "behind_at"), [(100, None), (99, 99)])
async def test_a_member_is_behind_only_if_it_still_is_after_a_linearizable_read(then, behind_at):
    assert (await below(then)).views[A.name].behind_at == behind_at


async def test_a_member_list_does_not_count_while_its_revision_is_in_doubt():
    assert isinstance((await below(None)).members, Unknown)


async def test_a_member_without_a_quorum_is_not_behind():
    etcd = FakeEtcd(statuses={A.name: a_status(A, leader=A)})
    found = await read(etcd, an_observation(Stage.STABLE), KnownRevision(A.name, 100, NOW))
    assert found.views[A.name].behind_at is None


async def test_the_list_of_a_member_that_is_behind_comes_last():
    statuses = {A.name: a_status(A, leader=A), B.name: a_status(B, leader=B, revision=100)}
    etcd = FakeEtcd(statuses=statuses, lists={A.name: a_member_list(A), B.name: AGREED})
    assert (await read(etcd, an_observation(Stage.STABLE), KnownRevision(A.name, 100, NOW))).members == AGREED


@pytest.mark.parametrize(
    ("voter", "first_start", "is_asked"), [(False, True, False), (False, False, True), (True, True, True)]
)
async def test_only_a_new_member_is_passed_over_while_its_connection_is_pending(
    monkeypatch, voter, first_start, is_asked
):
    monkeypatch.setattr(FakeEtcd, "is_connecting", lambda _, at: at.member == C.name)
    pod = replace(a_pod(C.name, voter=voter), first_start=first_start)
    found = await read(answering(*MEMBERS[:3]), having(an_observation(Stage.STABLE), pod))
    assert (found.views[C.name].healthy, found.members) == (is_asked, AGREED)


@pytest.mark.parametrize(("phase", "deadline"), [("Joining", SHORT_DEADLINE), ("Holding", DEADLINE)])
def test_the_learner_of_a_holding_adoption_gets_the_full_time(phase, deadline):
    observed, etcd = with_adoption(before("the new members have joined"), phase=AdoptionPhase(phase)), answering()
    (learner,) = observed.cluster.record.joining
    asyncio.run(read(etcd, having(observed, replace(observed.pods[learner], etcd_ready=False))))
    assert etcd.timeouts[learner] == deadline
