"""A learner is promoted when it has caught up and the disruption budget counts it, and removed if it isn't needed."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from etcd_operator.observation import Cause, Problem
from etcd_operator.plan.facts.joining import promotable
from etcd_operator.plan.model import Promote, Remove
from etcd_operator.plan.state import REQUEUE_SOON, read_membership
from etcd_operator.record import Removal, RemovalCause
from etcd_operator.resources.kinds import Kind
from tests.builders import (
    MEMBERS,
    Stage,
    a_budget,
    a_joining_pod,
    a_member,
    a_member_secret,
    a_pod,
    an_observation,
    having,
    led_by,
    listing,
    losing,
    not_responding,
    not_serving_clients,
    reporting,
    with_joining,
    with_learner,
    with_record,
    with_spec,
    without,
)
from tests.unit.plan.decide import cluster_state, next_change, steps_of, wait_message

if TYPE_CHECKING:
    from etcd_operator.observation import Observation

STABLE = an_observation(Stage.STABLE)
FIVE = an_observation(Stage.STABLE, members=5)
A, B, C, D, E, F = MEMBERS[:6]


def learning(*, applied: int = 9, budget: int = 3) -> Observation:
    """Return three voters and a joining learner, with a disruption budget that already counts a fourth voter."""
    observed = having(with_learner(with_joining(STABLE, D), D, applied=applied), a_budget(budget))
    return with_spec(observed, replicas=5)


def test_a_learner_that_is_not_needed_is_removed_at_once() -> None:
    plan = next_change(with_learner(STABLE, D))
    assert plan.action == "RemoveLearner"
    assert plan.steps == (Remove(D, a_member(D).id, f"learner {D} is no longer needed"),)
    assert plan.requeue_after == REQUEUE_SOON


def test_a_learner_that_is_not_needed_is_removed_even_while_a_voter_is_down() -> None:
    assert steps_of(next_change(with_record(not_responding(learning(), C), joining=()))) == {f"remove {D}"}


def test_a_learner_that_has_caught_up_is_promoted() -> None:
    plan = next_change(learning())
    assert plan.steps == (Promote(D, a_member(D).id, f"{D} has caught up and becomes a voter"),)
    assert (plan.action, plan.requeue_after) == ("PromoteLearner", REQUEUE_SOON)


@pytest.mark.parametrize(
    "observed",
    [
        learning(applied=8),
        with_learner(learning(), D, started=False),
        not_responding(learning(), D),
        led_by(learning(), F),
        not_responding(learning(), B, C),
        having(not_responding(learning(), B), a_pod(C, deleting=True)),
        having(learning(), a_pod(D, deleting=True)),
        without(learning(), Kind.POD, D),
        having(learning(), a_member_secret(D, "it may start over")),
        without(learning(), Kind.SECRET, D),
    ],
    ids=[
        "it is behind",
        "it has not started",
        "it does not respond",
        "the leader is unknown",
        "too few voters are healthy",
        "one more voter is about to stop",
        "its Pod is terminating",
        "its Pod is gone",
        "it may still bootstrap",
        "its Secret is gone",
    ],
)
def test_a_learner_is_not_promoted_too_early(observed: Observation) -> None:
    assert wait_message(next_change(observed)) == f"waiting for learner {D} to catch up with the leader"


def test_a_learner_with_nine_tenths_of_the_leaders_log_is_promoted() -> None:
    observed = reporting(learning(applied=900), A, raft_applied_index=1000)
    assert steps_of(next_change(observed)) == {f"promote {D}"}


@pytest.mark.parametrize("budget", [0, 1, 2])
def test_a_learner_is_not_promoted_before_the_disruption_budget_counts_it(budget: int) -> None:
    assert (
        wait_message(next_change(learning(budget=budget)))
        == f"{D} will be promoted once the disruption budget includes it"
    )


def test_a_learner_is_not_promoted_without_a_disruption_budget() -> None:
    assert "budget" in wait_message(next_change(without(learning(), Kind.BUDGET)))


def test_a_disruption_budget_above_the_next_quorum_does_not_prevent_a_promotion() -> None:
    assert steps_of(next_change(learning(budget=4))) == {f"promote {D}"}


def test_a_promotion_comes_before_every_other_change() -> None:
    observed = losing(with_joining(learning(), E), C)
    observed = with_record(observed, removing=Removal(C, RemovalCause.DATA_LOST, "its claim is gone"))
    assert steps_of(next_change(observed)) == {f"promote {D}"}


def test_a_learner_is_promotable_before_the_disruption_budget_counts_it() -> None:
    observed = learning(budget=2)
    listed = read_membership(cluster_state(observed))
    assert listed is not None
    assert promotable(cluster_state(observed), listed) == D


def test_a_learner_that_is_not_needed_is_not_promotable() -> None:
    observed = with_record(learning(), joining=())
    listed = read_membership(cluster_state(observed))
    assert listed is not None
    assert promotable(cluster_state(observed), listed) is None


def test_a_promotable_learner_does_not_wait_for_another_learner() -> None:
    observed = with_learner(with_joining(learning(), E), E, started=False)
    entries = observed.etcd.members.members  # type: ignore[union-attr]
    assert steps_of(next_change(listing(observed, *reversed(entries)))) == {f"promote {D}"}


def test_a_learner_without_a_working_pod_is_checked_less_often() -> None:
    observed = learning(applied=1)
    assert next_change(observed).requeue_after == REQUEUE_SOON
    assert (
        next_change(having(observed, a_pod(D, problem=Problem(Cause.CRASHING, "OOMKilled")))).requeue_after
        > REQUEUE_SOON
    )
    assert next_change(without(observed, Kind.POD, D)).requeue_after > REQUEUE_SOON


def test_a_learner_is_promoted_before_it_serves_clients() -> None:
    assert steps_of(next_change(not_serving_clients(learning(), D))) == {f"promote {D}"}


@pytest.mark.parametrize(
    "observed",
    [
        not_responding(learning(), D),
        having(not_serving_clients(learning(), D), a_pod(D, deleting=True)),
        having(not_serving_clients(learning(), D), a_member_secret(D, "it may start over")),
        not_serving_clients(with_learner(learning(), D, started=False), D),
        without(not_serving_clients(learning(), D), Kind.POD, D),
    ],
    ids=[
        "it does not respond",
        "its Pod is terminating",
        "it may still bootstrap",
        "it has not started",
        "it has no Pod",
    ],
)
def test_a_learner_that_serves_no_clients_yet_is_not_promoted_too_early(observed: Observation) -> None:
    assert wait_message(next_change(observed)).startswith("waiting for learner")


def test_a_voter_that_serves_no_clients_yet_does_not_delay_the_next_member() -> None:
    observed = with_record(
        not_serving_clients(listing(FIVE, *(a_member(name) for name in MEMBERS[:4])), D), voters=MEMBERS[:4]
    )
    observed = having(with_joining(observed, E), a_joining_pod(E, peers=(A, B)))
    assert steps_of(next_change(with_spec(observed, replicas=5))) == {f"add {E}"}
