"""Stops the members of a cluster, and decides when too few of them may still run to acknowledge a write."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_operator.api.cluster import VolumeSource
from etcd_operator.api.conditions import Action, BlockReason
from etcd_operator.etcd.quorum import quorum
from etcd_operator.observation import Unknown
from etcd_operator.plan.facts.in_place import is_away, is_off, patch_command, source_claims
from etcd_operator.plan.facts.loss import claim_terminating
from etcd_operator.plan.model import Blocker, Delete, Plan
from etcd_operator.plan.state import REQUEUE_SOON
from etcd_operator.resources.kinds import Kind

if TYPE_CHECKING:
    from collections.abc import Container

    from etcd_operator.observation import Pod, RestoreRequest
    from etcd_operator.plan.state import ClusterState

GRACE = 2
"""Seconds for etcd to end. With watching clients it would take 8 to 14, and its log survives SIGKILL."""

_ACTION = "stop the members"


def fence(state: ClusterState, request: RestoreRequest) -> Plan | None:
    """Stop the members in the record; None once they can't have a quorum, and no Pod of theirs is left."""
    if blocker := fence_blocker(state, request):
        return Plan(Action.STOP_CLUSTER, blocker.message, state.record, blocked=(blocker,), requeue_after=1.0)
    return stop_members(state, Action.STOP_CLUSTER, request.spec.stopped_nodes) or _earlier_pods(state)


def stop_members(state: ClusterState, action: Action, stopped: tuple[str, ...] = ()) -> Plan | None:
    """Delete the members' Pods; None if there are none. A user has powered off the `stopped` nodes."""
    unconfirmed = [node for node in _may_run(state).values() if not is_off(state, node, stopped)]
    # Members on ready nodes count until their kubelets have removed them: those nodes may be about to be lost.
    harmless = len(unconfirmed) < _quorum(state)
    return _stop_pods(state, state.record.named, action, force=harmless, stopped=stopped)


def terminating_claims(state: ClusterState) -> Blocker | None:
    """Return that stopping the members would delete a volume; None if it wouldn't."""
    pods = (pod for pod in state.observed.pods.values() if pod.etcd_has_run and not pod.meta.deleting)
    if at_risk := sorted(pod.member for pod in pods if claim_terminating(state, pod.member)):
        message = (
            f"the claim of {', '.join(at_risk)} is being deleted, and its data will be lost when the Pod stops. Save "
            "the data, or delete that Pod yourself"
        )
        return Blocker(_ACTION, BlockReason.DATA_LOST, message)
    return None


def fence_blocker(state: ClusterState, request: RestoreRequest) -> Blocker | None:
    """Return why the members can't be stopped safely; None if they can."""
    if blocker := terminating_claims(state):
        return blocker
    stopped = request.spec.stopped_nodes
    places = _may_run(state) | _earlier_members(state, request)
    lost = {name: node for name, node in places.items() if is_away(state, node)} | _silent_members(state)
    lost |= _forgotten_members(state)
    away = {name: node for name, node in lost.items() if not is_off(state, node, stopped)}
    if len(away) < _quorum(state):
        return None
    nodes = {node for node in away.values() if node}
    command = patch_command(state, request, stoppedNodes=sorted({*stopped, *nodes}))
    message = (
        f"{', '.join(sorted(away))} may still be running on {', '.join(sorted(nodes))} and acknowledging writes. "
        f"Bring these nodes back, or power them off and run: {command}"
    )
    return Blocker(_ACTION, BlockReason.MEMBERS_MAY_RUN, message)


def stop_unused(state: ClusterState, members: Container[str], action: Action) -> Plan | None:
    """Delete Pods that no client has reached; None if there are none. Only ready nodes are awaited."""
    nodes = tuple(pod.node for pod in state.observed.pods.values() if pod.node is not None)
    return _stop_pods(state, members, action, force=True, stopped=nodes)


def _stop_pods(
    state: ClusterState, members: Container[str], action: Action, *, force: bool, stopped: tuple[str, ...]
) -> Plan | None:
    """Delete the Pods of `members`; None if there are none. With `force`, don't wait for nodes that aren't ready."""
    pods = [pod for name, pod in sorted(state.observed.pods.items()) if name in members]
    if not pods:
        return None
    steps = tuple(step for pod in pods if (step := _stop(state, pod, force=force, stopped=stopped)))
    message = f"stopping {', '.join(pod.member for pod in pods)}"
    if isinstance(state.observed.nodes, Unknown) and not steps and action is not Action.SEAL:
        message += ". The operator can't read nodes. If a node is lost, power it off and list it in stoppedNodes"
    return Plan(action, message, state.record, steps, requeue_after=REQUEUE_SOON if steps else 1.0)


