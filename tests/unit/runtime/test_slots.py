"""The order of reconciles if not all of them can run at the same time."""

from __future__ import annotations

import asyncio

import pytest

from etcd_operator.runtime import slots
from etcd_operator.runtime.slots import LONGEST, Load, Priority, Slots
from tests.unit.virtual_time import now, run


class Race:
    """Tasks that each wait for a slot. `began` has their names in the order in which they started."""

    def __init__(self, places: int) -> None:
        self.slots = Slots[str](places)
        self.began: list[str] = []
        self.tasks: dict[str, asyncio.Task[None]] = {}

    async def start(self, *names: str, lasting: float, priority: Priority = Priority.ROUTINE) -> None:
        """Start tasks that queue up in this order."""
        for name in names:
            self.tasks[name] = asyncio.create_task(self._run(name, lasting, priority))
        await asyncio.sleep(0)

    async def _run(self, name: str, lasting: float, priority: Priority) -> None:
        async with self.slots.take(name, priority):
            self.began.append(name)
            await asyncio.sleep(lasting)

    async def ends(self) -> None:
        """Wait for all tasks."""
        await asyncio.gather(*self.tasks.values(), return_exceptions=True)


def test_no_more_tasks_than_allowed_run_at_the_same_time() -> None:
    async def scenario() -> None:
        race = Race(2)
        await race.start("a", "b", "c", "d", lasting=0.5)
        assert race.began == ["a", "b"]
        await race.ends()
        assert race.began == ["a", "b", "c", "d"]
        assert now() == 1.0

    run(scenario())


def test_changed_objects_go_before_routine_reconciles() -> None:
    async def scenario() -> None:
        race = Race(1)
        await race.start("running", "routine", "changes later", lasting=0.5)
        await race.start("changed", lasting=0.5, priority=Priority.CHANGED)
        race.slots.hurry("changes later")
        race.slots.hurry("running")
        await race.ends()
        assert race.began == ["running", "changed", "changes later", "routine"]

    run(scenario())


def test_no_queue_starves() -> None:
    async def scenario() -> None:
        race = Race(1)
        await race.start("running", "x", "y", lasting=0.5)
        await race.start(*"abcde", lasting=0.5, priority=Priority.CHANGED)
        await race.start("1", "2", lasting=0.5, priority=Priority.WAITING)
        await race.ends()
        assert "".join(race.began[1:]) == "abxc1yde2"

    run(scenario())


def test_a_task_that_takes_too_long_no_longer_blocks_others() -> None:
    async def scenario() -> None:
        race = Race(1)
        await race.start("stuck", "next", lasting=60)
        await asyncio.sleep(LONGEST + 0.1)
        assert race.began == ["stuck", "next"]
        await race.ends()
        await race.start("a", "b", lasting=0.5)
        assert race.began[2:] == ["a"]
        await race.ends()

    run(scenario())


def test_the_slot_of_a_cancelled_task_goes_to_the_next_one() -> None:
    async def scenario() -> None:
        race = Race(1)
        await race.start("running", "cancelled", "cancelled with its slot", "last", lasting=0.5)
        race.tasks["cancelled"].cancel()
        await asyncio.sleep(0)
        race.tasks["running"].cancel()
        await asyncio.sleep(0)
        race.tasks["cancelled with its slot"].cancel()
        await race.ends()
        assert race.began[-1] == "last"

    run(scenario())


def test_a_slow_task_keeps_its_slot_while_the_event_loop_is_overloaded():
    async def scenario():
        race = Race(1)
        await race.start("slow", "next", lasting=60)
        with pytest.MonkeyPatch.context() as patches:
            patches.setattr(slots, "LAG", -1)
            await asyncio.sleep(9)
        assert race.began == ["slow"]
        await asyncio.sleep(2 * LONGEST)
        assert race.began == ["slow", "next"]
        await race.ends()

    run(scenario())


def test_a_slow_task_keeps_its_slot_while_the_api_server_is_congested():
    async def scenario():
        race = Race(1)
        race.slots = Slots[str](1, congested=lambda: now() < 10)
        await race.start("slow", "next", lasting=60)
        await asyncio.sleep(9)
        assert race.began == ["slow"]
        await asyncio.sleep(1 + LONGEST)
        assert race.began == ["slow", "next"]
        await race.ends()

    run(scenario())


def test_the_load_is_high_while_the_thread_runs_nearly_all_the_time():
    times = {"wall": 0.0, "cpu": 0.0}
    load = Load(lambda: times["wall"], lambda: times["cpu"])

    def after(wall, cpu):
        times.update(wall=times["wall"] + wall, cpu=times["cpu"] + cpu)
        return load.is_high()

    assert not after(0, 50)
    assert after(1, 0.9)
    assert after(0.01, 0), "such a short time says nothing"
    assert not after(1, 0.6)
