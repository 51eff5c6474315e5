"""Reconciles an EtcdCluster."""

from __future__ import annotations

import secrets
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING

from etcd_operator.act.dry_runs import DryRuns
from etcd_operator.act.execute import Executor
from etcd_operator.act.maintenance import IncomparableError, compact, compare_hashes
from etcd_operator.act.membership import CHANGE_WITHIN, MembershipExecutor
from etcd_operator.act.users import change_auth
from etcd_operator.api.certificates import DEFAULT_CLUSTER_DOMAIN
from etcd_operator.api.conditions import Action, BlockReason
from etcd_operator.controllers.cluster_metrics import ClusterMetrics
from etcd_operator.etcd.fence import check_lease
from etcd_operator.etcd.handshake import shake_hands
from etcd_operator.format1 import cluster as format1
from etcd_operator.observation.findings import Comparison
from etcd_operator.observe.backups import Backups
from etcd_operator.observe.certificates import with_certificates
from etcd_operator.observe.cluster import observe
from etcd_operator.observe.history import History
from etcd_operator.observe.network import with_policies
from etcd_operator.observe.nodes import Nodes
from etcd_operator.observe.restore import download_progress
from etcd_operator.observe.source import SourceReader
from etcd_operator.observe.stream import StreamReader
from etcd_operator.observe.users import UsersReader
from etcd_operator.plan.check import ConflictingPlansError
from etcd_operator.plan.model import (
    Blocker,
    ChangeAuth,
    ChangeCA,
    Compact,
    Create,
    Delete,
    LongStep,
    MoveLeader,
    Patch,
    Plan,
)
from etcd_operator.plan.planner import plan, with_choices
from etcd_operator.plan.unsaved import repair
from etcd_operator.resources.ca_change import Move, Start
from etcd_operator.resources.kinds import Kind
from etcd_operator.runtime import events
from etcd_operator.runtime.maintenance_limit import MaintenanceLimit
from etcd_operator.runtime.reconcile import Decision, Reconciler
from etcd_operator.status import document
from etcd_operator.status.last_known import LastKnownState
from etcd_operator.status.warnings import warnings

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from etcd_operator.api.cluster import Json
    from etcd_operator.etcd.client import EtcdClient
    from etcd_operator.etcd.handshake import ShakeHands
    from etcd_operator.observation import Observation
    from etcd_operator.plan.model import Step
    from etcd_operator.resources.pod import OperatorImage


def _entropy() -> bytes:
    return secrets.token_bytes(16)


