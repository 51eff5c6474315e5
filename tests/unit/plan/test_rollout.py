"""Changed settings reach one member at a time, the leader last, and no other member if one fails with them."""

from __future__ import annotations

from dataclasses import replace
from datetime import datetime, timedelta
from typing import TYPE_CHECKING

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from etcd_operator.api.conditions import BlockReason
from etcd_operator.etcd.quorum import quorum
from etcd_operator.observation import Cause, Problem, Unknown
from etcd_operator.plan.facts.rollout import INJECTED_READY_WITHIN, MAX_TIME_WITHOUT_TRAFFIC, can_restart_now
from etcd_operator.plan.graceful_stop import LONG_TRAFFIC_STOP_DELAY
from etcd_operator.plan.model import Blocker, Delete, MoveLeader, Patch
from etcd_operator.plan.planner import enable_traffic
from etcd_operator.plan.state import REQUEUE_SOON
from etcd_operator.record import Removal, RemovalCause
from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.settings import APPLIED_SETTINGS, applied_settings
from tests.builders import (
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
    led_by,
    listing,
    losing,
    not_responding,
    on_nodes,
    reporting,
    with_joining,
    with_learner,
    with_record,
    with_spec,
    without,
)
from tests.unit.plan.decide import cluster_state, decide, restart, steps_of, wait_message

if TYPE_CHECKING:
    from etcd_operator.observation import Observation, Pod
    from etcd_operator.plan.model import Plan

A, B, C, D = MEMBERS[:4]
CHANGE = {"resources": {"requests": {"cpu": "1"}}}
NEW = a_spec(**CHANGE)
STABLE = led_by(an_observation(Stage.STABLE), C)
CHANGED = with_spec(STABLE, **CHANGE)


def as_specified(observed: Observation, *members: str) -> Observation:
    """Return `observed` after the Pods of `members` were recreated with the new settings and serve."""
    return having(observed, *(a_pod(member, spec=NEW, voter=True) for member in members))


def without_traffic(member: str, *, ago: timedelta = LONG_TRAFFIC_STOP_DELAY) -> Pod:
    """Return the outdated Pod of `member`, which the Service stopped sending clients to `ago` before."""
    return replace(a_pod(member), traffic_stopped_at=NOW - ago)


def restart_plan(observed: Observation) -> Plan:
    """Return the plan of the rolling restart."""
    plan = restart(cluster_state(observed))
    assert plan is not None
    assert plan.record == observed.cluster.record
    return plan


IMAGES: dict[str, tuple[str, bool, bool]] = {
    "another version": ("gcr.io/etcd-development/etcd:v3.7.5", True, True),
    "another version, set by a webhook at creation": ("registry.local:5000/etcd:hardened", False, False),
    "the same version, from another registry": ("registry.local:5000/etcd:v3.6.18", True, False),
    "the same version, also with a digest": (f"example.com/etcd:v3.6.18@sha256:{'0' * 64}", True, False),
    "a digest": (f"example.com/etcd@sha256:{'0' * 64}", True, False),
    "an image without a tag": ("registry.local:5000/etcd", True, False),
}


@pytest.mark.parametrize(("image", "edited", "outdated"), IMAGES.values(), ids=IMAGES)
def test_a_pod_whose_image_was_changed_to_another_version_is_recreated(
    image: str, *, edited: bool, outdated: bool
) -> None:
    pod = replace(a_pod(A), image=image, edited=edited, traffic_stopped_at=NOW - LONG_TRAFFIC_STOP_DELAY)
    plan = restart(cluster_state(having(STABLE, pod)))
    assert (plan is not None) is outdated
    if plan is not None:
        assert plan.steps == (Delete(Kind.POD, pod.meta, f"{A} restarts: the image of the Pod changed"),)


def test_no_member_restarts_if_all_have_the_current_settings() -> None:
    assert restart(cluster_state(STABLE)) is None
    assert restart(cluster_state(as_specified(CHANGED, A, B, C))) is None


def test_traffic_to_the_first_follower_stops_before_its_restart() -> None:
    (step,) = restart_plan(CHANGED).steps
    assert isinstance(step, Patch)
    assert step.why == f"{A} is about to stop: the Service stops sending it clients"


