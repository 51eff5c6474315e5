"""A quorum that comes back with old data gets no clients, and nothing is destroyed until a user decides."""

from dataclasses import replace
from datetime import timedelta

import pytest
import yaml

from etcd_operator.api.conditions import BlockReason
from etcd_operator.api.times import timestamp
from etcd_operator.observation import KnownRevision
from etcd_operator.plan.facts.data_state import verdicts
from etcd_operator.plan.unsaved import repair
from etcd_operator.record import PendingCleanup, Rollback, read_record, record_status
from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.ownership import ACCEPT_ROLLBACK, HELD, TRUE
from etcd_operator.status import document
from etcd_operator.status.last_known import LastKnownState
from tests.builders import (
    CLUSTER_ID,
    MEMBERS,
    NOW,
    START_CHECK,
    Stage,
    a_claim,
    a_member,
    a_pod,
    an_observation,
    deleting,
    having,
    listing,
    not_responding,
    reporting,
    with_record,
    with_spec,
    with_status,
    without,
)
from tests.spec import backup_settings
from tests.unit.plan.decide import (
    ENTROPY,
    block_reasons,
    cluster_state,
    created_body,
    decide,
    deletions,
    steps_of,
    with_saved_states,
)

A, B, C, D = MEMBERS[:4]
STABLE = an_observation(Stage.STABLE)
SINCE = NOW - timedelta(minutes=5)
ROLLBACK = Rollback(expected=100, member=C, found=90, since=SINCE, behind=(A, B), held=(C,))
ACCEPTED = replace(ROLLBACK, accepted_at=NOW)


def behind(observed, *members):
    views = {
        name: replace(view, behind_at=90 if name in members else None) for name, view in observed.etcd.views.items()
    }
    highest = KnownRevision(C, 100, SINCE, CLUSTER_ID)
    return with_saved_states(replace(observed, etcd=replace(observed.etcd, views=views, highest=highest)))


def annotated(observed, value):
    meta = replace(observed.cluster.meta, annotations={ACCEPT_ROLLBACK: value})
    return replace(observed, cluster=replace(observed.cluster, meta=meta))


def gated(name):
    pod = a_pod(name)
    return replace(
        pod, meta=replace(pod.meta, annotations={**pod.meta.annotations, HELD: TRUE}), node=None, running=False
    )


def contained(rollback=ROLLBACK):
    """Return the cluster after the operator has reacted, and after the revision has caught up."""
    pods = (a_pod(A), a_pod(B), gated(C))
    return with_saved_states(with_record(having(not_responding(STABLE, C), *pods), rollback=rollback))


def status_of(observed):
    decision = decide(observed)
    return document.build(observed, decision, blocked=decision.blocked, memory=LastKnownState())


def conditions_of(observed):
    return {each["type"]: (each["status"], each["reason"]) for each in status_of(observed)["conditions"]}


def test_a_quorum_with_old_data_loses_its_clients_and_the_other_member_stops():
    decision = decide(behind(STABLE, A, B))
    assert decision.record.rollback == replace(ROLLBACK, since=NOW)
    assert steps_of(decision) == {f"patch Pod {A}", f"patch Pod {B}", f"delete Pod {C}"}
    assert block_reasons(decision) == [BlockReason.DATA_ROLLED_BACK]


def test_the_same_happens_while_the_status_cannot_be_saved():
    steps = repair(behind(STABLE, A, B), start_check=START_CHECK, entropy=ENTROPY)
    assert {step.name for step in steps} == {A, B, C}


def test_no_member_gets_traffic_again_while_the_status_cannot_be_saved():
    assert repair(contained(), start_check=START_CHECK, entropy=ENTROPY) == ()


def test_one_answer_is_enough_but_no_member_stops_that_the_quorum_may_need():
    decision = decide(behind(not_responding(STABLE, B, C), A))
    assert (decision.record.rollback.behind, decision.record.held) == ((A,), ())
    assert deletions(decision) == set()


def test_later_answers_complete_the_same_rollback():
    begun = with_record(STABLE, rollback=replace(ROLLBACK, behind=(A,), held=()))
    assert decide(behind(begun, B)).record.rollback == ROLLBACK


def test_a_single_member_that_is_behind_gets_no_traffic_and_the_others_keep_theirs():
    decision = decide(behind(having(STABLE, a_pod(A)), A))
    assert (decision.record.rollback, decision.steps) == (None, ())
    assert decision.blocked[0].action == f"let clients reach {A}"


