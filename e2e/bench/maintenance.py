"""Measures maintenance: a defragmentation, the repair of a full database, and that of a damaged member."""

import time
from collections.abc import Callable
from functools import partial
from typing import Final

from e2e.bench.harness import Bench, Scenario
from e2e.bench.history import History
from e2e.bench.results import Goal, NotMeasuredError, Result, Run, median_of, ratio
from e2e.bench.subjects import OperatorCluster, ours
from e2e.bench.writer import Writer
from e2e.support.etcdctl import etcdctl
from e2e.support.maintenance import (
    MI,
    QUICK_ALARM,
    VALUE,
    compact_all,
    damage_a_value,
    defragmented,
    fill,
    is_replaced,
    last_round,
    request_defragmentation,
)

SIZE: Final = 1024
"""MiB of the database file, half of them free."""

WITHIN: Final = 900.0

_DROPPED: Final = "raft proposal dropped"
"""etcd's answer while leadership moves."""


def _keys(mib: int) -> int:
    """Return how many keys fill half of a file."""
    return mib * MI // len(VALUE) // 2


def _while_writing(subject: OperatorCluster, work: Callable[[], object]) -> tuple[History, float]:
    """Return the writes of a client during `work`, and when that began."""
    with Writer([subject.service()], prefix=f"bench/{time.monotonic()}") as writer:
        time.sleep(1)
        began = time.monotonic()
        work()
        time.sleep(1)
    return writer.history(), began


def _pauses(subject: OperatorCluster, work: Callable[[], object]) -> Run:
    history, began = _while_writing(subject, work)
    failures = history.failures(since=began)
    dropped = [each for each in failures if _DROPPED in each]
    return {
        "seconds": round(history.writes[-1].sent - began - 1, 2),
        "longest_write_gap_ms": history.longest_gap_ms(),
        "failed_writes": len(failures) - len(dropped),
        "dropped_while_leadership_moved": len(dropped),
        "failures": failures[:10],
    }


def _online(subject: OperatorCluster) -> None:
    for member in subject.cluster.members():
        etcdctl(subject.cluster, "defrag", "--command-timeout=55s", member=member)


def _at_restarts(subject: OperatorCluster) -> None:
    before = last_round(subject.cluster)
    request_defragmentation(subject.cluster)
    defragmented(subject.cluster, after=before, within=WITHIN)


def _defragment(bench: Bench, *, name: str, mib: int) -> Result:
    runs, baseline = list[Run](), list[Run]()
    with bench.cleared(), ours(bench) as subject:
        fill(subject.cluster, keys=_keys(mib), writes=_keys(mib))
        for number in range(1, bench.runs + 1):
            for side, work, title in ((runs, _at_restarts, "ours"), (baseline, _online, "etcdctl defrag")):
                fill(subject.cluster, keys=_keys(mib), writes=_keys(mib))
                compact_all(subject.cluster)
                side.append(_pauses(subject, partial(work, subject)))
                bench.console.print(f"run {number}, {title}: {side[-1]}")
    figures = {
        "gap_ratio": ratio(runs, baseline, of="longest_write_gap_ms"),
        "longest_write_gap_ms": median_of(runs, "longest_write_gap_ms"),
        "baseline_write_gap_ms": median_of(baseline, "longest_write_gap_ms"),
        **{field: sum(run[field] for run in runs) for field in ("failed_writes", "dropped_while_leadership_moved")},
    }
    return Result(name, runs, baseline, figures)


def _outage(history: History, alarm: str) -> tuple[float, float]:
    """Return when etcd first refused a write with this alarm, and when it acknowledged the next one."""
    refused = [write.sent for write in history.writes if alarm in write.error]
    later = [
        write.acknowledged for write in history.writes if write.acknowledged and refused and write.sent > refused[-1]
    ]
    if not later:
        raise NotMeasuredError(f'no write was refused with "{alarm}" and followed by one that succeeded')
    return refused[0], min(later)


