"""A joining member is added to etcd only when its node has etcd's image. If in doubt, its Pod pulls it first."""

from __future__ import annotations

from dataclasses import replace

import pytest

from etcd_operator.observation import Unknown
from etcd_operator.plan.facts.placement import has_image
from etcd_operator.plan.rules.pods import ensure_pods
from etcd_operator.plan.rules.reconfiguration import reconfigure
from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.pod import VERSION_CONTAINER
from tests.builders import (
    MEMBERS,
    Stage,
    a_claim,
    a_joining_pod,
    a_node,
    an_observation,
    having,
    on_nodes,
    with_joining,
    with_record,
    with_spec,
    without,
)
from tests.unit.plan.decide import cluster_state, created_body, steps_of

A, D = MEMBERS[0], MEMBERS[3]
IMAGE = frozenset({"example.com/etcd:v3.6.18", "example.com/etcd@sha256:0d7c"})
HAVE_IMAGE = {f"node_{turn}": a_node(f"node-{turn}", images=IMAGE) for turn in (1, 2, 3, 4)}
STABLE = with_spec(an_observation(Stage.STABLE), replicas=5)
NO_CLAIM = on_nodes(without(with_joining(STABLE, D, ready=False), Kind.CLAIM, D), **HAVE_IMAGE)
WITH_CLAIM = on_nodes(with_joining(STABLE, D, ready=False), **HAVE_IMAGE)


def is_added(*, pulled: bool, images: frozenset[str] = IMAGE) -> bool:
    """Return whether D is added to etcd when its start check runs on a node with these images."""
    nodes = {**HAVE_IMAGE, "node_4": a_node("node-4", images=images)}
    observed = with_joining(STABLE, D)
    observed = on_nodes(having(observed, a_joining_pod(D, peers=(A,), pulls_image_first=pulled)), **nodes)
    plan = reconfigure(cluster_state(observed))
    added = plan is not None and steps_of(plan) == {f"add {D}"}
    deleted = ensure_pods(cluster_state(observed))
    assert (deleted is None) is added
    if deleted is not None:
        assert steps_of(deleted) == {f"delete Pod {D}"}
        assert deleted.message == f"the node of {D} may not have etcd's image: its next Pod pulls it first"
    return added


KNOWN = {
    "on the node of its volume": WITH_CLAIM,
    "on all nodes, while the member has none": NO_CLAIM,
}


@pytest.mark.parametrize("observed", KNOWN.values(), ids=KNOWN)
def test_etcds_image_is_known_to_be_present(observed: object) -> None:
    assert isinstance(observed, type(WITH_CLAIM))
    assert has_image(cluster_state(observed), D)


UNKNOWN = {
    "its node doesn't report the image": replace(WITH_CLAIM, nodes={**WITH_CLAIM.nodes, "node-4": a_node("node-4")}),  # type: ignore[dict-item]
    "its node is unknown": replace(WITH_CLAIM, nodes={"node-1": a_node(images=IMAGE)}),
    "not all nodes report the image": replace(NO_CLAIM, nodes={**NO_CLAIM.nodes, "node-3": a_node("node-3")}),  # type: ignore[dict-item]
    "nodes can't be read": replace(WITH_CLAIM, nodes=Unknown("nodes is forbidden")),
    "no node is known": replace(NO_CLAIM, nodes={}),
    "its volume isn't tied to a node": having(WITH_CLAIM, a_claim(D)),
    "the pull policy is Always": with_spec(WITH_CLAIM, image={"pullPolicy": "Always"}),
    "another version is to run": with_record(WITH_CLAIM, target_version="3.6.15"),
}


@pytest.mark.parametrize("observed", UNKNOWN.values(), ids=UNKNOWN)
def test_etcds_image_may_be_missing(observed: object) -> None:
    assert isinstance(observed, type(WITH_CLAIM))
    assert not has_image(cluster_state(observed), D)


@pytest.mark.parametrize("there", [True, False])
def test_a_joining_members_pod_pulls_the_image_first_only_if_it_may_be_missing(*, there: bool) -> None:
    nodes = WITH_CLAIM.nodes if there else {**NO_CLAIM.nodes, "node-4": a_node("node-4")}  # type: ignore[dict-item]
    plan = ensure_pods(cluster_state(replace(WITH_CLAIM, nodes=nodes)))
    assert plan is not None
    names = {container["name"] for container in created_body(plan, "Pod", D)["spec"]["initContainers"]}
    assert (VERSION_CONTAINER in names) is not there


def test_a_joining_member_is_added_only_if_its_node_has_the_image() -> None:
    assert is_added(pulled=True, images=frozenset())
    assert is_added(pulled=False)
    assert not is_added(pulled=False, images=frozenset())
