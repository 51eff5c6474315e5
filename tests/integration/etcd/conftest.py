"""Servers and clients for tests with real etcd. Most tests run with every supported minor version."""

from collections.abc import AsyncIterator, Iterator

import pytest

from e2e.support.versions import each_etcd
from etcd_operator.etcd.grpc_client import GrpcEtcdClient
from etcd_operator.etcd.versions import Version
from tests.integration.etcd_servers import STABLE_LEADER, VERSIONS, CAs, Lab, Server, ensure_images


@pytest.fixture(scope="session", autouse=True)
def images(etcd_versions: tuple[str, ...]) -> None:
    """Load the images that the tests start."""
    ensure_images(etcd_versions)


@pytest.fixture(scope="session", params=each_etcd(VERSIONS))
def version(request: pytest.FixtureRequest) -> Version:
    """Each supported minor version."""
    found: Version = request.param
    return found


@pytest.fixture
def lab(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Lab]:
    """Creates servers for this test only."""
    lab = Lab(tmp_path_factory.mktemp("etcd"))
    try:
        yield lab
    finally:
        lab.close()


@pytest.fixture
async def client() -> AsyncIterator[GrpcEtcdClient]:
    """A client that is closed after the test."""
    client = GrpcEtcdClient()
    try:
        yield client
    finally:
        await client.close()


@pytest.fixture(scope="session")
def cas() -> CAs:
    """The CAs of clusters with TLS."""
    return CAs.new()


@pytest.fixture(scope="module")
async def trio(version: Version, cas: CAs, tmp_path_factory: pytest.TempPathFactory) -> AsyncIterator[list[Server]]:
    """Three healthy members with mutual TLS. Tests must leave them unchanged."""
    lab = Lab(tmp_path_factory.mktemp("trio"))
    client = GrpcEtcdClient()
    try:
        yield await lab.connected_cluster(client, version, 3, cas=cas, arguments=STABLE_LEADER)
    finally:
        await client.close()
        lab.close()
