"""Conditions for the events of a scenario: an event happens as soon as its condition is true."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.ownership import SERVING
from etcd_operator.resources.pod import START_CHECK_CONTAINER
from tests.simulation.actual_state import actual_state
from tests.simulation.reconfiguration import HEALTH_INTERVAL
from tests.simulation.world import WRITES_PER_PHASE

if TYPE_CHECKING:
    from collections.abc import Callable
    from datetime import timedelta

    from tests.simulation.world import World


def at_once(_: World) -> bool:
    """Return True: the event happens immediately."""
    return True


def named(world: World) -> bool:
    """Return whether the first members are recorded. If the operator is interrupted now, nothing else exists yet."""
    return bool(world.members)


def claims_made(world: World) -> bool:
    """Return whether every recorded member has a claim."""
    claims = {body["metadata"]["name"] for body in world.server.list(Kind.CLAIM)}
    return bool(world.members) and claims >= set(world.record.all_members)


def pods_made(world: World) -> bool:
    """Return whether every recorded member has a Pod."""
    pods = {body["metadata"]["name"] for body in world.server.list(Kind.POD)}
    return bool(world.members) and pods >= set(world.record.all_members)


def pod_recreated(number: int) -> Callable[[World], bool]:
    """Return a condition: the member's second Pod exists."""
    return lambda world: (
        f"pod-{world.record.all_members[number]}-2" in {body["metadata"]["uid"] for body in world.server.list(Kind.POD)}
    )


def running(count: int) -> Callable[[World], bool]:
    """Return a condition: at least `count` etcd processes run."""
    return lambda world: len(world.etcd.processes) >= count


def bootstrapped(world: World) -> bool:
    """Return whether the cluster ID is recorded."""
    return world.bootstrapped


def receives_traffic(count: int) -> Callable[[World], bool]:
    """Return a condition: at least `count` members receive client traffic, and the application has written its keys."""
    return lambda world: (
        sum(1 for pod in world.server.list(Kind.POD) if SERVING in pod["metadata"]["labels"]) >= count
        and len(world.history.acknowledged) >= WRITES_PER_PHASE * (world.phase + 1)
    )


def settled(world: World) -> bool:
    """Return whether nothing changes any more."""
    return world.unchanged_ticks > 1


def connected_long_enough(world: World) -> bool:
    """Return whether three members have been connected for as long as etcd requires before it changes its members."""
    since = world.etcd.links.values()
    return receives_traffic(3)(world) and all(
        (world.server.now - moment).total_seconds() > HEALTH_INTERVAL for moment in since
    )


def has_learner(world: World) -> bool:
    """Return whether etcd's member list has a learner."""
    return any(member.is_learner for leader in world.etcd.leaders for member in leader.data.log.members)


def unrecorded(world: World) -> bool:
    """Return whether a member was promoted, but is not recorded as a voter yet."""
    return world.bootstrapped and not actual_state(world).voters <= set(world.members)


def removing(world: World) -> bool:
    """Return whether a member is recorded for removal."""
    return world.record.removing is not None


def ready_to_join(world: World) -> bool:
    """Return whether a joining member is ready to join: its start check runs."""
    return any(box.stage == START_CHECK_CONTAINER and box.running for box in world.nodes.sandboxes.values())


def replaced(world: World) -> bool:
    """Return whether the operator has replaced a member, and nothing changes any more."""
    return bool(world.history.removed_by_operator) and not world.record.joining and settled(world)


def changing(world: World) -> bool:
    """Return whether all events of the scenario have happened, and the cluster still changes."""
    return world.phase == len(world.scenario.script) and not settled(world)


def changing_with_leader(world: World) -> bool:
    """Return the same as `changing`, but only while there is a leader."""
    return changing(world) and bool(world.etcd.leaders)


def changing_with_members(count: int) -> Callable[[World], bool]:
    """Return a condition: the same as `changing`, with at least `count` recorded members."""
    return lambda world: changing(world) and len(world.record.all_members) >= count


def after(time: timedelta) -> Callable[[World], bool]:
    """Return a condition: nothing has changed for `time`."""
    return lambda world: world.server.now - world.changed >= time


def cluster_gone(world: World) -> bool:
    """Return whether the EtcdCluster is gone. Its objects may still exist."""
    return world.cluster is None
