"""etcd's members change one at a time, and only while a quorum of healthy voters remains."""

from __future__ import annotations

from dataclasses import replace
from datetime import timedelta
from typing import TYPE_CHECKING

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from etcd_operator.etcd.quorum import quorum
from etcd_operator.plan.model import AddLearner, Delete, MoveLeader, Patch, Promote, Remove
from etcd_operator.plan.rules.reconfiguration import REQUEUE_NODE_OUTAGE, reconfigure
from etcd_operator.record import Removal, RemovalCause
from tests.builders import (
    MEMBERS,
    NOW,
    Stage,
    a_budget,
    a_member,
    a_node,
    a_pod,
    an_observation,
    having,
    led_by,
    listing,
    losing,
    not_responding,
    on_nodes,
    reporting,
    with_joining,
    with_learner,
    with_record,
    with_spec,
)
from tests.unit.plan.decide import cluster_state, next_change

if TYPE_CHECKING:
    from etcd_operator.observation import Observation

STABLE = an_observation(Stage.STABLE)
FIVE = an_observation(Stage.STABLE, members=5)
A, B, C, D, E, F = MEMBERS[:6]
LISTED = tuple(a_member(name) for name in (A, B, C))
TOO_MANY = "spec.replicas is 3, and there are 5 members"
GONE = f"the claim of {C} is gone, and its data with it"


def leaving(observed: Observation, member: str, cause: RemovalCause = RemovalCause.SCALE_DOWN) -> Observation:
    """Return `observed` with `member` chosen for removal."""
    replicas = observed.cluster.spec.replicas - (2 if cause is RemovalCause.SCALE_DOWN else 0)
    return with_record(with_spec(observed, replicas=replicas), removing=Removal(member, cause, TOO_MANY))


def learning(*, replicas: int = 5, applied: int = 9, budget: int = 3) -> Observation:
    """Return three voters and a joining learner, with a disruption budget that already counts a fourth voter."""
    observed = having(with_learner(with_joining(STABLE, D), D, applied=applied), a_budget(budget))
    return with_spec(observed, replicas=replicas)


def test_members_that_are_as_specified_need_no_change() -> None:
    assert reconfigure(cluster_state(STABLE)) is None


@pytest.mark.parametrize(
    "observed", [not_responding(learning()), an_observation(Stage.HEALTHY)], ids=["no member list", "not bootstrapped"]
)
def test_members_are_not_changed_before_bootstrap_or_without_a_member_list(observed: Observation) -> None:
    assert reconfigure(cluster_state(observed)) is None


@pytest.mark.parametrize("learner", [True, False])
def test_members_are_not_changed_while_etcd_lists_an_unmanaged_one(*, learner: bool) -> None:
    guest = replace(a_member("guest", learner=learner), peer_urls=("https://10.0.0.9:2380",))
    for observed in (learning(), leaving(FIVE, E), with_joining(STABLE, D)):
        entries = observed.etcd.members.members  # type: ignore[union-attr]
        assert reconfigure(cluster_state(listing(observed, *entries, guest))) is None


LEADER_CORDONED = on_nodes(STABLE, node_1=a_node("node-1", cordoned=True))


def test_leadership_moves_away_from_a_cordoned_node() -> None:
    plan = next_change(reporting(LEADER_CORDONED, C, raft_applied_index=10))
    why = f"the node of {A} is cordoned: {C} takes over leadership from {A}"
    assert plan.steps == (MoveLeader(C, a_member(C).id, why),)
    assert plan.action == "MoveLeader"


@pytest.mark.parametrize(
    "observed",
    [
        led_by(LEADER_CORDONED, B),
        led_by(LEADER_CORDONED, F),
        on_nodes(STABLE, **{f"node_{n}": a_node(f"node-{n}", cordoned=True) for n in (1, 2, 3)}),
        reporting(reporting(LEADER_CORDONED, B, raft_applied_index=1), C, raft_applied_index=1),
        on_nodes(STABLE),
    ],
    ids=["another node is cordoned", "unknown leader", "all are cordoned", "all others are behind", "none is cordoned"],
)
def test_leadership_is_not_transferred_without_need_or_without_a_better_voter(observed: Observation) -> None:
    assert reconfigure(cluster_state(observed)) is None


