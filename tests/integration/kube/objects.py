"""Small objects for tests of the Kubernetes client, and their preconditions."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_operator.kube.port import Precondition

if TYPE_CHECKING:
    from etcd_operator.kube.port import Json


def a_secret(name: str = "orders-client", **labels: str) -> Json:
    """Return a Secret with two values."""
    about = {"name": name, "labels": labels}
    return {"apiVersion": "v1", "kind": "Secret", "metadata": about, "data": {"a": "MQ==", "b": "Mg=="}}


def a_cluster(name: str = "orders") -> Json:
    """Return a minimal EtcdCluster."""
    return {
        "apiVersion": "etcd-operator.dev/v1alpha1",
        "kind": "EtcdCluster",
        "metadata": {"name": name},
        "spec": {"replicas": 3, "version": "3.6.18"},
    }


def a_pod(name: str) -> Json:
    """Return a Pod. No kubelet runs it."""
    spec = {"containers": [{"name": "etcd", "image": "example.com/etcd"}], "automountServiceAccountToken": False}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name}, "spec": spec}


def as_seen(body: Json) -> Precondition:
    """Return the precondition that the object hasn't changed since `body` was read."""
    return Precondition(body["metadata"]["uid"], body["metadata"]["resourceVersion"])
