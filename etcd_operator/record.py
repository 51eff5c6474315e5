"""What the operator has decided about the members: `status.membership`, which it writes before it acts."""

from __future__ import annotations

from dataclasses import astuple, dataclass, field
from datetime import datetime
from enum import StrEnum
from typing import TYPE_CHECKING

from etcd_operator.api.restore import InPlacePhase
from etcd_operator.api.times import timestamp
from etcd_operator.etcd.errors import hex_id
from etcd_operator.maintenance_record import Maintenance, maintenance_status, read_maintenance

if TYPE_CHECKING:
    from etcd_operator.api.cluster import Json

_VOLUME_FIELDS = ("claimName", "term", "index", "sizeBytes", "majority")


class RemovalCause(StrEnum):
    """Why a member is removed from etcd."""

    SCALE_DOWN = "ScaleDown"
    DATA_LOST = "DataLost"
    NODE_LOST = "NodeLost"
    VOLUME_CHANGE = "VolumeChange"


@dataclass(frozen=True, slots=True)
class Removal:
    """The member that is being removed from etcd, and why; `message` is for users."""

    member: str
    cause: RemovalCause
    message: str
    retain_volume: bool = False


@dataclass(frozen=True, slots=True)
class PendingCleanup:
    """A former member whose objects are to be deleted, except for its claim if `retain_volume` is true."""

    member: str
    retain_volume: bool


@dataclass(frozen=True, slots=True)
class VolumeCheck:
    """A member whose Pod, the one with this UID, didn't start on its volume. The next Pod checks the volume first."""

    member: str
    pod_uid: str


class RestorePhase(StrEnum):
    """How far a restore has come. Clients can connect only once it is complete."""

    RESTORING = "Restoring"
    JOINING = "Joining"
    COMPLETE = "Complete"


@dataclass(frozen=True, slots=True)
class SourceVolume:
    """The claim from which a cluster is restored, with the end of its log, and the bytes that a copy needs.

    `majority` is whether it was the best log among a majority of the voters, so that it has every acknowledged write.
    """

    claim: str
    term: int
    index: int
    size: int
    majority: bool


@dataclass(frozen=True, slots=True)
class Restore:
    """The backup from which the cluster is restored, and how far that is.

    `path` is the exact backup in the EtcdBackupStore `store_name`, which was chosen for `requested_path`. `revision` is
    the newest one in the backup, and `new_revision` the one with which the restored cluster begins. `size` is that of
    the database in bytes. `missing_user` is the user of the client certificate, if the restored etcd doesn't have it.
    `copies` are earlier first members whose volumes have the data, too. They are kept until the restore is complete.

    If the source is a `volume`, there is no store. `source_cluster_id` is the cluster that had the data, if known, and
    `authentication` whether it is enabled in the data.
    """

    store_name: str
    requested_path: str
    path: str
    created_at: str
    size: int
    revision: int
    new_revision: int
    phase: RestorePhase = RestorePhase.RESTORING
    missing_user: str = ""
    copies: tuple[str, ...] = ()
    volume: SourceVolume | None = None
    source_cluster_id: str = ""
    authentication: bool = False


@dataclass(frozen=True, slots=True)
class InPlace:
    """The EtcdRestore that is replacing the cluster (docs/adr/0015-restore-in-place.md).

    `other` is the record of the new cluster, except in the phase Starting, when it is that of the old one.
    `last_revision` is the old cluster's last known one. `progress` and `message` are for users.
    """

    name: str
    uid: str
    phase: InPlacePhase
    other: MembershipRecord
    last_revision: int = 0
    progress: str = ""
    message: str = ""


@dataclass(frozen=True, slots=True)
class Replaced:
    """A cluster that the EtcdRestore `restore_uid` has replaced, with its version and its last known revision."""

    cluster_id: int
    restore_uid: str
    version: str
    last_revision: int


@dataclass(frozen=True, slots=True)
class Rollback:
    """A quorum has returned the revision `found`, although `member` had reported `expected` before.

    `behind` are the members that are known to lack writes. `held` are those that may have them, and must not start.
    `accepted_at` is None until a user accepts the loss (docs/adr/0016-rollbacks.md).
    """

    expected: int
    member: str
    found: int
    since: datetime
    behind: tuple[str, ...] = ()
    held: tuple[str, ...] = ()
    accepted_at: datetime | None = None


