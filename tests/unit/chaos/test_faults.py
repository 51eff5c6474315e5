"""The random order of faults, and when each of them is possible."""

from collections import Counter
from itertools import islice

import pytest
from hypothesis import given
from hypothesis import strategies as st

from e2e.chaos.cluster_state import ClusterView, MemberPod
from e2e.chaos.faults import (
    NODE_GRACE,
    OF_A_MEMBER,
    OF_A_NODE,
    OF_ADMISSION,
    OF_THE_NETWORK,
    OF_THE_OPERATOR,
    REPLACE_AFTER,
    RESTORES,
    ROUND,
    SECONDS,
    Fault,
    Kind,
    NotPossible,
    Target,
    choose_target,
    random_faults,
)

NODES = ("one", "two", "three")
MEMBERS = ("a", "b", "c")


def fault(kind: Kind, *, pick: float = 0.0, number: int = 1) -> Fault:
    return Fault(number, kind, 1.0, 1.0, pick)


def view(
    *,
    healthy: str = "abc",
    voters: str = "abc",
    asked: int = 3,
    others: int = 0,
    leader: str = "operator-1",
    nodes: dict[str, str] | None = None,
    restarts: dict[str, int] | None = None,
    ending: str = "",
) -> ClusterView:
    """Return a healthy cluster of a, b and c on the nodes one, two and three, with these changes."""
    places = nodes or dict(zip(voters, (*NODES, *NODES), strict=False))
    counts = restarts or {}
    pods = {name: MemberPod(node, counts.get(name, 0), name in ending) for name, node in places.items()}
    return ClusterView(
        at=0.0, asked=asked, pods=pods, voters=frozenset(voters), non_voters=others, healthy=frozenset(healthy),
        holder=f"{leader}_uid", operators={"operator-1": "one", "operator-2": "two"},
    )  # fmt: skip


def busy(kind: Kind, *members: str, node: str = "") -> Target:
    return Target(fault(kind), pod=members[0] if members and not node else "", node=node, members=frozenset(members))


def victim(found: Target | NotPossible) -> str:
    assert isinstance(found, Target), found
    return found.pod or found.node


def test_a_seed_always_gives_the_same_faults_and_another_one_different_faults() -> None:
    first, again, other = (list(islice(random_faults(seed), 50)) for seed in ("x", "x", "y"))
    assert first == again
    assert first != other


def test_each_round_has_a_fixed_number_of_faults_of_every_kind() -> None:
    kinds = [each.kind for each in islice(random_faults("x"), 2 * len(ROUND))]
    assert Counter(kinds[: len(ROUND)]) == Counter(kinds[len(ROUND) :]) == Counter(ROUND)
    assert set(ROUND) == set(Kind)


def test_only_faults_of_the_chosen_kinds_are_returned() -> None:
    assert {each.kind for each in islice(random_faults("x", [Kind.KILL, Kind.SCALE]), 20)} == {Kind.KILL, Kind.SCALE}


def test_each_fault_lasts_as_long_as_its_kind_allows() -> None:
    for each in islice(random_faults("x"), 200):
        least, most = SECONDS.get(each.kind, (0, 0))
        assert least <= each.seconds <= most
        assert 0 <= each.pick < 1
    assert min(SECONDS[Kind.LOSE_NODE]) > NODE_GRACE + REPLACE_AFTER


@pytest.mark.parametrize("kind", Kind)
def test_every_fault_is_possible_in_a_healthy_cluster(kind: Kind) -> None:
    assert isinstance(choose_target(fault(kind), view(), (), NODES), Target)


def test_the_pick_selects_one_of_the_members_in_the_order_of_their_names() -> None:
    picks = [victim(choose_target(fault(Kind.DELETE_POD, pick=pick), view(), (), NODES)) for pick in (0.0, 0.4, 0.99)]
    assert picks == ["a", "b", "c"]


def test_only_a_member_with_the_fewest_restarts_is_killed() -> None:
    observed = view(restarts={"a": 2, "b": 1, "c": 1})
    assert {victim(choose_target(fault(Kind.KILL, pick=pick), observed, (), NODES)) for pick in (0.0, 0.99)} == {
        "b",
        "c",
    }


