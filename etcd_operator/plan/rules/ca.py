"""Renews and rotates CAs. It changes only their Secrets: other rules issue certificates and restart members.

A rotation continues only when no other step writes a Secret or changes a member, so all Secrets have what the current
stage asks for. A renewal waits for nothing.
"""

from __future__ import annotations

from datetime import timedelta
from typing import TYPE_CHECKING

from etcd_operator import pki
from etcd_operator.api.certificates import ROTATE_CA
from etcd_operator.api.certificates import RotationStage as Stage
from etcd_operator.api.conditions import Action
from etcd_operator.observation.certificates import KeySet
from etcd_operator.plan.facts.ca import may_rotate, unusable_cas
from etcd_operator.plan.facts.ca_rotation import (
    lagging_members,
    members_are_settled,
    missing_proofs,
    outdated_client_secrets,
)
from etcd_operator.plan.facts.maintenance_limit import queue_reason
from etcd_operator.plan.facts.own_secrets import own_secrets
from etcd_operator.plan.holds import Operation, blocking_emergency
from etcd_operator.plan.model import ChangeCA, Create, Delete, Patch, Plan
from etcd_operator.plan.state import REQUEUE_SOON, wait, wait_in_queue
from etcd_operator.resources.ca import awaits_confirmation, ca_names
from etcd_operator.resources.ca_change import Copy, Move, Renew, Start, with_copies
from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.trust import SECRET_GENERATIONS

if TYPE_CHECKING:
    from collections.abc import Iterator

    from etcd_operator.observation.certificates import Authority
    from etcd_operator.plan.model import Step
    from etcd_operator.plan.state import ClusterState
    from etcd_operator.resources.ca_change import Change

URGENT_BEFORE = timedelta(days=7)
"""A rotation doesn't wait for other clusters if a certificate of a CA's Secret expires within this time."""


def concerns_certificates(step: Step) -> bool:
    """Return whether a rotation must wait for this step. Others may be rejected indefinitely, while a CA expires."""
    unrelated = {Kind.SERVICE, Kind.BUDGET, Kind.BACKUP, Kind.CLAIM}
    return not (isinstance(step, Create | Patch | Delete) and step.kind in unrelated)


def renew_cas(state: ClusterState) -> Plan | None:
    """Renew a generated CA, or copy a user's renewed certificate; None if nothing is due."""
    steps = tuple(step for name, ca in state.cas.intact.items() if (step := _renewal(state, name, ca)))
    return _plan(state, steps) if steps else None


def change_cas(state: ClusterState) -> Plan | None:
    """Renew a CA, start a rotation, or take one to its next stage; None if there is nothing to do or to wait for."""
    steps = tuple(step for name, ca in state.cas.intact.items() if (step := _without_proof(state, name, ca)))
    if any(isinstance(step.change, Start) for step in steps) and (queued := _queued(state)):
        return renew_cas(state) or queued
    return _plan(state, steps) if steps else _next_stage(state)


def _queued(state: ClusterState) -> Plan | None:
    """Return the plan that waits for other clusters before a rotation starts or enters its next stage, if it must."""
    if (why := queue_reason(state)) is None:
        return None
    is_urgent = any(ca.expires_before(state.observed.at + URGENT_BEFORE) for ca in state.cas.intact.values())
    return None if is_urgent else wait_in_queue(state, f"the rotation is waiting: {why}")


def requested_rotations(state: ClusterState) -> list[str]:
    """Return the Secrets of the CAs for which a user has requested a rotation that hasn't started."""
    return [name for name, ca in state.cas.intact.items() if _start(state, name, ca)]


def _plan(state: ClusterState, steps: tuple[ChangeCA | Patch, ...]) -> Plan:
    return Plan(Action.UPDATE_CAS, "; ".join(step.why for step in steps), state.record, steps, requeue_after=0)


def _step(state: ClusterState, name: str, change: Change, why: str) -> ChangeCA:
    return ChangeCA(state.observed.secrets[name].meta, change, f"Secret {name}: {why}")


def _renewal(state: ClusterState, name: str, ca: Authority) -> ChangeCA | None:
    own = own_secrets(state)
    copy = Copy(own.own_ca, own.own_server)
    if name == state.identity.client_ca_secret and with_copies(ca, copy) != ca:
        return _step(state, name, copy, "copying a renewed certificate")
    if not ca.keys.ca.source and pki.renew_at(ca.keys.ca.certificate) <= state.observed.at < ca.keys.ca.expires_at:
        return _step(state, name, Renew(), "renewing the CA with the same key")
    return None


