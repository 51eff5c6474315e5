"""What the planner decides from: one cluster at one moment.

A read that failed is `Unknown` with its reason, and never "not there". Kubernetes objects are reduced to what decisions
need. Each keeps its UID and resourceVersion for the preconditions of steps.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from etcd_operator.agent_api.reports import RestoreReports, RestoreTest, SavedBackup
from etcd_operator.api.backup import BackupPhase
from etcd_operator.observation.access import Policy as Policy
from etcd_operator.observation.access import User as User
from etcd_operator.observation.certificates import Certificates
from etcd_operator.observation.findings import Findings
from etcd_operator.observation.pod import Cause as Cause
from etcd_operator.observation.pod import Meta as Meta
from etcd_operator.observation.pod import Pod as Pod
from etcd_operator.observation.pod import Problem as Problem

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping
    from datetime import datetime

    from etcd_operator.agent_api.reports import Audit
    from etcd_operator.api.backup import BackupSpec, StoreSpec
    from etcd_operator.api.cluster import ClusterSpec, Json
    from etcd_operator.api.restore import RestoreSpec
    from etcd_operator.api.store_check import StoreCheck
    from etcd_operator.etcd.auth import AuthStore
    from etcd_operator.etcd.client import Endpoint, MemberList, Status
    from etcd_operator.record import MembershipRecord


@dataclass(frozen=True, slots=True)
class Unknown:
    """A read that failed. The object may exist, in any state."""

    reason: str


@dataclass(frozen=True, slots=True)
class Unauthorized(Unknown):
    """A read that etcd rejected because authentication is enabled and the operator can't identify itself."""


@dataclass(frozen=True, slots=True)
class Claim:
    """A member's claim.

    `bound` is whether it has a volume, or is about to, which may have data. `lost` is whether Kubernetes reports that
    the volume is gone. `node` is the node for which the volume was created, if known. `size` is the requested size in
    bytes, and `capacity` the actual one, None before there is a volume. `expansion_message` is what Kubernetes reports
    about an expansion.
    """

    meta: Meta
    member: str
    bound: bool
    problem: Problem | None
    lost: bool = False
    node: str | None = None
    class_name: str | None = None
    size: int = 0
    capacity: int | None = None
    expansion_message: str = ""

    @property
    def volume_bytes(self) -> int:
        """The size that the volume has or will have. It may be larger than the claim's."""
        return max(self.size, self.capacity or 0)

    @property
    def expanding(self) -> bool:
        """Whether Kubernetes is expanding the volume."""
        return self.capacity is not None and self.capacity < self.size


@dataclass(frozen=True, slots=True)
class Node:
    """A node that runs a member or has its volume.

    `ready` is whether Kubernetes hears its kubelet, unchanged since `since`. A node that doesn't exist isn't ready.
    `images` are some of the images that it has. `taints` are Kubernetes' own objects.
    """

    name: str
    exists: bool
    ready: bool
    since: datetime | None
    cordoned: bool
    zone: str
    images: frozenset[str] = frozenset()
    labels: Mapping[str, str] = field(default_factory=dict)
    taints: tuple[Json, ...] = ()


@dataclass(frozen=True, slots=True)
class Secret:
    """A Secret with its decoded data, which never appears in logs. `owners` are the UIDs of all its owners."""

    meta: Meta
    data: Mapping[str, bytes] = field(repr=False)
    owners: frozenset[str] = frozenset()


@dataclass(frozen=True, slots=True)
class Service:
    """A Service. `addresses` are the IP addresses and host names of its load balancer."""

    meta: Meta
    spec: Json
    addresses: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class Budget:
    """The PodDisruptionBudget. `min_available` is 0 if it isn't set to a number."""

    meta: Meta
    min_available: int
    selector: Json


