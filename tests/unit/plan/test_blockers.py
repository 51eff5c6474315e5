"""Blockers: why the operator doesn't do what the spec asks for."""

from __future__ import annotations

from dataclasses import replace
from datetime import timedelta
from typing import TYPE_CHECKING

import pytest

from etcd_operator.api.conditions import BlockReason, blocker_text
from etcd_operator.observation import Cause, Problem, Unknown
from etcd_operator.plan.blockers import blockers
from etcd_operator.plan.model import Blocker
from etcd_operator.record import Removal, RemovalCause
from etcd_operator.resources.kinds import Kind
from tests.builders import (
    MEMBERS,
    NOW,
    Stage,
    a_claim,
    a_member,
    a_node,
    a_pod,
    an_observation,
    having,
    listing,
    losing,
    not_responding,
    on_nodes,
    rejecting,
    reporting,
    with_joining,
    with_learner,
    with_record,
    with_spec,
    without,
)
from tests.unit.plan.decide import cluster_state, decide

if TYPE_CHECKING:
    from etcd_operator.observation import Observation

STABLE = an_observation(Stage.STABLE)
FIVE = an_observation(Stage.STABLE, members=5)
A, B, C, D, E, F = MEMBERS[:6]
LISTED = tuple(a_member(name) for name in (A, B, C))
FORBIDDEN = Unknown("nodes is forbidden")


def blocks(observed: Observation) -> list[Blocker]:
    """Return the blockers of the cluster."""
    return list(blockers(cluster_state(observed)))


def with_removal(observed: Observation, member: str, cause: RemovalCause = RemovalCause.DATA_LOST) -> Observation:
    """Return `observed` after `member` was selected for removal."""
    return with_record(observed, removing=Removal(member, cause, "chosen"))


NOT_BLOCKED: dict[str, Observation] = {
    "all members are healthy": STABLE,
    "a member doesn't respond": not_responding(STABLE, C),
    "the cluster is bootstrapping": an_observation(Stage.STARTED),
    "a joining member has no Pod yet": with_joining(STABLE, D, ready=False),
    "a joining member has no claim yet": without(with_joining(STABLE, D, ready=False), Kind.CLAIM, D),
    "a learner catches up": with_learner(with_joining(STABLE, D), D),
    "a learner catches up while a member is down": not_responding(with_learner(with_joining(STABLE, D), D), C),
    "a member is removed by a scale-down": with_spec(with_removal(FIVE, E, RemovalCause.SCALE_DOWN), replicas=3),
    "a lost member is being replaced": with_joining(with_removal(losing(STABLE, C), C), D),
    "a member that lost its data is being removed": with_removal(losing(STABLE, C), C),
    "all members are healthy, and nodes can't be read": replace(STABLE, nodes=FORBIDDEN),
    "a member doesn't run, and nodes can't be read": replace(
        having(not_responding(STABLE, C), a_pod(C, running=False)), nodes=FORBIDDEN
    ),
    "a node is briefly not ready": on_nodes(not_responding(STABLE, C), node_3=a_node("node-3", ready=False, since=NOW)),
}


@pytest.mark.parametrize("observed", NOT_BLOCKED.values(), ids=NOT_BLOCKED)
def test_no_blocker_is_reported_in_normal_operation(observed: Observation) -> None:
    assert blocks(observed) == []


def test_a_missing_quorum_is_reported() -> None:
    advice = "The operator won't change anything. To see your recovery options, run `kubectl etcd restore orders`."
    message = f"The cluster has no quorum that responds, although 3 of 3 members are running. {advice}"
    assert blocks(not_responding(STABLE)) == [Blocker("change the members", BlockReason.NO_QUORUM, message)]
    first = blocks(replace(not_responding(STABLE), pods={A: STABLE.pods[A]}))[0]
    message = f"The cluster has lost its quorum: 1 of 3 members is running. {advice}"
    assert blocker_text(first.action, first.message) == message


def test_enabled_authentication_is_reported_with_a_fix() -> None:
    (block,) = blocks(rejecting(STABLE))
    assert (block.action, block.reason) == ("change the members", BlockReason.REJECTED_BY_ETCD)
    assert "Run etcdctl auth disable" in block.message


