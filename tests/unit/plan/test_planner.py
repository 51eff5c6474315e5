"""The plan as a whole: what holds at every stage, from an empty cluster to a stable one."""

from __future__ import annotations

import pytest

from etcd_operator.observation import Cause, Observation, Problem
from etcd_operator.plan.model import Create
from etcd_operator.resources.kinds import Kind
from tests.builders import (
    IDENTITY,
    MEMBERS,
    Stage,
    a_budget,
    a_claim,
    a_pod,
    a_spec,
    an_observation,
    having,
    not_responding,
    with_spec,
    without,
)
from tests.unit.plan.decide import decide, steps_of

STAGES = list(Stage)


def test_a_stable_cluster_needs_no_step_and_is_reconciled_again() -> None:
    plan = decide(an_observation(Stage.STABLE))
    assert (plan.action, plan.steps, plan.blocked) == ("Stable", (), ())
    assert 0 < plan.requeue_after <= 5


@pytest.mark.parametrize("size", [1, 3, 5, 7])
@pytest.mark.parametrize("tls", ["Mutual", "Off"])
def test_a_stable_cluster_needs_no_step_whatever_its_size_and_tls_settings(size: int, tls: str) -> None:
    spec = a_spec(replicas=size, tls={"client": tls, "peer": tls})
    assert steps_of(decide(an_observation(Stage.STABLE, members=size, spec=spec))) == set()


def test_a_cluster_whose_members_do_not_respond_is_not_changed() -> None:
    observed = an_observation(Stage.STABLE)
    plan = decide(not_responding(observed))
    assert (plan.steps, plan.record) == ((), observed.cluster.record)


@pytest.mark.parametrize("stage", STAGES)
def test_the_same_observation_gives_the_same_plan(stage: Stage) -> None:
    assert decide(an_observation(stage)) == decide(an_observation(stage))


@pytest.mark.parametrize("stage", STAGES)
def test_entropy_affects_only_the_names_of_new_members(stage: Stage) -> None:
    plans = [decide(an_observation(stage), entropy=bytes([seed] * 16)) for seed in (1, 2)]
    assert (plans[0] == plans[1]) is (stage is not Stage.EMPTY)


@pytest.mark.parametrize("stage", STAGES)
def test_a_plan_that_changes_the_record_has_no_steps(stage: Stage) -> None:
    observed = an_observation(stage)
    plan = decide(observed)
    assert plan.record == observed.cluster.record or plan.steps == ()


@pytest.mark.parametrize("stage", STAGES)
def test_a_printed_plan_contains_no_secrets(stage: Stage) -> None:
    observed = an_observation(stage)
    printed = repr(decide(observed)) + repr(observed)
    assert "PRIVATE KEY" not in printed
    assert "CERTIFICATE-----" not in printed


@pytest.mark.parametrize("stage", STAGES)
def test_every_step_has_a_reason(stage: Stage) -> None:
    assert all(step.why for step in decide(an_observation(stage)).steps)


@pytest.mark.parametrize("stage", [stage for stage in Stage if stage >= Stage.BOOTSTRAPPED])
@pytest.mark.parametrize("answered", [True, False])
def test_after_bootstrap_no_pod_is_created_that_could_bootstrap_another_cluster(
    stage: Stage, *, answered: bool
) -> None:
    """On an empty volume, `--initial-cluster-state=new` would bootstrap a second cluster with the same IDs."""
    observed = without(an_observation(stage), Kind.POD)
    for step in decide(observed if answered else not_responding(observed)).steps:
        if isinstance(step, Create) and step.kind is Kind.POD:
            assert "--initial-cluster-state=new" not in step.body["spec"]["containers"][0]["args"]


BLOCKED = Problem(Cause.IMAGE, "not found")


@pytest.mark.parametrize(
    "incomplete",
    [
        without(an_observation(Stage.STABLE), Kind.BUDGET),
        without(an_observation(Stage.STABLE), Kind.SERVICE, "orders"),
        having(an_observation(Stage.STABLE), a_budget(1)),
        having(an_observation(Stage.STABLE), a_claim(MEMBERS[2], owner=IDENTITY.uid)),
        without(an_observation(Stage.STABLE), Kind.SECRET, IDENTITY.client_secret),
        without(an_observation(Stage.STABLE), Kind.SECRET, IDENTITY.peer_ca_secret),
        without(an_observation(Stage.STABLE), Kind.CLAIM, MEMBERS[2]),
        having(an_observation(Stage.STABLE), a_pod(MEMBERS[2], running=False, problem=BLOCKED)),
    ],
    ids=["budget", "client Service", "budget's size", "claim's owner", "client Secret", "CA", "claim", "image"],
)
def test_a_missing_pod_is_created_whatever_else_is_wrong(incomplete: Observation) -> None:
    assert f"create Pod {MEMBERS[0]}" in steps_of(decide(without(incomplete, Kind.POD, MEMBERS[0])))


@pytest.mark.parametrize(
    "incomplete",
    [
        without(an_observation(Stage.BOOTSTRAPPED), Kind.BUDGET),
        without(an_observation(Stage.BOOTSTRAPPED), Kind.SERVICE, "orders"),
        without(an_observation(Stage.BOOTSTRAPPED), Kind.SECRET, IDENTITY.peer_ca_secret),
        without(an_observation(Stage.BOOTSTRAPPED), Kind.POD, MEMBERS[2]),
    ],
    ids=["budget", "client Service", "CA", "Pod"],
)
def test_bootstrap_is_disabled_for_members_whatever_else_is_wrong(incomplete: Observation) -> None:
    assert f"write credentials {MEMBERS[0]}" in steps_of(decide(incomplete))


@pytest.mark.parametrize("stage", STAGES)
def test_every_cluster_is_reconciled_again_within_five_seconds(stage: Stage) -> None:
    for observed in (
        an_observation(stage),
        not_responding(an_observation(stage)),
        with_spec(an_observation(stage), paused=True),
    ):
        assert 0 <= decide(observed).requeue_after <= 5


def test_a_blocked_cluster_is_not_reported_as_stable() -> None:
    plan = decide(without(an_observation(Stage.STABLE), Kind.CLAIM, MEMBERS[2]))
    assert plan.action == "Blocked"
