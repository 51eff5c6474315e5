"""Contradictions between the operator's status at one moment, and etcd's answers at the same or another one."""

from dataclasses import replace
from typing import Any

import pytest

from e2e.chaos.contradictions import Answer, contradictions
from etcd_operator.api.conditions import Action
from etcd_operator.observation import Observation, Unknown
from etcd_operator.plan.facts.stream import FLUSHING
from etcd_operator.plan.model import Plan
from etcd_operator.resources.kinds import Kind
from tests.builders import (
    MEMBERS,
    Stage,
    a_member,
    an_observation,
    having,
    led_by,
    listing,
    losing,
    not_responding,
    reporting,
    with_joining,
    with_learner,
    with_record,
    with_spec,
    without,
)
from tests.unit.status.write import status_of

ONE, TWO, THREE, FOUR = MEMBERS[:4]
STABLE = an_observation(Stage.STABLE)


def status_at(observed: Observation) -> dict[str, Any]:
    """Return the status that the operator writes at this moment."""
    return status_of(observed, Plan(Action.STABLE, "the cluster matches its spec", observed.cluster.record))


def answers(observed: Observation) -> dict[str, Answer]:
    """Return the members' answers at this moment."""
    found = {}
    for name, view in observed.etcd.views.items():
        pod = observed.pods[name]
        found[name] = Answer(
            status=None if isinstance(view.status, Unknown) else view.status,
            listed=None if isinstance(view.agreed, Unknown) else view.agreed.members,
            reads=view.healthy,
            admitted=pod.receives_traffic and pod.ready and not pod.meta.deleting,
        )
    return found


def late(observed: Observation) -> dict[str, Answer]:
    """Return the answers of the same members if none of them answers at once."""
    return {name: Answer(None, None, None, each.admitted) for name, each in answers(observed).items()}


def without_quorum(observed: Observation, *dead: str) -> Observation:
    """Return `observed` where the `dead` members don't respond, and the others have no quorum and no leader."""
    no_list = Unknown("etcdserver: no leader")
    observed = not_responding(observed, *dead)
    for name in observed.etcd.views.keys() - {*dead}:
        observed = reporting(observed, name, leader_id=0)
    views = {name: replace(view, agreed=no_list) for name, view in observed.etcd.views.items()}
    return replace(observed, etcd=replace(observed.etcd, views=views, members=no_list))


def unready(observed: Observation, *members: str) -> Observation:
    for name in members:
        observed = having(observed, replace(observed.pods[name], ready=False))
    return observed


LEARNING = with_learner(with_joining(STABLE, FOUR), FOUR)
VOTING = listing(reporting(LEARNING, FOUR, is_learner=False), *(a_member(name) for name in (ONE, TWO, THREE, FOUR)))
MOMENTS = {
    "healthy": STABLE,
    "another leader": led_by(STABLE, TWO),
    "five members": an_observation(Stage.STABLE, members=5),
    "two members instead of three": with_spec(an_observation(Stage.STABLE, members=2), replicas=3),
    "alarm": reporting(STABLE, TWO, errors=("memberID:7 alarm:NOSPACE ",)),
    "one member": an_observation(Stage.STABLE, members=1),
    "just bootstrapped": an_observation(Stage.BOOTSTRAPPED),
    "one member is silent": not_responding(STABLE, TWO),
    "one member is starting": unready(not_responding(STABLE, TWO), TWO),
    "one member is lost": losing(STABLE, THREE),
    "no quorum": without_quorum(STABLE, ONE, TWO),
    "no quorum and lost Pods": losing(without_quorum(STABLE, ONE, TWO), ONE, TWO),
    "all members are silent": not_responding(STABLE),
    "hibernated": with_spec(losing(not_responding(STABLE), ONE, TWO, THREE), replicas=0),
    "a joining member is ready to join": with_joining(STABLE, FOUR),
    "a learner hasn't started": with_learner(with_joining(STABLE, FOUR), FOUR, started=False),
    "a learner": LEARNING,
    "a joining member votes": VOTING,
    "a joining member votes and is silent": not_responding(VOTING, FOUR),
}


@pytest.mark.parametrize("observed", MOMENTS.values(), ids=MOMENTS)
def test_the_operators_own_status_contradicts_nothing(observed: Observation) -> None:
    assert contradictions(status_at(observed), answers(observed)) == frozenset()


@pytest.mark.parametrize("observed", MOMENTS.values(), ids=MOMENTS)
def test_late_answers_contradict_nothing(observed: Observation) -> None:
    members = {**late(STABLE), **late(observed)}
    assert contradictions(status_at(STABLE), members) == frozenset()