def abandoned(state: ClusterState) -> tuple[tuple[str, str], ...]:
    """Return the members without a Pod whose node is lost, each with that node."""
    nodes = {name: state.observed.node_of_missing_pod(name) for name in sorted(state.record.named)}
    return tuple((name, node.name) for name, node in nodes.items() if node is not None)


def _stop(state: ClusterState, pod: Pod, *, force: bool, stopped: tuple[str, ...]) -> Delete | None:
    if not pod.meta.deleting:
        cause = "the seal" if state.record.is_sealed else "a restore"
        return Delete(Kind.POD, pod.meta, f"{pod.member} stops for {cause}", grace=GRACE)
    if not pod.meta.ending and (is_off(state, pod.node, stopped) or (force and is_away(state, pod.node))):
        return Delete(Kind.POD, pod.meta, f"node {pod.node} can't report that {pod.member} has stopped", grace=0)
    return None


def _may_run(state: ClusterState) -> dict[str, str | None]:
    """Return the members whose etcd may run, with their nodes. A joining member may have been promoted."""
    observed, members = state.observed, state.record.all_members
    with_pod = {name: pod.node or observed.cluster.last_nodes.get(name) for name, pod in observed.pods.items()}
    return {name: node for name, node in (dict(abandoned(state)) | with_pod).items() if name in members}


def _silent_members(state: ClusterState) -> dict[str, str | None]:
    """If nodes can't be read, return the members that may be on a lost one, until the operator stops them itself.

    Their Pods may have been deleted by force, and recreated without a node.
    """
    observed = state.observed
    if not isinstance(observed.nodes, Unknown) or state.record.is_fenced or state.record.is_sealed:
        return {}

    def is_accounted_for(name: str) -> bool:
        pod, view = observed.pods.get(name), observed.etcd.views.get(name)
        has_stopped = pod is not None and pod.node is not None and not pod.running and pod.problem is not None
        answers = view is not None and not isinstance(view.status, Unknown)
        return answers or has_stopped or name not in observed.claims

    nodes = {name: observed.cluster.last_nodes.get(name) for name in state.record.all_members}
    silent = {name for name, node in nodes.items() if node is not None and not is_accounted_for(name)}
    if _is_guessed(state) and len(silent) < quorum(len(state.record.voters)):
        # A lone survivor is silent on a healthy node too. The fence waits for its kubelet in any case.
        silent -= {name for name, pod in observed.pods.items() if pod.node == nodes.get(name)}
    return {name: nodes[name] for name in silent}


def _forgotten_members(state: ClusterState) -> dict[str, str | None]:
    """Return the members on lost nodes after a loss of the status. Without a Pod, only a claim says where one ran."""
    nodes = {name: state.observed.lost_node_of(name) for name in state.record.all_members if _is_guessed(state)}
    return {name: node.name for name, node in nodes.items() if node is not None}


def _is_guessed(state: ClusterState) -> bool:
    """Return whether the record may be wrong about who can acknowledge a write. No member of a sealed cluster can."""
    return state.record.unconfirmed and not state.record.is_sealed


def _earlier_members(state: ClusterState, request: RestoreRequest) -> dict[str, str | None]:
    """Return the members of a deleted EtcdCluster. Only their claims say where they ran."""
    everyone = {} if state.record.accepts_clients else source_claims(state, VolumeSource(request.spec.cluster_id))
    return {name: claim.node for name, claim in everyone.items()}


def _quorum(state: ClusterState) -> int:
    """Return how many members can acknowledge a write. etcd may have removed one that the record still has.

    The number of voters is unknown for a deleted EtcdCluster, and after a `recover` without a quorum.
    """
    record = state.record
    if _is_guessed(state) or not record.accepts_clients:
        return 1
    return quorum(max(1, len(record.voters) - (record.removing is not None)))


def _earlier_pods(state: ClusterState) -> Plan | None:
    """Wait until Kubernetes has deleted the Pods of a deleted EtcdCluster."""
    pods = (each for each in state.observed.unowned if each.kind == Kind.POD.value.kind)
    names = [each.name for each in pods if each.cluster_uid not in {"", state.identity.uid}]
    if state.record.accepts_clients or not names:
        return None
    message = (
        f"waiting for the Pods {', '.join(names)} of the deleted EtcdCluster to terminate. If their node is powered "
        "off, delete them with --force. If a tool such as Velero has restored them, delete this EtcdRestore, and run "
        f"`kubectl etcd recover {state.identity.name}`"
    )
    return Plan(Action.STOP_CLUSTER, message, state.record, requeue_after=1.0)