def test_a_single_member_that_is_behind_loses_its_traffic():
    assert steps_of(decide(behind(STABLE, A))) == {f"patch Pod {A}"}
    assert conditions_of(behind(STABLE, A))["Degraded"] == ("True", "MembersUnhealthy")


def test_a_member_from_the_time_when_it_was_alone_stops_no_other():
    decision = decide(behind(listing(not_responding(STABLE, B, C), a_member(A)), A))
    assert deletions(decision) == set()


@pytest.mark.parametrize(("still_behind", "stays"), [((A,), False), ((), True)])
def test_a_rollback_is_withdrawn_if_a_quorum_has_what_one_member_still_lacks(still_behind, stays):
    suspected = with_record(STABLE, rollback=replace(ROLLBACK, behind=(A,), held=()))
    assert bool(decide(behind(suspected, *still_behind)).record.rolled_back) is stays


def test_the_claim_of_a_superseded_member_is_marked_before_the_member_is_replaced():
    decision = decide(annotated(contained(), timestamp(SINCE)))
    assert (decision.record.rollback, decision.record.removing) == (ACCEPTED, None)
    (step,) = (step for step in decision.steps if step.name == C)
    assert step.patch["metadata"]["annotations"][HELD] == TRUE


def test_a_paused_cluster_reports_the_rollback_and_changes_nothing():
    paused = with_spec(behind(STABLE, A, B), paused=True)
    assert decide(paused).steps == ()
    assert conditions_of(paused)["Available"] == ("False", "DataRolledBack")


def test_the_rollback_stays_when_the_revision_has_caught_up():
    assert decide(contained()).steps == ()
    found = conditions_of(contained())
    assert found["DataRolledBack"] == found["Degraded"] == found["Blocked"] == ("True", "DataRolledBack")
    assert status_of(contained())["phase"] == "RolledBack"


def test_the_status_names_the_member_with_the_newer_data_and_has_its_restore():
    recovery = status_of(contained())["recovery"]
    assert f"{C} may still have them" in recovery["plan"]
    assert f"{ACCEPT_ROLLBACK}={timestamp(SINCE)}" in recovery["plan"]
    assert yaml.safe_load(recovery["fromVolumes"])["spec"]["volumes"] == {"clusterID": f"{CLUSTER_ID:x}"}
    assert C in recovery["fromVolumes"]


def test_there_is_no_restore_from_volumes_if_all_are_old():
    assert "fromVolumes" not in status_of(behind(STABLE, A, B, C))["recovery"]


@pytest.mark.parametrize(
    "observed",
    [
        listing(contained(), a_member(A), a_member(B)),
        with_spec(contained(), replicas=1),
        with_spec(contained(), backup=backup_settings()),
        with_record(having(contained(), a_claim(D)), pending_cleanup=(PendingCleanup(D, retain_volume=True),)),
    ],
    ids=["an old member list", "fewer replicas", "a backup that is due", "the claim of a removed member"],
)
def test_nothing_is_decided_from_the_old_data(observed):
    decision = decide(with_saved_states(observed))
    assert (decision.record, decision.steps) == (observed.cluster.record, ())


def test_the_pod_of_a_held_member_is_never_scheduled():
    body = created_body(decide(without(contained(), Kind.POD, C)), "Pod", C)
    assert body["spec"]["schedulingGates"] == [{"name": HELD}]
    assert "schedulingGates" not in created_body(decide(without(contained(), Kind.POD, A)), "Pod", A)["spec"]


def test_a_held_member_stops_if_someone_removes_its_gate():
    assert deletions(decide(having(contained(), replace(gated(C), node="node-1")))) == {f"delete Pod {C}"}


def test_a_held_member_keeps_the_pod_that_keeps_its_claim():
    claim = replace(STABLE.claims[C], meta=deleting(STABLE.claims[C].meta))
    assert deletions(decide(behind(having(STABLE, claim), A, B))) == set()


def test_a_gated_pod_is_recreated_if_the_record_is_gone():
    assert f"delete Pod {C}" in steps_of(decide(contained(None)))


