"""An application that writes continuously. It runs in a process of its own, so that the benchmark can't delay it."""

import asyncio
import json
import signal
import subprocess
import sys
import time
from base64 import b64decode, b64encode
from collections.abc import Callable, Sequence
from types import TracebackType
from typing import Any, Final, Self

from e2e.bench.application import EtcdClient, SupportsPut, WriteError
from e2e.bench.history import History, Write
from e2e.bench.results import NotMeasuredError
from etcd_operator.etcd.client import Endpoint, Tls

RATE: Final = 50
"""Writes per second."""

DEADLINE: Final = 1.0
"""The timeout of a write, in seconds."""

FIRST_WITHIN: Final = 30.0
"""The timeout for the first acknowledgement, in seconds."""

READY: Final = "the first write is acknowledged"


class Writer:
    """Writes `RATE` times per second while the context is open, without waiting for earlier writes.

    It uses the first endpoint until a write fails there, then the next one, and so on in turn. A Service is one
    endpoint. Keys are `<prefix>/<number>`, each written once, with the number as value. Entering the context raises
    NotMeasuredError if no write is acknowledged within `FIRST_WITHIN` seconds.
    """

    def __init__(self, endpoints: Sequence[Endpoint], *, prefix: str) -> None:
        self._config = json.dumps({"prefix": prefix, "endpoints": [encode_endpoint(at) for at in endpoints]})
        self._lines: list[str] = []
        self._process: subprocess.Popen[str] | None = None

    def __enter__(self) -> Self:
        command = [sys.executable, "-m", "e2e.bench.writer"]
        process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        assert process.stdin is not None
        assert process.stdout is not None
        process.stdin.write(self._config)
        process.stdin.close()
        if process.stdout.readline().rstrip() != READY:
            process.stdout.close()
            process.wait()
            raise NotMeasuredError(f"no write was acknowledged within {FIRST_WITHIN:.0f} s")
        self._process = process
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, at: TracebackType | None) -> None:
        process = self._process
        assert process is not None
        assert process.stdout is not None
        process.send_signal(signal.SIGTERM)
        with process.stdout:
            self._lines = process.stdout.readlines()
        process.wait()

    def history(self) -> History:
        """Return all writes. They are complete once the context is closed."""
        return History.read(self._lines)


async def write(
    client: SupportsPut,
    endpoints: Sequence[Endpoint],
    *,
    prefix: str,
    until: asyncio.Event,
    ready: Callable[[], None] = lambda: None,
) -> list[Write]:
    """Write until `until` is set. Return all writes, including those that were in progress at the end.

    `ready()` is called once, at the first acknowledgement.
    """
    turn = 0
    waiting = True

    async def one(number: int) -> Write:
        nonlocal turn, waiting
        used, sent = turn, time.monotonic()
        try:
            key, value = f"{prefix}/{number}".encode(), str(number).encode()
            await client.put(endpoints[used % len(endpoints)], key, value, within=DEADLINE)
        except WriteError as error:
            if turn == used:
                turn += 1
            return Write(number, sent, None, str(error))
        acknowledged = time.monotonic()
        if waiting:
            waiting = False
            ready()
        return Write(number, sent, acknowledged)

    began = time.monotonic()
    writes: list[asyncio.Task[Write]] = []
    while not until.is_set():
        writes.append(asyncio.create_task(one(len(writes))))
        pause = began + len(writes) / RATE - time.monotonic()
        await asyncio.sleep(max(pause, 0))
    return await asyncio.gather(*writes)


def encode_endpoint(at: Endpoint) -> dict[str, Any]:
    """Return the endpoint as JSON. The credentials in it are only sent to the writer's standard input."""
    tls = at.tls
    if tls is None:
        return {"member": at.member, "address": at.address}
    files = {"ca": tls.ca, "certificate": tls.certificate, "key": tls.key}
    encoded = {name: b64encode(pem).decode() for name, pem in files.items() if pem is not None}
    return {"member": at.member, "address": at.address, "tls": encoded, "server_name": tls.server_name}


def decode_endpoint(data: dict[str, Any]) -> Endpoint:
    """Return the endpoint that `encode_endpoint` has encoded."""
    if "tls" not in data:
        return Endpoint(data["member"], data["address"], None)
    files = {name: b64decode(pem) for name, pem in data["tls"].items()}
    tls = Tls(files["ca"], files.get("certificate"), files.get("key"), data["server_name"])
    return Endpoint(data["member"], data["address"], tls)


async def _main() -> None:
    config = json.load(sys.stdin)
    until = asyncio.Event()
    loop = asyncio.get_running_loop()
    loop.add_signal_handler(signal.SIGTERM, until.set)
    too_late = loop.call_later(FIRST_WITHIN, until.set)

    def ready() -> None:
        too_late.cancel()
        print(READY, flush=True)

    endpoints = [decode_endpoint(data) for data in config["endpoints"]]
    client = EtcdClient()
    for done in await write(client, endpoints, prefix=config["prefix"], until=until, ready=ready):
        print(done.line())
    await client.close()


if __name__ == "__main__":
    asyncio.run(_main())
