"""How far a member has come that is about to join: ready to join, or a learner that can be promoted."""

from __future__ import annotations

from datetime import timedelta
from typing import TYPE_CHECKING

from etcd_operator.etcd.quorum import may_promote
from etcd_operator.observation import Cause, Unknown
from etcd_operator.plan.facts.adoption import may_vote
from etcd_operator.plan.facts.bootstrap import bootstrap_disabled
from etcd_operator.plan.facts.placement import has_image
from etcd_operator.resources.ownership import CREATED_FOR

if TYPE_CHECKING:
    from etcd_operator.plan.state import ClusterState, Membership

PLACE_LOST_AFTER = timedelta(seconds=30)
"""How long the Pod of a member with an empty volume may be unschedulable before another member takes over."""


def promotable(state: ClusterState, membership: Membership) -> str | None:
    """Return the learner that can be promoted once the disruption budget counts it; None if there is none.

    Bootstrap must be disabled for it, since no voter may start over.
    """
    return next((name for name in membership.learners if _is_promotable(state, membership, name)), None)


def _is_promotable(state: ClusterState, membership: Membership, name: str) -> bool:
    pod = state.observed.pods.get(name)
    return (
        name in state.record.joining
        and membership.learners[name].started
        and membership.caught_up(name)
        and pod is not None
        and not pod.meta.deleting
        and bootstrap_disabled(state, name)
        and may_promote(membership.size, membership.lasting())
        and not membership.unmanaged
        and may_vote(state, membership, name)
    )


def is_ready_to_join(state: ClusterState, joining: str) -> bool:
    """Return whether `joining` is ready to join, and its start check asks a healthy member.

    A Pod's status may be out of date: it never changes on a lost node, and an evicted Pod keeps the state of its
    containers. An outdated Pod doesn't count either, because it is about to be recreated.
    """
    observed, membership = state.observed, state.membership
    pod, claim = observed.pods.get(joining), observed.claims.get(joining)
    if pod is None or not pod.start_check_running or pod.problem is not None or pod.meta.deleting:
        return False
    if claim is None or claim.meta.deleting or claim.lost or membership is None:
        return False
    if not (pod.pulls_image_first or has_image(state, joining)) or state.changed_settings(pod):
        return False
    node = None if isinstance(observed.nodes, Unknown) else observed.nodes.get(pod.node or "")
    alive = {*membership.healthy_urls()}
    return not alive.isdisjoint(pod.start_check_peers) and (node is None or node.ready)


def has_started(state: ClusterState, joining: str) -> bool:
    """Return whether the joining member's etcd has run, so that etcd has listed it before.

    Pods are read before the member list. So if it runs and isn't listed, someone has removed it.
    """
    pod = state.observed.pods.get(joining)
    return bootstrap_disabled(state, joining) or (pod is not None and pod.etcd_has_run)


def finds_no_place(state: ClusterState, joining: str) -> bool:
    """Return whether Kubernetes has no node or volume for `joining`, or rejects its objects, as with a quota."""
    pod, claim = state.observed.pods.get(joining), state.observed.claims.get(joining)
    problems = (thing.problem for thing in (pod, claim) if thing is not None)
    refused = joining in state.observed.cluster.reported.missing_objects
    return refused or any(
        problem is not None and problem.cause in {Cause.UNSCHEDULABLE, Cause.STORAGE} for problem in problems
    )


def has_lost_its_place(state: ClusterState, joining: str) -> bool:
    """Return whether a restore has provisioned the member's empty volume where its Pod can no longer run."""
    pod, claim = state.observed.pods.get(joining), state.observed.claims.get(joining)
    if pod is None or claim is None or claim.node is None or CREATED_FOR not in claim.meta.annotations:
        return False
    is_empty = claim.bound and state.etcd_member(joining) is None and not has_started(state, joining)
    return is_empty and pod.pending_since is not None and state.observed.at - pod.pending_since >= PLACE_LOST_AFTER