@pytest.mark.parametrize("value", ["true", "", timestamp(SINCE - timedelta(days=1))])
def test_another_value_accepts_nothing(value):
    decision = decide(annotated(contained(), value))
    assert decision.record.rolled_back
    assert f"current value isn't {timestamp(SINCE)}" in decision.blocked[0].message


def test_after_the_acceptance_clients_connect_and_the_held_member_is_replaced():
    decision = decide(contained(ACCEPTED))
    assert decision.record.removing.member == C
    then = replace(contained(ACCEPTED), cluster=replace(STABLE.cluster, record=decision.record))
    assert {f"patch Pod {A}", f"patch Pod {B}"} <= steps_of(decide(then))


def test_the_claim_of_a_held_member_is_kept():
    removed = listing(without(contained(ACCEPTED), Kind.POD, C), a_member(A), a_member(B))
    decision = decide(with_record(removed, voters=(A, B), pending_cleanup=(PendingCleanup(C, retain_volume=False),)))
    assert (decision.record.pending_cleanup, decision.steps) == ((PendingCleanup(C, retain_volume=True),), ())


def test_the_next_rollback_is_not_accepted_by_the_same_annotation():
    again = annotated(behind(contained(ACCEPTED), A, B), timestamp(SINCE))
    assert decide(again).record.rolled_back


@pytest.mark.parametrize("rollback", [ROLLBACK, ACCEPTED])
def test_the_rollback_survives_in_the_status(rollback):
    assert read_record(record_status(contained(rollback).cluster.record)).rollback == rollback


def test_the_claim_of_a_member_that_left_before_a_rollback_is_kept():
    observed = with_record(having(contained(), a_claim(D)), pending_cleanup=(PendingCleanup(D, retain_volume=False),))
    assert decide(observed).record.pending_cleanup == (PendingCleanup(D, retain_volume=True),)


def test_a_member_with_a_quorum_of_its_own_neither_leads_nor_counts_as_healthy():
    observed = reporting(behind(STABLE, A), A, raft_term=9)
    for name in (B, C):
        observed = reporting(observed, name, leader_id=a_member(B).id)
    membership = cluster_state(observed).membership
    assert (membership.leader, membership.in_quorum) == (B, {B, C})
    assert not observed.etcd.leads(A)


def test_a_removed_member_that_the_rollback_brought_back_is_not_to_be_started():
    observed = having(listing(contained(ACCEPTED), a_member(A), a_member(B), a_member(C), a_member(D)), a_claim(D))
    blocker = decide(observed).blocked[0]
    assert blocker.reason is BlockReason.UNMANAGED_MEMBER
    assert f"etcdctl member remove {a_member(D).id:x}" in blocker.message


def test_the_write_that_accepts_a_rollback_drops_the_last_known_revision():
    saved = {"lastKnownRevision": {"revision": 100, "member": C, "at": timestamp(NOW + timedelta(hours=3))}}
    silent = with_status(not_responding(contained()), saved)
    assert "lastKnownRevision" in status_of(silent)
    assert "lastKnownRevision" not in status_of(annotated(silent, timestamp(SINCE)))


def test_the_claim_of_a_former_member_is_given_up_together_with_the_lost_writes():
    marked = with_saved_states(having(contained(), a_claim(D)))
    assert verdicts(cluster_state(marked))[D].state == "MayBeNewer"
    assert verdicts(cluster_state(with_record(marked, rollback=ACCEPTED)))[D].state == "Superseded"


def test_a_bound_claim_is_kept_and_labelled_although_nothing_shows_that_its_learner_has_started():
    claim = a_claim(D)
    labels = {key: value for key, value in claim.meta.labels.items() if not key.endswith("/cluster-id")}
    observed = having(STABLE, replace(claim, meta=replace(claim.meta, labels=labels)))
    observed = with_record(observed, rollback=ROLLBACK, pending_cleanup=(PendingCleanup(D, retain_volume=False),))
    kept = (PendingCleanup(D, retain_volume=True),)
    assert decide(behind(observed, A, B)).record.pending_cleanup == kept
    steps = decide(behind(with_record(observed, pending_cleanup=kept), A, B)).steps
    assert f"{D} has data of this cluster" in [step.why for step in steps]


def test_an_acceptance_waits_until_the_claims_of_former_members_are_marked():
    observed = annotated(having(contained(), a_claim(D)), timestamp(SINCE))
    assert decide(observed).record.rolled_back
    assert decide(with_saved_states(observed)).record.accepted_rollback
