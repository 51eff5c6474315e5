"""What proves that a member is lost for good, and what doesn't."""

from __future__ import annotations

from dataclasses import replace
from datetime import timedelta
from typing import TYPE_CHECKING

import pytest

from etcd_operator.observation import Cause, Problem, Unknown
from etcd_operator.plan.facts.loss import loss, node_is_back
from etcd_operator.record import RemovalCause
from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.names import initial_cluster
from tests.builders import (
    IDENTITY,
    MEMBERS,
    NOW,
    Stage,
    a_claim,
    a_member,
    a_node,
    a_pod,
    a_spec,
    an_observation,
    having,
    listing,
    not_responding,
    not_serving_clients,
    on_nodes,
    reporting,
    with_data,
    with_joining,
    with_record,
    with_spec,
    without,
    without_pod_of,
)
from tests.unit.plan.decide import cluster_state

if TYPE_CHECKING:
    from collections.abc import Callable
    from datetime import datetime

    from etcd_operator.observation import Node, Observation
    from etcd_operator.plan.facts.loss import Loss

STABLE = an_observation(Stage.STABLE)
A, B, C, D = MEMBERS[:4]
DOWN = on_nodes(not_responding(STABLE, C))
"""C doesn't respond, and the reason is unknown."""

BOOTSTRAP_ENABLED = initial_cluster(IDENTITY, MEMBERS[:3], a_spec().tls).encode()


def loss_of(observed: Observation, member: str = C) -> Loss | None:
    """Return why `member` is lost; None if it isn't."""
    return loss(cluster_state(observed), member)


def with_pod_problem(
    observed: Observation, cause: Cause, message: str = "said so", *, running: bool = False
) -> Observation:
    """Return `observed` with this problem of C's Pod."""
    problem = Problem(cause, message)
    return having(observed, replace(a_pod(C, running=running, problem=problem), node=observed.pods[C].node))


def lost_node(since: datetime | None, *, exists: bool = True) -> Node:
    """Return C's node: not ready since `since`, or deleted if it doesn't exist."""
    return a_node("node-3", exists=exists, ready=False, since=since)


def after_force_deletion(node: Node) -> Observation:
    """Return a cluster in which C's Pod on `node` was force-deleted. Other nodes can use its volume."""
    return without_pod_of(having(DOWN, a_claim(C), node), C)


DATA_LOST: dict[str, tuple[Observation, str]] = {
    "its claim is gone": (without(DOWN, Kind.CLAIM, C), f"the claim of {C} is gone, so its data is lost"),
    "its claim and its Pod are gone": (
        without(without(DOWN, Kind.CLAIM, C), Kind.POD, C),
        f"the claim of {C} is gone, so its data is lost",
    ),
    "the volume of its claim is gone": (
        having(DOWN, a_claim(C, lost=True)),
        f"Kubernetes reports that the volume of claim {C} is gone",
    ),
    "its volume is empty": (with_pod_problem(DOWN, Cause.DATA_LOST, "the volume is empty"), "the volume is empty"),
    "its data is corrupt": (with_pod_problem(DOWN, Cause.DATA_CORRUPTED, "the WAL is torn"), "the WAL is torn"),
    "its volume has the data of another member": (
        reporting(STABLE, C, member_id=0xB0B),
        f"the volume of {C} has the data of member b0b",
    ),
}


@pytest.mark.parametrize(("observed", "words"), DATA_LOST.values(), ids=DATA_LOST)
def test_a_member_without_its_data_is_lost_immediately(observed: Observation, words: str) -> None:
    found = loss_of(observed)
    assert found is not None
    assert (found.cause, found.message) == (RemovalCause.DATA_LOST, words)
    assert found.due(observed.at)


MAY_COME_BACK: dict[str, Observation] = {
    "it responds": STABLE,
    "it doesn't respond": DOWN,
    "it has no Pod": without(DOWN, Kind.POD, C),
    "it was OOM-killed": with_pod_problem(DOWN, Cause.CRASHING, "etcd exited with 137: OOMKilled"),
    "its disk is full": with_pod_problem(DOWN, Cause.CRASHING, "etcd exited with 1: no space left on device"),
    "it crashes": with_pod_problem(DOWN, Cause.CRASHING, running=True),
    "its image can't be pulled": with_pod_problem(DOWN, Cause.IMAGE),
    "it is unschedulable": with_pod_problem(DOWN, Cause.UNSCHEDULABLE),
    "its volume can't be mounted": with_pod_problem(DOWN, Cause.STORAGE),
    "its Secret is missing": with_pod_problem(DOWN, Cause.CONTAINER_CONFIG),
    "it was evicted": with_pod_problem(DOWN, Cause.NODE),
    "it did not start on its volume": with_pod_problem(DOWN, Cause.VOLUME_CHECK_PENDING),
    "its claim waits for a volume": having(DOWN, a_claim(C, problem=Problem(Cause.STORAGE, "no space"))),
    "its claim is being deleted": having(DOWN, a_claim(C, deleting=True)),
    "its node is cordoned": having(DOWN, a_node("node-3", cordoned=True)),
    "its node is unknown": replace(DOWN, nodes={}),
    "nodes can't be read": replace(DOWN, nodes=Unknown("forbidden")),
    "its node is gone, and it runs on another one": replace(
        DOWN,
        nodes={"node-3": lost_node(None, exists=False), "node-9": a_node("node-9")},
        pods={**DOWN.pods, C: a_pod(C, node="node-9")},
    ),
    "neither its Pod nor its volume has a node": replace(
        having(DOWN, a_pod(C, running=False, node=None), a_claim(C)), nodes={}
    ),
}