@dataclass(frozen=True, slots=True)
class MembershipRecord:
    """What an earlier reconcile saved to the status for later ones.

    `voters` are the first members, and each joining member once etcd lists it as a voter. `joining` are those that
    don't vote yet, in the order in which they were named. At most one member is `removing`. `pending_cleanup` are
    former members with objects. No name is in two of these.

    Pods are created with `target_version`; None before there is one. `previous_version` was the one before it.
    `oldest_log_version` is the lowest version whose entries the members' logs may contain, None if unknown, and
    `force_snapshots` makes members write a snapshot to get rid of such entries. `cluster_id` is saved when the cluster
    has bootstrapped, and never changes once clients can connect.

    `restore` is None if the cluster started empty. `no_backup_at` is then where the store had no backup, empty if none
    was requested. `replaces` are the UIDs of earlier clusters with this name.

    A restore `in_place` ends with another record, which lists the `replaced` clusters, oldest first. `abandoned` are
    members and their nodes, on which no kubelet has confirmed that they have stopped. `rollback` is the last one.
    """

    voters: tuple[str, ...] = ()
    joining: tuple[str, ...] = ()
    removing: Removal | None = None
    pending_cleanup: tuple[PendingCleanup, ...] = ()
    volume_checks: tuple[VolumeCheck, ...] = ()
    target_version: str | None = None
    previous_version: str | None = None
    oldest_log_version: str | None = None
    force_snapshots: bool = False
    cluster_id: int | None = None
    restore: Restore | None = None
    no_backup_at: str = ""
    replaces: tuple[str, ...] = ()
    in_place: InPlace | None = None
    replaced: tuple[Replaced, ...] = ()
    abandoned: tuple[tuple[str, str], ...] = ()
    rollback: Rollback | None = None
    maintenance: Maintenance = field(default_factory=Maintenance)

    @property
    def rolled_back(self) -> Rollback | None:
        """The rollback that no user has accepted; None if there is none."""
        return self.rollback if self.rollback is not None and self.rollback.accepted_at is None else None

    @property
    def held(self) -> tuple[str, ...]:
        """Members that must not start, because their data may be newer than that of the quorum."""
        return () if self.rollback is None else self.rollback.held

    @property
    def superseded(self) -> tuple[str, ...]:
        """Held members that are to be replaced, because a user has accepted the rollback."""
        return () if self.rolled_back else self.held

    @property
    def named(self) -> frozenset[str]:
        """All members that may have objects: also former ones."""
        return frozenset((*self.all_members, *(each.member for each in self.pending_cleanup)))

    @property
    def versions(self) -> frozenset[str]:
        """The versions of etcd that Pods may be created with, also by an EtcdRestore."""
        own = (self.target_version, self.previous_version, *(each.version for each in self.replaced))
        return frozenset(filter(None, (*own, *(() if self.in_place is None else self.in_place.other.versions))))

    @property
    def is_fenced(self) -> bool:
        """Whether a restore in place keeps the old members from running."""
        return self.in_place is not None and self.in_place.phase is not InPlacePhase.PREPARING

    @property
    def all_members(self) -> tuple[str, ...]:
        """All members that need objects: voters and joining members."""
        return (*self.voters, *self.joining)

    def volume_check(self, member: str) -> VolumeCheck | None:
        """Return the volume check that `member` needs, if any."""
        return next((check for check in self.volume_checks if check.member == member), None)

    @property
    def bootstrapped(self) -> bool:
        """Whether a quorum has ever agreed on a member list."""
        return self.cluster_id is not None

    @property
    def accepts_clients(self) -> bool:
        """Whether clients may connect. Before that no write was acknowledged, so all data can be restored again."""
        return self.bootstrapped and (self.restore is None or self.restore.phase is RestorePhase.COMPLETE)

    @property
    def copies(self) -> tuple[str, ...]:
        """Former members whose volumes may still be needed, because the restore isn't complete."""
        return () if self.restore is None or self.accepts_clients else self.restore.copies

    @property
    def restored_bytes(self) -> int:
        """The size of the data that is being restored, also by an EtcdRestore; 0 if none is."""
        own = 0 if self.restore is None or self.accepts_clients else self.restore.size
        return own if self.in_place is None else max(own, self.in_place.other.restored_bytes)

    @property
    def restoring(self) -> bool:
        """Whether the first member is being restored, so that no etcd may start yet."""
        return self.restore is not None and self.restore.phase is RestorePhase.RESTORING


