"""Scenarios in which volumes are put back from earlier copies."""

import json
from dataclasses import replace

import yaml

from etcd_operator.api.conditions import BlockReason
from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.ownership import ACCEPT_ROLLBACK, SERVING
from tests.simulation import admission, events, in_place, membership, outcomes, rollouts, triggers
from tests.simulation import restore_requests as requests
from tests.simulation.invariants import require
from tests.simulation.lineage import owed, writes_in
from tests.simulation.scenario import NAME, NAMESPACE, Event, Scenario, spec
from tests.simulation.triggers import at_once, settled


def _claims(world):
    return {claim["metadata"]["name"]: claim["metadata"]["uid"] for claim in world.server.list(Kind.CLAIM)}


def copy_volumes(*, when):
    """Someone copies all volumes."""

    def do(world):
        world.copies = dict(world.etcd.stored)

    return Event("all volumes are copied", when, do)


def _copied(world):
    """Return the voters that have a copy, with the UIDs of their claims."""
    claims = _claims(world)
    return {name: claims[name] for name in world.members if claims.get(name) in world.copies}


def has_seen_more(world):
    """Return whether there are three copies, and the operator has seen two more writes than they have."""
    seen = max((entry[0] for entry in json.loads(world.lease).values()), default=0)
    return len(_copied(world)) >= 3 and seen >= 2 + max(data.log.revision for data in world.copies.values())


def put_back(count, *, when=has_seen_more, in_place=False, first=True):
    """All members stop, and the volumes of `count` are put back. With `first`, the others stay down.

    Their Pods are deleted, unless the members restart `in_place`, where they still get traffic.
    """

    def do(world):
        chosen, before = dict(list(_copied(world).items())[:count]), owed(world)
        for pod in world.server.list(Kind.POD):
            name = pod["metadata"]["name"]
            world.nodes.restart_sandbox(pod)
            if not in_place:
                world.server.delete(Kind.POD, NAMESPACE, name, grace_seconds=0)
            if first and name not in chosen:
                world.nodes.stalled |= {name}
        world.etcd.stored |= {uid: world.copies[uid] for uid in chosen.values()}
        if first:
            kept = frozenset.intersection(*(writes_in(world.copies[uid]) for uid in chosen.values()))
            world.lineage = replace(world.lineage, put_back=frozenset(chosen), undone=before - kept)

    return Event(f"the volumes of {count} members are put back", when, do)


def accept(value=None):
    """A user sets the annotation, by default as the status says."""

    def do(world):
        said = world.status["plan"]["blocked"][0]["message"].rpartition("=")[2]
        world.server.patch(
            Kind.CLUSTER, NAMESPACE, NAME, {"metadata": {"annotations": {ACCEPT_ROLLBACK: value or said}}}
        )

    return Event("the rollback is accepted", settled, do)


def printed(world):
    """Return the source of the EtcdRestore in the status."""
    return {"volumes": yaml.safe_load(world.status["recovery"]["fromVolumes"])["spec"]["volumes"]}


def is_contained(world):
    """Require that the status reports the rollback, no client can write, and the other volumes have all writes."""
    outcomes.blocked(BlockReason.DATA_ROLLED_BACK)(world)
    said = {each["type"]: each["status"] for each in world.status["conditions"]}
    require(world, (said["DataRolledBack"], said["Available"]) == ("True", "False"), f"the conditions are {said}")
    require(world, not world.calls, f"I13: still writes: {[str(call) for call in world.calls]}")
    reached = [pod for pod in world.server.list(Kind.POD) if SERVING in pod["metadata"]["labels"]]
    require(world, not reached and not world.write(b"the end", b""), "clients reach the old data")
    claims = _claims(world)
    for name in set(world.members) - world.lineage.put_back:
        require(world, name in world.status["recovery"]["plan"], f"the status doesn't name {name}")
        require(
            world, bool(world.lineage.undone & writes_in(world.etcd.stored[claims[name]])), f"{name} is overwritten"
        )


