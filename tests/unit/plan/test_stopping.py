"""The new cluster starts only when too few old members may run to acknowledge a write."""

from dataclasses import replace

import pytest

from etcd_operator.observation import Unknown
from etcd_operator.plan.model import Delete
from etcd_operator.record import (
    Removal,
    RemovalCause,
)
from tests.builders import (
    MEMBERS,
    a_claim,
    a_node,
    deleting,
    having,
    on_nodes,
    with_joining,
    with_record,
)
from tests.unit.plan.decide import block_reasons, decide, deletions
from tests.unit.plan.in_place import (
    PREPARED,
    SERVING,
    A,
    B,
    C,
    cut_off,
    in_phase,
    phase_of,
    stopped,
)


def stopping(observed, **fields):
    return decide(in_phase(observed, "Stopping", PREPARED, **fields))


def terminating(observed):
    return having(observed, *(replace(pod, meta=deleting(pod.meta)) for pod in observed.pods.values()))


def graces(plan):
    return {step.name: step.grace for step in plan.steps if isinstance(step, Delete)}


def test_all_members_stop_at_once_with_a_short_grace_period():
    assert graces(stopping(SERVING)) == {A: 2, B: 2, C: 2}
    assert graces(stopping(terminating(SERVING))) == {}


def test_a_pod_on_a_lost_node_is_deleted_by_force_once_the_others_have_stopped():
    observed = terminating(cut_off(SERVING, 3))
    assert graces(stopping(stopped(observed, A))) == {}
    assert graces(stopping(stopped(observed, A, B))) == {C: 0}
    plan = stopping(stopped(observed))
    assert (phase_of(plan), plan.record.in_place.other.abandoned) == ("Starting", ((C, "node-3"),))


@pytest.mark.parametrize("pods", [lambda seen: seen, terminating, stopped], ids=["running", "terminating", "deleted"])
@pytest.mark.parametrize("phase", ["Preparing", "Stopping"])
def test_an_unreachable_majority_needs_the_word_of_the_user(pods, phase):
    plan = decide(in_phase(pods(cut_off(SERVING, 2, 3)), phase, PREPARED))
    assert (phase_of(plan), deletions(plan)) == (phase, set())
    assert (plan.blocked[-1].reason, '["node-2","node-3"]' in plan.blocked[-1].message) == ("MembersMayRun", True)


def test_members_on_stopped_or_deleted_nodes_do_not_count():
    observed = terminating(stopped(cut_off(SERVING, 2, 3), A))
    assert graces(stopping(observed, stoppedNodes=["node-2"])) == {B: 0, C: 0}
    assert graces(stopping(having(observed, a_node("node-2", exists=False, ready=False)))) == {B: 0, C: 0}


def test_a_stopped_node_does_not_count_while_its_kubelet_reports():
    assert graces(stopping(terminating(SERVING), stoppedNodes=["node-1", "node-2", "node-3"])) == {}


def test_without_permission_to_read_nodes_only_the_word_of_the_user_counts():
    observed = replace(terminating(stopped(SERVING, A, B)), nodes=Unknown("forbidden"))
    assert graces(stopping(observed)) == {}
    assert graces(stopping(observed, stoppedNodes=["node-3"])) == {C: 0}


def test_a_joining_member_counts_because_it_may_have_been_promoted():
    observed = on_nodes(with_joining(SERVING, MEMBERS[5]))
    assert block_reasons(stopping(cut_off(observed, 3, 4))) == ["MembersMayRun"]


def test_during_a_removal_the_smaller_quorum_counts():
    observed = cut_off(with_record(SERVING, voters=(A, B)), 1)
    assert block_reasons(stopping(observed)) == []
    removing = with_record(observed, removing=Removal(B, RemovalCause.SCALE_DOWN, ""))
    assert block_reasons(stopping(removing)) == ["MembersMayRun"]


def test_one_member_may_be_a_quorum_until_etcd_confirms_the_voters():
    observed = with_record(SERVING, unconfirmed=True)
    assert block_reasons(stopping(cut_off(observed, 3))) == ["MembersMayRun"]
    assert not decide(observed).record.unconfirmed


def test_without_permission_to_read_nodes_a_silent_survivor_is_left_to_its_kubelet():
    observed = replace(with_record(SERVING, unconfirmed=True), nodes=Unknown("forbidden"))
    without_pod = stopped(observed, C)
    silent = replace(without_pod, pods=observed.pods)
    assert phase_of(decide(in_phase(silent, "Preparing", PREPARED))) == "Stopping"
    assert "MembersMayRun" in block_reasons(decide(in_phase(without_pod, "Preparing", PREPARED)))


def test_no_member_stops_if_a_volume_would_be_deleted_with_its_pod():
    plan = stopping(having(SERVING, a_claim(A, deleting=True)))
    assert (plan.steps, block_reasons(plan)) == ((), ["DataLost"])


def test_without_permission_to_read_nodes_a_silent_majority_needs_the_word_of_the_user():
    observed = replace(stopped(SERVING, B, C), nodes=Unknown("forbidden"))
    assert "MembersMayRun" in block_reasons(decide(in_phase(observed, "Preparing", PREPARED)))
    assert phase_of(decide(in_phase(observed, "Preparing", PREPARED, stoppedNodes=["node-2"]))) == "Stopping"


def test_after_a_lost_status_a_claim_says_where_a_member_without_a_pod_ran():
    observed = with_record(stopped(cut_off(SERVING, 3)), unconfirmed=True)
    observed = having(observed, replace(observed.claims[C], node="node-3"))
    forgotten = replace(observed, cluster=replace(observed.cluster, last_nodes={}))
    assert block_reasons(stopping(forgotten)) == ["MembersMayRun"]
