"""When rejected steps are retried, and when they are reported."""

from __future__ import annotations

from etcd_operator.api.conditions import BlockReason
from etcd_operator.plan.model import Blocker
from etcd_operator.runtime.backoff import (
    ETCD_LAST_RETRY,
    ETCD_QUIET,
    ETCD_RETRY,
    FAILURE_QUIET,
    FIRST_RETRY,
    LAST_RETRY,
    Backoff,
)

CLAIM, BUDGET = ("Create", "PersistentVolumeClaim orders-bbbbb"), ("Create", "PodDisruptionBudget orders")
ADD = ("AddLearner", "orders-fffff")
UNHEALTHY = Blocker("add", BlockReason.REJECTED_BY_ETCD, "unhealthy cluster")
TIMED_OUT = Blocker("create", BlockReason.API_SERVER, "timed out")
QUOTA_EXCEEDED = Blocker("create", BlockReason.REJECTED_BY_KUBERNETES, "exceeded quota")


def test_a_step_that_was_never_rejected_is_due() -> None:
    backoff = Backoff()
    assert backoff.due(CLAIM, 0)
    assert backoff.next_try(0) is None
    assert list(backoff.blocks(0)) == []


def test_only_the_rejected_step_is_delayed() -> None:
    backoff = Backoff()
    backoff.refused(CLAIM, QUOTA_EXCEEDED, 100)
    assert not backoff.due(CLAIM, 100)
    assert backoff.due(BUDGET, 100)
    assert backoff.due(CLAIM, 100 + FIRST_RETRY)
    assert list(backoff.blocks(100)) == [QUOTA_EXCEEDED]


def test_the_delay_doubles_with_each_rejection_up_to_a_limit() -> None:
    backoff, delays = Backoff(), list[float]()
    for _ in range(10):
        backoff.refused(CLAIM, QUOTA_EXCEEDED, 0)
        delays.append(backoff.next_try(0) or 0)
    assert delays[:4] == [0.5, 1, 2, 4]
    assert delays[-1] == LAST_RETRY


def test_the_delay_stays_at_its_limit_after_weeks_of_rejections() -> None:
    backoff = Backoff()
    for turn in range(30_000):
        backoff.refused(CLAIM, QUOTA_EXCEEDED, turn * LAST_RETRY)
    assert backoff.next_try(29_999 * LAST_RETRY) == LAST_RETRY


def test_the_next_retry_is_when_the_first_step_is_due() -> None:
    backoff = Backoff()
    for _ in range(5):
        backoff.refused(CLAIM, QUOTA_EXCEEDED, 0)
    backoff.refused(BUDGET, QUOTA_EXCEEDED, 0)
    assert backoff.next_try(0) == FIRST_RETRY
    assert backoff.next_try(1000) == 0


def test_steps_that_succeeded_or_are_no_longer_planned_are_forgotten() -> None:
    backoff = Backoff()
    backoff.refused(CLAIM, QUOTA_EXCEEDED, 0)
    backoff.refused(BUDGET, QUOTA_EXCEEDED, 0)
    backoff.done(CLAIM)
    assert backoff.due(CLAIM, 0)
    backoff.retain_only([CLAIM])
    assert backoff.due(BUDGET, 0)
    assert backoff.next_try(0) is None


def test_a_rejection_by_etcd_is_first_retried_at_a_fixed_interval_and_not_reported() -> None:
    backoff = Backoff()
    for turn in range(60):
        now = turn * ETCD_RETRY
        backoff.refused(ADD, UNHEALTHY, now, by_etcd=True)
        assert backoff.next_try(now) == ETCD_RETRY
        assert list(backoff.blocks(now)) == []


def test_a_lasting_rejection_by_etcd_is_reported_and_retried_less_often() -> None:
    backoff = Backoff()
    backoff.refused(ADD, UNHEALTHY, 100, by_etcd=True)
    assert list(backoff.blocks(100 + ETCD_QUIET - 0.1)) == []
    assert list(backoff.blocks(100 + ETCD_QUIET)) == [UNHEALTHY]
    delays = list[float]()
    for turn in range(5):
        now = 100 + ETCD_QUIET + turn
        backoff.refused(ADD, UNHEALTHY, now, by_etcd=True)
        delays.append(backoff.next_try(now) or 0)
    assert delays == [0.5, 1, 2, 2, 2]
    assert delays[-1] == ETCD_LAST_RETRY
    assert list(backoff.blocks(200)) == [UNHEALTHY]


def test_rejections_by_etcd_are_reported_only_after_its_health_interval_of_5_seconds() -> None:
    assert ETCD_QUIET > 5


def test_the_latest_message_is_reported_and_the_time_counts_from_the_first_rejection() -> None:
    backoff = Backoff()
    backoff.refused(ADD, UNHEALTHY, 0, by_etcd=True)
    later = Blocker("add", BlockReason.REJECTED_BY_ETCD, "too many learners")
    backoff.refused(ADD, later, ETCD_QUIET - 1, by_etcd=True)
    assert list(backoff.blocks(ETCD_QUIET)) == [later]


def test_a_success_restarts_the_time_before_a_rejection_by_etcd_is_reported() -> None:
    backoff = Backoff()
    backoff.refused(ADD, UNHEALTHY, 0, by_etcd=True)
    backoff.done(ADD)
    backoff.refused(ADD, UNHEALTHY, ETCD_QUIET, by_etcd=True)
    assert list(backoff.blocks(ETCD_QUIET)) == []


def test_a_rejection_by_kubernetes_is_reported_at_once() -> None:
    backoff = Backoff()
    backoff.refused(ADD, UNHEALTHY, 0, by_etcd=True)
    backoff.refused(CLAIM, QUOTA_EXCEEDED, 0)
    assert list(backoff.blocks(0)) == [QUOTA_EXCEEDED]
    assert backoff.next_try(0) == ETCD_RETRY


def test_the_time_until_a_failure_is_reported_counts_from_the_start_of_the_first_call() -> None:
    backoff = Backoff()
    backoff.failed(CLAIM, TIMED_OUT, 1, since=0)
    backoff.failed(CLAIM, TIMED_OUT, 2, since=2)
    assert list(backoff.blocks(FAILURE_QUIET - 0.1)) == []
    assert list(backoff.blocks(FAILURE_QUIET)) == [TIMED_OUT]


def test_the_servers_retry_after_is_respected_up_to_a_limit() -> None:
    for asked, waited in ((7, 7), (3600, LAST_RETRY)):
        backoff = Backoff()
        backoff.failed(CLAIM, TIMED_OUT, 0, since=0, retry_after=asked)
        assert backoff.next_try(0) == waited
