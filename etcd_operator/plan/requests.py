"""Reports the requests that have to wait for the end of an emergency or of hibernation. It changes no step."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from etcd_operator.api.cluster import TLSStage
from etcd_operator.api.conditions import Action, BlockReason
from etcd_operator.plan.facts import defragmentation
from etcd_operator.plan.facts.adoption import as_guest, is_cancelled
from etcd_operator.plan.facts.replacement import requested_member
from etcd_operator.plan.facts.tls import CHANGE_MODES, held_by, next_tls_stages
from etcd_operator.plan.facts.volumes import volume_replacement_reason
from etcd_operator.plan.holds import Operation, blocking_emergency, emergencies
from etcd_operator.plan.model import Blocker, Plan
from etcd_operator.plan.rules.ca import requested_rotations
from etcd_operator.record.adoption import Tokens

if TYPE_CHECKING:
    from collections.abc import Iterator

    from etcd_operator.plan.state import ClusterState


_STOPPED = frozenset({Action.HIBERNATE, Action.HIBERNATED, Action.SEALED})


def with_waiting_requests(state: ClusterState, plan: Plan) -> Plan:
    """Return `plan` with a blocker for each request that an emergency holds up."""
    cluster = state.observed.cluster
    if cluster.spec.paused or cluster.meta.deleting:
        return plan
    if cluster.is_stopped:
        asked = ", ".join(_after_hibernation(state)) if plan.action in _STOPPED else ""
        return (
            replace(plan, message=f"{plan.message}. Waiting until the members start again: {asked}") if asked else plan
        )
    if next(emergencies(state), None) is None or is_cancelled(state):
        return plan
    waiting = tuple(
        Blocker(what, BlockReason.ON_HOLD, emergency.value)
        for what, needed in (*_of_cas(state), *(() if state.record.is_fenced else _of_members(state)))
        if (emergency := blocking_emergency(state, *needed))
    )
    if next_tls_stages(state) and (reason := held_by(state)):
        waiting += (Blocker(CHANGE_MODES, BlockReason.ON_HOLD, reason.value),)
    if waiting and plan.action is Action.STABLE:
        plan = replace(plan, action=Action.BLOCKED, message=waiting[0].message)
    return replace(plan, blocked=(*plan.blocked, *waiting))


def _after_hibernation(state: ClusterState) -> Iterator[str]:
    """Yield the requests that need running members. They aren't blockers, because the user wants the hibernation."""
    record, spec = state.record, state.observed.cluster.spec
    if requested_rotations(state) or any(ca.rotation for ca in state.cas.intact.values()):
        yield "the CA rotation"
    if replace(spec.tls_stage, since=None) != TLSStage.of(spec.requested.tls):
        yield "the change of the TLS modes"
    if record.target_version not in {None, spec.version}:
        yield f"the change to version {spec.version}"
    if member := requested_member(state):
        yield f"the replacement of {member}"
    if record.maintenance.running is not None or defragmentation.request(state):
        yield "the defragmentation"


def _of_cas(state: ClusterState) -> Iterator[tuple[str, tuple[Operation, ...]]]:
    """Yield the rotations with what they need. Members restart in each rotation."""
    needed = (Operation.ROTATE, Operation.RESTART)
    if requested := requested_rotations(state):
        is_second = any(state.cas.intact[name].rotation for name in requested)
        yield "start the requested CA rotation", (*needed, *((Operation.ROTATE_AGAIN,) if is_second else ()))
    if any(ca.rotation for ca in state.cas.intact.values()):
        yield "continue the CA rotation", needed


def _of_members(state: ClusterState) -> Iterator[tuple[str, tuple[Operation, ...]]]:
    """Yield the changes of the members with what they need. A restore applies the spec to its own members."""
    record, spec, pods = state.record, state.observed.cluster.spec, state.observed.pods
    if len(record.voters) != spec.replicas:
        yield f"change from {len(record.voters)} to {spec.replicas} members", (Operation.CHANGE_MEMBERS,)
    if any(volume_replacement_reason(state, name) for name in record.voters):
        yield "replace the volumes", (Operation.CHANGE_MEMBERS, Operation.RESTART)
    if member := requested_member(state):
        yield f"replace {member}", (Operation.CHANGE_MEMBERS, Operation.RESTART)
    if record.target_version != spec.version or any(
        state.changed_settings(pods[name]) for name in record.voters if name in pods
    ):
        yield "restart the members with the changed settings", (Operation.RESTART,)
    if record.maintenance.running is not None or defragmentation.request(state):
        yield "defragment", (Operation.RESTART,)
    if (adoption := as_guest(state)) and spec.auth and spec.auth.enabled == (adoption.tokens is Tokens.UNUSED):
        yield f"{'enable' if spec.auth.enabled else 'disable'} authentication", (Operation.MAINTAIN,)
