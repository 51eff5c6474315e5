"""Cases in which no step may run, and what the status reports then."""

from __future__ import annotations

from dataclasses import replace

import pytest

from etcd_operator.api.conditions import BlockReason
from etcd_operator.observation import Cause, Problem, UnownedObject
from etcd_operator.resources.kinds import Kind
from tests.builders import (
    IDENTITY,
    MEMBERS,
    NOW,
    Stage,
    a_claim,
    a_pod,
    an_observation,
    deleting,
    having,
    listing,
    not_responding,
    with_record,
    with_spec,
    without,
)
from tests.builders import a_member as listed
from tests.unit.plan.decide import block_reasons, decide, steps_of


@pytest.mark.parametrize("stage", list(Stage))
def test_nothing_is_done_to_a_cluster_that_is_being_deleted(stage: Stage) -> None:
    """A stale read may show the deletion of an earlier cluster after a new one has taken its name."""
    observed = an_observation(stage)
    observed = replace(observed, cluster=replace(observed.cluster, meta=deleting(observed.cluster.meta)))
    plan = decide(without(observed, Kind.POD))
    assert (plan.action, plan.steps, plan.record) == ("Deleting", (), observed.cluster.record)


@pytest.mark.parametrize("stage", list(Stage))
def test_nothing_is_done_to_a_paused_cluster_and_the_status_says_so(stage: Stage) -> None:
    observed = with_spec(an_observation(stage), paused=True)
    plan = decide(without(observed, Kind.POD))
    assert (plan.action, plan.steps, plan.record) == ("Paused", (), observed.cluster.record)
    assert BlockReason.PAUSED in block_reasons(plan)


@pytest.mark.parametrize("stage", [Stage.EMPTY, Stage.STARTED])
def test_no_cluster_bootstraps_with_an_unsafe_version_unless_the_user_allows_it(stage: Stage) -> None:
    observed = with_spec(an_observation(stage), version="3.6.8")
    plan = decide(observed)
    assert (plan.steps, plan.record, block_reasons(plan)) == (
        (),
        observed.cluster.record,
        [BlockReason.VERSION_REJECTED],
    )
    assert "use 3.6.18" in plan.message
    assert decide(with_spec(observed, version="3.6.8", allowUnsafeVersion=True)).record.target_version == "3.6.8"


def test_a_cluster_that_already_starts_with_an_unsafe_version_is_not_stopped() -> None:
    observed = with_record(with_spec(an_observation(Stage.STARTED), version="3.6.8"), target_version="3.6.8")
    assert BlockReason.VERSION_REJECTED not in block_reasons(decide(observed))


FIXED = [
    ("Service", "orders"),
    ("PodDisruptionBudget", "orders"),
    ("Secret", IDENTITY.client_secret),
    ("Secret", IDENTITY.operator_secret),
    ("Secret", IDENTITY.peer_ca_secret),
    ("Secret", IDENTITY.client_ca_secret),
]


@pytest.mark.parametrize(("kind", "name"), FIXED)
@pytest.mark.parametrize("stage", [Stage.EMPTY, Stage.NAMED])
def test_an_object_of_an_earlier_cluster_blocks_and_is_never_changed(stage: Stage, kind: str, name: str) -> None:
    plan = decide(having(an_observation(stage), UnownedObject(kind, name, "an-earlier-uid")))
    assert plan.steps == ()
    assert plan.record == an_observation(stage).cluster.record
    assert block_reasons(plan) == [BlockReason.STALE_OBJECT]
    assert f"{kind} {name} belongs to an earlier cluster" in plan.blocked[0].message
    assert "an-earlier-uid" in plan.blocked[0].message


@pytest.mark.parametrize("uid", ["", IDENTITY.uid])
def test_an_unowned_object_with_labels_of_this_cluster_blocks_and_is_never_changed(uid: str) -> None:
    plan = decide(having(an_observation(Stage.NAMED), UnownedObject("Service", "orders", uid)))
    assert plan.steps == ()
    assert block_reasons(plan) == [BlockReason.NAME_CONFLICT]


