"""Serves the operator's health checks and metrics."""

from __future__ import annotations

import asyncio
from contextlib import asynccontextmanager
from dataclasses import dataclass
from typing import TYPE_CHECKING

from aiohttp import web
from prometheus_client import CONTENT_TYPE_LATEST, generate_latest

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Callable

    from prometheus_client import CollectorRegistry, Metric


@asynccontextmanager
async def serve(
    port: int, *, registry: CollectorRegistry, ready: asyncio.Event, alive: Callable[[], bool]
) -> AsyncIterator[None]:
    """Serve `/livez`, `/readyz` and `/metrics` on `port`.

    `/livez` returns 200 while the event loop runs and `alive` returns True. It doesn't depend on the API server or
    etcd, because a restart wouldn't fix those. `/readyz` returns 200 once `ready` is set, also in a replica that is
    waiting for the Lease.
    """

    async def livez(_: web.Request) -> web.Response:
        return web.Response(text="ok") if alive() else web.Response(status=503, text="not competing for the Lease")

    async def readyz(_: web.Request) -> web.Response:
        return web.Response(text="ok") if ready.is_set() else web.Response(status=503, text="not watching yet")

    async def metrics(_: web.Request) -> web.Response:
        return web.Response(body=await _exposition(registry), headers={"Content-Type": CONTENT_TYPE_LATEST})

    app = web.Application()
    app.add_routes([web.get("/livez", livez), web.get("/readyz", readyz), web.get("/metrics", metrics)])
    runner = web.AppRunner(app, access_log=None)
    await runner.setup()
    try:
        await web.TCPSite(runner, port=port).start()
        yield
    finally:
        await runner.cleanup()


async def _exposition(registry: CollectorRegistry) -> bytes:
    """Return all metrics as text, and let reconciles run between two metrics.

    A thread could see a series that a reconcile has removed and is about to set again, which would reset its alerts.
    """
    parts = []
    for metric in registry.collect():
        parts.append(generate_latest(_Collected(metric)))
        await asyncio.sleep(0)
    return b"".join(parts)


@dataclass(frozen=True)
class _Collected:
    metric: Metric

    def collect(self) -> list[Metric]:
        return [self.metric]
