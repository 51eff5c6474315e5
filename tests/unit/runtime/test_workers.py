"""Each cluster is reconciled by its own task: when it starts, when it ends, and that it never delays other clusters."""

from __future__ import annotations

import asyncio
import itertools
from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

import pytest
from prometheus_client import generate_latest
from structlog.testing import capture_logs

from etcd_operator.kube.errors import Conflict, KubeError, NotFound, ServerFailed, Unreachable
from etcd_operator.resources.kinds import Kind
from etcd_operator.runtime.intervals import ROUTINE, Polling
from etcd_operator.runtime.metrics import Metrics
from etcd_operator.runtime.slots import AT_A_TIME
from etcd_operator.runtime.workers import LAST_RETRY, RESYNC, Workers
from tests.builders import cluster_json
from tests.unit.fakes import FakeKube
from tests.unit.virtual_time import now, run

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Awaitable, Callable, Container

NEVER = 1e9


@dataclass
class FakeReconciler:
    """A reconciler with these `outcomes`, of which the last one repeats. `at` has the start times of its reconciles."""

    outcomes: list[float | Exception | Callable[[], Awaitable[float]]] = field(default_factory=lambda: [NEVER])
    at: list[float] = field(default_factory=list)
    closed: bool = False
    cluster: str = "orders"

    async def reconcile(self) -> float:
        """Return or raise the next outcome."""
        self.at.append(now())
        outcome = self.outcomes.pop(0) if len(self.outcomes) > 1 else self.outcomes[0]
        if isinstance(outcome, Exception):
            raise outcome.with_traceback(None)
        return outcome if isinstance(outcome, float | int) else await outcome()

    async def close(self) -> None:
        """Remember that this was called."""
        self.closed = True


@dataclass
class Harness:
    """Workers, with reconcilers that tests can replace."""

    kube: FakeKube = field(default_factory=FakeKube)
    reconcilers: dict[str, FakeReconciler] = field(default_factory=dict)
    metrics: Metrics = field(default_factory=Metrics)
    namespaces: tuple[str, ...] = ()
    kept: list[Container[str]] = field(default_factory=list)

    def __post_init__(self) -> None:
        """Create the workers."""
        self.workers = Workers(
            self.kube,
            Kind.CLUSTER,
            start=lambda _, name: self.reconcilers.setdefault(name, FakeReconciler()),
            namespaces=self.namespaces,
            metrics=self.metrics,
            retain_only=self.kept.append,
        )

    def exists(self, *names: str, namespace: str = "shop") -> None:
        """Create these EtcdClusters."""
        for name in names:
            body = cluster_json()
            body["metadata"] |= {"name": name, "namespace": namespace, "uid": f"uid-of-{name}"}
            self.kube.put(Kind.CLUSTER, body)

    @asynccontextmanager
    async def leading(self) -> AsyncIterator[None]:
        """Lead until the block ends."""
        task = asyncio.create_task(self.workers.lead())
        await asyncio.sleep(0.001)
        try:
            yield
        finally:
            task.cancel()
            await asyncio.gather(task, return_exceptions=True)


def test_every_cluster_is_reconciled_once_this_replica_leads() -> None:
    async def scenario() -> None:
        stand = Harness()
        stand.exists("orders", "users")
        async with stand.leading():
            assert {name: len(passes.at) for name, passes in stand.reconcilers.items()} == {"orders": 1, "users": 1}

    run(scenario())


def test_only_clusters_in_the_given_namespaces_are_reconciled() -> None:
    async def scenario() -> None:
        stand = Harness(namespaces=("shop", "bank"))
        stand.exists("orders")
        stand.exists("accounts", namespace="bank")
        stand.exists("others", namespace="elsewhere")
        async with stand.leading():
            assert set(stand.reconcilers) == {"orders", "accounts"}

    run(scenario())


def test_an_event_reconciles_only_its_own_cluster() -> None:
    async def scenario() -> None:
        stand = Harness()
        stand.exists("orders", "users")
        async with stand.leading():
            stand.workers.wake("shop", "orders")
            await asyncio.sleep(1)
            assert (len(stand.reconcilers["orders"].at), len(stand.reconcilers["users"].at)) == (2, 1)

    run(scenario())


