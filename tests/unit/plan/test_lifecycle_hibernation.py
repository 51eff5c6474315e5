"""With `replicas: 0` all members stop and keep their volumes. Later the same members start again."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from etcd_operator.api.cluster import WhenDeleted
from etcd_operator.api.conditions import BlockReason
from etcd_operator.plan.planner import hibernate
from etcd_operator.record import PendingCleanup, Removal, RemovalCause
from etcd_operator.resources.kinds import Kind
from tests.builders import (
    MEMBERS,
    NOW,
    Stage,
    a_claim,
    a_node,
    a_pod,
    an_observation,
    having,
    losing,
    not_responding,
    on_nodes,
    with_joining,
    with_learner,
    with_record,
    with_spec,
    without,
)
from tests.unit.plan.decide import cluster_state, decide, steps_of

if TYPE_CHECKING:
    from etcd_operator.observation import Observation

A, B, C, D = MEMBERS[:4]
STABLE = an_observation(Stage.STABLE)
ALL = (A, B, C)


def with_zero_replicas(observed: Observation) -> Observation:
    """Return `observed` with `replicas: 0`."""
    return with_spec(observed, replicas=0)


def stopped(observed: Observation) -> Observation:
    """Return `observed` after all Pods have ended."""
    for name in observed.pods:
        observed = without(observed, Kind.POD, name)
    return not_responding(observed)


def test_a_cluster_with_replicas_does_not_hibernate() -> None:
    assert hibernate(cluster_state(STABLE)) is None


STATES = {
    "all members are healthy": STABLE,
    "a member is joining": with_joining(STABLE, D, ready=False),
    "a learner catches up": with_learner(with_joining(STABLE, D), D),
    "a member is being removed": with_record(STABLE, removing=Removal(C, RemovalCause.SCALE_DOWN, "chosen")),
    "a member is lost": losing(STABLE, C),
    "another version is requested": with_spec(STABLE, version="3.7.5"),
    "a setting has changed": with_spec(STABLE, resources={"requests": {"cpu": "1"}}),
    "no member responds": not_responding(STABLE),
    "the cluster is bootstrapping": an_observation(Stage.STARTED),
}


@pytest.mark.parametrize("observed", STATES.values(), ids=STATES)
def test_hibernation_deletes_all_pods_and_does_nothing_else(observed: Observation) -> None:
    plan = decide(with_zero_replicas(observed))
    assert steps_of(plan) == {f"delete Pod {name}" for name in observed.pods}
    assert (plan.action, plan.record) == ("Hibernate", observed.cluster.record)


def test_the_cluster_id_is_recorded_before_hibernation() -> None:
    plan = decide(with_zero_replicas(an_observation(Stage.HEALTHY)))
    assert (plan.action, plan.steps) == ("RecordClusterID", ())
    assert plan.record.bootstrapped


def test_hibernation_waits_for_the_last_pod() -> None:
    observed = having(stopped(with_zero_replicas(STABLE)), a_pod(B, deleting=True))
    assert decide(observed).message == f"waiting for {B} to stop"
    assert decide(observed).steps == ()


@pytest.mark.parametrize("observed", STATES.values(), ids=STATES)
def test_a_hibernated_cluster_runs_no_steps_and_keeps_its_record(observed: Observation) -> None:
    plan = decide(stopped(with_zero_replicas(observed)))
    claims_gone = {C} - set(observed.claims)
    assert (plan.action, plan.steps, plan.record) == ("Hibernated", (), observed.cluster.record)
    assert {block.action for block in plan.blocked} == {f"start {name}" for name in claims_gone}


def test_the_when_deleted_policy_applies_to_the_claims_of_a_hibernated_cluster() -> None:
    observed = stopped(with_zero_replicas(STABLE))
    observed = with_spec(observed, storage={"whenDeleted": WhenDeleted.DELETE}, replicas=0)
    plan = decide(observed)
    assert steps_of(plan) == {f"patch PersistentVolumeClaim {name}" for name in ALL}


def test_removed_members_are_not_cleaned_up_during_hibernation() -> None:
    removed = with_record(
        stopped(with_zero_replicas(STABLE)), pending_cleanup=(PendingCleanup(D, retain_volume=False),)
    )
    assert decide(removed).steps == ()


@pytest.mark.parametrize(
    "observed", [STABLE, not_responding(STABLE)], ids=["the member responds", "no member responds"]
)
def test_no_member_is_stopped_if_that_would_delete_a_members_data(observed: Observation) -> None:
    plan = decide(having(with_zero_replicas(observed), a_claim(B, deleting=True)))
    assert (plan.action, plan.steps) == ("Blocked", ())
    assert plan.blocked[0].reason == BlockReason.DATA_LOST
    assert f"the claim of {B} is being deleted, and its data will be lost when the Pod stops" in plan.message


def test_a_claim_that_is_being_deleted_does_not_block_hibernation_if_its_pod_stops_anyway() -> None:
    observed = having(with_zero_replicas(STABLE), a_claim(B, deleting=True), a_pod(B, deleting=True))
    assert steps_of(decide(observed)) == {f"delete Pod {name}" for name in (A, C)}


def test_a_pod_that_cannot_end_on_a_lost_node_is_reported() -> None:
    lost_node = a_node("node-2", ready=False, since=NOW)
    observed = having(stopped(with_zero_replicas(on_nodes(STABLE))), a_pod(B, deleting=True, node="node-2"), lost_node)
    (block,) = decide(observed).blocked
    assert (block.action, block.reason) == (f"stop {B}", BlockReason.NODE)
    assert block.message == "its Pod can't terminate: node node-2 has not been ready since 2026-11-22 12:00:00 UTC"


def test_the_when_deleted_policy_applies_while_a_pod_cannot_end() -> None:
    observed = having(stopped(STABLE), a_pod(B, deleting=True))
    plan = decide(with_spec(observed, storage={"whenDeleted": WhenDeleted.DELETE}, replicas=0))
    assert steps_of(plan) == {f"patch PersistentVolumeClaim {name}" for name in ALL}


def test_a_new_cluster_with_zero_replicas_creates_nothing() -> None:
    plan = decide(with_zero_replicas(an_observation(Stage.EMPTY)))
    assert (plan.action, plan.steps, plan.record.voters) == ("Hibernated", (), ())


def test_the_same_members_start_again_after_hibernation() -> None:
    observed = stopped(STABLE)
    plan = decide(observed)
    assert {name for name in steps_of(plan) if name.startswith("create Pod")} == {f"create Pod {name}" for name in ALL}
    assert plan.record == observed.cluster.record


def test_the_same_members_start_first_even_if_replicas_has_changed() -> None:
    for replicas in (1, 5):
        plan = decide(with_spec(stopped(STABLE), replicas=replicas))
        assert {f"create Pod {name}" for name in ALL} <= steps_of(plan)
        assert plan.record == STABLE.cluster.record


def test_a_paused_cluster_does_not_hibernate() -> None:
    plan = decide(with_spec(STABLE, replicas=0, paused=True))
    assert (plan.action, plan.steps) == ("Paused", ())
