"""Deletes the cluster of the demo with all its volumes."""

from e2e.support.clusters import EtcdCluster
from e2e.support.kube import Kube


def lose(kube: Kube, namespace: str, name: str) -> dict[str, str]:
    """Delete the cluster and its volumes, and return the output of each command."""
    orders, option = EtcdCluster(kube, namespace, name), f"--namespace={namespace}"
    commands = (
        ("delete", "etcd", name),
        ("delete", "pvc", f"--selector=etcd-operator.dev/cluster={name}"),
    )
    printed = {f"kubectl {' '.join(command)}": kube.kubectl(*command, option).strip() for command in commands}
    orders.becomes_gone()
    return printed
