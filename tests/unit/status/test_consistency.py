"""Conditions agree with their messages at the moments at which a cluster starts to serve."""

from etcd_operator.api.conditions import Action
from tests.builders import MEMBERS, Stage, an_observation, not_responding
from tests.simulation.conditions import contradictions
from tests.unit.plan.test_restore import joining
from tests.unit.status.write import condition, status_of

STABLE = an_observation(Stage.STABLE)


def test_a_quorum_that_has_agreed_is_not_described_by_too_few_healthy_voters():
    status = status_of(not_responding(STABLE, *MEMBERS[1:3]))
    assert condition(status, "HasQuorum") == ("True", "QuorumHealthy")
    assert list(contradictions(status)) == []


def test_no_condition_says_bootstrapping_once_the_cluster_id_is_recorded():
    status = status_of(an_observation(Stage.HEALTHY))
    assert status["plan"]["action"] == Action.RECORD_CLUSTER_ID
    assert list(contradictions(status)) == []


def test_no_condition_says_bootstrapping_when_a_restore_completes():
    status = status_of(joining(2))
    assert status["plan"]["action"] == Action.COMPLETE_RESTORE
    assert list(contradictions(status)) == []


def test_numbers_that_say_the_opposite_are_a_contradiction():
    status = status_of(STABLE)
    quorum = next(each for each in status["conditions"] if each["type"] == "HasQuorum")
    quorum["message"] = "1 of 2 voters healthy, quorum is 2"
    assert [each.rpartition(": ")[2] for each in contradictions(status)] == ["its numbers say the opposite"]
