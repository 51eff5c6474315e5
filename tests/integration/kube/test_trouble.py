"""The Kubernetes client with an API server that is slow, unavailable, rejects the client, or isn't one."""

from __future__ import annotations

import asyncio
import secrets
from contextlib import asynccontextmanager
from typing import TYPE_CHECKING

import kopf
import pytest

from etcd_operator.kube.client import KubeClient, connect
from etcd_operator.kube.errors import KubeError, NotFound, Refused, ServerFailed, Unreachable
from etcd_operator.kube.login import Login
from etcd_operator.resources.kinds import Kind
from tests.integration.kube.objects import a_secret

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Awaitable, Callable

    from e2e.support.apiserver import ApiServer


def client_of(host, *, token=None, ca=None, on_call=lambda *_: None, read_timeout=30):
    """Connect to `host`."""
    login = Login(lambda: kopf.ConnectionInfo(server=host, token=token, ca_path=ca))
    return connect(login=login, on_call=on_call, read_timeout=read_timeout, write_timeout=30)


@asynccontextmanager
async def answering(
    handler: Callable[[asyncio.StreamReader, asyncio.StreamWriter], Awaitable[None]],
    *,
    read_timeout: float = 30,
) -> AsyncIterator[tuple[KubeClient, list[int]]]:
    """Run a server with `handler`. Yield a client for it, and the status codes that the client reports."""
    codes: list[int] = []

    async def handle(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        try:
            await handler(reader, writer)
        finally:
            writer.close()

    server = await asyncio.start_server(handle, "127.0.0.1", 0)
    port = server.sockets[0].getsockname()[1]
    try:
        async with client_of(
            f"http://127.0.0.1:{port}", on_call=lambda _verb, _kind, code: codes.append(code), read_timeout=read_timeout
        ) as kube:
            yield kube, codes
    finally:
        server.close()
        await server.wait_closed()


def http(status: str, body: str, *headers: str) -> bytes:
    """Return a complete HTTP response."""
    head = [f"HTTP/1.1 {status}", f"Content-Length: {len(body)}", "Connection: close", *headers]
    return ("\r\n".join(head) + "\r\n\r\n" + body).encode()


def says(answer: bytes) -> Callable[[asyncio.StreamReader, asyncio.StreamWriter], Awaitable[None]]:
    """Return a handler that sends `answer` to every request."""

    async def handle(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await reader.readuntil(b"\r\n\r\n")
        writer.write(answer)
        await writer.drain()

    return handle


async def test_a_call_ends_at_its_deadline_if_the_server_never_answers() -> None:
    async def silent(reader: asyncio.StreamReader, _writer: asyncio.StreamWriter) -> None:
        await reader.read()

    async with answering(silent, read_timeout=0.5) as (kube, codes):
        async with asyncio.timeout(60):
            with pytest.raises(Unreachable, match="did not answer"):
                await kube.get(Kind.SECRET, "shop", "orders-client")
        assert codes == [0]


async def test_a_write_has_a_later_deadline_than_a_read() -> None:
    given_up = asyncio.Event()

    async def slow(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await reader.readuntil(b"\r\n\r\n")
        await given_up.wait()
        writer.write(http("201 Created", "{}"))

    async with answering(slow, read_timeout=0.5) as (kube, codes):
        creating = asyncio.create_task(kube.create(Kind.SERVICE, "shop", {}))
        with pytest.raises(Unreachable):
            await kube.get(Kind.SERVICE, "shop", "orders")
        given_up.set()
        assert await creating == {}
        assert codes == [0, 201]


async def test_a_call_ends_at_its_deadline_if_the_response_never_ends() -> None:
    async def endless(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await reader.readuntil(b"\r\n\r\n")
        writer.write(b"HTTP/1.1 200 OK\r\nContent-Length: 1000\r\n\r\n{")
        await writer.drain()
        await reader.read()

    async with answering(endless, read_timeout=0.5) as (kube, _):
        with pytest.raises(Unreachable):
            await kube.get(Kind.SECRET, "shop", "orders-client")


async def test_an_incomplete_response_counts_as_unreachable() -> None:
    broken = b"HTTP/1.1 200 OK\r\nContent-Length: 1000\r\n\r\n{"
    async with answering(says(broken)) as (kube, _):
        with pytest.raises(Unreachable):
            await kube.list(Kind.SECRET, "shop")


async def test_an_address_without_a_server_is_unreachable() -> None:
    async with client_of("http://127.0.0.1:1") as kube:
        with pytest.raises(Unreachable):
            await kube.list(Kind.SECRET, "shop")


@pytest.mark.parametrize(
    "answer",
    [
        http("200 OK", "<html>welcome</html>", "Content-Type: text/html"),
        http("200 OK", "[]"),
        http("200 OK", ""),
        http("200 OK", '"text"'),
    ],
    ids=["HTML", "a JSON list", "an empty body", "a JSON string"],
)
async def test_a_server_that_is_no_api_server_counts_as_unreachable(answer: bytes) -> None:
    async with answering(says(answer)) as (kube, _):
        with pytest.raises(Unreachable, match="not an API server"):
            await kube.get(Kind.LEASE, "shop", "etcd-operator")


async def test_no_read_may_be_answered_from_a_cache() -> None:
    asked: list[bytes] = []
    first = '{"items": [{"metadata": {"name": "one"}}], "metadata": {"continue": "page-2"}}'
    second = '{"items": [{"metadata": {"name": "two"}}], "metadata": {}}'

    async def pages(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        request = await reader.readuntil(b"\r\n\r\n")
        asked.append(request.splitlines()[0])
        writer.write(http("200 OK", second if b"continue=page-2" in request else first))
        await writer.drain()

    async with answering(pages) as (kube, _):
        found = await kube.list(Kind.POD, "shop", labels="app=etcd", fields="spec.nodeName=a")
        await kube.get(Kind.CLUSTER, "shop", "orders")
    assert [body["metadata"]["name"] for body in found] == ["one", "two"]
    assert len(asked) == 3
    # With a resourceVersion, such as 0, the API server may answer from an outdated cache.
    assert not [line for line in asked if b"resourceVersion" in line]


async def test_the_retry_delay_of_a_busy_server_is_reported() -> None:
    body = '{"kind": "Status", "message": "storage is (re)initializing", "reason": "TooManyRequests"}'
    async with answering(says(http("429 Too Many Requests", body, "Retry-After: 7"))) as (kube, codes):
        with pytest.raises(ServerFailed, match="initializing") as failed:
            await kube.get(Kind.SECRET, "shop", "orders-client")
        assert failed.value.retry_after == 7
        assert codes == [429]


async def test_an_error_without_json_is_reported_with_its_text() -> None:
    async with answering(says(http("502 Bad Gateway", "upstream away"))) as (kube, _):
        with pytest.raises(ServerFailed, match="upstream away"):
            await kube.get(Kind.SECRET, "shop", "orders-client")


async def test_a_404_that_is_not_from_an_api_server_does_not_mean_that_an_object_is_gone() -> None:
    async with answering(says(http("404 Not Found", "<html>no such page</html>"))) as (kube, _):
        with pytest.raises(KubeError, match="no such page") as failed:
            await kube.get(Kind.CLUSTER, "shop", "orders")
        assert not isinstance(failed.value, NotFound)


async def test_an_unknown_token_is_rejected(apiserver: ApiServer) -> None:
    async with client_of(apiserver.url, token=secrets.token_hex(8), ca=str(apiserver.ca)) as kube:
        with pytest.raises(Refused) as refused:
            await kube.list(Kind.SECRET, "default")
        assert refused.value.code == 401


async def test_a_missing_permission_is_reported(apiserver: ApiServer) -> None:
    async with client_of(apiserver.url, ca=str(apiserver.ca)) as kube:
        with pytest.raises(Refused, match='cannot create resource "secrets"') as refused:
            await kube.create(Kind.SECRET, "default", a_secret())
        assert refused.value.code == 403


async def test_a_server_with_an_untrusted_certificate_is_unreachable(apiserver: ApiServer) -> None:
    async with client_of(apiserver.url, token=apiserver.token) as kube:
        with pytest.raises(Unreachable, match=r"(?i)certificate"):
            await kube.list(Kind.SECRET, "default")


async def test_a_replaced_token_is_used_without_a_restart(apiserver, tmp_path, monkeypatch):
    kubeconfig, valid = tmp_path / "kubeconfig", apiserver.kubeconfig.read_text()
    kubeconfig.write_text(valid.replace(apiserver.token, "expired"))
    monkeypatch.delenv("KUBERNETES_SERVICE_HOST", raising=False)
    monkeypatch.setenv("KUBECONFIG", str(kubeconfig))
    monkeypatch.setattr("etcd_operator.kube.login.READ_AGAIN_AFTER", 0)
    async with connect(on_call=lambda *_: None, read_timeout=30) as kube:
        with pytest.raises(Refused, match="Unauthorized"):
            await kube.list(Kind.SERVICE, "default")
        kubeconfig.write_text(valid)
        await kube.list(Kind.SERVICE, "default")
        kubeconfig.unlink()
        await kube.list(Kind.SERVICE, "default")