@pytest.mark.parametrize(("minutes", "requeue_after"), [(2, REQUEUE_NODE_OUTAGE), (4, REQUEUE_NODE_OUTAGE)])
def test_the_plan_says_when_a_member_on_a_lost_node_is_replaced(minutes: int, requeue_after: float) -> None:
    since = NOW - timedelta(minutes=minutes)
    observed = on_nodes(not_responding(STABLE, C), node_3=a_node("node-3", ready=False, since=since))
    plan = next_change(observed)
    assert (plan.action, plan.steps, plan.requeue_after) == ("WaitForNode", (), requeue_after)
    back = f"{since + timedelta(minutes=5):%H:%M:%S}"
    assert plan.message.startswith("node node-3 has not been ready since ")
    assert plan.message.endswith(f"; {C} will be replaced at {back} UTC unless it comes back")


def test_the_next_reconcile_comes_when_a_member_on_a_lost_node_can_be_replaced() -> None:
    since = NOW - timedelta(minutes=5) + timedelta(seconds=2)
    observed = on_nodes(not_responding(STABLE, C), node_3=a_node("node-3", ready=False, since=since))
    assert next_change(observed).requeue_after == 2


def test_the_operator_does_not_wait_for_a_member_that_can_be_replaced_now() -> None:
    assert reconfigure(cluster_state(losing(STABLE, C))) is None


def test_only_the_observed_pod_is_deleted_and_not_a_later_one() -> None:
    observed = leaving(FIVE, E)
    other = replace(a_pod(E), meta=replace(a_pod(E).meta, uid="another"))
    (step,) = next_change(having(observed, other)).steps
    assert isinstance(step, Delete)
    assert step.target.uid == "another"
    assert step.grace is None


@settings(derandomize=True, deadline=None, max_examples=120)
@given(size=st.sampled_from([1, 2, 3, 5, 7]), data=st.data())
def test_no_change_ever_leaves_fewer_healthy_voters_than_a_quorum(size: int, data: st.DataObject) -> None:
    names = MEMBERS[:size]
    quiet = data.draw(st.sets(st.sampled_from(names), max_size=size - 1))
    chosen = data.draw(st.none() | st.sampled_from(names))
    cause = data.draw(st.sampled_from(list(RemovalCause)))
    observed = an_observation(Stage.STABLE, members=size)
    observed = (
        not_responding(led_by(observed, data.draw(st.sampled_from(names))), *sorted(quiet)) if quiet else observed
    )
    if size < 7 and data.draw(st.booleans()):
        observed = with_joining(observed, MEMBERS[6])
        observed = with_learner(observed, MEMBERS[6]) if data.draw(st.booleans()) else observed
    if chosen is not None:
        observed = with_record(observed, removing=Removal(chosen, cause, "chosen"))
    observed = with_spec(observed, replicas=data.draw(st.sampled_from([1, 3, 5, 7])))
    plan = reconfigure(cluster_state(observed))
    healthy = set(names) - quiet
    for step in () if plan is None else plan.steps:
        match step:
            case Remove(member=member) if member in names:
                assert len(healthy) >= quorum(size)
                assert len(healthy - {member}) >= quorum(size - 1)
            case Promote():
                assert len(healthy) + 1 >= quorum(size + 1)
            case Delete(target=target):
                assert len(healthy - {target.name}) >= quorum(size)
            case AddLearner():
                assert size == 1 or len(healthy) >= quorum(size + 1)
            case MoveLeader(member=member):
                assert member in healthy - {chosen}
            case Patch(target=target):
                assert len(healthy - {target.name}) >= quorum(size - 1)
            case _:
                assert isinstance(step, Remove)