@pytest.mark.parametrize("observed", MAY_COME_BACK.values(), ids=MAY_COME_BACK)
def test_a_member_that_may_come_back_is_never_lost(observed: Observation) -> None:
    assert loss_of(replace(observed, at=NOW + timedelta(days=3))) is None


RESPONDING: dict[str, Observation] = {
    "its claim is gone": without(STABLE, Kind.CLAIM, C),
    "its Pod reports lost data": with_pod_problem(on_nodes(STABLE), Cause.DATA_LOST),
    "its node is not ready": on_nodes(STABLE, node_3=lost_node(NOW - timedelta(days=1))),
}


@pytest.mark.parametrize("observed", RESPONDING.values(), ids=RESPONDING)
def test_a_member_that_responds_is_not_lost(observed: Observation) -> None:
    assert loss_of(observed) is None
    assert loss_of(not_responding(observed, C)) is not None
    assert loss_of(not_serving_clients(observed, C)) is None


def test_a_reported_member_id_is_ignored_if_etcd_does_not_list_the_member() -> None:
    assert loss_of(listing(reporting(STABLE, C, member_id=0xB0B), a_member(A), a_member(B))) is None


def test_a_member_that_does_not_report_its_id_is_not_taken_for_another() -> None:
    assert loss_of(DOWN) is None


@pytest.mark.parametrize("stage", [Stage.OBJECTS_CREATED, Stage.STARTED])
def test_no_member_has_data_to_lose_before_bootstrap(stage: Stage) -> None:
    assert loss_of(without(an_observation(stage), Kind.CLAIM, C)) is None


def test_an_initial_member_that_never_started_has_no_data_to_lose() -> None:
    late = listing(DOWN, a_member(A), a_member(B), a_member(C, started=False))
    late = having(late, with_data(late.secrets[C], {"initial-cluster": BOOTSTRAP_ENABLED}))
    assert loss_of(without(late, Kind.CLAIM, C)) is None
    assert loss_of(with_pod_problem(late, Cause.DATA_LOST)) is None


def test_a_joining_member_that_etcd_does_not_list_has_no_data_to_lose() -> None:
    assert loss_of(without(with_joining(STABLE, D), Kind.CLAIM, D), D) is None


def test_a_joining_member_that_has_started_can_lose_its_data() -> None:
    observed = listing(with_joining(STABLE, D), *(a_member(name) for name in (A, B, C)), a_member(D, learner=True))
    assert loss_of(without(observed, Kind.CLAIM, D), D) is not None


REPLACE_AFTER = timedelta(minutes=5)


def test_a_member_on_a_lost_node_may_be_replaced_after_the_requested_time() -> None:
    since = NOW - timedelta(minutes=2)
    found = loss_of(on_nodes(DOWN, node_3=lost_node(since)))
    assert found is not None
    assert (found.cause, found.replaceable) == (RemovalCause.NODE_LOST, since + REPLACE_AFTER)
    assert found.message == "node node-3 has not been ready since 2026-11-22 11:58:00 UTC"
    assert not found.due(since + REPLACE_AFTER - timedelta(seconds=1))
    assert found.due(since + REPLACE_AFTER)


def test_replace_after_sets_how_long_a_node_may_be_lost() -> None:
    observed = with_spec(on_nodes(DOWN, node_3=lost_node(NOW)), recovery={"replaceAfter": "1h30m"})
    found = loss_of(observed)
    assert found is not None
    assert found.replaceable == NOW + timedelta(minutes=90)


def test_the_time_starts_again_with_each_outage_of_a_node() -> None:
    first = loss_of(on_nodes(DOWN, node_3=lost_node(NOW - timedelta(minutes=4))))
    assert loss_of(DOWN) is None
    second = loss_of(on_nodes(DOWN, node_3=lost_node(NOW - timedelta(minutes=1))))
    assert first is not None
    assert second is not None
    assert second.replaceable - first.replaceable == timedelta(minutes=3)


def test_a_member_is_not_lost_if_the_start_of_the_node_outage_is_unknown() -> None:
    observed = having(DOWN, replace(lost_node(NOW), since=None))
    assert loss_of(observed) is None


def test_the_outage_of_a_deleted_node_starts_when_the_pod_becomes_unschedulable() -> None:
    found = loss_of(unschedulable(NOW - timedelta(minutes=1), lost_node(None, exists=False)))
    assert found is not None
    assert found.message == "node node-3 has been gone since 2026-11-22 11:59:00 UTC"
    assert found.replaceable == NOW + timedelta(minutes=4)