def test_an_unmanaged_member_is_reported_with_its_address_and_a_fix() -> None:
    unmanaged = replace(a_member("guest"), id=0xABC, name="", peer_urls=("https://10.0.0.9:2380",))
    other = replace(a_member("other"), id=0xDEF, peer_urls=("https://10.0.0.8:2380",))
    (block,) = blocks(with_spec(listing(STABLE, *LISTED, unmanaged, other), replicas=5))
    assert (block.action, block.reason) == ("change the members", BlockReason.UNMANAGED_MEMBER)
    assert block.message == (
        "etcd has a member that the operator didn't add: abc at https://10.0.0.9:2380, other at https://10.0.0.8:2380. "
        "If it is one of this cluster's own members, restore its peer URL with etcdctl member update abc. Otherwise "
        "remove it with etcdctl member remove abc"
    )


def test_a_removal_that_would_lose_the_quorum_is_reported_with_numbers() -> None:
    observed = with_spec(with_removal(not_responding(STABLE, B), C, RemovalCause.SCALE_DOWN), replicas=1)
    message = f"removing {C} isn't safe: 2 of 3 voters healthy, quorum is 2; waiting for {B}"
    assert Blocker(f"remove {C}", BlockReason.QUORUM, message) in blocks(observed)


def test_a_lost_member_that_cannot_be_replaced_is_reported_before_it_is_selected() -> None:
    observed = not_responding(losing(FIVE, C), D, E)
    message = f"removing {C} isn't safe: 2 of 5 voters healthy, quorum is 3; waiting for {C}, {D}, {E}"
    assert Blocker(f"remove {C}", BlockReason.QUORUM, message) in blocks(observed)


def test_a_member_on_a_node_that_is_briefly_not_ready_is_not_reported_as_lost() -> None:
    observed = on_nodes(not_responding(FIVE, C, D, E), node_3=a_node("node-3", ready=False, since=NOW))
    assert blocks(observed) == []
    long = on_nodes(not_responding(FIVE, C, D, E), node_3=a_node("node-3", ready=False, since=NOW - timedelta(hours=1)))
    assert [block.action for block in blocks(long)] == [f"remove {C}"]


def test_a_blocked_scale_down_is_reported_before_a_member_is_selected() -> None:
    observed = with_spec(not_responding(FIVE, C, D, E), replicas=3)
    assert [(block.action, block.reason) for block in blocks(observed)] == [(f"remove {C}", BlockReason.QUORUM)]


def test_an_addition_that_etcd_would_reject_is_reported_with_numbers() -> None:
    observed = not_responding(with_joining(STABLE, D, E), C)
    message = f"adding {D} needs 3 healthy voters: 2 of 3 voters healthy, quorum is 2; waiting for {C}"
    assert blocks(observed) == [Blocker(f"add {D}", BlockReason.QUORUM, message)]


def test_an_addition_that_only_waits_for_a_removal_is_not_reported() -> None:
    assert blocks(with_joining(with_removal(losing(STABLE, C), C), D)) == []


def test_only_the_unmanaged_voter_is_reported_while_there_is_one() -> None:
    observed = listing(not_responding(with_joining(STABLE, D), C), *LISTED, a_member("guest"))
    assert [block.reason for block in blocks(observed)] == [BlockReason.UNMANAGED_MEMBER]


def test_unresponsive_members_are_reported_if_the_operator_cannot_read_nodes() -> None:
    message = f"{B}, {C} may be on a lost node, but the operator can't read nodes: nodes is forbidden"
    found = blocks(replace(not_responding(FIVE, B, C), nodes=FORBIDDEN))
    assert found == [Blocker(f"replace {B}", BlockReason.NODES_FORBIDDEN, message)]


def test_a_member_whose_pod_has_a_problem_is_not_reported_as_on_a_lost_node() -> None:
    crash = a_pod(C, problem=Problem(Cause.CRASHING, "OOMKilled"))
    found = blocks(replace(having(not_responding(STABLE, C), crash), nodes=FORBIDDEN))
    assert [block.reason for block in found] == [BlockReason.CRASHING]


