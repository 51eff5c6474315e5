"""Makes sure that cancelling a task ends it.

A cancellation is one exception, and it is lost if something else happens in the same iteration of the event loop:

| Code | Meets | Then |
| --- | --- | --- |
| aiohttp's `ClientTimeout` | the timeout | raises TimeoutError, and resets `Task.cancelling` |
| a call of gRPC | the end of the call | catches it, and may raise the call's error |
| `asyncio.gather` | the failure of a child | raises the child's exception |
| `asyncio.wait_for` of Python 3.11 | the result | returns the result |

So each timeout is a `deadline`, code that handles errors and goes on is `cancellable`, and tasks are ended with `stop`.
"""

from __future__ import annotations

import asyncio
from contextlib import asynccontextmanager, contextmanager
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Collection, Coroutine, Iterator

CANCEL_EVERY = 0.1
"""Seconds after which `stop` cancels a task again."""


@contextmanager
def cancellable() -> Iterator[None]:
    """Raise CancelledError if the task is cancelled during the block, even if the block returns or raises an error."""
    task = asyncio.current_task()
    if task is None:
        raise RuntimeError("only a task can be cancelled")
    before = task.cancelling()
    try:
        yield
    except Exception as error:
        if task.cancelling() > before:
            raise asyncio.CancelledError from error
        raise
    if task.cancelling() > before:
        raise asyncio.CancelledError


@asynccontextmanager
async def deadline(seconds: float) -> AsyncIterator[None]:
    """Raise TimeoutError if the block takes longer than `seconds`, unless the task is cancelled as well.

    aiohttp must run without a timeout of its own in the block: pass it an empty `ClientTimeout()`.
    """
    with cancellable():
        async with asyncio.timeout(seconds):
            yield


async def stop(tasks: Collection[asyncio.Task[Any]]) -> None:
    """Cancel the tasks until all have finished, and discard their results. See `finish` for a cancelled caller."""
    await _outlast(tasks, cancel=True)


async def finish(cleanup: Coroutine[Any, Any, None]) -> None:
    """Run `cleanup` to its end. If the caller is cancelled meanwhile, CancelledError is raised only afterwards."""
    task = asyncio.create_task(cleanup)
    await _outlast([task], cancel=False)
    task.result()


async def _outlast(tasks: Collection[asyncio.Task[Any]], *, cancel: bool) -> None:
    tasks, cancelled = tuple(tasks), False
    while running := [task for task in tasks if not task.done()]:
        if cancel:
            for task in running:
                task.cancel()
        try:
            await asyncio.wait(running, timeout=CANCEL_EVERY if cancel else None)
        except asyncio.CancelledError:
            cancelled = True
    for task in tasks:
        if not task.cancelled():
            task.exception()  # or asyncio logs that it was never retrieved
    if cancelled:
        raise asyncio.CancelledError
