"""Limits how many objects are reconciled at the same time. Objects that have changed don't wait for routine work."""

from __future__ import annotations

import asyncio
import itertools
import time
from contextlib import ExitStack, asynccontextmanager
from dataclasses import dataclass
from enum import IntEnum
from math import inf
from typing import TYPE_CHECKING, Generic, TypeVar

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Callable

Key = TypeVar("Key")

AT_A_TIME = 12
"""Maximum number of parallel reconciles. They share one CPU, so with more, each would interrupt its probes longer."""

LONGEST = 1.0
"""Seconds after which a reconcile no longer counts toward the limit: it is waiting for responses and uses no CPU."""

LAG = 0.1
"""Seconds by which a timer may be late. Beyond that, the event loop is overloaded, and reconciles wait for the CPU."""


BUSY = 0.8
"""The share of a core above which the event loop is overloaded, even if its timers are on time."""


@dataclass(slots=True)
class Load:
    """Measures how much of the time the calling thread has been running lately."""

    clock: Callable[[], float] = time.monotonic
    cpu: Callable[[], float] = time.thread_time
    _sample: tuple[float, float] = (-inf, 0.0)
    _is_high: bool = False

    def is_high(self) -> bool:
        """Return whether it was more than `BUSY`, between two calls that are at least `LONGEST` / 2 apart."""
        now, (then, used) = self.clock(), self._sample
        if now - then >= LONGEST / 2:
            self._sample = now, self.cpu()
            self._is_high = self._sample[1] - used > BUSY * (now - then)
        return self._is_high


class Priority(IntEnum):
    """Why an object needs a reconcile. Each priority has its own queue."""

    CHANGED = 0
    WAITING = 1
    ROUTINE = 2


TURNS = (Priority.CHANGED, Priority.CHANGED, Priority.ROUTINE, Priority.CHANGED, Priority.WAITING, Priority.ROUTINE)
"""The queues that get the free slots in turn, so that none starves. An empty one passes to the highest priority."""


class Slots(Generic[Key]):
    """The slots for running reconciles, and the queue of waiting objects.

    While the connections to the API server are `congested` or the CPU is, more reconciles would only make all of them
    slower, and each of them needs memory.
    """

    def __init__(self, places: int = AT_A_TIME, *, congested: Callable[[], bool] = lambda: False) -> None:
        self._congested = congested
        self._congested_at = -inf
        self._free = places
        self._queues: dict[Priority, dict[Key, asyncio.Future[None]]] = {priority: {} for priority in Priority}
        self._turns = itertools.cycle(TURNS)

    @asynccontextmanager
    async def take(self, key: Key, priority: Priority) -> AsyncIterator[None]:
        """Wait for a slot and hold it in the context, for `LONGEST` seconds at most unless there is congestion."""
        await self._wait(key, priority)
        loop = asyncio.get_running_loop()
        timer: asyncio.TimerHandle

        def expire() -> None:
            nonlocal timer
            if self._congested() or loop.time() - timer.when() > LAG:
                self._congested_at = loop.time()
            if loop.time() - self._congested_at < LONGEST:  # congestion has gaps, and each would let more in
                timer = loop.call_later(LONGEST, expire)
            else:
                place.close()

        with ExitStack() as place:
            place.callback(self._pass_on)
            timer = loop.call_later(LONGEST, expire)
            try:
                yield
            finally:
                timer.cancel()

    def hurry(self, key: Key) -> None:
        """If `key` is waiting, move it to the queue of objects that have changed."""
        for priority in (Priority.WAITING, Priority.ROUTINE):
            if (waiting := self._queues[priority].pop(key, None)) is not None:
                self._queues[Priority.CHANGED][key] = waiting

    async def _wait(self, key: Key, priority: Priority) -> None:
        if self._free:
            self._free -= 1
            return
        place = asyncio.get_running_loop().create_future()
        self._queues[priority][key] = place
        try:
            await place
        except asyncio.CancelledError:
            if place.done() and not place.cancelled():
                self._pass_on()
            raise
        finally:
            for queue in self._queues.values():
                queue.pop(key, None)

    def _pass_on(self) -> None:
        """Give a free slot to the next waiting object."""
        for waiting in (self._queues[next(self._turns)], *self._queues.values()):
            while waiting:
                place = waiting.pop(next(iter(waiting)))
                if not place.done():
                    place.set_result(None)
                    return
        self._free += 1
