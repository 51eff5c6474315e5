"""Scenarios of changes, upgrades and downgrades: members are restarted one at a time, and only if necessary."""

from __future__ import annotations

from datetime import timedelta
from typing import TYPE_CHECKING

from etcd_operator.api.conditions import BlockReason
from etcd_operator.resources.kinds import Kind
from tests.simulation import events, membership, outcomes, triggers
from tests.simulation.scenario import Scenario, spec

if TYPE_CHECKING:
    from collections.abc import Callable

    from etcd_operator.kube.port import Json
    from tests.simulation.scenario import Event
    from tests.simulation.world import World

_MISSING = "example.com/no-etcd"
_ORIGINAL = spec()["image"]["repository"]


def snapshots(count: int | None, *, when: Callable[[World], bool]) -> Event:
    """The user changes a setting of etcd, or removes it, which restores the default."""
    return events.change(f"snapshotCount changes to {count}", {"etcd": {"snapshotCount": count}}, when=when)


def version(text: str, *, when: Callable[[World], bool]) -> Event:
    """The user requests another version."""
    return events.change(f"version changes to {text}", {"version": text}, when=when)


def _image(repository: str, *, when: Callable[[World], bool]) -> Event:
    return events.change(f"the image changes to {repository}", {"image": {"repository": repository}}, when=when)


def _recreated(count: int) -> Callable[[World], bool]:
    """Return a condition: the Pods of at least `count` members were recreated."""
    return lambda world: sum(not pod["metadata"]["uid"].endswith("-1") for pod in world.server.list(Kind.POD)) >= count


def _without_image(world: World) -> None:
    world.nodes.missing_images = frozenset({f"{_MISSING}:v{spec()['version']}"})


def _writing_snapshots(world: World) -> bool:
    """Return whether members are restarted to write snapshots, and one of them has its third Pod."""
    third = any(pod["metadata"]["uid"].endswith("-3") for pod in world.server.list(Kind.POD))
    return world.record.force_snapshots and third


def _lowered(world: World) -> bool:
    return any(leader.data.log.downgrade_target for leader in world.etcd.leaders)


def _accepted(text: str) -> Callable[[World], bool]:
    return lambda world: world.record.target_version == text


def _raised(world: World) -> bool:
    """Return whether the data has the format of 3.7. The operator doesn't know that yet."""
    return any(data.log.version == 7 for data in world.etcd.stored.values())


def _rolled(
    name: str,
    *script: Event,
    size: int = 3,
    initial_version: str = "3.6.18",
    end: Callable[[World], None] | None = None,
    disturbed_after: int = 1,
) -> Scenario:
    wanted: Json = spec({"replicas": size, "version": initial_version, "recovery": {"replaceAfter": "60s"}})
    return Scenario(
        name,
        end or outcomes.replaced(0, members=size),
        wanted,
        script,
        before=_without_image,
        disturbed_after=disturbed_after,
        settle_time=timedelta(seconds=120) if end is not None else timedelta(),
    )


_FIRST = snapshots(5000, when=triggers.receives_traffic(3))


_UP = (version("3.6.18", when=triggers.receives_traffic(3)), version("3.7.3", when=triggers.settled))

