"""Which member is removed first, and which voter becomes the leader."""

from __future__ import annotations

from dataclasses import replace
from itertools import permutations
from typing import TYPE_CHECKING

import pytest

from etcd_operator.observation import Unknown
from etcd_operator.plan.facts.placement import (
    can_remove,
    leadership_target,
    leaving_members,
    on_cordoned_node,
    removal_candidate,
)
from etcd_operator.plan.state import read_membership
from etcd_operator.record import Removal, RemovalCause
from etcd_operator.resources.kinds import Kind
from tests.builders import (
    MEMBERS,
    Stage,
    a_claim,
    a_member,
    a_node,
    a_pod,
    an_observation,
    having,
    led_by,
    listing,
    losing,
    not_responding,
    not_serving_clients,
    on_nodes,
    reporting,
    with_record,
    with_spec,
    without,
)
from tests.unit.plan.decide import cluster_state

if TYPE_CHECKING:
    from etcd_operator.observation import Observation
    from etcd_operator.plan.state import Membership

A, B, C, D, E = MEMBERS[:5]
FIVE = an_observation(Stage.STABLE, members=5)
APART = on_nodes(FIVE)


def read(observed: Observation) -> Membership:
    """Return the membership, which must be known."""
    found = read_membership(cluster_state(observed))
    assert found is not None
    return found


def first_removed(observed: Observation) -> str | None:
    """Return the member that is removed first, if there is one."""
    return removal_candidate(cluster_state(observed), read(observed))


def new_leader(observed: Observation) -> str | None:
    """Return the voter to which leadership is transferred, if there is one."""
    return leadership_target(cluster_state(observed), read(observed))


def placed(*places: tuple[str, str]) -> Observation:
    """Return five members on these nodes in these zones, in the order of their names; the first one leads."""
    observed = FIVE
    for name, (node, _) in zip(MEMBERS, places, strict=False):
        observed = replace(observed, pods={**observed.pods, name: replace(observed.pods[name], node=node)})
    return replace(observed, nodes={node: a_node(node, zone=zone) for node, zone in places})


SPREAD: dict[str, tuple[Observation, str]] = {
    "each has its own node, and no zone is known": (APART, B),
    "two share a zone": (placed(("1", "x"), ("2", "y"), ("3", "z"), ("4", "v"), ("5", "z")), C),
    "three share a zone, and two in another zone share a node": (
        placed(("1", "x"), ("1", "x"), ("3", "z"), ("4", "z"), ("5", "z")),
        C,
    ),
    "two share a node": (placed(("1", "x"), ("2", "x"), ("3", "x"), ("4", "x"), ("4", "x")), D),
    "the leader shares a node with another": (placed(("1", "x"), ("2", "x"), ("1", "x"), ("4", "x"), ("5", "x")), C),
    "the leader's zone has the most members": (placed(("1", "x"), ("2", "y"), ("3", "z"), ("4", "x"), ("5", "v")), D),
    "all are on one node": (FIVE, B),
}


@pytest.mark.parametrize(("observed", "first"), SPREAD.values(), ids=SPREAD)
def test_removals_keep_members_spread_over_zones_and_nodes(observed: Observation, first: str) -> None:
    assert first_removed(observed) == first


def test_an_unhealthy_member_is_removed_before_a_healthy_one() -> None:
    crowded = placed(("1", "x"), ("1", "x"), ("1", "x"), ("4", "y"), ("5", "z"))
    assert first_removed(not_responding(crowded, E)) == E


def test_a_lost_member_is_removed_before_one_that_only_does_not_respond() -> None:
    assert first_removed(losing(not_responding(APART, B), E)) == E


def test_of_two_members_on_one_node_the_follower_is_removed() -> None:
    crowded = placed(("1", "x"), ("1", "x"), ("3", "y"), ("4", "z"), ("5", "v"))
    assert first_removed(crowded) == B
    assert first_removed(led_by(crowded, B)) == A


