"""Measures scaling from three members to five and back, while an application writes. Each cluster does both.

etcd rejects membership changes for 5 s after each one (etcd-behavior.md#membership). The operator has to wait for that,
but not longer.
"""

import time
from collections.abc import Callable
from functools import cache
from typing import Final

from e2e.bench.events import Event, figures, measure_event, print_run
from e2e.bench.harness import Bench, Scenario
from e2e.bench.results import PLANNED_CHANGE_GOALS, Goal, Result, Run, median_of
from e2e.bench.subjects import TIMEOUT, VOTERS, OperatorCluster, create_hand_written, leader, ours
from e2e.support.waiting import eventually

SCALED_UP: Final = 5


def _out(bench: Bench) -> Result:
    return _both(bench)[0]


def _in(bench: Bench) -> Result:
    return _both(bench)[1]


SCALE_OUT = Scenario(
    title="scale from three members to five, until all five vote and serve reads; baseline: creating the StatefulSet",
    goals=(Goal("ratio", "≤", 1.4), *PLANNED_CHANGE_GOALS),
    measure=_out,
)

SCALE_IN = Scenario(
    title="scale from five members to three, until etcd lists three; baseline: creating the StatefulSet",
    goals=(Goal("ratio", "≤", 0.5), *PLANNED_CHANGE_GOALS),
    measure=_in,
)

DELAY_GOALS: Final = (Goal("extra_seconds", "≤", 5), Goal("failed_writes", "≤", 0))
"""The maximum cost of etcd's waiting time."""


def _from_one(bench: Bench) -> Result:
    return _compare("one-to-three", bench, _grow_from_one, start=1, usual=_out(bench))


def _back(bench: Bench) -> Result:
    return _compare("scale-back", bench, _grow_and_shrink, start=VOTERS, usual=_in(bench))


ONE_TO_THREE = Scenario(
    title="scale from one member to three, of which etcd delays the last one; baseline: from three to five",
    goals=DELAY_GOALS,
    measure=_from_one,
)

SCALE_BACK = Scenario(
    title="scale from five members to three as soon as five vote; baseline: the same some time later",
    goals=DELAY_GOALS,
    measure=_back,
)


@cache
def _both(bench: Bench) -> tuple[Result, Result]:
    """Scale up and back down. Measured once, because two scenarios use the result."""
    outs: list[Run] = []
    ins: list[Run] = []
    baseline: list[Run] = []
    for number in range(1, bench.runs + 1):
        baseline.append(create_hand_written(bench))
        with bench.cleared(), ours(bench) as subject:
            grown = _resize(subject, SCALED_UP, whole_since=subject.whole_since)
            outs.append(grown.run())
            led_by = leader(subject)
            shrunk = _resize(subject, VOTERS, whole_since=grown.served.all_served_at)
            removed = led_by not in shrunk.served.listings[-1].names
            ins.append({**shrunk.run(), "leader_removed": removed})
        bench.console.print(f"run {number}: StatefulSet created in {baseline[-1]['seconds']:.2f} s")
        print_run(bench, "  three to five", outs[-1])
        print_run(bench, f"  five to three{', the leader among those removed' if removed else ''}", ins[-1])
    return (
        Result("scale-out", outs, baseline, figures(outs, baseline)),
        Result("scale-in", ins, baseline, figures(ins, baseline)),
    )


def _resize(subject: OperatorCluster, voters: int, *, whole_since: float) -> Event:
    def ask() -> tuple[str, ...]:
        subject.cluster.change(replicas=voters)
        return ()

    return measure_event(subject, ask, voters=voters, whole_since=whole_since)


def _compare(
    name: str, bench: Bench, measure: Callable[[OperatorCluster], Run], *, start: int, usual: Result
) -> Result:
    """Measure a change that etcd may delay. `usual` is a change of as many members that it doesn't delay."""
    runs: list[Run] = []
    for number in range(1, bench.runs + 1):
        with bench.cleared(), ours(bench, replicas=start) as subject:
            runs.append(measure(subject))
        print_run(bench, f"run {number}", runs[-1])
    extra = median_of(runs, "seconds") - median_of(usual.runs, "seconds")
    return Result(name, runs, usual.runs, {**figures(runs, usual.runs), "extra_seconds": round(extra, 2)})


def _grow_from_one(subject: OperatorCluster) -> Run:
    return _resize(subject, VOTERS, whole_since=subject.whole_since).run()


def _grow_and_shrink(subject: OperatorCluster) -> Run:
    """Scale to five members and back. `seconds` counts from the second change, everything else from the first one."""
    asked: list[float] = []

    def ask() -> tuple[str, ...]:
        subject.cluster.change(replicas=SCALED_UP)
        eventually(lambda: _require_five_voters(subject), within=TIMEOUT, every=0.1)
        asked.append(time.monotonic())
        subject.cluster.change(replicas=VOTERS)
        return ()

    event = measure_event(subject, ask, voters=VOTERS, whole_since=subject.whole_since)
    return {**event.run(), "seconds": round(event.served.redundant - asked[0], 2)}


def _require_five_voters(subject: OperatorCluster) -> None:
    with subject.cluster.etcd() as etcd:
        listed = etcd.member_list().members
    voting = [member for member in listed if member.started and not member.is_learner]
    assert len(voting) == SCALED_UP, f"{len(voting)} of {len(listed)} members vote"
