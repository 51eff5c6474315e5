"""A real API server with the objects of a cluster, as a stopped operator has left them. No member runs."""

import secrets
from pathlib import Path

import pytest

from e2e.support.plugin import Plugin
from tests.integration.plugin.objects import Shop

CRDS = Path(__file__).parents[3] / "crds"


@pytest.fixture(scope="session")
def definitions(apiserver):
    """The API server serves the CRDs."""
    for definition in sorted(CRDS.glob("*.yaml")):
        apiserver.install(definition)


@pytest.fixture
def shop(apiserver, definitions):  # noqa: ARG001
    """A namespace with the cluster "orders"."""
    return Shop(apiserver, f"shop-{secrets.token_hex(3)}").fill()


@pytest.fixture
def plugin(apiserver, shop, monkeypatch):
    """The plugin in that namespace."""
    monkeypatch.setenv("KUBECTL_ETCD_LEASE", f"{shop.namespace}/etcd-operator")
    return Plugin(apiserver.kubeconfig, shop.namespace)
