"""Defragments members by restarting them, one at a time, and repairs NOSPACE (docs/adr/0017-maintenance.md).

These rules only choose the next member. rollout.py restarts that member like any other, and its next Pod defragments
before etcd starts.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from etcd_operator.api.backup import BackupPhase
from etcd_operator.api.conditions import Action
from etcd_operator.etcd.client import NO_SPACE
from etcd_operator.observation import Unknown
from etcd_operator.plan.facts import defragmentation
from etcd_operator.plan.facts.hashes import awaits_comparison
from etcd_operator.plan.facts.loss import claim_terminating
from etcd_operator.plan.facts.maintenance_limit import queue_reason
from etcd_operator.plan.facts.rollout import next_restart
from etcd_operator.plan.facts.window import is_open, now
from etcd_operator.plan.holds import Operation, blocking_emergency
from etcd_operator.plan.model import Compact, DisarmAlarms, Plan, save
from etcd_operator.plan.state import act, wait, wait_in_queue
from etcd_operator.record.maintenance import Round, RoundCause, Turn
from etcd_operator.resources.quantity import rounded

if TYPE_CHECKING:
    from etcd_operator.plan.state import ClusterState, Membership

_ACTION = Action.DEFRAGMENT

_WHY = {
    RoundCause.FRAGMENTED: "much of the database is free space",
    RoundCause.REQUESTED: "a user requested it",
    RoundCause.NO_SPACE: "the database has reached its quota",
}


def advance_round(state: ClusterState) -> Plan | None:
    """Record the beginning of a round, each member's turn, and the end."""
    membership, running = state.membership, state.record.maintenance.running
    if running is not None and running.turn is not None:
        return _during_turn(state, running, running.turn)
    if membership is None or not state.record.accepts_clients:
        return None
    return _begin(state, membership) if running is None else _next_turn(state, membership, running)


def _begin(state: ClusterState, membership: Membership) -> Plan | None:
    need = defragmentation.need(state, membership)
    if (
        need is None
        or _hindrance(state, membership, need.cause)
        or defragmentation.obstacle(state, membership, need.members)
    ):
        return None
    before = state.record.maintenance
    begun = replace(before, round=Round(need.cause, now(state), need.members))
    if need.cause is RoundCause.NO_SPACE:
        begun = replace(begun, repairs=(*defragmentation.recent_repairs(state), now(state)))
    if need.cause is RoundCause.REQUESTED:
        begun = replace(begun, request=defragmentation.request(state))
    why = f"defragmenting {', '.join(need.members)}: {_WHY[need.cause]}"
    return save(_ACTION, why, replace(state.record, maintenance=begun))


def _next_turn(state: ClusterState, membership: Membership, running: Round) -> Plan | None:
    """Choose the next member, the leader last. A member without free space doesn't restart."""
    found = defragmentation.databases(state, membership)

    def is_wanted(name: str) -> bool:
        if name not in found:
            return name in state.record.voters and (running.cause is not RoundCause.FRAGMENTED or is_open(state))
        is_due = running.cause is not RoundCause.FRAGMENTED or defragmentation.is_due(state, found[name])
        return is_due and found[name].size - found[name].in_use >= defragmentation.MEBIBYTE

    pending = tuple(filter(is_wanted, running.pending))
    is_full = NO_SPACE in state.observed.etcd.alarms and state.spec.maintenance is not None
    # The repair compacts first, so it doesn't continue another round.
    if not pending or is_full is not (running.cause is RoundCause.NO_SPACE):
        return _finish(state, running)
    if _hindrance(state, membership, running.cause) or defragmentation.obstacle(state, membership, pending):
        return None
    member = min(pending, key=lambda name: (name == membership.leader, name))
    turn = Turn(member, state.observed.pods[member].meta.uid, found[member].size, now(state))
    return _saving(state, replace(running, pending=pending, turn=turn), f"{member} is defragmented next")


def _during_turn(state: ClusterState, running: Round, turn: Turn) -> Plan | None:
    pod = state.observed.pods.get(turn.member)
    if turn.member not in state.record.voters:
        return _saving(state, replace(running, turn=None), f"{turn.member} was removed")
    if pod is None or pod.meta.deleting:
        return None
    if pod.meta.uid == turn.pod_uid:
        why = _why_not_now(state, running, turn)
        return (
            _saving(state, replace(running, turn=None), f"{turn.member} isn't defragmented yet: {why}") if why else None
        )
    if pod.defragmentation_failure:
        return _finish(state, replace(running, failure=f"{turn.member}: {pod.defragmentation_failure}"))
    if not turn.started:
        return _saving(state, replace(running, turn=replace(turn, started=True)), f"{turn.member} is defragmenting")
    return _after_turn(state, running, turn)


