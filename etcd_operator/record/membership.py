"""What the operator has decided about one etcd cluster. During a restore in place, an EtcdCluster has two of them."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from etcd_operator.api.restore import InPlacePhase
from etcd_operator.api.times import timestamp
from etcd_operator.record.maintenance import Maintenance
from etcd_operator.record.restore import Replaced, Restore, RestorePhase

if TYPE_CHECKING:
    from etcd_operator.record.adoption import Adoption, OldMember
    from etcd_operator.record.members import PendingCleanup, Removal, VolumeCheck
    from etcd_operator.record.rollback import Rollback
    from etcd_operator.record.seal import Seal


@dataclass(frozen=True, slots=True)
class InPlace:
    """The EtcdRestore that is replacing the cluster (docs/adr/0015-restore-in-place.md).

    `other` is the record of the new cluster, except in the phase Starting, when it is the old cluster's record.
    `last_revision` is the old cluster's last known one. `progress` and `message` are for users.
    """

    name: str
    uid: str
    phase: InPlacePhase
    other: ClusterRecord
    last_revision: int = 0
    progress: str = ""
    message: str = ""


@dataclass(frozen=True, slots=True)
class ClusterRecord:
    """What an earlier reconcile saved to the status for later ones.

    `voters` are the first members, and each joining member once etcd lists it as a voter. `joining` are those that
    don't vote yet, in the order in which they were named. At most one member is `removing`. `pending_cleanup` are
    former members with objects. No name is in two of these.

    Pods are created with `target_version`; None before there is one. `previous_version` was the one before it.
    `oldest_log_version` is the lowest version whose entries the members' logs may contain, None if unknown, and
    `force_snapshots` makes members write a snapshot to get rid of such entries. `cluster_id` is saved when the cluster
    has bootstrapped, and never changes once clients can connect.

    `restore` is None if the cluster started empty. `no_backup_at` is then where the store had no backup, empty if none
    was requested. `replaces` are the UIDs of earlier clusters with this name. If it is `recovered`, the cluster has
    their members and their data, and only its UID is new. If that data may be `copied`, it waits for a restore.
    The voters are `unconfirmed` if `recover` has derived them from objects, which former members may have too.

    A restore `in_place` ends with another record, which lists the `former_clusters`, oldest first. `abandoned` are
    members and their nodes, on which no kubelet has confirmed that they have stopped. `rollback` is the last one.

    `adoption` is None until the source of `bootstrap.adopt` has passed the checks. `seal` is the last one.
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
    recovered: bool = False
    copied: bool = False
    unconfirmed: bool = False
    in_place: InPlace | None = None
    former_clusters: tuple[Replaced, ...] = ()
    abandoned: tuple[tuple[str, str], ...] = ()
    rollback: Rollback | None = None
    maintenance: Maintenance = field(default_factory=Maintenance)
    adoption: Adoption | None = None
    seal: Seal | None = None

    @property
    def is_sealed(self) -> bool:
        """Whether a seal keeps the members from running."""
        return self.seal is not None and self.seal.stops_members

    @property
    def is_guest(self) -> bool:
        """Whether our members share the etcd cluster with those of an adoption's source, or have given it back."""
        return self.adoption is not None and self.adoption.is_guest

    @property
    def old_members(self) -> tuple[OldMember, ...]:
        """The members of an adoption's source, as long as some of them may vote."""
        return self.adoption.source if self.adoption is not None and self.adoption.is_guest else ()

    @property
    def rolled_back(self) -> Rollback | None:
        """The rollback that no user has accepted; None if there is none."""
        return self.rollback if self.rollback is not None and self.rollback.accepted_at is None else None

    @property
    def has_old_data(self) -> bool:
        """Whether the members' data is or may be from an earlier time, so that clients are kept away."""
        return self.copied or self.rolled_back is not None

    @property
    def accepted_rollback(self) -> str:
        """The value with which a user has accepted the last rollback; empty if that isn't accepted, or there is none.

        Revisions are saved with it, so no clock is needed to tell those that the user has given up from later ones.
        """
        return "" if self.rollback is None or self.rolled_back else timestamp(self.rollback.since)

    @property
    def epoch(self) -> str:
        """A name of the data's history. It changes with each restore and each accepted rollback."""
        return f"{self.cluster_id or 0:x} {self.accepted_rollback}".strip()

    @property
    def held(self) -> tuple[str, ...]:
        """Members that must not start, because their data may be newer than the quorum's data."""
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
        own = (self.target_version, self.previous_version, *(each.version for each in self.former_clusters))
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
