"""Finds out from a Pod's status what keeps etcd from running, or the Pod from being ready."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_operator.observation import Cause, Problem
from etcd_operator.observe.container_problem import OWN_CONTAINERS, container_problem
from etcd_operator.resources.pod import ETCD_CONTAINER

if TYPE_CHECKING:
    from collections.abc import Iterator

    from etcd_operator.api.cluster import Json

KUBELET_UNREADY = frozenset({"ContainersNotReady", "ReadinessGatesNotReady"})
"""The kubelet's reasons for `Ready=False`. A node controller gives none."""


def pod_problem(spec: Json, status: Json, conditions: dict[str, Json]) -> Problem | None:
    """Return what keeps etcd from running."""
    scheduled = conditions.get("PodScheduled", {})
    if scheduled.get("status") == "False":
        return Problem(Cause.UNSCHEDULABLE, scheduled.get("message", "the Pod can't be scheduled on any node"))
    if status.get("phase") == "Failed" and status.get("reason"):
        return Problem(Cause.NODE, f"{status['reason']}: {status.get('message', '')}".rstrip(": "))
    in_turn = _up_to_etcd(spec, status, initialized=conditions.get("Initialized", {}).get("status") == "True")
    if any(_is_own(container) and "running" in container.get("state", {}) for container in in_turn):
        return None
    return next(_container_problems(in_turn), None)


def _up_to_etcd(spec: Json, status: Json, *, initialized: bool) -> list[Json]:
    """Return the init containers and etcd, in the order in which they can be the cause.

    Once the Pod is initialized, etcd restarts without its native sidecars, so they come last.
    """
    inits = status.get("initContainerStatuses", ())
    etcd = (container for container in status.get("containerStatuses", ()) if container["name"] == ETCD_CONTAINER)
    sidecars = {init["name"] for init in spec.get("initContainers", ()) if init.get("restartPolicy") == "Always"}
    return sorted([*inits, *etcd], key=lambda container: initialized and container["name"] in sidecars)


def _is_own(container: Json) -> bool:
    return container["name"] in OWN_CONTAINERS


def why_unready(status: Json, ready: Json) -> str:
    """Return which injected container or gate keeps the Pod from being ready although etcd is; empty if none does."""
    containers = [*status.get("initContainerStatuses", ()), *status.get("containerStatuses", ())]
    etcd_ready = any(each["name"] == ETCD_CONTAINER and each.get("ready") for each in containers)
    if ready.get("status") != "False" or ready.get("reason") not in KUBELET_UNREADY or not etcd_ready:
        return ""
    trouble = next(_container_problems([container for container in containers if not _is_own(container)]), None)
    return trouble.message if trouble else str(ready.get("message", ready["reason"]))


def _container_problems(containers: list[Json]) -> Iterator[Problem]:
    for container in containers:
        problem = container_problem(container)
        if problem is not None and not _is_own(container):
            named = problem.cause is Cause.CRASHING
            problem = Problem(Cause.INJECTED, problem.message if named else f"{container['name']}: {problem.message}")
        if problem is not None:
            yield problem