def test_a_new_cluster_is_reconciled_after_its_first_event() -> None:
    async def scenario() -> None:
        stand = Harness()
        async with stand.leading():
            stand.workers.wake("shop", "orders")
            await asyncio.sleep(1)
            assert len(stand.reconcilers["orders"].at) == 1

    run(scenario())


def test_many_events_during_a_reconcile_cause_one_more_reconcile() -> None:
    async def scenario() -> None:
        stand = Harness()
        stand.exists("orders")

        async def slow() -> float:
            await asyncio.sleep(2)
            return NEVER

        stand.reconcilers["orders"] = FakeReconciler([slow, NEVER])
        async with stand.leading():
            for _ in range(5):
                stand.workers.wake("shop", "orders")
                await asyncio.sleep(0.1)
            await asyncio.sleep(5)
            assert len(stand.reconcilers["orders"].at) == 2

    run(scenario())


def test_each_reconcile_returns_when_the_next_one_starts() -> None:
    async def scenario() -> None:
        stand = Harness()
        stand.exists("orders")
        stand.reconcilers["orders"] = FakeReconciler([0.0, 5.0, 7.0, NEVER])
        async with stand.leading():
            await asyncio.sleep(20)
            assert [round(at) for at in stand.reconcilers["orders"].at] == [0, 0, 5, 12]

    run(scenario())


def test_a_long_wait_is_checked_less_often_until_something_happens() -> None:
    async def scenario() -> None:
        stand = Harness(reconcilers={"orders": FakeReconciler([0.25])})
        stand.exists("orders")
        at = stand.reconcilers["orders"].at
        async with stand.leading():
            await asyncio.sleep(10)
            assert at[-1] - at[-2] == pytest.approx(0.25)
            await asyncio.sleep(1800)
            assert at[-1] - at[-2] == pytest.approx(ROUTINE)
            assert at[-2] - at[-3] == pytest.approx(ROUTINE)
            stand.workers.wake("shop", "orders")
            await asyncio.sleep(1)
            assert at[-1] - at[-2] == pytest.approx(0.25)

    run(scenario())


def test_a_stuck_cluster_does_not_delay_other_clusters() -> None:
    async def scenario() -> None:
        stand = Harness()
        stand.exists("stuck", "orders")

        async def stuck() -> float:
            await asyncio.Event().wait()
            return NEVER

        stand.reconcilers["stuck"] = FakeReconciler([stuck])
        stand.reconcilers["orders"] = FakeReconciler([5.0])
        async with stand.leading():
            await asyncio.sleep(21)
            assert len(stand.reconcilers["orders"].at) == 5
            assert len(stand.reconcilers["stuck"].at) == 1

    run(scenario())


def crowded() -> Harness:
    """Return workers whose first reconciles fill all slots for five seconds. The clusters are named "000" and so on."""
    stand = Harness()
    for number in range(10 * AT_A_TIME):
        stand.reconcilers[f"{number:03}"] = FakeReconciler([lambda: asyncio.sleep(0.5, NEVER)])
    stand.exists(*stand.reconcilers)
    return stand


def test_a_limited_number_of_clusters_is_reconciled_at_the_same_time() -> None:
    async def scenario() -> None:
        stand = crowded()
        async with stand.leading():
            assert sum(len(each.at) for each in stand.reconcilers.values()) == AT_A_TIME

    run(scenario())


@pytest.mark.parametrize("name", ["200", "new"])
def test_a_changed_cluster_gets_the_next_slot(name: str) -> None:
    async def scenario() -> None:
        stand = crowded()
        async with stand.leading():
            stand.workers.wake("shop", name)
            await asyncio.sleep(1)
            assert stand.reconcilers[name].at == pytest.approx([0.5])

    run(scenario())


def test_a_cluster_with_work_in_progress_gets_the_next_slot() -> None:
    async def scenario() -> None:
        stand = crowded()
        stand.reconcilers["000"] = FakeReconciler([0.2, NEVER])
        async with stand.leading():
            await asyncio.sleep(1)
            assert stand.reconcilers["000"].at == pytest.approx([0, 0.5])

    run(scenario())


