"""The scenario `fleet`. `python -m e2e.bench.fleet.scenario CLUSTERS SECONDS` measures one size, for a shorter time."""

import asyncio
import json
import math
import os
import resource
import sys
import tempfile
import time
from dataclasses import dataclass
from pathlib import Path
from typing import Annotated, Self

import typer

from e2e.bench import report
from e2e.bench.backups import LocalScenario
from e2e.bench.fleet import detection, floor
from e2e.bench.fleet.setup import Fleet, generated, running
from e2e.bench.process import cpu_seconds, peak_rss_mib
from e2e.bench.results import Goal, NotMeasuredError, Result, Run
from e2e.support.operator_process import OperatorProcess, operator
from etcd_operator.runtime.intervals import LONGEST_RESYNC, PROBE_EVERY, SHORTEST_RESYNC

SIZES = (100, 1000)
CLUSTERS = report.FOLDER / "fleet-clusters.jsonl"
FOREIGN_PODS = 10
"""For each cluster."""

SCRAPE_EVERY = 30.0
UNOBSERVED_AFTER = 3 * PROBE_EVERY
SETTLES_WITHIN = 900.0


@dataclass(frozen=True, slots=True)
class Reading:
    """The operator's CPU seconds and its metrics at one moment of the monotonic clock."""

    at: float
    cpu: float
    samples: dict[str, float]

    @classmethod
    def take(cls, replica: OperatorProcess) -> Self:
        """Scrape the metrics, as Prometheus does."""
        code, text = replica.get("/metrics")
        if not code:
            raise NotMeasuredError(f"the operator doesn't answer. Its log ends:\n{replica.log.read_text()[-2000:]}")
        lines = (line.rpartition(" ") for line in text.splitlines() if not line.startswith("#"))
        samples = {series: float(value) for series, _, value in lines}
        return cls(time.monotonic(), cpu_seconds(Path(f"/proc/{replica.process.pid}/stat").read_text()), samples)

    def total(self, metric: str, *labels: str) -> float:
        """Return the sum of the metric's series that have these labels."""
        start = f"etcd_operator_{metric}{{"
        found = ((series, value) for series, value in self.samples.items() if series.startswith(start))
        return sum(value for series, value in found if all(label in series for label in labels))

    def rate(self, before: Self, metric: str, *labels: str) -> float:
        """Return by how much `total` has grown per second."""
        return (self.total(metric, *labels) - before.total(metric, *labels)) / (self.at - before.at)


def measure_size(count: int, seconds: float) -> Run:
    """Return the figures of `count` clusters. Raises NotMeasuredError if one of them goes unobserved."""
    _, most_files = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))  # as in a container
    with (
        tempfile.TemporaryDirectory() as directory,
        running(generated(CLUSTERS, count), count, Path(directory), foreign_pods=FOREIGN_PODS * count) as fleet,
    ):
        began = time.monotonic()
        with operator(fleet.server, Path(directory)) as replica:
            figures: dict[str, float] = {"clusters": count, "settle_seconds": round(_settled(fleet, replica) - began)}
            figures |= _while_stable(fleet, replica, seconds)
            print(f"while stable: {figures}", file=sys.stderr)
            figures |= _while_busy(fleet, replica)
            figures["peak_mib"] = peak_rss_mib(Path(f"/proc/{replica.process.pid}/status").read_text())
            began = time.monotonic()
            if code := replica.terminate():
                raise NotMeasuredError(f"the operator has exited with {code}")
            figures["shutdown_seconds"] = round(time.monotonic() - began, 1)
        for cluster in fleet.clusters:
            fleet.set_member(cluster.members[0], "")
        least = asyncio.run(floor.cores(fleet))
    return figures | {"floor_cores": round(least, 3), "floor_ratio": round(figures["cores"] / least, 2)}


