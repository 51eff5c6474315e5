"""Says why one of the operator's containers has exited, and what to change."""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import TYPE_CHECKING

from etcd_operator.observe.termination_message import exit_reason

if TYPE_CHECKING:
    from etcd_operator.api.cluster import Json


@dataclass(frozen=True, slots=True)
class Advice:
    """What users change for one kind of Pod if its memory, its disk or its flags are the cause."""

    memory: str
    disk: str
    flags: str


_IMAGE = "check that spec.image and the operator's image have their programs in this version, for the node's CPU"

FOR_MEMBERS = Advice(
    memory="set resources.limits.memory to twice etcd's quota; without a limit, raise resources.requests.memory",
    disk="set a larger storage.size",
    flags="correct or remove the flag in etcd.extraArgs",
)
FOR_BACKUPS_AND_RESTORES = Advice(
    memory="raise limits.memory in the EtcdCluster: in backup.resources for a backup, in resources for a restore",
    disk="set storageClassName of the backup or the restore to work on a volume, or a larger storage.size",
    flags=_IMAGE,
)

_SIGNALS = {132: "illegal instruction", 137: "it was killed, for example after a failed liveness probe"}

_FLAGS = (
    r"flag provided but not defined|invalid (boolean )?value .* for |unknown flag|failed to verify flags|"
    r"unrecognized level|unexpected TLS|unknown log format"
)
_OTHER_IMAGE = (
    r"exec format error|illegal instruction|executable file not found|exec: .*(no such file|not found)|"
    r"No module named|unrecognized arguments|No such (option|command)"
)
_ACCESS = (
    "set pod.securityContext to the user and fsGroup that own the volume's files, or use a StorageClass that applies "
    "fsGroup"
)


def how_it_ended(ended: Json) -> str:
    """Return the cause of an exit; empty if unknown. A reason of Kubernetes such as OOMKilled needs no message."""
    reason = ended.get("reason", "Error")
    if reason not in {"Error", "StartError", "Completed"}:
        return str(reason)
    return exit_reason(ended.get("message", "")) or _SIGNALS.get(ended["exitCode"], "")


def remedy(cause: str, advice: Advice) -> str:
    """Return what to do about `cause`, beginning with a semicolon; empty if it is unknown."""
    known = (
        (r"OOMKilled|out of memory|cannot allocate memory|MemoryError", advice.memory),
        (r"no space left on device|disk quota exceeded", advice.disk),
        (_OTHER_IMAGE, _IMAGE),
        (_FLAGS, advice.flags),
        (r"permission denied|operation not permitted", _ACCESS),
        (r"read-only file system|input/output error", "check the volume and its node with kubectl describe pvc"),
        (r"address already in use", "keep injected containers off the ports 2379 to 2381"),
        (r"it was killed", "kubectl describe pod has the events"),
    )
    return next((f"; {way}" for pattern, way in known if re.search(pattern, cause, re.IGNORECASE)), "")
