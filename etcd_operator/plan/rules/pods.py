"""Creates missing member Pods, and replaces those that can't work."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from etcd_operator.api.conditions import Action
from etcd_operator.etcd.quorum import quorum
from etcd_operator.observation import Cause
from etcd_operator.plan.facts.bootstrap import bootstrap_disabled, may_bootstrap
from etcd_operator.plan.facts.loss import claim_terminating, node_is_back, node_outage
from etcd_operator.plan.facts.placement import has_image, leaving_members
from etcd_operator.plan.facts.rollout import all_fail, can_restart_now
from etcd_operator.plan.facts.volumes import volume_lost_before_use
from etcd_operator.plan.model import Create, Delete, Patch, Plan
from etcd_operator.plan.state import REQUEUE_SOON
from etcd_operator.record import RemovalCause, VolumeCheck
from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.ownership import HELD, TRUE
from etcd_operator.resources.pod import FirstStart, InitialClusterState, Restart, member_pod
from etcd_operator.resources.start_options import INITIAL_CHECK, USUAL
from etcd_operator.resources.trust import trust_of_secret

if TYPE_CHECKING:
    from collections.abc import Iterator

    from etcd_operator.api.cluster import Json
    from etcd_operator.observation import Pod
    from etcd_operator.plan.model import Step
    from etcd_operator.plan.state import ClusterState

REQUEUE_BOOTSTRAPPING = 0.25
"""Seconds between two reconciles during bootstrap: Kubernetes sends no event when etcd elects a leader."""


def request_volume_check(state: ClusterState) -> Plan | None:
    """Record members whose Pod didn't start on its volume, so that the next Pod checks it; forget them when they serve.

    A Pod that starts on its data has no start check, which would take a second. The link on the volume protects it as
    well, but can't say what is wrong.
    """
    observed, record = state.observed, state.record
    kept = tuple(
        old
        for old in record.volume_checks
        if old.member in record.all_members and not _has_recovered(state, old.member)
    )
    found = tuple(
        VolumeCheck(name, pod.meta.uid)
        for name in record.all_members
        if (pod := observed.pods.get(name)) is not None
        and pod.problem is not None
        and pod.problem.cause is Cause.VOLUME_CHECK_PENDING
        and all(old.member != name for old in kept)
    )
    if (*kept, *found) == record.volume_checks:
        return None
    names = ", ".join(new.member for new in found)
    why = f"etcd of {names} didn't start: the next Pod checks the volume" if found else "the volumes were checked"
    return Plan(Action.CHECK_VOLUMES, why, replace(record, volume_checks=(*kept, *found)), requeue_after=0)


def _has_recovered(state: ClusterState, member: str) -> bool:
    """Return whether the member serves, or before bootstrap, whether its etcd runs."""
    if not state.record.bootstrapped:
        return _running(state, member)
    return _is_healthy(state, member)


def _is_healthy(state: ClusterState, member: str) -> bool:
    membership = state.membership
    return membership is not None and member in membership.in_quorum


def ensure_pods(state: ClusterState) -> Plan | None:
    """Create missing Pods, and replace those that can't work. Before bootstrap, also replace outdated ones.

    A Pod is created only if the member's previous Pod is gone, its claim exists, and everything it needs is ready.
    After bootstrap, it always gets the claim that the member had. While a backup is being restored, the Pods of the
    joining members already wait in their start check, so that they can join immediately.
    """
    record = state.record
    members = record.joining if record.restoring else record.all_members
    eligible = (member for member in members if not (_gets_no_pod(state, member) or _is_placed_later(state, member)))
    steps = tuple(step for member in eligible for step in _steps(state, member))
    if steps:
        return Plan(Action.CREATE_PODS, "; ".join(step.why for step in steps), record, steps)
    if record.bootstrapped or record.restoring:
        return None
    waiting = [member for member in state.record.voters if not _running(state, member)]
    why = f"waiting for {', '.join(waiting)} to start" if waiting else "waiting for the members to form a quorum"
    return Plan(Action.BOOTSTRAP, why, state.record, requeue_after=1.0 if waiting else REQUEUE_BOOTSTRAPPING)


def wait_for_members(state: ClusterState) -> Plan | None:
    """Report members that are starting or don't respond when there is nothing to do but wait."""
    membership = state.membership
    silent = [name for name in state.record.voters if membership is None or name not in membership.serving]
    if not state.record.bootstrapped or not silent:
        return None
    plan = Plan(Action.WAIT_FOR_MEMBERS, f"waiting for {', '.join(silent)} to be ready", state.record)
    soon = membership is not None and membership.reads_ok.issuperset(silent)
    return replace(plan, requeue_after=REQUEUE_SOON) if soon else plan