def test_a_changed_cluster_keeps_its_priority_when_its_reconcile_fails() -> None:
    async def scenario() -> None:
        stand = crowded()
        stand.reconcilers["new"] = FakeReconciler([Unreachable("timeout"), NEVER])
        async with stand.leading():
            stand.workers.wake("shop", "new")
            await asyncio.sleep(2)
            assert len(stand.reconcilers["new"].at) == 2

    run(scenario())


def test_a_listed_cluster_is_reconciled_only_if_it_has_not_been_since_the_list_began() -> None:
    async def scenario() -> None:
        stand = Harness()
        stand.exists("orders")
        async with stand.leading():
            await asyncio.sleep(1)
            stand.workers.note_list()
            for _ in range(3):
                await asyncio.sleep(1)
                stand.workers.wake("shop", "orders", changed=False)
            await asyncio.sleep(1)
            assert [round(at) for at in stand.reconcilers["orders"].at] == [0, 2]

    run(scenario())


def test_objects_that_sleep_for_long_do_not_slow_down_one_that_waits() -> None:
    polling = Polling()
    for number in range(2000):
        assert polling.delay(("shop", str(number)), 1800, waited=0) == 1800
    assert polling.delay(("shop", "pending"), ROUTINE, waited=0) == ROUTINE


def test_nothing_runs_while_another_replica_leads() -> None:
    async def scenario() -> None:
        stand = Harness()
        stand.exists("orders")
        stand.workers.wake("shop", "orders")
        await asyncio.sleep(60)
        assert stand.reconcilers == {}

    run(scenario())


def test_all_tasks_end_and_close_their_connections_when_leadership_is_lost() -> None:
    async def scenario() -> None:
        stand = Harness()
        stand.exists("orders", "users")
        async with stand.leading():
            pass
        assert all(passes.closed for passes in stand.reconcilers.values())
        stand.workers.wake("shop", "orders")
        await asyncio.sleep(60)
        assert len(stand.reconcilers["orders"].at) == 1

    run(scenario())


def test_no_cluster_has_metrics_after_leadership_is_lost() -> None:
    async def scenario() -> None:
        stand = Harness()
        stand.exists("orders")
        async with stand.leading():
            stand.metrics.phase.labels("shop", "orders", "Running").set(1)
        assert b"cluster=" not in generate_latest(stand.metrics.registry)

    run(scenario())


def test_clusters_are_reconciled_again_when_leadership_returns() -> None:
    async def scenario() -> None:
        stand = Harness()
        stand.exists("orders")
        for _ in range(2):
            async with stand.leading():
                pass
        assert len(stand.reconcilers["orders"].at) == 2

    run(scenario())


def test_a_deleted_cluster_is_no_longer_reconciled_and_its_metrics_are_removed() -> None:
    async def scenario() -> None:
        stand = Harness()
        stand.exists("orders")
        stand.reconcilers["orders"] = FakeReconciler([1.0, NotFound("gone")])
        stand.metrics.blocked.labels("shop", "orders").set(1)
        async with stand.leading():
            await asyncio.sleep(2)
            assert stand.reconcilers["orders"].closed
            assert not next(iter(stand.metrics.blocked.collect())).samples
            assert not next(iter(stand.metrics.reconciles.collect())).samples
            await asyncio.sleep(20)
            assert len(stand.reconcilers["orders"].at) == 2

    run(scenario())


def test_a_cluster_that_is_recreated_with_the_same_name_is_reconciled_at_once() -> None:
    async def scenario() -> None:
        stand = Harness()
        stand.exists("orders")

        async def gone() -> float:
            stand.workers.wake("shop", "orders")
            raise NotFound("gone")

        stand.reconcilers["orders"] = FakeReconciler([gone, NEVER])
        async with stand.leading():
            await asyncio.sleep(1)
            assert len(stand.reconcilers["orders"].at) == 2

    run(scenario())


FAILURES = [Unreachable("no answer"), ServerFailed("etcd is away", code=500), Conflict("modified")]


