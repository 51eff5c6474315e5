"""A lost member is removed from etcd when its replacement is ready and a quorum of healthy voters remains."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import pytest

from etcd_operator.observation import Cause, Problem
from etcd_operator.plan.model import Remove
from etcd_operator.plan.rules.reconfiguration import reconfigure
from etcd_operator.plan.state import REQUEUE_SOON
from etcd_operator.record import Removal, RemovalCause
from etcd_operator.resources.kinds import Kind
from tests.builders import (
    MEMBERS,
    Stage,
    a_claim,
    a_joining_pod,
    a_member,
    a_node,
    a_pod,
    an_observation,
    having,
    losing,
    not_responding,
    on_nodes,
    with_joining,
    with_record,
    with_spec,
    with_status,
    without,
)
from tests.unit.plan.decide import cluster_state, next_change, steps_of, wait_message

if TYPE_CHECKING:
    from etcd_operator.observation import Observation

STABLE = an_observation(Stage.STABLE)
FIVE = an_observation(Stage.STABLE, members=5)
A, B, C, D, E, F = MEMBERS[:6]
GONE = f"the claim of {C} is gone, and its data with it"


def _unschedulable(observed: Observation, where: str) -> Observation:
    """Return `observed` with a joining member D whose Pod can't be scheduled, or whose claim gets no volume."""
    observed = with_joining(observed, D, ready=False)
    if where == "Pod":
        return having(
            observed, a_pod(D, running=False, problem=Problem(Cause.UNSCHEDULABLE, "0/3 nodes are available"))
        )
    return having(observed, a_claim(D, problem=Problem(Cause.STORAGE, "no space left")))


LOST = with_record(losing(STABLE, C), removing=Removal(C, RemovalCause.DATA_LOST, GONE))


def test_a_lost_member_is_removed_when_its_replacement_is_ready() -> None:
    plan = next_change(with_joining(LOST, D))
    assert plan.steps == (Remove(C, a_member(C).id, f"removing {C}: {GONE}; 2 of 3 voters healthy"),)
    assert (plan.action, plan.requeue_after) == ("ReplaceMember", REQUEUE_SOON)


def test_a_lost_member_is_removed_when_one_of_several_joining_members_is_ready() -> None:
    observed = with_joining(with_joining(LOST, D, ready=False), E)
    assert steps_of(next_change(observed)) == {f"remove {C}"}


def test_a_lost_member_that_needs_no_replacement_is_removed_at_once() -> None:
    assert steps_of(next_change(with_spec(LOST, replicas=1))) == {f"remove {C}"}


NOT_READY: dict[str, Observation] = {
    "it has no Pod": with_joining(LOST, D, ready=False),
    "its start check does not run yet": having(with_joining(LOST, D), a_pod(D, running=False)),
    "its Pod is terminating": having(with_joining(LOST, D), a_joining_pod(D, peers=(A, B, C), deleting=True)),
    "it asks only the lost member": having(with_joining(LOST, D), a_joining_pod(D, peers=(C,))),
    "it asks no member": having(with_joining(LOST, D), a_joining_pod(D, peers=())),
}


@pytest.mark.parametrize("observed", NOT_READY.values(), ids=NOT_READY)
def test_a_lost_member_is_kept_until_its_replacement_is_ready(observed: Observation) -> None:
    plan = next_change(observed)
    assert wait_message(plan) == f"waiting for {D} to be ready to replace {C}: {GONE}"


def test_a_member_that_responds_again_is_not_replaced() -> None:
    observed = with_record(STABLE, removing=Removal(C, RemovalCause.DATA_LOST, GONE))
    assert reconfigure(cluster_state(with_joining(observed, D))) is None


def test_a_lost_member_is_not_removed_without_a_quorum_of_healthy_voters() -> None:
    observed = with_joining(with_record(losing(STABLE, C), removing=LOST.cluster.record.removing), D)
    assert reconfigure(cluster_state(not_responding(observed, B))) is None


@pytest.mark.parametrize("where", ["Pod", "claim"])
def test_a_lost_members_pod_is_deleted_if_its_replacement_cannot_be_scheduled(where: str) -> None:
    observed = having(_unschedulable(_lost_with_pod(), where), a_claim(C))
    plan = next_change(observed)
    assert steps_of(plan) == {f"delete Pod {C}"}
    assert plan.message == f"{D} can't be scheduled while the Pod of {C} exists: {GONE}"


@pytest.mark.parametrize("where", ["Pod", "claim"])
def test_a_lost_member_without_a_pod_is_removed_if_its_replacement_cannot_be_scheduled(where: str) -> None:
    assert steps_of(next_change(_unschedulable(LOST, where))) == {f"remove {C}"}


def test_a_lost_member_is_kept_while_its_pod_is_terminating() -> None:
    observed = having(_unschedulable(_lost_with_pod(), "Pod"), a_pod(C, deleting=True))
    assert wait_message(next_change(observed)).startswith(f"waiting for {D} to be ready")


@pytest.mark.parametrize("cause", [Cause.IMAGE, Cause.CRASHING, Cause.CONTAINER_CONFIG, Cause.NODE])
def test_a_lost_members_pod_is_kept_if_its_replacement_has_another_problem(cause: Cause) -> None:
    stuck = a_pod(D, running=False, problem=Problem(cause, "said so"))
    observed = having(with_joining(_lost_with_pod(), D, ready=False), stuck)
    assert wait_message(next_change(observed)).startswith(f"waiting for {D}")


@pytest.mark.parametrize(
    ("missing", "deleted"),
    [
        ({"missingObject": {"kind": "PersistentVolumeClaim", "name": D}}, True),
        ({"missingObject": {"kind": "Pod", "name": E}}, False),
        ({}, False),
    ],
    ids=["its claim", "another member's Pod", "no object"],
)
def test_a_lost_members_pod_is_deleted_if_kubernetes_rejects_its_replacement(
    missing: dict[str, Any], *, deleted: bool
) -> None:
    blocked = {"action": "Create", "reason": "RejectedByKubernetes", "message": "exceeded quota", **missing}
    status = {"plan": {"blocked": [blocked]}}
    observed = with_status(with_joining(_lost_with_pod(), D, ready=False), status)
    assert steps_of(next_change(observed)) == ({f"delete Pod {C}"} if deleted else set())


def test_a_lost_members_pod_is_kept_while_another_replacement_may_become_ready() -> None:
    observed = with_joining(_unschedulable(_lost_with_pod(), "Pod"), E, ready=False)
    assert wait_message(next_change(observed)) == f"waiting for {D}, {E} to be ready to replace {C}: {GONE}"


def test_a_member_on_a_lost_node_is_kept_if_its_replacement_cannot_be_scheduled() -> None:
    observed = on_nodes(not_responding(STABLE, C), node_3=a_node("node-3", ready=False))
    observed = with_record(observed, removing=Removal(C, RemovalCause.NODE_LOST, "node node-3 is not ready"))
    for pod in (True, False):
        stuck = _unschedulable(observed if pod else without(observed, Kind.POD, C), "Pod")
        assert wait_message(next_change(stuck)).startswith(f"waiting for {D}")


def test_a_member_on_a_lost_node_is_removed_when_its_replacement_is_ready() -> None:
    observed = on_nodes(not_responding(STABLE, C), node_3=a_node("node-3", ready=False))
    observed = with_record(observed, removing=Removal(C, RemovalCause.NODE_LOST, "node node-3 is not ready"))
    assert steps_of(next_change(with_joining(observed, D))) == {f"remove {C}"}


def _lost_with_pod() -> Observation:
    return having(LOST, a_pod(C, running=False))
