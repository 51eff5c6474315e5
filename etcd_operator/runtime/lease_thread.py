"""Renews the Lease in its own thread, so that a busy event loop doesn't delay it."""

from __future__ import annotations

import asyncio
from concurrent.futures import Future
from contextlib import aclosing
from typing import TYPE_CHECKING

from etcd_operator.runtime.lease import uptime

if TYPE_CHECKING:
    from collections.abc import AsyncGenerator, Callable
    from contextlib import AbstractAsyncContextManager

    from etcd_operator.kube.port import Kube
    from etcd_operator.runtime.lease import Leadership

ATTEMPT_WITHIN = 30.0
"""Seconds in which the next attempt to acquire or renew the Lease ends, even if all of its requests time out."""

Report = tuple[bool, Future[None]]
"""Whether this replica leads, and a future that the main loop completes once it has acted on that."""


class LeaseThread:
    """Runs a `Leadership` in a thread with its own event loop and connection.

    `connect` opens the connection, and `make` returns the `Leadership` that uses it. If the main loop hangs, this
    replica keeps the Lease until the kubelet restarts the process: `/livez` is served by the main loop.
    """

    def __init__(
        self,
        *,
        connect: Callable[[], AbstractAsyncContextManager[Kube]],
        make: Callable[[Kube], Leadership],
        clock: Callable[[], float] = uptime,
    ) -> None:
        self._connect = connect
        self._make = make
        self._clock = clock
        self._last_attempt: float | None = None
        self._lease: Leadership | None = None
        self._thread: asyncio.Task[None] | None = None
        self._released = Future[None]()

    def remaining(self) -> float:
        """See `Leadership.remaining`. Safe to call from any thread."""
        return 0.0 if self._lease is None else self._lease.remaining()

    def competes(self) -> bool:
        """Return False if the attempts to acquire or renew the Lease have stopped. Attempts that fail count too.

        It is True before `hold` is called, while the operator waits for the API server and its CRD.
        """
        return self._last_attempt is None or self._clock() - self._last_attempt <= ATTEMPT_WITHIN

    async def hold(self) -> AsyncGenerator[bool, None]:
        """See `Leadership.hold`. Call it once. Raises the exception that ended the thread.

        Renewals don't wait for the caller. But after it has yielded False, the Lease isn't acquired again until the
        caller asks for the next value: work started under the old Lease must end first.
        """
        reports: asyncio.Queue[Report | None] = asyncio.Queue()
        main = asyncio.get_running_loop()

        def report(result: Report) -> None:
            self._last_attempt = self._clock()
            main.call_soon_threadsafe(reports.put_nowait, result)

        self._last_attempt = self._clock()
        self._thread = asyncio.create_task(asyncio.to_thread(asyncio.run, self._work(report)), name="Lease")
        self._thread.add_done_callback(lambda _: reports.put_nowait(None))
        while (result := await reports.get()) is not None:
            leads, handled = result
            yield leads
            handled.set_result(None)
        await self._thread

    async def release(self) -> None:
        """Release the Lease and end the thread. Call it after the last write. Raises KubeError."""
        if self._thread is None or self._released.done():
            return
        if self._thread.cancelled():  # by kopf, after a watch has failed. That doesn't end the thread
            self._released.set_result(None)
        elif not self._thread.done():
            self._released.set_result(None)
            await self._thread

    async def _work(self, report: Callable[[Report], object]) -> None:
        """Renew the Lease until it is released. Runs in the thread."""
        async with self._connect() as kube:
            self._lease = self._make(kube)
            renewing = asyncio.create_task(_renew(self._lease, report))
            loop = asyncio.get_running_loop()
            self._released.add_done_callback(lambda _: loop.call_soon_threadsafe(renewing.cancel))
            try:
                await renewing
            except asyncio.CancelledError:
                await self._lease.release()


async def _renew(lease: Leadership, report: Callable[[Report], object]) -> None:
    async with aclosing(lease.hold()) as tries:
        async for leads in tries:
            handled = Future[None]()
            report((leads, handled))
            if not leads:
                await asyncio.wrap_future(handled)