@dataclass(frozen=True, slots=True)
class Backup:
    """An EtcdBackup of the cluster, as its status describes it.

    `location` is the bucket and folder. `slot` is the time for which the operator created it, and `version` the version
    of etcd that waits for it. `saved_at` is when the store had the backup. `tested` is whether a restore succeeded,
    None without a result, and `untested` whether there should be one. `save_seconds`, `stored_bytes` and
    `restore_seconds` are rounded as in the status. `cluster_id` is etcd's, and empty if the status doesn't have it.
    `existing_path`, `agreeing`, `differing` and `check` are the status' `existingPath`, `comparison` and `storeCheck`.
    """

    meta: Meta
    created: datetime
    location: str = ""
    slot: datetime | None = None
    version: str | None = None
    phase: BackupPhase | None = None
    saved_at: datetime | None = None
    tested: bool | None = None
    untested: bool = False
    message: str = ""
    save_seconds: float | None = None
    stored_bytes: int | None = None
    restore_seconds: float | None = None
    path: str = ""
    store_name: str = ""
    revision: int = 0
    cluster_id: str = ""
    existing_path: str = ""
    agreeing: tuple[str, ...] | None = None
    differing: tuple[str, ...] = ()
    check: StoreCheck | None = None

    @property
    def finished(self) -> bool:
        """Whether it is complete or has failed."""
        return self.phase in {BackupPhase.COMPLETE, BackupPhase.FAILED}

    @property
    def scheduled(self) -> bool:
        """Whether it was created for the schedule, and not by a user or for an upgrade."""
        return self.slot is not None and self.version is None


@dataclass(frozen=True, slots=True)
class RestoreRequest:
    """An EtcdRestore that hasn't ended, and isn't being deleted."""

    meta: Meta
    created: datetime
    spec: RestoreSpec


@dataclass(frozen=True, slots=True)
class RestorePod:
    """A Pod that does a part of a restore (resources/restore_pod.py, resources/volume_pod.py).

    `spec_hash` is a hash of its original spec, and `reports` has the result of each container that has ended. `ended`
    is when the last one did, None while there is more to do. `succeeded` is whether all have succeeded, and `problem`
    is what keeps the Pod from running. `downloaded` is the progress of the download in steps of 10 percent, None if
    unknown, and `ip` where to ask for it. `ends_by` is when a Pod that is being deleted must have ended, and `node` is
    where it runs. `failed_container` is the container that exited with `error`, if one did.
    """

    meta: Meta
    spec_hash: str = ""
    reports: RestoreReports = field(default_factory=RestoreReports)
    error: str = ""
    ended: datetime | None = None
    succeeded: bool = False
    problem: Problem | None = None
    ip: str | None = None
    downloaded: int | None = None
    ends_by: datetime | None = None
    node: str | None = None
    failed_container: str | None = None

    @property
    def error_reason(self) -> str:
        """The agent's error reason, such as NotFound; empty if it has reported no error."""
        return "" if self.reports.failure is None else self.reports.failure.reason


@dataclass(frozen=True, slots=True)
class BackupJob:
    """The Job of an EtcdBackup, and what its containers have reported.

    It saves to `store`, for the cluster `cluster_uid`.

    `location` is the bucket and folder, and `spec_hash` a hash of the Job's original spec.

    `manifest` describes the saved backup, `test` is the result of its restore test, and `kept` the set of all backups
    that the store still has for the cluster (agent_api/name_set.py); None if not reported. `error` is the last error,
    or what keeps the Pod from starting. `ended` is whether there will be no more reports, `succeeded` whether the Job
    has succeeded, and `timed_out` whether Kubernetes ended it at its deadline. `pod_ends_by` is when a Pod that is
    being deleted must have ended. `audit` is what it has found in the store, and `existing_path` the backup that has
    its name already.
    """

    meta: Meta
    store: str
    cluster_uid: str
    location: str = ""
    spec_hash: str = ""
    manifest: SavedBackup | None = None
    test: RestoreTest | None = None
    kept: str | None = None
    error: str = ""
    ended: bool = False
    succeeded: bool = False
    timed_out: bool = False
    pod_ends_by: datetime | None = None
    audit: Audit | None = None
    existing_path: str = ""


