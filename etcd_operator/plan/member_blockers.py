"""Why a single member doesn't run or serve: the problems of its Pod and its claim."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_operator.api.conditions import BlockReason
from etcd_operator.observation import Cause
from etcd_operator.plan.facts.bootstrap import may_bootstrap
from etcd_operator.plan.facts.minimum_revision import outdated
from etcd_operator.plan.facts.rollout import not_ready_reason
from etcd_operator.plan.model import Blocker
from etcd_operator.resources.quantity import whole_number

if TYPE_CHECKING:
    from collections.abc import Iterator

    from etcd_operator.observation import Claim
    from etcd_operator.plan.state import ClusterState

_REASON = {
    Cause.UNSCHEDULABLE: BlockReason.UNSCHEDULABLE,
    Cause.IMAGE: BlockReason.IMAGE,
    Cause.DATA_LOST: BlockReason.DATA_LOST,
    Cause.DATA_CORRUPTED: BlockReason.DATA_CORRUPTED,
    Cause.VOLUME_CHECK_PENDING: BlockReason.VOLUME_CHECK_PENDING,
    Cause.CRASHING: BlockReason.CRASHING,
    Cause.CONTAINER_CONFIG: BlockReason.CONTAINER_CONFIG_ERROR,
    Cause.STORAGE: BlockReason.VOLUME_UNAVAILABLE,
    Cause.NODE: BlockReason.NODE,
    Cause.INJECTED: BlockReason.INJECTED,
}


_DIFFERS_AS_GUEST = (
    ". Any member may be the damaged one, and the operator doesn't repair data during an adoption. Delete no claim. "
    "Compare the running members with etcdctl endpoint hashkv, and continue with the runbook Crashing"
)


def member_blockers(state: ClusterState) -> Iterator[Blocker]:
    """Yield the problems of all members that should be running."""
    leaving = state.record.removing
    for member in state.record.all_members:
        if member not in _stopped_by_rollback(state) and (leaving is None or member != leaving.member):
            yield from _of_member(state, member)


def _stopped_by_rollback(state: ClusterState) -> tuple[str, ...]:
    """Return the members that don't run because of a rollback, which has its own blocker."""
    return (*state.record.held, *(outdated(state) if state.record.rolled_back else ()))


def _suffices(state: ClusterState, claim: Claim) -> bool:
    """Return whether a volume that doesn't expand already has the size that the spec asks for."""
    return claim.expanding and (claim.capacity or 0) >= whole_number(state.spec.storage.size)


def _of_member(state: ClusterState, member: str) -> Iterator[Blocker]:
    pod, claim = state.observed.pods.get(member), state.observed.claims.get(member)
    joining = member in state.record.joining
    action, out = (
        f"start {member}",
        "The member can't rejoin. The operator will replace it if the other members have a quorum",
    )
    if claim is None and not joining and not may_bootstrap(state, member) and not state.record.restoring:
        yield Blocker(action, BlockReason.DATA_LOST, f"claim {member} is gone, so this member's data is lost. {out}")
    elif pod is not None and pod.problem is not None and pod.problem.cause in {Cause.DATA_LOST, Cause.DATA_CORRUPTED}:
        yield Blocker(action, _REASON[pod.problem.cause], f"{pod.problem.message}. {out}")
    elif claim is not None and claim.problem is not None and not _suffices(state, claim):
        # If a claim can't be bound, its Pod can't be scheduled either. The claim has the cause.
        what = f"expand {member}" if claim.expanding else action
        yield Blocker(what, _REASON[claim.problem.cause], f"claim {member}: {claim.problem.message}")
    elif pod is not None and pod.problem is not None:
        advice = _DIFFERS_AS_GUEST if pod.fails_initial_check and state.record.is_guest else ""
        yield Blocker(action, _REASON[pod.problem.cause], pod.problem.message + advice)
    elif pod is not None and (text := not_ready_reason(state, pod)):
        message = f"etcd is ready, but its Pod isn't: {text}"
        yield Blocker(f"let clients reach {member}", BlockReason.INJECTED, message)
    if claim is not None and claim.meta.deleting and state.record.bootstrapped:
        message = (
            f"claim {member} is being deleted, and its data will be lost when the Pod stops. If no other member has "
            "the data, save it now"
        )
        yield Blocker(f"preserve data of {member}", BlockReason.DATA_LOST, message)
