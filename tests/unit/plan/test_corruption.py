"""Hashes are compared, and only a member that a trusted quorum outvotes is removed."""

from dataclasses import replace
from datetime import timedelta

import pytest

from etcd_operator.observation import Cause, Problem
from etcd_operator.observation.findings import Comparison
from etcd_operator.plan.disruptions import disruptions
from etcd_operator.plan.facts.corruption import is_expendable, outvoted, trusted_majority
from etcd_operator.plan.model import CompareHashes, Remove
from etcd_operator.record import PendingCleanup, Removal, RemovalCause
from etcd_operator.record.maintenance import HashCheck
from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.start_options import INITIAL_CHECK
from tests.builders import (
    NOW,
    a_member,
    a_pod,
    having,
    listing,
    not_responding,
    with_joining,
    with_learner,
    with_record,
    without,
)
from tests.unit.plan.decide import cluster_state, created_body, decide, steps_of, with_saved_states, with_state
from tests.unit.plan.maintained import (
    AGREED,
    CALM,
    A,
    B,
    C,
    D,
    E,
    all_report,
    changed,
    found,
    maintained,
    recorded,
    settings,
)

ALARM = all_report(CALM, errors=("memberID:0 alarm:CORRUPT",))
DIFFER = replace(AGREED, tried_at=NOW, during_alarm=True, groups=((A, B), (C,)))
DAMAGED = replace(DIFFER, damaged=(C,), repaired_at=NOW)
YESTERDAY = NOW - timedelta(days=1)
NIGHT = {"schedule": "0 2 * * *", "duration": "3h", "timeZone": "Etc/UTC"}


def hashes_of(observed):
    return decide(observed).record.maintenance.hashes


def without_traffic(observed, name):
    return with_saved_states(having(observed, a_pod(name, spec=observed.cluster.spec)))


@pytest.mark.parametrize(
    ("observed", "compares"),
    [
        (CALM, False),
        (ALARM, True),
        (recorded(CALM, hashes=replace(AGREED, agreed_at=YESTERDAY)), True),
        (settings(recorded(CALM, hashes=replace(AGREED, agreed_at=YESTERDAY)), window=NIGHT), False),
        (settings(recorded(CALM, hashes=replace(AGREED, trusted=(A, B))), window=NIGHT), True),
        (recorded(CALM, hashes=HashCheck(tried_at=NOW, failure="compacted")), False),
        (recorded(changed(ALARM, maintenance=None), hashes=HashCheck()), True),
        (recorded(changed(CALM, maintenance=None), hashes=HashCheck()), False),
    ],
    ids=[
        "calm",
        "alarm",
        "daily",
        "outside the window",
        "a new member",
        "just failed",
        "alarm without it",
        "no maintenance",
    ],
)
def test_hashes_are_compared_when_due(observed, compares):
    assert [type(step) for step in decide(with_saved_states(observed)).steps] == [CompareHashes] * compares


def test_members_become_trusted_only_if_all_voters_agree():
    before = replace(AGREED, trusted=(A, C))
    for groups, trusted in ((((A, B, C),), (A, B, C)), (((A, B),), (A, C))):
        assert hashes_of(found(recorded(CALM, hashes=before), comparison=Comparison(before, groups))).trusted == trusted


def test_the_result_of_an_earlier_comparison_does_not_count():
    assert hashes_of(found(CALM, comparison=Comparison(HashCheck(), DIFFER.groups))) == AGREED


def test_a_member_that_may_have_the_leaders_database_loses_its_trust():
    assert hashes_of(found(CALM, lagging=frozenset({B}))).trusted == (A, C)


def test_a_trusted_quorum_names_the_damaged_member():
    assert hashes_of(recorded(ALARM, hashes=DIFFER)) == DAMAGED


@pytest.mark.parametrize(
    ("observed", "words"),
    [
        (recorded(ALARM, hashes=replace(DIFFER, trusted=(A, C))), "may have copied its data from a damaged leader"),
        (recorded(ALARM, hashes=replace(DIFFER, groups=((A,), (B,), (C,)))), "No trusted majority"),
        (recorded(ALARM, hashes=replace(DIFFER, repaired_at=YESTERDAY)), "Look for a common cause"),
        (settings(recorded(ALARM, hashes=DIFFER), replaceCorrupt=False), "replaceCorrupt is false"),
        (recorded(ALARM, hashes=replace(DIFFER, groups=())), "are equal. If the data is right"),
    ],
    ids=["a copy of the leader", "no majority", "a second repair", "switched off", "all agree"],
)
def test_no_member_is_removed_with(observed, words):
    decision = decide(
        without_traffic(observed, C) if outvoted(cluster_state(observed)) else with_saved_states(observed)
    )
    assert (decision.steps, decision.record) == ((), observed.cluster.record)
    assert words in decision.blocked[0].message


