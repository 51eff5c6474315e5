"""Every member gets a Pod that starts etcd in the right way, and clients reach only members that may serve them."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

import pytest

from etcd_operator.observation import Cause, Problem, Unknown
from etcd_operator.plan.model import Delete, Patch
from etcd_operator.plan.planner import enable_traffic
from etcd_operator.plan.rules.objects import apply_objects
from etcd_operator.plan.rules.pods import ensure_pods, wait_for_members
from etcd_operator.plan.state import REQUEUE_SOON
from etcd_operator.record import Removal, RemovalCause
from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.names import BOOTSTRAP_DISABLED, initial_cluster, peer_url
from etcd_operator.resources.ownership import INSTANCE, MEMBER, member_labels
from etcd_operator.resources.pod import START_CHECK_CONTAINER
from etcd_operator.resources.secret import INITIAL_CLUSTER
from tests.builders import (
    CLUSTER_ID,
    IDENTITY,
    MEMBERS,
    Stage,
    a_claim,
    a_joining_pod,
    a_member,
    a_node,
    a_pod,
    a_spec,
    an_observation,
    having,
    listing,
    losing,
    not_responding,
    not_serving_clients,
    on_nodes,
    with_data,
    with_joining,
    with_learner,
    with_record,
    with_spec,
    without,
    without_pod_of,
)
from tests.unit.plan.decide import cluster_state, created_body, decide, deletions, steps_of

if TYPE_CHECKING:
    from etcd_operator.api.cluster import Json
    from etcd_operator.etcd.client import Member
    from etcd_operator.observation import Claim, Observation, Pod

ONE, B_NAME, C, D = MEMBERS[:4]
MAY_BOOTSTRAP = initial_cluster(IDENTITY, MEMBERS[:3], a_spec().tls)
A, B, LATE = a_member(MEMBERS[0]), a_member(MEMBERS[1]), a_member(MEMBERS[2], started=False)
LOST = Problem(Cause.DATA_LOST, "the data is gone")


def state_of(pod: Json) -> str:
    """Return how the Pod would start etcd with an empty data directory: new, existing or never."""
    checks = [check for check in pod["spec"]["initContainers"] if check["name"] == START_CHECK_CONTAINER]
    arguments = " ".join(argument for each in (*pod["spec"]["containers"], *checks) for argument in each["args"])
    if f"--initial-cluster={BOOTSTRAP_DISABLED}" in arguments:
        return "never"
    assert checks, "the Pod has no start check before a first start"
    return "new" if "--initial-cluster-state=new" in arguments else "existing"


def test_a_joining_member_never_bootstraps_a_cluster_even_if_the_cluster_id_is_missing_in_the_status() -> None:
    observed = with_record(with_joining(an_observation(Stage.STABLE), D, ready=False), cluster_id=None)
    plan = ensure_pods(cluster_state(not_responding(observed)))
    assert plan is not None
    assert state_of(created_body(plan, "Pod", D)) == "existing"


def test_all_initial_members_start_at_the_same_time() -> None:
    plan = decide(an_observation(Stage.SECRETS_CREATED))
    assert steps_of(plan) == {f"create Pod {member}" for member in MEMBERS[:3]}
    assert {state_of(created_body(plan, "Pod", member)) for member in MEMBERS[:3]} == {"new"}


@pytest.mark.parametrize("kind", [Kind.SERVICE, Kind.CLAIM, Kind.SECRET])
def test_no_pod_is_created_before_its_service_claim_and_secret(kind: Kind) -> None:
    plan = decide(without(an_observation(Stage.SECRETS_CREATED), kind, ONE))
    assert f"create Pod {ONE}" not in steps_of(plan)


def test_no_initial_pod_is_created_before_the_services_of_all_members() -> None:
    plan = decide(without(an_observation(Stage.SECRETS_CREATED), Kind.SERVICE, MEMBERS[2]))
    assert not any("Pod orders-" in word for word in steps_of(plan))


def test_no_pod_is_created_on_a_claim_that_is_being_deleted() -> None:
    observed = having(an_observation(Stage.SECRETS_CREATED), a_claim(ONE, deleting=True))
    assert f"create Pod {ONE}" not in steps_of(decide(observed))


@pytest.mark.parametrize("stage", [Stage.STARTED, Stage.STABLE])
@pytest.mark.parametrize(
    "old", [a_pod(ONE, deleting=True), a_pod(ONE, deleting=True, finished=True)], ids=["running", "finished"]
)
def test_no_pod_is_created_while_the_previous_one_is_terminating(stage: Stage, old: Pod) -> None:
    plan = decide(having(an_observation(stage), old))
    assert not any(word.endswith(f"Pod {ONE}") for word in steps_of(plan))


@pytest.mark.parametrize("stage", [Stage.BOOTSTRAPPED, Stage.BOOTSTRAP_DISABLED, Stage.STABLE])
@pytest.mark.parametrize("answered", [True, False])
def test_after_bootstrap_a_recreated_pod_never_starts_with_an_empty_data_directory(
    stage: Stage, *, answered: bool
) -> None:
    """After a loss of quorum, one Pod that may still bootstrap is enough to start a second cluster."""
    observed = without(an_observation(stage), Kind.POD, ONE)
    plan = decide(observed if answered else not_responding(observed))
    assert state_of(created_body(plan, "Pod", ONE)) == "never"


def test_an_initial_member_that_never_started_joins_the_existing_cluster() -> None:
    observed = listing(without(an_observation(Stage.BOOTSTRAP_DISABLED), Kind.POD, MEMBERS[2]), A, B, LATE)
    observed = having(observed, with_data(observed.secrets[MEMBERS[2]], {"initial-cluster": MAY_BOOTSTRAP.encode()}))
    assert state_of(created_body(decide(observed), "Pod", MEMBERS[2])) == "existing"


def test_a_member_that_was_removed_from_etcd_never_starts_with_an_empty_data_directory() -> None:
    observed = listing(without(an_observation(Stage.STABLE), Kind.POD, MEMBERS[2]), A, B)
    plan = ensure_pods(cluster_state(observed))
    assert plan is not None
    assert state_of(created_body(plan, "Pod", MEMBERS[2])) == "never"


def _never_started(initial_cluster_value: str) -> Observation:
    """Return a member that never started, whose Pod found no data, and whose Secret has this `initial-cluster`."""
    observed = listing(an_observation(Stage.BOOTSTRAP_DISABLED), A, B, LATE)
    secret = with_data(observed.secrets[MEMBERS[2]], {"initial-cluster": initial_cluster_value.encode()})
    return having(observed, secret, a_pod(MEMBERS[2], running=False, problem=LOST))


def test_a_pod_that_cannot_start_empty_is_replaced_if_its_member_never_started() -> None:
    assert f"delete Pod {MEMBERS[2]}" in deletions(decide(_never_started(MAY_BOOTSTRAP)))


def test_the_pod_of_a_member_with_disabled_bootstrap_is_not_replaced_repeatedly() -> None:
    observed = _never_started(BOOTSTRAP_DISABLED)
    assert deletions(decide(observed)) == set()
    created = decide(without(observed, Kind.POD, MEMBERS[2]))
    assert state_of(created_body(created, "Pod", MEMBERS[2])) == "never"


@pytest.mark.parametrize("answered", [True, False])
def test_the_pod_of_a_member_that_lost_its_data_is_kept(*, answered: bool) -> None:
    observed = having(an_observation(Stage.STABLE), a_pod(ONE, running=False, problem=LOST))
    assert deletions(decide(observed if answered else not_responding(observed))) == set()


@pytest.mark.parametrize("stage", [Stage.STARTED, Stage.BOOTSTRAPPED, Stage.STABLE])
def test_a_finished_pod_is_replaced(stage: Stage) -> None:
    observed = having(not_responding(an_observation(stage), ONE), a_pod(ONE, running=False, finished=True))
    steps = [step for step in decide(observed).steps if isinstance(step, Delete)]
    assert [(step.kind, step.target) for step in steps] == [(Kind.POD, observed.pods[ONE].meta)]


def test_a_finished_pod_is_kept_while_its_etcd_serves() -> None:
    assert steps_of(decide(having(an_observation(Stage.STABLE), a_pod(ONE, voter=True, finished=True)))) == set()


def test_before_bootstrap_outdated_pods_are_replaced() -> None:
    observed = with_spec(an_observation(Stage.STARTED), image={"repository": "example.com/other"})
    assert deletions(decide(observed)) == {f"delete Pod {member}" for member in MEMBERS[:3]}


def test_after_bootstrap_an_outdated_pod_that_does_not_run_is_replaced() -> None:
    observed = with_spec(an_observation(Stage.STABLE), image={"repository": "example.com/other"})
    stuck = a_pod(ONE, running=False, problem=Problem(Cause.IMAGE, "not found"))
    assert deletions(decide(having(not_responding(observed, ONE), stuck))) == {f"delete Pod {ONE}"}


def test_members_are_added_to_the_service_only_after_their_bootstrap_is_disabled() -> None:
    assert _added_to_service(an_observation(Stage.BOOTSTRAPPED)) == set()
    assert _added_to_service(an_observation(Stage.BOOTSTRAP_DISABLED)) == set(MEMBERS[:3])


def test_members_are_added_to_the_service_only_after_the_cluster_id_is_recorded() -> None:
    assert _added_to_service(an_observation(Stage.HEALTHY)) == set()


def test_a_member_that_may_still_bootstrap_is_not_added_to_the_service() -> None:
    observed = an_observation(Stage.BOOTSTRAP_DISABLED)
    observed = having(observed, with_data(observed.secrets[ONE], {"initial-cluster": MAY_BOOTSTRAP.encode()}))
    assert _added_to_service(observed) == {MEMBERS[1], MEMBERS[2]}


@pytest.mark.parametrize(
    "entry",
    [a_member(MEMBERS[2], started=False), a_member(MEMBERS[2], learner=True), None],
    ids=["never started", "learner", "not in the list"],
)
def test_only_a_voter_that_has_started_is_added_to_the_service(entry: Member | None) -> None:
    members = (A, B) if entry is None else (A, B, entry)
    assert MEMBERS[2] not in _added_to_service(listing(an_observation(Stage.BOOTSTRAP_DISABLED), *members))


def test_no_member_is_added_to_the_service_while_etcd_is_unreachable() -> None:
    assert _added_to_service(not_responding(an_observation(Stage.BOOTSTRAP_DISABLED))) == set()


def test_a_terminating_pod_is_not_added_to_the_service() -> None:
    observed = having(an_observation(Stage.BOOTSTRAP_DISABLED), a_pod(ONE, deleting=True))
    assert _added_to_service(observed) == {MEMBERS[1], MEMBERS[2]}


def test_a_member_that_is_being_removed_is_not_added_to_the_service() -> None:
    observed = with_record(
        an_observation(Stage.BOOTSTRAP_DISABLED), removing=Removal(ONE, RemovalCause.SCALE_DOWN, "chosen")
    )
    plan = enable_traffic(cluster_state(observed))
    assert plan is not None
    assert steps_of(plan) == {f"patch Pod {MEMBERS[1]}", f"patch Pod {MEMBERS[2]}"}


def test_a_recreated_pod_of_a_voter_is_added_to_the_service() -> None:
    assert _added_to_service(having(an_observation(Stage.STABLE), a_pod(ONE))) == {ONE}


def _added_to_service(observed: Observation) -> set[str]:
    plan = decide(observed)
    return {
        step.name
        for step in plan.steps
        if isinstance(step, Patch)
        and step.kind is Kind.POD
        and step.patch == {"metadata": {"labels": {"etcd-operator.dev/serving": "true"}}}
    }


def test_the_plan_names_members_that_are_still_starting() -> None:
    observed = having(an_observation(Stage.STARTED), a_pod(MEMBERS[1], running=False))
    plan = decide(observed)
    assert plan.steps == ()
    assert plan.message == f"waiting for {MEMBERS[1]} to start"
    assert 0 < plan.requeue_after <= 1


def test_during_bootstrap_etcd_is_checked_again_within_half_a_second() -> None:
    plan = decide(an_observation(Stage.STARTED))
    assert plan.steps == ()
    assert 0 < plan.requeue_after < 0.5


def leaving(observed: Observation, cause: RemovalCause) -> Observation:
    """Return `observed` with C chosen for removal and without its Pod."""
    observed = with_record(observed, removing=Removal(C, cause, "chosen"))
    return without(not_responding(observed, C), Kind.POD, C)


def pod_changes(observed: Observation) -> set[str]:
    """Return which Pods are created or deleted."""
    plan = ensure_pods(cluster_state(observed))
    return set() if plan is None else steps_of(plan)


NODE_NOT_READY = on_nodes(an_observation(Stage.STABLE), node_3=a_node("node-3", ready=False))
BEING_REMOVED: dict[str, tuple[Observation, bool]] = {
    "scale down": (leaving(an_observation(Stage.STABLE), RemovalCause.SCALE_DOWN), True),
    "scale down, and no quorum responds": (
        not_responding(leaving(an_observation(Stage.STABLE), RemovalCause.SCALE_DOWN)),
        False,
    ),
    "data lost": (leaving(an_observation(Stage.STABLE), RemovalCause.DATA_LOST), True),
    "data lost, and no quorum responds": (
        not_responding(leaving(an_observation(Stage.STABLE), RemovalCause.DATA_LOST)),
        True,
    ),
    "node not ready": (leaving(NODE_NOT_READY, RemovalCause.NODE_LOST), False),
}


@pytest.mark.parametrize(("observed", "stays_down"), BEING_REMOVED.values(), ids=BEING_REMOVED)
def test_a_member_that_is_being_removed_gets_a_new_pod_only_if_it_may_be_needed(
    observed: Observation, *, stays_down: bool
) -> None:
    assert pod_changes(observed) == (set() if stays_down else {f"create Pod {C}"})


FORCE_DELETED = without_pod_of(not_responding(NODE_NOT_READY, C), C)
"""The Pod of C was deleted by force while its node was not ready."""

NEVER_STARTED = having(
    listing(FORCE_DELETED, A, B, LATE), with_data(FORCE_DELETED.secrets[C], {INITIAL_CLUSTER: MAY_BOOTSTRAP.encode()})
)


@pytest.mark.parametrize(
    ("observed", "new"),
    [
        (FORCE_DELETED, False),
        (not_responding(FORCE_DELETED), False),
        (having(FORCE_DELETED, a_node("node-3")), True),
        (having(FORCE_DELETED, a_node("node-3", exists=False, ready=False)), True),
        (NEVER_STARTED, True),
    ],
    ids=["not ready", "not ready, and no quorum responds", "ready again", "deleted", "not ready, but C never started"],
)
def test_no_pod_is_created_while_the_last_process_may_still_write_to_the_volume(
    observed: Observation, *, new: bool
) -> None:
    assert pod_changes(observed) == ({f"create Pod {C}"} if new else set())


def test_other_members_get_their_missing_pods_while_one_is_being_removed() -> None:
    observed = leaving(an_observation(Stage.STABLE), RemovalCause.SCALE_DOWN)
    assert pod_changes(without(not_responding(observed, B_NAME), Kind.POD, B_NAME)) == {f"create Pod {B_NAME}"}


def test_the_finished_pod_of_a_member_that_is_being_removed_is_deleted() -> None:
    observed = with_record(
        not_responding(an_observation(Stage.STABLE), C), removing=Removal(C, RemovalCause.DATA_LOST, "chosen")
    )
    assert pod_changes(having(observed, a_pod(C, running=False, finished=True))) == {f"delete Pod {C}"}


JOINING = with_joining(an_observation(Stage.STABLE), D, ready=False)


def test_the_pod_of_a_joining_member_waits_and_asks_only_healthy_members() -> None:
    observed = not_responding(JOINING, C)
    plan = ensure_pods(cluster_state(observed))
    assert plan is not None
    pod = created_body(plan, "Pod", D)
    assert state_of(pod) == "existing"
    arguments = pod["spec"]["initContainers"][-1]["args"]
    asked = ",".join(peer_url(IDENTITY, member, a_spec().tls) for member in (ONE, B_NAME))
    assert {"--wait", f"--peers={asked}", f"--cluster-id={CLUSTER_ID:x}"} <= set(arguments)


@pytest.mark.parametrize("kind", [Kind.SERVICE, Kind.CLAIM, Kind.SECRET])
def test_a_joining_member_gets_no_pod_before_its_service_claim_and_secret(kind: Kind) -> None:
    assert pod_changes(without(JOINING, kind, D)) == set()


def test_a_joining_member_gets_a_pod_although_another_members_service_is_missing() -> None:
    assert pod_changes(without(JOINING, Kind.SERVICE, C)) == {f"create Pod {D}"}


def test_a_joining_member_gets_no_pod_while_etcd_is_unreachable() -> None:
    assert pod_changes(not_responding(JOINING)) == set()


def test_a_joining_member_gets_no_pod_without_a_healthy_member_to_ask() -> None:
    views = {name: replace(view, status=Unknown("no answer")) for name, view in JOINING.etcd.views.items()}
    assert pod_changes(replace(JOINING, etcd=replace(JOINING.etcd, views=views))) == set()


def test_a_learner_that_has_started_never_restarts_with_an_empty_data_directory() -> None:
    observed = without(with_learner(JOINING, D), Kind.POD, D)
    plan = ensure_pods(cluster_state(observed))
    assert plan is not None
    assert state_of(created_body(plan, "Pod", D)) == "never"


def test_a_learner_that_never_started_may_start_with_an_empty_data_directory() -> None:
    plan = ensure_pods(cluster_state(with_learner(JOINING, D, started=False)))
    assert plan is not None
    assert state_of(created_body(plan, "Pod", D)) == "existing"


@pytest.mark.parametrize("asks", [(MEMBERS[4], MEMBERS[5]), (C,)], ids=["they were removed", "it is down"])
def test_a_joining_members_pod_is_replaced_if_no_member_that_it_asks_serves(asks: tuple[str, ...]) -> None:
    observed = having(not_responding(JOINING, C), a_joining_pod(D, peers=asks))
    plan = ensure_pods(cluster_state(observed))
    assert plan is not None
    assert [step.why for step in plan.steps] == [f"{D} only knows unhealthy members"]
    assert steps_of(plan) == {f"delete Pod {D}"}


def test_a_joining_members_pod_is_kept_while_no_quorum_responds() -> None:
    observed = having(not_responding(JOINING, ONE, C), a_joining_pod(D, peers=(C,)))
    assert ensure_pods(cluster_state(observed)) is None


@pytest.mark.parametrize("has_run", [True, False])
@pytest.mark.parametrize("claim", [None, a_claim(D, deleting=True)], ids=["claim gone", "claim being deleted"])
def test_a_joining_members_pod_without_a_claim_is_replaced_unless_etcd_has_run(
    claim: Claim | None, *, has_run: bool
) -> None:
    observed = having(JOINING, replace(a_joining_pod(D, peers=(ONE,)), etcd_has_run=has_run))
    observed = without(observed, Kind.CLAIM, D) if claim is None else having(observed, claim)
    assert pod_changes(observed) == (set() if has_run else {f"delete Pod {D}"})


def test_a_voter_keeps_its_pod_while_its_claim_is_being_deleted() -> None:
    assert pod_changes(having(an_observation(Stage.STABLE), a_claim(ONE, deleting=True))) == set()


def test_a_joining_member_that_has_started_gets_its_pod_back_without_a_quorum() -> None:
    observed = without(with_learner(JOINING, D), Kind.POD, D)
    plan = ensure_pods(cluster_state(not_responding(observed)))
    assert plan is not None
    assert state_of(created_body(plan, "Pod", D)) == "never"


def test_members_that_do_not_serve_are_reported_when_there_is_nothing_to_do() -> None:
    plan = decide(not_responding(an_observation(Stage.STABLE), C))
    assert (plan.action, plan.steps) == ("WaitForMembers", ())
    assert plan.message == f"waiting for {C} to be ready"
    assert wait_for_members(cluster_state(an_observation(Stage.STABLE))) is None
    assert wait_for_members(cluster_state(an_observation(Stage.STARTED))) is None


KEPT: dict[str, Observation] = {
    "one that it asks is a healthy member": having(JOINING, a_joining_pod(D, peers=(MEMBERS[4], C))),
    "it asks no member": having(JOINING, a_joining_pod(D, peers=())),
    "its start check has ended": having(
        JOINING, replace(a_joining_pod(D, peers=(MEMBERS[4],)), start_check_running=False, running=True)
    ),
    "etcd is unreachable": not_responding(having(JOINING, a_joining_pod(D, peers=(MEMBERS[4],)))),
    "it is terminating": having(JOINING, a_joining_pod(D, peers=(MEMBERS[4],), deleting=True)),
}


@pytest.mark.parametrize("observed", KEPT.values(), ids=KEPT)
def test_a_joining_members_pod_is_not_replaced_without_need(observed: Observation) -> None:
    assert pod_changes(observed) == set()


@pytest.mark.parametrize("entry", [a_member(D, learner=True), None], ids=["learner", "not in the list"])
def test_a_joining_member_is_not_added_to_the_service_before_it_votes(entry: Member | None) -> None:
    observed = with_joining(an_observation(Stage.STABLE), D)
    observed = having(
        observed, a_pod(D), with_data(observed.secrets[D], {"initial-cluster": BOOTSTRAP_DISABLED.encode()})
    )
    listed = (A, B, a_member(C)) if entry is None else (A, B, a_member(C), entry)
    assert enable_traffic(cluster_state(listing(observed, *listed))) is None


@pytest.mark.parametrize("started", [False, True])
def test_the_claim_of_a_joining_member_is_marked_as_soon_as_it_has_started(started: bool) -> None:  # noqa: FBT001
    observed = with_learner(with_joining(an_observation(Stage.STABLE), D), D)
    value = BOOTSTRAP_DISABLED if started else MAY_BOOTSTRAP
    observed = having(
        observed, with_data(observed.secrets[D], {"initial-cluster": value.encode()}), unmarked(observed.claims[D])
    )
    plan = apply_objects(cluster_state(observed))
    assert (plan is not None and f"patch PersistentVolumeClaim {D}" in steps_of(plan)) is started


def test_a_promoted_member_with_disabled_bootstrap_is_added_to_the_service() -> None:
    observed = with_learner(with_joining(an_observation(Stage.STABLE), D), D)
    observed = with_record(listing(observed, A, B, a_member(C), a_member(D)), voters=MEMBERS[:4], joining=())
    plan = enable_traffic(cluster_state(observed))
    assert plan is not None
    assert steps_of(plan) == {f"patch Pod {D}"}


def unmarked(claim: Claim) -> Claim:
    """Return the claim without the label that says that it has data of this cluster."""
    return replace(claim, meta=replace(claim.meta, labels=member_labels(IDENTITY, claim.meta.name)))


def test_a_member_is_added_to_the_service_only_when_its_claim_is_marked() -> None:
    observed = an_observation(Stage.BOOTSTRAP_DISABLED)
    plan = decide(having(observed, unmarked(observed.claims[C])))
    assert f"patch PersistentVolumeClaim {C}" in steps_of(plan)
    assert {f"patch Pod {ONE}", f"patch Pod {C}"} & steps_of(plan) == {f"patch Pod {ONE}"}


def test_a_voter_that_does_not_serve_clients_yet_is_not_added_to_the_service() -> None:
    observed = an_observation(Stage.BOOTSTRAP_DISABLED)
    plan, not_serving = (
        enable_traffic(cluster_state(observed)),
        enable_traffic(cluster_state(not_serving_clients(observed, C))),
    )
    assert plan is not None
    assert not_serving is not None
    assert steps_of(plan) - steps_of(not_serving) == {f"patch Pod {C}"}


def test_a_member_that_is_about_to_serve_is_checked_again_soon() -> None:
    plan = wait_for_members(cluster_state(not_serving_clients(an_observation(Stage.STABLE), C)))
    assert plan is not None
    assert (plan.message, plan.requeue_after) == (f"waiting for {C} to be ready", REQUEUE_SOON)
    plan = wait_for_members(
        cluster_state(not_responding(not_serving_clients(an_observation(Stage.STABLE), C), MEMBERS[1]))
    )
    assert plan is not None
    assert plan.requeue_after > REQUEUE_SOON


@pytest.mark.parametrize("value", [None, "another"])
def test_a_changed_member_label_is_restored_before_members_are_added_to_the_service(value: str | None) -> None:
    observed = an_observation(Stage.BOOTSTRAP_DISABLED)
    labels = {key: text for key, text in observed.pods[ONE].meta.labels.items() if key != MEMBER}
    changed = labels if value is None else {**labels, MEMBER: value}
    pod = replace(observed.pods[ONE], meta=replace(observed.pods[ONE].meta, labels=changed), member=value or ONE)
    plan = enable_traffic(cluster_state(replace(observed, pods={**observed.pods, ONE: pod})))
    assert plan is not None
    (step,) = plan.steps
    assert isinstance(step, Patch)
    assert step.patch == {"metadata": {"labels": {MEMBER: ONE}}}
    assert plan.message == f"someone changed the labels {MEMBER} of Pod {ONE}"


def test_argo_cds_tracking_label_is_removed_from_claims() -> None:
    observed = an_observation(Stage.STABLE)
    claim = observed.claims[ONE]
    labelled = replace(claim, meta=replace(claim.meta, labels={**claim.meta.labels, INSTANCE: "orders"}))
    plan = enable_traffic(cluster_state(having(observed, labelled)))
    assert plan is not None
    (step,) = plan.steps
    assert isinstance(step, Patch)
    assert step.kind is Kind.CLAIM
    assert step.patch == {"metadata": {"labels": {INSTANCE: None}}}


def test_the_labels_of_a_terminating_pod_are_not_restored() -> None:
    meta = replace(a_pod(ONE, deleting=True).meta, labels={})
    assert enable_traffic(cluster_state(having(an_observation(Stage.STABLE), replace(a_pod(ONE), meta=meta)))) is None


def test_a_replacement_may_run_on_the_node_of_the_member_that_it_replaces() -> None:
    observed = with_record(an_observation(Stage.STABLE), removing=Removal(C, RemovalCause.DATA_LOST, "chosen"))
    plan = decide(with_joining(losing(observed, C), D, ready=False))
    affinity = created_body(plan, "Pod", D)["spec"]["affinity"]["podAntiAffinity"]
    (preference,) = affinity["preferredDuringSchedulingIgnoredDuringExecution"]
    (condition,) = preference["podAffinityTerm"]["labelSelector"]["matchExpressions"]
    assert (condition["operator"], condition["values"]) == ("NotIn", [C])


def test_a_joining_member_makes_room_for_a_voter_only_without_a_quorum_and_without_data() -> None:
    observed = with_joining(an_observation(Stage.STABLE), D)
    no_place = Problem(Cause.UNSCHEDULABLE, "0/3 nodes are available")
    observed = having(observed, replace(observed.pods[ONE], running=False, problem=no_place))
    assert deletions(decide(not_responding(observed))) == {f"delete Pod {D}"}
    assert ensure_pods(cluster_state(not_responding(observed, ONE))) is None
    started = having(observed, with_data(observed.secrets[D], {INITIAL_CLUSTER: BOOTSTRAP_DISABLED.encode()}))
    assert deletions(decide(not_responding(started))) == set()