@dataclass(frozen=True, slots=True)
class BackupObservation:
    """One EtcdBackup at one moment, with what it depends on; None for what doesn't exist.

    `cluster_spec` is the original spec of the cluster. `running` are other EtcdBackups of the cluster whose Jobs run,
    and `siblings` all its EtcdBackups. They are read only if there is no Job, or if it has ended.
    """

    backup: Backup
    namespace: str
    generation: int
    spec: BackupSpec
    status: Json
    at: datetime
    cluster: Cluster | None = None
    cluster_spec: Json = field(default_factory=dict)
    store: StoreSpec | None = None
    job: BackupJob | None = None
    running: tuple[str, ...] = ()
    siblings: tuple[Backup, ...] = ()


@dataclass(frozen=True, slots=True, order=True)
class UnownedObject:
    """An object with the cluster's label or name that doesn't belong to it.

    It is another user's, or that of a deleted cluster with the same name. `cluster_uid` is the UID in its label, or
    empty. `data_since` is set for a claim that has kept the data of such a cluster: when it was created.
    """

    kind: str
    name: str
    cluster_uid: str
    data_since: datetime | None = None


@dataclass(frozen=True, slots=True)
class Cluster:
    """The EtcdCluster: its spec, and what the operator has saved to its status.

    `last_nodes` are the nodes on which members ran last. `uses_format1` is only for the package format1.
    """

    meta: Meta
    namespace: str
    generation: int
    spec: ClusterSpec
    record: MembershipRecord
    status: Json
    last_nodes: Mapping[str, str] = field(default_factory=dict)
    created: datetime | None = None
    uses_format1: bool = False


@dataclass(frozen=True, slots=True)
class KnownRevision:
    """A member's revision, and when it was observed. `cluster_id` is None if an earlier release has saved it."""

    member: str
    revision: int
    at: datetime
    cluster_id: int | None = None


@dataclass(frozen=True, slots=True)
class MemberView:
    """One member's own status, and the member list on which a quorum agreed through this member.

    `reads_ok` is whether its metrics port confirms a linearizable read. Only members that have no clients or reject
    the operator are asked for that. `behind_at` is its revision after a linearizable read, if it is lower than one that
    was observed before.
    """

    status: Status | Unknown
    agreed: MemberList | Unknown
    reads_ok: bool = False
    behind_at: int | None = None

    @property
    def healthy(self) -> bool:
        """Whether the member answers linearizable reads, for which it needs a quorum (etcd-behavior.md#health)."""
        return not isinstance(self.agreed, Unknown) and not isinstance(self.status, Unknown)

    @property
    def rejects_operator(self) -> bool:
        """Whether the member is a voter that serves clients, but only those with a password."""
        return isinstance(self.agreed, Unauthorized)


@dataclass(frozen=True, slots=True)
class Etcd:
    """The answers of etcd: the status of each running member by name, and the member list of a quorum.

    `endpoints` are where members were asked. Steps on etcd use them. `highest` is the highest revision that was
    observed before they were asked.
    """

    views: Mapping[str, MemberView]
    members: MemberList | Unknown
    endpoints: Mapping[str, Endpoint] = field(default_factory=dict, repr=False)
    highest: KnownRevision | None = None

    @property
    def alarms(self) -> tuple[str, ...]:
        """The alarms that any member reports, such as "NOSPACE"."""
        statuses = (view.status for view in self.views.values() if not isinstance(view.status, Unknown))
        return tuple(sorted({alarm for status in statuses for alarm in status.alarms}))


