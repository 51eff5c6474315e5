"""Which member the cluster can best do without, which one should lead, and which nodes have etcd's image."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING

from etcd_operator.etcd.quorum import may_remove_dead, may_remove_healthy
from etcd_operator.observation import Unknown
from etcd_operator.plan.facts.corruption import outvoted
from etcd_operator.plan.facts.loss import claim_terminating, loss
from etcd_operator.plan.facts.replacement import replacement_reason
from etcd_operator.resources.pod import image

if TYPE_CHECKING:
    from etcd_operator.plan.state import ClusterState, Membership


def removal_candidate(state: ClusterState, membership: Membership) -> str | None:
    """Return the member to remove when there are too many; None if no recorded member votes.

    The order is: a lost one, one whose claim is being deleted, an unhealthy one, one that is being replaced (the
    leader last), one that shares its zone, one that shares its node, a follower, and then by name, so that the result
    is stable.
    """
    members = [name for name in state.record.voters if name in membership.voters]
    places = {name: _place(state, name) for name in members}
    zones = Counter(zone for zone, _ in places.values())
    nodes = Counter(places.values())

    def cost(name: str) -> tuple[bool, bool, bool, bool, bool, int, int, bool, str]:
        place, leads = places[name], name == membership.leader
        lost, fit = loss(state, name) is not None, replacement_reason(state, name) is None
        lasts, last = not claim_terminating(state, name), leads and not fit
        return not lost, lasts, name in membership.in_quorum, fit, last, -zones[place[0]], -nodes[place], leads, name

    return min(members, key=cost, default=None)


def can_remove(membership: Membership, member: str) -> bool:
    """Return whether the healthy voters without `member` are still a quorum."""
    if member not in membership.in_quorum:
        return may_remove_dead(membership.size, membership.healthy)
    return may_remove_healthy(membership.size, membership.lasting(member))


def leaving_members(state: ClusterState) -> tuple[str, ...]:
    """Return the members that are about to be removed or replaced."""
    removing = state.record.removing
    return tuple(
        name
        for name in state.record.voters
        if (removing is not None and removing.member == name) or replacement_reason(state, name) is not None
    )


def leadership_target(state: ClusterState, membership: Membership) -> str | None:
    """Return the best voter to transfer leadership to, or None.

    It must be healthy, caught up and not leaving. It must also know that it is a voter: otherwise it ignores the
    transfer, and the leader blocks writes until the transfer times out. To avoid a second transfer, a voter on a
    cordoned node or one that is being replaced comes last.
    """
    leaving = state.record.removing
    able = [
        name
        for name in sorted(membership.remaining)
        if name in membership.statuses
        and not membership.statuses[name].is_learner
        and name != membership.leader
        and name not in outvoted(state)
        and membership.caught_up(name)
        and (leaving is None or name != leaving.member)
    ]

    def preference(name: str) -> tuple[bool, bool, int]:
        return (
            not on_cordoned_node(state, name),
            replacement_reason(state, name) is None,
            membership.applied(name),
        )

    return max(able, key=preference, default=None)


def on_cordoned_node(state: ClusterState, member: str) -> bool:
    """Return whether the member's node is cordoned, as before a drain; False if the operator can't read nodes."""
    pod, nodes = state.observed.pods.get(member), state.observed.nodes
    if pod is None or pod.node is None or isinstance(nodes, Unknown):
        return False
    node = nodes.get(pod.node)
    return node is not None and node.cordoned


def has_image(state: ClusterState, joining: str) -> bool:
    """Return whether etcd's image is known to be on the node of `joining`, or on all nodes while it has none.

    Then its Pod needn't pull it first, which takes a second. Nodes report only some of their images.
    """
    observed, spec = state.observed, state.spec
    if isinstance(observed.nodes, Unknown) or spec.image.pull_policy == "Always":
        return False
    pod, claim = observed.pods.get(joining), observed.claims.get(joining)
    name = (pod.node if pod is not None else None) or (claim.node if claim is not None else None)
    if name is None and claim is not None and claim.bound:
        return False
    likely = tuple(observed.nodes.values()) if name is None else tuple(filter(None, (observed.nodes.get(name),)))
    return bool(likely) and all(image(spec) in node.images for node in likely)


def _place(state: ClusterState, member: str) -> tuple[str, str]:
    """Return the zone and node of the member, or empty strings."""
    pod, nodes = state.observed.pods.get(member), state.observed.nodes
    if pod is None or pod.node is None:
        return "", ""
    known = None if isinstance(nodes, Unknown) else nodes.get(pod.node)
    return ("" if known is None else known.zone), pod.node
