"""Implements the `Kube` port with HTTP requests. Objects stay decoded JSON (docs/adr/0005-kubernetes-port.md)."""

from __future__ import annotations

import asyncio
import json
from contextlib import aclosing, asynccontextmanager, nullcontext
from http import HTTPStatus
from typing import TYPE_CHECKING, Any
from urllib.parse import quote, urlencode

import aiohttp

from etcd_operator.cancellation import deadline
from etcd_operator.kube import errors
from etcd_operator.kube.login import Login

if TYPE_CHECKING:
    from collections.abc import AsyncGenerator, AsyncIterator, Callable, Sequence

    from etcd_operator.kube.port import Json, Precondition
    from etcd_operator.resources.kinds import Kind

READ_TIMEOUT = 4.0
"""Timeout in seconds for a read, including the response body. It begins when a connection is free."""

WRITE_TIMEOUT = 65.0
"""Timeout in seconds for a write. Each admission webhook may take 30 s, and the API server gives up after 60 s."""

READ_CONNECTIONS, WRITE_CONNECTIONS = 64, 256
"""Connection limits. Writes have their own connections, so that slow webhooks don't delay reads."""

PAGE_SIZE, SMALL_PAGE = 500, 100
"""Objects in one response: of a list that is kept whole, and of one that is processed by page."""

_MERGE_PATCH = "application/merge-patch+json"


def path(kind: Kind, namespace: str | None, name: str | None = None, *, status: bool = False) -> str:
    """Return the URL path of a collection or an object."""
    resource = kind.value
    group = f"/apis/{resource.api_version}" if "/" in resource.api_version else f"/api/{resource.api_version}"
    parts = [group]
    if namespace is not None:
        parts += ["namespaces", quote(namespace)]
    parts.append(resource.plural)
    if name is not None:
        parts.append(quote(name))
    if status:
        parts.append("status")
    return "/".join(parts)


