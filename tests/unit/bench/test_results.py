"""The goals, ratios and result files of the benchmarks."""

import json
from pathlib import Path

import pytest

from e2e.bench import create, report
from e2e.bench.results import Goal, Result, missed, ratio


@pytest.mark.parametrize(
    ("relation", "value", "met"), [("≤", 1.6, True), ("≤", 1.61, False), ("<", 1.99, True), ("<", 2.0, False)]
)
def test_a_bound_is_included_unless_the_relation_is_less_than(relation: str, value: float, *, met: bool) -> None:
    bound = 1.6 if relation == "≤" else 2.0
    goal = Goal("figure", "≤" if relation == "≤" else "<", bound)
    assert goal.met(value) is met
    assert missed([goal], {"figure": value}) == (() if met else (goal,))


def test_a_verdict_has_the_goal_and_the_measured_value() -> None:
    goal = Goal("ratio", "≤", 1.6)
    assert goal.verdict({"ratio": 1.25}) == "ratio ≤ 1.6: met, it is 1.25"
    assert goal.verdict({"ratio": 2.5}) == "ratio ≤ 1.6: NOT met, it is 2.5"


def test_a_goal_that_was_not_measured_is_neither_met_nor_missed() -> None:
    goal = Goal("ratio_caching_dns", "≤", 1.6)
    assert goal.verdict({}) == "ratio_caching_dns ≤ 1.6: not measured on this cluster"
    assert missed([goal], {}) == ()


def test_a_ratio_compares_the_medians() -> None:
    ours = [{"seconds": seconds} for seconds in (6.0, 60.0, 9.0)]
    baseline = [{"seconds": seconds} for seconds in (0.1, 6.0, 8.0)]
    assert ratio(ours, baseline, of="seconds") == 1.5


def test_a_ratio_can_compare_figures_with_different_names() -> None:
    assert ratio([{"beyond": 3.0}], [{"seconds": 2.0}], of="beyond", over="seconds") == 1.5


def test_each_dns_setting_is_compared_with_the_baseline_with_plain_dns() -> None:
    ours = [{"dns": "plain", "seconds": 8.0}, {"dns": "caching", "seconds": 9.0}]
    assert create.figures(ours, [{"seconds": 5.0}]) == {"ratio": 1.6, "ratio_caching_dns": 1.8}


def test_there_is_only_one_ratio_if_dns_cannot_be_switched() -> None:
    assert create.figures([{"dns": "plain", "seconds": 8.0}], [{"seconds": 5.0}]) == {"ratio": 1.6}


def test_the_file_has_the_runs_of_both_sides_and_the_figures(tmp_path: Path) -> None:
    result = Result("create", [{"seconds": 8.0}], [{"seconds": 5.0}], {"ratio": 1.6})
    file = report.write(result, tmp_path / "build" / "bench")
    assert file.name == "create.json"
    assert json.loads(file.read_text()) == {
        "scenario": "create",
        "runs": [{"seconds": 8.0}],
        "baseline": [{"seconds": 5.0}],
        "ratio": 1.6,
    }


def test_the_file_has_no_baseline_if_the_scenario_has_none() -> None:
    document = Result("idle", [{"api_writes": 0}], figures={"api_writes": 0}).document()
    assert document == {"scenario": "idle", "runs": [{"api_writes": 0}], "api_writes": 0}
