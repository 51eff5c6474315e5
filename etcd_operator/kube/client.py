"""Implements the `Kube` port with the asyncio client of the `kubernetes` package.

Only its connections, authentication and TLS are used. Objects stay decoded JSON, because the package's models take
memory and CPU time in every reconcile and drop unknown fields.
"""

from __future__ import annotations

import asyncio
import json
import os
import socket
from contextlib import aclosing, asynccontextmanager, nullcontext
from http import HTTPStatus
from typing import TYPE_CHECKING, Any
from urllib.parse import quote, urlencode

import aiohttp
from kubernetes.aio import config
from kubernetes.aio.client import ApiClient, Configuration
from kubernetes.aio.client.rest import RESTClientObject

from etcd_operator.cancellation import deadline
from etcd_operator.kube import errors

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

DEAD_AFTER = 10
"""Seconds without any packet from the other side after which a connection is closed, even while a response is pending.
"""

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

    Reads use `api`. Writes use `writes`, or `api` if it is None. `on_call(verb, kind, code)` is called for every
    request; code 0 means that there was no response. Timeouts are in seconds.
    """

    def __init__(
        self,
        api: ApiClient,
        *,
        on_call: Callable[[str, Kind, int], None],
        writes: ApiClient | None = None,
        read_timeout: float = READ_TIMEOUT,
        write_timeout: float = WRITE_TIMEOUT,
    ) -> None:
        self._reads = (api, read_timeout)
        self._writes = (writes or api, write_timeout)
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
        api, timeout = self._reads if method == "GET" else self._writes
        try:
            async with self._readers if method == "GET" else nullcontext(), deadline(timeout):
                _, url, headers, _, _ = await api.param_serialize(
                    method, resource_path, header_params=headers, auth_settings=["BearerToken"]
                )
                response = await api.call_api(method, url, headers, body=body, _request_timeout=aiohttp.ClientTimeout())
                if streams and response.status == HTTPStatus.OK:
                    response.response.close()
                    answer = b"{}"
                else:
                    answer = await response.read()
                code, retry_after = response.status, response.getheader("Retry-After")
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
    *, on_call: Callable[[str, Kind, int], None], write_timeout: float = WRITE_TIMEOUT
) -> AsyncIterator[KubeClient]:
    """Return a client that uses the Pod's service account, or else the kubeconfig from KUBECONFIG."""
    configuration = Configuration()
    # Python 3.13 and later reject certificates without an authority key identifier, which older API servers have.
    configuration.disable_strict_ssl_verification = True
    # Like kopf, ignore proxies that only the environment names. Also, ~/.netrc would be read before each request.
    configuration.client_session_kwargs = {"trust_env": False}
    if "KUBERNETES_SERVICE_HOST" in os.environ:
        config.load_incluster_config(client_configuration=configuration)
    else:
        await config.load_kube_config(client_configuration=configuration)
    async with _api(configuration, READ_CONNECTIONS) as reads, _api(configuration, WRITE_CONNECTIONS) as writes:
        yield KubeClient(reads, writes=writes, on_call=on_call, write_timeout=write_timeout)


def _api(configuration: Configuration, connections: int) -> ApiClient:
    """Return an API client with its own connection pool, sized by the current configuration."""
    configuration.connection_pool_maxsize = connections
    api = ApiClient(configuration)
    api.rest_client = _Connections(configuration)
    return api


class _Connections(RESTClientObject):
    """The package's connections, with sockets that detect when the other machine is gone."""

    def _create_connector(self) -> aiohttp.TCPConnector:
        return aiohttp.TCPConnector(limit=self.maxsize, ssl=self.ssl_context, socket_factory=open_socket)


def open_socket(address: aiohttp.AddrInfoType) -> socket.socket:
    """Return a socket for `address` whose connection fails `DEAD_AFTER` seconds after the other machine has died.

    Otherwise, a write would wait for a dead API server as long as for a slow one.
    """
    family, kind, protocol, _, _ = address
    opened = socket.socket(family, kind, protocol)
    opened.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
    opened.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPIDLE, DEAD_AFTER // 2)
    opened.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPINTVL, 1)
    opened.setsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT, DEAD_AFTER * 1000)
    return opened
