"""The typed view of an EtcdCluster's spec.

The CRD (crds/etcdcluster.yaml) validates and sets all defaults, so this module does neither.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from enum import StrEnum
from typing import TYPE_CHECKING, Any, Self

from etcd_operator.api.adoption import AdoptSettings
from etcd_operator.api.backup import BackupSettings
from etcd_operator.api.certificates import CertificateSettings
from etcd_operator.api.maintenance import MaintenanceSettings
from etcd_operator.api.network import PolicySettings, ServiceSettings
from etcd_operator.api.pin import Pin
from etcd_operator.api.seal import SealRequest
from etcd_operator.api.stream import RestoreTarget
from etcd_operator.api.times import duration
from etcd_operator.api.user import AuthSettings, Jwt

if TYPE_CHECKING:
    from datetime import datetime, timedelta

Json = dict[str, Any]
"""A Kubernetes object, or a part of one, as decoded JSON."""


class ClientTLS(StrEnum):
    """How applications connect to etcd."""

    MUTUAL = "Mutual"
    SERVER = "Server"
    OFF = "Off"


class PeerTLS(StrEnum):
    """How members connect to each other. Users choose Mutual or Off. The other values are transitional."""

    MUTUAL = "Mutual"
    OFF = "Off"
    PREPARED = "Prepared"
    """It listens on http, and has the certificates to dial https."""
    AUTO = "Auto"
    """It presents our certificate, and trusts everyone."""
    FOREIGN = "Foreign"
    """It presents certificates of another cluster's CA, and trusts both CAs."""
    BOTH_CAS = "BothCAs"
    """It presents our certificate, and trusts both CAs."""


class WhenDeleted(StrEnum):
    """What happens to the claims when the EtcdCluster is deleted."""

    RETAIN = "Retain"
    DELETE = "Delete"


class WhenScaled(StrEnum):
    """What happens to the claim of a removed member."""

    DELETE = "Delete"
    RETAIN = "Retain"


@dataclass(frozen=True, slots=True)
class Image:
    """The image of etcd. Its tag and digest depend on the version: see `EffectiveSpec.pin`."""

    repository: str
    pull_policy: str
    pull_secrets: tuple[str, ...]


class Resize(StrEnum):
    """What happens to a volume that Kubernetes can't expand."""

    EXPAND = "Expand"
    REPLACE = "Replace"


@dataclass(frozen=True, slots=True)
class Storage:
    """The claim of each member. `volume_bytes` is set for one member, once the size of its volume is known."""

    size: str
    storage_class_name: str | None
    resize: Resize
    when_deleted: WhenDeleted
    when_scaled: WhenScaled
    volume_bytes: int | None = None


@dataclass(frozen=True, slots=True)
class PodSettings:
    """Settings for the member Pods."""

    labels: dict[str, str]
    annotations: dict[str, str]
    node_selector: dict[str, str]
    affinity: Json | None
    tolerations: tuple[Json, ...]
    topology_spread_constraints: tuple[Json, ...] | None
    priority_class_name: str | None
    security_context: Json = field(default_factory=dict)

    @property
    def is_spread_by_operator(self) -> bool:
        """Whether the operator decides how members are spread over nodes and zones."""
        return self.affinity is None and self.topology_spread_constraints is None


@dataclass(frozen=True, slots=True)
class EtcdSettings:
    """Settings of etcd. Sizes are Kubernetes quantities, times are in milliseconds.

    With a quota of "auto", and None elsewhere, the operator chooses the value (resources/tuning.py).
    """

    quota: str
    auto_compaction_mode: str
    auto_compaction_retention: str | None
    snapshot_count: int | None
    heartbeat_interval_ms: int | None
    election_timeout_ms: int | None
    extra_args: dict[str, str]


@dataclass(frozen=True, slots=True)
class TLSModes:
    """The TLS modes of the client port and the peer port."""

    client: ClientTLS
    peer: PeerTLS
    allow_plaintext: bool = False

    @property
    def accepts_plaintext(self) -> bool:
        """Whether clients can connect without TLS."""
        return self.client is ClientTLS.OFF or self.allow_plaintext

    @property
    def requires_certificates(self) -> bool:
        """Whether every client needs a certificate."""
        return self.client is ClientTLS.MUTUAL and not self.allow_plaintext

    def serves(self, mode: ClientTLS) -> bool:
        """Return whether a client of this `mode` can connect. A member that asks for no certificate ignores one."""
        return self.accepts_plaintext if mode is ClientTLS.OFF else self.client in {mode, ClientTLS.SERVER}


@dataclass(frozen=True, slots=True)
class TLS(TLSModes):
    """The modes and tokens that a member runs with. A `guest` may share its cluster, so it must not raise alarms."""

    guest: bool = False
    jwt: Jwt | None = None


