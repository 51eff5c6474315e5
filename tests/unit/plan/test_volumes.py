"""Volumes are expanded if possible. Members are replaced for their volume only if the spec asks for it."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Any

import pytest

from etcd_operator.api.conditions import BlockReason
from etcd_operator.observation import Cause, Problem, Unknown
from etcd_operator.plan.graceful_stop import LONG_TRAFFIC_STOP_DELAY
from etcd_operator.plan.model import Patch
from etcd_operator.plan.rules.desired_members import select_members
from etcd_operator.plan.rules.objects import expand_volumes
from etcd_operator.record import Removal, RemovalCause
from etcd_operator.resources.kinds import Kind
from tests.builders import (
    MEMBERS,
    NOW,
    Stage,
    a_claim,
    a_pod,
    an_observation,
    having,
    led_by,
    losing,
    not_responding,
    with_joining,
    with_record,
    with_spec,
)
from tests.unit.plan.decide import cluster_state, decide, next_change, steps_of, wait_message

if TYPE_CHECKING:
    from collections.abc import Mapping

    from etcd_operator.observation import Observation

A, B, C, D, E = MEMBERS[:5]
STABLE = led_by(an_observation(Stage.STABLE), C)
LARGER: dict[str, Any] = {"storage": {"size": "16Gi"}}
REPLACING: dict[str, Any] = {"storage": {"size": "16Gi", "resize": "Replace"}}
OTHER_CLASS: dict[str, Any] = {"storage": {"storageClassName": "fast"}}
OTHER_CLASS_REPLACING: dict[str, Any] = {"storage": {"storageClassName": "fast", "resize": "Replace"}}
WAITING = Problem(Cause.UNSCHEDULABLE, "no node has so much room")
EXPANDS, FIXED = {"standard": True}, {"standard": False}


def asked(
    change: dict[str, Any], *, classes: Mapping[str, bool] | Unknown = FIXED, observed: Observation = STABLE
) -> Observation:
    """Return `observed` with changed storage settings in the spec."""
    return replace(with_spec(observed, **change), classes=classes)


def grown(observed: Observation, *members: str) -> Observation:
    """Return `observed` after the volumes of `members` were expanded."""
    return having(observed, *(a_claim(member, size="16Gi") for member in members))


def test_nothing_is_done_if_every_volume_is_as_specified() -> None:
    assert expand_volumes(cluster_state(STABLE)) is None
    assert expand_volumes(cluster_state(grown(asked(LARGER), A, B, C))) is None
    assert select_members(cluster_state(grown(asked(REPLACING), A, B, C))) is None


def test_a_volume_that_is_too_small_is_expanded() -> None:
    plan = expand_volumes(cluster_state(asked(LARGER, classes=EXPANDS)))
    assert plan is not None
    (step,) = plan.steps
    assert isinstance(step, Patch)
    assert (step.kind, step.name) == (Kind.CLAIM, A)
    assert step.patch == {"spec": {"resources": {"requests": {"storage": "16Gi"}}}}
    assert step.why == f"resizing the volume of {A} from 8Gi to 16Gi"


def test_volumes_are_expanded_one_at_a_time_and_the_plan_has_the_message_of_kubernetes() -> None:
    claim = replace(a_claim(A, size="16Gi", capacity="8Gi"), expansion_message="waiting for the driver")
    plan = expand_volumes(cluster_state(having(asked(LARGER, classes=EXPANDS), claim)))
    assert plan is not None
    assert wait_message(plan) == f"waiting for the volume of {A} to have 16Gi: waiting for the driver"
    after = expand_volumes(cluster_state(grown(asked(LARGER, classes=EXPANDS), A)))
    assert after is not None
    assert steps_of(after) == {f"patch PersistentVolumeClaim {B}"}


def test_a_failed_expansion_is_reported() -> None:
    stuck = Problem(Cause.STORAGE, "VolumeResizeFailed: no room")
    claim = replace(a_claim(A, size="16Gi", capacity="8Gi"), problem=stuck)
    (block,) = decide(having(asked(LARGER, classes=EXPANDS), claim)).blocked
    assert (block.action, block.reason) == (f"expand {A}", BlockReason.VOLUME_UNAVAILABLE)
    assert block.message == f"claim {A}: VolumeResizeFailed: no room"


def test_a_failed_expansion_that_is_no_longer_requested_is_not_reported() -> None:
    stuck = Problem(Cause.STORAGE, "VolumeResizeFailed: no room")
    claim = replace(a_claim(A, size="900Gi", capacity="8Gi"), problem=stuck)
    assert decide(having(asked({}), claim)).blocked == ()


def test_a_new_size_changes_the_quota_of_a_member_only_once_its_claim_has_it() -> None:
    unbound = replace(a_claim(A), bound=False, capacity=None)
    assert cluster_state(having(asked(LARGER), unbound)).changed_settings(a_pod(A)) == ()
    grown_claim = a_claim(A, size="16Gi")
    assert cluster_state(having(asked(LARGER), grown_claim)).changed_settings(a_pod(A)) == ("etcd.quota",)


def test_a_volume_never_shrinks_and_is_not_expanded_before_bootstrap_or_while_deleted() -> None:
    assert expand_volumes(cluster_state(asked({"storage": {"size": "4Gi"}}, classes=EXPANDS))) is None
    assert expand_volumes(cluster_state(asked(LARGER, classes=EXPANDS, observed=an_observation(Stage.STARTED)))) is None
    terminating = having(asked(LARGER, classes=EXPANDS), a_claim(A, deleting=True))
    plan = expand_volumes(cluster_state(terminating))
    assert plan is not None
    assert steps_of(plan) == {f"patch PersistentVolumeClaim {B}"}


MISMATCHES = {
    "too small": (
        LARGER,
        FIXED,
        "its volume has 8Gi, and 16Gi is requested, but StorageClass standard doesn't allow expansion",
    ),
    "too small, and its StorageClass is gone": (LARGER, {}, "its volume has 8Gi, and 16Gi is requested"),
    "of another StorageClass": (OTHER_CLASS, {}, "its volume is of StorageClass standard, and fast is requested"),
}


@pytest.mark.parametrize(("change", "classes", "why"), MISMATCHES.values(), ids=MISMATCHES)
def test_no_member_is_replaced_for_its_volume_unless_the_spec_asks_for_it(
    change: dict[str, Any], classes: dict[str, bool], why: str
) -> None:
    plan = decide(asked(change, classes=classes))
    assert (plan.action, plan.steps, plan.record) == ("Blocked", (), STABLE.cluster.record)
    assert [(block.action, block.reason) for block in plan.blocked] == [
        (f"resize {name}", BlockReason.VOLUME_REPLACEMENT_REQUIRED) for name in (A, B, C)
    ]
    assert plan.blocked[0].message.startswith(f"{A} keeps its volume: {why}")
    assert "set storage.resize: Replace" in plan.blocked[0].message


def test_a_quota_that_does_not_fit_on_the_volume_is_reported_with_it() -> None:
    change = {**LARGER, "etcd": {"quota": "10Gi"}}
    plan = decide(asked(change, classes=FIXED))
    assert (plan.action, plan.steps) == ("Blocked", ())
    assert plan.blocked[0].message.startswith(f"{A} keeps its volume and its quota, because 10Gi doesn't fit there: ")


def test_if_storage_classes_cannot_be_read_volumes_are_expanded_unless_replace_is_set() -> None:
    unknown = Unknown("storageclasses is forbidden")
    expanding = expand_volumes(cluster_state(asked(LARGER, classes=unknown)))
    assert expanding is not None
    assert steps_of(expanding) == {f"patch PersistentVolumeClaim {A}"}
    assert expand_volumes(cluster_state(asked(REPLACING, classes=unknown))) is None
    assert select_members(cluster_state(asked(REPLACING, classes=unknown))) is not None


def test_with_replace_a_volume_is_still_expanded_if_possible() -> None:
    observed = asked(REPLACING, classes=EXPANDS)
    assert select_members(cluster_state(observed)) is None
    assert expand_volumes(cluster_state(observed)) is not None


@pytest.mark.parametrize("change", [REPLACING, OTHER_CLASS_REPLACING], ids=["too small", "of another StorageClass"])
def test_a_member_with_a_new_volume_joins_before_one_with_an_old_volume_is_removed(change: dict[str, Any]) -> None:
    plan = select_members(cluster_state(asked(change)))
    assert plan is not None
    assert (len(plan.record.joining), plan.record.removing, plan.record.voters) == (1, None, (A, B, C))
    named = with_joining(asked(change), *plan.record.joining)
    assert select_members(cluster_state(named)) is None


def with_four(change: dict[str, Any]) -> Observation:
    """Return the cluster after D, the first member with a new volume, has become a voter."""
    observed = asked(change, observed=led_by(an_observation(Stage.STABLE, members=4), C))
    return having(observed, a_claim(D, size="16Gi", class_name="fast"))


def test_when_the_new_member_votes_an_old_one_is_removed_and_the_next_one_joins() -> None:
    plan = select_members(cluster_state(with_four(REPLACING)))
    assert plan is not None
    leaving = plan.record.removing
    assert leaving is not None
    assert (leaving.member, leaving.cause) == (A, RemovalCause.SCALE_DOWN)
    assert leaving.message.startswith("its volume has 8Gi, and 16Gi is requested")
    assert len(plan.record.joining) == 1


def test_the_old_member_is_not_stopped_before_proxies_know_the_new_one() -> None:
    leaving = Removal(A, RemovalCause.SCALE_DOWN, "its volume has 8Gi, and 16Gi is requested")
    observed = with_record(with_four(REPLACING), removing=leaving)
    waiting = having(observed, replace(a_pod(A), traffic_stopped_at=NOW - LONG_TRAFFIC_STOP_DELAY / 2))
    assert wait_message(next_change(waiting)) == f"waiting until clients stop using {A}"
    ready = having(observed, replace(a_pod(A), traffic_stopped_at=NOW - LONG_TRAFFIC_STOP_DELAY))
    assert steps_of(next_change(ready)) == {f"delete Pod {A}"}


def test_no_further_member_joins_when_the_last_old_volume_is_replaced() -> None:
    observed = having(with_four(REPLACING), a_claim(B, size="16Gi"), a_claim(C, size="16Gi"))
    plan = select_members(cluster_state(observed))
    assert plan is not None
    assert plan.record.removing is not None
    assert (plan.record.removing.member, plan.record.joining) == (A, ())


def test_reverting_the_change_restores_the_requested_number_of_members() -> None:
    joining = with_joining(STABLE, D)
    plan = select_members(cluster_state(joining))
    assert plan is not None
    assert plan.record.joining == ()
    voting = select_members(cluster_state(with_spec(with_four(REPLACING), replicas=3)))
    assert voting is not None
    assert voting.record.removing is not None
    assert voting.record.removing.message == "spec.replicas is 3, and there are 4 members"


def test_no_member_is_replaced_for_its_volume_while_a_lost_one_is_replaced() -> None:
    lost = Removal(C, RemovalCause.DATA_LOST, "gone")
    observed = with_record(losing(asked(REPLACING), C), removing=lost)
    plan = select_members(cluster_state(observed))
    assert plan is not None
    assert len(plan.record.joining) == 1


def test_a_joining_member_that_waits_for_an_outdated_claim_is_given_up() -> None:
    five = with_spec(STABLE, replicas=5)
    observed = having(
        with_joining(five, D, E, ready=False),
        replace(a_claim(D, size="900Gi", problem=WAITING), bound=False),
        a_pod(D, running=False, problem=WAITING),
    )
    plan = select_members(cluster_state(observed))
    assert plan is not None
    assert D not in plan.record.joining
    assert (E in plan.record.joining, len(plan.record.joining)) == (True, 2)


def test_a_joining_member_that_has_its_volume_is_not_given_up_for_another_problem() -> None:
    image = Problem(Cause.IMAGE, "not found")
    observed = with_joining(with_spec(STABLE, replicas=5), D, E, ready=False)
    plan = select_members(
        cluster_state(having(observed, a_claim(D, size="900Gi"), a_pod(D, running=False, problem=image)))
    )
    assert plan is None


@pytest.mark.parametrize("size", ["8Gi", "900Gi"])
def test_before_bootstrap_members_that_wait_for_outdated_claims_are_given_up(size: str) -> None:
    observed = an_observation(Stage.STARTED)
    stuck = replace(a_claim(A, size=size, problem=WAITING), bound=False, capacity=None)
    plan = decide(having(observed, stuck))
    assert (set(plan.record.voters) == {A, B, C}) is (size == "8Gi")


def test_an_outdated_claim_that_was_just_created_gets_time() -> None:
    observed = an_observation(Stage.STARTED)
    fresh = replace(a_claim(A, size="900Gi"), bound=False, capacity=None)
    assert decide(having(observed, fresh)).record == observed.cluster.record


def test_a_new_voter_is_not_removed_because_it_does_not_respond_for_a_moment() -> None:
    four = with_four(REPLACING)
    assert select_members(cluster_state(not_responding(four, D))) is None
    in_trouble = having(not_responding(four, D), a_pod(D, problem=Problem(Cause.CRASHING, "etcd exited with 1")))
    plan = select_members(cluster_state(in_trouble))
    assert plan is not None
    assert plan.record.removing is not None
    assert plan.record.removing.member == D


def test_when_scaling_down_a_new_voter_that_does_not_respond_is_removed() -> None:
    plan = select_members(cluster_state(not_responding(with_spec(with_four(REPLACING), replicas=3), D)))
    assert plan is not None
    assert plan.record.removing is not None
    assert plan.record.removing.member == D


FULL = Problem(Cause.CRASHING, "etcd exited with 1: no space left on device")


def test_with_replace_a_member_with_a_full_disk_is_replaced_like_a_lost_one() -> None:
    observed = having(not_responding(asked(REPLACING), C), a_pod(C, problem=FULL))
    plan = select_members(cluster_state(observed))
    assert plan is not None
    leaving = plan.record.removing
    assert leaving is not None
    assert (leaving.member, leaving.cause, len(plan.record.joining)) == (C, RemovalCause.VOLUME_CHANGE, 1)
    chosen = with_joining(with_record(observed, removing=leaving), D)
    assert select_members(cluster_state(chosen)) is None
    assert "remove" in " ".join(steps_of(decide(chosen)))


@pytest.mark.parametrize(
    "observed",
    [
        having(not_responding(asked(LARGER), C), a_pod(C, problem=FULL)),
        not_responding(asked(REPLACING), C),
        having(not_responding(asked(REPLACING), B, C), a_pod(C, problem=FULL)),
        having(asked(REPLACING), a_pod(C, problem=FULL)),
    ],
    ids=["without resize: Replace", "no known problem", "no quorum would remain", "it serves all the same"],
)
def test_a_member_is_not_replaced_like_a_lost_one_without_need(observed: Observation) -> None:
    plan = select_members(cluster_state(observed))
    assert plan is None or plan.record.removing is None


def test_a_member_that_runs_again_is_not_replaced_like_a_lost_one() -> None:
    leaving = Removal(C, RemovalCause.VOLUME_CHANGE, "its volume has 8Gi, and 16Gi is requested")
    plan = select_members(cluster_state(with_joining(with_record(asked(REPLACING), removing=leaving), D)))
    assert plan is not None
    assert plan.record.removing is None


def test_an_initial_member_that_never_got_its_volume_is_replaced() -> None:
    claim = replace(a_claim(C, size="900Gi", problem=WAITING), bound=False)
    observed = having(not_responding(STABLE, C), claim, a_pod(C, running=False, problem=WAITING))
    plan = select_members(cluster_state(observed))
    assert plan is not None
    assert plan.record.removing is not None
    assert plan.record.removing.message == f"{C} waits for a volume that is no longer requested"


def test_a_claim_without_a_volume_is_not_expanded() -> None:
    unbound = replace(a_claim(A, problem=WAITING), bound=False)
    plan = expand_volumes(cluster_state(having(asked(LARGER, classes=EXPANDS), unbound)))
    assert plan is not None
    assert steps_of(plan) == {f"patch PersistentVolumeClaim {B}"}


def test_a_volume_that_is_larger_than_its_claim_counts_with_its_real_size() -> None:
    observed = having(asked(REPLACING), *(a_claim(name, capacity="100Gi") for name in (A, B, C)))
    assert select_members(cluster_state(observed)) is None
    assert expand_volumes(cluster_state(observed)) is None


def test_a_claim_size_that_the_volume_never_reached_can_be_reduced() -> None:
    too_much = a_claim(A, size="900Gi", capacity="8Gi")
    back = expand_volumes(cluster_state(having(asked(LARGER, classes=EXPANDS), too_much)))
    assert back is not None
    (step,) = back.steps
    assert isinstance(step, Patch)
    assert (step.name, step.patch["spec"]["resources"]["requests"]["storage"]) == (A, "16Gi")
    assert expand_volumes(cluster_state(having(STABLE, too_much))) is None
