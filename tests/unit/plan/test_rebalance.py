"""When a member is moved to a better node, when the attempt is given up, and what a requested replacement does."""

from dataclasses import replace
from datetime import timedelta

import pytest

from etcd_operator.observation import Cause, Problem, Unknown
from etcd_operator.plan.facts.spread import is_better_spread
from etcd_operator.plan.holds import Emergency
from etcd_operator.plan.rules.desired_members import select_members
from etcd_operator.plan.rules.rebalance import JOINS_WITHIN, rebalance
from etcd_operator.record import RemovalCause
from etcd_operator.record.maintenance import Move
from etcd_operator.resources.ownership import REPLACE
from tests.builders import NOW, a_node, having, not_responding, with_joining, with_learner, with_record
from tests.spec import maintenance_settings
from tests.unit.plan.decide import cluster_state, decide
from tests.unit.plan.maintained import AGREED, CALM, A, B, C, D, changed, maintained, recorded, settings

ON = maintenance_settings(rebalance=True)
NODES = {name: a_node(name, zone=name[0]) for name in ("x1", "x2", "y1", "z1")}


def placed(observed, **nodes):
    for name, node in nodes.items():
        observed = having(observed, replace(observed.pods[name], node=node))
    return replace(observed, nodes=NODES)


def requested(observed, member):
    meta = replace(observed.cluster.meta, annotations={REPLACE: member})
    return replace(observed, cluster=replace(observed.cluster, meta=meta))


def crashing(observed, member):
    pod = replace(observed.pods[member], running=False, problem=Problem(Cause.CRASHING, "it exits"))
    return having(not_responding(observed, member), pod)


def move_after(observed):
    plan = rebalance(cluster_state(observed))
    return plan and plan.record.maintenance.move


def later(observed, **time):
    return replace(observed, at=observed.at + timedelta(**time))


CROWDED = placed(settings(CALM, rebalance=True), **{A: "x1", B: "x1", C: "y1"})
DIFFERS = replace(AGREED, groups=((A, B), (C,)))


def moving(node):
    started = recorded(with_joining(CROWDED, D), move=replace(move_after(CROWDED), replacement=D))
    return placed(started, **{D: node})


def test_a_follower_on_the_crowded_node_is_moved_and_its_replacement_is_saved_first():
    plan = decide(CROWDED)
    move = plan.record.maintenance.move
    assert (plan.action, plan.steps, move.member, plan.record.joining) == ("Rebalance", (), B, (move.replacement,))


NOT_NOW = {
    "off by default": settings(CROWDED),
    "window": settings(
        CROWDED, rebalance=True, window={"schedule": "0 0 1 1 *", "duration": "1m", "timeZone": "Etc/UTC"}
    ),
    "spread": placed(CROWDED, **{B: "z1"}),
    "no free node": replace(CROWDED, nodes={name: NODES[name] for name in ("x1", "y1")}),
    "unhealthy": not_responding(CROWDED, C),
    "emergency": recorded(CROWDED, hashes=DIFFERS),
    "resize": changed(CROWDED, replicas=5, maintenance=ON),
    "upgrade": changed(CROWDED, version="3.7.5", maintenance=ON),
    "request": requested(CROWDED, C),
    "own affinity": changed(CROWDED, pod={"affinity": {}}, maintenance=ON),
}


@pytest.mark.parametrize("observed", NOT_NOW.values(), ids=NOT_NOW)
def test_no_move_starts(observed):
    assert move_after(observed) is None


@pytest.mark.parametrize(("node", "better"), [("z1", True), ("x2", True), ("x1", False), ("y1", False)])
def test_the_new_member_joins_only_in_a_better_place(node, better):
    plan = decide(moving(node))
    assert bool(plan.record.maintenance.moving) is better
    if not better:
        ended = with_record(moving(node), maintenance=plan.record.maintenance)
        assert (plan.steps, decide(ended).record.joining, decide(ended).record.voters) == ((), (), (A, B, C))


