"""A real Kubernetes of three nodes on this machine, for tests, benchmarks and the demo."""

import os
from collections.abc import Sequence
from pathlib import Path
from typing import Any, Literal, Protocol

from e2e.cluster.errors import ExistingClusterError, LocalClusterError
from e2e.cluster.versions import MINOR_VERSIONS

__all__ = ["Cluster", "ExistingClusterError", "LocalClusterError", "current"]


class Cluster(Protocol):
    """What tests, benchmarks and the demo can do with a cluster.

    Each method returns once it has taken effect, and raises LocalClusterError if it fails. Methods that control nodes
    raise ExistingClusterError, a subclass, on a cluster that wasn't created here.
    """

    @property
    def kubeconfig(self) -> Path:
        """The administrator's kubeconfig."""

    @property
    def nodes(self) -> tuple[str, ...]:
        """Names of the nodes; the first is the control plane of a local cluster."""

    def start(self, *, etcd: Sequence[str] = MINOR_VERSIONS) -> None:
        """Start the cluster if necessary. Returns when it is ready and its nodes have these versions of etcd."""

    def stop(self) -> None:
        """Remove the cluster if it was created here."""

    def wait_ready(self, *, seconds: float = 120) -> None:
        """Wait up to `seconds` until all nodes are Ready."""

    def kubectl(self, *arguments: str, timeout: float = 60) -> str:
        """Run kubectl and return its output."""

    def apply(self, *objects: dict[str, Any], timeout: float = 60) -> None:
        """Apply `objects` in this order."""

    def power_off(self, node: str) -> None:
        """Power a node off: all its processes end immediately. Its disk keeps what was written."""

    def power_on(self, node: str) -> None:
        """Power a node on. Returns while its programs are starting."""

    def freeze(self, node: str) -> None:
        """Pause all processes of a node. They keep their memory and connections."""

    def thaw(self, node: str) -> None:
        """Let the processes of a frozen node continue."""

    def cut(self, one: str, other: str) -> None:
        """Drop all traffic between two nodes and their Pods, until `heal`."""

    def cut_apiserver(self, answer: Literal["silence", "refusal"] = "silence") -> None:
        """Make the API server unreachable until `heal`: requests hang (`silence`) or fail (`refusal`)."""

    def heal(self) -> None:
        """Undo all cuts."""

    def set_dns(self, setting: Literal["plain", "caching"]) -> None:
        """Configure DNS: answers are cached for 30 s (`caching`), or for at most 1 s (`plain`)."""

    def set_volumes(self, storage_class: Literal["folders", "local-path"]) -> None:
        """Choose the default StorageClass: `folders` is fast, and `local-path` is that of kind and k3s."""

    def set_network_policies(self, setting: Literal["enforced", "ignored"]) -> None:
        """Choose whether NetworkPolicies have an effect. A node that loses power ignores them again."""

    def load_image(self, ref: str, image_id: str = "") -> None:
        """Load the image `ref` of the local Docker engine, or the one with this ID, into all nodes as `ref`."""

    def have_etcd(self, *versions: str) -> None:
        """Make sure that Pods can use the images of these versions of etcd on all nodes."""

    def have_store(self) -> str:
        """Make sure that Pods can use the image of SeaweedFS, an S3 server, on all nodes. Return its name."""

    def have_monitoring(self) -> None:
        """Make sure that Pods can use the images of Prometheus, Alertmanager and the Prometheus Operator."""

    def exec_on_node(self, node: str, command: Sequence[str]) -> str:
        """Run `command` on a node and return its output."""


def current() -> Cluster:
    """Return the cluster that $KUBECONFIG names, or the local one if it isn't set.

    The cluster may not be running yet. `start` does nothing if it is.
    """
    from e2e.cluster.existing import ExistingCluster
    from e2e.cluster.local import LocalCluster

    local = LocalCluster()
    named = os.environ.get("KUBECONFIG")
    if named and Path(named) != local.kubeconfig:
        return ExistingCluster(Path(named))
    return local
