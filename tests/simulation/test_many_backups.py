"""One operator backs up 200 clusters with the same schedule. The real workers run in virtual time."""

from __future__ import annotations

import asyncio
from collections import Counter
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime, timedelta
from typing import TYPE_CHECKING

from etcd_operator.act.execute import change_object
from etcd_operator.api.backup import BackupPhase
from etcd_operator.controllers.backup.reconciler import BackupReconciler
from etcd_operator.observe import parse
from etcd_operator.observe.backups import backups_of
from etcd_operator.plan.rules.backups import back_up
from etcd_operator.plan.schedule import LONGEST_SPREAD
from etcd_operator.plan.state import ClusterState
from etcd_operator.resources.backup import SLOT, scheduled_backup
from etcd_operator.resources.backup_job import CHECK, PRUNE, SAVE
from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.names import Identity
from etcd_operator.runtime.events import Recorder
from etcd_operator.runtime.metrics import Metrics
from etcd_operator.runtime.slots import Slots
from etcd_operator.runtime.workers import Workers
from tests.builders import IDENTITY, START_CHECK, Stage, an_observation, cluster_json
from tests.simulation.backups import ended, manifest, restored
from tests.simulation.kube_client import Call, SimKube, Verb
from tests.simulation.kubernetes import ApiServer
from tests.simulation.wire import Connection, Disturbance
from tests.spec import backup_settings
from tests.unit.virtual_time import now, run

if TYPE_CHECKING:
    from collections.abc import Mapping

    import pytest

    from etcd_operator.kube.port import Json
    from tests.simulation.changes import Change

CLUSTERS = 200
START = datetime(2026, 11, 22, 12, 59, tzinfo=UTC)
SLOT_TIME = datetime(2026, 11, 22, 13, 0, tzinfo=UTC)
SECONDS = 9 * 60
JOB_SECONDS = 40
RECONCILE_SECONDS = 0.012
"""Processor time of one reconcile of an EtcdCluster."""

REQUEUE_AFTER = 30.0
WRITES = 9
"""The most that the operator may write for one backup, events included."""

STABLE = an_observation(Stage.STABLE)


@dataclass
class Kubernetes:
    """Simulates the API server, its watches, and Jobs that succeed. `starts` are the times when Jobs were created."""

    server: ApiServer = field(default_factory=lambda: ApiServer(START))
    workers: Mapping[Kind, Workers] = field(default_factory=dict)
    writes: Counter[str] = field(default_factory=Counter)
    starts: list[float] = field(default_factory=list)
    jobs: set[asyncio.Task[None]] = field(default_factory=set)

    def time(self) -> datetime:
        """Return the current time, after setting the server's clock to it."""
        self.server.now = START + timedelta(seconds=now())
        return self.server.now

    def sent(self, call: Call | Change) -> None:
        """Count a write, and report it to the watches once the server has applied it."""
        assert isinstance(call, Call)
        self.time()
        self.writes[f"{call.verb.value} {call.kind.value.kind}"] += 1
        asyncio.get_running_loop().call_soon(self._report, call.kind, call.name)
        if (call.kind, call.verb) == (Kind.JOB, Verb.CREATE):
            self.starts.append(now())
            self.jobs.add(asyncio.create_task(self._run_job(call.name)))

    def _report(self, kind: Kind, name: str) -> None:
        body = self.server.find(kind, IDENTITY.namespace, name)
        if kind is Kind.BACKUP and body is not None:
            self.workers[Kind.CLUSTER].wake(IDENTITY.namespace, body["spec"]["clusterName"])
            if not parse.backup(body).finished:
                self.workers[Kind.BACKUP].wake(IDENTITY.namespace, name)
        elif kind is Kind.JOB and body is not None:
            self.workers[Kind.BACKUP].wake(IDENTITY.namespace, body["metadata"]["ownerReferences"][0]["name"])

    async def _run_job(self, name: str) -> None:
        await asyncio.sleep(JOB_SECONDS)
        job = self.server.get(Kind.JOB, IDENTITY.namespace, name)
        about, at = job["metadata"], self.time()
        backup = self.server.get(Kind.BACKUP, IDENTITY.namespace, about["ownerReferences"][0]["name"])
        cluster = self.server.get(Kind.CLUSTER, IDENTITY.namespace, backup["spec"]["clusterName"])["metadata"]
        saved = manifest(cluster["name"], cluster["uid"], backup["metadata"]["name"], at)
        reports = {SAVE: {"manifest": saved}, CHECK: {"restoreTest": restored(at)}, PRUNE: {}}
        pod = {"metadata": {key: about[key] for key in ("name", "labels", "ownerReferences")}, "spec": {}}
        self.server.create(Kind.POD, IDENTITY.namespace, pod)
        status = {"containerStatuses": [ended(*report) for report in reports.items()]}
        self.server.patch(Kind.POD, IDENTITY.namespace, name, {"status": status}, status=True)
        done = {"conditions": [{"type": "Complete", "status": "True"}]}
        self.server.patch(Kind.JOB, IDENTITY.namespace, name, {"status": done}, status=True)
        self._report(Kind.JOB, name)


