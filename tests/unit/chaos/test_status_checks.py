"""How long the status may contradict etcd, and which times don't count."""

import random
from collections.abc import Sequence
from itertools import count

import pytest

from e2e.chaos.status_checks import RENEWED_WITHIN, WITHIN, Comparison, Verdict, evaluate

HEALTH = "orders-x is Healthy in the status, but serves no linearizable read"
LEADER = "orders-x is the leader in the status, but orders-y is in etcd"
EVERY = 0.5
TOOK = 0.2
"""Duration of a comparison in seconds."""


def watch(
    begin: float, end: float, *contradictions: str, leader: str = "operator-1_a", renewed_until: float = 1e9
) -> list[Comparison]:
    """Return two comparisons per second with the same contradictions, while `leader` renews its Lease every 2 s."""
    found: list[Comparison] = []
    for turn in count():
        at = begin + turn * EVERY
        if at >= end:
            return found
        renewal = f"renewal {int(min(at, renewed_until) // 2)}"
        found.append(Comparison(at, at + TOOK, leader, renewal if leader else "", frozenset(contradictions)))
    raise AssertionError("unreachable")


def violations(comparisons: Sequence[Comparison], excluded: Sequence[tuple[float, float]] = ()) -> list[str]:
    return [each.message.partition(": ")[2] for each in evaluate(comparisons, excluded).violations]


def test_a_contradiction_of_more_than_10_seconds_is_a_violation() -> None:
    observed = [*watch(100, 110), *watch(110, 125, HEALTH), *watch(125, 140)]
    (violation,) = evaluate(observed).violations
    assert violation.message == f"the status contradicted etcd for 14.3 s, from 110.200 on: {HEALTH}"


def test_a_contradiction_of_10_seconds_is_allowed() -> None:
    observed = [*watch(100, 110), *watch(110, 110 + WITHIN + TOOK, HEALTH), *watch(121, 140)]
    assert violations(observed) == []
    assert evaluate(observed).longest == pytest.approx(WITHIN - TOOK)


def test_a_contradiction_that_lasts_until_the_end_of_the_run_counts() -> None:
    assert violations([*watch(100, 110), *watch(110, 125, HEALTH)]) == [HEALTH]


def test_one_comparison_without_the_contradiction_restarts_its_time() -> None:
    observed = [*watch(100, 109, HEALTH), *watch(109, 109.5), *watch(109.5, 118, HEALTH), *watch(118, 130)]
    assert violations(observed) == []


def test_the_times_of_different_contradictions_are_not_added_up() -> None:
    assert violations([*watch(100, 108, HEALTH), *watch(108, 116, LEADER), *watch(116, 130)]) == []


def test_overlapping_contradictions_are_timed_separately() -> None:
    assert violations([*watch(100, 108, HEALTH), *watch(108, 109, HEALTH, LEADER), *watch(109, 125, LEADER)]) == [
        LEADER
    ]


def test_contradictions_do_not_count_while_no_operator_is_active() -> None:
    assert violations(watch(100, 200, HEALTH, leader="")) == []


def test_the_time_after_the_operator_was_killed_does_not_count() -> None:
    observed = [*watch(90, 98), *watch(98, 125, HEALTH, renewed_until=106)]
    assert evaluate(observed).longest == pytest.approx(105.5 - 98.2)


def test_comparisons_after_the_last_renewal_of_the_lease_do_not_count() -> None:
    observed = [*watch(80, 92), *watch(92, 105.5, HEALTH, renewed_until=102)]
    assert evaluate(observed).longest == pytest.approx(101.5 - 92.2)


def test_an_operator_that_takes_over_has_10_seconds_to_correct_the_status() -> None:
    observed = [*watch(100, 108, HEALTH), *watch(108, 116, HEALTH, leader="operator-2_b"), *watch(116, 130)]
    assert violations(observed) == []
    assert violations([*observed[:32], *watch(116, 125, HEALTH, leader="operator-2_b")]) == [HEALTH]


def test_an_operator_that_was_paused_has_10_seconds_after_it_continues() -> None:
    paused = watch(106, 112, HEALTH, renewed_until=106)
    observed = [*watch(100, 106, HEALTH), *paused, *watch(112, 119, HEALTH), *watch(119, 130)]
    assert observed[18].began - 106 < RENEWED_WITHIN < 112 - 106
    assert violations(observed) == []
    assert violations([*observed[:24], *watch(112, 130, HEALTH)]) == [HEALTH]


def test_a_time_without_comparisons_interrupts_a_contradiction() -> None:
    assert violations([*watch(100, 106, HEALTH), *watch(106 + RENEWED_WITHIN, 115, HEALTH), *watch(115, 130)]) == []


def test_an_api_server_that_does_not_respond_interrupts_a_contradiction() -> None:
    silent = Comparison(106.0, 106.4)
    assert violations([*watch(100, 106, HEALTH), silent, *watch(106.5, 115, HEALTH), *watch(115, 130)]) == []


def test_after_an_outage_of_the_api_server_time_counts_from_the_first_lease_renewal() -> None:
    before, stale = watch(100, 106, HEALTH), watch(107, 110, HEALTH, renewed_until=105)
    observed = [*before, Comparison(106.0, 106.4), *stale, *watch(110, 120, HEALTH), *watch(120, 130)]
    assert evaluate(observed).longest == pytest.approx(119.5 - 110.2)


def test_excluded_times_do_not_count_and_10_seconds_are_allowed_after_them() -> None:
    observed = [*watch(100, 130, HEALTH), *watch(130, 140)]
    assert violations(observed, [(95.0, 121.0)]) == []
    assert violations(observed, [(95.0, 115.0)]) == [HEALTH]
    assert violations(observed, [(109.0, 110.0), (120.0, 121.0)]) == []


def test_a_contradiction_starts_when_the_first_comparison_has_found_it() -> None:
    slow = Comparison(100.0, 104.0, "operator-1_a", "renewal 50", frozenset({HEALTH}))
    observed = [slow, *watch(100.5, 112, HEALTH), *watch(112, 120)]
    assert evaluate(observed).longest == pytest.approx(111.5 - 104)


def test_the_order_of_the_comparisons_does_not_matter() -> None:
    observed = [*watch(100, 110), *watch(110, 125, HEALTH), *watch(125, 140)]
    shuffled = random.Random(1).sample(observed, len(observed))  # noqa: S311 - any other order
    assert evaluate(shuffled) == evaluate(observed)


def test_each_contradiction_is_reported_once_with_its_longest_time_the_longest_first() -> None:
    observed = [
        *watch(100, 115, HEALTH),
        *watch(115, 130),
        *watch(130, 150, HEALTH),
        *watch(150, 165, LEADER),
        *watch(165, 180),
    ]
    first, second = evaluate(observed).violations
    assert "19.3 s, from 130.200" in first.message
    assert LEADER in second.message


def test_only_comparisons_with_an_active_operator_are_counted() -> None:
    observed = [*watch(100, 110), *watch(110, 120, leader=""), *watch(120, 130)]
    counted = evaluate(observed).compared
    assert 30 < counted < 40, "comparisons after the last renewal of each leader don't count"
    assert evaluate(observed, [(90.0, 108.0)]).compared < counted - 12
    assert evaluate([]) == Verdict(compared=0)
