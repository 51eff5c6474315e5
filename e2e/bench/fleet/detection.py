"""Measures how soon a status reports a member that hangs, while other clusters keep the operator busy."""

import asyncio
import json
import ssl
import time
from collections.abc import Sequence

import aiohttp

from e2e.bench.fleet.setup import Cluster, Fleet
from e2e.bench.results import NotMeasuredError
from etcd_operator.kube.client import path
from etcd_operator.resources.kinds import Kind

FAILURES_APART = 0.53
"""Seconds between two failures. It is no divisor of the probes' interval, so failures happen at all phases."""

BUSY_AFTER = 20.0
REPORTED_WITHIN = 120.0


async def seconds(fleet: Fleet, *, waiting: Sequence[Cluster], failing: Sequence[Cluster]) -> list[float]:
    """Return the time from the failure to `Degraded` for each of the `failing` clusters, which then recover.

    Meanwhile, a member of each `waiting` cluster rejects all calls. Raises NotMeasuredError if no status changes.
    """
    degraded = {cluster.namespace: asyncio.Event() for cluster in (*waiting, *failing)}

    async def fail(cluster: Cluster, state: str, after: float) -> float:
        await asyncio.sleep(after)
        if degraded[cluster.namespace].is_set():
            raise NotMeasuredError(f"{cluster.namespace} was Degraded before its member failed")
        await asyncio.to_thread(fleet.set_member, cluster.members[0], state)
        began = time.monotonic()
        try:
            await asyncio.wait_for(degraded[cluster.namespace].wait(), REPORTED_WITHIN)
        except TimeoutError:
            raise NotMeasuredError(f"the status of {cluster.namespace} doesn't report its failed member") from None
        return time.monotonic() - began

    async def fail_and_recover(number: int, cluster: Cluster) -> float:
        taken = await fail(cluster, "hanging", BUSY_AFTER + number * FAILURES_APART)
        await asyncio.to_thread(fleet.set_member, cluster.members[0], "")
        return taken

    watching = asyncio.create_task(_watch(fleet, degraded))
    try:
        await asyncio.gather(*(fail(cluster, "failing", 0) for cluster in waiting))
        return await asyncio.gather(*(fail_and_recover(number, cluster) for number, cluster in enumerate(failing)))
    finally:
        watching.cancel()
        await asyncio.gather(watching, return_exceptions=True)


async def _watch(fleet: Fleet, degraded: dict[str, asyncio.Event]) -> None:
    server, clusters = fleet.server, path(Kind.CLUSTER, None)
    version = server.request("GET", f"{clusters}?limit=1")["metadata"]["resourceVersion"]
    headers, trust = {"Authorization": f"Bearer {server.token}"}, ssl.create_default_context(cafile=server.ca)
    async with (
        aiohttp.ClientSession(headers=headers, timeout=aiohttp.ClientTimeout(), read_bufsize=2**20) as session,
        session.get(f"{server.url}{clusters}?watch=true&resourceVersion={version}", ssl=trust) as response,
    ):
        async for line in response.content:
            body = json.loads(line)["object"]
            conditions = {each["type"]: each["status"] for each in body["status"]["conditions"]}
            if conditions["Degraded"] == "True" and (event := degraded.get(body["metadata"]["namespace"])):
                event.set()
