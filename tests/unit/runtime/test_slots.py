"""The order of reconciles if not all of them can run at the same time."""

from __future__ import annotations

import asyncio

from etcd_operator.runtime.slots import LONGEST, Slots
from tests.unit.virtual_time import now, run


class Race:
    """Tasks that each wait for a slot. `began` has their names in the order in which they started."""

    def __init__(self, places: int) -> None:
        self.slots = Slots[str](places)
        self.began: list[str] = []
        self.tasks: dict[str, asyncio.Task[None]] = {}

    async def start(self, *names: str, lasting: float, urgent: bool = False) -> None:
        """Start tasks that queue up in this order."""
        for name in names:
            self.tasks[name] = asyncio.create_task(self._run(name, lasting, urgent=urgent))
        await asyncio.sleep(0)

    async def _run(self, name: str, lasting: float, *, urgent: bool) -> None:
        async with self.slots.take(name, urgent=urgent):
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
        await race.start("changed", lasting=0.5, urgent=True)
        race.slots.hurry("changes later")
        race.slots.hurry("running")
        await race.ends()
        assert race.began == ["running", "changed", "changes later", "routine"]

    run(scenario())


def test_routine_reconciles_get_every_third_turn() -> None:
    async def scenario() -> None:
        race = Race(1)
        await race.start("running", "x", "y", lasting=0.5)
        await race.start(*"abcde", lasting=0.5, urgent=True)
        await race.ends()
        assert "".join(race.began[1:]) == "abxcdye"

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