def test_after_the_traffic_stop_the_pod_is_deleted_and_the_reason_names_the_change() -> None:
    observed = having(CHANGED, without_traffic(A))
    plan = restart_plan(observed)
    assert plan.steps == (Delete(Kind.POD, observed.pods[A].meta, f"{A} restarts: resources changed"),)
    assert (plan.action, plan.requeue_after) == ("RollingRestart", 1.0)


def test_a_member_gets_no_traffic_between_the_traffic_stop_and_its_restart() -> None:
    assert enable_traffic(cluster_state(having(CHANGED, without_traffic(A)))) is None
    back = enable_traffic(cluster_state(having(STABLE, without_traffic(A))))
    assert back is not None
    assert steps_of(back) == {f"patch Pod {A}"}


def test_a_member_without_traffic_restarts_before_others() -> None:
    assert steps_of(restart_plan(having(CHANGED, without_traffic(B)))) == {f"delete Pod {B}"}


def test_a_rolling_restart_waits_for_a_pod_that_is_stopping() -> None:
    assert (
        wait_message(restart_plan(having(CHANGED, a_pod(A, deleting=True))))
        == f"waiting for {A} to stop: resources changed"
    )


def test_a_pod_that_cannot_stop_because_its_node_is_lost_is_reported() -> None:
    pod = replace(a_pod(A, deleting=True), node="node-9")
    message = wait_message(restart_plan(having(CHANGED, pod, a_node("node-9", ready=False, since=NOW))))
    since = f"{NOW:%Y-%m-%d %H:%M:%S} UTC"
    assert message == f"waiting for {A} to stop: resources changed; node node-9 has not been ready since {since}"


RUNNING = replace(a_pod(A, spec=NEW), ready=False)
NOT_BACK: dict[str, Observation] = {
    "it has no Pod": without(not_responding(CHANGED, A), Kind.POD, A),
    "it is starting": having(not_responding(CHANGED, A), RUNNING),
    "it is behind": reporting(as_specified(CHANGED, A), A, raft_applied_index=1),
    "it is being drained": having(CHANGED, a_pod(A, spec=NEW, voter=True, deleting=True)),
}
BACK_IN_ETCD: dict[str, Observation] = {
    "it is not ready": having(CHANGED, replace(a_pod(A, spec=NEW, voter=True), ready=False)),
    "it receives no traffic yet": having(CHANGED, a_pod(A, spec=NEW)),
    "it is not ready and receives no traffic": having(CHANGED, RUNNING),
}


@pytest.mark.parametrize("observed", NOT_BACK.values(), ids=NOT_BACK)
def test_the_next_member_keeps_its_traffic_until_etcd_has_the_previous_one_back(observed: Observation) -> None:
    assert (
        wait_message(restart_plan(observed)) == f"waiting for {A} to be ready before restarting {B}: resources changed"
    )
    enabled = enable_traffic(cluster_state(having(observed, without_traffic(B))))
    assert enabled is not None
    assert f"patch Pod {B}" in steps_of(enabled)


@pytest.mark.parametrize("observed", BACK_IN_ETCD.values(), ids=BACK_IN_ETCD)
def test_traffic_to_the_next_member_stops_early_but_it_restarts_only_when_all_others_serve(
    observed: Observation,
) -> None:
    assert steps_of(restart_plan(observed)) == {f"patch Pod {B}"}
    then = having(observed, without_traffic(B, ago=2 * LONG_TRAFFIC_STOP_DELAY))
    assert wait_message(restart_plan(then)) == f"waiting for {A} to be ready before restarting {B}: resources changed"
    enabled = enable_traffic(cluster_state(then))
    assert enabled is None or f"patch Pod {B}" not in steps_of(enabled)


def test_a_member_that_is_not_ready_gets_traffic_only_after_it_stopped_for_the_next_one() -> None:
    observed = BACK_IN_ETCD["it is not ready and receives no traffic"]
    assert steps_of(restart_plan(observed)) == {f"patch Pod {B}"}
    assert enable_traffic(cluster_state(observed)) is None
    enabled = enable_traffic(cluster_state(having(observed, without_traffic(B))))
    assert enabled is not None
    assert steps_of(enabled) == {f"patch Pod {A}"}


