"""Objects that are created before the first Pod, and those that are never recreated after bootstrap."""

from __future__ import annotations

import json
from dataclasses import replace
from typing import TYPE_CHECKING, Any

import pytest

from etcd_operator.api.conditions import BlockReason
from etcd_operator.plan.model import CreateCA, Patch, WriteSecret
from etcd_operator.plan.rules.objects import apply_objects
from etcd_operator.record import PendingCleanup, Removal, RemovalCause
from etcd_operator.resources.kinds import Kind
from tests.builders import (
    IDENTITY,
    MEMBERS,
    Stage,
    a_budget,
    a_claim,
    a_member,
    a_service,
    a_spec,
    an_observation,
    having,
    listing,
    not_responding,
    with_joining,
    with_learner,
    with_record,
    with_spec,
    without,
)
from tests.unit.fakes import apply_merge_patch
from tests.unit.plan.decide import block_reasons, cluster_state, created_body, decide, deletions, steps_of

if TYPE_CHECKING:
    from etcd_operator.api.cluster import Json
    from etcd_operator.observation import Observation, Service

PEER_CA, CLIENT_CA = IDENTITY.peer_ca_secret, IDENTITY.client_ca_secret


def test_everything_that_members_need_is_created_at_once_and_before_their_pods() -> None:
    assert steps_of(decide(an_observation(Stage.NAMED))) == {
        f"create CA {PEER_CA}",
        f"create CA {CLIENT_CA}",
        "create Service orders",
        "create PodDisruptionBudget orders",
        *(f"create {kind} {member}" for kind in ("Service", "PersistentVolumeClaim") for member in MEMBERS[:3]),
    }


@pytest.mark.parametrize(
    ("client", "peer", "created"),
    [
        ("Mutual", "Mutual", {PEER_CA, CLIENT_CA}),
        ("Server", "Mutual", {PEER_CA, CLIENT_CA}),
        ("Off", "Mutual", {PEER_CA}),
        ("Mutual", "Off", {CLIENT_CA}),
        ("Off", "Off", set()),
    ],
)
def test_each_encrypted_port_has_its_own_ca(client: str, peer: str, created: set[str]) -> None:
    observed = an_observation(Stage.NAMED, spec=a_spec(tls={"client": client, "peer": peer}))
    assert {step.name for step in decide(observed).steps if isinstance(step, CreateCA)} == created


def test_common_names_of_cas_are_valid_for_the_longest_cluster_names() -> None:
    observed = an_observation(Stage.NAMED)
    meta = replace(observed.cluster.meta, name="o" * 52)
    observed = replace(observed, cluster=replace(observed.cluster, meta=meta, namespace="n" * 63))
    cas = [step for step in decide(observed).steps if isinstance(step, CreateCA)]
    assert len(cas) == 2
    assert all(1 <= len(step.name) <= 64 for step in cas)


@pytest.mark.parametrize(("size", "kept"), [(1, 1), (3, 2), (5, 3), (7, 4)])
def test_the_budget_keeps_a_quorum(size: int, kept: int) -> None:
    plan = decide(an_observation(Stage.NAMED, members=size))
    assert created_body(plan, "PodDisruptionBudget", "orders")["spec"]["minAvailable"] == kept


@pytest.mark.parametrize("stage", [Stage.OBJECTS_CREATED, Stage.STABLE])
@pytest.mark.parametrize("wrong", [0, 1, 3])
def test_a_changed_min_available_of_the_budget_is_corrected(stage: Stage, wrong: int) -> None:
    """The budget is patched: deleting and recreating it would leave the members unprotected in between."""
    patches = [
        step
        for step in decide(having(an_observation(stage), a_budget(wrong))).steps
        if isinstance(step, Patch) and step.kind is Kind.BUDGET
    ]
    assert [step.patch for step in patches] == [{"spec": {"minAvailable": 2, "maxUnavailable": None}}]


RIGHT = a_budget(2)
WRONG_SELECTORS = [
    {},
    {"matchLabels": {"app": "theirs"}},
    {**RIGHT.selector, "matchExpressions": [{"key": "canary", "operator": "DoesNotExist"}]},
]


@pytest.mark.parametrize("selector", WRONG_SELECTORS, ids=json.dumps)
def test_a_changed_selector_of_the_budget_is_restored(selector: Json) -> None:
    for observed in (an_observation(Stage.STABLE), not_responding(an_observation(Stage.STABLE))):
        (patch,) = patches_of(having(observed, replace(RIGHT, selector=selector)), Kind.BUDGET)
        assert apply_merge_patch({"selector": selector}, patch["spec"]) == {"selector": RIGHT.selector}