@dataclass(frozen=True, slots=True)
class Observation:
    """One cluster at one moment. Objects are keyed by name. `unowned` objects have its name but don't belong to it.

    `nodes` are those of its Pods and claims, `Unknown` if the operator may not read nodes. `classes` maps
    StorageClasses of claims that are too small to whether they allow expansion. `other_nodes` are a sample of other
    nodes, read only if the loss of one node or zone would cost the quorum. `backups` are read only if the spec
    configures backups. `store` is the EtcdBackupStore from which the cluster is restored; None if it isn't needed.
    `backup_store` is that of `spec.backup`; None if there is none.

    `restores` are the cluster's EtcdRestores, oldest first. `kept_claims` have data of earlier or replaced clusters,
    and `volume_pods` inspect or mark volumes. `kept_cas` are copies of client CAs, also of earlier clusters. During a
    restore from volumes, `source_backup` is the newest backup of their cluster, if it has one. While a restore looks
    for its backup, `running_backups` are those that are being taken of that cluster.

    `users` are the cluster's EtcdUsers, and `auth` is what etcd has. Both are None if the operator manages no users.
    `policies` admit the operator from `operator_namespace`. They are read only if the cluster has or needs them.
    """

    cluster: Cluster
    pods: Mapping[str, Pod]
    claims: Mapping[str, Claim]
    secrets: Mapping[str, Secret]
    services: Mapping[str, Service]
    budgets: Mapping[str, Budget]
    unowned: tuple[UnownedObject, ...]
    etcd: Etcd
    at: datetime
    nodes: Mapping[str, Node] | Unknown = field(default_factory=dict)
    classes: Mapping[str, bool] | Unknown = field(default_factory=dict)
    other_nodes: tuple[Node, ...] = ()
    backups: tuple[Backup, ...] | Unknown = ()
    restore_pods: Mapping[str, RestorePod] = field(default_factory=dict)
    store: StoreSpec | Unknown | None = None
    restores: tuple[RestoreRequest, ...] | Unknown = ()
    kept_claims: Mapping[str, Claim] = field(default_factory=dict)
    volume_pods: Mapping[str, RestorePod] = field(default_factory=dict)
    kept_cas: Mapping[str, Secret] = field(default_factory=dict)
    source_backup: Backup | Unknown | None = None
    findings: Findings = field(default_factory=Findings)
    certificates: Certificates = field(default_factory=Certificates)
    running_backups: tuple[Backup, ...] | Unknown = ()
    backup_store: StoreSpec | Unknown | None = None
    users: tuple[User, ...] | Unknown | None = None
    auth: AuthStore | Unknown | None = None
    policies: Mapping[str, Policy] | Unknown = field(default_factory=dict)
    operator_namespace: str = ""

    @property
    def current_endpoint(self) -> Endpoint | None:
        """Where to ask for users: a member with a quorum and current data, if possible one that isn't stopping."""
        names = (name for name, view in self.etcd.views.items() if view.healthy and view.behind_at is None)
        best = min(names, key=lambda name: (name not in self.pods or self.pods[name].meta.deleting, name), default=None)
        return None if best is None else self.etcd.endpoints.get(best)

    def node_of_missing_pod(self, member: str) -> Node | None:
        """Return the lost node on which `member` ran last, if its Pod was deleted by force; None otherwise.

        Its process may still run there. If the Node object was deleted, an administrator has confirmed that nothing
        does.
        """
        last = self.cluster.last_nodes.get(member)
        if last is None or member in self.pods or isinstance(self.nodes, Unknown):
            return None
        node = self.nodes.get(last)
        return node if node is not None and node.exists and not node.ready else None


def places_of(
    members: Iterable[str], pods: Mapping[str, Pod], nodes: Mapping[str, Node]
) -> tuple[tuple[str, ...], tuple[str, ...]]:
    """Return the node and the zone of each member, "" if unknown."""
    names = tuple((pods[member].node or "") if member in pods else "" for member in members)
    return names, tuple(nodes[name].zone if name in nodes else "" for name in names)
