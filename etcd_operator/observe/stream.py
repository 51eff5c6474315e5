"""Reads the Pod of a cluster's change stream, and asks it how far it is."""

from __future__ import annotations

from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from typing import TYPE_CHECKING

from etcd_operator.agent_api.reports import read
from etcd_operator.agent_api.stream import REPORT, StreamReport
from etcd_operator.kube.errors import Refused, ServerFailed
from etcd_operator.observation import Stream, StreamPod, Unknown
from etcd_operator.observe import parse
from etcd_operator.observe.agent import ask_agent
from etcd_operator.observe.containers import container_error, unscheduled
from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.stream_pod import STREAM, STREAM_OF

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from etcd_operator.kube.port import Json, Kube
    from etcd_operator.observation import Cluster, Observation

_ANSWER_WITHIN = 1.0

_REPORT_LASTS = timedelta(seconds=12)
"""How long the last report stands in for a missing answer, so that one slow response doesn't change the status."""


async def _ask(ip: str) -> Json:
    return await ask_agent(ip, REPORT, within=_ANSWER_WITHIN)


@dataclass(slots=True)
class StreamReader:
    """Reads the change stream of one cluster. `ask` returns the answer of the Pod at an IP address."""

    ask: Callable[[str], Awaitable[Json]] = _ask
    _last: tuple[str, datetime, StreamReport] | None = None
    _reached: StreamReport | None = None

    async def read(self, kube: Kube, observed: Observation) -> Observation:
        """Return `observed` with its stream. Raises Unreachable if the API server doesn't answer."""
        cluster = observed.cluster
        is_wanted = cluster.spec.backup is not None and cluster.spec.backup.continuous is not None
        # The previous leader's request for a Pod may arrive after the stream was switched off. If this read fails,
        # a later reconcile finds that Pod.
        pod = await _read_pod(kube, cluster)
        if not (is_wanted or cluster.reported.has_stream or isinstance(pod, StreamPod)):
            self._reached = None
            return observed
        report = await self._report(pod, cluster.record.epoch, observed.at) if isinstance(pod, StreamPod) else None
        if report is not None and report.is_open:
            self._reached = report
        return replace(observed, stream=Stream(pod, report, self._reached))

    async def probe(self, stream: Stream, epoch: str, now: datetime) -> Stream | None:
        """Return `stream` with a new report of the same Pod; None if that doesn't answer."""
        if not isinstance(stream.pod, StreamPod):
            return stream
        before = self._last
        if (report := await self._report(stream.pod, epoch, now)) is None or self._last is before:
            return None
        if report.is_open:
            self._reached = report
        return Stream(stream.pod, report, self._reached)

    async def _report(self, pod: StreamPod, epoch: str, now: datetime) -> StreamReport | None:
        """A report for another epoch is about data that a restore or a rollback has replaced."""
        if pod.ip is None or pod.meta.deleting or pod.node_lost_at is not None:
            return None
        if (answer := read(StreamReport.parse, await self.ask(pod.ip))) is not None:
            self._last = pod.meta.uid, now, answer
        if self._last is None:
            return None
        uid, at, report = self._last
        if uid != pod.meta.uid or report.epoch != epoch or not timedelta(0) <= now - at < _REPORT_LASTS:
            return None
        return replace(report, behind_seconds=report.behind_seconds + (now - at).total_seconds())


async def _read_pod(kube: Kube, cluster: Cluster) -> StreamPod | Unknown | None:
    try:
        bodies = await kube.list(Kind.POD, cluster.namespace, labels=f"{STREAM_OF}={cluster.meta.uid}")
    except (Refused, ServerFailed) as error:
        return Unknown(error.message)
    return next((pod for pod in map(parse_stream_pod, bodies) if pod.meta.owner == cluster.meta.uid), None)


def parse_stream_pod(body: Json) -> StreamPod:
    """Return the Pod of a change stream."""
    status, ends_by = body.get("status", {}), body["metadata"].get("deletionTimestamp")
    own: Json = next((each for each in status.get("containerStatuses", ()) if each["name"] == STREAM), {"name": STREAM})
    runs = "running" in own.get("state", {})
    last_error = container_error({"name": STREAM, "state": own.get("lastState", {})})
    conditions = {each["type"]: each for each in status.get("conditions", ())}
    # The node controller changes only the condition Ready.
    is_lost = [conditions.get(name, {}).get("status") for name in ("ContainersReady", "Ready")] == ["True", "False"]
    lost_at = (
        conditions["Ready"].get("lastTransitionTime") if is_lost and not body["spec"].get("readinessGates") else None
    )
    return StreamPod(
        meta=parse.meta(body),
        ip=status.get("podIP") if runs else None,
        problem="" if runs else unscheduled(status) or last_error or container_error(own),
        ended=status.get("phase") in {"Failed", "Succeeded"},
        node_lost_at=datetime.fromisoformat(lost_at) if lost_at else None,
        ends_by=datetime.fromisoformat(ends_by) if ends_by else None,
    )