def test_settings_that_cannot_be_applied_without_reading_nodes_are_reported() -> None:
    unready = {name: replace(pod, etcd_ready=False) for name, pod in STABLE.pods.items()}
    down = replace(not_responding(STABLE), pods=unready, nodes=FORBIDDEN)
    found = blocks(with_spec(down, etcd={"snapshotCount": 5000}))
    assert [block.reason for block in found] == [BlockReason.NO_QUORUM, BlockReason.NODES_FORBIDDEN]
    assert (found[1].action, "(nodes is forbidden)" in found[1].message) == ("restart the members", True)
    assert [block.reason for block in blocks(down)] == [BlockReason.NO_QUORUM]


def test_a_member_without_a_pod_is_not_reported_as_on_a_lost_node() -> None:
    assert blocks(replace(without(not_responding(STABLE, C), Kind.POD, C), nodes=FORBIDDEN)) == []


CANNOT_REJOIN = "The member can't rejoin. The operator will replace it if the other members have a quorum"


def test_corrupt_data_is_reported_with_the_message_of_the_pod() -> None:
    damaged = a_pod(C, running=False, problem=Problem(Cause.DATA_CORRUPTED, "the WAL is torn"))
    found = blocks(having(not_responding(STABLE, C), damaged))
    assert found == [Blocker(f"start {C}", BlockReason.DATA_CORRUPTED, f"the WAL is torn. {CANNOT_REJOIN}")]


def test_an_unschedulable_joining_member_is_reported_with_the_message_of_kubernetes() -> None:
    stuck = a_pod(D, running=False, problem=Problem(Cause.UNSCHEDULABLE, "0/3 nodes are available"))
    found = blocks(having(with_joining(STABLE, D), stuck))
    assert found == [Blocker(f"start {D}", BlockReason.UNSCHEDULABLE, "0/3 nodes are available")]


def test_a_claims_problem_is_reported_instead_of_its_unschedulable_pod() -> None:
    stuck = a_pod(C, running=False, problem=Problem(Cause.UNSCHEDULABLE, "unbound claim"))
    found = blocks(having(STABLE, stuck, a_claim(C, problem=Problem(Cause.STORAGE, "no space"))))
    assert found == [Blocker(f"start {C}", BlockReason.VOLUME_UNAVAILABLE, f"claim {C}: no space")]


def test_problems_of_a_member_that_is_being_removed_are_not_reported() -> None:
    observed = having(with_removal(not_responding(STABLE, C), C), a_claim(C, deleting=True))
    assert blocks(observed) == []


def test_a_claim_that_is_being_deleted_is_reported_along_with_other_problems() -> None:
    crash = a_pod(C, running=False, problem=Problem(Cause.CRASHING, "OOMKilled"))
    found = blocks(having(STABLE, crash, a_claim(C, deleting=True)))
    assert [block.action for block in found] == [f"start {C}", f"preserve data of {C}"]


def test_a_claim_that_is_being_deleted_is_not_reported_before_bootstrap() -> None:
    assert blocks(having(an_observation(Stage.STARTED), a_claim(C, deleting=True))) == []


def test_a_problem_that_the_plan_solves_is_not_reported() -> None:
    plan = decide(losing(STABLE, C))
    assert plan.action == "SelectMembers"
    assert plan.blocked == ()


def test_blockers_of_the_cluster_come_before_those_of_members() -> None:
    observed = having(not_responding(STABLE), a_pod(C, running=False, problem=Problem(Cause.IMAGE, "not found")))
    assert [block.reason for block in blocks(observed)] == [BlockReason.NO_QUORUM, BlockReason.IMAGE]


@pytest.mark.parametrize(
    ("alarm", "reason"), [("NOSPACE", BlockReason.NO_SPACE), ("CORRUPT", BlockReason.CORRUPT)], ids=str
)
def test_an_etcd_alarm_is_reported_with_a_fix(alarm: str, reason: BlockReason) -> None:
    observed = reporting(STABLE, A, errors=(f"memberID:1 alarm:{alarm} ",))
    (block,) = blocks(observed)
    assert block.reason is reason
    assert ("disarm the alarm" if alarm == "NOSPACE" else "comparing their hashes") in block.message
    assert decide(observed).action == ("Blocked" if alarm == "NOSPACE" else "CompareHashes")


def test_own_voters_that_the_status_does_not_list_are_reported_as_a_lost_status() -> None:
    (block,) = blocks(with_record(STABLE, voters=(A,)))
    assert block.reason is BlockReason.STATUS_LOST
    assert f"etcd lists {B}, {C} with volumes of this cluster" in block.message
