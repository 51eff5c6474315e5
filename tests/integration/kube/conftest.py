"""The operator's Kubernetes client, connected to the API server of the session."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING
from uuid import uuid4

import pytest
import pytest_asyncio

from etcd_operator.kube.client import KubeClient, connect

if TYPE_CHECKING:
    from collections.abc import AsyncIterator

    from e2e.support.apiserver import ApiServer


@dataclass
class Connection:
    """A client, and the requests that it has reported."""

    kube: KubeClient
    calls: list[tuple[str, str, int]]


@pytest_asyncio.fixture
async def connection(apiserver: ApiServer, monkeypatch) -> AsyncIterator[Connection]:
    """A client with the administrator's credentials."""
    calls = list[tuple[str, str, int]]()
    monkeypatch.delenv("KUBERNETES_SERVICE_HOST", raising=False)
    monkeypatch.setenv("KUBECONFIG", str(apiserver.kubeconfig))
    async with connect(
        on_call=lambda verb, kind, code: calls.append((verb, kind.value.plural, code)), read_timeout=30
    ) as kube:
        yield Connection(kube, calls)


@pytest.fixture
def kube(connection: Connection) -> KubeClient:
    """The client alone."""
    return connection.kube


@pytest.fixture
def namespace(apiserver: ApiServer) -> str:
    """A namespace for this test only."""
    name = f"test-{uuid4().hex[:8]}"
    apiserver.request("POST", "/api/v1/namespaces", {"metadata": {"name": name}})
    return name