@pytest.mark.parametrize("kind", sorted(OF_A_MEMBER | OF_ADMISSION))
def test_no_member_gets_a_fault_while_one_of_three_is_unhealthy(kind: Kind) -> None:
    assert isinstance(choose_target(fault(kind), view(healthy="ab"), (), NODES), NotPossible)


@pytest.mark.parametrize("kind", sorted(OF_A_MEMBER | OF_ADMISSION))
def test_a_member_with_a_fault_counts_as_unhealthy_before_it_is_observed_to_fail(kind: Kind) -> None:
    assert isinstance(choose_target(fault(kind), view(), [busy(Kind.KILL, "a")], NODES), NotPossible)


@pytest.mark.parametrize("kind", sorted(OF_A_NODE - {Kind.LOSE_NODE}))
def test_while_a_member_is_down_only_its_own_node_gets_a_fault(kind: Kind) -> None:
    for pick in (0.0, 0.99):
        assert victim(choose_target(fault(kind, pick=pick), view(healthy="ab"), (), NODES)) == "three"
        assert victim(choose_target(fault(kind, pick=pick), view(), [busy(Kind.KILL, "c")], NODES)) == "three"


def test_two_of_five_members_may_have_a_fault_but_not_three() -> None:
    observed, first = view(voters="abcde", healthy="abcde", asked=5), busy(Kind.SCALE)
    second = busy(Kind.KILL, "a")
    assert isinstance(choose_target(fault(Kind.KILL, pick=0.5), observed, [first, second], NODES), Target)
    assert isinstance(
        choose_target(fault(Kind.KILL), observed, [first, second, busy(Kind.DELETE_POD, "b")], NODES), NotPossible
    )


def test_a_node_with_a_majority_of_the_voters_gets_no_fault() -> None:
    observed = view(nodes={"a": "one", "b": "two", "c": "two"})
    for pick in (0.0, 0.99):
        assert victim(choose_target(fault(Kind.POWER_CUT, pick=pick), observed, (), NODES)) == "one"


def test_a_node_without_voters_gets_no_fault() -> None:
    observed = view(nodes={"a": "one", "b": "two", "c": "two"})
    assert victim(choose_target(fault(Kind.FREEZE, pick=0.99), observed, (), NODES)) == "one"


def test_the_control_plane_is_never_off_for_long() -> None:
    found = {victim(choose_target(fault(Kind.LOSE_NODE, pick=pick / 10), view(), (), NODES)) for pick in range(10)}
    assert found == {"two", "three"}


@pytest.mark.parametrize("kind", [Kind.LOSE_VOLUME, Kind.LOSE_NODE, Kind.PARTITION_ALL])
@pytest.mark.parametrize(
    "observed",
    [view(asked=5), view(others=1), view(healthy="ab"), view(nodes={"a": "one", "b": "two"}), view(ending="b")],
    ids=["too few members", "a learner", "an unhealthy member", "a missing Pod", "a Pod that is being deleted"],
)
def test_data_or_the_entire_network_is_lost_only_in_a_healthy_cluster(kind: Kind, observed: ClusterView) -> None:
    assert isinstance(choose_target(fault(kind), observed, (), NODES), NotPossible)


@pytest.mark.parametrize("kind", sorted(set(Kind) - OF_THE_OPERATOR))
def test_data_is_lost_only_while_no_fault_but_one_of_the_operator_is_active(kind: Kind) -> None:
    assert isinstance(choose_target(fault(Kind.LOSE_VOLUME), view(), [busy(kind)], NODES), NotPossible)
    assert isinstance(choose_target(fault(Kind.LOSE_VOLUME), view(), [busy(Kind.KILL_OPERATOR)], NODES), Target)


@pytest.mark.parametrize("kind", sorted(OF_A_NODE | OF_THE_NETWORK | OF_ADMISSION))
@pytest.mark.parametrize("other", sorted(OF_A_NODE | OF_THE_NETWORK | OF_ADMISSION))
def test_only_one_fault_of_nodes_networks_or_admission_is_active_at_a_time(kind: Kind, other: Kind) -> None:
    assert isinstance(choose_target(fault(kind), view(), [busy(other)], NODES), NotPossible)