CLIENT = a_service("orders")
MEMBER = a_service(MEMBERS[0], member=True)


def edited(service: Service, **parts: Any) -> Service:
    return replace(service, spec={**service.spec, **parts})


@pytest.mark.parametrize(
    "wrong",
    [
        edited(CLIENT, selector={"app": "theirs"}),
        edited(CLIENT, selector={**CLIENT.spec["selector"], "app": "theirs"}),
        edited(CLIENT, selector={}),
        edited(CLIENT, ports=[{**CLIENT.spec["ports"][0], "targetPort": 2380}]),
        edited(CLIENT, ports=[{**CLIENT.spec["ports"][0], "port": 2389}]),
        edited(CLIENT, publishNotReadyAddresses=True),
        edited(MEMBER, ports=MEMBER.spec["ports"][1:]),
        edited(MEMBER, publishNotReadyAddresses=False),
    ],
    ids=lambda service: json.dumps(service.spec),
)
def test_changed_selectors_and_ports_of_services_are_restored(wrong: Service) -> None:
    right = {CLIENT.meta.name: CLIENT, MEMBER.meta.name: MEMBER}[wrong.meta.name]
    (patch,) = patches_of(having(an_observation(Stage.STABLE), wrong), Kind.SERVICE)
    assert {"publishNotReadyAddresses": False, **apply_merge_patch(wrong.spec, patch["spec"])} == {
        "publishNotReadyAddresses": False,
        **right.spec,
    }


@pytest.mark.parametrize(
    "allowed",
    [
        edited(CLIENT, type="LoadBalancer", ports=[{**CLIENT.spec["ports"][0], "nodePort": 31234}]),
        edited(CLIENT, ports=[*CLIENT.spec["ports"], {"name": "metrics", "port": 2381}]),
        edited(CLIENT, sessionAffinity="ClientIP", clusterIP="10.96.0.7"),
        edited(MEMBER, internalTrafficPolicy="Cluster"),
    ],
    ids=lambda service: json.dumps(service.spec),
)
def test_other_changes_to_services_are_left_to_users(allowed: Service) -> None:
    assert patches_of(having(an_observation(Stage.STABLE), allowed), Kind.SERVICE) == []


def test_additional_ports_are_kept_when_the_required_ones_are_restored() -> None:
    (port,) = CLIENT.spec["ports"]
    metrics = {"name": "metrics", "port": 2381}
    wrong_port = {**port, "targetPort": 9, "nodePort": 31234, "appProtocol": "grpc"}
    conflicting = {"name": "web", "port": 2379, "protocol": "TCP"}
    (patch,) = patches_of(
        having(an_observation(Stage.STABLE), edited(CLIENT, ports=[metrics, wrong_port])), Kind.SERVICE
    )
    assert patch["spec"]["ports"] == [{**port, "nodePort": 31234, "appProtocol": "grpc"}, metrics]
    (patch,) = patches_of(having(an_observation(Stage.STABLE), edited(CLIENT, ports=[conflicting])), Kind.SERVICE)
    assert patch["spec"]["ports"] == [port]


def patches_of(observed: Observation, kind: Kind) -> list[Json]:
    plan = apply_objects(cluster_state(observed))
    steps = () if plan is None else plan.steps
    assert all(isinstance(step, Patch) for step in steps)
    return [step.patch for step in steps if isinstance(step, Patch) and step.kind is kind]


@pytest.mark.parametrize(
    ("kind", "name", "word"),
    [
        (Kind.SERVICE, "orders", "create Service orders"),
        (Kind.SERVICE, MEMBERS[1], f"create Service {MEMBERS[1]}"),
        (Kind.BUDGET, "orders", "create PodDisruptionBudget orders"),
    ],
)
def test_deleted_services_and_budgets_are_recreated_after_bootstrap(kind: Kind, name: str, word: str) -> None:
    assert word in steps_of(decide(without(an_observation(Stage.STABLE), kind, name)))


@pytest.mark.parametrize("stage", [Stage.OBJECTS_CREATED, Stage.SECRETS_CREATED, Stage.STARTED])
def test_a_deleted_claim_is_recreated_before_bootstrap(stage: Stage) -> None:
    plan = decide(without(an_observation(stage), Kind.CLAIM, MEMBERS[0]))
    assert f"create PersistentVolumeClaim {MEMBERS[0]}" in steps_of(plan)


