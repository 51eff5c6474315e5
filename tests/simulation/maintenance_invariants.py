"""Rules of maintenance (docs/adr/0017-maintenance.md).

| rule | what must be true |
| --- | --- |
| M1 | a member is removed for its hash only if its data is damaged, and its claim is never deleted |
| M2 | CORRUPT is disarmed only when no member has damaged data, and NOSPACE only when each has room |
| M3 | no member joins while the operator knows that the members differ |
| M4 | nothing is compacted without NOSPACE, or against the spec |
| M5 | a member restarts for a defragmentation only while all voters are healthy, and none is a learner or leaves |
"""

from etcd_operator.record import read_record
from etcd_operator.resources.kinds import Kind
from tests.simulation.actual_state import actual_state
from tests.simulation.changes import Add, Change, Compact, Disarm, Remove
from tests.simulation.invariants import require, succeeds
from tests.simulation.kube_client import Verb
from tests.simulation.scenario import NAMESPACE


def check_call(world, call):
    """Check a call of the operator just before it is carried out. With outdated reads, only what destroys data."""
    if not world.etcd.databases:
        return
    if isinstance(call, Change):
        _check_change(world, call)
    elif call.verb is Verb.DELETE and succeeds(world, call):
        _check_deletion(world, call)


def _flaw(world, member):
    claim = world.server.find(Kind.CLAIM, NAMESPACE, member)
    uid = claim and claim["metadata"]["uid"]
    database = world.etcd.databases.get(uid) if uid in world.etcd.volumes else None
    return database.flaw if database else ""


def _check_change(world, change):
    known, hashes, is_current = actual_state(world), world.record.maintenance.hashes, not world.stale_kinds
    match change.what:
        case Remove(member_id) if (name := known.name_of(member_id)) in hashes.damaged:
            claim = world.server.find(Kind.CLAIM, NAMESPACE, name)
            is_wrong = bool(_flaw(world, name)) or claim is None or claim["metadata"]["uid"] not in world.etcd.volumes
            require(world, is_wrong, f"M1: removes a member with the right data: {change}")
        case Disarm("CORRUPT"):
            require(world, not any(_flaw(world, name) for name in known.voters), f"M2: too early: {change}")
        case Disarm("NOSPACE") if is_current:
            full = [one.member for one in world.etcd.processes.values() if world.etcd.database(one).size > one.quota]
            require(world, not full, f"M2: {full} are still full: {change}")
        case Add() if is_current:
            require(world, not hashes.groups, f"M3: the members differ: {change}")
        case Compact() if is_current:
            allowed = world.cluster["spec"]["maintenance"]["compactOnNoSpace"] and "NOSPACE" in world.etcd.alarms
            require(world, allowed, f"M4: {change}")


def _check_deletion(world, call):
    record, known = world.record, actual_state(world)
    if call.kind is Kind.CLAIM:
        found = (read_record(status).maintenance.hashes.damaged for status in world.statuses)
        is_known = any(call.name in damaged for damaged in found) and _flaw(world, call.name)
        require(world, not is_known, f"M1: deletes the claim of a damaged member: {call}")
    turn = None if record.is_fenced or not world.replicas else record.maintenance.turn  # all members stop then
    if call.kind is Kind.POD and turn is not None and call.name == turn.member and call.name in known.healthy:
        calm = known.healthy >= set(record.voters) and not (known.learners or record.removing)
        require(world, calm or bool(world.stale_kinds), f"M5: {call}")
