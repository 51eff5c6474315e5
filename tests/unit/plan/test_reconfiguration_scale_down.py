"""Scaling down: a member gives up leadership and traffic, stops, and is then removed, so that no write fails."""

from __future__ import annotations

from dataclasses import replace
from datetime import timedelta
from typing import TYPE_CHECKING

import pytest

from etcd_operator.plan.graceful_stop import LONG_TRAFFIC_STOP_DELAY, TRAFFIC_STOP_DELAY
from etcd_operator.plan.model import Delete, MoveLeader, Patch, Remove
from etcd_operator.plan.rules.reconfiguration import reconfigure
from etcd_operator.plan.state import REQUEUE_SOON
from etcd_operator.record import PendingCleanup, Removal, RemovalCause
from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.ownership import traffic_stop
from tests.builders import (
    MEMBERS,
    NOW,
    Stage,
    a_member,
    a_pod,
    an_observation,
    having,
    led_by,
    not_responding,
    reporting,
    with_joining,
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
TOO_MANY = "spec.replicas is 3, and there are 5 members"


def leaving(observed: Observation, member: str, cause: RemovalCause = RemovalCause.SCALE_DOWN) -> Observation:
    """Return `observed` with `member` chosen for removal."""
    replicas = observed.cluster.spec.replicas - (2 if cause is RemovalCause.SCALE_DOWN else 0)
    return with_record(with_spec(observed, replicas=replicas), removing=Removal(member, cause, TOO_MANY))


def without_traffic(observed: Observation, *members: str, ago: timedelta = TRAFFIC_STOP_DELAY) -> Observation:
    """Return `observed` after the Service stopped sending clients to `members`, `ago` before."""
    return having(observed, *(replace(a_pod(member), traffic_stopped_at=observed.at - ago) for member in members))


TRAFFIC_STOPPED = without_traffic(FIVE, E)


def test_traffic_to_a_healthy_follower_stops_first() -> None:
    plan = next_change(leaving(FIVE, E))
    patch = {"metadata": traffic_stop(NOW)}
    assert plan.steps == (
        Patch(Kind.POD, FIVE.pods[E].meta, patch, f"{E} is about to stop: the Service stops sending it clients"),
    )
    assert (plan.action, plan.requeue_after) == ("ScaleDown", REQUEUE_SOON)


def test_a_member_is_not_stopped_before_proxies_have_stopped_its_traffic() -> None:
    plan = next_change(leaving(without_traffic(FIVE, E, ago=timedelta(seconds=0.1)), E))
    assert wait_message(plan) == f"waiting until clients stop using {E}"
    assert plan.requeue_after == pytest.approx(0.2)


@pytest.mark.parametrize(
    "observed",
    [TRAFFIC_STOPPED, without_traffic(FIVE, E, ago=timedelta(hours=-1)), having(FIVE, a_pod(E))],
    ids=["after the delay", "by a clock that was ahead", "by a user"],
)
def test_a_member_is_stopped_once_its_traffic_has_stopped(observed: Observation) -> None:
    plan = next_change(leaving(observed, E))
    assert plan.steps == (Delete(Kind.POD, observed.pods[E].meta, f"removing {E}: {TOO_MANY}"),)
    assert (plan.action, plan.requeue_after) == ("ScaleDown", REQUEUE_SOON)


def test_a_member_is_not_removed_while_its_pod_is_stopping() -> None:
    assert wait_message(next_change(having(leaving(FIVE, E), a_pod(E, deleting=True)))) == f"waiting for {E} to stop"


def test_a_member_is_removed_from_etcd_once_it_has_stopped() -> None:
    """The operator may never see the Pod while it terminates, and must finish the removal anyway."""
    plan = next_change(leaving(without(not_responding(FIVE, E), Kind.POD, E), E))
    assert plan.steps == (Remove(E, a_member(E).id, f"removing {E}: {TOO_MANY}"),)


def test_the_leader_transfers_leadership_before_it_is_stopped() -> None:
    """Removing the leader without a transfer stops all writes until an election has finished."""
    observed = reporting(led_by(leaving(FIVE, E), E), B, raft_applied_index=10)
    plan = next_change(observed)
    assert plan.steps == (MoveLeader(B, a_member(B).id, f"{E} is being removed: {B} takes over leadership from {E}"),)


def test_the_leader_is_not_stopped_while_no_other_voter_can_take_over() -> None:
    observed = led_by(leaving(FIVE, E), E)
    for name in (A, B, C, D):
        observed = reporting(observed, name, raft_applied_index=1)
    assert wait_message(next_change(observed)) == f"{E} is the leader, and no other voter can take over"


def test_one_of_two_members_is_removed_from_etcd_before_it_stops() -> None:
    two = with_spec(an_observation(Stage.STABLE, members=2), replicas=1)
    observed = with_record(two, removing=Removal(B, RemovalCause.SCALE_DOWN, TOO_MANY))
    assert steps_of(next_change(observed)) == {f"patch Pod {B}"}
    assert steps_of(next_change(without_traffic(observed, B, ago=LONG_TRAFFIC_STOP_DELAY))) == {f"remove {B}"}


@pytest.mark.parametrize(
    ("observed", "member"),
    [
        (leaving(with_spec(an_observation(Stage.STABLE, members=4), replicas=5), D), D),
        (with_record(leaving(FIVE, E), pending_cleanup=(PendingCleanup(F, retain_volume=False),)), E),
    ],
    ids=["even number of members", "cleanup pending"],
)
def test_the_traffic_stop_takes_longer_after_another_member_has_left(observed: Observation, member: str) -> None:
    assert steps_of(next_change(without_traffic(observed, member))) == set()
    assert steps_of(next_change(without_traffic(observed, member, ago=LONG_TRAFFIC_STOP_DELAY))) == {
        f"delete Pod {member}"
    }


def test_the_leader_of_two_members_transfers_leadership_too() -> None:
    two = with_spec(led_by(an_observation(Stage.STABLE, members=2), B), replicas=1)
    observed = with_record(two, removing=Removal(B, RemovalCause.SCALE_DOWN, TOO_MANY))
    assert steps_of(next_change(observed)) == {f"move leader to {A}"}


def test_a_healthy_member_without_a_pod_is_removed_at_once() -> None:
    assert steps_of(next_change(leaving(without(FIVE, Kind.POD, E), E))) == {f"remove {E}"}


def test_an_unhealthy_member_is_removed_at_once() -> None:
    """If a removal required all members to be healthy, an unhealthy member could never be removed."""
    assert steps_of(next_change(leaving(not_responding(FIVE, E), E))) == {f"remove {E}"}


@pytest.mark.parametrize(
    "observed",
    [
        leaving(not_responding(FIVE, B, C), E),
        leaving(not_responding(FIVE, B, C, E), E),
        leaving(not_responding(STABLE, B), C),
        leaving(not_responding(STABLE, B, C), C),
    ],
    ids=["two others of five down", "it and two others of five", "another of three down", "it and another of three"],
)
def test_no_member_is_stopped_or_removed_unless_a_quorum_remains_without_it(observed: Observation) -> None:
    """Without a quorum, scaling down would delete Pods while etcd keeps their members."""
    assert reconfigure(cluster_state(observed)) is None


def test_one_of_five_members_is_stopped_although_another_one_is_down() -> None:
    assert steps_of(next_change(leaving(not_responding(TRAFFIC_STOPPED, B), E))) == {f"delete Pod {E}"}


def test_a_member_that_is_being_drained_counts_as_down() -> None:
    drained = having(TRAFFIC_STOPPED, a_pod(C, deleting=True), a_pod(D, deleting=True))
    assert reconfigure(cluster_state(leaving(drained, E))) is None
    assert steps_of(next_change(leaving(having(TRAFFIC_STOPPED, a_pod(C, deleting=True)), E))) == {f"delete Pod {E}"}


def test_no_member_is_added_while_another_one_is_being_removed() -> None:
    assert steps_of(next_change(with_joining(leaving(TRAFFIC_STOPPED, E), F))) == {f"delete Pod {E}"}