def test_the_choice_does_not_depend_on_the_order_of_the_members() -> None:
    chosen = {first_removed(with_record(APART, voters=order)) for order in permutations(MEMBERS[:5])}
    assert chosen == {B}


def test_only_a_voter_is_chosen_for_removal() -> None:
    observed = listing(APART, *(a_member(name) for name in (A, C, D, E)))
    assert first_removed(observed) == C


def test_no_member_is_chosen_if_no_recorded_member_votes() -> None:
    assert first_removed(listing(with_record(APART, joining=(MEMBERS[5],)), a_member(MEMBERS[5]))) is None


def test_a_member_without_a_pod_does_not_count_as_sharing_a_zone_or_node() -> None:
    crowded = placed(("1", "x"), ("2", "y"), ("3", "z"), ("3", "z"), ("5", "v"))
    assert first_removed(crowded) == C
    assert first_removed(without(crowded, Kind.POD, D)) == B


@pytest.mark.parametrize(
    ("down", "healthy", "dead"),
    [(0, True, True), (1, True, True), (2, False, True)],
    ids=["all healthy", "four healthy", "three healthy"],
)
def test_a_member_can_be_removed_only_if_a_quorum_of_healthy_voters_remains(
    down: int, *, healthy: bool, dead: bool
) -> None:
    found = read(not_responding(FIVE, *MEMBERS[3 : 3 + down]) if down else FIVE)
    assert can_remove(found, A) is healthy
    if down:
        assert can_remove(found, D) is dead


def test_a_member_whose_pod_is_stopping_does_not_count_as_remaining() -> None:
    drained = having(FIVE, a_pod(D, deleting=True), a_pod(E, deleting=True))
    assert not can_remove(read(drained), A)
    assert can_remove(read(drained), D)
    assert can_remove(read(having(FIVE, a_pod(E, deleting=True))), A)


def test_with_one_of_three_members_down_only_that_one_can_be_removed() -> None:
    found = read(not_responding(an_observation(Stage.STABLE), C))
    assert not can_remove(found, A)
    assert can_remove(found, C)


def test_leadership_goes_to_the_voter_with_the_highest_applied_index() -> None:
    observed = reporting(reporting(APART, A, raft_applied_index=100), C, raft_applied_index=99)
    for name in (B, D, E):
        observed = reporting(observed, name, raft_applied_index=95)
    assert new_leader(observed) == C


@pytest.mark.parametrize(
    "make_unsuitable",
    [
        lambda observed: not_responding(observed, B),
        lambda observed: reporting(observed, B, raft_applied_index=80),
        lambda observed: reporting(observed, B, is_learner=True),
        lambda observed: with_record(observed, removing=Removal(B, RemovalCause.SCALE_DOWN, "one too many")),
        lambda observed: replace(observed, nodes={**observed.nodes, "node-2": a_node("node-2", cordoned=True)}),
        lambda observed: having(observed, a_pod(B, deleting=True)),
        lambda observed: reporting(observed, B, member_id=0xB0B),
    ],
    ids=[
        "doesn't respond",
        "is behind",
        "doesn't know yet that it is a voter",
        "is being removed",
        "is on a cordoned node",
        "is stopping",
        "has another member's ID",
    ],
)
def test_leadership_goes_to_another_voter_if_the_first_one_is_unsuitable(make_unsuitable: object) -> None:
    observed = on_nodes(an_observation(Stage.STABLE))
    for name in (A, B):
        observed = reporting(observed, name, raft_applied_index=100)
    observed = reporting(observed, C, raft_applied_index=91)
    assert new_leader(observed) == B
    assert callable(make_unsuitable)
    assert new_leader(make_unsuitable(observed)) == C


def test_leadership_goes_to_a_cordoned_node_if_all_are_cordoned() -> None:
    all_cordoned = {f"node_{turn}": a_node(f"node-{turn}", cordoned=True) for turn in range(1, 6)}
    assert new_leader(on_nodes(FIVE, **all_cordoned)) is not None


