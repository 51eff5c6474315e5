"""Measures a rotation of both CAs while an application writes, and compares it with two changes of a setting."""

import time
from collections.abc import Callable
from typing import TYPE_CHECKING, Final

from e2e.bench.events import MARGIN, SHOWN
from e2e.bench.harness import Bench, Scenario
from e2e.bench.results import Goal, Result, Run, median_of, ratio
from e2e.bench.subjects import HEALTHY_BEFORE_EVENT, VOTERS, OperatorCluster, ours
from e2e.bench.writer import Writer
from e2e.support.rotation import awaits_confirmation, complete_rotation, request_rotation

if TYPE_CHECKING:
    from e2e.bench.history import History

FIRST_SNAPSHOT_COUNT: Final = 10_000


def _measure(bench: Bench) -> Result:
    runs: list[Run] = []
    baseline: list[Run] = []
    with bench.cleared(), ours(bench) as subject:
        for number in range(1, bench.runs + 1):
            runs.append(_rotation(subject, number))
            _print(bench, f"run {number}, rotation", runs[-1])
            baseline.append(_two_rollouts(subject, number))
            _print(bench, f"run {number}, two rollouts", baseline[-1])
    figures = {
        "ratio": ratio(runs, baseline, of="seconds"),
        "seconds": median_of(runs, "seconds"),
        "longest_write_gap_ms": median_of(runs, "longest_write_gap_ms"),
        "failed_writes": sum(run["failed_writes"] for run in runs),
        "baseline_failed_writes": sum(run["failed_writes"] for run in baseline),
    }
    return Result("rotate-ca", runs, baseline, figures)


def _rotation(subject: OperatorCluster, number: int) -> Run:
    rotation = ""

    def begin() -> None:
        nonlocal rotation
        request_rotation(subject.cluster, f"run-{number}")
        rotation = awaits_confirmation(subject.cluster)

    return _in_turn(subject, begin, lambda: complete_rotation(subject.cluster, rotation))


def _two_rollouts(subject: OperatorCluster, number: int) -> Run:
    def change(count: int) -> Callable[[], None]:
        return lambda: subject.cluster.change(etcd={"snapshotCount": FIRST_SNAPSHOT_COUNT + count})

    return _in_turn(subject, change(2 * number), change(2 * number + 1))


def _in_turn(subject: OperatorCluster, *parts: Callable[[], None]) -> Run:
    """Measure each part until the cluster has settled. Before each, the application restarts and reads its Secret."""
    seconds: list[float] = []
    failures: list[str] = []
    histories: list[History] = []
    for part in parts:
        time.sleep(HEALTHY_BEFORE_EVENT)
        with Writer([subject.service()], prefix=f"bench/{time.monotonic()}") as writer:
            time.sleep(MARGIN)
            began = time.monotonic()
            part()
            subject.settle(VOTERS)
            seconds.append(round(time.monotonic() - began, 2))
            time.sleep(MARGIN)
        histories.append(writer.history())
        failures += histories[-1].failures(since=began)
    return {
        "seconds": round(sum(seconds), 2),
        "parts_seconds": seconds,
        "longest_write_gap_ms": max(history.longest_gap_ms() for history in histories),
        "writes": sum(len(history.writes) for history in histories),
        "failed_writes": sum(history.failed() for history in histories),
        "failures": failures,
    }


def _print(bench: Bench, title: str, run: Run) -> None:
    bench.console.print(f"{title}: {run['seconds']:.2f} s, {run['failed_writes']} of {run['writes']} writes failed")
    for failure in run["failures"][:SHOWN]:
        bench.console.print(f"  {failure}")


SCENARIO = Scenario(
    title="rotate both CAs, without the wait for applications; baseline: two changes of a setting",
    goals=(Goal("ratio", "≤", 1.3),),
    measure=_measure,
)
