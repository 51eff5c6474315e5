"""Reads a `ClusterRecord` from the status of an EtcdCluster, and writes it there."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_operator.api.restore import InPlacePhase
from etcd_operator.etcd.errors import hex_id
from etcd_operator.record.adoption import adoption_fields, read_adoption
from etcd_operator.record.maintenance import maintenance_status, read_maintenance
from etcd_operator.record.members import PendingCleanup, Removal, RemovalCause, VolumeCheck
from etcd_operator.record.membership import ClusterRecord, InPlace
from etcd_operator.record.restore import Replaced, read_restore, restore_status
from etcd_operator.record.rollback import read_rollback, rollback_status
from etcd_operator.record.seal import read_seal, seal_status

if TYPE_CHECKING:
    from etcd_operator.api.cluster import Json


def read_record(status: Json) -> ClusterRecord:
    """Return what was saved to the `status` of an EtcdCluster."""
    saved, restore = status.get("membership", {}), status.get("restore")
    cluster_id = status.get("clusterID") or (restore or {}).get("clusterID")
    removing = saved.get("removing")
    return ClusterRecord(
        voters=tuple(saved.get("voters", ())),
        joining=tuple(saved.get("joining", ())),
        removing=removing
        and Removal(
            removing["member"],
            RemovalCause(removing["cause"]),
            removing["message"],
            removing.get("retainVolume", False),
        ),
        pending_cleanup=tuple(
            PendingCleanup(each["member"], each["retainVolume"]) for each in saved.get("pendingCleanup", ())
        ),
        volume_checks=tuple(VolumeCheck(each["member"], each["podUID"]) for each in saved.get("volumeChecks", ())),
        target_version=saved.get("targetVersion"),
        previous_version=saved.get("previousVersion"),
        oldest_log_version=saved.get("oldestLogVersion"),
        force_snapshots=saved.get("forceSnapshots", False),
        cluster_id=int(cluster_id, 16) if cluster_id else None,
        restore=None if restore is None else read_restore(restore, complete="clusterID" in status),
        no_backup_at=saved.get("noBackupAt", ""),
        replaces=tuple(saved.get("replaces", ())),
        recovered=saved.get("recovered", False),
        copied=saved.get("copied", False),
        unconfirmed=saved.get("unconfirmed", False),
        in_place=_in_place(status["inPlace"]) if "inPlace" in status else None,
        former_clusters=tuple(
            Replaced(int(each["clusterID"], 16), each["restoreUID"], each["version"], each["lastRevision"])
            for each in saved.get("replaced", ())
        ),
        abandoned=tuple((each["member"], each["node"]) for each in saved.get("abandoned", ())),
        rollback=read_rollback(saved["rollback"]) if "rollback" in saved else None,
        maintenance=read_maintenance(status.get("maintenance", {})),
        adoption=read_adoption(status.get("adoption", {})),
        seal=read_seal(status["seal"]) if "seal" in status else None,
    )


def _in_place(saved: Json) -> InPlace:
    return InPlace(
        name=saved["name"],
        uid=saved["uid"],
        phase=InPlacePhase(saved["phase"]),
        other=read_record(saved),
        last_revision=saved["lastRevision"],
        progress=saved["progress"],
        message=saved["message"],
    )


def record_status(record: ClusterRecord) -> Json:
    """Return the fields of the status in which `record` is saved."""
    run = record.in_place
    fields = {
        "clusterID": hex_id(record.cluster_id) if record.cluster_id is not None and record.accepts_clients else None,
        "restore": _restore_status(record),
        "membership": _membership_status(record),
        "maintenance": maintenance_status(record.maintenance) or None,
        "inPlace": None if run is None else _in_place_status(run),
        "adoption": record.adoption and adoption_fields(record.adoption),
        "seal": record.seal and seal_status(record.seal),
    }
    return {name: value for name, value in fields.items() if value is not None}


def _in_place_status(run: InPlace) -> Json:
    return {
        "name": run.name,
        "uid": run.uid,
        "phase": str(run.phase),
        "lastRevision": run.last_revision,
        "progress": run.progress,
        "message": run.message,
        **record_status(run.other),
    }


def _restore_status(record: ClusterRecord) -> Json | None:
    """Return `status.restore`, with the cluster ID until `status.clusterID` has it."""
    if record.restore is None:
        return None
    is_tentative = record.cluster_id is not None and not record.accepts_clients
    return restore_status(record.restore) | ({"clusterID": hex_id(record.cluster_id or 0)} if is_tentative else {})


def _membership_status(record: ClusterRecord) -> Json:
    """Return `record` as `status.membership`. `status.clusterID` has the cluster ID."""
    removing = record.removing
    fields: Json = {
        "joining": list(record.joining),
        "removing": removing
        and {"member": removing.member, "cause": str(removing.cause), "message": removing.message}
        | ({"retainVolume": True} if removing.retain_volume else {}),
        "pendingCleanup": [
            {"member": each.member, "retainVolume": each.retain_volume} for each in record.pending_cleanup
        ],
        "volumeChecks": [{"member": each.member, "podUID": each.pod_uid} for each in record.volume_checks],
        "targetVersion": record.target_version,
        "previousVersion": record.previous_version,
        "oldestLogVersion": record.oldest_log_version,
        "forceSnapshots": record.force_snapshots,
        "noBackupAt": record.no_backup_at,
        "replaces": list(record.replaces),
        "recovered": record.recovered,
        "copied": record.copied,
        "unconfirmed": record.unconfirmed,
        "replaced": [
            {
                "clusterID": hex_id(each.cluster_id),
                "restoreUID": each.restore_uid,
                "version": each.version,
                "lastRevision": each.last_revision,
            }
            for each in record.former_clusters
        ],
        "abandoned": [{"member": member, "node": node} for member, node in record.abandoned],
        "rollback": record.rollback and rollback_status(record.rollback),
    }
    return {"voters": list(record.voters), **{name: value for name, value in fields.items() if value}}
