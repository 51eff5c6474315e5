"""Runs one chaos test: starts a cluster and an application, injects faults, and checks the results."""

import asyncio
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass

from e2e.chaos import linearizable, revisions, status_checks
from e2e.chaos.aftermath import as_specified, read_all, unreported
from e2e.chaos.client import Client
from e2e.chaos.driver import Driver, excluded_times
from e2e.chaos.faults import BASE, REPLACE_AFTER, Fault, Kind, rejection_message
from e2e.chaos.observer import Observer
from e2e.chaos.operations import Operation, Violation
from e2e.chaos.restores import Restores, without_discarded
from e2e.chaos.results import Result
from e2e.chaos.status_monitor import StatusComparer
from e2e.chaos.tools import Tools
from e2e.chaos.traffic import Settings, Traffic
from e2e.cluster import Cluster
from e2e.support.clusters import EtcdCluster
from e2e.support.etcd import endpoints
from e2e.support.kube import Json
from e2e.support.maintenance import QUICK_ALARM
from e2e.support.operator import Operator
from e2e.support.store import Store
from e2e.support.streams import BACKUP
from e2e.support.waiting import eventually
from etcd_operator.etcd.errors import EtcdError

RECOVERY_TIMEOUT = 120.0
"""Seconds after the last fault within which the cluster must recover."""

RATE = 50.0
"""Operations per second, for all clients together."""

CLIENTS = 8
KEYS = tuple(f"chaos/{number}" for number in range(6))

MIN_WRITES = 50
"""Writes that must be acknowledged before the first fault, and again after the last."""

EVENTS_KEPT = 3000.0
"""Seconds for which Kubernetes certainly keeps an event. It deletes them after an hour."""

SPEC: Json = {
    "recovery": {"replaceAfter": f"{REPLACE_AFTER}s"},
    # Keep all revisions, because each write is read at its own revision in the end.
    "etcd": {
        "autoCompaction": {"mode": "Revision", "retention": "1000000000"},
        "quota": "64Mi",
        "extraArgs": QUICK_ALARM,
    },
    "maintenance": {"compactOnNoSpace": False},
    "backup": BACKUP,
}


@dataclass(frozen=True, slots=True)
class Environment:
    """The Kubernetes cluster, the operator on it, and the EtcdCluster to test, which `run` creates."""

    cluster: Cluster
    operator: Operator
    target: EtcdCluster


def run(
    environment: Environment, faults: Iterator[Fault], *, seconds: float, seed: str, say: Callable[[str], None]
) -> Result:
    """Inject `faults` for up to `seconds` while an application runs. Then check the results and return them.

    `say` gets a line about each event. Nodes and networks always work again in the end. Raises AssertionError if the
    cluster doesn't work before the first fault, and LocalClusterError if a fault can't be undone.
    """
    target = environment.target
    Store(target.kube, target.namespace).start(environment.cluster)
    target.apply(replicas=BASE, **SPEC).becomes_healthy()
    order = Settings(str(target.kube.kubeconfig), target.namespace, target.name, KEYS, RATE, CLIENTS, seed)
    traffic = Traffic(order)
    restores = Restores(environment.cluster, target, traffic.so_far)
    tools = Tools(environment.cluster, environment.operator, target, restores)
    try:
        arguments = target.kube, target.namespace, target.name
        with Observer(*arguments) as observer, StatusComparer(*arguments) as comparer, traffic:
            _wait_for_writes(traffic)
            began = time.monotonic()
            driver = Driver(tools, observer, faults, environment.cluster.nodes, say)
            driver.run(seconds)
            ended = time.monotonic()
            say("no more faults; waiting until the cluster has recovered")
            found, whole_after = _wait_for_recovery(target, driver, traffic)
    finally:
        tools.restore()
    operations = list(traffic.so_far())
    found += unreported(target, _rejections(driver))
    found += _violations(target, operations, restores)
    verdict = status_checks.evaluate(comparer.comparisons(), excluded_times(driver.records))
    return Result(
        seed=seed,
        seconds=ended - began,
        records=tuple(driver.records),
        skipped=tuple(driver.skipped),
        operations=tuple(operations),
        recovered_after=whole_after,
        violations=(*found, *verdict.violations),
        status_checks=verdict,
    )


def _wait_for_recovery(target: EtcdCluster, driver: Driver, traffic: Traffic) -> tuple[list[Violation], float | None]:
    """Wait for the cluster to recover while clients continue.

    Returns violations, and the time from the last fault until the cluster was healthy, in seconds.
    """
    last = max((record.undone or record.done for record in driver.records), default=time.monotonic())
    try:
        target.becomes_healthy(within=max(last + RECOVERY_TIMEOUT - time.monotonic(), 1))
        whole_after = time.monotonic() - last
        _wait_for_writes(traffic)
    except AssertionError as error:
        return [Violation(f"the cluster hasn't recovered {RECOVERY_TIMEOUT:.0f} s after the last fault: {error}")], None
    return [], whole_after


def _rejections(driver: Driver) -> Iterator[str]:
    """Yield the messages of policies that rejected the status, if Kubernetes still has the events of that time."""
    for record in driver.records:
        if record.kind is Kind.REJECT_STATUS and time.monotonic() - record.done < EVENTS_KEPT:
            yield rejection_message(record.target.fault)


def _wait_for_writes(traffic: Traffic) -> None:
    before = _acknowledged(traffic)

    def check() -> None:
        assert _acknowledged(traffic) >= before + MIN_WRITES, "the application can't write"

    eventually(check, within=RECOVERY_TIMEOUT)


def _acknowledged(traffic: Traffic) -> int:
    return sum(each.acknowledged for each in traffic.so_far())


def _violations(target: EtcdCluster, operations: list[Operation], restores: Restores) -> list[Violation]:
    """Check the cluster, its data and the history. Reads of all keys are added to `operations`."""
    found: list[Violation] = []
    try:
        restores.check()
        operations += asyncio.run(_read_keys(target, first=max((each.number for each in operations), default=0) + 1))
    except (AssertionError, EtcdError) as error:
        found.append(Violation(f"the data can't be read: {error}"))
    try:
        as_specified(target, BASE, within=1)
    except (AssertionError, LookupError) as error:
        found.append(Violation(f"the cluster is not as specified: {error!r}"))
    kept = without_discarded(operations, restores.done)
    return [*found, *restores.violations, *linearizable.violations(kept), *revisions.violations(operations)]


async def _read_keys(target: EtcdCluster, *, first: int) -> list[Operation]:
    members = tuple(endpoints(target.kube, target.namespace, target.name).values())
    client = Client()
    try:
        return await read_all(client, KEYS, members, first=first)
    finally:
        await client.close()
