"""Waits until a backup or a restore has reached a stage, so that a scenario can inject a fault there.

A stage also counts as reached when a later one has begun. So a busy machine can delay a fault, but no wait misses its
stage.
"""

from collections.abc import Iterable
from enum import IntEnum, auto

from e2e.support.backups import FINISHED
from e2e.support.clusters import EtcdCluster
from e2e.support.kube import Json, Kind
from e2e.support.waiting import eventually
from etcd_operator.resources import backup_job, restore_pod
from etcd_operator.resources.pod import ETCD_CONTAINER

_EVERY = 0.1


class BackupStage(IntEnum):
    """The progress of a backup with a restore test: its Pod has a node, and then one container starts after another."""

    SCHEDULED = auto()
    SAVING = auto()
    RESTORING = auto()
    CHECKING = auto()
    PRUNING = auto()


class RestoreStage(IntEnum):
    """The progress of a restore."""

    FINDING = auto()
    """The Pod that looks for the backup exists."""
    SELECTED = auto()
    """The status names the backup."""
    FETCHING = auto()
    PUBLISHING = auto()
    """The restored data is being moved to the member's directory."""
    JOINING = auto()
    """The status reports that the first member has the data."""
    ETCD_STARTED = auto()
    COMPLETE = auto()


def backup_reaches(cluster: EtcdCluster, name: str, stage: BackupStage) -> list[Json]:
    """Wait until the EtcdBackup `name` has reached `stage`. Return its Pods, which may be gone if it has finished."""

    def check() -> list[Json]:
        backup = cluster.kube.get(Kind.BACKUP, cluster.namespace, name)
        pods = cluster.kube.list(Kind.POD, cluster.namespace, labels=f"{backup_job.BACKUP}={backup['metadata']['uid']}")
        started = _started(pods)
        signs = {
            BackupStage.SCHEDULED: any("nodeName" in pod["spec"] for pod in pods),
            BackupStage.SAVING: backup_job.SAVE in started,
            BackupStage.RESTORING: backup_job.RESTORE in started,
            BackupStage.CHECKING: backup_job.CHECK in started,
            BackupStage.PRUNING: backup_job.PRUNE in started or backup["status"]["phase"] in FINISHED,
        }
        assert any(seen for each, seen in signs.items() if each >= stage), f"not {stage.name}: {backup['status']}"
        return pods

    return eventually(check, every=_EVERY)


def restore_reaches(cluster: EtcdCluster, stage: RestoreStage) -> None:
    """Wait until the restore of a new cluster has reached `stage`."""

    def check() -> None:
        status, pods = cluster.status(), cluster.pods()
        phase, started = status.get("restore", {}).get("phase"), _started(pods)
        signs = {
            RestoreStage.FINDING: bool(pods),
            RestoreStage.SELECTED: phase == "Restoring",
            RestoreStage.FETCHING: restore_pod.FETCH in started,
            RestoreStage.PUBLISHING: restore_pod.PUBLISH in started,
            RestoreStage.JOINING: phase == "Joining",
            RestoreStage.ETCD_STARTED: ETCD_CONTAINER in started,
            RestoreStage.COMPLETE: phase == "Complete",
        }
        assert any(seen for each, seen in signs.items() if each >= stage), f"not {stage.name}: {status['plan']}"

    eventually(check, every=_EVERY)


def _started(pods: Iterable[Json]) -> set[str]:
    """Return the names of the containers that run or have ended."""
    return {
        container["name"]
        for pod in pods
        for key in ("initContainerStatuses", "containerStatuses")
        for container in pod["status"].get(key, ())
        if container["state"].keys() & {"running", "terminated"}
    }