def _after_turn(state: ClusterState, running: Round, turn: Turn) -> Plan | None:
    membership = state.membership
    if membership is None or turn.member not in membership.serving:
        return None
    freed = turn.size - membership.statuses[turn.member].db_size
    if freed <= 0:
        failure = (
            f"{turn.member} has restarted, but its database file is no smaller. To find out why, run kubectl logs "
            f"{turn.member} --all-containers"
        )
        return _finish(state, replace(running, failure=failure))
    pending = tuple(name for name in running.pending if name != turn.member)
    done = replace(running, pending=pending, turn=None, freed=running.freed + freed)
    return _saving(state, done, f"{turn.member} has freed {rounded(freed)}")


def _why_not_now(state: ClusterState, running: Round, turn: Turn) -> str | None:
    """Return what has happened since the member was chosen. It gets its clients back meanwhile."""
    membership, idle = state.membership, replace(state.record.maintenance, round=replace(running, turn=None))
    if membership is None:
        return "there is no quorum"
    without_turn = state.with_record(replace(state.record, maintenance=idle))
    return _hindrance(without_turn, membership, running.cause) or defragmentation.obstacle(
        state, membership, (turn.member,)
    )


def _hindrance(state: ClusterState, membership: Membership, cause: RoundCause) -> str | None:
    """Return what a restart for a defragmentation must wait for. A full database waits only for its safety."""
    if emergency := blocking_emergency(state, Operation.RESTART):
        return emergency.value
    record, backups, pods = state.record, state.observed.backups, state.observed.pods
    ready = {name for name in membership.serving & membership.remaining & pods.keys() if membership.caught_up(name)}
    changes = record.removing or membership.learners or membership.unmanaged
    saves = isinstance(backups, Unknown) or any(each.phase is BackupPhase.SAVING for each in backups)
    found: dict[str, object] = {
        "a member isn't healthy": {*record.voters} - ready,
        "the members are changing": changes,
        "a claim is being deleted": any(claim_terminating(state, name) for name in record.voters),
        "members are restarting with other settings": next_restart(state, membership),
        "the members' hashes are compared first": awaits_comparison(state, membership),
    }
    if cause is not RoundCause.NO_SPACE:
        restores = () if isinstance(state.observed.restores, Unknown) else state.observed.restores
        done = {each.restore_uid for each in record.former_clusters}
        found |= {
            "the cluster is being resized": record.joining or len(record.voters) != state.spec.replicas,
            "a restore is being prepared": any(each.meta.uid not in done for each in restores),
            "a backup may be running": saves,
        }
        if queued := queue_reason(state):
            found[queued] = not any(
                map(defragmentation.is_urgent, defragmentation.databases(state, membership).values())
            )
    return next((why for why, holds in found.items() if holds), None)


def _finish(state: ClusterState, running: Round) -> Plan:
    done = replace(running, pending=(), turn=None, finished_at=now(state))
    result = f"has freed {rounded(done.freed)}" if done.freed else "has finished: no member needed it"
    return _saving(state, done, done.failure or f"the defragmentation {result}")


def _saving(state: ClusterState, changed: Round, why: str) -> Plan:
    return save(_ACTION, why, replace(state.record, maintenance=replace(state.record.maintenance, round=changed)))


def repair_no_space(state: ClusterState) -> Plan | None:
    """Compact a full database, and clear the alarm once every member has room. No key is deleted."""
    membership = state.membership
    if membership is None or membership.leader is None or state.record.maintenance.turn is not None:
        return None
    match defragmentation.no_space_repair(state, membership):
        case defragmentation.Repair.COMPACT:
            step = Compact(
                tuple(sorted(membership.serving)),
                defragmentation.newest_revision(membership),
                "compacting all old revisions: the database has reached its quota",
            )
            return act(state, Action.COMPACT, step)
        case defragmentation.Repair.DISARM:
            why = "clearing the alarm NOSPACE: every member has room again"
            return act(state, Action.DISARM_ALARMS, DisarmAlarms(membership.leader, why, only=NO_SPACE))
        case _:
            return None


def await_round(state: ClusterState) -> Plan | None:
    """Report what a round waits for. If a member has a problem, that is reported instead, unless a user is waiting."""
    membership, running = state.membership, state.record.maintenance.running
    if not defragmentation.request(state) and any(pod.problem is not None for pod in state.observed.pods.values()):
        return None
    if running is not None and running.turn is not None:
        return wait(state, _ACTION, f"waiting for {running.turn.member} to defragment and start", soon=True)
    wanted = running or (membership and defragmentation.need(state, membership))
    if not membership or not wanted or not (why := _hindrance(state, membership, wanted.cause)):
        return None
    message = f"the defragmentation is waiting: {why}"
    if why == queue_reason(state):
        members = wanted.pending if isinstance(wanted, Round) else wanted.members
        return None if defragmentation.obstacle(state, membership, members) else wait_in_queue(state, message)
    is_reported = running is not None or wanted.cause is not RoundCause.FRAGMENTED
    return wait(state, Action.WAIT_FOR_MAINTENANCE, message) if is_reported else None
