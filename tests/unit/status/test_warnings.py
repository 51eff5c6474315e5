"""Warnings about clusters that are running."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Any

import pytest

from etcd_operator.observation import Unknown
from etcd_operator.status.warnings import warnings
from tests.builders import MEMBERS, Stage, a_node, an_observation, reporting, with_record, with_spec

if TYPE_CHECKING:
    from etcd_operator.observation import Node, Observation

TAINTED = {"key": "dedicated", "value": "databases", "effect": "NoSchedule"}


def placed(places: str, *others: Node) -> Observation:
    """Return a cluster in one zone, with members on these nodes of one letter each, and `others` as further nodes."""
    observed = an_observation(Stage.STABLE, members=len(places))
    pods = {
        name: replace(observed.pods[name], node=f"node-{place}") for name, place in zip(MEMBERS, places, strict=False)
    }
    nodes = {f"node-{place}": a_node(f"node-{place}", zone="z") for place in places}
    return replace(observed, pods=pods, nodes=nodes, other_nodes=others)


def free(name: str, **changes: Any) -> Node:
    """Return a further node, on which members can run unless `changes` say otherwise."""
    return replace(a_node(name, zone="z"), **changes)


ONE_FREE, TWO_FREE = (free("node-x"),), (free("node-x"), free("node-y"))


@pytest.mark.parametrize(
    ("places", "others", "warned"),
    [
        ("abc", ONE_FREE, False),
        ("a", TWO_FREE, False),
        ("aab", ONE_FREE, True),
        ("aab", (), False),
        ("aaa", ONE_FREE, False),
        ("aaa", TWO_FREE, True),
        ("aabbc", ONE_FREE, False),
        ("aaabc", (), True),
        ("aab", (free("node-x", cordoned=True),), False),
        ("aab", (free("node-x", ready=False),), False),
        ("aab", (free("node-x", taints=(TAINTED,)),), False),
        ("aab", (free("node-x", taints=({**TAINTED, "effect": "PreferNoSchedule"},)),), True),
    ],
)
def test_voters_that_share_a_node_are_reported_if_they_could_be_spread(
    places: str, others: tuple[Node, ...], *, warned: bool
) -> None:
    assert [warning.reason for warning in warnings(placed(places, *others))] == ["UnevenSpread"] * warned


def test_the_warning_says_where_how_many_and_what_to_do() -> None:
    (warning,) = warnings(placed("aab", *ONE_FREE))
    assert warning.message == (
        "2 of 3 voters run on node node-a. If it fails, the cluster loses quorum. Members can be spread over 3 nodes. "
        f"Set maintenance.rebalance to true, or move a member with kubectl etcd replace orders {MEMBERS[1]} -n shop"
    )


def test_voters_that_share_a_zone_are_reported_if_there_are_enough_zones() -> None:
    observed = placed("abc", free("node-x", zone="other"))
    assert warnings(observed) == ()
    (warning,) = warnings(replace(observed, other_nodes=(*observed.other_nodes, free("node-y", zone="third"))))
    assert warning.message.startswith("3 of 3 voters run in zone z")


@pytest.mark.parametrize(
    ("toleration", "tolerated"),
    [
        ({"operator": "Exists"}, True),
        ({"key": "dedicated", "operator": "Exists"}, True),
        ({"key": "dedicated", "operator": "Exists", "effect": "NoExecute"}, False),
        ({"key": "dedicated", "value": "databases", "effect": "NoSchedule"}, True),
        ({"key": "dedicated", "value": "web"}, False),
        ({"key": "gpu", "operator": "Exists"}, False),
    ],
)
def test_a_tainted_node_counts_if_the_spec_tolerates_the_taint(toleration: dict[str, str], *, tolerated: bool) -> None:
    observed = with_spec(placed("aab", free("node-x", taints=(TAINTED,))), pod={"tolerations": [toleration]})
    assert bool(warnings(observed)) is tolerated


def test_a_node_counts_if_the_node_selector_selects_it() -> None:
    observed = placed("aab", free("node-x", labels={"disk": "fast"}))
    nodes = {name: replace(node, labels={"disk": "fast"}) for name, node in observed.nodes.items()}  # type: ignore[union-attr]
    observed = replace(observed, nodes=nodes)
    assert warnings(with_spec(observed, pod={"nodeSelector": {"disk": "fast"}}))
    assert not warnings(with_spec(observed, pod={"nodeSelector": {"disk": "slow"}}))


def test_nothing_is_reported_if_the_user_decides_or_the_nodes_are_unknown() -> None:
    observed = placed("aab", *ONE_FREE)
    assert not warnings(with_spec(observed, pod={"affinity": {}}))
    assert not warnings(with_spec(observed, pod={"topologySpreadConstraints": []}))
    assert not warnings(replace(observed, nodes=Unknown("nodes is forbidden")))
    assert not warnings(replace(observed, pods={}))
    assert not warnings(with_record(observed, voters=()))


def defects(observed):
    return [each.message for each in warnings(observed) if each.reason == "KnownDefect"]


@pytest.mark.parametrize(
    ("version", "words"),
    [
        ("3.5.35", "right after a defragmentation may lose writes, fixed in 3.5.37. Set version to 3.5.37"),
        ("3.6.17", "right after a defragmentation may lose writes, fixed in 3.6.18. Set version to 3.6.18"),
        ("3.7.4", "right after a defragmentation may lose writes, fixed in 3.7.5. Set version to 3.7.5"),
        ("3.6.8", "may return old data, fixed in 3.6.9. Set version to 3.6.18"),
    ],
)
def test_a_defect_of_any_member_is_reported_with_the_version_to_set(version, words):
    (message,) = defects(reporting(an_observation(Stage.STABLE), MEMBERS[1], version=version))
    assert message.startswith(f"with etcd {version} ")
    assert message.endswith(words)


@pytest.mark.parametrize("version", ["3.5.37", "3.6.18", "3.6.100", "3.7.5", "3.8.0-alpha.0"])
def test_fixed_and_untested_releases_have_no_known_defect(version):
    assert defects(reporting(an_observation(Stage.STABLE), MEMBERS[1], version=version)) == []


def test_a_defect_is_still_reported_while_no_member_answers():
    observed = with_record(an_observation(Stage.STABLE), target_version="3.6.16")
    assert defects(replace(observed, etcd=replace(observed.etcd, views={})))
