"""Scenarios in which an admission policy rejects the operator's updates of the status, for a while or indefinitely.

Lost Pods, Services and Secrets are restored anyway. Whatever needs a new record waits until the policy is removed.
"""

from __future__ import annotations

from datetime import timedelta
from typing import TYPE_CHECKING

from etcd_operator.resources.kinds import Kind
from tests.simulation import events, membership, outcomes, rollouts, triggers
from tests.simulation.actual_state import actual_state
from tests.simulation.invariants import require
from tests.simulation.kubernetes import NEVER_REMOVED
from tests.simulation.scenario import NAME, Event, Scenario

if TYPE_CHECKING:
    from collections.abc import Callable

    from tests.simulation.world import World


def policy_rejects_status(*, when: Callable[[World], bool]) -> Event:
    """From now on, a policy rejects every update of the status."""

    def do(world: World) -> None:
        world.server.policy_until = NEVER_REMOVED

    return Event("a policy rejects updates of the status", when, do)


def policy_removed(*, when: Callable[[World], bool]) -> Event:
    """A user removes the policy."""

    def do(world: World) -> None:
        world.server.policy_until = world.server.now

    return Event("the policy is removed", when, do)


def policy_rejects_status_for_a_minute(*, when: Callable[[World], bool]) -> Event:
    """A policy rejects every update of the status for a minute. Two Pods are deleted when it starts."""

    def do(world: World) -> None:
        world.server.policy_until = world.server.now + timedelta(minutes=1)
        events.delete_pods(0, 1, when=when).do(world)

    return Event("a policy rejects updates of the status for a minute, and two Pods are deleted", when, do)


def restored(members: int) -> Callable[[World], None]:
    """Return a check that every recorded member serves clients, and that an event reports the unsaved status."""

    def end(world: World) -> None:
        require(world, len(world.members) == members, f"the members are {world.members}")
        known = actual_state(world)
        require(world, known.healthy == set(world.members), f"the healthy members are {sorted(known.healthy)}")
        outcomes.clients_reach_ready_members(world)
        require(world, world.write(b"the end", b""), "L1: the application cannot write")
        written_events = [event for event in world.server.written_events if event["reason"] == "StatusNotSaved"]
        require(world, bool(written_events), "no event reports that the status can't be saved")

    return end


def _scenario(name: str, end: Callable[[World], None], *script: Event, then_allowed: bool) -> Scenario:
    policy = policy_rejects_status(when=triggers.receives_traffic(3))
    removal = (policy_removed(when=triggers.settled),) if then_allowed else ()
    what = "until the policy is removed" if then_allowed else "at all"
    return Scenario(
        f"the status can't be saved {what}, and {name}",
        end,
        script=(policy, *script, *removal),
        disturbed_after=1,
        settle_time=timedelta(seconds=5),
    )


_LOSSES = (
    *((f"{count} Pods are deleted", events.delete_pods(*range(count), when=triggers.settled)) for count in (1, 2, 3)),
    ("a Pod is evicted", events.evict(0, when=triggers.settled)),
    *(
        (f"the {kind.value.kind} {what.says} is deleted", events.delete(kind, what, when=triggers.settled))
        for kind, what in (
            (Kind.SERVICE, events.fixed(NAME)),
            (Kind.SERVICE, events.member(0)),
            (Kind.SECRET, events.member(0)),
            (Kind.BUDGET, events.fixed(NAME)),
        )
    ),
)

ALL = (
    *(_scenario(name, restored(3), loss, then_allowed=False) for name, loss in _LOSSES),
    *(_scenario(name, outcomes.replaced(0), loss, then_allowed=True) for name, loss in _LOSSES[2:4]),
    *(
        _scenario(
            f"{name}, and Pods are deleted",
            end,
            request,
            events.delete_pods(0, 1, when=triggers.settled),
            then_allowed=removed,
        )
        for name, request, removed, end in (
            ("5 members are requested", membership.resized(5, when=triggers.settled), False, restored(3)),
            ("5 members are requested", membership.resized(5, when=triggers.settled), True, outcomes.healthy(5)),
            ("1 member is requested", membership.resized(1, when=triggers.settled), False, restored(3)),
            (
                "another setting is requested",
                rollouts.snapshots(5000, when=triggers.settled),
                True,
                outcomes.healthy(3),
            ),
        )
    ),
    _scenario(
        "a volume is lost", outcomes.replaced(1), events.delete_with_claims(0, when=triggers.settled), then_allowed=True
    ),
)