@pytest.mark.parametrize("failure", FAILURES, ids=lambda failure: type(failure).__name__)
def test_a_failed_reconcile_is_retried_with_backoff_up_to_a_limit(failure: KubeError) -> None:
    async def scenario() -> None:
        stand = Harness()
        stand.exists("orders")
        stand.reconcilers["orders"] = FakeReconciler([failure])
        async with stand.leading():
            await asyncio.sleep(300)
            at = stand.reconcilers["orders"].at
            delays = [later - earlier for earlier, later in itertools.pairwise(at)]
            assert delays == sorted(delays)
            assert delays[0] <= 1
            assert delays[-1] == pytest.approx(LAST_RETRY, abs=1)

    run(scenario())


def test_a_cluster_is_still_reconciled_after_an_outage_of_a_day() -> None:
    async def scenario() -> None:
        stand = Harness()
        stand.exists("orders")
        stand.reconcilers["orders"] = FakeReconciler([Unreachable("no answer")])
        async with stand.leading():
            await asyncio.sleep(24 * 3600)
            assert not stand.reconcilers["orders"].closed
            assert len(stand.reconcilers["orders"].at) > 5000

    run(scenario())


def test_a_success_resets_the_backoff() -> None:
    async def scenario() -> None:
        stand = Harness()
        stand.exists("orders")
        failure = Unreachable("no answer")
        stand.reconcilers["orders"] = FakeReconciler([failure, failure, failure, failure, 1.0, failure, NEVER])
        async with stand.leading():
            await asyncio.sleep(100)
            at = stand.reconcilers["orders"].at
            assert at[6] - at[5] == pytest.approx(at[1] - at[0])

    run(scenario())


@pytest.mark.parametrize(("asked", "waited"), [(3.0, 3.0), (3600.0, LAST_RETRY)])
def test_the_servers_retry_after_is_respected_up_to_a_limit(asked: float, waited: float) -> None:
    async def scenario() -> None:
        stand = Harness()
        stand.exists("orders")
        stand.reconcilers["orders"] = FakeReconciler([ServerFailed("busy", code=429, retry_after=asked), NEVER])
        async with stand.leading():
            await asyncio.sleep(7200)
            first, second = stand.reconcilers["orders"].at
            assert second - first == pytest.approx(waited, abs=1)

    run(scenario())


def test_a_crashed_reconcile_is_logged_counted_and_retried() -> None:
    async def scenario() -> None:
        stand = Harness()
        stand.exists("orders", "users")
        stand.reconcilers["orders"] = FakeReconciler([KeyError("storage"), NEVER])
        async with stand.leading():
            await asyncio.sleep(60)
            assert len(stand.reconcilers["orders"].at) == 2
            failed = stand.metrics.reconciles.labels("shop", "orders", "failed")
            assert next(iter(failed.collect())).samples[0].value == 1

    with capture_logs() as logs:
        run(scenario())
    assert [(line["event"], line["log_level"]) for line in logs] == [("reconcile crashed", "error")]


def test_a_cluster_whose_event_was_lost_is_found_by_the_next_resync() -> None:
    async def scenario() -> None:
        stand = Harness()
        async with stand.leading():
            stand.exists("orders")
            await asyncio.sleep(RESYNC + 1)
            assert len(stand.reconcilers["orders"].at) == 1

    run(scenario())


def test_a_failed_list_of_clusters_is_retried() -> None:
    async def scenario() -> None:
        stand = Harness()
        stand.exists("orders")
        stand.kube.faults["list", "EtcdCluster", None] = Unreachable("no answer")
        async with stand.leading():
            stand.kube.faults.clear()
            await asyncio.sleep(RESYNC + 1)
            assert len(stand.reconcilers["orders"].at) == 1

    run(scenario())


def test_data_of_clusters_that_are_no_longer_listed_is_dropped() -> None:
    async def scenario() -> None:
        stand = Harness(namespaces=("shop", "bank"))
        stand.exists("orders")
        stand.exists("accounts", namespace="bank")
        async with stand.leading():
            assert stand.kept == [{"uid-of-orders", "uid-of-accounts"}]
            del stand.kube.objects[Kind.CLUSTER, "shop", "orders"]
            await asyncio.sleep(RESYNC + 1)
            assert stand.kept[1:] == [{"uid-of-accounts"}]

    run(scenario())


