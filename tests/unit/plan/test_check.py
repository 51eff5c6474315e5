"""No plan with two disruptions or two changes of the record leaves the planner."""

import itertools
from dataclasses import replace

import pytest

from etcd_operator.api.conditions import Action, BlockReason
from etcd_operator.controllers.cluster import ClusterReconciler
from etcd_operator.plan import planner
from etcd_operator.plan.check import ConflictingPlansError, checked, combined
from etcd_operator.plan.model import AddLearner, Delete, Downgrade, MoveLeader, Patch, Plan, Promote, Remove, save
from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.ownership import serving_label, traffic_stop
from tests.builders import MEMBERS, NOW, START_CHECK, Stage, a_meta, an_observation, with_spec
from tests.unit.plan.decide import cluster_state, decide

A, B, C = MEMBERS[:3]
STATE = cluster_state(an_observation(Stage.STABLE))
DISRUPTIONS = (
    AddLearner("new", "https://new", "add"),
    Promote("new", 7, "promote"),
    Remove(A, 1, "remove"),
    MoveLeader(B, 2, "move"),
    Downgrade(A, "3.5", "downgrade"),
    Patch(Kind.POD, a_meta(B), {"metadata": traffic_stop(NOW)}, "stop traffic"),
    Delete(Kind.POD, a_meta(C), "restart"),
)
HARMLESS = (
    Patch(Kind.POD, a_meta(A), {"metadata": {"labels": serving_label()}}, "serve"),
    Delete(Kind.POD, a_meta("removed"), "clean up"),
    Delete(Kind.SECRET, a_meta(A), "clean up"),
)


def doing(*steps, action=Action.ROLLING_RESTART, **fields):
    return Plan(action, "words", STATE.record, steps, **fields)


@pytest.mark.parametrize("steps", list(itertools.combinations(DISRUPTIONS, 2)), ids=lambda two: two[0].why + two[1].why)
def test_two_disruptions_are_rejected_whether_one_rule_planned_them_or_two(steps):
    for plans in ([doing(*steps)], [doing(step) for step in steps]):
        with pytest.raises(ConflictingPlansError, match=f"{steps[0].why}; {steps[1].why}"):
            checked(STATE, combined(STATE, plans))


@pytest.mark.parametrize("step", DISRUPTIONS, ids=lambda step: step.why)
def test_one_disruption_runs_together_with_other_steps(step):
    plan = checked(STATE, combined(STATE, [doing(*HARMLESS, action=Action.CLEAN_UP), doing(step, requeue_after=0.25)]))
    assert (plan.action, plan.steps, plan.requeue_after) == (Action.CLEAN_UP, (*HARMLESS, step), 0.25)


def test_all_members_stop_at_once_only_if_none_is_meant_to_run():
    stop = doing(*(Delete(Kind.POD, a_meta(name), "stop") for name in (A, B, C)), action=Action.HIBERNATE)
    assert checked(cluster_state(with_spec(STATE.observed, replicas=0)), stop).steps == stop.steps
    with pytest.raises(ConflictingPlansError):
        checked(STATE, stop)


def test_one_change_of_the_record_is_kept_and_a_second_is_rejected():
    one, other = (save(Action.CLEAN_UP, name, replace(STATE.record, joining=(name,))) for name in ("one", "other"))
    assert combined(STATE, [doing(), one]).record == one.record
    with pytest.raises(ConflictingPlansError, match="two changes of the record: one; other"):
        combined(STATE, [one, other])


@pytest.mark.parametrize("rules", ["ALONE", "TOGETHER"])
def test_a_rule_with_two_disruptions_does_nothing_and_the_status_says_why(rules, monkeypatch):
    monkeypatch.setattr(planner, rules, (lambda _: doing(*DISRUPTIONS[:2]),))
    with pytest.raises(ConflictingPlansError):
        decide(STATE.observed)
    unused = dict.fromkeys(("kube", "recorder", "metrics", "etcd", "remaining"))
    reconciler = ClusterReconciler(**unused, namespace="shop", name="orders", start_check=START_CHECK)
    decision = reconciler.decide(STATE.observed, restricted=False)
    assert decision.steps == ()
    assert decision.status(decision.blocked)["plan"]["blocked"][0]["reason"] == BlockReason.CONFLICTING_PLANS