def test_leadership_stays_if_no_other_voter_can_take_it() -> None:
    assert new_leader(not_responding(APART, B, C, D, E)) is None
    assert new_leader(an_observation(Stage.STABLE, members=1)) is None


def test_leadership_does_not_go_to_a_voter_that_does_not_serve_clients_yet() -> None:
    assert new_leader(not_serving_clients(not_responding(APART, C, D, E), B)) is None


def test_a_member_with_an_outdated_volume_is_removed_before_others() -> None:
    change = {"storage": {"size": "16Gi", "resize": "Replace"}}
    observed = replace(with_spec(FIVE, **change), classes={"standard": False})
    assert first_removed(having(observed, *(a_claim(name, size="16Gi") for name in (A, B, C, E)))) == D
    assert (
        first_removed(not_responding(having(observed, *(a_claim(name, size="16Gi") for name in (A, B, C, E))), B)) == B
    )


def test_members_with_outdated_volumes_are_removed_leader_last_and_do_not_become_leader() -> None:
    change = {"storage": {"size": "16Gi", "resize": "Replace"}}
    observed = replace(with_spec(FIVE, **change), classes={"standard": False})
    some = having(observed, *(a_claim(name, size="16Gi") for name in (C, E)))
    assert first_removed(led_by(some, A)) == B
    assert first_removed(placed_with_leader(some, A)) == B
    assert new_leader(reporting(led_by(some, A), B, raft_applied_index=10)) in {C, E}


def placed_with_leader(observed: Observation, leader: str) -> Observation:
    """Return `observed` with `leader` in the zone that has the most members."""
    zones = {A: "crowded", B: "lonely", C: "crowded", D: "other", E: "crowded"}
    nodes = {f"node-{name}": a_node(f"node-{name}", zone=zone) for name, zone in zones.items()}
    pods = [replace(observed.pods[name], node=f"node-{name}") for name in zones]
    return led_by(replace(having(observed, *pods), nodes=nodes), leader)


def test_leadership_is_not_transferred_to_the_leader_itself() -> None:
    assert new_leader(reporting(APART, A, raft_applied_index=10)) not in {None, A}


@pytest.mark.parametrize(
    ("observed", "cordoned"),
    [
        (on_nodes(FIVE, node_1=a_node("node-1", cordoned=True)), True),
        (on_nodes(FIVE, node_2=a_node("node-2", cordoned=True)), False),
        (replace(on_nodes(FIVE, node_1=a_node("node-1", cordoned=True)), nodes=Unknown("forbidden")), False),
        (replace(APART, nodes={}), False),
        (without(on_nodes(FIVE, node_1=a_node("node-1", cordoned=True)), Kind.POD, A), False),
    ],
    ids=["its node", "another node", "nodes can't be read", "its node is unknown", "it has no Pod"],
)
def test_a_member_is_on_a_cordoned_node_only_if_its_own_node_is_known_to_be_cordoned(
    observed: Observation, *, cordoned: bool
) -> None:
    assert on_cordoned_node(cluster_state(observed), A) is cordoned


def test_a_member_whose_claim_is_being_deleted_is_removed_before_all_but_lost_ones() -> None:
    observed = having(led_by(APART, C), a_claim(C, deleting=True))
    assert first_removed(observed) == C
    assert first_removed(not_responding(observed, D)) == C
    assert first_removed(losing(observed, D)) == D


def test_members_that_are_removed_or_replaced_for_their_volume_are_leaving() -> None:
    assert leaving_members(cluster_state(FIVE)) == ()
    removing = with_record(FIVE, removing=Removal(C, RemovalCause.DATA_LOST, "chosen"))
    assert leaving_members(cluster_state(removing)) == (C,)
    moving = with_spec(FIVE, replicas=5, storage={"storageClassName": "fast", "resize": "Replace"})
    moved = having(moving, a_claim(B, class_name="fast"))
    assert leaving_members(cluster_state(moved)) == (A, C, D, E)