def test_no_data_is_dropped_if_a_namespace_cannot_be_listed() -> None:
    async def scenario() -> None:
        stand = Harness(namespaces=("shop", "bank"))
        stand.exists("orders")
        stand.exists("accounts", namespace="bank")
        first = True

        async def fails_once(verb: str, _kind: str, _name: str) -> None:
            nonlocal first
            if verb == "list" and first:
                first = False
                raise Unreachable("no answer")

        stand.kube.before = fails_once
        async with stand.leading():
            assert set(stand.reconcilers) == {"accounts"}
            assert stand.kept == []
            await asyncio.sleep(RESYNC + 1)
            assert stand.kept == [{"uid-of-orders", "uid-of-accounts"}]

    run(scenario())


MANY = 1000
COST = 0.012
"""Seconds of CPU time for one reconcile of a stable cluster."""

LONGEST_WAIT = 65.0


class ManyClusters:
    """Many stable clusters whose reconciles share one CPU. `at` has the start times by cluster."""

    def __init__(self, waiting: int = 0) -> None:
        self.waiting = {f"orders-{number}" for number in range(waiting)}
        self.kube, self.at = FakeKube(), dict[str, list[float]]()
        for number in range(MANY):
            self.exists(f"orders-{number}")
        self.processor = asyncio.Lock()
        self.workers = Workers(
            self.kube, Kind.CLUSTER, start=lambda _, name: _StableCluster(self, name), namespaces=(), metrics=Metrics()
        )

    def exists(self, name: str) -> None:
        """Create one more cluster."""
        self.kube.put(Kind.CLUSTER, {"metadata": {"namespace": "shop", "name": name, "uid": name}})

    def delay_after(self, moment: float, name: str) -> float:
        """Return the seconds from `moment` until the next reconcile of a cluster."""
        return next(at for at in self.at[name] if at >= moment) - moment


@dataclass
class _StableCluster:
    busy: ManyClusters
    name: str

    @property
    def cluster(self) -> str:
        """The name of the cluster in metrics."""
        return self.name

    async def reconcile(self) -> float:
        """Use the CPU, which all clusters share, and find nothing to do."""
        self.busy.at.setdefault(self.name, []).append(now())
        async with self.busy.processor:
            await asyncio.sleep(COST)
        return 1.0 if self.name in self.busy.waiting else 5.0

    async def close(self) -> None:
        """Do nothing."""


def test_1000_clusters_without_probes_are_reconciled_in_time_and_a_changed_one_at_once() -> None:
    async def scenario() -> None:
        busy, waits = ManyClusters(), list[float]()
        leading = asyncio.create_task(busy.workers.lead())
        for _ in range(20):
            await asyncio.sleep(3.3)
            moment = now()
            busy.workers.wake("shop", "orders-7")
            await asyncio.sleep(1)
            waits.append(busy.delay_after(moment, "orders-7"))
        assert max(waits) < 1
        assert len(busy.at) == MANY
        for at in busy.at.values():
            assert max(later - earlier for earlier, later in itertools.pairwise((0.0, *at, now()))) < LONGEST_WAIT
        count = sum(len(at) for at in busy.at.values())
        assert count * COST / now() < 0.8, "routine reconciles leave no CPU time for anything else"
        leading.cancel()
        await asyncio.gather(leading, return_exceptions=True)

    run(scenario())


def test_100_waiting_clusters_do_not_keep_the_other_900_from_being_reconciled() -> None:
    async def scenario() -> None:
        busy = ManyClusters(waiting=100)
        leading = asyncio.create_task(busy.workers.lead())
        await asyncio.sleep(100)
        assert min(len(at) for at in busy.at.values()) > 1
        assert len(busy.at) == MANY
        leading.cancel()
        await asyncio.gather(leading, return_exceptions=True)

    run(scenario())