@pytest.mark.parametrize("kind", ["Pod", "PersistentVolumeClaim", "Service", "Secret"])
def test_an_unowned_object_with_the_name_of_a_member_blocks(kind: str) -> None:
    plan = decide(having(an_observation(Stage.NAMED), UnownedObject(kind, MEMBERS[1], "an-earlier-uid")))
    assert plan.steps == ()


@pytest.mark.parametrize(
    "unowned",
    [
        UnownedObject("PersistentVolumeClaim", "orders-zzzzz", "an-earlier-uid"),
        UnownedObject("Pod", "orders-zzzzz", "an-earlier-uid"),
        UnownedObject("Secret", "orders", ""),
    ],
    ids=str,
)
def test_an_unowned_object_whose_name_is_not_needed_does_not_block(unowned: UnownedObject) -> None:
    plan = decide(having(an_observation(Stage.NAMED), unowned))
    assert steps_of(plan) == steps_of(decide(an_observation(Stage.NAMED)))


@pytest.mark.parametrize("kind", [Kind.CLAIM, Kind.SECRET, Kind.POD])
@pytest.mark.parametrize("stage", [Stage.STARTED, Stage.STABLE])
def test_a_lost_record_is_never_replaced_while_objects_of_the_cluster_exist(stage: Stage, kind: Kind) -> None:
    observed = an_observation(stage)
    for other in {Kind.CLAIM, Kind.SECRET, Kind.POD} - {kind}:
        observed = without(observed, other)
    plan = decide(with_record(observed, voters=(), cluster_id=None))
    assert plan.steps == ()
    assert plan.record.voters == ()
    assert BlockReason.STATUS_LOST in block_reasons(plan)


@pytest.mark.parametrize("proof", [Kind.SECRET, Kind.POD])
def test_a_cluster_that_lost_its_id_is_not_bootstrapped_again(proof: Kind) -> None:
    observed = not_responding(an_observation(Stage.STABLE))
    other = {Kind.SECRET: Kind.POD, Kind.POD: Kind.SECRET}[proof]
    plan = decide(with_record(without(observed, other), cluster_id=None))
    assert plan.steps == ()
    assert BlockReason.STATUS_LOST in block_reasons(plan)


def test_nothing_is_deleted_if_the_status_was_restored_only_partly() -> None:
    observed = with_record(
        not_responding(an_observation(Stage.STABLE)), voters=(*MEMBERS[:2], MEMBERS[5]), cluster_id=None
    )
    assert decide(observed).steps == ()


CAUSES = [
    (Cause.UNSCHEDULABLE, BlockReason.UNSCHEDULABLE),
    (Cause.IMAGE, BlockReason.IMAGE),
    (Cause.DATA_LOST, BlockReason.DATA_LOST),
    (Cause.DATA_CORRUPTED, BlockReason.DATA_CORRUPTED),
    (Cause.VOLUME_CHECK_PENDING, BlockReason.VOLUME_CHECK_PENDING),
    (Cause.CRASHING, BlockReason.CRASHING),
    (Cause.CONTAINER_CONFIG, BlockReason.CONTAINER_CONFIG_ERROR),
    (Cause.STORAGE, BlockReason.VOLUME_UNAVAILABLE),
    (Cause.NODE, BlockReason.NODE),
    (Cause.INJECTED, BlockReason.INJECTED),
]


@pytest.mark.parametrize(("cause", "reason"), CAUSES)
@pytest.mark.parametrize("stage", [Stage.STARTED, Stage.STABLE])
def test_a_member_that_cannot_start_is_reported_with_the_message_from_kubernetes(
    stage: Stage, cause: Cause, reason: BlockReason
) -> None:
    problem = Problem(cause, "0/3 nodes are available: 3 Insufficient memory.")
    plan = decide(having(an_observation(stage), a_pod(MEMBERS[1], running=False, problem=problem)))
    assert [(block.reason, block.action) for block in plan.blocked] == [(reason, f"start {MEMBERS[1]}")]
    assert "0/3 nodes are available: 3 Insufficient memory." in plan.blocked[0].message


