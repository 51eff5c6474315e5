"""Pods as the API server returns them, with the status that kubelets with containerd and CRI-O write."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from etcd_operator.observation import Cause, Problem
from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.ownership import member_labels
from tests.builders import IDENTITY, MEMBERS, START_CHECK, a_meta, object_json

if TYPE_CHECKING:
    from etcd_operator.api.cluster import Json

MEMBER = MEMBERS[0]
ETCD_IMAGE, CHECK_IMAGE = "example.com/etcd:v3.6.18", START_CHECK.reference


def waiting(reason: str, message: str = "") -> Json:
    """Return the state of a container that doesn't run yet."""
    return {"waiting": {"reason": reason} | ({"message": message} if message else {})}


def terminated(code: int, *, reason: str = "Error", message: str = "") -> Json:
    """Return the state of a container that has exited."""
    ended = {
        "exitCode": code,
        "reason": reason,
        "startedAt": "2026-11-22T11:59:31Z",
        "finishedAt": "2026-11-22T11:59:32Z",
    }
    return {"terminated": ended | ({"message": message} if message else {})}


RUNNING: Json = {"running": {"startedAt": "2026-11-22T11:59:33Z"}}
PASSED = terminated(0, reason="Completed")
INITIALIZING = waiting("PodInitializing")


def container(name: str, state: Json, *, last: Json | None = None) -> Json:
    """Return the status of one container."""
    image = CHECK_IMAGE if name == "start-check" else ETCD_IMAGE
    return {
        "name": name,
        "image": image,
        "imageID": "",
        "ready": "running" in state,
        "restartCount": 0 if last is None else 4,
        "started": "running" in state,
        "state": state,
        "lastState": last or {},
    }


def pod(
    *,
    version: Json = PASSED,
    check: Json = PASSED,
    etcd: Json = RUNNING,
    last: dict[str, Json] | None = None,
    phase: str = "Running",
    node: str | None = "node-1",
    before: Json | None = None,
    beside: Json | None = None,
    ready: Json | None = None,
    **status: Any,
) -> Json:
    """Return the Pod of MEMBER with these states of its containers. `last` has their previous states, by name.

    `before` are injected init containers and `beside` other injected containers, each with its state. One called
    "sidecar" is a native sidecar. `ready` overrides the condition Ready, for a Pod that is less ready than etcd.
    """
    last, before, beside = last or {}, before or {}, beside or {}
    meta = a_meta(MEMBER, labels=member_labels(IDENTITY, MEMBER))
    sidecars = [{"name": name, "restartPolicy": "Always"} for name in before if name == "sidecar"]
    body = object_json(Kind.POD, meta, spec={"initContainers": sidecars} | ({"nodeName": node} if node else {}))
    body["status"] = {
        "phase": phase,
        "conditions": [
            {"type": "PodScheduled", "status": "True"},
            {"type": "Ready", "status": "True" if "running" in etcd else "False"} | (ready or {}),
        ],
        "podIP": "10.244.1.7",
        "initContainerStatuses": [
            *(container(name, state, last=last.get(name)) for name, state in before.items()),
            container("etcd-version", version, last=last.get("etcd-version")),
            container("start-check", check, last=last.get("start-check")),
        ],
        "containerStatuses": [
            container("etcd", etcd, last=last.get("etcd")),
            *(container(name, state, last=last.get(name)) for name, state in beside.items()),
        ],
        **status,
    }
    return body


def without_remedy(problem):
    """Return the problem of a container that has exited without what to do, which test_remedies.py checks."""
    crashes = problem is not None and problem.cause is Cause.CRASHING
    return Problem(problem.cause, problem.message.partition("; ")[0]) if crashes else problem
