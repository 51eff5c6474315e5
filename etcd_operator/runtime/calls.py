"""Tracks calls to the API server that may outlast the reconcile that started them.

An admission webhook may take 30 s. Other steps and later reconciles don't wait for it, and a call that is still running
isn't started again.
"""

from __future__ import annotations

import asyncio
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Generic, TypeVar

from etcd_operator.cancellation import stop

if TYPE_CHECKING:
    from collections.abc import Collection, Coroutine, Iterator
    from typing import Any

Key = TypeVar("Key")
Result = TypeVar("Result")

ANSWER_WITHIN = 1.0
"""Seconds that a reconcile waits for a response. Later responses are handled by the next reconciles."""

REPORTED_AFTER = 10.0
"""Seconds without a response after which a call is reported."""


@dataclass(frozen=True, slots=True)
class _Call(Generic[Result]):
    task: asyncio.Task[Result]
    since: float
    stops_pod: bool


@dataclass(slots=True)
class Calls(Generic[Key, Result]):
    """The running calls for one object, at most one per key. Times are seconds of one monotonic clock."""

    _running: dict[Key, _Call[Result]] = field(default_factory=dict)

    def __contains__(self, key: Key) -> bool:
        return key in self._running

    def __bool__(self) -> bool:
        return bool(self._running)

    @property
    def stops_pod(self) -> bool:
        """Return whether a running call stops a Pod."""
        return any(call.stops_pod for call in self._running.values())

    def start(self, key: Key, call: Coroutine[Any, Any, Result], now: float, *, stops_pod: bool = False) -> None:
        """Start `call`. No call with this `key` may be running."""
        self._running[key] = _Call(asyncio.create_task(call), now, stops_pod)

    def slow(self, now: float) -> Iterator[Key]:
        """Return the keys of calls that have taken so long that they are reported."""
        return (key for key, call in self._running.items() if now - call.since >= REPORTED_AFTER)

    async def wait(self, keys: Collection[Key] | None = None, *, within: float | None) -> None:
        """Wait until the calls with these keys, or all calls, have finished, but no longer than `within` seconds."""
        if tasks := [self._running[key].task for key in (self._running if keys is None else keys)]:
            await asyncio.wait(tasks, timeout=within)

    def ended(self) -> list[Result]:
        """Remove the finished calls and return their results. Raises the exception of a call that failed."""
        ended = {key: call.task for key, call in self._running.items() if call.task.done()}
        for key in ended:
            del self._running[key]
        errors = [error for task in ended.values() if (error := task.exception()) is not None]
        if errors:
            raise errors[0]
        return [task.result() for task in ended.values()]

    async def cancel(self) -> None:
        """Cancel all calls. The API server may still carry out one that it has received."""
        tasks = [call.task for call in self._running.values()]
        self._running.clear()
        await stop(tasks)
