"""What the operator still does while it can't save the status, and what it doesn't do."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

import pytest

from etcd_operator.api.conditions import Action
from etcd_operator.observation import UnownedObject
from etcd_operator.plan.model import Create, Plan
from etcd_operator.plan.unsaved import repair
from etcd_operator.record import PendingCleanup, Removal, RemovalCause
from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.pod import START_CHECK_CONTAINER
from tests.builders import (
    IDENTITY,
    MEMBERS,
    START_CHECK,
    Stage,
    a_claim,
    a_member,
    a_service,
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
from tests.unit.plan.decide import ENTROPY, decide, steps_of

if TYPE_CHECKING:
    from etcd_operator.observation import Observation

SEEN = an_observation(Stage.STABLE)
ONE, TWO, THREE, FOUR, FIVE = MEMBERS[:5]
POD = f"create Pod {ONE}"


def repairs(observed: Observation) -> set[str]:
    """Return the steps as words."""
    return steps_of(
        Plan(Action.STABLE, "", observed.cluster.record, repair(observed, start_check=START_CHECK, entropy=ENTROPY))
    )


def test_nothing_is_done_if_nothing_is_missing() -> None:
    assert repairs(SEEN) == set()


def test_missing_objects_of_the_members_are_recreated() -> None:
    observed = SEEN
    for kind, name in (
        (Kind.POD, ONE),
        (Kind.SERVICE, IDENTITY.client_service),
        (Kind.SERVICE, TWO),
        (Kind.SECRET, IDENTITY.client_secret),
        (Kind.BUDGET, IDENTITY.disruption_budget),
    ):
        observed = without(observed, kind, name)
    assert repairs(observed) == {
        POD,
        f"create Service {IDENTITY.client_service}",
        f"create Service {TWO}",
        f"create credentials {IDENTITY.client_secret}",
        f"create PodDisruptionBudget {IDENTITY.disruption_budget}",
    }


def test_all_pods_are_recreated_although_no_quorum_responds() -> None:
    observed = not_responding(without(SEEN, Kind.POD, ONE, TWO, THREE), ONE, TWO, THREE)
    assert repairs(observed) == {f"create Pod {name}" for name in (ONE, TWO, THREE)}


def test_a_pod_is_recreated_although_the_spec_needs_a_new_record() -> None:
    observed = with_spec(without(SEEN, Kind.POD, ONE), replicas=5)
    assert decide(observed).record != observed.cluster.record
    assert repairs(observed) == {POD}


def test_only_a_pod_that_has_ended_is_deleted() -> None:
    ended = replace(SEEN.pods[ONE], running=False, ready=False, finished=True)
    assert repairs(having(not_responding(SEEN, ONE), ended)) == {f"delete Pod {ONE}"}
    changed = with_spec(not_responding(SEEN, ONE), etcd={"snapshotCount": 5000})
    starting = replace(SEEN.pods[ONE], running=False, ready=False, etcd_has_run=False)
    assert f"delete Pod {ONE}" in steps_of(decide(having(changed, starting)))
    assert repairs(having(changed, starting)) == set()


def test_a_recreated_pod_is_added_to_the_service() -> None:
    fresh = replace(
        SEEN.pods[ONE], meta=replace(SEEN.pods[ONE].meta, labels=an_observation(Stage.HEALTHY).pods[ONE].meta.labels)
    )
    assert repairs(having(SEEN, fresh)) == {f"patch Pod {ONE}"}


def test_a_member_without_data_gets_no_claim_and_no_pod() -> None:
    lost = without(without(SEEN, Kind.POD, ONE), Kind.CLAIM, ONE)
    assert repairs(lost) == set()


def test_nothing_is_done_for_joining_members() -> None:
    joining = with_spec(with_joining(SEEN, FOUR, FIVE), replicas=5)
    for kind in (Kind.POD, Kind.SECRET, Kind.CLAIM):
        joining = without(joining, kind, FOUR)
    joining = having(without(joining, Kind.POD, FIVE), a_claim(FIVE))
    assert decide(joining).steps
    assert repairs(joining) == set()


def test_a_learner_that_never_started_gets_no_pod() -> None:
    stopped = with_spec(with_learner(with_joining(SEEN, FOUR, FIVE), FOUR, started=False), replicas=5)
    stopped = without(stopped, Kind.POD, FOUR)
    assert f"create Pod {FOUR}" in steps_of(decide(stopped))
    assert f"create Pod {FOUR}" not in repairs(stopped)


def test_a_learner_is_neither_promoted_nor_removed() -> None:
    learning = with_learner(SEEN, FOUR)
    assert {word.partition(" ")[0] for word in repairs(learning)} <= {"patch", "write"}


def test_a_member_that_etcd_has_removed_gets_no_pod() -> None:
    removed = listing(without(SEEN, Kind.POD, ONE), a_member(TWO), a_member(THREE))
    assert POD not in repairs(removed)


def test_objects_of_removed_members_are_not_deleted() -> None:
    observed = having(with_record(SEEN, pending_cleanup=(PendingCleanup(FOUR, retain_volume=False),)), a_claim(FOUR))
    assert steps_of(decide(observed)) == {f"delete PersistentVolumeClaim {FOUR}"}
    assert repairs(observed) == set()


def test_a_member_that_was_stopped_for_its_removal_stays_down() -> None:
    leaving = Removal(ONE, RemovalCause.SCALE_DOWN, "2 members are asked for")
    assert repairs(without(with_record(SEEN, removing=leaving), Kind.POD, ONE)) == set()


@pytest.mark.parametrize(
    "observed",
    [
        replace(SEEN, cluster=replace(SEEN.cluster, meta=deleting(SEEN.cluster.meta))),
        with_spec(SEEN, paused=True),
        with_spec(SEEN, replicas=0),
        replace(SEEN, unowned=(UnownedObject("Pod", ONE, "another-uid"),)),
        an_observation(Stage.HEALTHY),
    ],
    ids=["deleted", "paused", "hibernated", "another cluster's object in the way", "not recorded as bootstrapped"],
)
def test_nothing_is_done_where_no_step_may_run(observed: Observation) -> None:
    assert repairs(without(without(observed, Kind.POD, ONE), Kind.SERVICE, TWO)) == set()


def test_a_recreated_pod_never_starts_with_an_empty_data_directory() -> None:
    (step,) = repair(without(SEEN, Kind.POD, ONE), start_check=START_CHECK, entropy=ENTROPY)
    assert isinstance(step, Create)
    checks = [check["name"] for check in step.body["spec"]["initContainers"]]
    assert START_CHECK_CONTAINER not in checks


def test_a_service_that_selects_other_pods_is_corrected() -> None:
    service = a_service(IDENTITY.client_service)
    observed = having(SEEN, replace(service, spec={**service.spec, "selector": {"app": "theirs"}}))
    assert repairs(observed) == {f"patch Service {IDENTITY.client_service}"}
