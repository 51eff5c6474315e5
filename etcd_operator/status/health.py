"""How healthy the cluster is, as reported by etcd itself."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from etcd_operator.etcd.errors import hex_id
from etcd_operator.etcd.quorum import quorum
from etcd_operator.observation import Unknown
from etcd_operator.resources.names import Identity, member_of

if TYPE_CHECKING:
    from etcd_operator.etcd.client import Member
    from etcd_operator.observation import Observation


@dataclass(frozen=True, slots=True)
class Health:
    """The number of voters, and how many of them serve linearizable reads.

    `agreed` is whether a quorum has just agreed on a member list. `asked` is whether the lack of one means that there
    is no quorum: a member has responded, or Kubernetes reports that too few run.
    """

    voters: int
    healthy: int
    agreed: bool
    asked: bool

    @property
    def has_quorum(self) -> bool | None:
        """Whether there is a quorum; None if unknown."""
        if self.agreed:
            return True
        return False if self.asked else None

    @property
    def failure_tolerance(self) -> int:
        """How many more voters may fail before the quorum is lost; negative without a quorum."""
        return self.healthy - quorum(self.voters)


def health(seen: Observation) -> Health:
    """Return the health of the voters in etcd's member list, or in the record if the list is unknown."""
    joining = seen.cluster.record.joining
    voters = [
        name
        for name, listed in members(seen)
        if (listed is None and name not in joining) or (listed is not None and not listed.is_learner)
    ]
    views = seen.etcd.views
    healthy = sum(1 for name in voters if _serves(seen, name))
    answered = any(not isinstance(view.status, Unknown) for view in views.values())
    running = sum(1 for name in voters if (pod := seen.pods.get(name)) is not None and pod.running)
    agreed = not isinstance(seen.etcd.members, Unknown)
    return Health(len(voters), healthy, agreed=agreed, asked=answered or running < quorum(len(voters)))


def is_hibernated(seen: Observation, state: Health) -> bool:
    """Return whether there is no quorum because `replicas` is 0."""
    stops = all(pod.meta.deleting for pod in seen.pods.values())
    return not seen.cluster.spec.replicas and (state.has_quorum is False or (stops and not state.has_quorum))


def members(seen: Observation) -> list[tuple[str, Member | None]]:
    """Return all members by name with etcd's entry. Joining members, and all members without a list, have None."""
    cluster = seen.cluster
    identity = Identity(cluster.meta.name, cluster.namespace, cluster.meta.uid)
    if isinstance(seen.etcd.members, Unknown):
        return [(name, None) for name in cluster.record.all_members]
    entries: dict[str, Member | None] = {
        member_of(identity, entry.peer_urls, cluster.spec.tls) or entry.name or hex_id(entry.id): entry
        for entry in seen.etcd.members.members
    }
    return [*entries.items(), *((name, None) for name in cluster.record.joining if name not in entries)]


def member_phase(seen: Observation, name: str) -> tuple[str, str]:
    """Return the member's phase, and why it doesn't serve."""
    pod, view = seen.pods.get(name), seen.etcd.views.get(name)
    if _serves(seen, name):
        return "Healthy", ""
    if name in seen.cluster.record.joining:
        return _joining_phase(seen, name)
    if pod is None or not pod.running or pod.problem is not None:
        return _without_process(seen, name)
    if view is None:
        return "Unknown", "not asked: the operator has no client certificate yet"
    if view.reads_ok and isinstance(view.status, Unknown):
        return "Starting", "it votes, but doesn't serve clients yet"
    answer = view.status if isinstance(view.status, Unknown) else view.agreed
    return "Unhealthy", answer.reason if isinstance(answer, Unknown) else "it reports another member's ID"


def _serves(seen: Observation, name: str) -> bool:
    """Return whether the member serves linearizable reads under the ID that etcd lists for it."""
    view = seen.etcd.views.get(name)
    if view is None or not view.healthy or isinstance(view.status, Unknown):
        return False
    listed = next((each for member, each in members(seen) if member == name), None)
    return listed is None or listed.id == view.status.member_id


def _without_process(seen: Observation, name: str) -> tuple[str, str]:
    pod, lost_node = seen.pods.get(name), seen.node_of_missing_pod(name)
    if pod is None and not seen.cluster.spec.replicas:
        return "Stopped", ""
    if lost_node is not None:
        return "PodMissing", f"no new Pod while node {lost_node.name} is lost: etcd may still run there"
    if pod is None:
        return "PodMissing", "no Pod"
    return ("Starting", "") if pod.problem is None else ("Blocked", f"{pod.problem.cause}: {pod.problem.message}")


def _joining_phase(seen: Observation, name: str) -> tuple[str, str]:
    """Return how far a joining member has come. A learner serves no linearizable reads."""
    pod = seen.pods.get(name)
    if pod is not None and pod.problem is not None:
        return "Blocked", f"{pod.problem.cause}: {pod.problem.message}"
    listed = () if isinstance(seen.etcd.members, Unknown) else seen.etcd.members.members
    identity = Identity(seen.cluster.meta.name, seen.cluster.namespace, seen.cluster.meta.uid)
    if any(member_of(identity, entry.peer_urls, seen.cluster.spec.tls) == name for entry in listed):
        return "Syncing", ""
    return ("ReadyToJoin", "") if pod is not None and pod.start_check_running else ("Provisioning", "")


def leader_id(seen: Observation) -> int:
    """Return the leader on which a quorum of members agrees, or 0."""
    named = [view.status.leader_id for view in seen.etcd.views.values() if not isinstance(view.status, Unknown)]
    best = max(set(named), key=named.count, default=0)
    return best if named.count(best) >= quorum(health(seen).voters) else 0
