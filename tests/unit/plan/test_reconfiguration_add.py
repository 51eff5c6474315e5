"""A joining member is added to etcd as a learner when it is ready to join and enough voters are healthy."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

import pytest

from etcd_operator.observation import Unknown
from etcd_operator.plan.model import AddLearner
from etcd_operator.plan.rules.reconfiguration import reconfigure
from etcd_operator.plan.state import REQUEUE_SOON
from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.names import initial_cluster, peer_url
from tests.builders import (
    IDENTITY,
    MEMBERS,
    Stage,
    a_claim,
    a_joining_pod,
    a_member,
    a_node,
    a_pod,
    a_spec,
    an_observation,
    having,
    listing,
    not_responding,
    with_data,
    with_joining,
    with_learner,
    with_record,
    with_spec,
    without,
)
from tests.unit.plan.decide import cluster_state, decide, next_change, steps_of, wait_message

if TYPE_CHECKING:
    from etcd_operator.observation import Node, Observation, Pod

STABLE = an_observation(Stage.STABLE)
FIVE = an_observation(Stage.STABLE, members=5)
A, B, C, D, E, F = MEMBERS[:6]
LISTED = tuple(a_member(name) for name in (A, B, C))


def test_a_member_that_is_ready_to_join_is_added_as_a_learner() -> None:
    plan = next_change(with_joining(STABLE, D))
    url = peer_url(IDENTITY, D, a_spec().tls)
    assert plan.steps == (AddLearner(D, url, f"{D} is ready to join"),)
    assert (plan.action, plan.requeue_after) == ("AddMember", REQUEUE_SOON)


def test_only_the_first_joining_member_that_is_ready_is_added() -> None:
    observed = with_joining(with_joining(STABLE, D, ready=False), E, F)
    assert steps_of(next_change(observed)) == {f"add {E}"}


def test_no_member_is_added_while_there_is_a_learner() -> None:
    observed = with_joining(with_spec(with_learner(with_joining(STABLE, D), D, applied=1), replicas=5), E)
    assert "catch up" in wait_message(next_change(observed))


def test_the_operator_waits_for_joining_members_that_are_not_ready() -> None:
    plan = next_change(with_joining(STABLE, D, E, ready=False))
    assert wait_message(plan) == f"waiting for {D}, {E} to be ready"


@pytest.mark.parametrize(
    "pod",
    [
        a_pod(D, running=False),
        a_joining_pod(D, peers=(A, B, C), deleting=True),
        a_joining_pod(D, peers=(F,)),
        a_joining_pod(D, peers=()),
    ],
    ids=["start check not running", "terminating", "asks only a former member", "asks no member"],
)
def test_a_member_is_not_added_while_its_pod_is_not_ready_to_join(pod: Pod) -> None:
    assert wait_message(next_change(having(with_joining(STABLE, D), pod))) == f"waiting for {D} to be ready"


def test_a_joining_member_needs_only_one_healthy_member_to_ask() -> None:
    assert steps_of(next_change(having(with_joining(STABLE, D), a_joining_pod(D, peers=(F, B))))) == {f"add {D}"}


@pytest.mark.parametrize(("members", "down"), [(3, 1), (5, 2)])
def test_no_member_is_added_while_too_few_voters_are_healthy(members: int, down: int) -> None:
    stable = an_observation(Stage.STABLE, members=members)
    observed = with_joining(stable, F if members == 5 else D)
    assert reconfigure(cluster_state(not_responding(observed, *MEMBERS[1 : 1 + down]))) is None


def test_no_member_is_added_while_a_voter_is_being_drained() -> None:
    assert reconfigure(cluster_state(having(with_joining(STABLE, D), a_pod(C, deleting=True)))) is None


@pytest.mark.parametrize(
    "observed",
    [
        without(with_joining(STABLE, D), Kind.CLAIM, D),
        having(with_joining(STABLE, D), a_claim(D, deleting=True)),
        having(with_joining(STABLE, D), a_claim(D, lost=True)),
        having(with_joining(STABLE, D), a_node(ready=False)),
        with_joining(with_spec(STABLE, replicas=5, resources={"requests": {"cpu": "1"}}), D),
    ],
    ids=["claim is gone", "claim is being deleted", "volume is gone", "node is not ready", "Pod is outdated"],
)
def test_a_member_that_is_no_longer_ready_to_join_is_not_added(observed: Observation) -> None:
    assert wait_message(next_change(observed)) == f"waiting for {D} to be ready"


@pytest.mark.parametrize("nodes", [{}, Unknown("forbidden")], ids=["unknown node", "nodes can't be read"])
def test_a_member_is_added_although_nothing_is_known_about_its_node(nodes: dict[str, Node] | Unknown) -> None:
    assert steps_of(next_change(replace(with_joining(STABLE, D), nodes=nodes))) == {f"add {D}"}


def test_leadership_leaves_a_cordoned_node_while_a_joining_member_is_not_ready() -> None:
    cordoned = having(STABLE, replace(STABLE.pods[A], node="node-9"), a_node("node-9", cordoned=True))
    assert "move leader" in str(steps_of(next_change(with_joining(cordoned, D, ready=False))))
    assert steps_of(next_change(with_joining(cordoned, D))) == {f"add {D}"}


def test_four_healthy_voters_of_five_are_enough_to_add_a_member() -> None:
    assert steps_of(next_change(not_responding(with_joining(FIVE, F), B))) == {f"add {F}"}


def test_a_single_member_is_enough_to_add_the_second() -> None:
    assert steps_of(next_change(with_joining(an_observation(Stage.STABLE, members=1), B))) == {f"add {B}"}


@pytest.mark.parametrize("others", [(), (A, B), (A, B, C, E)], ids=["none", "one too few", "one too many"])
def test_no_member_is_added_before_its_secret_lists_the_other_members(others: tuple[str, ...]) -> None:
    """A joining member never starts if its member list differs from etcd's."""
    observed = with_joining(STABLE, D)
    value = initial_cluster(IDENTITY, (*others, D), a_spec().tls)
    secret = with_data(observed.secrets[D], {"initial-cluster": value.encode()})
    assert (
        wait_message(next_change(having(observed, secret)))
        == f"waiting for the Secret of {D} to list the other members"
    )


def test_no_member_is_added_without_a_secret() -> None:
    observed = without(with_joining(STABLE, D), Kind.SECRET, D)
    assert wait_message(next_change(observed)) == f"waiting for the Secret of {D} to list the other members"


def test_the_secret_of_the_next_joining_member_is_updated_before_it_is_added() -> None:
    observed = with_joining(STABLE, D, E)
    observed = listing(having(observed, a_pod(D)), *LISTED, a_member(D))
    observed = with_record(with_spec(observed, replicas=5), voters=(A, B, C, D), joining=(E,))
    plan = decide(observed)
    assert f"write credentials {E}" in steps_of(plan)
    assert f"add {E}" not in steps_of(plan)
