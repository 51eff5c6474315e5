"""Measures the stages of an event: when the last object reached each of them."""

from collections.abc import Callable, Iterable, Iterator, Mapping
from itertools import groupby
from types import MappingProxyType
from typing import Final

from e2e.bench.baseline import cluster_label
from e2e.support.kube import Json, Kind
from e2e.support.watch import Change
from etcd_operator.resources.ownership import MEMBER
from etcd_operator.resources.pod import ETCD_CONTAINER, START_CHECK_CONTAINER, VERSION_CONTAINER
from etcd_operator.resources.restore_pod import FETCH
from etcd_operator.resources.restore_pod import RESTORE as RESTORE_CONTAINER

Reached = Callable[[Json], bool]
Stages = Mapping[str, tuple[Kind, Reached]]
"""For each stage the kind of object, and whether one has reached it.

The moments are those at which Kubernetes reports it. The kubelet reports containers up to a second late.
"""

GONE: Final = "pods_gone"
"""The stage at which Pods have been deleted completely."""


def _any_member(found: Json) -> bool:
    return MEMBER in found["metadata"].get("labels", {})


def _any_of_cluster(found: Json) -> bool:
    return bool(cluster_label(found))


def _of_cluster(reached: Reached) -> Reached:
    return lambda found: _any_of_cluster(found) and reached(found)


def _state(pod: Json, group: str, container: str) -> Json:
    found = (each.get("state", {}) for each in pod["status"].get(group, ()) if each["name"] == container)
    return next(found, {})


def _init_container(name: str, state: str) -> Reached:
    return lambda pod: state in _state(pod, "initContainerStatuses", name)


def _etcd_runs(pod: Json) -> bool:
    return "running" in _state(pod, "containerStatuses", ETCD_CONTAINER)


def _etcd_restarted(pod: Json) -> bool:
    return any(
        each["restartCount"] for each in pod["status"].get("containerStatuses", ()) if each["name"] == ETCD_CONTAINER
    )


def _has(kind: str) -> Reached:
    def check(found: Json) -> bool:
        conditions = found.get("status", {}).get("conditions", ())
        return any(each["type"] == kind and each["status"] == "True" for each in conditions)

    return check


def _in_status(*path: str) -> Reached:
    def check(cluster: Json) -> bool:
        found = cluster.get("status", {})
        for part in path:
            found = found.get(part, {})
        return bool(found)

    return check


_POD_STAGES: Final[Stages] = MappingProxyType(
    {
        "claims_created": (Kind.CLAIM, _any_of_cluster),
        "pods_created": (Kind.POD, _any_of_cluster),
        "volumes_bound": (Kind.CLAIM, _of_cluster(lambda claim: claim["status"].get("phase") == "Bound")),
        "pods_scheduled": (Kind.POD, _of_cluster(lambda pod: "nodeName" in pod["spec"])),
        "version_container_ended": (Kind.POD, _of_cluster(_init_container(VERSION_CONTAINER, "terminated"))),
        "start_check_ended": (Kind.POD, _of_cluster(_init_container(START_CHECK_CONTAINER, "terminated"))),
        "etcd_running": (Kind.POD, _of_cluster(_etcd_runs)),
    }
)

CREATION: Final[Stages] = MappingProxyType(
    {
        "names_recorded": (Kind.CLUSTER, _in_status("membership", "voters")),
        "secrets_created": (Kind.SECRET, _any_member),
        **_POD_STAGES,
        "bootstrapped": (Kind.CLUSTER, _in_status("clusterID")),
        "voters_ready": (Kind.POD, _of_cluster(_has("Ready"))),
        "available": (Kind.CLUSTER, _has("Available")),
    }
)
"""The stages of a creation."""

RESTORE: Final[Stages] = MappingProxyType(
    {
        "backup_found": (Kind.CLUSTER, _in_status("restore")),
        "downloaded": (Kind.POD, _init_container(FETCH, "terminated")),
        "etcdutl_ended": (Kind.POD, _init_container(RESTORE_CONTAINER, "terminated")),
        "bootstrapped": (Kind.CLUSTER, _in_status("clusterID")),
        "accepts_clients": (Kind.CLUSTER, _has("Available")),
        "voters_ready": (Kind.POD, _of_cluster(_has("Ready"))),
    }
)
"""The stages of a restore."""

CHANGE: Final[Stages] = MappingProxyType(
    {
        "joining_recorded": (Kind.CLUSTER, _in_status("membership", "joining")),
        "removal_recorded": (Kind.CLUSTER, _in_status("membership", "removing")),
        **_POD_STAGES,
        "start_check_running": (Kind.POD, _of_cluster(_init_container(START_CHECK_CONTAINER, "running"))),
        "etcd_restarted": (Kind.POD, _of_cluster(_etcd_restarted)),
        "pods_deleted": (Kind.POD, _of_cluster(lambda pod: "deletionTimestamp" in pod["metadata"])),
        "voters_ready": (Kind.POD, _of_cluster(_has("Ready"))),
    }
)
"""The stages of later events."""

WATCHED = tuple(dict.fromkeys(kind for stages in (CREATION, CHANGE) for kind, _ in stages.values()))


def stage_times(changes: Iterable[Change], stages: Stages, *, since: float) -> dict[str, float]:
    """Return the seconds from `since` until the last object reached each stage. Others are left out.

    An object that had reached a stage before `since` doesn't count for it. A recreated object with the same name does.
    """
    reached: dict[str, float] = {}
    for history in _by_object(changes):
        for stage, at in _reached_by(history, stages, since):
            reached[stage] = max(reached.get(stage, 0), round(at - since, 2))
    return {stage: reached[stage] for stage in (*stages, GONE) if stage in reached}


def _by_object(changes: Iterable[Change]) -> Iterator[list[Change]]:
    """Yield the changes of each object. They are grouped by UID, so a recreated object is another one."""

    def uid(seen: Change) -> str:
        return str(seen.object["metadata"]["uid"])

    for _, history in groupby(sorted(changes, key=uid), key=uid):
        yield sorted(history, key=lambda seen: seen.at)


def _reached_by(history: list[Change], stages: Stages, since: float) -> Iterator[tuple[str, float]]:
    kind, before = history[0].kind, [seen for seen in history if seen.at < since]
    for stage, (about, reached) in stages.items():
        if about is kind and not (before and reached(before[-1].object)):
            at = next((seen.at for seen in history[len(before) :] if reached(seen.object)), None)
            if at is not None:
                yield stage, at
    if kind is Kind.POD and history[-1].gone and history[-1].at >= since and _any_of_cluster(history[-1].object):
        yield GONE, history[-1].at
