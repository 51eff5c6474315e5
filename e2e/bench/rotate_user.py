"""Measures what an application notices while the credentials of its EtcdUser are rotated."""

import time
from typing import Final

from e2e.bench.harness import NAMESPACE, Bench, Scenario
from e2e.bench.results import Goal, Result, Run, median_of
from e2e.bench.writer import Writer
from e2e.support.clusters import EtcdCluster
from e2e.support.kube import Kind
from e2e.support.users import EtcdUser

ROTATIONS: Final = 10
"""In each run. Most rotations fail no write, so one says little."""


def _measure(bench: Bench) -> Result:
    runs: list[Run] = []
    with bench.cleared():
        cluster = EtcdCluster(bench.kube, NAMESPACE).apply(version=bench.etcd, auth={"enabled": True})
        user = EtcdUser(cluster.becomes_healthy(), "cart").apply().becomes()
        for number in range(1, bench.runs + 1):
            with Writer(list(user.endpoints().values()), prefix=f"/cart/{number}") as writer:
                began = time.monotonic()
                for turn in range(ROTATIONS):
                    user.rotate(f"{number}.{turn}")
                seconds = (time.monotonic() - began) / ROTATIONS
            history = writer.history()
            runs.append({"seconds": round(seconds, 2), "failed_writes": history.failed()})
            bench.console.print(f"run {number}: {runs[-1]} {history.failures(since=began)}", markup=False)
        bench.kube.delete(Kind.USER, NAMESPACE, user.name)
    failed = sum(run["failed_writes"] for run in runs) / len(runs) / ROTATIONS
    figures = {"seconds": median_of(runs, "seconds"), "failed_writes_per_rotation": round(failed, 2)}
    return Result("rotate-user", runs, figures=figures)


SCENARIO = Scenario(
    title="rotate the credentials of an EtcdUser, while it writes with the previous ones",
    goals=(Goal("failed_writes_per_rotation", "≤", 0),),
    measure=_measure,
)
