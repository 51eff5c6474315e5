"""Reconciles an EtcdRestore."""

from __future__ import annotations

from dataclasses import dataclass, replace
from math import inf
from typing import TYPE_CHECKING

from etcd_operator.api.restore import FINAL_PHASES, InPlacePhase, RestoreSpec
from etcd_operator.controllers.restore.status import RestoreObservation, build_restore_status, replaced_by
from etcd_operator.kube.errors import NotFound
from etcd_operator.observe import parse
from etcd_operator.observe.endpoints import ready_endpoints
from etcd_operator.observe.in_place import is_wanted
from etcd_operator.resources.kinds import Kind
from etcd_operator.runtime.events import Event
from etcd_operator.runtime.reconcile import Decision, Reconciler

if TYPE_CHECKING:
    from etcd_operator.api.cluster import Json
    from etcd_operator.plan.model import Step

REQUEUE_RESTORE = 1.0
"""Seconds between two reconciles of an EtcdRestore that hasn't ended."""


@dataclass(kw_only=True)
class RestoreReconciler(Reconciler[RestoreObservation]):
    """Writes the status and the events of one EtcdRestore."""

    _cluster: str = ""

    @property
    def kind(self) -> Kind:
        """See `Reconciler.kind`."""
        return Kind.RESTORE

    @property
    def cluster(self) -> str:
        """See `Reconciler.cluster`."""
        return self._cluster

    async def observe(self) -> RestoreObservation:
        """See `Reconciler.observe`."""
        body = await self.kube.get(Kind.RESTORE, self.namespace, self.name)
        spec, meta = RestoreSpec.parse(body["spec"]), parse.meta(body)
        observed = RestoreObservation(meta, body["metadata"]["generation"], spec, body.get("status", {}), self.clock())
        self._cluster = spec.cluster_name
        try:
            cluster = parse.cluster(await self.kube.get(Kind.CLUSTER, self.namespace, spec.cluster_name))
        except NotFound:
            return observed
        restores = await self.kube.list(Kind.RESTORE, self.namespace, fields=f"spec.clusterName={spec.cluster_name}")
        others = {each["metadata"]["uid"] for each in restores if is_wanted(each)} - {meta.uid}
        observed = replace(observed, cluster=cluster, others=frozenset(others))
        may_be_needless = spec.uses_own_volumes and cluster.record.in_place is None
        if not is_wanted(body) or not (replaced_by(meta.uid, cluster) or may_be_needless):
            return observed
        endpoints = await ready_endpoints(self.kube, self.namespace, spec.cluster_name)
        return replace(observed, endpoints=endpoints, serves_no_client=endpoints == frozenset())

    def decide(self, observed: RestoreObservation, *, restricted: bool) -> Decision:  # noqa: ARG002 - it has no steps
        """See `Reconciler.decide`."""
        status = build_restore_status(observed)
        return Decision(
            meta=observed.meta,
            saved=observed.status,
            steps=(),
            blocked=(),
            requeue_after=inf if observed.status.get("phase") in FINAL_PHASES else REQUEUE_RESTORE,
            status=lambda _: status,
            events=lambda _: _events(observed.status, status),
        )

    async def execute(self, observed: RestoreObservation, step: Step) -> None:
        """Never called: only the cluster's reconciler acts."""
        raise TypeError(f"EtcdRestore {observed.meta.name} has no steps, but got {step}")


def _events(old: Json, new: Json) -> list[Event]:
    """Return an event for each new phase and for each new blocker."""
    phase, message, found = new["phase"], new["message"], list[Event]()
    if phase != old.get("phase"):
        lost = f". Data loss: {new['lost']}" if phase == InPlacePhase.COMPLETE and "lost" in new else ""
        found.append(Event("Warning" if phase == InPlacePhase.REJECTED else "Normal", phase, "Restore", message + lost))
    if (reason := _blocked(new)) and reason != _blocked(old):
        found.append(Event("Warning", reason, "Blocked", message))
    return found


def _blocked(status: Json) -> str:
    conditions = status.get("conditions", ())
    return next((each["reason"] for each in conditions if (each["type"], each["status"]) == ("Blocked", "True")), "")
