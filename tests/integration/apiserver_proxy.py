"""A proxy in front of the tests' API server, which can silence watches, expire them, and throttle requests."""

import asyncio
import json
import ssl
import threading
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from pathlib import Path

import aiohttp
import yaml
from aiohttp import web

from e2e.support.apiserver import ApiServer
from e2e.support.ports import free_ports

_GONE = {"type": "ERROR", "object": {"kind": "Status", "code": 410, "reason": "Expired", "message": "too old"}}


@dataclass
class Proxy:
    """Watches pass nothing while `silent`, and end with 410 Gone when `expired` grows.

    Paths that contain `throttled` get 429, except for the Lease. Those that end with `garbled` get an invalid list.
    `passed` has the URL and the body of each response, or of each part of a watch.
    """

    server: ApiServer
    kubeconfig: Path
    silent: bool = False
    expired: int = 0
    throttled: str = ""
    garbled: str = ""
    rejected: int = 0
    passed: list = field(default_factory=list)

    async def handle(self, session, request):
        """Pass a request on."""
        if self.throttled and self.throttled in request.path and "/leases" not in request.path:
            self.rejected += 1
            body = {"kind": "Status", "code": 429, "reason": "TooManyRequests", "message": "try again later"}
            return web.json_response(body, status=429, headers={"Retry-After": "1"})
        if self.garbled and request.path.endswith(self.garbled):
            return web.json_response({"items": None})
        headers = {name: request.headers[name] for name in ("Accept", "Content-Type") if name in request.headers}
        url, data = self.server.url + request.path_qs, await request.read() or None
        async with session.request(request.method, url, headers=headers, data=data) as answer:
            if request.query.get("watch") == "true" and answer.ok:
                return await self._watch(request, answer)
            body = await answer.read()
            self.passed.append((request.path_qs, body))
            return web.Response(status=answer.status, body=body, content_type=answer.content_type)

    async def _watch(self, request, answer):
        response, expired = web.StreamResponse(headers={"Content-Type": "application/json"}), self.expired
        with suppress(ConnectionError):
            await response.prepare(request)
            while self.expired == expired and not answer.content.at_eof():
                with suppress(TimeoutError):
                    part = await asyncio.wait_for(answer.content.readany(), 0.2)
                    if not self.silent:
                        self.passed.append((request.path_qs, part))
                        await response.write(part)
            if self.expired != expired:
                await response.write(b"\n" + json.dumps(_GONE).encode() + b"\n")
        return response


@contextmanager
def proxied(server, directory):
    """Run a proxy on the loopback interface, in a thread of its own."""
    (port,) = free_ports(1)
    config = yaml.safe_load(server.kubeconfig.read_text())
    config["clusters"][0]["cluster"] = {"server": f"http://127.0.0.1:{port}"}
    proxy, started, ending = Proxy(server, directory / "kubeconfig"), threading.Event(), threading.Event()
    proxy.kubeconfig.write_text(yaml.safe_dump(config))

    async def serve():
        connector = aiohttp.TCPConnector(limit=0, ssl=ssl.create_default_context(cafile=server.ca))
        token = {"Authorization": f"Bearer {server.token}"}
        async with aiohttp.ClientSession(
            connector=connector, headers=token, timeout=aiohttp.ClientTimeout()
        ) as session:
            handler = web.Server(lambda request: proxy.handle(session, request), handler_cancellation=True)
            runner = web.ServerRunner(handler, shutdown_timeout=1)
            await runner.setup()
            await web.TCPSite(runner, "127.0.0.1", port).start()
            started.set()
            await asyncio.to_thread(ending.wait)
            await runner.cleanup()

    thread = threading.Thread(target=asyncio.run, args=(serve(),))
    thread.start()
    try:
        assert started.wait(60)
        yield proxy
    finally:
        ending.set()
        thread.join()
