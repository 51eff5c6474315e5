"""A member's Pod, with the identity and the problems that it shares with other objects."""

from __future__ import annotations

from dataclasses import dataclass, field
from enum import StrEnum
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Mapping
    from datetime import datetime

    from etcd_operator.api.cluster import Json


@dataclass(frozen=True, slots=True)
class Meta:
    """The identity of a Kubernetes object. `owner` is the UID of its controller, or None.

    `ending` is whether it is being deleted and only waits for finalizers.
    """

    name: str
    uid: str
    resource_version: str
    labels: Mapping[str, str]
    annotations: Mapping[str, str]
    owner: str | None
    deleting: bool
    ending: bool = False
    finalizers: tuple[str, ...] = ()


class Cause(StrEnum):
    """Why a Pod or a claim has a problem."""

    UNSCHEDULABLE = "Unschedulable"
    IMAGE = "ImageUnavailable"
    DATA_LOST = "DataLost"
    DATA_CORRUPTED = "DataCorrupted"
    VOLUME_CHECK_PENDING = "VolumeCheckPending"
    CRASHING = "Crashing"
    CONTAINER_CONFIG = "ContainerConfigError"
    STORAGE = "VolumeUnavailable"
    NODE = "NodeUnavailable"
    INJECTED = "InjectedContainer"


@dataclass(frozen=True, slots=True)
class Problem:
    """Why a Pod or a claim has a problem. The message comes from Kubernetes.

    `revision` is the database's revision if the start check found it too old. `differs` is whether etcd has exited
    because a peer has other data, and `of_defragmentation` whether that init container has failed.
    """

    cause: Cause
    message: str
    revision: int | None = None
    differs: bool = False
    of_defragmentation: bool = False


@dataclass(frozen=True, slots=True)
class Pod:
    """A member's Pod. `running` is whether its etcd container runs.

    `ready` is the Pod's condition `Ready`, which decides whether clients reach it. It says little about etcd: injected
    containers count as well, and a node controller clears it when the node is cut off. `etcd_ready` is the kubelet's
    probe of etcd. `problem` is what keeps etcd from running. `not_ready_reason` is why the Pod isn't ready although
    etcd is, since `not_ready_since`; empty if there is no reason.

    `start_check_running` is whether its start check runs: a joining member is then ready to join. `start_check_peers`
    are the peer URLs that it asks. `first_start` is whether etcd may start on an empty volume. `pulls_image_first` is
    whether the Pod pulls etcd's image before the start check, and `has_start_check` whether it has one.

    `etcd_has_run` is whether etcd, or the defragmentation before it, has ever run in this Pod. `etcd_just_exited` is
    whether etcd has exited and the kubelet hasn't started its backoff yet. `restarts` counts restarts of etcd. `image`
    is etcd's image. `edited` is whether someone has changed that image, which Kubernetes reports since 1.33.
    `pending_since` is since when it is unschedulable, and `traffic_stopped_at` when the Service stopped sending it
    clients, because the member is about to stop. `admitted` is the Pod's spec with what LimitRanges and webhooks have
    changed (resources/admitted.py). `attach_message` is Kubernetes' warning about a disk that may still be on its way
    to the node.
    """

    meta: Meta
    member: str
    node: str | None
    ip: str | None
    running: bool
    ready: bool
    finished: bool
    problem: Problem | None
    etcd_ready: bool = False
    not_ready_reason: str = ""
    not_ready_since: datetime | None = None
    start_check_running: bool = False
    start_check_peers: tuple[str, ...] = ()
    first_start: bool = False
    pulls_image_first: bool = False
    has_start_check: bool = False
    etcd_has_run: bool = False
    etcd_just_exited: bool = False
    restarts: int = 0
    image: str = ""
    edited: bool = False
    pending_since: datetime | None = None
    scheduled_at: datetime | None = None
    attach_message: str = ""
    traffic_stopped_at: datetime | None = None
    admitted: Json = field(default_factory=dict, compare=False, repr=False)

    @property
    def fails_initial_check(self) -> bool:
        """Whether etcd doesn't start because a peer has other data. Either of them may be the damaged one."""
        return self.problem is not None and self.problem.differs

    @property
    def defragmentation_failure(self) -> str:
        """Why the defragmentation before etcd's start has failed; empty if it hasn't."""
        return self.problem.message if self.problem is not None and self.problem.of_defragmentation else ""

    @property
    def receives_traffic(self) -> bool:
        """Whether the client Service and the disruption budget select it."""
        return self.meta.labels.get("etcd-operator.dev/serving") == "true"