@pytest.mark.parametrize("observed", MOMENTS.values(), ids=MOMENTS)
def test_an_empty_status_contradicts_nothing(observed: Observation) -> None:
    assert contradictions({}, answers(observed)) == frozenset()


def contradictions_between(reported: Observation, actual: Observation) -> set[str]:
    """Return the contradictions between the status at one moment and the answers at another."""
    return set(contradictions(status_at(reported), answers(actual)))


def test_a_wrong_role_is_a_contradiction() -> None:
    assert f"{FOUR} is a learner in the status, but a voter in etcd" in contradictions_between(LEARNING, VOTING)
    assert f"{FOUR} is a voter in the status, but a learner in etcd" in contradictions_between(VOTING, LEARNING)


def test_a_missing_or_an_extra_member_is_a_contradiction() -> None:
    left = listing(STABLE, a_member(ONE), a_member(TWO))
    assert f"{THREE} is a voter in the status, but no member in etcd" in contradictions_between(STABLE, left)
    assert f"{THREE} is no member in the status, but a voter in etcd" in contradictions_between(left, STABLE)


def test_a_silent_or_lost_member_that_is_reported_as_healthy_is_a_contradiction() -> None:
    healthy = f"{TWO} is Healthy in the status, but serves no linearizable read"
    for gone in (not_responding(STABLE, TWO), losing(STABLE, TWO)):
        assert contradictions_between(STABLE, gone) == {
            healthy,
            "readyReplicas is 3, but at most 2 voters serve reads",
            f"Degraded is False, but voter {TWO} serves no linearizable read",
        }


def test_a_ready_member_that_is_not_reported_as_healthy_is_a_contradiction() -> None:
    unhealthy = f"{TWO} isn't Healthy in the status, but is ready and serves linearizable reads"
    for reported in (not_responding(STABLE, TWO), losing(STABLE, TWO)):
        assert contradictions_between(reported, STABLE) == {
            unhealthy,
            "Degraded is True, but all members are ready and serve linearizable reads",
        }


@pytest.mark.parametrize(
    "actual",
    [
        unready(STABLE, TWO),
        having(STABLE, replace(STABLE.pods[TWO], meta=replace(STABLE.pods[TWO].meta, labels={}))),
    ],
    ids=["not ready", "not selected"],
)
def test_a_member_that_clients_do_not_reach_may_be_reported_as_unhealthy(actual: Observation) -> None:
    assert contradictions_between(not_responding(STABLE, TWO), actual) == set()


def test_a_member_that_answers_with_another_id_may_be_reported_as_unhealthy() -> None:
    actual = reporting(STABLE, TWO, member_id=17)
    assert contradictions_between(actual, actual) == set()


def test_an_unknown_phase_contradicts_nothing() -> None:
    status = {"members": [{"name": TWO, "phase": "Unknown"}]}
    assert contradictions(status, answers(STABLE)) == frozenset()


def test_a_wrong_leader_is_a_contradiction() -> None:
    assert contradictions_between(STABLE, led_by(STABLE, TWO)) == {
        f"{ONE} is the leader in the status, but {TWO} is in etcd",
        f"{TWO} isn't the leader in the status, but is in etcd",
    }


def test_the_leader_is_not_contradicted_while_no_quorum_agrees_on_one() -> None:
    divided = reporting(reporting(STABLE, TWO, leader_id=a_member(TWO).id), THREE, leader_id=0)
    assert contradictions_between(STABLE, divided) == set()
    assert contradictions_between(led_by(STABLE, TWO), divided) == set()


def test_a_status_without_a_leader_contradicts_nothing() -> None:
    status = status_at(STABLE)
    without_leader = {**status, "members": [{**each, "leader": None} for each in status["members"]]}
    del without_leader["leader"]
    assert contradictions(without_leader, answers(led_by(STABLE, TWO))) == frozenset()


def test_a_wrong_version_of_a_member_is_a_contradiction() -> None:
    newer = reporting(STABLE, TWO, version="3.6.17")
    assert contradictions_between(STABLE, newer) == {f"{TWO} has version 3.6.18 in the status, but runs 3.6.17"}


def test_a_wrong_version_of_the_cluster_is_a_contradiction() -> None:
    newer = STABLE
    for name in (ONE, TWO, THREE):
        newer = reporting(newer, name, version="3.6.17")
    assert "the cluster has version 3.6.18 in the status, but all members run 3.6.17" in contradictions_between(
        STABLE, newer
    )


