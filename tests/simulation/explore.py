"""Runs a scenario undisturbed, and then again from each of its moments with everything that can go wrong there.

Each run is followed until it ends as the scenario requires, or reaches a moment from which that was already shown.
"""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from datetime import timedelta
from itertools import cycle
from typing import TYPE_CHECKING, TypeVar

from etcd_operator.kube.client import WRITE_TIMEOUT
from etcd_operator.resources.kinds import Kind
from tests.simulation.fingerprint import fingerprint, forget
from tests.simulation.invariants import require
from tests.simulation.kube_client import Call
from tests.simulation.wire import CallFailure, Disturbance
from tests.simulation.world import World

if TYPE_CHECKING:
    import asyncio
    from collections.abc import Iterable, Iterator, Sequence

    from tests.simulation.changes import Change
    from tests.simulation.scenario import Event, Scenario

T = TypeVar("T")

LATEST = timedelta(seconds=WRITE_TIMEOUT)
"""How long a write of the previously active replica may be under way: the Lease is only checked before it."""

LATEST_IN_ETCD = timedelta(seconds=10)
"""The same for a change of etcd: the client gives up after four seconds, and etcd itself a little later."""

STALE = (Kind.CLUSTER, Kind.POD, Kind.CLAIM, Kind.SECRET, Kind.SERVICE, Kind.BUDGET, Kind.RESTORE)


@dataclass(frozen=True, slots=True)
class Moment:
    """A moment of the undisturbed run: the world just before a tick, its fingerprint, and the result of the tick.

    `calls` are the operator's writes in the tick, and `phase` is how many events of the scenario had happened after it.
    """

    world: World
    fingerprint: str
    calls: tuple[Call | Change, ...]
    phase: int

    def is_equivalent(self, other: Moment) -> bool:
        """Return whether nothing happened between the two, so that the same disturbance has the same result."""
        return (
            self.fingerprint == other.fingerprint and not self.calls and not other.calls and self.phase == other.phase
        )


@dataclass(slots=True)
class Tally:
    """What was tried: scenarios, disturbed runs, ticks, and the distinct moments that were reached."""

    scenarios: int = 0
    perturbations: int = 0
    ticks: int = 0
    seconds: float = 0
    """The CPU time of one job."""
    states: set[str] = field(default_factory=set)

    def add(self, other: Tally) -> None:
        """Add the counts of another tally."""
        self.scenarios += other.scenarios
        self.perturbations += other.perturbations
        self.ticks += other.ticks
        self.states |= other.states