def _gets_no_pod(state: ClusterState, member: str) -> bool:
    """Return whether the member gets no new Pod, because it is being removed, or another process may use its volume.

    A member with its data gets a Pod even without a quorum, since it may complete one. But a volume that any node can
    mount must not have two writers.
    """
    if member in state.observed.restore_pods or member in state.observed.volume_pods:
        return True
    if state.record.bootstrapped and state.observed.node_of_missing_pod(member) and not may_bootstrap(state, member):
        return True
    leaving = state.record.removing
    if leaving is None or leaving.member != member or member in state.observed.pods:
        return False
    match leaving.cause:
        case RemovalCause.SCALE_DOWN:
            return state.membership is not None
        case RemovalCause.DATA_LOST:
            return True
        case RemovalCause.NODE_LOST | RemovalCause.VOLUME_CHANGE:
            return False


def _is_placed_later(state: ClusterState, member: str) -> bool:
    """Return whether a restored cluster's member has no volume yet, and must wait for the Pods of those that have one.

    The scheduler spreads Pods, not volumes. So it could choose a node to which another member is already bound.
    """
    record, observed = state.record, state.observed
    if record.bootstrapped or record.restoring or member not in record.joining or member in observed.pods:
        return False
    placed = {name for name in record.all_members if (it := observed.claims.get(name)) and (it.bound or it.node)}
    return member not in placed and not placed <= observed.pods.keys()


def _running(state: ClusterState, member: str) -> bool:
    pod = state.observed.pods.get(member)
    return pod is not None and pod.running


def _steps(state: ClusterState, member: str) -> Iterator[Step]:
    observed, identity = state.observed, state.identity
    pod, claim = observed.pods.get(member), observed.claims.get(member)
    if why := _make_room_reason(state, member):
        # Its volume is empty, and may be bound to that node. Only the Pod shows that, so the claim is deleted first.
        unused = not state.record.accepts_clients and claim is not None and not claim.meta.deleting
        if pod is not None and claim is not None and unused:
            yield Delete(Kind.CLAIM, claim.meta, why)
        elif pod is not None and not pod.meta.deleting:
            yield Delete(Kind.POD, pod.meta, why)
    elif pod is not None:
        reason = None if member in state.record.held else _released(pod) or _wrong(state, member, pod)
        if reason and not pod.meta.deleting:
            yield Delete(Kind.POD, pod.meta, reason)
        else:
            yield from _reset_start_options(state, pod)
    elif (
        claim is not None and not claim.meta.deleting and member in observed.secrets and _addresses_known(state, member)
    ):
        start = _start(state, member)
        if start is not None:
            spec, leaving = state.spec_of(member), leaving_members(state)
            trust, check = trust_of_secret(observed.secrets[member]), state.start_check
            body = member_pod(identity, spec, member, start=start, start_check=check, leaving=leaving, trust=trust)
            yield Create(
                Kind.POD, member, _gated(body) if member in state.record.held else body, f"creating Pod {member}"
            )


def _gated(body: Json) -> Json:
    """Return a Pod that Kubernetes doesn't schedule, and lists as SchedulingGated."""
    about = {**body["metadata"], "annotations": {**body["metadata"]["annotations"], HELD: TRUE}}
    return {**body, "metadata": about, "spec": {**body["spec"], "schedulingGates": [{"name": HELD}]}}