@pytest.mark.parametrize("stage", [Stage.BOOTSTRAPPED, Stage.BOOTSTRAP_DISABLED, Stage.STABLE])
@pytest.mark.parametrize("answered", [True, False])
def test_a_started_members_claim_is_never_recreated_after_bootstrap(stage: Stage, *, answered: bool) -> None:
    """A member that came back with a new, empty claim could bootstrap a cluster of its own."""
    observed = without(an_observation(stage), Kind.CLAIM)
    plan = decide(observed if answered else not_responding(observed))
    assert not any("PersistentVolumeClaim" in word for word in steps_of(plan))
    assert BlockReason.DATA_LOST in block_reasons(plan)


@pytest.mark.parametrize("stage", [Stage.STARTED, Stage.STABLE])
@pytest.mark.parametrize("name", [PEER_CA, CLIENT_CA])
def test_a_missing_ca_is_never_replaced_while_its_certificates_are_in_use(stage: Stage, name: str) -> None:
    plan = decide(without(an_observation(stage), Kind.SECRET, name))
    assert not any(isinstance(step, CreateCA) for step in plan.steps)
    assert BlockReason.CA_UNUSABLE in block_reasons(plan)
    assert any(name in block.message for block in plan.blocked)


def test_a_missing_ca_is_never_replaced_after_bootstrap_even_without_pods() -> None:
    plan = decide(without(without(an_observation(Stage.STABLE), Kind.POD), Kind.SECRET, PEER_CA))
    assert not any(isinstance(step, CreateCA) for step in plan.steps)
    assert BlockReason.CA_UNUSABLE in block_reasons(plan)


def test_no_ca_is_created_for_running_members_when_all_secrets_are_gone() -> None:
    plan = decide(without(an_observation(Stage.STABLE), Kind.SECRET))
    assert not any(isinstance(step, CreateCA | WriteSecret) for step in plan.steps)
    assert BlockReason.CA_UNUSABLE in block_reasons(plan)


def test_pods_are_still_created_while_a_ca_is_missing() -> None:
    observed = without(an_observation(Stage.STABLE), Kind.SECRET, PEER_CA)
    assert f"create Pod {MEMBERS[1]}" in steps_of(decide(without(observed, Kind.POD, MEMBERS[1])))


@pytest.mark.parametrize(
    ("policy", "owner", "references"),
    [("Delete", None, [IDENTITY.uid]), ("Retain", IDENTITY.uid, [])],
)
def test_the_owner_of_claims_follows_the_when_deleted_policy(
    policy: str, owner: str | None, references: list[str]
) -> None:
    observed = with_spec(an_observation(Stage.STABLE), storage={"whenDeleted": policy})
    observed = having(observed, *(a_claim(member, owner=owner) for member in MEMBERS[:3]))
    patches = [step for step in decide(observed).steps if isinstance(step, Patch) and step.kind is Kind.CLAIM]
    assert {step.name for step in patches} == set(MEMBERS[:3])
    for step in patches:
        assert [found["uid"] for found in step.patch["metadata"]["ownerReferences"]] == references


@pytest.mark.parametrize("policy", ["Delete", "Retain"])
def test_a_claim_with_another_owner_is_not_changed(policy: str) -> None:
    observed = an_observation(Stage.STABLE, spec=a_spec(storage={"whenDeleted": policy}))
    observed = having(observed, a_claim(MEMBERS[0], owner="another-owner"))
    assert steps_of(decide(observed)) == set()


def test_no_step_runs_before_members_are_recorded() -> None:
    assert steps_of(decide(with_record(an_observation(Stage.EMPTY), voters=()))) == set()


def budget_of(observed: Observation) -> int | None:
    """Return the `minAvailable` that the plan writes to the budget; None if it writes none."""
    plan = apply_objects(cluster_state(observed))
    patches = [step for step in (() if plan is None else plan.steps) if isinstance(step, Patch)]
    assert all(step.kind is Kind.BUDGET for step in patches)
    return next((step.patch["spec"]["minAvailable"] for step in patches), None)


LISTED = tuple(a_member(name) for name in MEMBERS[:3])
JOINING = with_spec(with_joining(an_observation(Stage.STABLE), MEMBERS[3], ready=False), replicas=5)
LEARNER = with_learner(JOINING, MEMBERS[3])


def test_the_budget_is_raised_before_a_learner_votes() -> None:
    """A budget with `maxUnavailable` would allow too many evictions while members are added and removed."""
    assert budget_of(LEARNER) == 3
    assert budget_of(having(LEARNER, a_budget(3))) is None