def has_all_writes(world):
    """Require that a restore has brought the lost writes back."""
    in_place.restored(3)(world)
    (leader,) = world.etcd.leaders
    require(world, world.lineage.undone <= writes_in(leader.data), "the restore lacks the writes")


def _keeps_all_volumes(world):
    """Require health. A member that came back after the quorum may have had the writes, so it is replaced."""
    late = [name for name in world.history.named if name not in world.members]
    require(world, len(late) <= 1, f"{late} were replaced, although a quorum was behind")
    outcomes.healthy(3, kept=len(late))(world)


def _scenario(name, end, *script, size=3):
    copied = copy_volumes(when=triggers.connected_long_enough)
    return Scenario(name, end, spec({"replicas": size}), (copied, *script), disturbed_after=2 + (len(script) > 2))


_OTHERS_START = events.resume_pods(when=settled)
_TWO = (put_back(2), _OTHERS_START)

ALL = (
    _scenario("2 of 3 volumes are put back", is_contained, *_TWO),
    _scenario("2 of 3 volumes are put back under their Pods", is_contained, put_back(2, in_place=True), _OTHERS_START),
    _scenario("3 of 3 volumes are put back", is_contained, put_back(3)),
    _scenario("3 of 5 volumes are put back", is_contained, put_back(3), _OTHERS_START, size=5),
    _scenario("1 of 3 volumes is put back", outcomes.replaced(0), put_back(1, first=False)),
    _scenario(
        "2 of 3 volumes are put back while the operator is down",
        is_contained,
        events.operator_stops(when=has_seen_more),
        put_back(2),
        events.operator_starts(when=settled),
        _OTHERS_START,
    ),
    _scenario(
        "2 of 3 volumes are put back while the status can't be saved",
        is_contained,
        admission.policy_rejects_status_for_a_minute(when=has_seen_more),
        *_TWO,
    ),
    _scenario("a rollback is accepted", outcomes.healthy(3, kept=1), *_TWO, accept()),
    _scenario("a rollback of all volumes is accepted", _keeps_all_volumes, put_back(3), accept()),
    _scenario("another rollback was accepted", is_contained, *_TWO, accept("2026-01-01T00:00:00Z")),
    _scenario("a rollback is restored as printed", has_all_writes, *_TWO, requests.apply(printed, when=settled)),
    _scenario(
        "a rollback is restored from any volume", has_all_writes, *_TWO, requests.apply(requests.volumes, when=settled)
    ),
    _scenario(
        "a rollback is hibernated and woken",
        is_contained,
        *_TWO,
        membership.resized(0, when=settled),
        membership.resized(3, when=settled),
    ),
)


def _is_contained_if_lost(world):
    """Require the same as `is_contained`, unless nothing was put back, or the old volumes have no quorum."""
    if not world.lineage.undone:
        outcomes.best_possible(world)
    elif world.etcd.leaders:
        outcomes.blocked(BlockReason.DATA_ROLLED_BACK)(world)
    require(world, not world.lineage.undone or not world.write(b"the end", b""), "clients reach the old data")


def _during(name, event, *, size=3):
    script = (copy_volumes(when=triggers.connected_long_enough), replace(event, when=has_seen_more))
    accidents = tuple(put_back(size // 2 + 1, in_place=stay) for stay in (False, True))
    return Scenario(
        f"{name}, with copies of the volumes", _is_contained_if_lost, spec({"replicas": size}), script
    ), accidents


AT_EVERY_MOMENT = (
    _during("scaling up", membership.resized(5, when=at_once)),
    _during("scaling down", membership.resized(3, when=at_once), size=5),
    _during("a rolling restart", rollouts.snapshots(5000, when=at_once)),
    _during("a minor upgrade", rollouts.version("3.7.5", when=at_once)),
)