@dataclass(frozen=True, slots=True)
class TLSStage:
    """The effective TLS settings (docs/adr/0024-tls-modes.md).

    Members have the mode `client`, and with `plaintext` also accept connections without TLS. Clients are told to use
    `announced`. While `peer` is PREPARED, the members in `https` are MUTUAL already. With `guest`, the others are
    guests. `since` is when the client port last changed.
    """

    peer: PeerTLS
    client: ClientTLS
    announced: ClientTLS
    plaintext: bool = False
    https: tuple[str, ...] = ()
    guest: bool = False
    since: datetime | None = None

    @classmethod
    def of(cls, tls: TLSModes) -> Self:
        """Return the stage in which all members have `tls`, and clients use it."""
        return cls(tls.peer, tls.client, tls.client, tls.allow_plaintext)

    @property
    def is_changing(self) -> bool:
        """Whether the stage lies between two that a spec can ask for."""
        return self.peer not in {PeerTLS.MUTUAL, PeerTLS.OFF} or self.announced is not self.client

    @property
    def is_mutual(self) -> bool:
        """Whether members ask for certificates, and the operator and its Pods present one: etcd can know its users."""
        return self.client is self.announced is ClientTLS.MUTUAL

    @property
    def of_operator(self) -> ClientTLS:
        """The mode for which the operator's Secret has the files. They fit members of this stage and the last one."""
        return self.client if self.announced is ClientTLS.OFF else self.announced


@dataclass(frozen=True, slots=True)
class Recovery:
    """How members are replaced. `replace_after` is how long a node may be lost before that."""

    replace_after: timedelta


class IfMissing(StrEnum):
    """What happens if there is no backup to restore."""

    FAIL = "Fail"
    START_EMPTY = "StartEmpty"


@dataclass(frozen=True, slots=True)
class VolumeSource:
    """A restore source: the volumes of the cluster with this ID. `claim_name` overrides the choice of volume."""

    cluster_id: int
    claim_name: str | None = None


@dataclass(frozen=True, slots=True)
class RestoreSettings:
    """What a new cluster starts with: `spec.bootstrap.restore`, or with `in_place` the source of an EtcdRestore.

    `path` is a path in the EtcdBackupStore; None selects the backups of a cluster with this name and namespace.
    The download is stored in a temporary volume of `storage_class_name`, or on the node's disk if that is None. With
    `volumes` there is no store. With a `target`, the change stream is applied up to that moment. `or_newer` is
    whether these are the settings in `volumes.orNewer`, and `is_second` whether they are for the second of two
    stores that are asked.
    """

    store_name: str
    path: str | None
    identity_secret_name: str | None = None
    if_missing: IfMissing = IfMissing.FAIL
    accept_corrupt: bool = False
    storage_class_name: str | None = None
    in_place: bool = False
    volumes: VolumeSource | None = None
    skip_hash_check: bool = False
    target: RestoreTarget | None = None
    or_newer: bool = False
    is_second: bool = False

    def other_store(self, backup: BackupSettings | None) -> str:
        """Return the name of the other store of a cluster that has two; otherwise an empty text."""
        if backup is None or backup.secondary is None:
            return ""
        return backup.store_name if self.store_name == backup.secondary.store_name else backup.secondary.store_name

    def path_in_store(self, namespace: str, name: str) -> str:
        """Return `path`, or its default for the cluster with this name."""
        return self.path or f"{namespace}/{name}"

    @property
    def claim_advice(self) -> str:
        """How to name a volume. The CRD accepts that only without a comparison with the store."""
        return f"{self.advice('volumes.claimName')}, without volumes.orNewer"

    def advice(self, field: str) -> str:
        """Return how a user sets `field`, such as `path`. The source of an EtcdRestore can't be changed."""
        inside = "backup." if field in {"storeName", "path", "identitySecretName", "skipHashCheck", "target"} else ""
        if self.or_newer and field in {"storeName", "path", "identitySecretName"}:
            inside = "volumes.orNewer.secondary." if self.is_second else "volumes.orNewer."
        elif self.target is not None and field in {"storeName", "path"}:
            field = f"target.{field}"
        if not self.in_place:
            return f"set bootstrap.restore.{field}"
        return f"delete the EtcdRestore, and in a new one set {inside}{field}"


@dataclass(frozen=True, slots=True)
class Bootstrap:
    """How a cluster starts: empty, from a backup, or by joining a running etcd.

    `replaces` are the UIDs of earlier clusters with this name whose volumes still exist. `take_over` are the
    Secrets of another cluster for which it waits.
    """

    restore: RestoreSettings | None = None
    replaces: tuple[str, ...] = ()
    adopt: AdoptSettings | None = None
    take_over: tuple[str, ...] = ()

    @classmethod
    def parse(cls, spec: Json) -> Self:
        """Parse `spec.bootstrap` as the API server returns it."""
        restore = spec.get("restore")
        return cls(
            restore=None
            if restore is None
            else RestoreSettings(
                store_name=restore.get("target", restore)["storeName"],
                path=restore.get("target", restore).get("path"),
                target=RestoreTarget.parse(restore["target"]) if "target" in restore else None,
                identity_secret_name=restore.get("identitySecretName"),
                skip_hash_check=restore.get("skipHashCheck", False),
                if_missing=IfMissing(restore["ifMissing"]),
                accept_corrupt=restore["acceptCorrupt"],
                storage_class_name=restore.get("storageClassName"),
            ),
            replaces=tuple(spec.get("replaces", ())),
            adopt=AdoptSettings.parse(spec["adopt"]) if "adopt" in spec else None,
            take_over=tuple(spec.get("takeOver", ())),
        )