def test_no_member_joins_or_restarts_while_they_differ():
    differ = with_saved_states(recorded(CALM, hashes=replace(DIFFER, trusted=())))
    assert f"add {D}" not in steps_of(decide(with_joining(changed(differ, replicas=5), D, E)))
    assert decide(changed(differ, resources={"requests": {"cpu": "1", "memory": "1Gi"}})).steps == ()


def test_the_damaged_member_loses_its_clients_and_is_removed():
    damaged = with_saved_states(recorded(ALARM, hashes=DAMAGED))
    assert steps_of(decide(damaged)) == {f"patch Pod {C}"}
    assert steps_of(decide(without_traffic(damaged, C))) == {f"remove {C}"}


def test_it_is_not_removed_if_no_quorum_would_remain():
    assert decide(not_responding(without_traffic(recorded(ALARM, hashes=DAMAGED), C), B)).steps == ()


def test_a_damaged_leader_hands_over_first():
    damaged = recorded(ALARM, hashes=replace(DAMAGED, groups=((B, C), (A,)), damaged=(A,)))
    assert steps_of(decide(without_traffic(damaged, A))) == {f"move leader to {B}"}


def test_its_claim_is_kept_and_only_corrupt_is_cleared():
    removed = listing(not_responding(recorded(ALARM, hashes=DAMAGED), C), a_member(A), a_member(B))
    assert decide(removed).record.pending_cleanup == (PendingCleanup(C, retain_volume=True),)
    for kind in (Kind.POD, Kind.SERVICE, Kind.SECRET):
        removed = without(removed, kind, C)
    steps = decide(with_record(removed, voters=(A, B), joining=(D,))).steps
    assert [step.only for step in steps if hasattr(step, "only")] == ["CORRUPT"]


def test_a_member_that_fails_the_initial_check_starts_without_it_and_without_clients():
    problem = Problem(Cause.CRASHING, "found data inconsistency with peers", differs=True)
    failing = having(not_responding(CALM, B), replace(CALM.pods[B], running=False, problem=problem))
    unchecked = recorded(failing, hashes=hashes_of(failing))
    assert f"delete Pod {B}" in steps_of(decide(unchecked))
    body = created_body(decide(without(unchecked, Kind.POD, B)), "Pod", B)
    assert body["metadata"]["annotations"][INITIAL_CHECK] == "false"
    started = without_traffic(recorded(CALM, hashes=hashes_of(failing)), B)
    assert [type(step) for step in decide(started).steps] == [CompareHashes]


def test_a_member_that_keeps_lagging_causes_no_series_of_comparisons():
    assert decide(recorded(CALM, hashes=replace(AGREED, tried_at=NOW, trusted=(A, C)))).steps == ()


def test_a_learner_is_given_up_while_the_members_differ():
    growing = with_learner(with_joining(changed(CALM, replicas=5), D, E), D)
    assert D in decide(growing).record.joining
    assert D not in decide(recorded(growing, hashes=replace(DIFFER, trusted=()))).record.joining


def test_the_claim_is_kept_if_the_member_is_removed_for_another_reason():
    removed = listing(not_responding(recorded(ALARM, hashes=DAMAGED), C), a_member(A), a_member(B))
    scaled = with_record(removed, removing=Removal(C, RemovalCause.SCALE_DOWN, ""))
    assert decide(scaled).record.pending_cleanup == (PendingCleanup(C, retain_volume=True),)


@pytest.mark.parametrize(("groups", "removes"), [((), True), (DIFFER.groups, False)])
def test_a_member_on_a_lost_node_is_removed_unless_it_may_have_the_only_right_data(groups, removes):
    hashes = replace(AGREED, tried_at=NOW, compared=(A, B), groups=groups, trusted=(), unchecked=(C,))
    observed = with_record(
        not_responding(recorded(CALM, hashes=hashes), C), removing=Removal(C, RemovalCause.NODE_LOST, "")
    )
    assert (
        any(isinstance(step, Remove) for plan in disruptions(cluster_state(observed)) for step in plan.steps) is removes
    )


@pytest.mark.parametrize(
    ("repaired_at", "disputed", "removes"), [(NOW, (C,), True), (NOW, (A, B, C), False), (None, (C,), False)]
)
def test_a_disputed_member_on_a_lost_node_is_removed_once_a_repair_has_cleared_others(repaired_at, disputed, removes):
    observed = not_responding(recorded(CALM, hashes=replace(AGREED, compared=(A, B), repaired_at=repaired_at)), C)
    for name in disputed:
        observed = with_state(observed, name, "Disputed")
    assert is_expendable(cluster_state(observed), C, RemovalCause.NODE_LOST) is removes


