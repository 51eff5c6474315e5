"""Which outdated Pod is recreated next, and which ones can be recreated immediately."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import timedelta
from typing import TYPE_CHECKING

from etcd_operator.caching import cached_by_identity
from etcd_operator.etcd.quorum import may_stop, quorum
from etcd_operator.observation import Cause
from etcd_operator.plan.facts.images import wrong_images
from etcd_operator.plan.facts.loss import claim_terminating, loss, node_outage
from etcd_operator.plan.holds import Operation, blocking_emergency
from etcd_operator.resources.tuning import tuning

if TYPE_CHECKING:
    from etcd_operator.observation import Pod
    from etcd_operator.plan.state import ClusterState, Membership

MAX_TIME_WITHOUT_TRAFFIC = timedelta(seconds=10)
"""How long a member may be without traffic while the previous one isn't ready. It usually takes two seconds."""

INJECTED_READY_WITHIN = timedelta(seconds=10)
"""How long an injected container may take to become ready before it is reported."""

MAX_FAILED_STARTS = 3
"""After so many failed starts, a member gets the new settings: they can't be worse."""

_DEFRAGMENTS = ("defragmentation",)


@dataclass(frozen=True, slots=True)
class NextRestart:
    """The member that restarts next, and why.

    `awaited` are the members that must serve before. `may_stop_traffic` is whether the Service can stop sending it
    clients already.
    """

    member: str
    message: str
    awaited: tuple[str, ...]
    may_stop_traffic: bool


def can_restart_now(state: ClusterState, pod: Pod) -> bool:
    """Return whether an outdated Pod can be replaced now, outside the rolling restart.

    True if etcd never ran in it. Also true if etcd keeps failing, unless the claim is being deleted: the data would go
    with the Pod. If another member is not ready with the new settings, the Pod keeps the old ones until it has
    restarted three times. Never true while etcd runs, or may run on a node that is cut off.
    """
    if pod.running or node_outage(state, pod.member) is not None:
        return False
    if not pod.etcd_has_run:
        return True
    if pod.problem is None or pod.etcd_just_exited or claim_terminating(state, pod.member):
        return False
    # An injected container that keeps etcd from starting says nothing about the settings.
    failed_often = pod.restarts >= MAX_FAILED_STARTS and pod.problem.cause is not Cause.INJECTED
    return failed_often or not _fails_elsewhere(state, pod.member)


def _fails_elsewhere(state: ClusterState, member: str) -> bool:
    """Return whether another member has the new settings and isn't ready with them."""
    others = (pod for name in state.record.voters if name != member and (pod := state.observed.pods.get(name)))
    return any(not pod.etcd_ready and not state.changed_settings(pod) for pod in others)


def not_ready_reason(state: ClusterState, pod: Pod) -> str:
    """Return why a Pod with a healthy etcd isn't ready: what was injected into it. Empty if it is ready.

    An injected container that starts with the Pod gets some time to become ready.
    """
    since = pod.not_ready_since
    return pod.not_ready_reason if since is not None and state.observed.at - since >= INJECTED_READY_WITHIN else ""


def too_large_database(state: ClusterState, membership: Membership, member: str) -> int | None:
    """Return the size of the largest database in bytes if the member's next quota isn't larger; None if it is.

    The whole cluster would stop accepting writes as soon as one member had that quota.
    """
    largest = max((status.db_size for status in membership.statuses.values()), default=0)
    return largest if tuning(state.spec_of(member)).quota <= largest else None


