"""The status of a Pod as the kubelet writes it, so that the operator reads what it would read from a real one."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from etcd_operator.api.times import timestamp
from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.pod import ETCD_CONTAINER

if TYPE_CHECKING:
    from collections.abc import Mapping

    from etcd_operator.kube.port import Json
    from tests.simulation.kubernetes import ApiServer
    from tests.simulation.process import Exit


MAX_RESTARTS = 3
"""The highest number of restarts that is counted. No decision depends on a higher one."""


@dataclass(frozen=True, slots=True)
class ContainerFailure:
    """Why a container doesn't run: the reason and message of its waiting state, and how its last run ended, if it ran.

    Without a `reason` it isn't waiting yet: it has just ended. `restarts` are those since it last ran well, at most
    MANY.
    """

    reason: str
    message: str
    ended: Json | None = None
    restarts: int = 0

    def after(self, before: ContainerFailure | None) -> ContainerFailure:
        """Return the same trouble, with the restarts of the one `before` it added."""
        former = 0 if before is None else before.restarts
        return replace(self, restarts=min(former + 1, MAX_RESTARTS)) if self.ended is not None else self


def stages(pod: Json) -> tuple[str, ...]:
    """Return the containers of a Pod up to etcd, in the order in which they run."""
    return (*(body["name"] for body in pod["spec"]["initContainers"]), ETCD_CONTAINER)


def is_sidecar(container: Json) -> bool:
    """Return whether an init container is a native sidecar, which keeps running while the next ones start."""
    return bool(container.get("restartPolicy") == "Always")


def back_off(container: str, pod: Json, *, code: int, reason: str, message: str) -> ContainerFailure:
    """Return the trouble of a container that exited with `code` and is restarted with backoff."""
    metadata = pod["metadata"]
    where = f"container={container} pod={metadata['name']}_{metadata['namespace']}({metadata['uid']})"
    ended = {"exitCode": code, "reason": reason, "message": message}
    return ContainerFailure("CrashLoopBackOff", f"back-off 5m0s restarting failed {where}", ended)


def just_exited(end: Exit) -> ContainerFailure:
    """Return the trouble of a container that has exited, before its kubelet restarts it."""
    reason = "Error" if end.code else "Completed"
    return ContainerFailure("", "", {"exitCode": end.code, "reason": reason, "message": end.message})


def condition(kind: str, *, holds: bool, reason: str = "", message: str = "") -> Json:
    """Return a condition of a Pod, without its time."""
    found = {"type": kind, "status": "True" if holds else "False", "reason": reason, "message": message}
    return {key: value for key, value in found.items() if value}


def unschedulable(message: str) -> Json:
    """Return the status of a Pod that fits on no node."""
    return {
        "phase": "Pending",
        "conditions": [condition("PodScheduled", holds=False, reason="Unschedulable", message=message)],
    }


def waiting_for_volume(pod: Json, *, ran: bool) -> Json:
    """Return the status of a Pod in which nothing can run yet, because a volume is missing."""
    return running_status(
        pod, ip=None, stage=stages(pod)[0], trouble=None, running=False, ready=False, ran=ran, injected={}
    )


def stopped(pod: Json, *, stage: str, ran: bool) -> Json:
    """Return the status of a deleted Pod after its containers have ended, and before its object is removed."""
    ended = ContainerFailure("", "", {"exitCode": 0, "reason": "Completed", "message": ""})
    return running_status(pod, ip=None, stage=stage, trouble=ended, running=False, ready=False, ran=ran, injected={})


def not_ready(pod: Json) -> Json:
    """Return the status of a Pod whose node is silent. Nothing but its readiness is known to have changed."""
    entries = pod["status"].get("conditions", ())
    changed = [{**entry, "status": "False"} if entry["type"] == "Ready" else entry for entry in entries]
    return {**pod["status"], "conditions": changed}


def report(server: ApiServer, pod: Json, status: Json) -> None:
    """Write a status. The time of a condition only changes together with its status."""
    metadata, old = pod["metadata"], pod.get("status", {})
    before = {entry["type"]: entry for entry in old.get("conditions", ())}
    conditions = [_dated(entry, before.get(entry["type"], {}), server) for entry in status["conditions"]]
    replaced = {**dict.fromkeys(old), **status, "conditions": conditions}
    server.patch(Kind.POD, metadata["namespace"], metadata["name"], {"status": replaced}, status=True)


def _dated(entry: Json, before: Json, server: ApiServer) -> Json:
    same = before.get("status") == entry["status"]
    return {**entry, "lastTransitionTime": before["lastTransitionTime"] if same else timestamp(server.now)}


def running_status(
    pod: Json,
    *,
    ip: str | None,
    stage: str,
    trouble: ContainerFailure | None,
    running: bool,
    ready: bool,
    ran: bool,
    injected: Mapping[str, ContainerFailure | None],
) -> Json:
    """Return the status while container `stage` runs, or runs next. Everything before it has completed.

    `ready` is whether etcd is ready. `ran` is whether the Pod's etcd has ever run: the status has its last exit while
    it waits to run again. `injected` are the containers that run beside etcd, each with its trouble.
    """
    initialised = stage == ETCD_CONTAINER
    # For Kubernetes, a Pod is running if a container runs, or if it ran and is being restarted.
    alive = running if trouble is None else trouble.ended is not None
    alive = alive and all(failed is None or failed.ended is not None for failed in injected.values())
    unready = [name for name, failed in injected.items() if failed is not None] + [ETCD_CONTAINER] * (not ready)
    gates = [gate["conditionType"] for gate in pod["spec"].get("readinessGates", ())]
    every = stages(pod)

    def container(body: Json) -> Json:
        name = body["name"]
        behind = every.index(stage) - every.index(name if name in every else ETCD_CONTAINER)
        if name == ETCD_CONTAINER:
            return _etcd(body, behind, trouble, running=running, ran=ran) | {"ready": ready}
        if name in injected and (behind > 0 or (initialised and name not in every)):
            failed = injected[name]
            return _container(body, 0, failed, running=True) | {"ready": failed is None}
        return _container(body, behind, trouble, running=running)

    status = {
        "phase": "Running" if initialised and alive else "Pending",
        "conditions": [
            condition("PodReadyToStartContainers", holds=ip is not None),
            condition("Initialized", holds=initialised, reason="" if initialised else "ContainersNotInitialized"),
            _ready("Ready", unready, gates),
            _ready("ContainersReady", unready, []),
            condition("PodScheduled", holds=True),
        ],
        **{
            f"{kind}Statuses": [container(body) for body in pod["spec"][f"{kind}s"]]
            for kind in ("initContainer", "container")
        },
        "podIP": ip,
    }
    return {key: value for key, value in status.items() if value is not None}


def _ready(kind: str, containers: list[str], gates: list[str]) -> Json:
    """Return a condition about the readiness of a Pod. No controller sets the conditions of readiness gates."""
    if containers:
        message = f"containers with unready status: [{' '.join(containers)}]"
        return condition(kind, holds=False, reason="ContainersNotReady", message=message)
    message = ", ".join(f'corresponding condition of pod readiness gate "{gate}" does not exist.' for gate in gates)
    return condition(kind, holds=not gates, reason="ReadinessGatesNotReady" if gates else "", message=message)


def _etcd(body: Json, behind: int, trouble: ContainerFailure | None, *, running: bool, ran: bool) -> Json:
    found = _container(body, behind, trouble, running=running)
    if found["restartCount"] or running or not ran:
        return found
    return {**found, "restartCount": 1, "lastState": {"terminated": {"exitCode": 137, "reason": "Error"}}}


def _container(body: Json, behind: int, trouble: ContainerFailure | None, *, running: bool) -> Json:
    """Return the status of a container. `behind` is its distance to the current one: positive if it has completed."""
    status: Json = {"name": body["name"], "image": body["image"], "ready": False, "restartCount": 0, "lastState": {}}
    if behind > 0:
        return {**status, "ready": True, "state": {"terminated": {"exitCode": 0, "reason": "Completed"}}}
    if behind < 0 or (trouble is None and not running):
        return {**status, "state": {"waiting": {"reason": "PodInitializing"}}}
    if trouble is None:
        return {**status, "state": {"running": {}}}
    if not trouble.reason:
        return {**status, "restartCount": trouble.restarts, "state": {"terminated": trouble.ended}}
    waiting = {"reason": trouble.reason, "message": trouble.message}
    last = {} if trouble.ended is None else {"terminated": trouble.ended}
    return {**status, "restartCount": trouble.restarts, "state": {"waiting": waiting}, "lastState": last}
