"""The whole status: what it says of each member, and that it is written only if something has changed."""

from __future__ import annotations

from dataclasses import replace
from datetime import timedelta
from typing import TYPE_CHECKING

import pytest
from hypothesis import given
from hypothesis import strategies as st

from etcd_operator.api.conditions import Action
from etcd_operator.observation import Cause, Problem, Unknown
from etcd_operator.plan.model import Plan
from etcd_operator.record import read_record
from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.merge_patch import merge_patch
from tests.builders import (
    CLUSTER_ID,
    IDENTITY,
    MEMBERS,
    NOW,
    Stage,
    a_claim,
    a_member,
    a_node,
    a_pod,
    a_status,
    an_observation,
    having,
    led_by,
    listing,
    not_responding,
    on_nodes,
    reporting,
    with_joining,
    with_learner,
    with_spec,
    with_status,
    without,
    without_pod_of,
)
from tests.unit.fakes import apply_merge_patch
from tests.unit.status.write import status_of

if TYPE_CHECKING:
    from etcd_operator.api.cluster import Json

STABLE = an_observation(Stage.STABLE)
A, B, C = (a_member(name) for name in MEMBERS[:3])


@pytest.mark.parametrize("stage", list(Stage))
@pytest.mark.parametrize("answered", [True, False])
def test_an_unchanged_status_is_not_written_again(stage: Stage, *, answered: bool) -> None:
    observed = an_observation(stage)
    observed = observed if answered else not_responding(observed)
    saved = status_of(observed)
    if stage is not Stage.STABLE or not answered:  # a long wait is reported once
        saved = status_of(replace(with_status(observed, saved), at=NOW + timedelta(hours=1)))
    later = replace(with_status(observed, saved), at=NOW + timedelta(hours=3))
    assert merge_patch(saved, status_of(later)) == {}


def test_values_that_change_all_the_time_are_not_in_the_status() -> None:
    saved = status_of(STABLE)
    views = {
        name: replace(view, status=replace(a_status(member, leader=A, revision=4711), raft_index=99, db_size=1 << 26))
        for member in (A, B, C)
        for name, view in STABLE.etcd.views.items()
        if name == member.name
    }
    grown = replace(with_status(STABLE, saved), etcd=replace(STABLE.etcd, views=views))
    assert merge_patch(saved, status_of(grown)) == {}


def test_each_member_has_its_id_role_phase_version_and_node() -> None:
    first, second, _ = status_of(STABLE)["members"]
    assert first == {
        "name": MEMBERS[0],
        "id": f"{A.id:x}",
        "role": "Voter",
        "phase": "Healthy",
        "version": "3.6.18",
        "leader": True,
        "node": "node-1",
    }
    assert second["leader"] is False


def leaders_in(observed):
    status = status_of(observed)
    return status["leader"], [member["name"] for member in status["members"] if member.get("leader")]


def test_a_leader_that_woke_up_after_an_election_is_not_shown_as_one():
    woken = reporting(led_by(STABLE, C.name), A.name, leader_id=A.id, raft_term=1)
    assert leaders_in(woken) == (C.name, [C.name])


def test_a_leader_is_shown_although_a_follower_reports_its_term_first():
    assert leaders_in(reporting(STABLE, B.name, raft_term=3)) == (A.name, [A.name])


def test_the_term_of_a_member_that_is_cut_off_does_not_count():
    alone = replace(STABLE.etcd.views[B.name], agreed=Unknown("no leader"))
    observed = replace(STABLE, etcd=replace(STABLE.etcd, views={**STABLE.etcd.views, B.name: alone}))
    assert leaders_in(reporting(observed, B.name, leader_id=0, raft_term=9)) == (A.name, [A.name])


def test_a_member_that_does_not_respond_has_a_message_that_says_why() -> None:
    last = status_of(not_responding(STABLE, MEMBERS[2], reason="no answer before the deadline"))["members"][2]
    assert (last["phase"], last["message"]) == ("Unhealthy", "no answer before the deadline")
    assert "version" not in last


def test_a_member_without_a_pod_is_missing() -> None:
    """The status must not keep showing a member as healthy after its Pod was deleted."""
    observed = without(not_responding(STABLE, MEMBERS[2]), Kind.POD, MEMBERS[2])
    views = {name: view for name, view in observed.etcd.views.items() if name != MEMBERS[2]}
    last = status_of(replace(observed, etcd=replace(observed.etcd, views=views)))["members"][2]
    assert (last["phase"], last["message"]) == ("PodMissing", "no Pod")


def test_a_member_without_a_pod_on_a_lost_node_keeps_its_node_and_has_a_message() -> None:
    observed = without_pod_of(
        not_responding(on_nodes(STABLE, node_3=a_node("node-3", ready=False)), MEMBERS[2]), MEMBERS[2]
    )
    last = status_of(observed)["members"][2]
    assert (last["phase"], last["node"]) == ("PodMissing", "node-3")
    assert (
        last["message"] == "the Pod isn't recreated while node node-3 is lost, because etcd may still be running there"
    )


