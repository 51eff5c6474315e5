"""How far the change stream reaches, and whether members have to wait for it before they stop."""

from __future__ import annotations

from datetime import timedelta
from typing import TYPE_CHECKING

from etcd_operator.agent_api.stream import FLUSH_SECONDS
from etcd_operator.observation import StreamPod
from etcd_operator.plan.model import Plan
from etcd_operator.plan.state import REQUEUE_SOON

if TYPE_CHECKING:
    from etcd_operator.api.conditions import Action
    from etcd_operator.observation import Observation
    from etcd_operator.plan.state import ClusterState

FLUSH_WITHIN = timedelta(seconds=FLUSH_SECONDS + 5)
"""How long members wait for the stream at most. Nothing may keep a restore from stopping them."""

FLUSHING = "Waiting for the change stream to upload the last writes before the members stop."


def streamed_revision(observed: Observation, epoch: str) -> int | None:
    """Return the highest revision of this epoch that a restore from the stream is known to reach.

    0 if the stream has a window whose end is unknown, and None if it has none.
    """
    reached = None if observed.stream is None else observed.stream.reached
    if reached is not None and reached.epoch == epoch:
        return reached.protected_revision
    return observed.cluster.reported.streamed.get(epoch)


def awaiting_flush(state: ClusterState, action: Action) -> Plan | None:
    """Return the plan that lets the members run until the stream's Pod has ended; None if they can stop.

    rules/stream.py deletes the Pod, which then uploads what it has.
    """
    observed = state.observed
    pod = None if observed.stream is None else observed.stream.pod
    if not isinstance(pod, StreamPod) or pod.ip is None or pod.node_lost_at is not None:
        return None
    if all(each.meta.deleting for each in observed.pods.values()):
        return None
    waited = observed.at - observed.cluster.reported.unchanged_since(action, FLUSHING, observed.at)
    is_overdue = abs(waited) >= FLUSH_WITHIN or (pod.ends_by is not None and observed.at > pod.ends_by)
    return None if is_overdue else Plan(action, FLUSHING, state.record, requeue_after=REQUEUE_SOON)