def _without_proof(state: ClusterState, name: str, ca: Authority) -> ChangeCA | None:
    """Return a change that takes nothing away that still works. A rotation makes a renewal needless."""
    now, renewal = state.observed.at, _renewal(state, name, ca)
    if renewal is not None and isinstance(renewal.change, Copy):
        return renewal
    has_expired = ca.old_expires_at is not None and ca.old_expires_at <= now
    if has_expired and ca.stage is not None and ca.stage.number < Stage.SWITCHING.number:
        return _step(state, name, Move(Stage.SWITCHING), "the old certificate has expired, so the new one replaces it")
    if (start := _start(state, name, ca)) and _may_start(state, ca) and _is_free(state, ca, start):
        return _step(state, name, start, "starting a rotation")
    return renewal


def _may_start(state: ClusterState, ca: Authority) -> bool:
    """Return whether no restore runs, and no CA is gone or damaged. An expired one can only be replaced this way."""
    needed = Operation.REPLACE_CA if ca.keys.expires_at <= state.observed.at else Operation.ROTATE
    is_allowed = state.record.accepts_clients and not blocking_emergency(state, needed)
    return is_allowed and unusable_cas(state).keys() <= state.cas.intact.keys()


def _is_free(state: ClusterState, ca: Authority, start: Start) -> bool:
    """Return whether no rotation is under way, or `start` takes only expired keys away from one that can't end."""
    now = state.observed.at
    return ca.rotation is None or ca.keys.ca.expires_at <= now or (ca.keys.expires_at <= now and start.ca == ca.keys.ca)


def _start(state: ClusterState, name: str, ca: Authority) -> Start | None:
    """Return the rotation that the spec, the user's Secrets or the annotation ask for; None if they ask for none."""
    if not may_rotate(state, name):
        return None
    request = state.observed.cluster.meta.annotations.get(ROTATE_CA) or ca.request
    if name != state.identity.client_ca_secret:
        return Start(None, None, request) if request != ca.request else None
    settings, own = state.spec.certificates, own_secrets(state)
    server = (own.own_server or ca.keys.server) if settings.server_secret_name else None
    if not settings.client_ca_secret_name and (ca.keys.ca.source or request != ca.request):
        return Start(None, server, request)
    wanted = KeySet(own.own_ca or ca.keys.ca, server)
    is_same = (wanted.ca_id, wanted.server_id) == (ca.keys.ca_id, ca.keys.server_id)
    return None if is_same else Start(wanted.ca, server, ca.request)


def _next_stage(state: ClusterState) -> Plan | None:
    """End the stage once it is proven. If a member is down, other rules report that."""
    lacks_one = {*ca_names(state.observed).values()} - state.cas.intact.keys()  # it may only await its takeover
    if not any(ca.rotation for ca in state.cas.intact.values()) or unusable_cas(state) or lacks_one:
        return None
    if not members_are_settled(state) or awaits_confirmation(state.observed, state.cas):
        return None
    if refreshes := tuple(_refreshes(state)):
        return _plan(state, refreshes)
    missing = [*(f"Secret {name} to be updated" for name in outdated_client_secrets(state)), *missing_proofs(state)]
    expired = (name for name, ca in state.cas.intact.items() if ca.keys.expires_at <= state.observed.at)
    missing += [f"a replacement for the expired certificate in Secret {name}" for name in expired]
    if missing:
        message = f"the rotation is waiting for {'; for '.join(missing)}"
        return Plan(Action.UPDATE_CAS, message, state.record, requeue_after=2 * REQUEUE_SOON)
    backups = state.observed.certificates.backups
    if backups is None or backups:
        names = "EtcdBackups to be readable" if backups is None else f"EtcdBackup {', '.join(backups)} to finish"
        return wait(state, Action.WAIT_FOR_BACKUP, f"the rotation is waiting for {names}")
    return _queued(state) or _plan(state, tuple(_moves(state)))


def _refreshes(state: ClusterState) -> Iterator[Patch]:
    """Make kubelets refresh mounted Secrets now. Without a change of the Pod, that takes a minute or more."""
    value = ",".join(str(ca.generation) for ca in state.cas.intact.values())
    for member in lagging_members(state):
        pod = state.observed.pods[member]
        if pod.meta.annotations.get(SECRET_GENERATIONS) != value:
            patch = {"metadata": {"annotations": {SECRET_GENERATIONS: value}}}
            yield Patch(Kind.POD, pod.meta, patch, f"refreshing the certificates of {member}")


def _moves(state: ClusterState) -> Iterator[ChangeCA]:
    """Move the CAs that are furthest behind, so that they reach the last stage together, and members restart once."""
    stages = {name: ca.stage.number for name, ca in state.cas.intact.items() if ca.stage is not None}
    lowest = min(stages.values())
    following = next((stage for stage in Stage if stage.number > lowest), None)
    why = "the rotation is complete" if following is None else f"the rotation enters the stage {following}"
    yield from (_step(state, name, Move(following), why) for name, number in stages.items() if number == lowest)