def test_a_hibernated_member_keeps_its_node_until_the_kubelet_reports_that_etcd_exited() -> None:
    running = with_spec(not_responding(on_nodes(STABLE)), replicas=0)
    for pod in (running.pods[MEMBERS[2]], a_pod(MEMBERS[2], node="node-3", deleting=True)):
        assert status_of(having(running, pod))["members"][2]["node"] == "node-3"
    ended = replace(a_pod(MEMBERS[2], node="node-3", running=False, deleting=True), etcd_just_exited=True)
    assert "node" not in status_of(having(running, ended))["members"][2]


def test_a_hibernated_member_whose_pod_was_force_deleted_keeps_its_node() -> None:
    observed = with_spec(without_pod_of(not_responding(on_nodes(STABLE), MEMBERS[2]), MEMBERS[2]), replicas=0)
    assert status_of(observed)["members"][2]["node"] == "node-3"


def test_a_member_that_cannot_start_has_the_message_of_kubernetes() -> None:
    problem = Problem(Cause.UNSCHEDULABLE, "0/3 nodes are available")
    pod = a_pod(MEMBERS[0], running=False, problem=problem)
    first = status_of(having(an_observation(Stage.STARTED), pod))["members"][0]
    assert (first["phase"], first["message"]) == ("Blocked", "Unschedulable: 0/3 nodes are available")


def test_an_unmanaged_member_is_listed_too() -> None:
    observed = listing(STABLE, A, B, C, replace(a_member("guest", learner=True), id=0xABC, name=""))
    unmanaged = status_of(observed)["members"][3]
    assert (unmanaged["name"], unmanaged["id"], unmanaged["role"]) == ("abc", "abc", "Learner")
    assert status_of(observed)["readyReplicas"] == 3


def test_the_recorded_members_are_listed_while_etcd_does_not_respond() -> None:
    found = status_of(not_responding(STABLE))
    assert [member["name"] for member in found["members"]] == list(MEMBERS[:3])
    assert found["replicas"] == 3
    assert found["ready"] == "0/3"


def test_the_status_has_the_cluster_id_and_the_membership() -> None:
    found = status_of(STABLE)
    assert found["clusterID"] == f"{CLUSTER_ID:x}"
    assert found["membership"] == {"voters": list(MEMBERS[:3]), "targetVersion": "3.6.18"}


def test_the_names_of_the_first_members_are_saved_before_anything_is_created() -> None:
    found = status_of(an_observation(Stage.EMPTY))
    assert len(found["membership"]["voters"]) == 3


def test_the_status_has_the_endpoint_the_service_and_the_secret_for_clients() -> None:
    found = status_of(STABLE)
    assert found["endpoints"] == "https://orders.shop.svc:2379"
    assert (found["clientService"], found["clientSecret"]) == ("orders", "orders-client")


def test_the_selector_of_the_scale_subresource_selects_this_clusters_voters() -> None:
    assert status_of(STABLE)["selector"] == (
        f"etcd-operator.dev/cluster-uid={IDENTITY.uid},etcd-operator.dev/serving=true"
    )


@pytest.mark.parametrize(
    ("owners", "policy"),
    [
        ((None, None, None), "Retain"),
        ((IDENTITY.uid, IDENTITY.uid, IDENTITY.uid), "Delete"),
        ((IDENTITY.uid, None, IDENTITY.uid), "Delete"),
    ],
)
def test_when_deleted_is_the_policy_that_the_claims_have_and_not_the_requested_one(
    owners: tuple[str | None, ...], policy: str
) -> None:
    claims = (a_claim(member, owner=owner) for member, owner in zip(MEMBERS, owners, strict=False))
    assert status_of(having(STABLE, *claims))["whenDeleted"] == policy


@pytest.mark.parametrize(
    ("versions", "lowest"),
    [
        (("3.6.18", "3.6.18", "3.6.18"), "3.6.18"),
        (("3.6.9", "3.6.18", "3.6.18"), "3.6.9"),
        (("3.7.0-rc.1", "3.6.18", "3.7.0-rc.1"), "3.6.18"),
    ],
)
def test_the_version_is_the_lowest_that_a_member_runs(versions: tuple[str, ...], lowest: str) -> None:
    views = {
        member.name: replace(STABLE.etcd.views[member.name], status=a_status(member, leader=A, version=version))
        for member, version in zip((A, B, C), versions, strict=True)
    }
    assert status_of(replace(STABLE, etcd=replace(STABLE.etcd, views=views)))["version"] == lowest


def test_the_last_known_version_is_kept_while_no_member_responds() -> None:
    assert status_of(with_status(not_responding(STABLE), {"version": "3.6.18"}))["version"] == "3.6.18"


def test_the_plan_has_the_time_since_when_its_action_is_the_same() -> None:
    saved = status_of(STABLE)
    later = replace(with_status(STABLE, saved), at=NOW + timedelta(hours=1))
    assert status_of(later)["plan"]["since"] == "2026-11-22T12:00:00Z"
    other = Plan(Action.CREATE_PODS, "orders-bbbbb has no Pod", later.cluster.record)
    assert status_of(later, other)["plan"]["since"] == "2026-11-22T13:00:00Z"