@pytest.mark.parametrize("pod", [True, False])
def test_a_member_on_a_deleted_node_is_not_lost_before_its_pod_is_unschedulable(*, pod: bool) -> None:
    observed = on_nodes(DOWN, node_3=lost_node(None, exists=False))
    assert loss_of(observed if pod else without(observed, Kind.POD, C)) is None


def unschedulable(since: datetime | None, node: Node) -> Observation:
    """Return a cluster whose member C is unschedulable since `since`. Its volume belongs to `node`."""
    pod = replace(a_pod(C, running=False, node=None), pending_since=since)
    return having(on_nodes(DOWN, node_3=node), pod, a_claim(C, node="node-3"))


@pytest.mark.parametrize(("node", "pod"), [(3, 1), (1, 3)])
def test_the_outage_starts_when_the_pod_is_unschedulable_and_its_volumes_node_lost(node: int, pod: int) -> None:
    found = loss_of(unschedulable(NOW - timedelta(minutes=pod), lost_node(NOW - timedelta(minutes=node))))
    assert found is not None
    assert found.cause is RemovalCause.NODE_LOST
    assert found.replaceable == NOW + timedelta(minutes=4)


def test_an_unschedulable_member_is_not_lost_while_its_volumes_node_is_ready() -> None:
    assert loss_of(unschedulable(NOW - timedelta(days=1), a_node("node-3"))) is None


def test_a_member_is_not_lost_before_the_scheduler_has_tried_its_pod() -> None:
    assert loss_of(unschedulable(None, lost_node(NOW - timedelta(days=1)))) is None


def test_a_member_without_a_pod_is_not_lost_because_of_its_volumes_node() -> None:
    assert loss_of(without(on_nodes(DOWN, node_3=lost_node(NOW - timedelta(days=1))), Kind.POD, C)) is None


def test_a_force_deleted_pod_does_not_delay_the_replacement_of_its_member() -> None:
    since = NOW - timedelta(minutes=2)
    found = loss_of(after_force_deletion(lost_node(since)))
    assert found is not None
    assert (found.cause, found.replaceable) == (RemovalCause.NODE_LOST, since + REPLACE_AFTER)


@pytest.mark.parametrize(
    "observed",
    [
        lambda: after_force_deletion(lost_node(None, exists=False)),
        lambda: after_force_deletion(a_node("node-3")),
        lambda: replace(after_force_deletion(lost_node(NOW)), nodes={}),
        lambda: replace(after_force_deletion(lost_node(NOW)), nodes=Unknown("forbidden")),
    ],
    ids=["deleted", "ready", "unknown", "nodes can't be read"],
)
def test_a_member_with_a_force_deleted_pod_is_lost_only_if_its_node_is_not_ready(
    observed: Callable[[], Observation],
) -> None:
    assert loss_of(replace(observed(), at=NOW + timedelta(days=3))) is None


@pytest.mark.parametrize(
    ("observed", "back"),
    [
        (DOWN, True),
        (on_nodes(DOWN, node_3=lost_node(NOW)), False),
        (replace(DOWN, nodes={}), False),
        (replace(DOWN, nodes=Unknown("forbidden")), False),
        (without(DOWN, Kind.POD, C), True),
        (without(on_nodes(DOWN, node_3=lost_node(NOW)), Kind.POD, C), False),
        (without(without(DOWN, Kind.POD, C), Kind.CLAIM, C), False),
    ],
    ids=["ready", "not ready", "unknown", "nodes can't be read", "claim: ready", "claim: not ready", "no Pod or claim"],
)
def test_a_members_node_is_back_only_if_it_is_known_to_be_ready(observed: Observation, *, back: bool) -> None:
    assert node_is_back(cluster_state(observed), C) is back


def test_lost_data_is_reported_before_a_lost_node() -> None:
    found = loss_of(without(on_nodes(DOWN, node_3=lost_node(NOW)), Kind.CLAIM, C))
    assert found is not None
    assert found.cause is RemovalCause.DATA_LOST


def test_a_joining_member_on_a_lost_node_is_lost() -> None:
    observed = on_nodes(with_joining(STABLE, D), node_4=a_node("node-4", ready=False, since=NOW))
    found = loss_of(with_record(observed, joining=(D,)), D)
    assert found is not None
    assert found.cause is RemovalCause.NODE_LOST


def test_a_member_with_corrupt_data_that_never_served_is_lost_only_after_bootstrap() -> None:
    damaged = a_pod(C, running=False, problem=Problem(Cause.DATA_CORRUPTED, "the WAL is torn"))
    late = listing(
        not_responding(an_observation(Stage.BOOTSTRAPPED), C),
        *(a_member(name) for name in (A, B)),
        a_member(C, started=False),
    )
    assert loss_of(having(late, damaged)) is not None
    assert loss_of(having(not_responding(an_observation(Stage.STARTED)), damaged)) is None
