"""Waits for a cluster's change stream, and seals it."""

import json

from e2e.support.clusters import EtcdCluster
from e2e.support.kube import Json
from e2e.support.waiting import eventually
from etcd_operator.resources.restore_pod import PROGRESS_PORT

BACKUP: Json = {"storeName": "prod", "restoreTest": "Never", "continuous": {"interval": "1s"}}
"""`spec.backup` with a stream."""


def streams(cluster: EtcdCluster) -> EtcdCluster:
    """Wait until the status says that a restore would reach the last seconds."""
    cluster.becomes("ContinuousBackupHealthy", "True")
    return cluster


def windows(cluster: EtcdCluster) -> list[Json]:
    """Return the windows in the status."""
    return list(cluster.status()["backup"]["continuous"]["windows"])


def folder_of(cluster: EtcdCluster) -> str:
    """Return the path of the cluster in its store."""
    return f"{cluster.namespace}/{cluster.name}/{cluster.uid()}"


def has_uploaded(cluster: EtcdCluster, revision: int) -> None:
    """Wait until the stream's Pod reports that the store has this revision."""

    def check() -> None:
        pod = f"/api/v1/namespaces/{cluster.namespace}/pods/{cluster.name}-stream:{PROGRESS_PORT}"
        report = json.loads(cluster.kube.raw(f"{pod}/proxy/"))
        assert report.get("protectedRevision", 0) >= revision, report

    eventually(check)


def seal(cluster: EtcdCluster, attempt: int) -> Json:
    """Request a seal, and return `status.seal` once it is complete or aborted."""

    def has_ended() -> Json:
        status = cluster.status()
        found: Json = status.get("seal", {})
        assert (found.get("attempt"), found.get("phase")) in {(attempt, "Sealed"), (attempt, "Aborted")}, status["plan"]
        return found

    cluster.change(seal={"clusterID": cluster.status()["clusterID"], "attempt": attempt})
    return eventually(has_ended)
