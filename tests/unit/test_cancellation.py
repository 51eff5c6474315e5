"""Cancelling a task ends it, whatever else happens at that moment. The real clients call a silent loopback server."""

import ast
import asyncio
import time
from contextlib import suppress
from datetime import UTC, datetime
from pathlib import Path
from types import SimpleNamespace

import kopf
import pytest

import etcd_operator
from etcd_operator import pki
from etcd_operator.cancellation import cancellable, deadline, finish, stop
from etcd_operator.etcd.client import Endpoint
from etcd_operator.etcd.errors import EtcdError
from etcd_operator.etcd.grpc_client import GrpcEtcdClient
from etcd_operator.etcd.handshake import HandshakeError, shake_hands
from etcd_operator.kube.client import connect
from etcd_operator.kube.errors import Unreachable
from etcd_operator.kube.login import Login
from etcd_operator.observe import restore
from etcd_operator.resources.kinds import Kind
from tests.unit.virtual_time import run

TIMEOUT = 0.1
HOST = "127.0.0.1"


@pytest.fixture
async def silent():
    """A server that accepts connections and never answers."""
    held = []
    async with await asyncio.start_server(lambda _, writer: held.append(writer), HOST, 0) as server:
        yield server.sockets[0].getsockname()[1]
        for writer in held:
            writer.close()


@pytest.fixture
async def calls(silent, monkeypatch):
    """Each kind of request that the operator sends, with a short timeout."""
    monkeypatch.setattr("etcd_operator.observe.agent.PROGRESS_PORT", silent)
    monkeypatch.setattr(restore, "_PROGRESS_WITHIN", TIMEOUT)
    login = Login(lambda: kopf.ConnectionInfo(server=f"http://{HOST}:{silent}"))
    etcd, member = GrpcEtcdClient(), Endpoint("a", f"{HOST}:{silent}", None, metrics_url=f"http://{HOST}:{silent}")
    keys = pki.new_ca("client", fresh=pki.fresh(), now=datetime.now(UTC))
    async with connect(login=login, on_call=lambda *_: None, read_timeout=TIMEOUT, write_timeout=TIMEOUT) as kube:
        yield SimpleNamespace(
            read=lambda: kube.get(Kind.POD, "shop", "a"),
            write=lambda: kube.create(Kind.POD, "shop", {}),
            grpc=lambda: etcd.status(member, within=TIMEOUT),
            health=lambda: etcd.reads_ok(member, within=TIMEOUT),
            handshake=lambda: shake_hands(HOST, silent, keys.certificate, keys.key, within=TIMEOUT),
            progress=lambda: restore.download_progress(HOST),
        )
    await etcd.close()


@pytest.mark.parametrize("iterations", range(4))
@pytest.mark.parametrize("call", ["read", "write", "grpc", "health", "handshake", "progress"])
async def test_a_cancellation_that_meets_the_timeout_of_a_request_ends_the_task(calls, call, iterations):
    task = asyncio.create_task(getattr(calls, call)())
    await asyncio.sleep(TIMEOUT / 4)
    time.sleep(TIMEOUT)  # noqa: ASYNC251 - the process gets no CPU until the timeout is due
    for _ in range(iterations):
        await asyncio.sleep(0)
    was_running = task.cancel()
    (result,) = await asyncio.gather(task, return_exceptions=True)
    assert task.cancelled() == was_running, repr(result)


async def test_without_a_cancellation_each_request_times_out(calls):
    errors = {calls.read: Unreachable, calls.write: Unreachable, calls.grpc: EtcdError, calls.handshake: HandshakeError}
    for call, error in errors.items():
        with pytest.raises(error):
            await call()
    assert (await calls.health(), await calls.progress()) == (False, None)


def test_the_operator_takes_no_timeout_from_asyncio_or_aiohttp():
    def loses_cancellations(call):
        name = ast.unparse(call.func)
        if name.endswith("ClientSession"):  # its default is a timeout of five minutes
            return "timeout=aiohttp.ClientTimeout()" not in ast.unparse(call)
        if name.endswith("ClientTimeout"):
            return bool(call.args or call.keywords)
        return name in {"asyncio.wait_for", "asyncio.timeout", "asyncio.timeout_at"}

    found = {
        file.name
        for file in Path(etcd_operator.__file__).parent.rglob("*.py")
        if "asyncio" in (text := file.read_text()) or "aiohttp" in text
        for node in ast.walk(ast.parse(text))
        if isinstance(node, ast.Call) and loses_cancellations(node)
    }
    assert found == {"cancellation.py"}


async def swallow(times=1):
    """Wait, and ignore that many cancellations."""
    for _ in range(times):
        with suppress(asyncio.CancelledError):
            await asyncio.Event().wait()


@pytest.mark.parametrize("error", [None, OSError()])
def test_a_cancellation_wins_over_the_result_of_a_block(error):
    async def work():
        with cancellable():
            await swallow()
            if error:
                raise error

    async def scenario():
        task = asyncio.create_task(work())
        await asyncio.sleep(1)
        task.cancel()
        await asyncio.wait([task])
        assert task.cancelled()

    run(scenario())


def test_a_deadline_inside_a_cancellable_block_is_no_cancellation():
    async def scenario():
        with pytest.raises(TimeoutError), cancellable():
            async with deadline(1):
                await asyncio.sleep(2)

    run(scenario())


def test_stop_ends_a_task_that_ignores_cancellations_even_if_its_caller_is_cancelled():
    async def scenario():
        stubborn = asyncio.create_task(swallow(times=5))
        stopping = asyncio.create_task(stop([stubborn]))
        await asyncio.sleep(0)
        stopping.cancel()
        await asyncio.wait([stopping])
        assert stubborn.done()
        assert stopping.cancelled()

    run(scenario())


def test_a_cleanup_is_not_interrupted():
    done = []

    async def cleanup():
        await asyncio.sleep(5)
        done.append(True)

    async def scenario():
        task = asyncio.create_task(finish(cleanup()))
        await asyncio.sleep(1)
        await stop([task])
        assert (done, task.cancelled()) == ([True], True)

    run(scenario())