NOT_PROMOTABLE: dict[str, Observation] = {
    "it isn't a learner yet": JOINING,
    "it hasn't started": with_learner(JOINING, MEMBERS[3], started=False),
    "it hasn't caught up": with_learner(JOINING, MEMBERS[3], applied=1),
    "it is no longer requested": with_record(LEARNER, joining=()),
    "an unmanaged learner blocks its promotion": listing(
        LEARNER,
        *LISTED,
        a_member(MEMBERS[3], learner=True),
        replace(a_member("guest", learner=True), peer_urls=("https://10.0.0.9:2380",)),
    ),
}


@pytest.mark.parametrize("observed", NOT_PROMOTABLE.values(), ids=NOT_PROMOTABLE)
def test_the_budget_does_not_count_a_joining_member_that_cannot_be_promoted_yet(observed: Observation) -> None:
    """Otherwise a member that is stuck would block the drain of nodes."""
    assert budget_of(observed) is None
    assert budget_of(having(observed, a_budget(3))) == 2


def test_the_budget_is_lowered_only_when_etcd_no_longer_lists_the_member() -> None:
    five = an_observation(Stage.STABLE, members=5)
    scaling_down = with_record(five, removing=Removal(MEMBERS[4], RemovalCause.SCALE_DOWN, "one too many"))
    assert budget_of(scaling_down) is None
    four = listing(scaling_down, *LISTED, a_member(MEMBERS[3]))
    assert budget_of(four) is None
    three = listing(with_record(scaling_down, voters=MEMBERS[:3], removing=None), *LISTED)
    assert budget_of(three) == 2


def test_the_budget_counts_unmanaged_voters() -> None:
    assert budget_of(listing(an_observation(Stage.STABLE), *LISTED, a_member("guest"))) == 3


@pytest.mark.parametrize("current", [1, 2, 3])
def test_the_budget_does_not_change_while_etcd_is_unreachable(current: int) -> None:
    assert budget_of(having(not_responding(an_observation(Stage.STABLE)), a_budget(current))) is None


def test_a_budget_that_is_recreated_while_etcd_is_unreachable_counts_recorded_members() -> None:
    observed = without(not_responding(an_observation(Stage.STABLE, members=5)), Kind.BUDGET)
    plan = apply_objects(cluster_state(observed))
    assert plan is not None
    assert created_body(plan, "PodDisruptionBudget", "orders")["spec"]["minAvailable"] == 3


def test_services_and_claims_of_all_joining_members_are_created_at_once() -> None:
    observed = with_record(an_observation(Stage.STABLE), joining=MEMBERS[3:5])
    plan = apply_objects(cluster_state(observed))
    assert plan is not None
    assert steps_of(plan) == {
        f"create {kind} {member}" for kind in ("Service", "PersistentVolumeClaim") for member in MEMBERS[3:5]
    }


def test_a_joining_member_gets_no_claim_while_etcd_may_list_it_as_started() -> None:
    observed = not_responding(with_record(an_observation(Stage.STABLE), joining=(MEMBERS[3],)))
    plan = apply_objects(cluster_state(observed))
    assert plan is not None
    assert steps_of(plan) == {f"create Service {MEMBERS[3]}"}


def test_a_started_learners_claim_is_not_recreated() -> None:
    plan = apply_objects(cluster_state(without(LEARNER, Kind.CLAIM, MEMBERS[3])))
    assert plan is None or "PersistentVolumeClaim" not in str(steps_of(plan))


def test_a_removed_member_gets_no_objects() -> None:
    removed = (PendingCleanup(MEMBERS[4], retain_volume=False),)
    assert apply_objects(cluster_state(with_record(an_observation(Stage.STABLE), pending_cleanup=removed))) is None


def test_a_volume_that_was_lost_before_its_member_ever_started_is_replaced() -> None:
    observed = having(an_observation(Stage.STARTED), a_claim(MEMBERS[0], lost=True))
    assert deletions(decide(observed)) == {f"delete Pod {MEMBERS[0]}"}
    assert deletions(decide(without(observed, Kind.POD, MEMBERS[0]))) == {f"delete PersistentVolumeClaim {MEMBERS[0]}"}


def test_a_started_members_claim_is_kept_although_its_volume_is_lost() -> None:
    observed = having(an_observation(Stage.STABLE), a_claim(MEMBERS[0], lost=True))
    assert deletions(decide(without(not_responding(observed, MEMBERS[0]), Kind.POD, MEMBERS[0]))) == set()