@dataclass
class ScheduleReconciler:
    """The part of an EtcdCluster's reconcile that is about backups."""

    world: Kubernetes
    kube: SimKube
    cluster: str

    async def reconcile(self) -> float:
        """See `SupportsReconcile`."""
        await asyncio.sleep(RECONCILE_SECONDS)
        raw = await self.kube.get(Kind.CLUSTER, IDENTITY.namespace, self.cluster)
        backups = await backups_of(self.kube, IDENTITY.namespace, self.cluster, raw["metadata"]["uid"])
        observed = replace(STABLE, cluster=parse.cluster(raw), backups=backups, at=self.world.time())
        plan = back_up(ClusterState(observed, START_CHECK, bytes(16)))
        for step in () if plan is None else plan.steps:
            await change_object(self.kube, IDENTITY.namespace, step)
        return REQUEUE_AFTER

    async def close(self) -> None:
        """See `SupportsReconcile`."""


def _populated() -> Kubernetes:
    """Return a server with all clusters, each with a complete backup of the previous hour."""
    world = Kubernetes()
    world.server.now = SLOT_TIME - timedelta(hours=2)
    store = {"metadata": {"name": "prod"}, "spec": {"s3": {"bucket": "backups"}}}
    world.server.create(Kind.STORE, IDENTITY.namespace, store)
    for number in range(CLUSTERS):
        body = cluster_json(backup=backup_settings(restoreTest="Always"))
        body["metadata"] |= {"name": f"orders-{number}"}
        body["status"] = {"clusterID": "1", "membership": {"voters": ["orders-bbbbb"], "targetVersion": "3.6.18"}}
        uid = world.server.create(Kind.CLUSTER, IDENTITY.namespace, body)["metadata"]["uid"]
        identity = Identity(f"orders-{number}", IDENTITY.namespace, uid)
        before = scheduled_backup(identity, SLOT_TIME - timedelta(hours=1), restore_test=True)
        before["status"] = {"phase": str(BackupPhase.COMPLETE)}
        world.server.create(Kind.BACKUP, IDENTITY.namespace, before)
    return world


async def _serve(world: Kubernetes) -> None:
    """Run the operator's workers as operator.py does."""
    kube, metrics, slots = (
        SimKube(world.server, Connection(Disturbance(), world.sent)),
        Metrics(),
        Slots[tuple[Kind, str, str]](),
    )
    recorder = Recorder(kube, "simulated")

    def cluster(_: str, name: str) -> ScheduleReconciler:
        return ScheduleReconciler(world, kube, name)

    def backup(namespace: str, name: str) -> BackupReconciler:
        return BackupReconciler(
            kube=kube,
            recorder=recorder,
            metrics=metrics,
            agent=START_CHECK,
            namespace=namespace,
            name=name,
            clock=world.time,
            timer=now,
        )

    world.workers = {
        Kind.CLUSTER: Workers(kube, Kind.CLUSTER, start=cluster, namespaces=(), metrics=metrics, slots=slots),
        Kind.BACKUP: Workers(
            kube,
            Kind.BACKUP,
            start=backup,
            wanted=lambda body: not parse.backup(body).finished,
            namespaces=(),
            metrics=metrics,
            slots=slots,
        ),
    }
    serving = [asyncio.create_task(each.lead()) for each in world.workers.values()]
    await asyncio.sleep(SECONDS)
    for task in serving:
        assert task.cancel(), task.exception()
    await asyncio.gather(*serving, return_exceptions=True)


def test_no_cluster_misses_its_backup_and_jobs_start_spread_over_time(capsys: pytest.CaptureFixture[str]) -> None:
    world = _populated()
    run(_serve(world))
    due = [body for body in world.server.list(Kind.BACKUP) if _slot(body) == SLOT_TIME]
    assert Counter(body["status"]["phase"] for body in due) == {"Complete": CLUSTERS}
    assert len({body["spec"]["clusterName"] for body in due}) == len(world.starts) == CLUSTERS

    busiest = max(sum(start <= other < start + 60 for other in world.starts) for start in world.starts)
    last = START + timedelta(seconds=max(world.starts)) - SLOT_TIME
    each = world.writes.total() / CLUSTERS
    with capsys.disabled():
        print(  # noqa: T201 - the measured values belong into the test output
            f"\n{CLUSTERS} clusters: {each:.1f} API writes per backup, at most {busiest} starts a minute, the last one "
            f"{last.total_seconds():.0f} s after its time"
        )
    assert each <= WRITES, world.writes
    assert busiest < CLUSTERS / 3
    assert last <= LONGEST_SPREAD


def _slot(body: Json) -> datetime:
    return datetime.fromisoformat(body["metadata"]["annotations"][SLOT])