def _settled(fleet: Fleet, replica: OperatorProcess) -> float:
    """Wait until all clusters are Running and probed, and the reconciles of the start are over. Returns when that was.

    Few reconciles don't prove that, because a full core allows no more.
    """
    count = len(fleet.clusters)
    routine = count / min(max(count, SHORTEST_RESYNC), LONGEST_RESYNC)
    first = last = Reading.take(replica)
    while last.at - first.at < SETTLES_WITHIN:
        time.sleep(SCRAPE_EVERY)
        before, last = last, Reading.take(replica)
        if (
            max(fleet.gaps().values()) < 2 * PROBE_EVERY
            and before.total("cluster_phase", '"Running"') == count
            and last.rate(before, "reconciles_total") < 1.25 * routine + 0.5
        ):
            return before.at
    raise NotMeasuredError(f"the operator doesn't settle. Its log ends:\n{replica.log.read_text()[-2000:]}")


def _while_stable(fleet: Fleet, replica: OperatorProcess, seconds: float) -> dict[str, float]:
    first = last = Reading.take(replica)
    fleet.gaps()
    loads = []
    for _ in range(math.ceil(seconds / SCRAPE_EVERY)):
        time.sleep(SCRAPE_EVERY)
        last = Reading.take(replica)
        loads.append(os.getloadavg()[0])
    gap = _longest_gap(fleet.gaps())
    if (count := last.total("cluster_phase", '"Running"')) != len(fleet.clusters):
        raise NotMeasuredError(f"only {count:.0f} clusters are Running")
    reads = sum(last.rate(first, "api_requests_total", f'verb="{verb}"') for verb in ("get", "list"))
    return {
        "load_average": round(sum(loads) / len(loads), 1),
        "cores": round((last.cpu - first.cpu) / (last.at - first.at), 3),
        "reads_per_second": round(reads, 1),
        "false_alarms": round(last.rate(first, "probes_total", '"changed"') * (last.at - first.at)),
        "longest_gap_seconds": gap,
    }


def _while_busy(fleet: Fleet, replica: OperatorProcess) -> dict[str, float]:
    """A tenth of the clusters wait for a member, and another tenth fail one after the other."""
    waiting, failing, first = fleet.clusters[::10], fleet.clusters[5::10], Reading.take(replica)
    times = sorted(asyncio.run(detection.seconds(fleet, waiting=waiting, failing=failing)))
    last, busy = Reading.take(replica), {member for cluster in (*waiting, *failing) for member in cluster.members}
    return {
        "busy_cores": round((last.cpu - first.cpu) / (last.at - first.at), 2),
        "busy_gap_seconds": _longest_gap({name: gap for name, gap in fleet.gaps().items() if name not in busy}),
        "detect_seconds": round(times[math.ceil(0.99 * len(times)) - 1], 1),
    }


def _longest_gap(gaps: dict[str, float]) -> float:
    """A starved operator looks cheap, so the members themselves report when they were asked."""
    member = max(gaps, key=gaps.__getitem__)
    if gaps[member] > UNOBSERVED_AFTER:
        raise NotMeasuredError(f"the operator hasn't asked {member} for {gaps[member]:.0f} s")
    return round(gaps[member], 1)


def measure(_runs: int) -> Result:
    """Measure each size once, for a whole period of routine reconciles. The goals are those of the largest."""
    generated(CLUSTERS, max(SIZES))
    runs = [measure_size(count, LONGEST_RESYNC) for count in SIZES]
    return Result("fleet", runs, figures={goal.figure: runs[-1][goal.figure] for goal in GOALS})


GOALS = (
    Goal("cores", "≤", 0.5),
    Goal("floor_ratio", "≤", 2.5),
    Goal("peak_mib", "≤", 700),
    Goal("reads_per_second", "≤", 50),
    Goal("detect_seconds", "≤", 10),
    Goal("shutdown_seconds", "≤", 2),
)

SCENARIO = LocalScenario("one operator with 100 and with 1,000 clusters", GOALS, measure)


def main(
    clusters: Annotated[int, typer.Argument(min=10, help="How many clusters the operator serves.")],
    seconds: Annotated[int, typer.Argument(min=1, help="How long to watch them after they have settled.")],
) -> None:
    """Measure one size of the fleet, and print its figures as JSON. Settling takes some minutes."""
    print(json.dumps(measure_size(clusters, seconds), indent=2))


if __name__ == "__main__":
    typer.run(main)
