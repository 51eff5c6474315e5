"""What the controllers of backups and reverts read about their Jobs."""

from __future__ import annotations

import asyncio
from datetime import datetime, timedelta
from typing import TYPE_CHECKING

from etcd_operator.kube.errors import NotFound
from etcd_operator.resources.kinds import Kind

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from etcd_operator.kube.port import Json, Kube

_STARTS_WITHIN = timedelta(minutes=1)


async def why_not_started(kube: Kube, namespace: str, job: Json, pods: Sequence[Json], now: datetime) -> str:
    """Return why no container of a Job has started; empty if nothing seems wrong."""
    return await _warning(kube, namespace, [job, *pods]) or _idle(job, pods, now)


async def _warning(kube: Kube, namespace: str, objects: Iterable[Json]) -> str:
    """Return the newest warning about these objects.

    It is the only source for why a Job has no Pod, or a Pod no volume.
    """
    selectors = (f"involvedObject.uid={body['metadata']['uid']},type=Warning" for body in objects)
    lists = await asyncio.gather(*(kube.list(Kind.CORE_EVENT, namespace, fields=fields) for fields in selectors))
    # Ignore scheduling failures: while one lasts, the Pod's conditions report it.
    events = [event for events in lists for event in events if event.get("reason") != "FailedScheduling"]
    newest = max(events, key=lambda event: event.get("lastTimestamp") or event.get("eventTime") or "", default={})
    return str(newest.get("message", ""))


def _idle(job: Json, pods: Sequence[Json], now: datetime) -> str:
    """Return that nothing happens, if Kubernetes gives no reason for that."""
    created = job["metadata"].get("creationTimestamp")
    if created is None or now - datetime.fromisoformat(created) < _STARTS_WITHIN:
        return ""
    if job.get("spec", {}).get("suspend"):
        return f"Job {job['metadata']['name']} is suspended. Resume the Job, or let its queue admit it"
    if any(pod.get("spec", {}).get("nodeName") for pod in pods):
        return ""
    return f"Job {job['metadata']['name']} has no Pod on a node. Check the Job controller and the scheduler"


async def find(kube: Kube, kind: Kind, namespace: str, name: str) -> Json | None:
    """Return an object; None if the API server says that it doesn't exist."""
    try:
        return await kube.get(kind, namespace, name)
    except NotFound:
        return None
