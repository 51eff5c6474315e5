"""Reconciles an EtcdCluster."""

from __future__ import annotations

import secrets
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from etcd_operator.act.execute import Executor
from etcd_operator.act.membership import MembershipExecutor
from etcd_operator.api.backup import RestoreTests
from etcd_operator.api.conditions import Action, BlockReason
from etcd_operator.format1 import cluster as format1
from etcd_operator.observe.backups import Backups
from etcd_operator.observe.cluster import observe
from etcd_operator.observe.nodes import Nodes
from etcd_operator.observe.restore import download_progress
from etcd_operator.plan.check import ConflictingPlansError
from etcd_operator.plan.model import Blocker, Create, Delete, Plan
from etcd_operator.plan.planner import plan
from etcd_operator.plan.unsaved import repair
from etcd_operator.resources.kinds import Kind
from etcd_operator.runtime import events
from etcd_operator.runtime.reconcile import Decision, Reconciler
from etcd_operator.status import document, health
from etcd_operator.status.backups import backup_health
from etcd_operator.status.last_known import LastKnownState
from etcd_operator.status.warnings import warnings

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable
    from datetime import datetime

    from etcd_operator.etcd.client import EtcdClient
    from etcd_operator.observation import Backup, Observation
    from etcd_operator.plan.model import Step
    from etcd_operator.resources.pod import OperatorImage
    from etcd_operator.runtime.metrics import Metrics


def _entropy() -> bytes:
    return secrets.token_bytes(16)


@dataclass(kw_only=True)
class ClusterReconciler(Reconciler["Observation"]):
    """Reconciles one EtcdCluster.

    `remaining` returns the seconds left on the Lease. `progress` asks the Pod at an IP address how many percent
    of a backup it has downloaded. `memory` has what members last reported, for the status. While
    the status can't be saved, it also has the nodes on which members ran: one may still be running on a node that is
    cut off.
    """

    etcd: EtcdClient
    start_check: OperatorImage
    remaining: Callable[[], float]
    progress: Callable[[str], Awaitable[int | None]] = download_progress
    entropy: Callable[[], bytes] = _entropy
    memory: LastKnownState = field(default_factory=LastKnownState)
    _nodes: Nodes = field(default_factory=Nodes)
    _backups: Backups = field(default_factory=Backups)
    _unsaved_nodes: dict[str, str] = field(default_factory=dict)
    _leader: int = 0

    @property
    def kind(self) -> Kind:
        """See `Reconciler.kind`."""
        return Kind.CLUSTER

    async def observe(self) -> Observation:
        """See `Reconciler.observe`."""
        return await observe(
            self.kube,
            self._nodes,
            self.etcd,
            namespace=self.namespace,
            name=self.name,
            now=self.clock(),
            unsaved_nodes=self._unsaved_nodes,
            backups=self._backups,
            progress=self.progress,
        )

    def decide(self, observed: Observation, *, restricted: bool) -> Decision:
        """See `Reconciler.decide`. If `restricted`, only the steps of `plan.unsaved` are planned."""
        stored, observed, entropy = observed, format1.translated(observed), self.entropy()
        try:
            decision = plan(observed, start_check=self.start_check, entropy=entropy)
        except ConflictingPlansError as error:
            decision = _nothing(observed, error)
        steps = repair(observed, start_check=self.start_check, entropy=entropy) if restricted else decision.steps
        self.memory.learn(observed)
        return Decision(
            meta=observed.cluster.meta,
            saved=stored.cluster.status,
            steps=format1.steps(stored, steps),
            blocked=decision.blocked,
            requeue_after=decision.requeue_after,
            status=lambda blocked: format1.document(
                stored, document.build(observed, decision, blocked=blocked, memory=self.memory)
            ),
            notes=lambda blocked: events.notes(observed.cluster, decision, blocked, warnings(observed)),
        )

    async def execute(self, observed: Observation, step: Step) -> None:
        """See `Reconciler.execute`."""
        try:
            await Executor(self.kube, MembershipExecutor(self.etcd, observed, self.remaining), observed).execute(step)
        finally:
            if isinstance(step, Create | Delete) and step.kind is Kind.BACKUP:
                self._backups.forget()

    def report(self, observed: Observation, blocked: tuple[Blocker, ...], *, saved: bool) -> None:
        """See `Reconciler.report`."""
        self._unsaved_nodes = {} if saved else self._unsaved_nodes | _nodes_of(observed)
        self._measure(observed, blocked, stale=not saved)

    async def close(self) -> None:
        """Cancel running calls and close the connections to the members."""
        await super().close()
        await self.etcd.close()

    def _measure(self, observed: Observation, blocked: tuple[Blocker, ...], *, stale: bool) -> None:
        labels = (self.namespace, self.name)
        self.metrics.status_stale.labels(*labels).set(int(stale))
        state = health.health(observed)
        if health.is_hibernated(observed, state):
            self.metrics.failure_tolerance.remove_by_labels({"namespace": self.namespace, "cluster": self.name})
        elif observed.cluster.record.bootstrapped:
            self.metrics.failure_tolerance.labels(*labels).set(state.failure_tolerance)
        self.metrics.blocked.labels(*labels).set(len(blocked))
        _measure_backups(self.metrics, labels, observed)
        leader = health.leader_id(observed)
        if leader and self._leader and leader != self._leader:
            self.metrics.leader_changes.labels(*labels).inc()
        self._leader = leader or self._leader


def _nothing(observed: Observation, error: ConflictingPlansError) -> Plan:
    """Return a plan without steps. An exception would leave the last status in place, which may be green."""
    blocker = Blocker("reconcile", BlockReason.CONFLICTING_PLANS, f"the operator has planned {error}")
    return Plan(Action.BLOCKED, blocker.message, observed.cluster.record, blocked=(blocker,))


def _measure_backups(metrics: Metrics, labels: tuple[str, str], observed: Observation) -> None:
    """Set the backup metrics from the cluster's EtcdBackups. While they can't be read, times and sizes stay.

    Until there is a backup, ages count from the cluster's creation. An alert on the age then fires for a cluster that
    never had a backup, but not for a new one.
    """
    backups, settings = backup_health(observed), observed.cluster.spec.backup
    metrics.backup_healthy.labels(*labels).set(int(backups.healthy is True))
    if backups.healthy is None:
        return
    last, tested, created = backups.last, backups.last_tested, observed.cluster.created
    expects_tests = settings is not None and settings.restore_test is not RestoreTests.NEVER
    for gauge, value in (
        (metrics.last_backup, _saved_at(last, default=created if settings else None)),
        (metrics.last_tested_backup, _saved_at(tested, default=created if expects_tests else None)),
        (metrics.backup_seconds, last.save_seconds if last else None),
        (metrics.backup_bytes, last.stored_bytes if last else None),
        (metrics.restore_seconds, tested.restore_seconds if tested else None),
    ):
        if value is None:
            gauge.remove(*labels)
        else:
            gauge.labels(*labels).set(value)


def _saved_at(backup: Backup | None, *, default: datetime | None) -> float | None:
    time = default if backup is None else backup.saved_at
    return None if time is None else time.timestamp()


def _nodes_of(observed: Observation) -> dict[str, str]:
    return {pod.member: pod.node for pod in observed.pods.values() if pod.node is not None}