def test_the_operator_gets_another_fault_only_after_it_has_recovered() -> None:
    assert isinstance(choose_target(fault(Kind.KILL_OPERATOR), view(leader="gone"), (), NODES), NotPossible)
    assert isinstance(choose_target(fault(Kind.KILL_OPERATOR), view(), [busy(Kind.CUT_OPERATOR)], NODES), NotPossible)


@pytest.mark.parametrize("kind", sorted(OF_ADMISSION))
def test_admission_faults_need_an_active_operator_that_can_report_them(kind: Kind) -> None:
    assert isinstance(choose_target(fault(kind), view(leader="gone"), (), NODES), NotPossible)
    assert isinstance(choose_target(fault(kind), view(), [busy(Kind.KILL_OPERATOR)], NODES), NotPossible)


def test_an_operator_on_a_node_that_is_off_gets_no_fault() -> None:
    off = busy(Kind.LOSE_NODE, "a", node="one")
    assert isinstance(choose_target(fault(Kind.KILL_OPERATOR), view(), [off], NODES), NotPossible)
    assert victim(choose_target(fault(Kind.KILL_OPERATOR), view(leader="operator-2"), [off], NODES)) == "operator-2"


def test_the_cluster_is_not_scaled_while_it_is_being_scaled() -> None:
    assert isinstance(choose_target(fault(Kind.SCALE), view(), [busy(Kind.SCALE)], NODES), NotPossible)
    assert isinstance(choose_target(fault(Kind.SCALE), view(), [busy(Kind.KILL, "a")], NODES), Target)


ALONE = {*RESTORES, Kind.FRAGMENT, Kind.FILL_UP, Kind.DAMAGE}
"""These reserve all members, so that no other fault of a member begins."""

SIGHTS = st.builds(
    lambda voters, healthy, nodes: view(
        voters=voters, healthy="".join(healthy), asked=len(voters),
        nodes=dict(zip(voters, nodes, strict=False)), leader="operator-1",
    ),
    st.sampled_from(("abc", "abcd", "abcde")),
    st.sets(st.sampled_from("abcde")),
    st.lists(st.sampled_from(NODES), min_size=5, max_size=5),
)  # fmt: skip


@given(SIGHTS, st.lists(st.sampled_from(list(Kind)), max_size=8), st.floats(0, 1, exclude_max=True))
def test_no_combination_of_faults_affects_the_quorum(observed: ClusterView, kinds: list[Kind], pick: float) -> None:
    exceptions = {Kind.PARTITION_ALL, *ALONE}
    under_way: list[Target] = []
    for kind in kinds:
        found = choose_target(fault(kind, pick=pick), observed, under_way, NODES)
        if isinstance(found, NotPossible):
            continue
        under_way.append(found)
        affected = frozenset[str]().union(*(each.members for each in under_way if each.fault.kind not in exceptions))
        assert not found.members or found.fault.kind in exceptions or observed.has_quorum_without(affected)


@pytest.mark.parametrize("first", sorted(ALONE))
def test_no_member_is_hit_while_all_are_reserved(first):
    reserved = choose_target(fault(first), view(), [], NODES)
    for kind in (Kind.KILL, Kind.DELETE_POD, Kind.LOSE_VOLUME, Kind.POWER_CUT, Kind.ISOLATE, *ALONE):
        assert isinstance(choose_target(fault(kind), view(), [reserved], NODES), NotPossible)


@pytest.mark.parametrize("restore", sorted(RESTORES))
def test_a_restore_begins_alone_and_only_faults_of_the_operator_begin_during_it(restore):
    for kind in Kind:
        assert isinstance(choose_target(fault(restore), view(), [busy(kind)], NODES), NotPossible)
        begins = isinstance(choose_target(fault(kind), view(), [busy(restore, *MEMBERS)], NODES), Target)
        assert begins == (kind in OF_THE_OPERATOR)
