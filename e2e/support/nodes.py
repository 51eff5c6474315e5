"""Kills processes of Pods, directly on their node."""

from e2e.cluster import Cluster, LocalClusterError
from e2e.support.kube import Json


def signal_container(cluster: Cluster, pod: Json, container: str, signal: str) -> None:
    """Send `signal` to the main process of a Pod's container.

    Raises LocalClusterError if the Pod's status names no running container. It can lag behind by seconds.
    """
    statuses = pod["status"].get("containerStatuses", ())
    identifier = next((status.get("containerID") for status in statuses if status["name"] == container), None)
    if identifier is None:
        raise LocalClusterError(f"Kubernetes hasn't reported the container {container} of {pod['metadata']['name']}")
    _signal(cluster, pod, identifier.removeprefix("containerd://"), signal)


def kill_sandbox(cluster: Cluster, pod: Json) -> None:
    """Kill a Pod's sandbox, so that all its containers start again, init containers first."""
    selected = f'labels."io.kubernetes.pod.uid"=={pod["metadata"]["uid"]},labels."io.cri-containerd.kind"==sandbox'
    listed = cluster.exec_on_node(
        pod["spec"]["nodeName"], ["ctr", "-n", "k8s.io", "containers", "list", "-q", selected]
    ).split()  # fmt: skip
    for identifier in listed:
        _signal(cluster, pod, identifier, "SIGKILL")


def _signal(cluster: Cluster, pod: Json, identifier: str, signal: str) -> None:
    command = ["ctr", "-n", "k8s.io", "tasks", "kill", f"--signal={signal}", identifier]
    cluster.exec_on_node(pod["spec"]["nodeName"], command)
