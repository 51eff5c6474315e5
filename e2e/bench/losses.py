"""Losses that a StatefulSet can't recover from: a volume or a node. The baseline is the creation of a StatefulSet."""

import shlex
from collections import Counter
from collections.abc import Collection, Iterator
from contextlib import contextmanager
from datetime import timedelta
from typing import Final

from e2e.bench.events import Trigger, figures, measure_event, print_run
from e2e.bench.harness import NAMESPACE, Bench, Scenario
from e2e.bench.results import Goal, NotMeasuredError, Result, Run
from e2e.bench.subjects import VOTERS, OperatorCluster, a_follower, create_hand_written, leader, ours
from e2e.cluster import Cluster
from e2e.support.kube import Kind
from e2e.support.operator import REPLICAS
from etcd_operator.api.times import duration

REPLACE_AFTER: Final = "10s"
"""How long a node may be lost. The default is longer than a reboot takes."""

DEFAULT_GRACE: Final = "50s"
"""The default of kube-controller-manager since Kubernetes 1.32."""

_GRACE: Final = "--node-monitor-grace-period="


def _volume_lost(bench: Bench) -> Result:
    runs: list[Run] = []
    baseline: list[Run] = []
    for number in range(1, bench.runs + 1):
        baseline.append(create_hand_written(bench))
        with bench.cleared(), ours(bench) as subject:
            runs.append(_lose_volume(bench, subject, leads=number % 2 == 1))
        _print(bench, number, runs[-1], baseline[-1])
    return Result("volume-lost", runs, baseline, figures(runs, baseline))


def _node_lost(bench: Bench) -> Result:
    runs: list[Run] = []
    baseline: list[Run] = []
    timeout = grace_period(_controller_manager(bench.cluster)) + duration(REPLACE_AFTER)
    for number in range(1, bench.runs + 1):
        baseline.append(create_hand_written(bench))
        with bench.cleared(), ours(bench, recovery={"replaceAfter": REPLACE_AFTER}) as subject:
            runs.append(_lose_node(bench, subject, timeout))
        _print(bench, number, runs[-1], baseline[-1])
    found = figures(runs, baseline, of="beyond_replace_after_seconds")
    return Result("node-lost", runs, baseline, {**found, "replace_after_seconds": timeout.total_seconds()})


VOLUME_LOST = Scenario(
    title="delete a Pod and its claim, until a new member votes; baseline: creating the StatefulSet",
    goals=(Goal("ratio", "≤", 2),),
    measure=_volume_lost,
)

NODE_LOST = Scenario(
    title="power a node off, without grace period and replaceAfter; baseline: creating the StatefulSet",
    goals=(Goal("ratio", "≤", 2),),
    measure=_node_lost,
)


def grace_period(command: str) -> timedelta:
    """Return how long kube-controller-manager waits for a node's heartbeat, from its command line."""
    given = [word.removeprefix(_GRACE) for word in shlex.split(command) if word.startswith(_GRACE)]
    return duration(given[-1] if given else DEFAULT_GRACE)


def node_with_one_member(nodes_of_members: dict[str, str], candidates: Collection[str]) -> str:
    """Return the first of the `candidates`, by name, that runs exactly one member.

    Raises NotMeasuredError if there is none.
    """
    held = Counter(nodes_of_members.values())
    for node in sorted(candidates):
        if held[node] == 1:
            return node
    raise NotMeasuredError(
        f"members are on {nodes_of_members}: none is alone on one of {', '.join(sorted(candidates))}"
    )


def _lose_volume(bench: Bench, subject: OperatorCluster, *, leads: bool) -> Run:
    victim = leader(subject) if leads else a_follower(subject)
    uid = str(subject.members.pods()[victim]["metadata"]["uid"])

    def delete() -> Collection[str]:
        # Kubernetes keeps the claim until its Pod has ended, and then deletes it.
        bench.kube.delete(Kind.CLAIM, NAMESPACE, victim)
        bench.kube.delete(Kind.POD, NAMESPACE, victim)
        return [uid]

    event = measure_event(subject, delete, voters=VOTERS, whole_since=subject.whole_since)
    return {**event.run(), "leader": leads}


def _lose_node(bench: Bench, subject: OperatorCluster, timeout: timedelta) -> Run:
    nodes = {member: str(pod["spec"]["nodeName"]) for member, pod in subject.members.pods().items()}
    node = node_with_one_member(nodes, bench.cluster.nodes[1:])
    led, operated = nodes[leader(subject)] == node, _operator_node(bench) == node
    with _powered_on_afterwards(bench, node) as power_off:
        event = measure_event(subject, power_off, voters=VOTERS, whole_since=subject.whole_since)
    beyond = round(event.seconds - timeout.total_seconds(), 2)
    return {"beyond_replace_after_seconds": beyond, **event.run(), "leader": led, "operator": operated}


@contextmanager
def _powered_on_afterwards(bench: Bench, node: str) -> Iterator[Trigger]:
    """Yield a function that powers the node off. Afterwards, power it on and wait until everything is ready again."""

    def power_off() -> Collection[str]:
        bench.cluster.power_off(node)
        return ()

    try:
        yield power_off
    finally:
        bench.cluster.power_on(node)
        bench.cluster.wait_ready()
        bench.operator.scale(REPLICAS)


def _controller_manager(cluster: Cluster) -> str:
    command = ["pgrep", "--list-full", "--full", "^kube-controller-manager "]
    return cluster.exec_on_node(cluster.nodes[0], command)


def _operator_node(bench: Bench) -> str:
    leads = bench.operator.leader()
    return next(str(pod["spec"]["nodeName"]) for pod in bench.operator.pods() if pod["metadata"]["name"] == leads)


def _print(bench: Bench, number: int, run: Run, baseline: Run) -> None:
    print_run(bench, f"run {number}, StatefulSet created in {baseline['seconds']:.2f} s", run)
