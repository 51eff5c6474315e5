"""Runs the workers while this replica holds the Lease, and ends the process if they don't stop."""

from __future__ import annotations

import asyncio
import os
import threading
from contextlib import aclosing, contextmanager
from typing import TYPE_CHECKING, Protocol

import structlog

from etcd_operator.cancellation import stop

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator

    from etcd_operator.runtime.lease_thread import LeaseThread
    from etcd_operator.runtime.metrics import Metrics

STOP_WITHIN = 20.0
"""Seconds in which the workers must end after the loss of the Lease, and in which the operator must shut down."""

log = structlog.get_logger()


class SupportsLead(Protocol):
    """Work that only the leader does."""

    async def lead(self) -> None:
        """Work until cancelled."""


async def lead(lease: LeaseThread, workers: Collection[SupportsLead], metrics: Metrics) -> None:
    """Compete for the Lease until cancelled, and run the workers while it is held. They stop before this returns.

    Raises the exception that ended the leader election or one of `workers`.
    """
    serving: list[asyncio.Task[None]] = []
    try:
        async with aclosing(lease.hold()) as tries:
            async for leads in tries:
                metrics.leader.set(int(leads))
                for task in serving:
                    if task.done():
                        task.result()
                if leads and not serving:
                    log.info("leading")
                    serving = [asyncio.create_task(each.lead(), name="workers") for each in workers]
                elif not leads and serving:
                    log.warning("no longer leading")
                    await _stop(serving)
                    serving = []
    finally:
        await _stop(serving)


async def _stop(serving: Collection[asyncio.Task[None]]) -> None:
    with exit_if_slow("stopping the workers"):
        await stop(serving)


@contextmanager
def exit_if_slow(what: str) -> Iterator[None]:
    """End the process with the exit code 1 if the block takes longer than `STOP_WITHIN` seconds.

    A thread does that without any cleanup, because the event loop may be what hangs. The Lease then expires.
    """

    def give_up() -> None:
        try:
            log.error("the operator exits, because it can't stop in time", during=what, seconds=STOP_WITHIN)
        finally:
            os._exit(1)

    timer = threading.Timer(STOP_WITHIN, give_up)
    timer.daemon = True
    timer.start()
    try:
        yield
    finally:
        timer.cancel()
