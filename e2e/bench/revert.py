"""Measures how long a revert takes while an application writes, and how much memory the agent needs."""

import os
import subprocess
import tempfile
import time
from pathlib import Path
from typing import Final

from e2e.bench.harness import NAMESPACE, Bench, Scenario
from e2e.bench.process import follow_peak_rss_mib
from e2e.bench.results import Goal, NotMeasuredError, Result, Run, median_of, ratio
from e2e.bench.subjects import create_hand_written, ours
from e2e.bench.writer import Writer
from e2e.support import agent_command, etcd_process
from e2e.support.clusters import EtcdCluster
from e2e.support.keys import KeyClient
from e2e.support.kube import Kind
from e2e.support.service import service
from e2e.support.waiting import eventually
from etcd_operator.api import API_VERSION

KEYS: Final = 10_000
MANY_KEYS: Final = 100_000
_PREFIX = "/config/"


def _mistake(keys: KeyClient, count: int) -> int:
    """Write keys of 1 KiB and delete them. Returns the revision of the deletion."""
    keys.write({f"{_PREFIX}{number:06}".encode(): os.urandom(1024) for number in range(count)})
    return keys.delete_prefix(_PREFIX.encode())


def _revert(cluster: EtcdCluster) -> Run:
    (at,) = service(cluster).values()
    with KeyClient(at) as keys:
        until = _mistake(keys, KEYS)
        spec = {
            "clusterName": cluster.name,
            "clusterID": cluster.status()["clusterID"],
            "prefix": _PREFIX,
            "target": {"revision": until - 1},
            "until": {"revision": until},
            "confirmed": True,
        }
        body = {"apiVersion": API_VERSION, "kind": "EtcdRevert", "metadata": {"name": cluster.name}, "spec": spec}

        def are_back() -> None:
            assert keys.count(_PREFIX.encode()) == KEYS, cluster.kube.get(Kind.REVERT, NAMESPACE, cluster.name)

        with Writer([at], prefix="/other") as writer:
            began = time.monotonic()
            cluster.kube.create(Kind.REVERT, NAMESPACE, body)
            eventually(are_back, every=0.1)
            seconds = time.monotonic() - began
    return {"seconds": round(seconds, 2), "failed_writes": writer.history().failed()}


def _peak_mib(count: int) -> float:
    """Return the agent's peak memory for a revert of `count` keys, with an etcd on this machine."""
    with (
        tempfile.TemporaryDirectory() as folder,
        etcd_process.running("3.6", Path(folder)) as etcd,
        KeyClient.of(etcd.endpoints[0]) as keys,
    ):
        until = _mistake(keys, count)
        flags = (f"--prefix={_PREFIX}", f"--to-revision={until - 1}", f"--until-revision={until}", "--confirm")
        command = [str(agent_command.PROGRAM), "revert", *flags, *etcd.options(), "--output=json"]
        with subprocess.Popen(command, stdout=subprocess.DEVNULL) as process:
            peak = follow_peak_rss_mib(process.pid)
        if keys.count(_PREFIX.encode()) != count:
            raise NotMeasuredError(f"the revert of {count:,} keys has failed")
    return peak


def _measure(bench: Bench) -> Result:
    runs, baseline = list[Run](), list[Run]()
    for number in range(1, bench.runs + 1):
        baseline.append(create_hand_written(bench))
        with bench.cleared(), ours(bench) as subject:
            runs.append(_revert(subject.cluster))
        bench.console.print(f"run {number}: {runs[-1]}, StatefulSet {baseline[-1]['seconds']:.1f} s")
    few, many = _peak_mib(KEYS), _peak_mib(MANY_KEYS)
    figures = {
        "ratio": ratio(runs, baseline, of="seconds"),
        "seconds": median_of(runs, "seconds"),
        "failed_writes": sum(run["failed_writes"] for run in runs),
        "rss_mib": few,
        "rss_mib_100000_keys": many,
        "rss_growth": round(many / few, 2),
    }
    return Result("revert", runs, baseline, figures)


SCENARIO = Scenario(
    title=f"put {KEYS:,} deleted keys of 1 KiB back while a client writes; baseline: creating the StatefulSet",
    goals=(Goal("ratio", "≤", 2), Goal("failed_writes", "≤", 0), Goal("rss_growth", "≤", 1.2)),
    measure=_measure,
)
