"""Connections to the API server."""

from __future__ import annotations

import asyncio
import socket
from unittest.mock import AsyncMock

import pytest

from etcd_operator.kube.client import DEAD_AFTER, READ_CONNECTIONS, READ_TIMEOUT, WRITE_TIMEOUT, KubeClient, open_socket
from etcd_operator.kube.errors import Unreachable
from etcd_operator.resources.kinds import Kind
from tests.unit.virtual_time import now, run


def test_a_dead_connection_is_closed_long_before_the_timeout_of_a_write() -> None:
    with open_socket((socket.AF_INET, socket.SOCK_STREAM, 0, "", ("127.0.0.1", 6443))) as opened:
        assert opened.getsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE)
        assert opened.getsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPIDLE) < DEAD_AFTER
        assert opened.getsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT) == DEAD_AFTER * 1000
    assert DEAD_AFTER < WRITE_TIMEOUT / 4


def test_a_write_may_take_as_long_as_the_api_server_allows() -> None:
    request_timeout = 60
    assert WRITE_TIMEOUT > request_timeout > READ_TIMEOUT


def unresponsive_api() -> AsyncMock:
    """Return an API client whose requests get no response."""

    async def wait(*_args: object, **_kwargs: object) -> None:
        await asyncio.Event().wait()

    return AsyncMock(param_serialize=AsyncMock(return_value=("", "", {}, None, None)), call_api=AsyncMock(wraps=wait))


def test_reads_and_writes_have_their_own_connections_and_timeouts() -> None:
    async def scenario() -> None:
        reads, writes = unresponsive_api(), unresponsive_api()
        kube = KubeClient(reads, writes=writes, on_call=lambda *_: None)
        with pytest.raises(Unreachable):
            await kube.get(Kind.SERVICE, "shop", "orders")
        assert now() == READ_TIMEOUT
        with pytest.raises(Unreachable):
            await kube.create(Kind.SERVICE, "shop", {})
        assert now() == READ_TIMEOUT + WRITE_TIMEOUT
        assert (reads.call_api.call_count, writes.call_api.call_count) == (1, 1)

    run(scenario())


def test_the_timeout_of_a_read_begins_when_it_gets_a_connection():
    async def scenario():
        kube = KubeClient(unresponsive_api(), on_call=lambda *_: None)
        reads = (kube.get(Kind.SERVICE, "shop", "orders") for _ in range(READ_CONNECTIONS + 1))
        failures = asyncio.gather(*reads, return_exceptions=True)
        await asyncio.sleep(1)
        assert kube.is_congested()
        await failures
        assert (now(), kube.is_congested()) == (2 * READ_TIMEOUT, False)

    run(scenario())