def test_a_member_that_is_ready_gets_traffic_at_once() -> None:
    # It doesn't wait for the next member's traffic to stop: Kubernetes may reject that change indefinitely.
    enabled = enable_traffic(cluster_state(BACK_IN_ETCD["it receives no traffic yet"]))
    assert enabled is not None
    assert steps_of(enabled) == {f"patch Pod {A}"}


def test_a_member_that_waits_too_long_for_its_restart_gets_traffic_again() -> None:
    observed = having(BACK_IN_ETCD["it is not ready"], without_traffic(B, ago=2 * MAX_TIME_WITHOUT_TRAFFIC))
    assert (
        wait_message(restart_plan(observed)) == f"waiting for {A} to be ready before restarting {B}: resources changed"
    )
    enabled = enable_traffic(cluster_state(observed))
    assert enabled is not None
    assert f"patch Pod {B}" in steps_of(enabled)
    again = replace(a_pod(B, voter=True), traffic_stopped_at=NOW - 2 * MAX_TIME_WITHOUT_TRAFFIC)
    assert restart_plan(having(BACK_IN_ETCD["it is not ready"], again)).steps == ()
    assert steps_of(restart_plan(having(as_specified(CHANGED, A), again))) == {f"patch Pod {B}"}


def test_both_members_of_a_cluster_of_two_get_traffic() -> None:
    observed = with_spec(led_by(an_observation(Stage.STABLE, members=2), B), **CHANGE)
    enabled = enable_traffic(cluster_state(having(observed, a_pod(A))))
    assert enabled is not None
    assert steps_of(enabled) == {f"patch Pod {A}"}


def test_traffic_to_a_member_does_not_stop_if_no_other_member_is_ready() -> None:
    none_else = having(
        BACK_IN_ETCD["it is not ready and receives no traffic"], replace(a_pod(C, voter=True), ready=False)
    )
    assert (
        wait_message(restart_plan(none_else))
        == f"waiting for {A}, {C} to be ready before restarting {B}: resources changed"
    )


def test_a_starting_member_is_checked_more_often_than_a_missing_pod() -> None:
    assert restart_plan(NOT_BACK["it is starting"]).requeue_after == REQUEUE_SOON
    assert restart_plan(NOT_BACK["it has no Pod"]).requeue_after > REQUEUE_SOON


def test_a_member_that_does_not_respond_is_not_restarted_without_a_healthy_quorum() -> None:
    numbers = "1 of 3 voters healthy, quorum is 2"
    assert (
        wait_message(restart_plan(not_responding(CHANGED, B, C)))
        == f"{B} can't restart yet (resources changed): {numbers}"
    )


def test_the_next_member_restarts_when_the_previous_one_serves() -> None:
    assert steps_of(restart_plan(having(as_specified(CHANGED, A), without_traffic(B)))) == {f"delete Pod {B}"}


def test_a_member_does_not_restart_before_proxies_have_stopped_its_traffic() -> None:
    observed = having(as_specified(CHANGED, A), without_traffic(B, ago=LONG_TRAFFIC_STOP_DELAY / 4))
    assert wait_message(restart_plan(observed)) == f"waiting until clients stop using {B}"
    assert restart_plan(observed).requeue_after == pytest.approx(0.75 * LONG_TRAFFIC_STOP_DELAY.total_seconds())


def test_the_leader_restarts_last_and_transfers_leadership_before() -> None:
    assert steps_of(restart_plan(as_specified(CHANGED, A, B))) == {f"patch Pod {C}"}
    last = reporting(having(as_specified(CHANGED, A, B), without_traffic(C)), B, raft_applied_index=10)
    plan = restart_plan(last)
    assert plan.steps == (MoveLeader(B, a_member(B).id, f"{C} restarts: {B} takes over leadership from {C}"),)
    assert steps_of(restart_plan(led_by(last, B))) == {f"delete Pod {C}"}


