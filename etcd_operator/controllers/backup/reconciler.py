"""Reconciles an EtcdBackup."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from etcd_operator.act.execute import change_object
from etcd_operator.api.backup import BackupPhase, RestoreResult
from etcd_operator.controllers.backup.observe import observe_backup
from etcd_operator.controllers.backup.plan import plan_backup
from etcd_operator.controllers.backup.status import build_backup_status
from etcd_operator.resources.kinds import Kind
from etcd_operator.runtime.events import Event
from etcd_operator.runtime.reconcile import Decision, Reconciler

if TYPE_CHECKING:
    from etcd_operator.api.cluster import Json
    from etcd_operator.observation import BackupObservation
    from etcd_operator.plan.model import Blocker, Step
    from etcd_operator.resources.pod import OperatorImage


@dataclass(kw_only=True)
class BackupReconciler(Reconciler["BackupObservation"]):
    """Reconciles one EtcdBackup. `agent` is the operator's own image, which has the backup agent."""

    agent: OperatorImage
    _cluster: str = ""

    @property
    def kind(self) -> Kind:
        """See `Reconciler.kind`."""
        return Kind.BACKUP

    @property
    def cluster(self) -> str:
        """See `Reconciler.cluster`."""
        return self._cluster

    async def observe(self) -> BackupObservation:
        """See `Reconciler.observe`."""
        observed = await observe_backup(self.kube, namespace=self.namespace, name=self.name, now=self.clock())
        self._cluster = observed.spec.cluster_name
        return observed

    def decide(self, observed: BackupObservation, *, restricted: bool) -> Decision:
        """See `Reconciler.decide`. Steps always wait until the status is saved."""
        plan = plan_backup(observed, agent=self.agent)

        def status(blocked: tuple[Blocker, ...]) -> Json:
            return build_backup_status(observed, plan, blocked)

        return Decision(
            meta=observed.backup.meta,
            saved=observed.status,
            steps=() if restricted else plan.steps,
            blocked=(),
            requeue_after=plan.requeue_after,
            status=status,
            events=lambda blocked: _events(observed.status, status(blocked)),
        )

    async def execute(self, observed: BackupObservation, step: Step) -> None:
        """See `Reconciler.execute`."""
        chosen = () if observed.cluster is None else observed.cluster.spec.pod.security_context
        await change_object(self.kube, observed.namespace, step, chosen)


def _events(old: Json, new: Json) -> list[Event]:
    """Return events for a completed backup and for new blockers."""
    phase, message = new["phase"], new.get("message", "")
    if (phase, message) == (old.get("phase"), old.get("message", "")):
        return []
    test = new.get("restoreTest", {})
    if phase == BackupPhase.COMPLETE:
        if test.get("result") == RestoreResult.FAILED:
            return [Event("Warning", "RestoreTestFailed", "Test", test["message"])]
        tested = f", restored in {test['duration']}" if test.get("result") == RestoreResult.PASSED else ""
        text = f"Saved revision {new['revision']} as {new['path']} in {new['duration']}{tested}"
        return [Event("Normal", "BackupComplete", "Save", text)]
    return [Event("Warning", f"Backup{phase}", "Save", message)] if message else []