class KubeClient:
    """Talks to the API server over HTTPS.

    `reads` and `writes` are each a session and its timeout in seconds. `on_call(verb, kind, code)` is called for every
    request; code 0 means that there was no response.
    """

    def __init__(
        self,
        login: Login,
        *,
        reads: tuple[aiohttp.ClientSession, float],
        writes: tuple[aiohttp.ClientSession, float],
        on_call: Callable[[str, Kind, int], None],
    ) -> None:
        self._login = login
        self._reads = reads
        self._writes = writes
        self._on_call = on_call
        self._readers = asyncio.Semaphore(READ_CONNECTIONS)

    def is_congested(self) -> bool:
        """Return whether all connections for reads are in use."""
        return self._readers.locked()

    async def get(self, kind: Kind, namespace: str | None, name: str) -> Json:
        """See `Kube.get`."""
        return await self._call("get", kind, path(kind, namespace, name))

    async def list(
        self, kind: Kind, namespace: str | None, *, labels: str = "", fields: str = "", limit: int | None = None
    ) -> list[Json]:
        """See `Kube.list`. Without a resourceVersion, the API server returns its newest state."""
        pages = self._pages(kind, namespace, limit or PAGE_SIZE, labelSelector=labels, fieldSelector=fields)
        async with aclosing(pages):
            return [*await anext(pages)] if limit is not None else [body async for page in pages for body in page]

    def pages(self, kind: Kind, namespace: str | None, *, fields: str = "") -> AsyncIterator[Sequence[Json]]:
        """See `Kube.pages`."""
        return self._pages(kind, namespace, SMALL_PAGE, fieldSelector=fields)

    async def _pages(
        self, kind: Kind, namespace: str | None, size: int, **selectors: str
    ) -> AsyncGenerator[Sequence[Json], None]:
        query = {"limit": str(size)} | {name: value for name, value in selectors.items() if value}
        while True:
            page = await self._call("list", kind, f"{path(kind, namespace)}?{urlencode(query)}")
            yield page["items"]
            if not (more := page["metadata"].get("continue")):
                return
            query["continue"] = more

    async def may_watch(self, kind: Kind) -> bool:
        """Return whether the operator's role allows a watch of all objects of a kind. Raises other KubeErrors."""
        query = urlencode({"watch": "true", "fieldSelector": "metadata.name=none"})
        try:
            await self._call("list", kind, f"{path(kind, None)}?{query}", streams=True)
        except errors.Refused as error:
            if error.code != HTTPStatus.FORBIDDEN:
                raise
            return False
        return True

    async def create(self, kind: Kind, namespace: str, body: Json, *, dry_run: bool = False) -> Json:
        """See `Kube.create`."""
        query = "?dryRun=All" if dry_run else ""
        return await self._call("create", kind, path(kind, namespace) + query, method="POST", body=body)

    async def patch(
        self, kind: Kind, namespace: str, name: str, patch: Json, *, precondition: Precondition, status: bool = False
    ) -> Json:
        """See `Kube.patch`. The API server checks the resourceVersion in the patch's metadata.

        A UID alone isn't enough: the status of another object with the same name would be changed (tested with
        Kubernetes 1.35).
        """
        if precondition.resource_version is None:
            raise ValueError(f"a patch of {kind.value.kind} {name} needs the resourceVersion that was observed")
        held = {"uid": precondition.uid, "resourceVersion": precondition.resource_version}
        body = {**patch, "metadata": {**patch.get("metadata", {}), **held}}
        return await self._call(
            "patch", kind, path(kind, namespace, name, status=status), method="PATCH", body=body, content=_MERGE_PATCH
        )

    async def delete(
        self, kind: Kind, namespace: str, name: str, *, precondition: Precondition, grace_seconds: int | None = None
    ) -> None:
        """See `Kube.delete`."""
        held = {"uid": precondition.uid}
        if precondition.resource_version is not None:
            held["resourceVersion"] = precondition.resource_version
        body: Json = {"preconditions": held, "propagationPolicy": "Background"}
        if grace_seconds is not None:
            body["gracePeriodSeconds"] = grace_seconds
        await self._call("delete", kind, path(kind, namespace, name), method="DELETE", body=body)

    async def _call(
        self,
        verb: str,
        kind: Kind,
        resource_path: str,
        *,
        method: str = "GET",
        body: Json | None = None,
        content: str = "application/json",
        streams: bool = False,
    ) -> Json:
        """Return the response. If it `streams`, only an error is read, and success is an empty object."""
        headers = {"Accept": "application/json", "Content-Type": content}
        code, answer = 0, b""
        retry_after: str | None = None
        session, timeout = self._reads if method == "GET" else self._writes
        try:
            async with self._readers if method == "GET" else nullcontext(), deadline(timeout):
                url, headers = self._login.server + resource_path, headers | self._login.headers()
                async with session.request(method, url, headers=headers, json=body) as response:
                    answer = b"{}" if streams and response.status == HTTPStatus.OK else await response.read()
                    code, retry_after = response.status, response.headers.get("Retry-After")
        except (aiohttp.ClientError, TimeoutError, OSError) as error:
            cause = str(error) or type(error).__name__
            raise errors.Unreachable(f"the API server did not answer: {cause}") from error
        finally:
            self._on_call(verb, kind, code)
        decoded = _decode(answer)
        if code >= 400:  # noqa: PLR2004 - HTTP's own border
            said = {"message": answer.decode(errors="replace").strip()} if decoded is None else decoded
            raise errors.from_response(code, said, retry_after=_seconds(retry_after))
        if decoded is None:
            raise errors.Unreachable(f"what answered with {code} is not an API server")
        return decoded


def _decode(answer: bytes) -> Json | None:
    """Return the JSON object in `answer`, or None if there is none, for example in a proxy's error page."""
    try:
        decoded: Any = json.loads(answer)
    except ValueError:
        return None
    return decoded if isinstance(decoded, dict) else None


def _seconds(retry_after: str | None) -> float | None:
    return float(retry_after) if retry_after is not None and retry_after.isdigit() else None


@asynccontextmanager
async def connect(
    *,
    on_call: Callable[[str, Kind, int], None],
    login: Login | None = None,
    read_timeout: float = READ_TIMEOUT,
    write_timeout: float = WRITE_TIMEOUT,
) -> AsyncIterator[KubeClient]:
    """Return a client. By default, it uses the Pod's service account, or else the kubeconfig from KUBECONFIG."""
    login = login or Login()
    async with login.session(READ_CONNECTIONS) as reads, login.session(WRITE_CONNECTIONS) as writes:
        yield KubeClient(login, reads=(reads, read_timeout), writes=(writes, write_timeout), on_call=on_call)