def _released(pod: Pod) -> str | None:
    return f"{pod.member} may start again" if HELD in pod.meta.annotations and pod.node is None else None


def _addresses_known(state: ClusterState, member: str) -> bool:
    """Return whether the Services that the member needs exist. Before bootstrap, it needs every initial member's."""
    asked = (member,) if state.record.bootstrapped else (*state.record.voters, member)
    return all(name in state.observed.services for name in asked)


def _wrong(state: ClusterState, member: str, pod: Pod) -> str | None:
    """Return why the Pod must be replaced; None if it can stay."""
    if pod.finished and not _is_healthy(state, member):
        return f"the Pod of {member} has terminated"
    cause = None if pod.problem is None else pod.problem.cause
    if cause is Cause.DATA_LOST and may_bootstrap(state, member) and not pod.first_start:
        return f"{member} may start on an empty volume, but its Pod can't"
    if volume_lost_before_use(state, member):
        return f"the volume of {member} is gone, and it had no data yet"
    changed = state.changed_settings(pod)
    if changed and (can_restart_now(state, pod) or not state.record.bootstrapped or _may_restart_all(state)):
        return f"{', '.join(changed)} changed after the Pod of {member} was created"
    return (
        _needs_volume_check(state, pod)
        or _fails_initial_check(state, pod)
        or _fails_to_defragment(state, pod)
        or _claim_going_away(state, pod)
        or _needs_image_pull(state, pod)
        or _peers_unreachable(state, pod)
        or _has_revived_tokens(state, pod)
    )


def _has_revived_tokens(state: ClusterState, pod: Pod) -> str | None:
    """Return why a learner of an adoption restarts: it keeps the simple tokens of replayed logins only in memory."""
    replayed = None if state.record.adoption is None else state.record.adoption.replayed
    is_due = replayed is not None and replayed.pod_uid == pod.meta.uid and pod.member in state.record.joining
    return f"{pod.member} restarts to discard the tokens of earlier logins" if is_due else None


def _may_restart_all(state: ClusterState) -> bool:
    """Return whether all members can restart at the same time with changed settings, because none of them serves.

    Only kubelets know that, and a node that is cut off doesn't report that its etcd has recovered. So all nodes must be
    known to be ready. If the operator can't read nodes, it restarts no member.
    """
    return all_fail(state) and all(node_is_back(state, name) for name in state.record.voters)


def _needs_volume_check(state: ClusterState, pod: Pod) -> str | None:
    """Return why a Pod is replaced by one with a start check; the new one stays, whatever it finds."""
    wanted = state.record.volume_check(pod.member)
    refused = pod.problem is not None and pod.problem.cause is Cause.VOLUME_CHECK_PENDING
    if wanted is None or pod.running or not (wanted.pod_uid == pod.meta.uid or (refused and not pod.has_start_check)):
        return None
    return f"etcd of {pod.member} didn't start: the next Pod checks the volume"


def _make_room_reason(state: ClusterState, member: str) -> str | None:
    """Return why a joining member must make room: it may have the place of a voter, for which it is waiting."""
    record, observed = state.record, state.observed
    if state.membership is not None or member not in record.joining or bootstrap_disabled(state, member):
        return None
    for voter in record.voters:
        pod = observed.pods.get(voter) or observed.restore_pods.get(voter)
        if pod is not None and pod.problem is not None and pod.problem.cause is Cause.UNSCHEDULABLE:
            return f"no node has room for {voter}, which has to start first"
    return None


def _claim_going_away(state: ClusterState, pod: Pod) -> str | None:
    """Return why a joining member's Pod can't be used: Kubernetes deletes its claim when the Pod ends."""
    claim = state.observed.claims.get(pod.member)
    waits = pod.member in state.record.joining and not pod.etcd_has_run
    return f"the claim of {pod.member} is being deleted" if waits and (claim is None or claim.meta.deleting) else None


def _needs_image_pull(state: ClusterState, pod: Pod) -> str | None:
    """Return why a joining member's Pod would delay the cluster: its node must first pull etcd's image."""
    joining = pod.member in state.record.joining
    if not joining or not pod.start_check_running or pod.pulls_image_first or has_image(state, pod.member):
        return None
    return f"the node of {pod.member} may not have etcd's image: its next Pod pulls it first"


