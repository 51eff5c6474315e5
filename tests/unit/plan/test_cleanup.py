"""Cleanup of removed members: only when etcd no longer lists them, the Pod first, and never data that may be needed."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

import pytest

from etcd_operator.api.conditions import Action
from etcd_operator.observation import Unknown
from etcd_operator.plan.model import Delete, Plan
from etcd_operator.plan.rules.cleanup import clean_up
from etcd_operator.record import PendingCleanup, Removal, RemovalCause
from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.ownership import member_labels
from tests.builders import (
    IDENTITY,
    MEMBERS,
    Stage,
    a_claim,
    a_member,
    a_member_secret,
    a_meta,
    a_node,
    a_pod,
    a_secret,
    a_service,
    an_observation,
    deleting,
    having,
    listing,
    not_responding,
    with_joining,
    with_learner,
    with_record,
    without,
)
from tests.unit.plan.decide import cluster_state, decide, deletions, steps_of

if TYPE_CHECKING:
    from etcd_operator.observation import Claim, Observation, Pod, Secret, Service

STABLE = an_observation(Stage.STABLE)
D, E = MEMBERS[3:5]


def only_waits(observed: Observation) -> bool:
    """Return whether `clean_up` only reports what it waits for: no steps, and no change of the record."""
    plan = clean_up(cluster_state(observed))
    names = ", ".join(removed.member for removed in observed.cluster.record.pending_cleanup)
    return plan == Plan(
        Action.CLEAN_UP, f"waiting for Kubernetes to delete the objects of {names}", observed.cluster.record
    )


def after_removal(observed: Observation, *, retain_volume: bool = False) -> Observation:
    """Return `observed` after D was removed from etcd. Its objects still exist."""
    observed = with_record(observed, pending_cleanup=(PendingCleanup(D, retain_volume=retain_volume),))
    return having(observed, a_pod(D), a_claim(D), a_service(D, member=True), a_member_secret(D, "none"))


REMOVED = after_removal(STABLE)
STOPPED = without(REMOVED, Kind.POD, D)


def cleanup_plan(observed: Observation) -> Plan:
    """Return the plan of `clean_up`, which must not be None."""
    plan = clean_up(cluster_state(observed))
    assert plan is not None
    return plan


def test_a_cluster_without_removed_members_needs_no_cleanup() -> None:
    assert clean_up(cluster_state(STABLE)) is None


def test_the_pod_of_a_removed_member_is_deleted_first_and_gracefully() -> None:
    plan = cleanup_plan(REMOVED)
    assert plan.steps == (Delete(Kind.POD, REMOVED.pods[D].meta, f"{D} was removed"),)
    assert (plan.action, plan.message) == ("CleanUp", f"deleting the objects of removed members: {D}")
    assert plan.record == REMOVED.cluster.record


def test_claim_service_and_secret_are_deleted_once_the_pod_is_gone() -> None:
    assert deletions(cleanup_plan(STOPPED)) == {
        f"delete {kind} {D}" for kind in ("PersistentVolumeClaim", "Service", "Secret")
    }


def test_a_retained_claim_is_not_deleted() -> None:
    kept = without(after_removal(STABLE, retain_volume=True), Kind.POD, D)
    assert deletions(cleanup_plan(kept)) == {f"delete Service {D}", f"delete Secret {D}"}


@pytest.mark.parametrize("kind", [Kind.POD, Kind.CLAIM, Kind.SERVICE, Kind.SECRET])
def test_nothing_is_deleted_twice(kind: Kind) -> None:
    """A terminating claim stays in the list, and would otherwise be deleted again in each reconcile."""
    observed = REMOVED if kind is Kind.POD else STOPPED
    things: dict[Kind, Pod | Claim | Service | Secret] = {
        Kind.POD: observed.pods[D] if D in observed.pods else a_pod(D),
        Kind.CLAIM: observed.claims[D],
        Kind.SERVICE: observed.services[D],
        Kind.SECRET: observed.secrets[D],
    }
    thing = things[kind]
    plan = clean_up(cluster_state(having(observed, replace(thing, meta=deleting(thing.meta)))))
    assert plan is None or f"delete {kind.value.kind} {D}" not in steps_of(plan)
    assert plan is None or plan.record == observed.cluster.record


@pytest.mark.parametrize("observed", [REMOVED, STOPPED], ids=["with its Pod", "without its Pod"])
def test_nothing_is_deleted_while_etcd_is_unreachable(observed: Observation) -> None:
    assert only_waits(not_responding(observed))


@pytest.mark.parametrize("observed", [REMOVED, STOPPED], ids=["with its Pod", "without its Pod"])
def test_objects_of_a_member_that_etcd_lists_are_not_deleted(observed: Observation) -> None:
    """After scaling down and up again, stale objects could make a running Pod and its claim look like leftovers."""
    assert only_waits(with_learner(observed, D, started=False))


@pytest.mark.parametrize(("terminating", "is_kept"), [(2, False), (3, True)])
def test_a_removed_members_claim_is_kept_if_the_claims_of_all_voters_are_being_deleted(terminating, is_kept) -> None:
    claims = (STOPPED.claims[name] for name in MEMBERS[:terminating])
    plan = decide(having(STOPPED, *(replace(claim, meta=deleting(claim.meta)) for claim in claims)))
    assert plan.record.pending_cleanup == (PendingCleanup(D, retain_volume=is_kept),)


def test_cleanup_needs_no_member_list_before_bootstrap() -> None:
    assert deletions(cleanup_plan(after_removal(an_observation(Stage.STARTED)))) == {f"delete Pod {D}"}


NOT_READY = a_node("node-9", ready=False)


def test_a_force_deleted_pod_is_not_deleted_again() -> None:
    ending = a_pod(D, node="node-9", deleting=True)
    assert only_waits(having(REMOVED, NOT_READY, replace(ending, meta=replace(ending.meta, ending=True))))


@pytest.mark.parametrize("exists", [True, False])
@pytest.mark.parametrize("ending", [True, False])
def test_a_removed_members_pod_on_a_lost_node_is_force_deleted(*, exists: bool, ending: bool) -> None:
    """No kubelet confirms the deletion, so the objects of the removed member would stay indefinitely."""
    node = a_node("node-9", exists=exists, ready=False)
    plan = cleanup_plan(having(REMOVED, node, a_pod(D, node="node-9", deleting=ending)))
    assert [(step.name, step.grace) for step in plan.steps if isinstance(step, Delete)] == [(D, 0)]


def test_a_removed_members_claim_on_a_lost_node_is_kept_until_the_pod_is_gone() -> None:
    assert deletions(cleanup_plan(having(REMOVED, NOT_READY, a_pod(D, node="node-9")))) == {f"delete Pod {D}"}


ENDING_NORMALLY: dict[str, Observation] = {
    "its node is ready": having(REMOVED, a_node("node-9"), a_pod(D, node="node-9", deleting=True)),
    "its node is unknown": having(REMOVED, a_pod(D, node="node-9", deleting=True)),
    "it has no node": having(REMOVED, a_pod(D, node=None, deleting=True)),
    "nodes can't be read": replace(having(REMOVED, a_pod(D, node="node-9", deleting=True)), nodes=Unknown("forbidden")),
}


@pytest.mark.parametrize("observed", ENDING_NORMALLY.values(), ids=ENDING_NORMALLY)
def test_a_terminating_pod_is_not_force_deleted_unless_its_node_is_lost(observed: Observation) -> None:
    assert only_waits(observed)


@pytest.mark.parametrize(
    "observed", [not_responding(REMOVED), with_learner(REMOVED, D)], ids=["etcd is unreachable", "etcd lists it"]
)
def test_a_pod_is_not_force_deleted_while_etcd_may_list_its_member(observed: Observation) -> None:
    assert only_waits(having(observed, NOT_READY, a_pod(D, node="node-9")))


def test_a_lost_members_pod_is_kept_until_the_member_is_removed_from_etcd() -> None:
    observed = having(STABLE, NOT_READY, a_pod(MEMBERS[2], node="node-9"))
    observed = with_record(observed, removing=Removal(MEMBERS[2], RemovalCause.NODE_LOST, "node node-9 is not ready"))
    assert clean_up(cluster_state(observed)) is None


def test_a_removed_member_is_dropped_from_the_record_once_its_objects_are_gone() -> None:
    observed = with_record(
        STABLE, pending_cleanup=(PendingCleanup(D, retain_volume=False), PendingCleanup(E, retain_volume=False))
    )
    plan = cleanup_plan(having(observed, a_service(E, member=True)))
    assert plan.record.pending_cleanup == observed.cluster.record.pending_cleanup
    gone = cleanup_plan(with_record(STABLE, pending_cleanup=(PendingCleanup(D, retain_volume=False),)))
    assert (gone.record.pending_cleanup, gone.steps, gone.requeue_after) == ((), (), 0)
    assert gone.message == f"cleaned up {D}"


def test_a_retained_claim_does_not_keep_a_removed_member_in_the_record() -> None:
    observed = having(with_record(STABLE, pending_cleanup=(PendingCleanup(D, retain_volume=True),)), a_claim(D))
    assert cleanup_plan(observed).record.pending_cleanup == ()


@pytest.mark.parametrize(
    "thing",
    [a_pod(D, deleting=True), a_claim(D, deleting=True), a_service(D, member=True), a_member_secret(D, "none")],
    ids=["Pod", "claim", "Service", "Secret"],
)
def test_a_removed_member_stays_in_the_record_while_an_object_is_being_deleted(
    thing: Pod | Claim | Service | Secret,
) -> None:
    observed = with_record(STABLE, pending_cleanup=(PendingCleanup(D, retain_volume=False),))
    ending = replace(thing, meta=deleting(thing.meta))
    assert only_waits(having(observed, ending))


@pytest.mark.parametrize("answered", [True, False])
def test_a_removed_member_stays_in_the_record_while_etcd_may_list_it(*, answered: bool) -> None:
    observed = with_record(STABLE, pending_cleanup=(PendingCleanup(D, retain_volume=False),))
    assert only_waits(with_learner(observed, D) if answered else not_responding(observed))


UNRECORDED: dict[str, Observation] = {
    "Pod": having(STABLE, a_pod(E)),
    "Service": having(STABLE, a_service(E, member=True)),
    "Secret": having(STABLE, a_member_secret(E, "none")),
}


@pytest.mark.parametrize(("kind", "observed"), UNRECORDED.items(), ids=UNRECORDED)
def test_an_unrecorded_members_object_is_deleted(kind: str, observed: Observation) -> None:
    """A request that reached Kubernetes late can have created it."""
    plan = cleanup_plan(observed)
    assert deletions(plan) == {f"delete {kind} {E}"}
    assert plan.steps[0].why == f"{E} isn't in status.membership"


def test_an_unrecorded_members_claim_is_deleted_if_it_never_had_a_volume() -> None:
    empty = replace(a_claim(E), bound=False)
    assert deletions(cleanup_plan(having(STABLE, empty))) == {f"delete PersistentVolumeClaim {E}"}


@pytest.mark.parametrize("claim", [a_claim(E), a_claim(E, lost=True)], ids=["bound", "lost"])
def test_an_unrecorded_members_objects_are_deleted_but_never_its_data(claim: Claim) -> None:
    late = having(STABLE, a_pod(E), a_service(E, member=True), claim)
    assert deletions(cleanup_plan(late)) == {f"delete Pod {E}"}
    assert deletions(cleanup_plan(without(late, Kind.POD, E))) == {f"delete Service {E}"}
    assert clean_up(cluster_state(having(STABLE, claim))) is None


def test_an_unrecorded_member_with_data_is_kept_while_etcd_has_an_unmanaged_member() -> None:
    elsewhere = replace(a_member(E), peer_urls=("https://10.0.0.9:2380",))
    listed = listing(STABLE, *(a_member(name) for name in MEMBERS[:3]), elsewhere)
    assert clean_up(cluster_state(having(listed, a_pod(E), a_claim(E)))) is None


def test_an_unrecorded_member_with_data_is_kept_before_bootstrap() -> None:
    observed = having(an_observation(Stage.STARTED), a_pod(E), a_claim(E))
    assert clean_up(cluster_state(observed)) is None


@pytest.mark.parametrize("observed", UNRECORDED.values(), ids=UNRECORDED)
def test_an_unrecorded_member_is_kept_while_etcd_may_list_it(observed: Observation) -> None:
    assert clean_up(cluster_state(not_responding(observed))) is None
    assert clean_up(cluster_state(with_learner(observed, E, started=False))) is None


def test_objects_without_a_member_label_are_kept() -> None:
    assert clean_up(cluster_state(having(STABLE, a_secret("orders-notes", {}), a_service("orders-extra")))) is None


def test_a_joining_member_keeps_its_objects() -> None:
    assert clean_up(cluster_state(with_joining(STABLE, D, E))) is None


def test_an_object_is_kept_if_its_name_differs_from_its_member_label() -> None:
    labelled = replace(a_service("orders-extra"), meta=a_meta("orders-extra", labels=member_labels(IDENTITY, E)))
    assert clean_up(cluster_state(having(STABLE, labelled))) is None


def test_cleanup_does_not_delay_the_pods_of_other_members() -> None:
    plan = decide(without(REMOVED, Kind.POD, MEMBERS[0]))
    assert {f"delete Pod {D}", f"create Pod {MEMBERS[0]}"} <= steps_of(plan)


def test_members_that_etcd_lists_are_never_cleaned_up_whatever_the_record_says() -> None:
    observed = with_record(
        STABLE, pending_cleanup=tuple(PendingCleanup(name, retain_volume=False) for name in MEMBERS[:3])
    )
    assert only_waits(observed)
    assert a_member(MEMBERS[0]) in observed.etcd.members.members  # type: ignore[union-attr]
