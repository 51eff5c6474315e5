"""Reads why a container of a member's Pod doesn't run, and what that says about the member's data."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_operator.agent_api.untrusted import printable
from etcd_operator.observation import Cause, Problem
from etcd_operator.observe.damage_messages import corruption_reason
from etcd_operator.observe.remedies import FOR_MEMBERS, how_it_ended, remedy
from etcd_operator.resources.containers import DEFRAGMENT_CONTAINER, INIT_CONTAINERS
from etcd_operator.resources.pod import ETCD_CONTAINER, START_CHECK_CONTAINER, START_COMMAND
from etcd_operator.startcheck.check import ExitCode, verdict_of

if TYPE_CHECKING:
    from etcd_operator.api.cluster import Json

OWN_CONTAINERS = INIT_CONTAINERS | {ETCD_CONTAINER}
"""All others were injected, for example by a service mesh, and say nothing about etcd."""

IMAGE_TROUBLE = frozenset(
    {
        "ErrImagePull",
        "ImagePullBackOff",
        "InvalidImageName",
        "ErrImageNeverPull",
        "RegistryUnavailable",
        "ImageInspectError",
    }
)
START_TROUBLE = frozenset({"CrashLoopBackOff", "RunContainerError", "StartError"})
CONFIG_TROUBLE = frozenset({"CreateContainerConfigError", "CreateContainerError"})

NOT_NAMED = "couldn't find local name"
"""etcd's message on an empty directory if `--initial-cluster` doesn't name the member."""

_DIFFERS = "found data inconsistency with peers"


def container_problem(container: Json) -> Problem | None:
    """Return what keeps the container with this status from running; None if nothing does."""
    name, state = container["name"], container.get("state", {})
    waiting, last = state.get("waiting", {}), container.get("lastState", {}).get("terminated", {})
    reason = waiting.get("reason", "")
    # After a node reboot, the last exit doesn't matter: the container waits for its turn, not for the backoff.
    ended = state.get("terminated") or (last if reason in START_TROUBLE else {})
    # The kubelet's backoff message comes last, because it hides the cause and changes each time.
    said = ended.get("message") or ended.get("reason") or waiting.get("message") or reason
    if problem := _of_data(name, ended, f"{said} {waiting.get('message', '')}"):
        return problem
    if reason in IMAGE_TROUBLE:
        return Problem(Cause.IMAGE, f"{container['image']}: {waiting.get('message', reason)}")
    if reason in CONFIG_TROUBLE:
        return Problem(Cause.CONTAINER_CONFIG, said)
    if name == DEFRAGMENT_CONTAINER and ended.get("exitCode"):
        return Problem(Cause.CRASHING, _exit(name, ended), of_defragmentation=True)
    differs = name == ETCD_CONTAINER and _DIFFERS in how_it_ended({"exitCode": 0, **ended})
    return Problem(Cause.CRASHING, _end(name, ended), differs=differs) if ended.get("exitCode") else None


def _exit(container: str, ended: Json) -> str:
    return ": ".join(filter(None, (f"{container} exited with {ended['exitCode']}", how_it_ended(ended))))


def _end(container: str, ended: Json) -> str:
    """Return why a container exited, and for one of the operator's what to do."""
    cause, message = how_it_ended(ended), _exit(container, ended)
    if container not in OWN_CONTAINERS:
        return message
    return message + (remedy(cause, FOR_MEMBERS) or f"; kubectl logs --previous -c {container} has its log")


def _of_data(container: str, ended: Json, text: str) -> Problem | None:
    """Return what an exit says about the member's data.

    Only the start check can prove that it is gone, and only etcd's own messages that it is corrupt. If etcd can't be
    started through the link on the volume, or finds no log, the volume needs a check: an unreadable volume or an image
    without etcd can cause that, too.
    """
    message = ended.get("message", "")
    if container == START_CHECK_CONTAINER and ended.get("exitCode") == ExitCode.DATA_LOST:
        return _verdict(message)
    if container != ETCD_CONTAINER:
        return None
    if START_COMMAND in text and "no such file" in text.lower():
        return Problem(Cause.VOLUME_CHECK_PENDING, "the link that starts etcd is missing on the volume")
    if NOT_NAMED in text:
        return Problem(Cause.VOLUME_CHECK_PENDING, "etcd finds no write-ahead log, and may not start without one")
    damaged = corruption_reason(message)
    return Problem(Cause.DATA_CORRUPTED, damaged) if damaged else None


def _verdict(message: str) -> Problem:
    verdict = verdict_of(message)
    if verdict is None:
        return Problem(Cause.DATA_LOST, "the start check found no data")
    return Problem(Cause.DATA_LOST, printable(verdict.message), revision=verdict.revision)
