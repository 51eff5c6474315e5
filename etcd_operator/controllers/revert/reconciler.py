"""Reconciles an EtcdRevert."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from etcd_operator.act.execute import change_object
from etcd_operator.api.revert import RevertPhase
from etcd_operator.controllers.revert.observe import observe_revert
from etcd_operator.controllers.revert.plan import RevertObservation, plan_revert
from etcd_operator.controllers.revert.status import build_revert_status
from etcd_operator.resources.kinds import Kind
from etcd_operator.runtime.events import Event
from etcd_operator.runtime.reconcile import Decision, Reconciler

if TYPE_CHECKING:
    from etcd_operator.api.cluster import Json
    from etcd_operator.plan.model import Step
    from etcd_operator.resources.pod import OperatorImage


@dataclass(kw_only=True)
class RevertReconciler(Reconciler[RevertObservation]):
    """Reconciles one EtcdRevert. `agent` is the operator's own image, which has the agent."""

    agent: OperatorImage
    _cluster: str = ""

    @property
    def kind(self) -> Kind:
        """See `Reconciler.kind`."""
        return Kind.REVERT

    @property
    def cluster(self) -> str:
        """See `Reconciler.cluster`."""
        return self._cluster

    async def observe(self) -> RevertObservation:
        """See `Reconciler.observe`."""
        observed = await observe_revert(self.kube, namespace=self.namespace, name=self.name, now=self.clock())
        self._cluster = observed.spec.cluster_name
        return observed

    def decide(self, observed: RevertObservation, *, restricted: bool) -> Decision:
        """See `Reconciler.decide`."""
        plan = plan_revert(observed, agent=self.agent)
        return Decision(
            meta=observed.meta,
            saved=observed.status,
            steps=plan.stop if restricted else (*plan.stop, *plan.steps),
            blocked=(),
            requeue_after=plan.requeue_after,
            status=lambda blocked: build_revert_status(observed, plan, blocked),
            events=lambda blocked: _events(observed.status, build_revert_status(observed, plan, blocked)),
        )

    async def execute(self, observed: RevertObservation, step: Step) -> None:
        """See `Reconciler.execute`."""
        chosen = () if observed.cluster is None else observed.cluster.spec.pod.security_context
        await change_object(self.kube, self.namespace, step, chosen)


def _events(old: Json, new: Json) -> list[Event]:
    """Return an event for each new message."""
    phase, message = new["phase"], new.get("message", "")
    if not message or (phase, message) == (old.get("phase"), old.get("message")):
        return []
    is_good = phase in {RevertPhase.PLANNED, RevertPhase.COMPLETE}
    return [Event("Normal" if is_good else "Warning", phase, "Revert", message)]
