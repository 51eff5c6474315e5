"""Creates and reads EtcdClusters for tests of the API."""

from __future__ import annotations

import re
from copy import deepcopy
from dataclasses import dataclass
from typing import TYPE_CHECKING
from uuid import uuid4

if TYPE_CHECKING:
    from e2e.support.apiserver import ApiServer, Json, RefusedError

API_VERSION = "etcd-operator.dev/v1alpha1"
COLLECTION = f"/apis/{API_VERSION}/namespaces/default/etcdclusters"


def merged(base: Json, change: Json) -> Json:
    """Return `base` with `change` applied as a JSON merge patch."""
    result = deepcopy(base)
    for key, value in change.items():
        if isinstance(value, dict) and isinstance(result.get(key), dict):
            result[key] = merged(result[key], value)
        elif value is None:
            result.pop(key, None)
        else:
            result[key] = deepcopy(value)
    return result


def cluster(change: Json | None = None, *, name: str | None = None) -> Json:
    """Return a minimal EtcdCluster with `change` merged into its spec. By default, its name is unique."""
    return {
        "apiVersion": API_VERSION,
        "kind": "EtcdCluster",
        "metadata": {"name": name or f"orders-{uuid4().hex[:8]}"},
        "spec": merged({"replicas": 3, "version": "3.6.18"}, change or {}),
    }


def explanation(error: RefusedError) -> str:
    """Return the message without the rejected value or its type, which each Kubernetes version shows differently."""
    return re.sub(r'Invalid value: (("[^"]*"|-?\d+): )?', "", error.message)


@dataclass(frozen=True, slots=True)
class Clusters:
    """The EtcdClusters of an API server. As with `kubectl`, unknown fields are rejected."""

    server: ApiServer

    def create(self, manifest: Json) -> Json:
        """Create a cluster, and return it with its defaults. Raises RefusedError."""
        return self.server.request("POST", f"{COLLECTION}?fieldValidation=Strict", manifest)

    def bootstrapped(self) -> str:
        """Create a cluster that has bootstrapped, and return its name."""
        name = self.name_of(self.create(cluster()))
        self.patch(name, {"status": {"clusterID": "3a57933972cb5131"}}, subresource="status")
        return name

    def patch(self, name: str, change: Json, *, subresource: str = "") -> Json:
        """Apply a merge patch to the cluster, or to its `subresource`. Raises RefusedError."""
        return self.server.request(
            "PATCH",
            f"{COLLECTION}/{name}{subresource and f'/{subresource}'}?fieldValidation=Strict",
            change,
            content_type="application/merge-patch+json",
        )

    def get(self, name: str, *, subresource: str = "") -> Json:
        """Return the cluster, or its `subresource`."""
        return self.server.request("GET", f"{COLLECTION}/{name}{subresource and f'/{subresource}'}")

    @staticmethod
    def name_of(manifest: Json) -> str:
        """Return the name of an object."""
        return str(manifest["metadata"]["name"])