def test_no_member_of_a_cluster_of_two_restarts_and_the_plan_says_why() -> None:
    observed = with_spec(led_by(an_observation(Stage.STABLE, members=2), B), **CHANGE)
    expected = f"{A} can't restart yet (resources changed): 2 of 2 voters healthy, quorum is 2"
    assert wait_message(restart_plan(observed)) == expected


def test_a_single_member_restarts() -> None:
    observed = with_spec(an_observation(Stage.STABLE, members=1), replicas=1, **CHANGE)
    assert steps_of(restart_plan(observed)) == {f"delete Pod {A}"}


def down(observed: Observation, *members: str) -> Observation:
    """Return `observed` with these members down: they don't respond, and their kubelets report them as not ready."""
    return unready(not_responding(observed, *members), *members)


def test_a_member_that_does_not_serve_restarts_first_and_without_waiting() -> None:
    """A bad change could never be reverted if the operator waited for the Pod that the change has broken."""
    assert steps_of(restart_plan(down(CHANGED, B))) == {f"delete Pod {B}"}
    assert steps_of(restart_plan(down(as_specified(CHANGED, A), B))) == {f"delete Pod {B}"}


def test_traffic_to_a_ready_member_stops_first_although_it_does_not_respond() -> None:
    assert steps_of(restart_plan(not_responding(CHANGED, B))) == {f"patch Pod {B}"}
    assert steps_of(restart_plan(having(not_responding(CHANGED, B), without_traffic(B)))) == {f"delete Pod {B}"}


def test_a_member_that_does_not_serve_does_not_wait_for_another_one_that_is_down() -> None:
    five = with_spec(led_by(an_observation(Stage.STABLE, members=5), C), **CHANGE)
    assert steps_of(restart_plan(down(as_specified(five, A), A, B))) == {f"delete Pod {B}"}


def test_other_members_get_traffic_while_an_unhealthy_one_restarts() -> None:
    observed = having(down(CHANGED, A), a_pod(B, spec=NEW))
    assert steps_of(restart_plan(observed)) == {f"delete Pod {A}"}
    enabled = enable_traffic(cluster_state(observed))
    assert enabled is not None
    assert f"patch Pod {B}" in steps_of(enabled)


NOT_RUNNING: dict[str, Pod] = {
    "it never ran": a_pod(A, running=False),
    "it keeps exiting": replace(
        a_pod(A, running=False, problem=Problem(Cause.CRASHING, "etcd exited with 1")), etcd_has_run=True
    ),
}


@pytest.mark.parametrize("pod", NOT_RUNNING.values(), ids=NOT_RUNNING)
def test_a_pod_whose_etcd_does_not_run_is_not_part_of_the_rolling_restart(pod: Pod) -> None:
    plan = restart(cluster_state(having(not_responding(CHANGED, A), pod)))
    assert plan is None or plan.steps == ()


def test_no_member_restarts_while_one_with_the_new_settings_is_down() -> None:
    observed = not_responding(as_specified(CHANGED, B), B)
    assert (
        wait_message(restart_plan(observed)) == f"waiting for {B} to be ready before restarting {A}: resources changed"
    )


def test_a_rolling_restart_waits_for_a_member_on_a_lost_node() -> None:
    since = NOW - timedelta(minutes=1)
    away = a_node("node-1", ready=False, since=since)
    assert wait_message(restart_plan(on_nodes(not_responding(CHANGED, A), node_1=away))) == (
        f"waiting for {A} to be ready before restarting {B}: resources changed"
    )
    assert restart(cluster_state(on_nodes(not_responding(as_specified(CHANGED, B, C), A), node_1=away))) is None


def test_a_member_that_lost_its_data_is_not_restarted() -> None:
    observed = without(not_responding(CHANGED, A), Kind.CLAIM, A)
    assert (
        wait_message(restart_plan(observed)) == f"waiting for {A} to be ready before restarting {B}: resources changed"
    )


def test_a_rolling_restart_waits_for_a_healthy_member_on_a_node_that_is_cut_off() -> None:
    away = on_nodes(CHANGED, node_1=a_node("node-1", ready=False, since=NOW))
    cut_off = having(away, replace(away.pods[A], ready=False))
    assert (
        wait_message(restart_plan(cut_off)) == f"waiting for {A} to be ready before restarting {B}: resources changed"
    )


