"""The operator's HTTP port, as the kubelet and Prometheus use it."""

from __future__ import annotations

import asyncio
import socket

import aiohttp
import pytest
from prometheus_client import generate_latest

from etcd_operator.runtime.http import _exposition, serve
from etcd_operator.runtime.metrics import Metrics


async def ask(path: str, *, ready: bool = False, alive: bool = True) -> tuple[int, str, str]:
    """Return status code, text and content type of one response."""
    with socket.create_server(("127.0.0.1", 0)) as listener:
        port = listener.getsockname()[1]
    event = asyncio.Event()
    if ready:
        event.set()
    async with (
        serve(port, registry=Metrics().registry, ready=event, alive=lambda: alive),
        aiohttp.ClientSession() as session,
        session.get(f"http://127.0.0.1:{port}{path}") as response,
    ):
        return response.status, await response.text(), response.headers["Content-Type"]


@pytest.mark.parametrize("ready", [True, False])
async def test_the_liveness_probe_succeeds_before_and_after_the_operator_is_ready(*, ready: bool) -> None:
    assert (await ask("/livez", ready=ready))[:2] == (200, "ok")


async def test_the_liveness_probe_fails_in_a_replica_that_neither_leads_nor_competes() -> None:
    assert (await ask("/livez", ready=True, alive=False))[:2] == (503, "not competing for the Lease")


async def test_the_readiness_probe_succeeds_once_the_operator_is_ready() -> None:
    assert (await ask("/readyz"))[0] == 503
    assert (await ask("/readyz", ready=True))[0] == 200


async def test_metrics_are_served_for_prometheus() -> None:
    status, text, kind = await ask("/metrics")
    assert status == 200
    assert "etcd_operator_leader 0.0" in text
    assert kind.startswith("text/plain")


async def test_other_tasks_run_while_the_metrics_are_written() -> None:
    metrics = Metrics()
    metrics.phase.labels("shop", "orders", "Running").set(1)
    writing = asyncio.create_task(_exposition(metrics.registry))
    await asyncio.sleep(0)
    assert not writing.done()
    assert await writing == generate_latest(metrics.registry)
