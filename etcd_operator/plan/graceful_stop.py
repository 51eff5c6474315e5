"""Stops a voter gracefully: it transfers leadership and gets no new connections before its process ends."""

from __future__ import annotations

from datetime import timedelta
from typing import TYPE_CHECKING

from etcd_operator.plan.facts.loss import node_outage
from etcd_operator.plan.model import MoveLeader, Patch, Plan
from etcd_operator.plan.state import act, wait
from etcd_operator.resources import ownership
from etcd_operator.resources.kinds import Kind

if TYPE_CHECKING:
    from etcd_operator.api.conditions import Action
    from etcd_operator.observation import Pod
    from etcd_operator.plan.state import ClusterState, Membership

TRAFFIC_STOP_DELAY = timedelta(seconds=0.3)
"""How long a voter has no new connections before it stops. The proxies of all nodes need half of it.

A client that must reconnect does so right away. If a proxy sends it to the member that has just stopped, it waits for a
second, which is long enough for a write to fail.
"""

LONG_TRAFFIC_STOP_DELAY = timedelta(seconds=1.25)
"""The same if a Service may just have changed: kube-proxy writes its rules at most once a second.

Measured: 1.10 to 1.21 s after a change that followed another one, 0.09 to 0.20 s otherwise.
"""


def transfer_leadership(membership: Membership, target: str, reason: str) -> MoveLeader:
    """Return the step that transfers leadership to the voter `target`."""
    return MoveLeader(
        target, membership.voters[target].id, f"{reason}: {target} takes over leadership from {membership.leader}"
    )


def stop_traffic(
    state: ClusterState, action: Action, pod: Pod, *, lasting: timedelta = TRAFFIC_STOP_DELAY
) -> Plan | None:
    """Let the Service stop sending clients to `pod`, and wait until all proxies know; None when that is done."""
    if pod.receives_traffic:
        why = f"{pod.member} is about to stop: the Service stops sending it clients"
        patch = {"metadata": ownership.traffic_stop(state.observed.at)}
        return act(state, action, Patch(Kind.POD, pod.meta, patch, why))
    passed = state.observed.at - pod.traffic_stopped_at if pod.traffic_stopped_at is not None else lasting
    if not timedelta(0) <= passed < lasting:
        return None
    reason = f"waiting until clients stop using {pod.member}"
    return Plan(action, reason, state.record, requeue_after=(lasting - passed).total_seconds())


def wait_for_stop(state: ClusterState, action: Action, member: str, reason: str) -> Plan:
    """Wait for a Pod to end. If its node is lost, say so, because no kubelet can report the end."""
    outage = node_outage(state, member)
    return wait(state, action, reason if outage is None else f"{reason}; {outage.message}", soon=True)