@dataclass(slots=True)
class Explorer:
    """Explores scenarios, and counts what it tries. `moments` limits at how many moments each accident happens.

    `rotation` shifts which moments and disturbances a sample has.
    """

    loop: asyncio.AbstractEventLoop
    tally: Tally = field(default_factory=Tally)
    moments: int | None = None
    rotation: int = 0

    def explore(self, scenario: Scenario, *, every: int = 1) -> None:
        """Try all disturbances, or one of `every` so many. Raises Violated, with the log of the first failed run."""
        self.tally.scenarios += 1
        proven: set[str] = set()
        moments = self.follow(World.of(scenario, self.loop), proven)
        for world in self._disturbed(moments, cycle((place + self.rotation) % every for place in range(every))):
            self.tally.perturbations += 1
            self.follow(world, proven)
        self.tally.states |= proven
        forget()

    def interrupt(self, scenario: Scenario, accidents: Iterable[Event]) -> None:
        """Let each accident happen at each moment of the undisturbed run at which it can, or at `moments` of them."""
        self.tally.scenarios += 1
        proven: set[str] = set()
        moments = self.follow(World.of(scenario, self.loop), proven)
        for number, accident in enumerate(accidents):
            possible = [moment for moment in moments if accident.when(moment.world)]
            for moment in spread(possible, self.moments, offset=number + self.rotation):
                world = moment.world.copy()
                world.apply_event(accident)
                self.tally.perturbations += 1
                self.follow(world, proven)
        self.tally.states |= proven
        forget()

    def follow(self, world: World, proven: set[str]) -> list[Moment]:
        """Run the world to its end, and return the moments of this run.

        `proven` has the fingerprints of moments from which everything ends well. The run stops early at one of them,
        and adds its own.
        """
        moments: list[Moment] = []
        met: list[str] = []
        while not world.ended:
            mark = f"{world.scenario.name} {fingerprint(world)}"
            if mark in proven:
                break
            met.append(mark)
            require(world, world.ticks < world.scenario.limit, f"L1: not at its end after {world.ticks} ticks")
            before = world.copy()
            world.tick()
            self.tally.ticks += 1
            moments.append(Moment(before, mark, world.calls, world.phase))
        else:
            world.check_end()
        proven.update(met)
        return moments

    def _disturbed(self, moments: list[Moment], skipped: Iterator[int]) -> Iterator[World]:
        for place, moment in enumerate(moments):
            if moment.phase < moment.world.scenario.disturbed_after:
                continue
            earlier = moments[:place]
            if earlier and moment.is_equivalent(earlier[-1]):
                continue
            for fate in (*_mishaps(moment), *_stale(moment, earlier)):
                if not next(skipped):
                    yield self._after_tick_with(moment, fate)
            for past in earlier:
                if not next(skipped):
                    yield from _late(moment, _on_their_way(past, age=moment.world.server.now - past.world.server.now))

    def _after_tick_with(self, moment: Moment, fate: Disturbance) -> World:
        """Return the world after a tick in which the operator meets `fate`."""
        world = moment.world.copy()
        world.tell(f"- {fate.mishap.value if fate.mishap else 'reads outdated state'}")
        world.tick(fate)
        world.unchanged_ticks = 0
        self.tally.ticks += 1
        return world


def spread(items: Sequence[T], count: int | None, *, offset: int) -> Sequence[T]:
    """Return `count` evenly spaced items, or all if it is None. Consecutive offsets select different ones."""
    if count is None or len(items) <= count:
        return items
    return [items[(offset + place * len(items) // count) % len(items)] for place in range(count)]


def _mishaps(moment: Moment) -> Iterator[Disturbance]:
    """Yield each mishap at each write. The operator never reads its own events: for those, a crash is enough."""
    for number, call in enumerate(moment.calls):
        mishaps = (CallFailure.CRASH,) if isinstance(call, Call) and call.kind is Kind.EVENT else CallFailure
        yield from (Disturbance(number, mishap) for mishap in mishaps)


def _stale(moment: Moment, earlier: list[Moment]) -> Iterator[Disturbance]:
    """Yield outdated reads: each kind as it was before its last change, as from a slow cache, and members' old answers.

    Then everything as it was a little earlier: that is what a replica sees that was frozen after it had observed.
    """
    for kind in STALE:
        now = moment.world.server.list(kind)
        behind = next((past for past in reversed(earlier) if past.world.server.list(kind) != now), None)
        if behind is not None:
            yield Disturbance(stale={kind: behind.world.server})
    behind = next(
        (past for past in reversed(earlier) if past.world.etcd.processes != moment.world.etcd.processes), None
    )
    if behind is not None:
        yield Disturbance(past=behind.world.etcd)
    for past in (earlier[-1:], earlier[-3:-2]):
        for observed in past:
            then = observed.world
            yield Disturbance(stale=dict.fromkeys(STALE, then.server), past=then.etcd, frozen=True, lease=then.lease)


def _on_their_way(past: Moment, *, age: timedelta) -> tuple[Call | Change, ...]:
    """Return the calls of a moment that may still arrive when it is `age` old."""
    return tuple(call for call in past.calls if age <= (LATEST if isinstance(call, Call) else LATEST_IN_ETCD))


def _late(moment: Moment, calls: tuple[Call | Change, ...]) -> Iterator[World]:
    """Yield worlds in which calls of the previously active replica arrive now: each alone, and all of a reconcile."""
    for together in (*((call,) for call in calls), calls):
        world = moment.world.copy()
        before = dict(world.server.objects), dict(world.etcd.processes)
        for call in together:
            world.deliver_late(call)
        if before != (world.server.objects, world.etcd.processes):
            yield replace(world, unchanged_ticks=0)