def test_a_bad_change_stops_at_the_first_member_and_the_next_change_fixes_it() -> None:
    stuck = a_pod(A, spec=NEW, voter=True, running=False, problem=Problem(Cause.IMAGE, "not found"))
    stopped = decide(having(not_responding(CHANGED, A), stuck))
    assert stopped.action == "Blocked"
    assert [block.reason for block in stopped.blocked] == [BlockReason.IMAGE]
    plan = decide(having(not_responding(STABLE, A), stuck))
    reasons = [step.why for step in plan.steps if isinstance(step, Delete)]
    assert reasons == [f"resources changed after the Pod of {A} was created"]


KILLED = Problem(Cause.CRASHING, "etcd exited with 137: OOMKilled")
BAD = replace(a_pod(A, spec=NEW, voter=True, running=False, problem=Problem(Cause.IMAGE, "not found")), ready=False)
"""A was recreated with the new settings, and can't start with them."""


def killed(*, just_exited: bool = False, restarts: int = 1, stuck: Pod = BAD) -> Observation:
    """Return A, which fails with the new settings, B, which was killed with the old ones, and C, which serves."""
    pod = replace(
        a_pod(B, voter=True, running=False, problem=KILLED),
        etcd_has_run=True,
        etcd_just_exited=just_exited,
        restarts=restarts,
    )
    return having(not_responding(CHANGED, A, B), stuck, pod)


def test_a_killed_member_keeps_its_settings_while_another_one_fails_with_new_ones() -> None:
    assert steps_of(decide(killed(just_exited=True))) == set()
    assert steps_of(decide(killed())) == set()
    fine = a_pod(A, spec=NEW, voter=True)
    assert steps_of(decide(killed(just_exited=True, stuck=fine))) == set()


def test_a_member_that_fails_with_its_old_settings_gets_the_new_ones() -> None:
    assert steps_of(decide(killed(restarts=3))) == {f"delete Pod {B}"}
    assert steps_of(decide(killed(stuck=a_pod(A, spec=NEW, voter=True)))) == {f"delete Pod {B}"}
    assert steps_of(decide(killed(stuck=replace(a_pod(A, voter=True), etcd_ready=False)))) == {f"delete Pod {B}"}


KEPT: dict[str, Observation] = {
    "it is starting again": having(not_responding(CHANGED, A), replace(a_pod(A, running=False), etcd_has_run=True)),
    "its etcd runs, although its Pod has a problem": having(
        not_responding(CHANGED), *(a_pod(name, problem=Problem(Cause.NODE, "Evicted")) for name in (A, B, C))
    ),
    "its etcd may run on a node that is cut off": on_nodes(
        having(not_responding(CHANGED), *(a_pod(name, running=False) for name in (A, B, C))),
        **{f"node_{number}": a_node(f"node-{number}", ready=False, since=NOW) for number in (1, 2, 3)},
    ),
}


@pytest.mark.parametrize("observed", KEPT.values(), ids=KEPT)
def test_a_pod_whose_etcd_may_run_or_is_starting_again_keeps_its_settings_until_its_turn(observed: Observation) -> None:
    assert not any(can_restart_now(cluster_state(observed), pod) for pod in observed.pods.values())


def test_failures_of_an_injected_container_do_not_count_as_failed_starts() -> None:
    observed = killed(restarts=3)
    pod = replace(observed.pods[B], problem=Problem(Cause.INJECTED, "proxy exited with 1"))
    assert steps_of(decide(having(observed, pod))) == set()


def test_new_settings_are_not_blamed_for_an_injected_container_that_is_not_ready() -> None:
    fine = replace(a_pod(A, spec=NEW, voter=True), ready=False)
    assert steps_of(decide(killed(stuck=fine))) == {f"delete Pod {B}"}


def test_a_pod_is_not_recreated_while_its_claim_is_being_deleted() -> None:
    single = with_spec(an_observation(Stage.STABLE, members=1), replicas=1, **CHANGE)
    assert steps_of(decide(single)) == {f"delete Pod {A}"}
    assert steps_of(decide(having(single, a_claim(A, deleting=True)))) == set()
    assert steps_of(decide(having(killed(restarts=3), a_claim(B, deleting=True)))) == set()
    others = decide(having(CHANGED, a_claim(A, deleting=True)))
    assert steps_of(others) == {f"patch Pod {B}"}


