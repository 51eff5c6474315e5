"""Edge cases that differ from a harmless case in one fact only, so that a single condition of a rule decides."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

import pytest

from etcd_operator.observation import Cause, Problem
from etcd_operator.plan.planner import enable_traffic
from etcd_operator.plan.rules.cleanup import clean_up
from etcd_operator.plan.rules.desired_members import select_members, sync_membership
from etcd_operator.plan.rules.objects import set_claim_owner
from etcd_operator.plan.rules.pods import ensure_pods
from etcd_operator.record import PendingCleanup, Removal, RemovalCause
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
    deleting,
    having,
    listing,
    not_responding,
    with_joining,
    with_learner,
    with_record,
    with_spec,
    without,
)
from tests.unit.plan.decide import cluster_state, decide, deletions, next_change, steps_of, wait_message

if TYPE_CHECKING:
    from etcd_operator.observation import Pod

STABLE = an_observation(Stage.STABLE)
A, B, C, D, E = MEMBERS[:5]
READY_TO_JOIN = a_joining_pod(D, peers=(A, B, C))
EVICTED = Problem(Cause.NODE, "Evicted: the node was low on resource: memory")
USED_VOLUME = Problem(Cause.DATA_LOST, f"the volume of {A} holds the data of orders-zzzzz")
NO_VOLUME = Problem(Cause.STORAGE, "ProvisioningFailed: no volume")


@pytest.mark.parametrize(
    "pod",
    [
        pytest.param(replace(READY_TO_JOIN, start_check_running=False), id="image not pulled yet"),
        pytest.param(replace(READY_TO_JOIN, problem=EVICTED), id="evicted while the start check ran"),
    ],
)
def test_a_joining_member_is_not_ready_while_its_start_check_does_not_run(pod: Pod) -> None:
    plan = next_change(with_spec(having(with_joining(STABLE, D), pod), replicas=4))
    assert wait_message(plan) == f"waiting for {D} to be ready"


def test_a_learner_that_responds_gets_time_to_catch_up() -> None:
    observed = with_learner(with_joining(STABLE, D), D, applied=1)
    observed = having(observed, replace(observed.pods[D], first_start=True))
    assert "catch up" in wait_message(next_change(with_spec(observed, replicas=4)))


def test_a_member_that_etcd_lists_with_another_address_does_not_count_as_removed() -> None:
    moved = replace(a_member(B), peer_urls=("https://10.1.2.3:2380",))
    assert sync_membership(cluster_state(listing(not_responding(STABLE, B), a_member(A), moved, a_member(C)))) is None


def test_a_member_that_was_chosen_for_removal_is_kept_while_another_one_is_drained() -> None:
    chosen = with_record(with_spec(STABLE, replicas=2), removing=Removal(B, RemovalCause.SCALE_DOWN, "too many"))
    plan = select_members(cluster_state(having(chosen, replace(chosen.pods[C], meta=deleting(chosen.pods[C].meta)))))
    assert plan is not None
    assert plan.record.removing is None


def test_a_member_that_responds_is_kept_although_its_node_is_not_ready() -> None:
    observed = with_record(STABLE, removing=Removal(B, RemovalCause.NODE_LOST, "node node-1 is not ready"))
    plan = select_members(cluster_state(having(observed, a_node("node-1", ready=False))))
    assert plan is not None
    assert plan.record.removing is None


def test_no_other_member_is_removed_after_a_user_removed_the_surplus_one() -> None:
    observed = without(with_spec(STABLE, replicas=2), Kind.POD, C)
    plan = decide(listing(observed, a_member(A), a_member(B)))
    assert plan.action == "SyncMembership"
    assert plan.record.removing is None


def test_no_member_is_added_to_the_service_before_the_cluster_id_is_recorded() -> None:
    observed = with_record(an_observation(Stage.BOOTSTRAP_DISABLED), cluster_id=None)
    assert enable_traffic(cluster_state(observed)) is None
    # A claim that is being deleted needs no mark with that ID.
    claim = replace(observed.claims[A], meta=deleting(observed.claims[A].meta))
    assert enable_traffic(cluster_state(having(observed, claim))) is None


def test_a_pod_that_found_the_data_of_another_member_is_not_replaced_repeatedly() -> None:
    pod = replace(a_pod(A, running=False, problem=USED_VOLUME), first_start=True)
    plan = ensure_pods(cluster_state(having(an_observation(Stage.STARTED), pod)))
    assert plan is not None
    assert plan.steps == ()


def test_a_starting_member_keeps_its_pod_while_its_claim_is_being_deleted() -> None:
    observed = having(not_responding(STABLE, B), a_pod(B, running=False, voter=True), a_claim(B, deleting=True))
    assert deletions(decide(observed)) == set()


def test_the_objects_of_a_joining_member_are_kept_while_its_claim_has_no_volume() -> None:
    assert clean_up(cluster_state(having(with_joining(STABLE, D, ready=False), a_claim(D, problem=NO_VOLUME)))) is None


def test_a_retained_claim_is_kept_although_it_has_no_volume() -> None:
    removed = with_record(STABLE, pending_cleanup=(PendingCleanup(D, retain_volume=True),))
    plan = clean_up(cluster_state(having(removed, a_claim(D, problem=NO_VOLUME))))
    assert plan is not None
    assert plan.steps == ()


def test_a_claim_that_is_being_deleted_keeps_its_owner() -> None:
    observed = with_spec(STABLE, storage={"whenDeleted": "Delete"})
    plan = set_claim_owner(cluster_state(having(observed, a_claim(B, deleting=True))))
    assert plan is not None
    assert steps_of(plan) == {f"patch PersistentVolumeClaim {A}", f"patch PersistentVolumeClaim {C}"}


def test_a_member_name_is_not_reused_while_a_claim_or_etcds_list_has_it() -> None:
    (drawn,) = cluster_state(STABLE).fresh_names(1)
    stray = a_member(drawn, started=False, learner=True)
    for observed in (having(STABLE, a_claim(drawn)), listing(STABLE, a_member(A), a_member(B), a_member(C), stray)):
        assert cluster_state(observed).fresh_names(1) != (drawn,)


def test_the_shortest_requeue_time_counts() -> None:
    ending = a_pod(E, deleting=True)
    observed = with_learner(with_joining(STABLE, D), D, applied=1)
    observed = having(
        with_record(with_spec(observed, replicas=4), pending_cleanup=(PendingCleanup(E, retain_volume=False),)), ending
    )
    plan = decide(observed)
    assert plan.steps == ()
    assert plan.requeue_after < 1