@cached_by_identity
def next_restart(state: ClusterState, membership: Membership) -> NextRestart | None:
    """Return the next restart; None if all members are as specified, or if members are joining or leaving."""
    if membership.unmanaged or membership.learners or state.record.removing is not None:
        return None
    if blocking_emergency(state, Operation.RESTART):
        return None
    changed = {
        name: names
        for name in state.record.voters
        if name in membership.voters
        and (pod := state.observed.pods.get(name)) is not None
        and (names := _has_turn(state, pod) or state.changed_settings(pod))
        # `ensure_pods` recreates such a Pod immediately. In the queue, it would hold up the others.
        and not can_restart_now(state, pod)
        # Kubernetes would delete the claim, and the data, as soon as the Pod terminates.
        and not claim_terminating(state, name)
        # With a quota below the size of the database, this member would stop the writes of the whole cluster.
        and (too_large_database(state, membership, name) is None or names == _DEFRAGMENTS)
        # A restart doesn't bring back lost data, and the Pod may be the only evidence of the loss.
        and loss(state, name) is None
        # On a lost node, deleting a Pod stops nothing.
        and (pod.meta.deleting or node_outage(state, name) is None)
    }
    if changed and (wrong := wrong_images(state, membership)):
        changed = {name: names for name, names in changed.items() if name in wrong}
    if not changed:
        return None
    member = min(changed, key=lambda name: _turn(state, membership, name))
    others = [name for name in state.record.voters if name != member]
    # If clients can't reach the member anyway, the others only need to be back in etcd.
    hidden = bool(not_ready_reason(state, state.observed.pods[member]))
    serving = {name for name in others if _serves(state, membership, name) or (hidden and _is_back(membership, name))}
    awaited = tuple(name for name in others if name not in serving and member in membership.in_quorum)
    soon = all(_is_about_to_serve(state, membership, name) for name in awaited)
    may_stop_traffic = not awaited or (bool(serving) and soon and not _waited_long(state, member))
    return NextRestart(member, _reason(state, changed[member]), awaited, may_stop_traffic)


def _has_turn(state: ClusterState, pod: Pod) -> tuple[str, ...]:
    turn = state.record.maintenance.turn
    return _DEFRAGMENTS if turn is not None and turn.pod_uid == pod.meta.uid else ()


def _waited_long(state: ClusterState, member: str) -> bool:
    """Return whether the Pod has been without traffic for too long, so that it should get some meanwhile."""
    stopped_at = state.observed.pods[member].traffic_stopped_at
    return stopped_at is not None and state.observed.at - stopped_at > MAX_TIME_WITHOUT_TRAFFIC


def _reason(state: ClusterState, changed: tuple[str, ...]) -> str:
    """Return why the member restarts."""
    if changed == _DEFRAGMENTS:
        return "its next Pod defragments the database"
    if state.record.force_snapshots:
        return f"it writes a snapshot before etcd {state.observed.cluster.spec.version}"
    return f"{', '.join(changed)} changed"


def is_next(state: ClusterState, member: str) -> bool:
    """Return whether the member is about to restart, so that clients should use other members."""
    membership = state.membership
    upcoming = None if membership is None else next_restart(state, membership)
    if membership is None or upcoming is None or upcoming.member != member:
        return False
    return upcoming.may_stop_traffic and quorum_remains(membership, member)


def quorum_remains(membership: Membership, member: str) -> bool:
    """Return whether a quorum of healthy voters remains while `member` restarts. A single member just restarts."""
    if member not in membership.in_quorum:
        return len(membership.in_quorum) >= quorum(membership.size)
    return membership.size == 1 or may_stop(membership.size, len(membership.remaining | {member}))


def _turn(state: ClusterState, membership: Membership, name: str) -> tuple[bool, bool, bool, bool, str]:
    """Return the sort key for the order of restarts.

    First come unhealthy members, then those that clients can't reach, then followers, then the leader. A member without
    traffic continues before others.
    """
    pod = state.observed.pods[name]
    return (
        name in membership.in_quorum,
        not not_ready_reason(state, pod),
        name == membership.leader,
        pod.receives_traffic,
        name,
    )


def _serves(state: ClusterState, membership: Membership, name: str) -> bool:
    pod = state.observed.pods.get(name)
    return pod is not None and pod.ready and pod.receives_traffic and _is_back(membership, name)


def _is_about_to_serve(state: ClusterState, membership: Membership, name: str) -> bool:
    """Return whether the member is back in etcd, and nothing is known that keeps its Pod from becoming ready."""
    pod = state.observed.pods.get(name)
    held_up = pod is None or bool(not_ready_reason(state, pod)) or node_outage(state, name) is not None
    return _is_back(membership, name) and not held_up


def _is_back(membership: Membership, name: str) -> bool:
    """Return whether etcd has the member back, whether or not clients can reach it."""
    return name in membership.remaining and membership.caught_up(name)


def all_fail(state: ClusterState) -> bool:
    """Return whether no member is ready, as far as kubelets have reported, and none has the new settings.

    The new settings may be the fix. A member that has lost its data or its Pod is a different case.
    """
    record, observed = state.record, state.observed
    pods = [observed.pods.get(name) for name in record.voters]
    return state.membership is None and all(
        pod is not None
        and pod.running
        and not pod.etcd_ready
        and not pod.meta.deleting
        and bool(state.changed_settings(pod))
        and loss(state, pod.member) is None
        and not claim_terminating(state, pod.member)
        for pod in pods
    )
