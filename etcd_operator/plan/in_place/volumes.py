"""Finds the volume with the best log among those of members that have stopped."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from etcd_operator.agent_api.errors import ErrorReason
from etcd_operator.api.conditions import Action, BlockReason
from etcd_operator.etcd.errors import hex_id
from etcd_operator.etcd.quorum import quorum
from etcd_operator.plan.facts.in_place import is_away, is_off, source_claims
from etcd_operator.plan.facts.restore import is_built_from
from etcd_operator.plan.in_place.fence import stopped_nodes_command
from etcd_operator.plan.model import Blocker, Plan, save
from etcd_operator.plan.restore_pods import next_step
from etcd_operator.plan.rules.restore import first_record, new_revision
from etcd_operator.record import Restore, SourceVolume
from etcd_operator.resources.ownership import CLUSTER_ID
from etcd_operator.resources.volume_pod import inspect_pod

if TYPE_CHECKING:
    from etcd_operator.agent_api.reports import VolumeLog
    from etcd_operator.api.cluster import VolumeSource
    from etcd_operator.observation import Claim, RestorePod, RestoreRequest
    from etcd_operator.plan.model import Step
    from etcd_operator.plan.state import ClusterState
    from etcd_operator.record import Rollback

_ACTION = "find the best volume"

_NO_LOG = frozenset({ErrorReason.NOT_FOUND, ErrorReason.DAMAGED})
"""Only these prove that a volume is of no use. One that can't be mounted or read may have the best log."""


@dataclass(slots=True)
class _Survey:
    """The claims with a log, those without one and why, and those about which nothing is known yet."""

    logs: dict[str, VolumeLog] = field(default_factory=dict)
    useless: dict[str, str] = field(default_factory=dict)
    awaited: list[str] = field(default_factory=list)
    steps: list[Step] = field(default_factory=list)
    blocked: list[Blocker] = field(default_factory=list)


def select_volume(old: ClusterState, new: ClusterState, request: RestoreRequest, source: VolumeSource) -> Plan:
    """Inspect the volumes, and record the best one with the first member of `new`. No member may run on them.

    The best log is that with the highest term and index, by which Raft elects a leader. After a rollback, the
    members with the old data have elected one in a higher term, so the other volumes come first.
    """
    survey = _survey(old, request, source)
    voters = old.record.voters if old.record.cluster_id == source.cluster_id else ()
    rollback = old.record.rolled_back if voters else None
    majority = bool(voters) and rollback is None and len(survey.logs.keys() & voters) >= quorum(len(voters))
    if survey.awaited and not majority:
        words = f"inspecting the volumes of {', '.join(survey.awaited)}"
        return Plan(Action.INSPECT_VOLUMES, words, new.record, tuple(survey.steps), tuple(survey.blocked), 1.0)
    without = "".join(f"; {name}: {why}" for name, why in survey.useless.items())
    if not survey.logs:
        words = f"no volume has a log of cluster {hex_id(source.cluster_id)}{without or _no_claim(source)}"
        return Plan(
            Action.INSPECT_VOLUMES, words, new.record, blocked=(Blocker(_ACTION, BlockReason.NO_USABLE_VOLUME, words),)
        )
    name, log = max(survey.logs.items(), key=lambda each: _rank(each[0], each[1], rollback))
    restore = Restore(
        store_name="",
        requested_path=request.spec.source.path or "",
        path=f"claim {name}",
        created_at=log.modified_at,
        size=log.database_bytes,
        revision=log.revision,
        new_revision=new_revision(new, log.revision),
        volume=SourceVolume(name, log.term, log.index, log.data_bytes, majority),
        source_cluster_id=hex_id(source.cluster_id),
    )
    words = f"{name} has the best log of {len(survey.logs)}, up to term {log.term} and index {log.index}{without}"
    return save(Action.INSPECT_VOLUMES, words, first_record(new, restore))


def _rank(name: str, log: VolumeLog, rollback: Rollback | None) -> tuple[int, int, int, str]:
    is_newer = rollback is not None and name not in rollback.behind and log.revision > rollback.found
    return log.revision * is_newer, log.term, log.index, name


def _no_claim(source: VolumeSource) -> str:
    if source.claim_name is not None:
        return f": {source.claim_name} is not a claim of this cluster or of an earlier one with its name"
    return (
        ": no claim has that ID. Delete the EtcdRestore, and in a new one use a whole ID from kubectl get pvc -L "
        f"{CLUSTER_ID}, or a backup if the volumes are gone"
    )


def _survey(state: ClusterState, request: RestoreRequest, source: VolumeSource) -> _Survey:
    survey = _Survey()
    for name, claim in sorted(source_claims(state, source).items()):
        body = inspect_pod(state.identity, state.spec, name, state.start_check, request=request.meta.uid)
        pod = state.observed.volume_pods.get(name)
        current = pod if pod is not None and is_built_from(pod, body) else None
        if why := _why_useless(state, request, source, claim, current):
            survey.useless[name] = why
        elif current is not None and current.succeeded and current.reports.log is not None:
            survey.logs[name] = current.reports.log
        else:
            survey.awaited.append(name)
            survey.steps += filter(None, [next_step(state, body, pod)])
            survey.blocked += filter(None, [None if current is None else _blocker(state, request, claim, current)])
    return survey


def _why_useless(
    state: ClusterState, request: RestoreRequest, source: VolumeSource, claim: Claim, pod: RestorePod | None
) -> str:
    """Return why the volume can't be the source; empty if it may be."""
    if claim.lost or claim.meta.deleting:
        return "its volume is gone"
    if pod is None:
        return ""
    if pod.error_reason in _NO_LOG:
        return pod.error or pod.error_reason
    if pod.reports.log is not None:
        return _why_unusable(pod.reports.log, source)
    # The Pod is tried first, because another node may be able to mount the volume.
    node = pod.node or _node(state, claim)
    is_stuck = pod.ended is None and (pod.problem is not None or pod.node is not None)
    return f"node {node} is switched off" if is_stuck and is_off(state, node, request.spec.stopped_nodes) else ""


def _why_unusable(log: VolumeLog, source: VolumeSource) -> str:
    if not log.index:
        return "its log is empty"
    if log.removed:
        return "its member was removed from the cluster"
    return "" if log.cluster_id == source.cluster_id else f"it has the data of cluster {hex_id(log.cluster_id)}"


def _blocker(state: ClusterState, request: RestoreRequest, claim: Claim, pod: RestorePod) -> Blocker | None:
    """Return why the volume isn't inspected, and how to go on without it."""
    name, node = claim.meta.name, pod.node or _node(state, claim)
    why = (
        pod.error or (pod.problem.message if pod.problem else "") or ("it has reported no log" if pod.succeeded else "")
    )
    if node is not None and is_away(state, node):
        words = (
            f"{name} may have the last writes, but node {node} is not ready. Bring it back, or switch it off and run: "
            f"{stopped_nodes_command(state, request, {node})}"
        )
    elif why:
        words = f"{name} can't be inspected: {why}; to do without it, {request.spec.source.advice('volumes.claimName')}"
    else:
        return None
    return Blocker(_ACTION, BlockReason.NO_USABLE_VOLUME, words)


def _node(state: ClusterState, claim: Claim) -> str | None:
    return state.observed.cluster.last_nodes.get(claim.member) or claim.node
