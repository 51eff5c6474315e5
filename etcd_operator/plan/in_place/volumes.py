"""Finds the volume with the most up-to-date WAL among the volumes of stopped members."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from etcd_operator.agent_api.errors import ErrorReason
from etcd_operator.api.conditions import Action, BlockReason
from etcd_operator.etcd.errors import hex_id
from etcd_operator.etcd.quorum import quorum
from etcd_operator.plan.facts.data_state import verdicts
from etcd_operator.plan.facts.in_place import is_away, is_off, source_claims
from etcd_operator.plan.facts.minimum_revision import minimum_revision
from etcd_operator.plan.facts.restore import is_built_from
from etcd_operator.plan.in_place.stopping import stopped_nodes_command
from etcd_operator.plan.model import Blocker, Plan, save
from etcd_operator.plan.restore_pods import next_step
from etcd_operator.plan.rules.restore import first_record, new_revision
from etcd_operator.record import Restore, SourceVolume
from etcd_operator.resources.data_state import ONLY_IF_NAMED, DataState, Verdict
from etcd_operator.resources.ownership import CLUSTER_ID
from etcd_operator.resources.volume_pod import inspect_pod

if TYPE_CHECKING:
    from etcd_operator.agent_api.reports import VolumeLog
    from etcd_operator.api.cluster import VolumeSource
    from etcd_operator.observation import Claim, RestorePod, RestoreRequest
    from etcd_operator.plan.model import Step
    from etcd_operator.plan.state import ClusterState

_ACTION = "find the best volume"

_NO_LOG = frozenset({ErrorReason.NOT_FOUND, ErrorReason.DAMAGED})
"""Only these prove that a volume is of no use. One that can't be mounted or read may have the best log."""


@dataclass(slots=True)
class _Survey:
    """The claims with a log, those that can't be used and why, and those about which nothing is known yet.

    `verdicts` are what is known against each of them.
    """

    verdicts: dict[str, Verdict] = field(default_factory=dict)
    logs: dict[str, VolumeLog] = field(default_factory=dict)
    useless: dict[str, str] = field(default_factory=dict)
    awaited: list[str] = field(default_factory=list)
    steps: list[Step] = field(default_factory=list)
    blocked: list[Blocker] = field(default_factory=list)

    def has(self, *states: DataState) -> bool:
        """Return whether a claim is in one of these states."""
        return any(verdict.state in states for verdict in self.verdicts.values())


def select_volume(old: ClusterState, new: ClusterState, request: RestoreRequest, source: VolumeSource) -> Plan:
    """Inspect the volumes, and record the best one with the first member of `new`. No member may run on them.

    The best log is that with the highest term and index, by which Raft elects a leader. Among a majority of the voters,
    it has every acknowledged write. That holds only for volumes against which nothing is known.
    """
    survey = _survey(old, request, source)
    voters = old.record.voters if old.record.cluster_id == source.cluster_id else ()
    good = (survey.logs.keys() & voters) - survey.verdicts.keys()
    majority = bool(voters) and len(good) >= quorum(len(voters))
    if survey.awaited and not majority:
        message = f"inspecting the volumes of {', '.join(survey.awaited)}"
        return Plan(Action.INSPECT_VOLUMES, message, new.record, tuple(survey.steps), tuple(survey.blocked), 1.0)
    without = "".join(f"; {name}: {why}" for name, why in survey.useless.items())
    if not survey.logs:
        message = f"no volume has a usable WAL of cluster {hex_id(source.cluster_id)}{without or _no_claim(source)}"
        return _blocked(new, request, survey, message)
    # Any other volume may have the history of a higher term that was rolled back.
    name = max(good if majority else survey.logs, key=lambda each: _rank(survey, each, voters))
    log = survey.logs[name]
    if source.claim_name is None and (why := _why_user_chooses(survey, name, voters)):
        return _blocked(new, request, survey, f"{name} has the most up-to-date WAL, but {why}{without}")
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
    message = (
        f"{name} has the most up-to-date WAL of {len(survey.logs)} inspected, up to term {log.term} and index "
        f"{log.index}{without}"
    )
    return save(Action.INSPECT_VOLUMES, message, first_record(new, restore))


def _blocked(new: ClusterState, request: RestoreRequest, survey: _Survey, message: str) -> Plan:
    if request.spec.source.volumes and not request.spec.source.volumes.claim_name and survey.has(*ONLY_IF_NAMED):
        message += f". To use a volume anyway, {request.spec.source.advice('volumes.claimName')}"
    blocker = Blocker(_ACTION, BlockReason.NO_USABLE_VOLUME, message)
    return Plan(Action.INSPECT_VOLUMES, message, new.record, blocked=(blocker,))


