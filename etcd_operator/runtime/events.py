"""Writes Kubernetes events for what the operator does and what it is blocked by."""

from __future__ import annotations

import secrets
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import TYPE_CHECKING

import structlog

from etcd_operator.api.conditions import blocker_text
from etcd_operator.kube.errors import KubeError
from etcd_operator.resources.kinds import Kind

if TYPE_CHECKING:
    from collections.abc import Iterable

    from etcd_operator.api.cluster import Json
    from etcd_operator.kube.port import Kube
    from etcd_operator.observation import Cluster, Meta
    from etcd_operator.plan.model import Blocker, Plan
    from etcd_operator.status.warnings import StatusWarning

CONTROLLER = "etcd-operator.dev/etcd-operator"
NOTE_LIMIT = 1024
"""Maximum length in bytes. Kubernetes rejects longer notes."""

log = structlog.get_logger()


@dataclass(frozen=True, slots=True)
class Event:
    """An event to write."""

    type: str
    reason: str
    action: str
    text: str


def of_reconcile(
    cluster: Cluster, plan: Plan, blocked: tuple[Blocker, ...], warnings: Iterable[StatusWarning] = ()
) -> list[Event]:
    """Return events for changes that the saved status doesn't show yet, so that no replica writes one twice."""
    saved = cluster.status.get("plan", {})
    found: list[Event] = []
    changes = plan.steps or plan.record != cluster.record
    if changes and saved.get("message") != plan.message:
        found.append(Event("Normal", str(plan.action), str(plan.action), plan.message))
    old = [entry["message"] for entry in cluster.status.get("warnings", ())]
    found += [Event("Warning", new.reason, "Warn", new.message) for new in warnings if new.message not in old]
    return found + _blocked_events(cluster, blocked)


def _blocked_events(cluster: Cluster, blocked: Iterable[Blocker]) -> list[Event]:
    """Return an event for each entry of `blocked` that isn't in the saved status."""
    known = {(block["action"], block["reason"]) for block in cluster.status.get("plan", {}).get("blocked", ())}
    return [
        Event("Warning", str(block.reason), "Blocked", blocker_text(block.action, block.message))
        for block in blocked
        if (block.action, str(block.reason)) not in known
    ]


def unsaved(why: str) -> Event:
    """Return a warning that the status is out of date because it can't be saved. `why` is the API server's message."""
    text = (
        f"The status can't be saved, so it shows an older state: {why}. Meanwhile, the operator only repairs the "
        "Pods, Services and certificates of existing members."
    )
    return Event("Warning", "StatusNotSaved", "SaveStatus", text)


@dataclass(frozen=True, slots=True)
class Recorder:
    """Writes events. Failures are logged and never delay a step."""

    kube: Kube
    instance: str

    async def write(self, kind: Kind, namespace: str, meta: Meta, event: Event) -> None:
        """Write `event` as an event for the object with this `meta`."""
        try:
            await self.kube.create(Kind.EVENT, namespace, self._body(kind, namespace, meta, event))
        except KubeError as error:
            log.warning("an event could not be written", reason=event.reason, error=str(error))

    def _body(self, kind: Kind, namespace: str, meta: Meta, event: Event) -> Json:
        return {
            "apiVersion": Kind.EVENT.value.api_version,
            "kind": Kind.EVENT.value.kind,
            "metadata": {"name": f"{meta.name}.{secrets.token_hex(8)}", "namespace": namespace},
            "eventTime": datetime.now(UTC).strftime("%Y-%m-%dT%H:%M:%S.%fZ"),
            "type": event.type,
            "reason": event.reason,
            "action": event.action,
            "note": event.text.encode()[:NOTE_LIMIT].decode(errors="ignore"),
            "reportingController": CONTROLLER,
            "reportingInstance": self.instance,
            "regarding": {
                "apiVersion": kind.value.api_version,
                "kind": kind.value.kind,
                "namespace": namespace,
                "name": meta.name,
                "uid": meta.uid,
                "resourceVersion": meta.resource_version,
            },
        }