def test_defaulted_settings_have_a_reason_and_depend_on_the_smallest_volume() -> None:
    grown = having(with_spec(STABLE, storage={"size": "16Gi"}), a_claim(MEMBERS[0], size="16Gi"))
    defaults = {choice["setting"]: choice for choice in status_of(grown)["defaultedSettings"]}
    assert defaults["etcd.quota"] == {
        "setting": "etcd.quota",
        "value": "4Gi",
        "message": "half of the volume of 8Gi: logs, snapshots and defragmentation need the rest",
    }
    assert set(defaults) > {"etcd.quota", "etcd.snapshotCount"}


def test_the_largest_volume_is_the_highest_capacity_of_a_members_claim() -> None:
    assert status_of(having(STABLE, a_claim(MEMBERS[0], size="8Gi", capacity="16Gi")))["largestVolume"] == "16Gi"
    assert status_of(having(STABLE, a_claim(MEMBERS[0], size="900Gi", capacity="8Gi")))["largestVolume"] == "8Gi"
    assert status_of(having(STABLE, a_claim(MEMBERS[3], size="900Gi")))["largestVolume"] == "8Gi"
    assert "largestVolume" not in status_of(an_observation(Stage.NAMED))


def test_warnings_are_in_the_status() -> None:
    assert "warnings" not in status_of(STABLE)
    tight = with_spec(STABLE, resources={"limits": {"memory": "1Gi"}}, etcd={"quota": "2Gi"})
    (warning,) = status_of(tight)["warnings"]
    assert warning["reason"] == "MemoryLimitTooLow"
    assert "below etcd's quota" in warning["message"]


def test_no_private_key_is_in_the_status() -> None:
    assert "PRIVATE KEY" not in str(status_of(STABLE))


json = st.recursive(
    st.sampled_from([True, 0, 7, "", "x"]),
    lambda inner: st.lists(inner, max_size=2) | st.dictionaries(st.sampled_from("abc"), inner, max_size=3),
    max_leaves=8,
)
objects = st.dictionaries(st.sampled_from("abcd"), json, max_size=4)


@given(old=objects, new=objects)
def test_the_merge_patch_turns_any_status_into_the_new_one(old: Json, new: Json) -> None:
    assert apply_merge_patch(old, merge_patch(old, new)) == new


@given(status=objects)
def test_the_merge_patch_for_an_unchanged_status_is_empty(status: Json) -> None:
    assert merge_patch(status, status) == {}


def test_unknown_keys_from_another_operator_version_are_removed_at_every_depth() -> None:
    old = {"plan": {"action": "Stable", "budget": 3}, "recovery": {"step": 1}}
    assert merge_patch(old, {"plan": {"action": "Stable"}}) == {"plan": {"budget": None}, "recovery": None}


FULL = {
    "voters": list(MEMBERS[:3]),
    "joining": [MEMBERS[3]],
    "removing": {"member": MEMBERS[2], "cause": "DataLost", "message": "its claim is gone"},
    "pendingCleanup": [{"member": MEMBERS[4], "retainVolume": True}],
    "volumeChecks": [{"member": MEMBERS[1], "podUID": "u-1"}],
}


def test_the_whole_record_is_read_back_as_it_was_written() -> None:
    record = read_record({"membership": FULL, "clusterID": f"{CLUSTER_ID:x}"})
    plan = Plan(Action.STABLE, "nothing", record)
    written = status_of(STABLE, plan)
    assert written["membership"] == FULL
    assert read_record(written) == record


def test_joining_members_are_listed_but_not_counted_until_etcd_lists_them() -> None:
    observed = with_joining(STABLE, *MEMBERS[3:5])
    waiting = status_of(observed, Plan(Action.ADD_MEMBER, "waiting", observed.cluster.record))
    assert [entry["phase"] for entry in waiting["members"]] == ["Healthy"] * 3 + ["ReadyToJoin"] * 2
    assert (waiting["replicas"], waiting["readyReplicas"], waiting["ready"]) == (3, 3, "3/3")
    learning = with_learner(observed, MEMBERS[3])
    found = status_of(learning, Plan(Action.PROMOTE_LEARNER, "waiting", observed.cluster.record))
    assert found["replicas"] == 4
    assert found["readyReplicas"] == 3
    assert found["members"][3] | {"node": ""} == {
        "name": MEMBERS[3],
        "id": f"{a_member(MEMBERS[3]).id:x}",
        "role": "Learner",
        "phase": "Syncing",
        "version": "3.6.18",
        "leader": False,
        "node": "",
    }


def test_joining_members_are_not_counted_while_etcd_does_not_respond() -> None:
    observed = not_responding(with_joining(STABLE, MEMBERS[3]))
    assert status_of(observed)["replicas"] == 3
