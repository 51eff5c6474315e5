"""Measures how long `kubectl etcd status` takes beside `kubectl get etcd`, and the processor time of `--help`."""

import resource
import subprocess
import time
from typing import Final

from e2e.bench.harness import NAMESPACE, Bench, Scenario
from e2e.bench.results import Goal, NotMeasuredError, Result, Run, median_of, ratio
from e2e.support.clusters import EtcdCluster
from e2e.support.plugin import Plugin

CALLS: Final = 5
"""Calls of each command in a run. A call takes a fraction of a second, so single ones scatter."""


def measure(bench: Bench) -> Result:
    """Call the commands in turn for a healthy cluster of three members. Both take the namespace from a flag."""
    plugin = Plugin(bench.kube.kubeconfig, NAMESPACE)
    status, get = plugin.command("status", "orders"), ["kubectl", "get", "etcd", "orders", f"--namespace={NAMESPACE}"]
    ours: list[Run] = []
    baseline: list[Run] = []
    with bench.cleared():
        EtcdCluster(bench.kube, NAMESPACE).apply(version=bench.etcd).becomes_healthy()
        # This also fills the caches of both sides: Python's bytecode, and kubectl's discovery.
        if plugin.json("status", "orders")["source"] != "members":
            raise NotMeasuredError("the plugin can't ask the members, so it would do less work than usual")
        _call(plugin, get)
        for _ in range(bench.runs):
            calls = [[_call(plugin, each) for each in (status, get, ["kubectl-etcd", "--help"])] for _ in range(CALLS)]
            of_status, of_get, of_help = zip(*calls, strict=True)
            ours.append({"ms": median_of(of_status, "ms"), "help_cpu_ms": median_of(of_help, "cpu_ms")})
            baseline.append({"ms": median_of(of_get, "ms")})
    figures = {
        "ratio": ratio(ours, baseline, of="ms"),
        "help_cpu_seconds": round(median_of(ours, "help_cpu_ms") / 1000, 3),
    }
    return Result("plugin", ours, baseline, figures)


def _call(plugin: Plugin, command: list[str]) -> Run:
    """Return the duration of a command, and the processor time of all its processes."""
    settings, used = plugin.environment(), _processor_seconds()
    began = time.monotonic()
    done = subprocess.run(command, env=settings, capture_output=True, text=True, check=False)
    seconds = time.monotonic() - began
    if done.returncode:
        raise NotMeasuredError(f"{' '.join(command)} failed: {done.stderr.strip()}")
    return {"ms": round(seconds * 1000), "cpu_ms": round((_processor_seconds() - used) * 1000)}


def _processor_seconds() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


SCENARIO = Scenario(
    title="kubectl etcd status of one cluster, and --help; baseline: kubectl get etcd",
    goals=(Goal("ratio", "≤", 5), Goal("help_cpu_seconds", "≤", 0.15)),
    measure=measure,
)