def test_a_node_of_its_own_is_not_better_if_more_members_share_a_zone():
    observed = placed(maintained(5), **dict(zip(maintained(5).pods, ("y1", "y1", "x1", "x2", "x1"), strict=True)))
    names = list(observed.pods)
    assert not is_better_spread(observed, names[1:], than=[*names[:3], names[4]])


def test_a_failed_move_is_repeated_only_after_a_day_and_with_other_nodes():
    failed = recorded(CROWDED, move=move_after(moving("x1")))
    more = replace(failed, other_nodes=(a_node("z2", zone="z"),))
    assert move_after(later(failed, days=400)) is None
    assert move_after(later(more, hours=22)) is None
    assert move_after(later(more, hours=24)).finished_at is None


def test_a_move_that_has_changed_nothing_is_not_repeated():
    assert move_after(later(recorded(CROWDED, move=replace(move_after(CROWDED), finished_at=NOW)), days=2)) is None


def test_a_new_member_without_a_node_is_given_up_after_a_while():
    waiting = moving(None)
    waiting = having(waiting, replace(waiting.pods[D], problem=Problem(Cause.UNSCHEDULABLE, "no room")))
    assert move_after(waiting) is None
    ended = move_after(replace(waiting, at=waiting.at + JOINS_WITHIN))
    assert "no node or volume" in ended.failure
    assert move_after(later(recorded(CROWDED, move=ended), days=2)) is None


def test_a_learner_that_never_catches_up_is_given_up_and_not_added_again():
    slow = with_learner(moving("z1"), D, started=False)
    assert move_after(later(slow, minutes=59)) is None
    ended = move_after(later(slow, hours=1))
    assert "didn't catch up" in ended.failure
    assert decide(recorded(slow, move=ended)).record.joining == ()
    assert move_after(later(recorded(CROWDED, move=ended), days=2)) is None


INTERRUPTED = {
    Emergency.DATA_DIFFERS.value: recorded(moving("z1"), hashes=DIFFERS),
    "the spec has changed": settings(moving("z1")),
    "the operator can't read nodes": replace(moving("z1"), nodes=Unknown("forbidden")),
    "the members had to change for another reason": with_record(moving("z1"), joining=()),
}


@pytest.mark.parametrize(("why", "observed"), INTERRUPTED.items(), ids=INTERRUPTED)
def test_an_interrupted_move_ends_and_is_tried_again_the_next_day(why, observed):
    ended = move_after(observed)
    assert ended.failure == why
    assert move_after(recorded(CROWDED, move=ended)) is None
    assert move_after(later(recorded(CROWDED, move=ended), days=1)).finished_at is None


def test_turning_it_off_forgets_a_failure():
    failed = recorded(settings(CROWDED), move=move_after(moving("x1")))
    assert decide(failed).record.maintenance.move is None


def test_rebalancing_never_removes_a_member_before_the_new_one_votes():
    assert select_members(cluster_state(crashing(moving("z1"), B))) is None


@pytest.mark.parametrize("member", [A, B, C])
def test_the_named_member_leaves_after_the_new_one_votes_and_the_hashes_are_compared(member):
    first = decide(requested(CALM, member)).record
    assert (len(first.joining), first.removing) == (1, None)
    four = changed(maintained(4), replicas=3, maintenance=ON)
    for observed in (requested(four, member), recorded(four, move=Move(member, D, NOW, "layout"))):
        record = decide(observed).record
        assert (record.removing.member, record.removing.cause) == (member, RemovalCause.SCALE_DOWN)
        assert (record.joining, record.maintenance.hashes.compared) == ((), ())


def test_a_requested_member_that_crashes_is_removed_first():
    record = select_members(cluster_state(crashing(requested(CALM, B), B))).record
    assert (record.removing.member, len(record.joining)) == (B, 1)


def test_a_request_for_a_former_member_does_nothing():
    assert decide(requested(CALM, D)).action == "Stable"


def test_a_request_says_that_it_waits_for_an_emergency():
    blocked = decide(recorded(requested(CALM, B), hashes=DIFFERS)).blocked
    assert (f"replace {B}", "OnHold") in [(each.action, each.reason) for each in blocked]