def read_record(status: Json) -> MembershipRecord:
    """Return what was saved to the `status` of an EtcdCluster."""
    saved, restore = status.get("membership", {}), status.get("restore")
    cluster_id = status.get("clusterID") or (restore or {}).get("clusterID")
    removing = saved.get("removing")
    return MembershipRecord(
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
        restore=None if restore is None else _restore(restore, complete="clusterID" in status),
        no_backup_at=saved.get("noBackupAt", ""),
        replaces=tuple(saved.get("replaces", ())),
        in_place=_in_place(status["inPlace"]) if "inPlace" in status else None,
        replaced=tuple(
            Replaced(int(each["clusterID"], 16), each["restoreUID"], each["version"], each["lastRevision"])
            for each in saved.get("replaced", ())
        ),
        abandoned=tuple((each["member"], each["node"]) for each in saved.get("abandoned", ())),
        rollback=_rollback(saved["rollback"]) if "rollback" in saved else None,
        maintenance=read_maintenance(status.get("maintenance", {})),
    )


def _rollback(saved: Json) -> Rollback:
    return Rollback(
        expected=saved["expectedRevision"],
        member=saved["reportedBy"],
        found=saved["foundRevision"],
        since=datetime.fromisoformat(saved["since"]),
        behind=tuple(saved["behind"]),
        held=tuple(saved["held"]),
        accepted_at=datetime.fromisoformat(saved["acceptedAt"]) if "acceptedAt" in saved else None,
    )


def _rollback_status(rollback: Rollback) -> Json:
    return {
        "expectedRevision": rollback.expected,
        "reportedBy": rollback.member,
        "foundRevision": rollback.found,
        "since": timestamp(rollback.since),
        "behind": list(rollback.behind),
        "held": list(rollback.held),
    } | ({} if rollback.accepted_at is None else {"acceptedAt": timestamp(rollback.accepted_at)})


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


def _restore(saved: Json, *, complete: bool) -> Restore:
    """Return the saved restore. If clients can connect, it is `complete`, even if someone has saved an old phase."""
    volume = saved.get("volume")
    return Restore(
        store_name=saved["storeName"],
        requested_path=saved["requestedPath"],
        path=saved["path"],
        created_at=saved["createdAt"],
        size=saved["sizeBytes"],
        revision=saved["revision"],
        new_revision=saved["newRevision"],
        phase=RestorePhase.COMPLETE if complete else RestorePhase(saved["phase"]),
        missing_user=saved.get("missingUser", ""),
        copies=tuple(saved.get("copies", ())),
        volume=volume and SourceVolume(*(volume[name] for name in _VOLUME_FIELDS)),
        source_cluster_id=saved.get("sourceClusterID", ""),
        authentication=saved.get("authentication", False),
    )


def record_status(record: MembershipRecord) -> Json:
    """Return the fields of the status in which `record` is saved."""
    run = record.in_place
    fields = {
        "clusterID": hex_id(record.cluster_id) if record.cluster_id is not None and record.accepts_clients else None,
        "restore": restore_status(record),
        "membership": membership_status(record),
        "maintenance": maintenance_status(record.maintenance) or None,
        "inPlace": None if run is None else _in_place_status(run),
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


def restore_status(record: MembershipRecord) -> Json | None:
    """Return `record.restore` as `status.restore`, with the cluster ID until `status.clusterID` has it."""
    restore = record.restore
    if restore is None:
        return None
    fields: Json = {
        "storeName": restore.store_name,
        "requestedPath": restore.requested_path,
        "path": restore.path,
        "createdAt": restore.created_at,
        "sizeBytes": restore.size,
        "revision": restore.revision,
        "newRevision": restore.new_revision,
        "phase": str(restore.phase),
    }
    if restore.missing_user:
        fields["missingUser"] = restore.missing_user
    if restore.copies:
        fields["copies"] = list(restore.copies)
    if restore.volume is not None:
        fields["volume"] = dict(zip(_VOLUME_FIELDS, astuple(restore.volume), strict=True))
    if restore.source_cluster_id:
        fields["sourceClusterID"] = restore.source_cluster_id
    if restore.authentication:
        fields["authentication"] = True
    if record.cluster_id is not None and not record.accepts_clients:
        fields["clusterID"] = hex_id(record.cluster_id)
    return fields


def membership_status(record: MembershipRecord) -> Json:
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
        "replaced": [
            {
                "clusterID": hex_id(each.cluster_id),
                "restoreUID": each.restore_uid,
                "version": each.version,
                "lastRevision": each.last_revision,
            }
            for each in record.replaced
        ],
        "abandoned": [{"member": member, "node": node} for member, node in record.abandoned],
        "rollback": record.rollback and _rollback_status(record.rollback),
    }
    return {"voters": list(record.voters), **{name: value for name, value in fields.items() if value}}
