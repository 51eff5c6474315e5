"""Measures changes that recreate the Pods of all members, one at a time: a setting, a version, or a volume size."""

import time
from collections.abc import Callable, Collection
from contextlib import ExitStack
from dataclasses import replace
from functools import cache
from typing import Any, Final

from e2e.bench.events import Event, figures, measure_event, print_run
from e2e.bench.harness import NAMESPACE, Bench, Scenario
from e2e.bench.results import PLANNED_CHANGE_GOALS, Goal, NotMeasuredError, Result, Run, median_of
from e2e.bench.subjects import (
    VOTERS,
    OperatorCluster,
    StatefulSetCluster,
    Subject,
    create_hand_written,
    hand_written,
    ours,
)
from e2e.cluster.versions import ETCD, PREVIOUS_ETCD
from e2e.support.kube import Kind
from etcd_operator.etcd.versions import NEWEST, parse_version

SMALL: Final = "1Gi"
LARGER: Final = "2Gi"


def _config_roll(bench: Bench) -> Result:
    runs: list[Run] = []
    baseline: list[Run] = []
    with ExitStack() as stack:
        stack.enter_context(bench.cleared())
        subject, other = stack.enter_context(ours(bench)), stack.enter_context(hand_written(bench))
        since, since_other = subject.whole_since, other.whole_since
        for number in range(1, bench.runs + 1):
            event = _recreate_all(subject, _setting(subject, 10_000 + number), whole_since=since)
            since = event.served.all_served_at
            runs.append(event.run())
            print_run(bench, f"run {number}, ours", runs[-1])
            event = _recreate_all(other, _restart(bench, other), whole_since=since_other)
            since_other = event.served.all_served_at
            baseline.append(event.run())
            print_run(bench, f"run {number}, StatefulSet", baseline[-1])
    found = figures(runs, baseline)
    return Result(
        "config-roll", runs, baseline, {**found, "baseline_write_gap_ms": median_of(baseline, "longest_write_gap_ms")}
    )


def _patch_upgrade(bench: Bench) -> Result:
    earlier = PREVIOUS_ETCD.get(bench.etcd.rpartition(".")[0], bench.etcd)
    if earlier == bench.etcd:
        newest = ", ".join(ETCD[minor] for minor in PREVIOUS_ETCD)
        raise NotMeasuredError(f"no release before etcd {earlier} is available: measure {newest}")
    bench.cluster.have_etcd(earlier)
    before = replace(bench, etcd=earlier)
    runs: list[Run] = []
    baseline: list[Run] = []
    for number in range(1, bench.runs + 1):
        baseline.append(create_hand_written(before))
        with bench.cleared(), ours(before) as subject:
            newer = _changed(subject, version=bench.etcd)
            runs.append(_recreate_all(subject, newer, whole_since=subject.whole_since).run())
        bench.console.print(f"run {number}: StatefulSet created in {baseline[-1]['seconds']:.2f} s")
        print_run(bench, f"  {earlier} to {bench.etcd}", runs[-1])
    return Result("patch-upgrade", runs, baseline, figures(runs, baseline))


def _up(bench: Bench) -> Result:
    return _both(bench)[0]


def _down(bench: Bench) -> Result:
    return _both(bench)[1]


def _resize_storage(bench: Bench) -> Result:
    runs: list[Run] = []
    baseline: list[Run] = []
    for number in range(1, bench.runs + 1):
        baseline.append(create_hand_written(bench))
        with bench.cleared(), ours(bench, storage={"size": SMALL, "whenDeleted": "Delete"}) as subject:
            larger = _changed(subject, storage={"size": LARGER, "resize": "Replace"})
            runs.append(_recreate_all(subject, larger, whole_since=subject.whole_since).run())
        print_run(bench, f"run {number}, StatefulSet created in {baseline[-1]['seconds']:.2f} s", runs[-1])
    return Result("resize-storage", runs, baseline, figures(runs, baseline))


CONFIG_ROLL = Scenario(
    title="change a setting, until all members serve again; baseline: kubectl rollout restart of the StatefulSet",
    goals=(Goal("ratio", "≤", 1.3), *PLANNED_CHANGE_GOALS),
    measure=_config_roll,
)

PATCH_UPGRADE = Scenario(
    title="upgrade within a minor version, until all members serve; baseline: creating the StatefulSet",
    goals=PLANNED_CHANGE_GOALS,
    measure=_patch_upgrade,
)

UPGRADE = Scenario(
    title="upgrade to the next minor version, until all members serve; baseline: creating the StatefulSet",
    goals=PLANNED_CHANGE_GOALS,
    measure=_up,
)

DOWNGRADE = Scenario(
    title="downgrade to the previous minor version, until all members serve; baseline: creating the StatefulSet",
    goals=PLANNED_CHANGE_GOALS,
    measure=_down,
)

RESIZE_STORAGE = Scenario(
    title="replace all members to get larger volumes, until the new ones serve; baseline: creating the StatefulSet",
    goals=PLANNED_CHANGE_GOALS,
    measure=_resize_storage,
)


@cache
def _both(bench: Bench) -> tuple[Result, Result]:
    """Upgrade to the next minor version and back. Measured once, because two scenarios use the result."""
    lower = parse_version(bench.etcd)
    if lower.minor + 1 not in NEWEST:
        raise NotMeasuredError(f"no minor version follows etcd {lower}: measure an older one, such as {NEWEST[6]}")
    higher = str(NEWEST[lower.minor + 1])
    ups: list[Run] = []
    downs: list[Run] = []
    baseline: list[Run] = []
    for number in range(1, bench.runs + 1):
        baseline.append(create_hand_written(bench))
        with bench.cleared(), ours(bench) as subject:
            up = _recreate_all(subject, _changed(subject, version=higher), whole_since=subject.whole_since)
            ups.append(up.run())
            down = _recreate_all(subject, _changed(subject, version=str(lower)), whole_since=up.served.all_served_at)
            downs.append(down.run())
        bench.console.print(f"run {number}: StatefulSet created in {baseline[-1]['seconds']:.2f} s")
        print_run(bench, f"  {lower} to {higher}", ups[-1])
        print_run(bench, f"  {higher} to {lower}", downs[-1])
    return (
        Result("upgrade", ups, baseline, figures(ups, baseline)),
        Result("downgrade", downs, baseline, figures(downs, baseline)),
    )


def _recreate_all(subject: Subject, change: Callable[[], None], *, whole_since: float) -> Event:
    """Measure a change that recreates the Pods of all members. The present Pods don't count any more."""

    def happen() -> Collection[str]:
        old = [str(pod["metadata"]["uid"]) for pod in subject.members.pods().values()]
        change()
        return old

    return measure_event(subject, happen, voters=VOTERS, whole_since=whole_since)


def _setting(subject: OperatorCluster, count: int) -> Callable[[], None]:
    return _changed(subject, etcd={"snapshotCount": count})


def _changed(subject: OperatorCluster, **spec: Any) -> Callable[[], None]:
    return lambda: subject.cluster.change(**spec)


def _restart(bench: Bench, subject: StatefulSetCluster) -> Callable[[], None]:
    """Return a function that does the same as `kubectl rollout restart`."""
    annotation = {"kubectl.kubernetes.io/restartedAt": str(time.time())}
    template = {"spec": {"template": {"metadata": {"annotations": annotation}}}}

    def restart() -> None:
        bench.kube.patch(Kind.STATEFUL_SET, NAMESPACE, subject.members.name, template)

    return restart