def test_every_cause_has_a_block_reason() -> None:
    assert {cause for cause, _ in CAUSES} == set(Cause)


def test_a_claim_that_gets_no_volume_is_reported_by_name() -> None:
    problem = Problem(Cause.STORAGE, 'ProvisioningFailed: storageclass "fast" not found')
    plan = decide(having(an_observation(Stage.STARTED), a_claim(MEMBERS[0], problem=problem)))
    assert block_reasons(plan) == [BlockReason.VOLUME_UNAVAILABLE]
    assert plan.blocked[0].message == f'claim {MEMBERS[0]}: ProvisioningFailed: storageclass "fast" not found'


def test_after_bootstrap_a_missing_claim_is_reported_as_lost_data() -> None:
    plan = decide(without(an_observation(Stage.STABLE), Kind.CLAIM, MEMBERS[1]))
    assert block_reasons(plan) == [BlockReason.DATA_LOST]
    assert f"claim {MEMBERS[1]} is gone" in plan.blocked[0].message


def test_a_missing_claim_of_a_member_that_never_started_is_not_lost_data() -> None:
    late = (listed(MEMBERS[0]), listed(MEMBERS[1]), listed(MEMBERS[2], started=False))
    observed = without(listing(an_observation(Stage.BOOTSTRAPPED), *late), Kind.CLAIM, MEMBERS[2])
    assert BlockReason.DATA_LOST not in block_reasons(decide(observed))


def test_a_claim_that_is_being_deleted_is_reported_before_its_data_is_gone() -> None:
    plan = decide(having(an_observation(Stage.STABLE), a_claim(MEMBERS[1], deleting=True)))
    assert block_reasons(plan) == [BlockReason.DATA_LOST]
    assert "is being deleted" in plan.blocked[0].message


def test_a_paused_cluster_still_reports_its_blockers() -> None:
    observed = with_spec(without(an_observation(Stage.STABLE), Kind.CLAIM, MEMBERS[1]), paused=True)
    assert set(block_reasons(decide(observed))) == {BlockReason.PAUSED, BlockReason.DATA_LOST}


KEPT = UnownedObject("PersistentVolumeClaim", "orders-zzzzz", "an-earlier-uid", NOW)


def test_a_cluster_does_not_start_empty_next_to_the_volumes_of_an_earlier_one() -> None:
    plan = decide(having(an_observation(Stage.EMPTY), KEPT))
    assert (plan.steps, plan.record.voters, block_reasons(plan)) == ((), (), [BlockReason.EARLIER_VOLUMES])
    assert "set bootstrap.replaces to [an-earlier-uid]" in plan.message


def test_volumes_that_an_outdated_read_lacked_stop_the_bootstrap() -> None:
    plan = decide(having(an_observation(Stage.NAMED), KEPT))
    assert (plan.steps, block_reasons(plan)) == ((), [BlockReason.EARLIER_VOLUMES])


def test_a_cluster_starts_if_the_spec_names_the_earlier_one() -> None:
    plan = decide(with_spec(having(an_observation(Stage.EMPTY), KEPT), bootstrap={"replaces": ["an-earlier-uid"]}))
    assert len(plan.record.voters) == 3
    assert plan.record.replaces == ("an-earlier-uid",)


def test_volumes_without_data_of_an_earlier_cluster_do_not_matter() -> None:
    plan = decide(having(an_observation(Stage.EMPTY), replace(KEPT, data_since=None)))
    assert len(plan.record.voters) == 3


def test_a_cluster_that_has_started_ignores_volumes_of_an_earlier_one() -> None:
    assert decide(having(an_observation(), KEPT)).blocked == ()
