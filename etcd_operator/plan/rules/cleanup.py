"""Deletes the objects of members that were removed from etcd, or that belonged to a bootstrap that was given up."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from etcd_operator.api.conditions import Action
from etcd_operator.observation import Unknown
from etcd_operator.plan.model import Delete, Plan, save
from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.ownership import MEMBER

if TYPE_CHECKING:
    from collections.abc import Iterator

    from etcd_operator.observation import Pod
    from etcd_operator.plan.model import Step
    from etcd_operator.plan.state import ClusterState
    from etcd_operator.record import PendingCleanup


def clean_up(state: ClusterState) -> Plan | None:
    """Delete the objects of removed members: the Pod first, the rest when no process can write to the claim any more.

    Nothing is deleted of a member that etcd may still list. After bootstrap, that needs etcd's current list from a
    quorum. Objects of members that no record names are deleted, too: a late request has created them.
    """
    record = state.record
    steps = [
        step
        for leaving in record.pending_cleanup
        if _removed_from_etcd(state, leaving.member)
        for step in _deletions_of_removed(state, leaving)
    ]
    steps += [step for member in _unnamed(state) for step in _deletions_of_unnamed(state, member)]
    if steps:
        return Plan(Action.CLEAN_UP, f"deleting the objects of removed members: {_names(steps)}", record, tuple(steps))
    remaining = tuple(leaving for leaving in record.pending_cleanup if _remains(state, leaving))
    if remaining != record.pending_cleanup:
        gone = ", ".join(leaving.member for leaving in record.pending_cleanup if leaving not in remaining)
        return save(Action.CLEAN_UP, f"cleaned up {gone}", replace(record, pending_cleanup=remaining))
    waiting = [leaving.member for leaving in remaining if leaving.member not in record.copies]
    if waiting:
        why = f"waiting for Kubernetes to delete the objects of {', '.join(waiting)}"
        return Plan(Action.CLEAN_UP, why, record)
    return None


def _names(steps: list[Step]) -> str:
    return ", ".join(sorted({step.name for step in steps if isinstance(step, Delete)}))


def _removed_from_etcd(state: ClusterState, member: str) -> bool:
    """Return whether etcd is known not to list the member. Before bootstrap there is no list."""
    if not state.record.bootstrapped:
        return True
    membership = state.membership
    return membership is not None and state.etcd_member(member) is None


def _unnamed(state: ClusterState) -> list[str]:
    """Return members that have objects but no entry in the record.

    One with a bound claim may have data. It counts only if a quorum lists no member that it could be.
    """
    observed, record = state.observed, state.record
    labelled = {
        view.meta.labels[MEMBER]
        for objects in (observed.pods, observed.claims, observed.services, observed.secrets)
        for view in objects.values()
        if MEMBER in view.meta.labels
    }
    named = {*record.all_members, *(leaving.member for leaving in record.pending_cleanup)}
    membership = state.membership
    kept = set[str]() if membership is not None and not membership.unmanaged else _with_data(state)
    return [name for name in sorted(labelled - kept - named) if _removed_from_etcd(state, name)]


def _with_data(state: ClusterState) -> set[str]:
    return {claim.member for claim in state.observed.claims.values() if claim.bound or claim.lost}


def _remains(state: ClusterState, leaving: PendingCleanup) -> bool:
    observed, member = state.observed, leaving.member
    claimed = member in observed.claims and not leaving.retain_volume
    in_etcd = state.record.bootstrapped and (
        isinstance(observed.etcd.members, Unknown) or state.etcd_member(member) is not None
    )
    return (
        claimed or in_etcd or any(member in objects for objects in (observed.pods, observed.services, observed.secrets))
    )


def _deletions_of_removed(state: ClusterState, leaving: PendingCleanup) -> Iterator[Step]:
    keep = leaving.retain_volume or leaving.member in state.record.copies
    return _deletions(state, leaving.member, f"{leaving.member} was removed", retain_volume=keep)


def _deletions_of_unnamed(state: ClusterState, member: str) -> Iterator[Step]:
    return _deletions(state, member, f"{member} isn't in status.membership", retain_volume=member in _with_data(state))


def _deletions(state: ClusterState, member: str, why: str, *, retain_volume: bool) -> Iterator[Step]:
    observed = state.observed
    if pod := observed.pods.get(member):
        away = _node_is_away(state, pod)
        if not pod.meta.deleting or (away and not pod.meta.ending):
            yield Delete(Kind.POD, pod.meta, why, grace=0 if away else None)
        return
    claims = {} if retain_volume else observed.claims
    for kind, objects in ((Kind.CLAIM, claims), (Kind.SERVICE, observed.services), (Kind.SECRET, observed.secrets)):
        found = objects.get(member)
        if found is not None and not found.meta.deleting:
            yield Delete(kind, found.meta, why)


def _node_is_away(state: ClusterState, pod: Pod) -> bool:
    """Return whether the Pod's node can't report the end of its processes. They no longer matter to etcd."""
    nodes = state.observed.nodes
    if pod.node is None or isinstance(nodes, Unknown):
        return False
    node = nodes.get(pod.node)
    return node is not None and not node.ready