def test_a_lost_quorum_that_is_not_reported_is_a_contradiction() -> None:
    lost = contradictions_between(STABLE, without_quorum(STABLE, ONE, TWO, THREE))
    assert "HasQuorum is True, but no member can reach a quorum" in lost
    assert "Available is True, but no member can reach a quorum" in lost
    assert contradictions_between(STABLE, without_quorum(STABLE, ONE, TWO)) >= {
        "HasQuorum is True, but no member can reach a quorum"
    }


def test_a_restored_quorum_that_is_not_reported_is_a_contradiction() -> None:
    lost = without_quorum(STABLE, ONE, TWO)
    assert contradictions_between(lost, STABLE) >= {
        "HasQuorum is False, but a quorum returns the member list",
        "Available is False, but a ready member serves linearizable reads",
    }


@pytest.mark.parametrize(
    ("reason", "admitted", "contradicts"),
    [("Restoring", False, False), ("Restoring", True, True), ("NoQuorum", False, True)],
)
def test_the_quorum_of_a_restore_counts_once_it_has_clients(reason, admitted, contradicts):
    status = {"conditions": [{"type": "HasQuorum", "status": "False", "reason": reason}]}
    found = {name: replace(each, admitted=admitted) for name, each in answers(STABLE).items()}
    assert bool(contradictions(status, found)) == contradicts


@pytest.mark.parametrize(
    ("reason", "message", "contradicts"),
    [("Restoring", FLUSHING, False), ("Restoring", "stopping all members", True), ("NoQuorum", FLUSHING, True)],
)
def test_members_that_wait_for_the_change_stream_of_a_restore_do_not_count(reason, message, contradicts):
    conditions = [{"type": kind, "status": "False", "reason": reason} for kind in ("HasQuorum", "Available")]
    status = {"conditions": conditions, "plan": {"action": "StopCluster", "message": message}}
    assert bool(contradictions(status, answers(STABLE))) == contradicts


def test_the_member_list_of_a_single_member_does_not_prove_a_quorum() -> None:
    lost = without_quorum(STABLE, ONE, TWO)
    alone = not_responding(STABLE, ONE, TWO)
    assert not {each for each in contradictions_between(lost, alone) if each.startswith(("HasQuorum", "Available"))}


def test_unknown_conditions_contradict_nothing() -> None:
    unknown = not_responding(STABLE)
    assert {each["status"] for each in status_at(unknown)["conditions"]} >= {"Unknown"}
    assert not {each for each in contradictions_between(unknown, STABLE) if "HasQuorum" in each or "Degraded" in each}


def test_a_joining_member_may_be_silent_until_its_vote_is_recorded() -> None:
    recorded = with_record(VOTING, voters=(ONE, TWO, THREE, FOUR), joining=())
    actual = not_responding(VOTING, FOUR)
    degraded = f"Degraded is False, but voter {FOUR} serves no linearizable read"
    assert degraded not in contradictions_between(LEARNING, actual)
    assert degraded in contradictions_between(recorded, actual)


def test_a_reported_quorum_without_any_pod_is_a_contradiction() -> None:
    status = status_at(STABLE)
    gone = without(losing(STABLE, ONE, TWO), Kind.POD, THREE)
    assert gone.pods == {}
    assert "HasQuorum is True, but no member can reach a quorum" in contradictions(status, {})


def test_the_text_of_a_contradiction_does_not_depend_on_the_phase() -> None:
    status = status_at(not_responding(STABLE, TWO))
    other = {
        **status,
        "members": [{**each, "phase": "PodMissing"} if each["name"] == TWO else each for each in status["members"]],
    }
    assert contradictions(status, answers(STABLE)) == contradictions(other, answers(STABLE))


def test_only_voters_determine_the_leader() -> None:
    two = a_member(TWO).id
    observed = reporting(reporting(reporting(LEARNING, ONE, leader_id=0), TWO, leader_id=two), FOUR, leader_id=two)
    assert contradictions_between(LEARNING, observed) == set()


def test_a_learner_does_not_contradict_the_conditions() -> None:
    assert contradictions_between(STABLE, LEARNING) == {f"{FOUR} is no member in the status, but a learner in etcd"}


def test_a_member_that_serves_reads_late_may_be_reported_as_unhealthy() -> None:
    actual = answers(STABLE)
    assert (
        contradictions(status_at(not_responding(STABLE, TWO)), actual | {TWO: replace(actual[TWO], reads=None)})
        == frozenset()
    )


def test_a_quorum_that_returns_the_member_list_counts_even_if_reads_fail() -> None:
    actual = {name: replace(each, reads=False) for name, each in answers(STABLE).items()}
    assert not {
        each for each in contradictions(status_at(STABLE), actual) if each.startswith(("HasQuorum", "Available"))
    }
