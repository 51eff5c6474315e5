"""An existing cluster, which runs all scenarios except those that control its nodes."""

from collections.abc import Sequence
from pathlib import Path
from typing import Any, NoReturn

from e2e.cluster import images, kubectl
from e2e.cluster.errors import ExistingClusterError, LocalClusterError
from e2e.cluster.versions import MINOR_VERSIONS


class ExistingCluster:
    """The cluster of a kubeconfig. It is never started, stopped or damaged."""

    def __init__(self, kubeconfig: Path) -> None:
        self.kubeconfig = kubeconfig

    @property
    def nodes(self) -> tuple[str, ...]:
        """Names of the nodes."""
        return tuple(self.kubectl("get", "nodes", "-ojsonpath={.items[*].metadata.name}").split())

    def start(self, *, etcd: Sequence[str] = MINOR_VERSIONS) -> None:  # noqa: ARG002 - its nodes pull the images
        """Check that the cluster answers. Raises LocalClusterError if it doesn't."""
        try:
            self.kubectl("get", "--raw=/readyz")
        except LocalClusterError as error:
            raise LocalClusterError(f"KUBECONFIG names {self.kubeconfig}, but {error}") from error

    def stop(self) -> None:
        """Do nothing: the cluster isn't ours."""

    def wait_ready(self, *, seconds: float = 120) -> None:
        """Wait up to `seconds` until all nodes are Ready."""
        wait = ("wait", "nodes", "--all", "--for=condition=Ready", f"--timeout={seconds:.0f}s")
        self.kubectl(*wait, timeout=seconds + 10)

    def kubectl(self, *arguments: str, timeout: float = 60) -> str:
        """Run kubectl and return its output. Raises LocalClusterError if it fails or exceeds `timeout` seconds."""
        return kubectl.run(self.kubeconfig, *arguments, timeout=timeout)

    def apply(self, *objects: dict[str, Any], timeout: float = 60) -> None:
        """Apply `objects` in this order. Raises LocalClusterError with kubectl's error output."""
        kubectl.apply(self.kubeconfig, *objects, timeout=timeout)

    def power_off(self, node: str) -> None:
        """Raise ExistingClusterError."""
        _not_ours(f"power {node} off")

    def power_on(self, node: str) -> None:
        """Raise ExistingClusterError."""
        _not_ours(f"power {node} on")

    def freeze(self, node: str) -> None:
        """Raise ExistingClusterError."""
        _not_ours(f"freeze {node}")

    def thaw(self, node: str) -> None:
        """Raise ExistingClusterError."""
        _not_ours(f"thaw {node}")

    def cut(self, one: str, other: str) -> None:
        """Raise ExistingClusterError."""
        _not_ours(f"cut {one} from {other}")

    def cut_apiserver(self, answer: str = "silence") -> None:
        """Raise ExistingClusterError."""
        _not_ours(f"make its API server unreachable ({answer})")

    def heal(self) -> None:
        """Do nothing: nothing was cut."""

    def set_dns(self, setting: str) -> None:
        """Raise ExistingClusterError."""
        _not_ours(f"switch DNS to {setting}")

    def set_volumes(self, storage_class: str) -> None:
        """Do nothing: it keeps its default StorageClass."""

    def set_network_policies(self, setting: str) -> None:
        """Raise ExistingClusterError."""
        _not_ours(f"choose that NetworkPolicies are {setting}")

    def load_image(self, ref: str, image_id: str = "") -> None:  # noqa: ARG002 - as in Cluster
        """Raise ExistingClusterError: its nodes pull from a registry."""
        _not_ours(f"load {ref} into its nodes; push it to a registry that they can pull from")

    def have_etcd(self, *versions: str) -> None:
        """Do nothing: its nodes pull the images."""

    def have_store(self) -> str:
        """Return the name of SeaweedFS's public image, which its nodes pull."""
        return images.seaweedfs().aliases[0]

    def have_monitoring(self) -> None:
        """Do nothing: its nodes pull the images."""

    def exec_on_node(self, node: str, command: Sequence[str]) -> str:
        """Raise ExistingClusterError."""
        _not_ours(f"run {command[0]} on {node}")


def _not_ours(verb: str) -> NoReturn:
    raise ExistingClusterError(
        f"this cluster was not created here, so no test may {verb}; unset KUBECONFIG to use a local cluster"
    )
