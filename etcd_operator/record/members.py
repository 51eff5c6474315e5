"""What the operator has decided about single members."""

from __future__ import annotations

from dataclasses import dataclass
from enum import StrEnum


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
