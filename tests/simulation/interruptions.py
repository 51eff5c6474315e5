"""Accidents at every moment of an operation: a creation, a rolling restart, an upgrade and others.

The longer operations get only the accidents that may affect them differently than scaling up.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_operator.resources.kinds import Kind
from tests.simulation import (
    admission,
    adoptions,
    events,
    in_place_accidents,
    maintenance,
    membership,
    outcomes,
    restores,
    rollbacks,
    rollouts,
    rotations,
    storage,
    triggers,
    volume_changes,
)
from tests.simulation.nodes import Nodes
from tests.simulation.scenario import NAME, Scenario, nothing, spec

if TYPE_CHECKING:
    from collections.abc import Callable

    from etcd_operator.kube.port import Json
    from tests.simulation.scenario import Event
    from tests.simulation.world import World

_READY = triggers.receives_traffic(3)

CREATION = Scenario("creating a cluster", outcomes.best_possible)


def _operation(
    name: str, *script: Event, first: Json | None = None, before: Callable[[World], None] = nothing
) -> Scenario:
    """Return an operation on a cluster of three members, with `first` in its spec.

    The operator replaces the member of a lost node after a minute.
    """
    wanted = spec({"recovery": {"replaceAfter": "60s"}, **(first or {})})
    return Scenario(name, outcomes.best_possible, wanted, script, before, settle_time=membership.SETTLE_TIME)


def _size(size: int, *, when: Callable[[World], bool]) -> Event:
    return membership.resized(size, when=when)


SCALE_UP = _operation("scaling up", _size(5, when=_READY))
SCALE_DOWN = _operation("scaling down", _size(3, when=triggers.receives_traffic(5)), first={"replicas": 5})
REPLACEMENT = _operation("replacing a member", events.claims_lost(0, when=_READY))
ROLLING_RESTART = _operation("a rolling restart", rollouts.snapshots(5000, when=_READY))
UPGRADE = _operation("a minor upgrade", rollouts.version("3.7.5", when=_READY))
DOWNGRADE = _operation("a downgrade", rollouts.version("3.6.18", when=_READY), first={"version": "3.7.5"})
WAKE_UP = _operation("waking from hibernation", _size(0, when=_READY), _size(3, when=triggers.settled))
OTHER_VOLUMES = _operation(
    "replacing volumes",
    volume_changes.storage_changed(storageClassName=volume_changes.FAST, resize="Replace", when=_READY),
    before=volume_changes.classes,
)


def _member_accidents(*numbers: int) -> tuple[Event, ...]:
    """Return accidents for members by their place in the record. Joining members come after the voters."""
    when, first = triggers.changing_with_members(max(numbers) + 1), numbers[0]
    return (
        *(
            restart(*numbers, when=when, emptied=emptied)
            for restart in (events.restart_containers, events.restart_sandboxes)
            for emptied in (False, True)
        ),
        events.delete_pods(*numbers, when=when),
        events.delete_with_claims(*numbers, when=when),
        events.evict(first, when=when),
        events.on_node_of(first, "is off", Nodes.power_off, when=when),
        *(events.delete(kind, events.member(first), when=when) for kind in (Kind.SECRET, Kind.SERVICE)),
    )


_DURING_CREATION = (
    *(
        restart(*numbers, when=triggers.named, emptied=emptied)
        for restart in (events.restart_containers, events.restart_sandboxes, events.delete_pods)
        for numbers in ((0,), (1, 2), (0, 1, 2))
        for emptied in (False, True)
    ),
    *(
        events.delete(kind, name, when=triggers.named)
        for kind, name in (
            (Kind.SECRET, events.member(0)),
            (Kind.SECRET, events.fixed(f"{NAME}-client")),
            (Kind.SECRET, events.fixed(f"{NAME}-operator")),
            (Kind.SERVICE, events.fixed(NAME)),
            (Kind.SERVICE, events.member(0)),
            (Kind.BUDGET, events.fixed(NAME)),
        )
    ),
    *(_size(size, when=triggers.at_once) for size in (1, 5)),
    admission.policy_rejects_status_for_a_minute(when=triggers.named),
    events.evict(0, when=triggers.named),
    events.delete_cluster(when=triggers.at_once),
)

_DURING_RESTORE = (
    events.claims_lost(0, when=triggers.changing_with_members(1)),
    events.delete_with_claims(0, when=triggers.changing_with_members(1)),
    events.restart_sandboxes(0, when=triggers.changing_with_members(1), emptied=True),
)

_OLD_STATUSES = (
    *(restores.old_status(age) for age in (None, *range(1, 7))),
    *(restores.old_status(age, recreated=True) for age in (None, *range(7))),
    restores.only_status_is_left(when=triggers.changing),
)


def _during_change(*accidents: Event, sizes: tuple[int, ...]) -> tuple[Event, ...]:
    resizes = (_size(size, when=triggers.changing) for size in sizes)
    policy = admission.policy_rejects_status_for_a_minute(when=triggers.changing)
    return (*accidents, *resizes, policy, events.delete_cluster(when=triggers.changing))


def _member_losses(number: int) -> tuple[Event, ...]:
    """Return the most important accidents for a member: the loss of its Pod, its data or its node."""
    when = triggers.changing_with_members(number + 1)
    return (
        events.delete_pods(number, when=when),
        events.delete_with_claims(number, when=when),
        events.on_node_of(number, "is off", Nodes.power_off, when=when),
    )


def _during_version_change(*, reverted_to: str, sizes: tuple[int, int]) -> tuple[Event, ...]:
    return _during_change(
        events.delete_with_claims(0, when=triggers.changing),
        events.on_leaders_node("is off", Nodes.power_off, when=triggers.changing_with_leader),
        rollouts.version(reverted_to, when=triggers.changing),
        sizes=sizes,
    )


ALL: dict[str, tuple[Scenario, tuple[Event, ...]]] = {
    base.name: (base, accidents)
    for base, accidents in (
        (CREATION, _DURING_CREATION),
        (restores.RESTORE, _DURING_RESTORE),
        (restores.OLD_STATUS, _OLD_STATUSES),
        *in_place_accidents.ALL,
        *rollbacks.AT_EVERY_MOMENT,
        rotations.AT_EVERY_MOMENT,
        *maintenance.AT_EVERY_MOMENT,
        *adoptions.AT_EVERY_MOMENT,
        (
            SCALE_UP,
            _during_change(*_member_accidents(3), *_member_accidents(3, 4)[:6], *_member_accidents(0), sizes=(3, 1)),
        ),
        (SCALE_DOWN, _during_change(*_member_accidents(0), *_member_accidents(4), sizes=(5, 1))),
        (REPLACEMENT, _during_change(*_member_accidents(3), *_member_accidents(1), sizes=(5, 1))),
        (
            ROLLING_RESTART,
            _during_change(
                events.restart_containers(0, when=triggers.changing),
                *_member_losses(0),
                events.on_leaders_node("is off", Nodes.power_off, when=triggers.changing_with_leader),
                rollouts.snapshots(None, when=triggers.changing),
                sizes=(5, 1, 0),
            ),
        ),
        (UPGRADE, _during_version_change(reverted_to="3.6.18", sizes=(1, 0))),
        (DOWNGRADE, _during_version_change(reverted_to="3.7.5", sizes=(5, 0))),
        (
            WAKE_UP,
            _during_change(
                events.restart_containers(0, when=triggers.changing),
                *_member_losses(0),
                events.delete_with_claims(1, 2, when=triggers.changing),
                rollouts.snapshots(5000, when=triggers.changing),
                sizes=(5, 1, 0),
            ),
        ),
        (
            OTHER_VOLUMES,
            _during_change(
                *_member_losses(3),
                events.delete_with_claims(0, when=triggers.changing),
                volume_changes.storage_changed(storageClassName=storage.STANDARD, when=triggers.changing),
                sizes=(1, 0),
            ),
        ),
    )
}
"""Each operation with its accidents, by title."""
