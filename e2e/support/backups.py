"""Creates EtcdBackups, and waits for their result."""

from typing import Any

from e2e.support.clusters import EtcdCluster
from e2e.support.kube import Json, Kind
from e2e.support.waiting import eventually
from etcd_operator.api import API_VERSION

FINISHED = ("Complete", "Failed")


def create_backup(cluster: EtcdCluster, name: str, **spec: Any) -> None:
    """Apply an EtcdBackup of the cluster. `spec` adds fields."""
    about = {"apiVersion": API_VERSION, "kind": "EtcdBackup", "metadata": {"name": name}}
    cluster.kube.apply({**about, "spec": {"clusterName": cluster.name, **spec}}, namespace=cluster.namespace)


def completed(cluster: EtcdCluster, name: str) -> Json:
    """Wait until a backup is complete, and return its status. Raises AssertionError at once if it has failed."""

    def finished() -> Json:
        status: Json = cluster.kube.get(Kind.BACKUP, cluster.namespace, name).get("status", {})
        assert status.get("phase") in FINISHED, status
        return status

    status = eventually(finished)
    assert status["phase"] == "Complete", status
    return status


def back_up(cluster: EtcdCluster, name: str, **spec: Any) -> Json:
    """Take a backup, wait until it is complete, and return its status."""
    create_backup(cluster, name, **spec)
    return completed(cluster, name)