def _by_hand(subject: OperatorCluster) -> None:
    compact_all(subject.cluster)
    _online(subject)
    etcdctl(subject.cluster, "alarm", "disarm", member=subject.cluster.members()[0])


def _no_space(bench: Bench) -> Result:
    runs, baseline = list[Run](), list[Run]()

    def runs_full(subject: OperatorCluster, *, by_hand: bool) -> None:
        before = last_round(subject.cluster)
        fill(subject.cluster, keys=_keys(SIZE))
        if by_hand:
            _by_hand(subject)
        else:
            defragmented(subject.cluster, after=before, within=WITHIN)

    with bench.cleared(), ours(bench, etcd={"quota": f"{SIZE}Mi"}) as subject:
        for number in range(1, bench.runs + 1):
            for side, by_hand in ((runs, False), (baseline, True)):
                subject.cluster.change(maintenance=None if by_hand else {})
                _forget_repairs(subject)
                history, _ = _while_writing(subject, partial(runs_full, subject, by_hand=by_hand))
                alarm, written = _outage(history, "database space exceeded")
                side.append({"seconds": round(written - alarm, 2)})
                bench.console.print(f"run {number}, {'by hand' if by_hand else 'ours'}: {side[-1]}")
    figures = {"ratio": ratio(runs, baseline, of="seconds"), "seconds": median_of(runs, "seconds")}
    return Result("nospace", runs, baseline, figures)


def _forget_repairs(subject: OperatorCluster) -> None:
    """The operator repairs only three times a day."""
    cluster, patch = subject.cluster, '--patch={"status":{"maintenance":{"noSpaceRepairs":null}}}'
    cluster.kube.kubectl(
        "-n", cluster.namespace, "patch", "etcd", cluster.name, "--subresource=status", "--type=merge", patch
    )


def _corrupt(bench: Bench) -> Result:
    runs = list[Run]()
    for number in range(1, bench.runs + 1):
        with bench.cleared(), ours(bench, maintenance={}, etcd={"extraArgs": QUICK_ALARM}) as subject:
            fill(subject.cluster, keys=_keys(SIZE), writes=2 * _keys(SIZE))
            compact_all(subject.cluster)
            damaged = subject.cluster.members()[0]
            damage_a_value(bench.cluster, subject.cluster, damaged)
            history, _ = _while_writing(subject, partial(_raises_the_alarm, subject, damaged))
            alarm, written = _outage(history, "corrupt cluster")
            whole = history.writes[-1].sent - 1
            runs.append({"write_seconds": round(written - alarm, 2), "voters_seconds": round(whole - alarm, 2)})
            bench.console.print(f"run {number}: {runs[-1]}")
    return Result("corrupt", runs, figures={field: median_of(runs, field) for field in runs[0]})


def _raises_the_alarm(subject: OperatorCluster, damaged: str) -> None:
    compact_all(subject.cluster)
    is_replaced(subject.cluster, damaged, within=WITHIN)


def _defragmentation(name: str, mib: int) -> Scenario:
    return Scenario(
        title=f"defragment {mib} MiB, half of them free; baseline: etcdctl defrag on each member in turn",
        goals=(Goal("gap_ratio", "≤", 0.2), Goal("failed_writes", "≤", 0)),
        measure=partial(_defragment, name=name, mib=mib),
    )


DEFRAGMENT = _defragmentation("defragment", SIZE)
DEFRAGMENT_LARGE = _defragmentation("defragment-large", 2 * SIZE)

NO_SPACE = Scenario(
    title=f"from NOSPACE at {SIZE} MiB to the first write; baseline: compact, defragment and disarm by hand",
    goals=(Goal("ratio", "≤", 2),),
    measure=_no_space,
)

CORRUPT = Scenario(
    title=f"from CORRUPT at {SIZE} MiB to the first write and to three voters", goals=(), measure=_corrupt
)