QUIET = replace(DIFFER, during_alarm=False)
NOT_REPAIRED = {
    "switched off": settings(recorded(CALM, hashes=QUIET), replaceCorrupt=False),
    "no maintenance": changed(recorded(CALM, hashes=QUIET), maintenance=None),
    "a second repair": recorded(CALM, hashes=replace(QUIET, repaired_at=YESTERDAY)),
}


@pytest.mark.parametrize("observed", NOT_REPAIRED.values(), ids=NOT_REPAIRED.keys())
def test_without_a_repair_the_majority_serves_and_the_minority_does_not(observed):
    assert steps_of(decide(observed)) == {f"patch Pod {C}", f"patch PersistentVolumeClaim {C}"}
    restarted = recorded(observed, hashes=replace(observed.cluster.record.maintenance.hashes, unchecked=(A, B, C)))
    for name in (A, B, C):
        restarted = without_traffic(restarted, name)
    assert steps_of(decide(restarted)) == {f"patch Pod {A}", f"patch Pod {B}"}


def test_a_damaged_leader_hands_over_even_if_it_is_not_replaced():
    observed = settings(recorded(CALM, hashes=replace(QUIET, groups=((B, C), (A,)))), replaceCorrupt=False)
    assert steps_of(decide(without_traffic(observed, A))) == {f"move leader to {B}"}


def test_in_a_dispute_a_member_that_failed_its_check_serves_only_with_a_quorum_of_its_own():
    disputed = recorded(CALM, hashes=replace(QUIET, trusted=(), unchecked=(A, C)))
    assert steps_of(decide(without_traffic(without_traffic(disputed, A), C))) == {f"patch Pod {A}"}


def test_a_damaged_member_stays_without_clients_when_the_status_has_forgotten_it():
    observed = without_traffic(with_state(CALM, C, "Damaged"), C)
    assert [type(step) for step in decide(observed).steps] == [CompareHashes]


@pytest.mark.parametrize(
    ("groups", "cleared"), [(((A, B, C),), True), (((B, C),), False), (((B, C), (A,)), False), (((A, B), (C,)), False)]
)
def test_a_damaged_member_is_cleared_only_if_all_voters_agree(groups, cleared):
    observed = found(with_state(CALM, C, "Damaged"), comparison=Comparison(AGREED, groups))
    assert (f"patch PersistentVolumeClaim {C}" in steps_of(decide(observed))) is cleared


@pytest.mark.parametrize(
    ("voters", "groups", "trusted", "right"),
    [
        (4, ((A, D), (B, C)), (A, B, C), (B, C)),
        (4, ((A, D), (B, C)), (A, B, C, D), ()),
        (5, ((A, D, E), (B, C)), (A, B, C), ()),
        (2, ((A,), (B,)), (A,), ()),
    ],
    ids=["a copy has joined", "a tie", "no quorum", "one against one"],
)
def test_the_trusted_majority(voters, groups, trusted, right):
    observed = recorded(maintained(voters), hashes=replace(QUIET, groups=groups, trusted=trusted))
    assert trusted_majority(cluster_state(observed)) == right


def test_a_repair_stops_when_the_spec_forbids_it_but_the_difference_is_not_forgotten():
    hashes = hashes_of(changed(recorded(CALM, hashes=DAMAGED), maintenance=None))
    assert (hashes.damaged, hashes.groups) == ((), DAMAGED.groups)


def test_every_doubt_ends_when_a_single_voter_is_left():
    alone = recorded(maintained(1), hashes=HashCheck(groups=((A,), (B,)), unchecked=(A,), failure="compacted"))
    decision = decide(with_state(alone, A, "Disputed"))
    assert decision.record.maintenance.hashes == HashCheck()
    assert steps_of(decision) == {f"patch PersistentVolumeClaim {A}"}


def test_deleting_a_claim_is_not_advised_if_that_costs_the_quorum():
    observed = NOT_REPAIRED["switched off"]
    assert "delete the claim" in decide(observed).blocked[0].message
    assert "delete the claim" not in decide(not_responding(observed, B)).blocked[0].message


def test_a_member_that_has_joined_is_compared_before_the_next_one_joins():
    growing = with_joining(recorded(maintained(4), hashes=AGREED), E)
    steps = steps_of(decide(changed(growing, replicas=5)))
    assert "compare all" in steps
    assert f"add {E}" not in steps
