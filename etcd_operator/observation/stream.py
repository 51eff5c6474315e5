"""The change stream of a cluster: its Pod, and what that reports."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from datetime import datetime

    from etcd_operator.agent_api.stream import StreamReport
    from etcd_operator.observation.pod import Meta
    from etcd_operator.observation.unknown import Unknown


@dataclass(frozen=True, slots=True)
class StreamPod:
    """The Pod that uploads the change stream.

    `ip` is set while its container runs, and `problem` says why it doesn't. It has `ended` if its node has evicted it.
    `node_lost_at` is when Kubernetes found its node silent, and `ends_by` when it must have ended after its deletion.
    """

    meta: Meta
    ip: str | None = None
    problem: str = ""
    ended: bool = False
    node_lost_at: datetime | None = None
    ends_by: datetime | None = None


@dataclass(frozen=True, slots=True)
class Stream:
    """`report` is current, or None. `reached` is the last report of this process in which a window was open."""

    pod: StreamPod | Unknown | None = None
    report: StreamReport | None = None
    reached: StreamReport | None = None