def test_no_member_restarts_with_a_quota_below_the_size_of_the_database() -> None:
    limited = with_spec(STABLE, resources={"limits": {"memory": "2Gi"}})
    assert steps_of(decide(reporting(limited, B, db_size=2**30 - 1))) == {f"patch Pod {A}"}
    plan = decide(reporting(limited, B, db_size=2**30))
    assert (plan.action, plan.steps) == ("Blocked", ())
    assert [(block.action, block.reason) for block in plan.blocked] == [
        (f"restart {name}", BlockReason.QUOTA) for name in (A, B, C)
    ]
    assert plan.blocked[0].message.startswith("its quota would be 1Gi, but the database size is 1Gi, ")
    assert decide(reporting(STABLE, B, db_size=2**40)).blocked == ()


def unready(observed: Observation, *members: str) -> Observation:
    """Return `observed` with Pods of these members that their kubelets report as not ready."""
    return having(observed, *(replace(observed.pods[name], ready=False, etcd_ready=False) for name in members))


NONE_SERVES = unready(not_responding(CHANGED), A, B, C)
"""All members run, and none serves."""


def test_if_no_member_serves_all_restart_at_once_with_the_new_settings() -> None:
    assert steps_of(decide(NONE_SERVES)) == {f"delete Pod {name}" for name in (A, B, C)}


NOT_RESTARTED = {
    "they respond to the operator": unready(CHANGED, A, B, C),
    "one is ready, so only the operator can't reach them": unready(not_responding(CHANGED), A, B),
    "one has the new settings and is not ready either": having(
        NONE_SERVES, replace(a_pod(A, spec=NEW), etcd_ready=False)
    ),
    "one has lost its claim": without(NONE_SERVES, Kind.CLAIM, C),
    "one has no Pod": without(having(NONE_SERVES, a_claim(C, deleting=True)), Kind.POD, C),
    "the claim of one is being deleted": having(NONE_SERVES, a_claim(C, deleting=True)),
    "one is stopping": having(NONE_SERVES, replace(a_pod(C, deleting=True), etcd_ready=False)),
    "only a node controller reports them as not ready": replace(
        NONE_SERVES, pods={name: replace(pod, etcd_ready=True) for name, pod in NONE_SERVES.pods.items()}
    ),
    "nodes can't be read, so kubelets may be cut off": replace(NONE_SERVES, nodes=Unknown("nodes is forbidden")),
    "a kubelet is cut off since an unknown time": having(NONE_SERVES, replace(a_node(ready=False), since=None)),
}


@pytest.mark.parametrize("observed", NOT_RESTARTED.values(), ids=NOT_RESTARTED)
def test_members_are_not_restarted_at_once_if_that_may_do_harm(observed: Observation) -> None:
    assert steps_of(decide(observed)) == set()


def hidden(observed: Observation, *members: str, since: datetime = NOW - INJECTED_READY_WITHIN) -> Observation:
    """Return `observed` with Pods of these members that an injected container keeps from being ready."""
    words = "proxy exited with 1"
    return having(
        observed,
        *(replace(observed.pods[name], ready=False, not_ready_reason=words, not_ready_since=since) for name in members),
    )


def test_a_rolling_restart_stops_if_an_injected_container_keeps_clients_from_a_member() -> None:
    stopped = decide(hidden(as_specified(CHANGED, A), A))
    assert (stopped.action, stopped.steps) == ("Blocked", ())
    assert stopped.blocked == (
        Blocker(
            f"let clients reach {A}",
            BlockReason.INJECTED,
            "etcd is ready, but its Pod isn't: proxy exited with 1",
        ),
    )


def test_an_injected_container_has_time_to_become_ready() -> None:
    plan = decide(hidden(as_specified(CHANGED, A), A, since=NOW - INJECTED_READY_WITHIN / 2))
    assert plan.blocked == ()
    assert steps_of(plan) == {f"patch Pod {B}"}


