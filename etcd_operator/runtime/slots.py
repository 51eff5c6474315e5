"""Limits how many objects are reconciled at the same time. Objects that have changed get most turns."""

from __future__ import annotations

import asyncio
import itertools
from contextlib import ExitStack, asynccontextmanager
from typing import TYPE_CHECKING, Generic, TypeVar

if TYPE_CHECKING:
    from collections.abc import AsyncIterator

Key = TypeVar("Key")

AT_A_TIME = 24
"""Maximum number of parallel reconciles. More wouldn't be faster, because they share one CPU."""

LONGEST = 1.0
"""Seconds after which a reconcile no longer counts toward the limit: it is waiting for responses and uses no CPU."""

ROUTINE_TURN = 3
"""Every third free slot goes to a routine reconcile, so that busy objects can't keep the others from being observed."""


class Slots(Generic[Key]):
    """The slots for running reconciles, and the queue of waiting objects."""

    def __init__(self, places: int = AT_A_TIME) -> None:
        self._free = places
        self._urgent: dict[Key, asyncio.Future[None]] = {}
        self._routine: dict[Key, asyncio.Future[None]] = {}
        self._turns = itertools.cycle(range(1, ROUTINE_TURN + 1))

    @asynccontextmanager
    async def take(self, key: Key, *, urgent: bool) -> AsyncIterator[None]:
        """Wait for a slot and hold it in the context, for `LONGEST` seconds at most."""
        await self._wait(key, urgent=urgent)
        with ExitStack() as place:
            place.callback(self._pass_on)
            timer = asyncio.get_running_loop().call_later(LONGEST, place.close)
            try:
                yield
            finally:
                timer.cancel()

    def hurry(self, key: Key) -> None:
        """If `key` is waiting, move it to the queue of urgent reconciles."""
        if (waiting := self._routine.pop(key, None)) is not None:
            self._urgent[key] = waiting

    async def _wait(self, key: Key, *, urgent: bool) -> None:
        if self._free:
            self._free -= 1
            return
        place = asyncio.get_running_loop().create_future()
        (self._urgent if urgent else self._routine)[key] = place
        try:
            await place
        except asyncio.CancelledError:
            if place.done() and not place.cancelled():
                self._pass_on()
            raise
        finally:
            self._urgent.pop(key, None)
            self._routine.pop(key, None)

    def _pass_on(self) -> None:
        """Give a free slot to the next waiting object."""
        is_routine_turn = next(self._turns) == ROUTINE_TURN
        for waiting in (self._routine, self._urgent) if is_routine_turn else (self._urgent, self._routine):
            while waiting:
                place = waiting.pop(next(iter(waiting)))
                if not place.done():
                    place.set_result(None)
                    return
        self._free += 1