def _rank(survey: _Survey, name: str, voters: tuple[str, ...]) -> tuple[bool, int, int, int, str]:
    """Return the sort key of a log. Members with old data may have elected a leader in a higher term.

    So a volume comes first if it is a voter's good copy, or has more than the old data. After a rollback, such a
    volume may have been dragged into the higher term, so its revision counts before its term.
    """
    log, verdict = survey.logs[name], survey.verdicts.get(name)
    old = max((each.revision for each in survey.verdicts.values()), default=0)
    if verdict is None or verdict.state is DataState.REMOVED:
        is_preferred = name in voters or log.revision >= old
    else:
        is_preferred = verdict.state is not DataState.OUTDATED and log.revision > old
    has_good_voter = any(each in survey.logs and each not in survey.verdicts for each in voters)
    by_revision = is_preferred and survey.has(DataState.MAY_BE_NEWER) and not has_good_voter
    return is_preferred, log.revision * by_revision, log.term, log.index, name


def _why_user_chooses(survey: _Survey, best: str, voters: tuple[str, ...]) -> str:
    """Return why the operator can't know that `best` is what a user wants; empty if it is."""
    found = survey.verdicts[best].state if best in survey.verdicts else None
    if found in {DataState.DISPUTED, DataState.UNVERIFIED}:
        return found.meaning
    is_old = found in {DataState.OUTDATED, DataState.REMOVED} or bool(voters and best not in voters)
    return "it is older than the damaged data" if is_old and survey.has(DataState.DAMAGED) else ""


def _no_claim(source: VolumeSource) -> str:
    if source.claim_name is not None:
        return f": {source.claim_name} is not a claim of this cluster or of an earlier one with its name"
    return (
        ": no claim has that ID. Delete the EtcdRestore, and create a new one with a complete ID from kubectl get "
        f"pvc -L {CLUSTER_ID}. If the volumes are gone, restore a backup"
    )


def _survey(state: ClusterState, request: RestoreRequest, source: VolumeSource) -> _Survey:
    claims = source_claims(state, source)
    survey = _Survey({name: verdict for name, verdict in verdicts(state).items() if name in claims})
    for name, claim in sorted(claims.items()):
        verdict = survey.verdicts.get(name)
        if source.claim_name is None and verdict and verdict.state in {DataState.DAMAGED, DataState.SUPERSEDED}:
            survey.useless[name] = verdict.state.meaning
            continue
        body = inspect_pod(state.identity, state.spec, name, state.start_check, request=request.meta.uid)
        pod = state.observed.volume_pods.get(name)
        current = pod if pod is not None and is_built_from(pod, body) else None
        if why := _why_useless(state, request, source, claim, current):
            survey.useless[name] = why
        elif current is not None and current.succeeded and current.reports.log is not None:
            log = survey.logs[name] = current.reports.log
            # No start check may have run since the volume was reverted to a disk snapshot.
            if verdict is None and log.revision < minimum_revision(state, name):
                survey.verdicts[name] = Verdict(DataState.OUTDATED, log.revision)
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
    return f"node {node} is powered off" if is_stuck and is_off(state, node, request.spec.stopped_nodes) else ""


def _why_unusable(log: VolumeLog, source: VolumeSource) -> str:
    if not log.index:
        return "its WAL is empty"
    if log.removed:
        return "its member was removed from the cluster"
    return "" if log.cluster_id == source.cluster_id else f"it has the data of cluster {hex_id(log.cluster_id)}"


def _blocker(state: ClusterState, request: RestoreRequest, claim: Claim, pod: RestorePod) -> Blocker | None:
    """Return why the volume isn't inspected, and how to go on without it."""
    name, node = claim.meta.name, pod.node or _node(state, claim)
    why = (
        pod.error
        or (pod.problem.message if pod.problem else "")
        or ("its inspection reported no WAL" if pod.succeeded else "")
    )
    if node is not None and is_away(state, node):
        message = (
            f"{name} may have the most recent writes, but node {node} is not ready. Bring the node back, or power it "
            f"off and run: {stopped_nodes_command(state, request, {node})}"
        )
    elif why:
        message = (
            f"{name} can't be inspected: {why}. To continue without this volume, "
            f"{request.spec.source.advice('volumes.claimName')}"
        )
    else:
        return None
    return Blocker(_ACTION, BlockReason.NO_USABLE_VOLUME, message)


def _node(state: ClusterState, claim: Claim) -> str | None:
    return state.observed.cluster.last_nodes.get(claim.member) or claim.node