@dataclass(kw_only=True)
class ClusterReconciler(Reconciler["Observation"]):
    """Reconciles one EtcdCluster.

    `remaining` returns the seconds left on the Lease. `progress` asks the Pod at an IP address how many percent
    of a backup it has downloaded. `memory` has what members last reported, for the status. While
    the status can't be saved, it also has the nodes on which members ran: one may still be running on a node that is
    cut off. All clusters share `limit`.
    """

    etcd: EtcdClient
    start_check: OperatorImage
    remaining: Callable[[], float]
    progress: Callable[[str], Awaitable[int | None]] = download_progress
    shake_hands: ShakeHands = shake_hands
    cluster_domain: str = DEFAULT_CLUSTER_DOMAIN
    entropy: Callable[[], bytes] = _entropy
    memory: LastKnownState = field(default_factory=LastKnownState)
    _nodes: Nodes = field(default_factory=Nodes)
    history: History = field(default_factory=History)
    operator_namespace: str = ""
    users: UsersReader = field(default_factory=UsersReader)
    source: SourceReader = field(default_factory=SourceReader)
    stream: StreamReader = field(default_factory=StreamReader)
    limit: MaintenanceLimit = field(default_factory=MaintenanceLimit)
    _backups: Backups = field(default_factory=Backups)
    _dry_runs: DryRuns = field(init=False)
    _unsaved_nodes: dict[str, str] = field(default_factory=dict)
    _metrics: ClusterMetrics = field(default_factory=ClusterMetrics)

    def __post_init__(self) -> None:
        self._dry_runs = DryRuns(self.timer)

    @property
    def kind(self) -> Kind:
        """See `Reconciler.kind`."""
        return Kind.CLUSTER

    async def reconcile(self) -> float:
        """See `Reconciler.reconcile`. A cluster that can't be read doesn't hold up those behind it in the queue."""
        try:
            return await super().reconcile()
        except Exception:
            self.limit.skip((self.namespace, self.name))
            raise

    async def observe(self) -> Observation:
        """See `Reconciler.observe`."""
        results = self.history.results()
        observed = await observe(
            self.kube,
            self._nodes,
            self.etcd,
            namespace=self.namespace,
            name=self.name,
            now=self.clock(),
            unsaved_nodes=self._unsaved_nodes,
            backups=self._backups,
            progress=self.progress,
            highest=self.memory.expected,
        )
        observed = await self.source.read(self.kube, self.etcd, observed)
        observed = await self.stream.read(self.kube, observed)
        observed = await with_policies(self.kube, observed, self.operator_namespace)
        observed = await self.users.read(self.kube, self.etcd, observed)
        observed = await with_certificates(self.kube, self.shake_hands, observed, self.cluster_domain)
        unsaved = observed.cluster.meta.uid in self.memory.ever.unsaved
        return replace(observed, findings=self.history.learn(observed, results), revision_unsaved=unsaved)

    def decide(self, observed: Observation, *, restricted: bool) -> Decision:
        """See `Reconciler.decide`. If `restricted`, only the steps of `plan.unsaved` are planned."""
        key = self.namespace, self.name
        if reached := self.limit.reached_for(key, observed.cluster.status, observed.at):
            observed = replace(observed, limit_reached=reached)
        stored, observed, entropy = observed, with_choices(format1.translated(observed)), self.entropy()
        try:
            decision = plan(observed, start_check=self.start_check, entropy=entropy)
            steps = repair(observed, start_check=self.start_check, entropy=entropy) if restricted else decision.steps
        except ConflictingPlansError as error:
            decision, steps = _nothing(observed, error), ()
        self.memory.learn(observed)
        image = {"operatorImage": self.start_check.reference}
        rotates = any(isinstance(step, ChangeCA) and isinstance(step.change, Start | Move) for step in steps)

        def status(blocked: tuple[Blocker, ...]) -> Json:
            built = document.build(observed, decision, blocked=blocked, memory=self.memory)
            self.limit.update(key, built, observed.at, queued=decision.queued, rotates=rotates)
            return format1.document(stored, built | image)

        return Decision(
            meta=observed.cluster.meta,
            saved=stored.cluster.status,
            steps=format1.steps(stored, steps),
            blocked=decision.blocked,
            requeue_after=decision.requeue_after,
            status=status,
            events=lambda blocked: events.of_reconcile(observed.cluster, decision, blocked, warnings(observed)),
        )

    async def execute(self, observed: Observation, step: Step) -> None:
        """See `Reconciler.execute`."""
        if isinstance(step, LongStep):
            await self._execute_long(observed, step)
            return
        if isinstance(step, ChangeAuth):
            self.users.expire()
            await change_auth(self.etcd, observed, step, self.remaining)
            return
        if isinstance(step, MoveLeader):
            self._metrics.expect_leader(step.member_id)
        try:
            members = MembershipExecutor(self.etcd, observed, self.remaining)
            await Executor(self.kube, members, observed, self._dry_runs).execute(step)
        finally:
            if isinstance(step, Create | Patch | Delete) and step.kind is Kind.BACKUP:
                self._backups.forget()

    async def _execute_long(self, observed: Observation, step: LongStep) -> None:
        members = [observed.etcd.endpoints[name] for name in step.members]
        if isinstance(step, Compact):
            check_lease(self.remaining, within=CHANGE_WITHIN, what="Compact")
            await compact(self.etcd, members, step.revision)
            self.history.compacted = step.revision
            return
        after = observed.cluster.record.maintenance.hashes
        try:
            self.history.comparison = Comparison(after, await compare_hashes(self.etcd, members))
        except IncomparableError as error:
            self.history.comparison = Comparison(after, failure=str(error))

    def report(self, observed: Observation, status: Json, *, saved: bool) -> None:
        """See `Reconciler.report`."""
        self._unsaved_nodes = {} if saved else self._unsaved_nodes | _nodes_of(observed)
        self._metrics.measure(self.metrics, observed, status, stale=not saved)

    async def close(self) -> None:
        """Cancel running calls and close the connections to the members."""
        self.limit.leave((self.namespace, self.name))
        await super().close()
        await self.etcd.close()


def _nothing(observed: Observation, error: ConflictingPlansError) -> Plan:
    """Return a plan without steps. An exception would leave the last status in place, which may be green."""
    blocker = Blocker("reconcile", BlockReason.CONFLICTING_PLANS, f"the operator has planned {error}")
    return Plan(Action.BLOCKED, blocker.message, observed.cluster.record, blocked=(blocker,))


def _nodes_of(observed: Observation) -> dict[str, str]:
    return {pod.member: pod.node for pod in observed.pods.values() if pod.node is not None}