@dataclass(frozen=True, slots=True)
class Settings:
    """The fields that the user's spec and the effective one (effective.py) have in common."""

    replicas: int
    version: str
    image: Image
    storage: Storage
    resources: Json
    pod: PodSettings
    etcd: EtcdSettings
    recovery: Recovery
    allow_unsafe_version: bool
    paused: bool
    backup: BackupSettings | None = None
    bootstrap: Bootstrap = Bootstrap()
    maintenance: MaintenanceSettings | None = None
    pins: tuple[Pin, ...] = ()
    certificates: CertificateSettings = field(default_factory=CertificateSettings)
    auth: AuthSettings | None = None
    service: ServiceSettings | None = None
    network_policy: PolicySettings | None = None
    safe_to_evict: bool | None = None
    seal: SealRequest | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class ClusterSpec(Settings):
    """The spec of an EtcdCluster, as the user has written it. The operator never amends it."""

    tls: TLSModes

    @classmethod
    def parse(cls, spec: Json) -> Self:
        """Parse `spec` as the API server returns it.

        Raises KeyError or ValueError if a field is missing, which means that an older CRD is installed.
        """
        image, storage, pod, etcd, tls = (spec[key] for key in ("image", "storage", "pod", "etcd", "tls"))
        if tls["peer"] == "Adopted" and "adopt" not in spec.get("bootstrap", {}):
            raise ValueError("tls.peer is Adopted, but bootstrap.adopt is missing")
        spread, pin = pod.get("topologySpreadConstraints"), Pin.parse(spec["version"], image)
        auth = AuthSettings.parse(spec["auth"]) if "auth" in spec else None
        client = ClientTLS(tls_mode(tls["client"]))
        plaintext = tls.get("allowPlaintext", False) and client is not ClientTLS.OFF
        return cls(
            replicas=spec["replicas"],
            version=spec["version"],
            image=Image(
                repository=image["repository"],
                pull_policy=image["pullPolicy"],
                pull_secrets=tuple(reference["name"] for reference in image.get("pullSecrets", ())),
            ),
            storage=Storage(
                size=str(storage["size"]),
                storage_class_name=storage.get("storageClassName"),
                resize=Resize(storage["resize"]),
                when_deleted=WhenDeleted(storage["whenDeleted"]),
                when_scaled=WhenScaled(storage["whenScaled"]),
            ),
            resources=spec["resources"],
            pod=PodSettings(
                labels=pod.get("labels", {}),
                annotations=pod.get("annotations", {}),
                node_selector=pod.get("nodeSelector", {}),
                affinity=pod.get("affinity"),
                tolerations=tuple(pod.get("tolerations", ())),
                topology_spread_constraints=None if spread is None else tuple(spread),
                priority_class_name=pod.get("priorityClassName"),
                security_context=pod.get("securityContext", {}),
            ),
            etcd=EtcdSettings(
                quota=str(etcd["quota"]),
                auto_compaction_mode=etcd["autoCompaction"]["mode"],
                auto_compaction_retention=etcd["autoCompaction"].get("retention"),
                snapshot_count=etcd.get("snapshotCount"),
                heartbeat_interval_ms=etcd.get("heartbeatIntervalMs"),
                election_timeout_ms=etcd.get("electionTimeoutMs"),
                extra_args=etcd.get("extraArgs", {}),
            ),
            tls=TLSModes(client, PeerTLS(tls_mode(tls["peer"])), plaintext),
            recovery=Recovery(replace_after=duration(spec["recovery"]["replaceAfter"])),
            allow_unsafe_version=spec["allowUnsafeVersion"],
            paused=spec["paused"],
            backup=BackupSettings.parse(spec["backup"]) if "backup" in spec else None,
            bootstrap=Bootstrap.parse(spec.get("bootstrap", {})),
            maintenance=MaintenanceSettings.parse(spec["maintenance"]) if "maintenance" in spec else None,
            pins=(pin,) if pin.is_set else (),
            certificates=CertificateSettings.parse(tls),
            auth=auth,
            seal=SealRequest.parse(spec["seal"]) if "seal" in spec else None,
            safe_to_evict=pod.get("safeToEvict"),
            service=ServiceSettings.parse(spec["service"]) if "service" in spec else None,
            network_policy=PolicySettings.parse(spec["networkPolicy"]) if "networkPolicy" in spec else None,
        )


def tls_mode(written: str) -> str:
    """Return the mode. `Disabled` is another name for `Off`, which YAML reads as false unless it has quotes.

    `Adopted` ends in `Mutual`.
    """
    return {"Disabled": "Off", "Adopted": "Mutual"}.get(written, written)