ALL = (
    _rolled("upgrade from 3.6 to 3.7", version("3.7.5", when=triggers.receives_traffic(3))),
    _rolled(
        "upgrade from 3.6 to 3.7, reverted during the rollout",
        version("3.7.5", when=triggers.receives_traffic(3)),
        version("3.6.18", when=_recreated(1)),
    ),
    _rolled(
        "upgrade to an untested patch release",
        version("3.6.99", when=triggers.receives_traffic(3)),
        initial_version="3.6.16",
    ),
    _rolled("downgrade from 3.7 to 3.6", version("3.6.18", when=triggers.receives_traffic(3)), initial_version="3.7.5"),
    _rolled(
        "downgrade from 3.7 to 3.6, reverted while etcd converts its data",
        version("3.6.18", when=triggers.receives_traffic(3)),
        version("3.7.5", when=_lowered),
        initial_version="3.7.5",
    ),
    _rolled(
        "downgrade from 3.7 to 3.6, reverted during the rollout",
        version("3.6.18", when=triggers.receives_traffic(3)),
        version("3.7.5", when=_recreated(1)),
        initial_version="3.7.5",
    ),
    _rolled("upgrade from 3.5 to 3.6, then to 3.7", *_UP, initial_version="3.5.37"),
    _rolled(
        "upgrade from 3.5 to 3.6, then to 3.7, reverted to 3.6 while members write snapshots",
        *_UP,
        version("3.6.18", when=_writing_snapshots),
        initial_version="3.5.37",
    ),
    _rolled(
        "upgrade from 3.6 to 3.7, changed to 3.5 before any member runs 3.7",
        version("3.7.5", when=triggers.receives_traffic(1)),
        version("3.5.37", when=_accepted("3.7.5")),
        size=1,
        end=outcomes.best_possible,
    ),
    _rolled(
        "downgrade from 3.6 to 3.5, changed to 3.7 before any member runs 3.5",
        version("3.5.37", when=triggers.receives_traffic(3)),
        version("3.7.5", when=_accepted("3.5.37")),
    ),
    _rolled(
        "created with 3.5, changed to 3.7 once etcd runs",
        version("3.7.3", when=triggers.running(1)),
        initial_version="3.5.37",
        end=outcomes.best_possible,
    ),
    _rolled(
        "upgrade from 3.6 to 3.7, changed to 3.6 during hibernation, then back to 3.7 in two steps",
        version("3.7.5", when=triggers.receives_traffic(1)),
        membership.resized(0, when=_raised),
        version("3.6.15", when=triggers.settled),
        membership.resized(1),
        version("3.6.18", when=triggers.settled),
        version("3.7.5", when=triggers.settled),
        initial_version="3.6.15",
        size=1,
        disturbed_after=4,
    ),
    _rolled(
        "upgrade from 3.5 to 3.6, reverted while the operator can't reach any member, then a Pod is deleted",
        version("3.6.18", when=triggers.receives_traffic(3)),
        events.hide_from_operator(0, 1, 2, when=_recreated(3)),
        version("3.5.37", when=triggers.settled),
        events.delete_pods(0, when=_accepted("3.5.37")),
        events.show_to_operator(when=triggers.settled),
        initial_version="3.5.37",
        disturbed_after=3,
    ),
    _rolled(
        "a setting changes while the operator can't reach a member",
        events.hide_from_operator(1, when=triggers.receives_traffic(3)),
        snapshots(5000, when=triggers.at_once),
        events.show_to_operator(when=triggers.settled),
        disturbed_after=2,
    ),
    # An operator that crashes after it has deleted a Pod, but before it has recorded that, must continue.
    _rolled("a setting changes", _FIRST),
    _rolled(
        "a setting changes in a cluster with one member", snapshots(5000, when=triggers.receives_traffic(1)), size=1
    ),
    _rolled("a setting changes, and again during the rollout", _FIRST, snapshots(6000, when=_recreated(1))),
    _rolled("a setting changes, then is reverted during the rollout", _FIRST, snapshots(10000, when=_recreated(1))),
    _rolled(
        "the image changes to one that does not exist, then is reverted",
        _image(_MISSING, when=triggers.receives_traffic(3)),
        _image(_ORIGINAL, when=triggers.settled),
    ),
    _rolled(
        "a setting and replicas change together",
        events.change(
            "both change", {"replicas": 5, "etcd": {"snapshotCount": 5000}}, when=triggers.receives_traffic(3)
        ),
        end=outcomes.healthy(5),
    ),
    _rolled(
        "a volume is lost during a rollout", _FIRST, events.claims_lost(0, when=_recreated(1)), end=outcomes.replaced(1)
    ),
    Scenario(
        "the image changes to one that does not exist",
        outcomes.degraded(3, lost=1, reason=BlockReason.IMAGE),
        script=(_image(_MISSING, when=triggers.receives_traffic(3)),),
        before=_without_image,
        disturbed_after=1,
    ),
    Scenario(
        "a container restarts while another member's image does not exist",
        outcomes.degraded(3, lost=1, reason=BlockReason.IMAGE),
        script=(
            _image(_MISSING, when=triggers.receives_traffic(3)),
            events.restart_containers(1, when=triggers.settled),
        ),
        before=_without_image,
        disturbed_after=2,
    ),
)
