"""When workers probe stable clusters, and when they reconcile them instead."""

# ruff: noqa: D102 - see SupportsProbe

import asyncio
import itertools
from contextlib import asynccontextmanager
from dataclasses import dataclass, field

import pytest
from structlog.testing import capture_logs

from etcd_operator.resources.kinds import Kind
from etcd_operator.runtime.intervals import LONGEST_RESYNC, PROBE_EVERY, SHORTEST_RESYNC
from etcd_operator.runtime.metrics import Metrics
from etcd_operator.runtime.watches import node_state
from etcd_operator.runtime.workers import Workers
from tests.unit.fakes import FakeKube, apply_merge_patch
from tests.unit.virtual_time import now, run

COST = 0.03
"""Seconds of CPU for one reconcile."""


@dataclass
class Cluster:
    """A reconciler whose cluster is stable unless it `waits`. Its members may hang, which takes `timeout` seconds."""

    cluster: str
    processor: asyncio.Lock
    waits: bool = False
    timeout: float = 0.0
    due_in: float = LONGEST_RESYNC
    crashes: bool = False
    reconciles: list = field(default_factory=list)
    probes: list = field(default_factory=list)

    async def reconcile(self):
        await asyncio.sleep(self.timeout)
        async with self.processor:
            await asyncio.sleep(COST)
        self.reconciles.append(now())
        return 1.0 if self.waits else 5.0

    def start_probing(self, longest):
        return None if self.waits else min(longest, self.due_in)

    async def probe(self):
        self.probes.append(now())
        assert not self.crashes
        await asyncio.sleep(self.timeout)
        return not self.waits

    def uses_node(self, name):
        return name == f"node-of-{self.cluster}"

    async def close(self):
        pass

    def longest_gap(self, since):
        times = sorted(time for time in (since, *self.reconciles, *self.probes, now()) if time >= since)
        return max(later - earlier for earlier, later in itertools.pairwise(times))


@asynccontextmanager
async def fleet(count, **settings):
    kube, processor = FakeKube(), asyncio.Lock()
    clusters = [Cluster(str(number), processor, **settings) for number in range(count)]
    for each in clusters:
        kube.objects[Kind.CLUSTER, "shop", each.cluster] = {
            "metadata": {"namespace": "shop", "name": each.cluster, "uid": each.cluster}
        }
    workers = Workers(kube, Kind.CLUSTER, start=lambda _, name: clusters[int(name)], namespaces=(), metrics=Metrics())
    leading = asyncio.create_task(workers.lead())
    try:
        yield workers, clusters
    finally:
        leading.cancel()
        await asyncio.gather(leading, return_exceptions=True)
    assert asyncio.all_tasks() == {asyncio.current_task()}


@pytest.mark.parametrize(("count", "period"), [(1, SHORTEST_RESYNC), (50, 50)])
def test_a_stable_cluster_is_probed_often_and_reconciled_rarely(count, period):
    async def scenario():
        async with fleet(count) as (_, clusters):
            await asyncio.sleep(4 * period)
            for each in clusters:
                assert each.longest_gap(5) <= PROBE_EVERY + 0.2
                assert each.reconciles[-1] - each.reconciles[-2] == pytest.approx(period, abs=0.2)

    run(scenario())


def test_a_cluster_is_reconciled_when_something_becomes_due():
    async def scenario():
        async with fleet(1, due_in=2.0) as (_, (cluster,)):
            await asyncio.sleep(3)
            assert cluster.reconciles == pytest.approx([0, 2], abs=0.1)

    run(scenario())


def test_a_probe_that_crashes_causes_a_reconcile():
    async def scenario():
        async with fleet(1, crashes=True) as (_, (cluster,)):
            await asyncio.sleep(20)
            assert len(cluster.reconciles) > len(cluster.probes) >= 3

    with capture_logs() as logs:
        run(scenario())
    assert {line["event"] for line in logs} == {"probe crashed"}


def test_a_change_of_a_node_wakes_only_its_clusters():
    async def scenario():
        async with fleet(2, due_in=60) as (workers, clusters):
            await asyncio.sleep(0.2)
            workers.wake_on_node("node-of-1", changed=True)
            await asyncio.sleep(0.2)
            assert [len(each.reconciles) for each in clusters] == [1, 2]

    run(scenario())


@pytest.mark.parametrize(
    ("change", "matters"),
    [
        ({"spec": {"unschedulable": True}}, True),
        ({"spec": {"taints": [{"key": "a", "effect": "NoSchedule"}]}}, True),
        ({"metadata": {"labels": {"topology.kubernetes.io/zone": "b"}}}, True),
        ({"status": {"conditions": [{"type": "Ready", "status": "Unknown"}]}}, True),
        ({"status": {"conditions": [{"type": "Ready", "status": "True", "lastHeartbeatTime": "later"}]}}, False),
        ({"metadata": {"resourceVersion": "2"}, "status": {"images": [{"names": ["app"]}]}}, False),
    ],
)
def test_only_some_changes_of_a_node_matter(change, matters):
    node = {
        "metadata": {"name": "one", "uid": "one", "resourceVersion": "1"},
        "status": {"conditions": [{"type": "Ready", "status": "True"}]},
    }
    assert (node_state(apply_merge_patch(node, change)) != node_state(node)) is matters


def test_neither_waiting_clusters_nor_hanging_members_nor_a_new_list_delay_other_clusters():
    async def scenario():
        async with fleet(1000) as (workers, clusters):
            await asyncio.sleep(35)
            for each in clusters[:100]:
                each.waits = True
            clusters[100].timeout = 3600
            for each in clusters:  # as after 410 Gone
                workers.wake("shop", each.cluster, changed=False)
            await asyncio.sleep(10)
            failed = clusters[-1]
            failed.waits, before = True, len(failed.reconciles)
            await asyncio.sleep(PROBE_EVERY + 1)
            assert len(failed.reconciles) > before
            assert max(each.longest_gap(35) for each in clusters[101:]) <= PROBE_EVERY + 1

    run(scenario())
