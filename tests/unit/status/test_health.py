"""The health of members, which the conditions and the metrics show."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

import pytest

from etcd_operator.observation import Cause, Problem
from etcd_operator.status import health
from tests.builders import (
    MEMBERS,
    Stage,
    a_member,
    a_pod,
    a_status,
    an_observation,
    having,
    listing,
    not_responding,
    not_serving_clients,
    reporting,
    with_joining,
    with_learner,
    with_record,
)

if TYPE_CHECKING:
    from etcd_operator.observation import Observation

STABLE = an_observation(Stage.STABLE, members=5)
THREE = an_observation(Stage.STABLE)
MEMBER = [a_member(name) for name in MEMBERS[:5]]


@pytest.mark.parametrize(("down", "tolerance"), [(0, 2), (1, 1), (2, 0)])
def test_the_failure_tolerance_is_how_many_more_voters_may_fail(down: int, tolerance: int) -> None:
    observed = not_responding(STABLE, *MEMBERS[:down]) if down else STABLE
    assert health.health(observed).failure_tolerance == tolerance


def test_the_failure_tolerance_is_negative_without_a_quorum() -> None:
    assert health.health(not_responding(STABLE)).failure_tolerance < 0


def test_learners_do_not_count_as_voters() -> None:
    observed = listing(STABLE, *MEMBER[:4], replace(MEMBER[4], is_learner=True))
    assert health.health(observed).voters == 4


def test_the_leader_is_the_member_that_a_quorum_reports() -> None:
    assert health.leader_id(STABLE) == MEMBER[0].id


def test_no_leader_is_reported_while_members_disagree_about_it() -> None:
    views = {
        member.name: replace(STABLE.etcd.views[member.name], status=a_status(member, leader=leader))
        for member, leader in zip(MEMBER, (MEMBER[0], MEMBER[0], MEMBER[1], MEMBER[1], MEMBER[2]), strict=True)
    }
    assert health.leader_id(replace(STABLE, etcd=replace(STABLE.etcd, views=views))) == 0


def test_the_leader_is_reported_while_joining_members_wait() -> None:
    observed = not_responding(with_joining(THREE, *MEMBERS[3:5]), MEMBERS[2])
    assert health.leader_id(observed) == MEMBER[0].id


def test_no_leader_is_reported_while_no_member_responds() -> None:
    assert health.leader_id(not_responding(STABLE)) == 0


A, B, C, D = MEMBERS[:4]


def test_joining_members_do_not_count_as_voters() -> None:
    observed = with_joining(THREE, D)
    assert health.health(observed).voters == 3
    assert health.health(not_responding(observed)).voters == 3


def test_a_member_that_answers_with_another_id_is_unhealthy() -> None:
    assert health.health(reporting(THREE, C, member_id=0xB0B)).healthy == 2
    phase, reason = health.member_phase(reporting(THREE, C, member_id=0xB0B), C)
    assert (phase, reason) == ("Unhealthy", "it reports another member's ID")


def test_a_member_that_is_in_the_quorum_but_serves_no_clients_yet_is_starting() -> None:
    observed = not_serving_clients(THREE, C)
    assert health.health(observed).healthy == 2
    assert health.member_phase(observed, C) == ("Starting", "it votes, but doesn't serve clients yet")
    assert health.member_phase(not_responding(THREE, C), C) == ("Unhealthy", "no answer before the deadline")


JOINING: dict[str, tuple[Observation, tuple[str, str]]] = {
    "the member has no Pod": (with_record(THREE, joining=(D,)), ("Provisioning", "")),
    "the Pod is starting": (having(with_joining(THREE, D), a_pod(D, running=False)), ("Provisioning", "")),
    "the start check runs": (with_joining(THREE, D), ("ReadyToJoin", "")),
    "the learner has not started": (with_learner(with_joining(THREE, D), D, started=False), ("Syncing", "")),
    "the learner has started": (with_learner(with_joining(THREE, D), D), ("Syncing", "")),
    "the Pod can't be scheduled": (
        having(with_joining(THREE, D), a_pod(D, running=False, problem=Problem(Cause.UNSCHEDULABLE, "0/3 nodes"))),
        ("Blocked", "Unschedulable: 0/3 nodes"),
    ),
}


@pytest.mark.parametrize(("observed", "phase"), JOINING.values(), ids=JOINING)
def test_a_joining_member_has_a_phase_for_each_step(observed: Observation, phase: tuple[str, str]) -> None:
    assert health.member_phase(observed, D) == phase


def test_a_joining_member_that_votes_is_healthy() -> None:
    observed = with_record(an_observation(Stage.STABLE, members=4), voters=MEMBERS[:3], joining=(D,))
    assert health.member_phase(observed, D) == ("Healthy", "")


def test_an_unwanted_learner_has_the_phase_of_its_pod() -> None:
    assert health.member_phase(with_learner(THREE, D, started=False), D) == ("PodMissing", "no Pod")