def _peers_unreachable(state: ClusterState, pod: Pod) -> str | None:
    """Return why a joining member's Pod can never start: none of the members that it asks serves, but others do."""
    membership = state.membership
    if (
        membership is None
        or not pod.start_check_running
        or not pod.start_check_peers
        or membership.healthy < quorum(membership.size)
    ):
        return None
    urls = {*membership.healthy_urls()}
    return f"{pod.member} only knows unhealthy members" if urls.isdisjoint(pod.start_check_peers) else None


def _start(state: ClusterState, member: str) -> FirstStart | Restart | None:
    """Return how the next Pod of `member` starts; None while that is unknown.

    `new` is used only before the bootstrap of an empty cluster. Afterwards, a Pod may start on an empty directory only
    if etcd reports that the member never started, and waits in its start check. While etcd can't be reached, members
    that have started before do so on their data or not at all: a quorum may need them.
    """
    record = state.record
    if not record.bootstrapped and record.restore is None and member not in record.joining:
        return FirstStart(InitialClusterState.NEW, peers=tuple(name for name in record.voters if name != member))
    membership, pull = state.membership, member not in record.joining or not has_image(state, member)
    if membership is None and member in record.joining and not bootstrap_disabled(state, member):
        early = FirstStart(InitialClusterState.EXISTING, peers=record.voters, pull_image_first=pull)
        return None if record.bootstrapped else early
    if membership is None or not may_bootstrap(state, member):
        return _restart(state, member)
    urls = membership.healthy_urls(without=member)
    if not urls:
        return None
    return FirstStart(InitialClusterState.EXISTING, cluster_id=record.cluster_id, pull_image_first=pull, peer_urls=urls)


def _restart(state: ClusterState, member: str) -> Restart:
    """With `spec.maintenance`, the start check always runs: only it notices a volume from an earlier time."""
    record, turn = state.record, state.record.maintenance.turn
    return Restart(
        check_volume=record.volume_check(member) is not None or state.spec.maintenance is not None,
        defragment=turn is not None and turn.member == member and not turn.started,
        skip_initial_check=member in record.maintenance.hashes.unchecked,
    )


def _fails_initial_check(state: ClusterState, pod: Pod) -> str | None:
    """Return why a Pod is replaced by one in which etcd doesn't compare its data with its peers' data."""
    is_due = pod.fails_initial_check and pod.member in state.record.maintenance.hashes.unchecked
    skips = pod.meta.annotations.get(INITIAL_CHECK) == "false"
    if not is_due or skips or pod.running or claim_terminating(state, pod.member) or node_outage(state, pod.member):
        return None
    return f"{pod.member} starts without etcd's corruption check, and the operator compares the hashes"


def _fails_to_defragment(state: ClusterState, pod: Pod) -> str | None:
    """Return why a Pod is replaced by one that starts on the database as it is."""
    if not pod.defragmentation_failure or claim_terminating(state, pod.member) or node_outage(state, pod.member):
        return None
    return f"{pod.member} starts without a defragmentation: {pod.defragmentation_failure}"


def _reset_start_options(state: ClusterState, pod: Pod) -> Iterator[Step]:
    """Once etcd has served or exited, let it start as usual after a crash."""
    view = state.observed.etcd.views.get(pod.member)
    has_exited = pod.restarts or pod.etcd_just_exited or pod.defragmentation_failure
    if pod.meta.deleting or not ((view is not None and view.healthy) or has_exited):
        return
    keeps = {INITIAL_CHECK} if pod.member in state.record.maintenance.hashes.unchecked else set()
    reset = {key: value for key, value in USUAL.items() if pod.meta.annotations.get(key, value) != value}
    if reset := {key: value for key, value in reset.items() if key not in keeps}:
        yield Patch(
            Kind.POD, pod.meta, {"metadata": {"annotations": reset}}, f"{pod.member} starts as usual from now on"
        )