def test_members_that_clients_cannot_reach_also_restart_one_at_a_time() -> None:
    observed = hidden(CHANGED, A, B, C)
    assert steps_of(restart_plan(observed)) == {f"patch Pod {A}"}
    assert steps_of(restart_plan(hidden(having(observed, without_traffic(A)), A))) == {f"delete Pod {A}"}
    starting = having(hidden(not_responding(CHANGED, A), B, C), RUNNING)
    assert (
        wait_message(restart_plan(starting)) == f"waiting for {A} to be ready before restarting {B}: resources changed"
    )


def test_a_member_that_clients_cannot_reach_restarts_before_others() -> None:
    observed = hidden(CHANGED, B)
    assert steps_of(decide(observed)) == {f"patch Pod {B}"}
    leader = hidden(having(CHANGED, without_traffic(C)), C)
    assert steps_of(restart_plan(leader)) == {f"move leader to {A}"}


MEMBERS_CHANGE: dict[str, Observation] = {
    "a lost member is being replaced": with_joining(
        with_record(losing(CHANGED, C), removing=Removal(C, RemovalCause.DATA_LOST, "gone")), D, ready=False
    ),
    "etcd lists an unmanaged member": listing(
        CHANGED,
        *(a_member(name) for name in (A, B, C)),
        replace(a_member("guest"), peer_urls=("https://10.0.0.9:2380",)),
    ),
    "a learner catches up": with_learner(with_joining(CHANGED, D), D),
    "a member is being removed": with_record(CHANGED, removing=Removal(C, RemovalCause.SCALE_DOWN, "chosen")),
    "no quorum responds": not_responding(CHANGED),
    "the cluster has not bootstrapped": with_spec(an_observation(Stage.HEALTHY), **CHANGE),
}


@pytest.mark.parametrize("observed", MEMBERS_CHANGE.values(), ids=MEMBERS_CHANGE)
def test_no_member_restarts_while_the_membership_changes_or_is_unknown(observed: Observation) -> None:
    assert restart(cluster_state(observed)) is None


def test_a_member_that_is_ready_to_join_is_added_before_any_restart() -> None:
    observed = with_joining(with_spec(STABLE, replicas=5, **CHANGE), D)
    ready = replace(
        observed.pods[D], meta=replace(observed.pods[D].meta, annotations={APPLIED_SETTINGS: applied_settings(NEW)})
    )
    assert restart(cluster_state(having(observed, ready))) is None


def test_a_joining_member_without_a_pod_does_not_delay_a_rolling_restart() -> None:
    observed = with_joining(with_spec(STABLE, replicas=5, **CHANGE), D, ready=False)
    assert steps_of(restart_plan(having(observed, without_traffic(A)))) == {f"delete Pod {A}"}


@settings(derandomize=True, deadline=None, max_examples=150)
@given(size=st.sampled_from([1, 2, 3, 5, 7]), data=st.data())
def test_no_restart_ever_leaves_fewer_healthy_voters_than_a_quorum(size: int, data: st.DataObject) -> None:
    names = MEMBERS[:size]
    some = st.sets(st.sampled_from(names), max_size=size)
    quiet, new, going, ending = (data.draw(some) for _ in range(4))
    observed = with_spec(
        led_by(an_observation(Stage.STABLE, members=size), data.draw(st.sampled_from(names))), **CHANGE
    )
    observed = not_responding(observed, *sorted(quiet)) if quiet and len(quiet) < quorum(size) else observed
    for name in names:
        pod = a_pod(name, spec=NEW if name in new else None, voter=name not in going, deleting=name in ending)
        observed = having(
            observed, replace(pod, traffic_stopped_at=NOW - LONG_TRAFFIC_STOP_DELAY if name in going else None)
        )
    plan = restart(cluster_state(observed))
    serving = {name for name, view in observed.etcd.views.items() if view.healthy} - ending
    for step in () if plan is None else plan.steps:
        match step:
            case Delete(target=target) if target.name in serving:
                assert size == 1 or len(serving - {target.name}) >= quorum(size)
            case MoveLeader(member=member):
                assert member in serving
            case _:
                assert isinstance(step, Delete | Patch)
