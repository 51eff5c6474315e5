"""Reads which backups are being taken of the cluster from whose backups a restore starts."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from etcd_operator.api.backup import BackupPhase
from etcd_operator.kube.errors import NotFound, Refused, ServerFailed
from etcd_operator.observation import Unknown
from etcd_operator.observe import parse
from etcd_operator.resources.kinds import Kind

if TYPE_CHECKING:
    from etcd_operator.api.cluster import RestoreSettings
    from etcd_operator.kube.port import Kube
    from etcd_operator.observation import Backup, Cluster


async def read_running_backups(
    kube: Kube, cluster: Cluster, in_place: RestoreSettings | None
) -> tuple[Backup, ...] | Unknown:
    """Return the EtcdBackups that are being saved or tested, each with its future path, while a restore looks for one.

    `in_place` is the source of the EtcdRestore that runs. `Unknown` if the API server rejects the request. Raises
    another KubeError if they couldn't be read.
    """
    record = cluster.record
    settings = in_place or (None if record.voters or record.bootstrapped else cluster.spec.bootstrap.restore)
    if settings is None or settings.volumes is not None:
        return ()
    namespace, name, *_ = f"{settings.path or f'{cluster.namespace}/{cluster.meta.name}'}/".split("/")
    if not all(part.replace("-", "").isalnum() for part in (namespace, name)):  # a file, for example
        return ()
    try:
        bodies = await kube.list(Kind.BACKUP, namespace, fields=f"spec.clusterName={name}")
    except (Refused, NotFound) as error:
        return Unknown(error.message)
    except ServerFailed as error:
        if in_place is None:
            raise
        return Unknown(error.message)  # the running members still need to be reconciled
    backups = ((parse.backup(body), parse.cluster_uid(body)) for body in bodies)
    return tuple(
        replace(backup, path=f"{namespace}/{name}/{uid}/{backup.meta.name}")
        for backup, uid in backups
        if backup.phase in {BackupPhase.SAVING, BackupPhase.TESTING}
    )
