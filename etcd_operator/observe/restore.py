"""Reads what a restore from a backup depends on: its Pods, how far the download is, and the EtcdBackupStore."""

from __future__ import annotations

from datetime import datetime
from typing import TYPE_CHECKING

from etcd_operator.agent_api.reports import Failure, FoundBackup, Published, RestoreReports, Snapshot, VolumeLog, read
from etcd_operator.agent_api.untrusted import Limits
from etcd_operator.kube.errors import Refused
from etcd_operator.observation import Cause, Problem, RestorePod, Unknown
from etcd_operator.observe import parse
from etcd_operator.observe.agent import ask_agent
from etcd_operator.observe.container_problem import CONFIG_TROUBLE, IMAGE_TROUBLE
from etcd_operator.observe.containers import container_error, report_of, unscheduled
from etcd_operator.observe.stores import find_store
from etcd_operator.resources.containers import VERSION_CONTAINER
from etcd_operator.resources.restore_pod import (
    COPY,
    DEFRAGMENT,
    FETCH,
    FIND,
    PUBLISH,
    REPLAY,
    RESTORE,
    SPEC_HASH,
)
from etcd_operator.resources.volume_pod import INSPECT, MARK

if TYPE_CHECKING:
    from collections.abc import Mapping

    from etcd_operator.api.backup import StoreSpec
    from etcd_operator.api.cluster import Json, RestoreSettings
    from etcd_operator.api.restore import RestoreSpec
    from etcd_operator.kube.port import Kube
    from etcd_operator.observation import Cluster

_OWN = frozenset({FIND, COPY, REPLAY, FETCH, RESTORE, DEFRAGMENT, PUBLISH, INSPECT, MARK, VERSION_CONTAINER})
"""All other containers were injected, and may keep running."""

_LAST = frozenset({FIND, PUBLISH, INSPECT, MARK, VERSION_CONTAINER})

_CRASHES = 3
"""How often etcd must have exited on the copy of a volume before the Pod counts as failed."""

_PROGRESS_WITHIN = 0.25
"""Seconds to wait for the progress of a download."""

_PROGRESS = Limits(size=1024, depth=2, tokens=32)
"""The agent's answer has about 50 bytes."""


def parse_restore_pod(body: Json) -> RestorePod:
    """Return a Pod that finds or restores a backup, without its progress."""
    identity, status = parse.meta(body), body.get("status", {})
    statuses = (*status.get("initContainerStatuses", ()), *status.get("containerStatuses", ()))
    own = {each["name"]: each for each in statuses if each["name"] in _OWN}
    over = _ends(own)
    failed = [name for name, end in over.items() if end["exitCode"]]
    evicted = status.get("phase") == "Failed" and not failed
    message = f"{status.get('reason', 'Failed')}: {status.get('message', '')}".rstrip(": ") if evicted else ""
    done = bool(failed or evicted or _LAST & over.keys())
    ends_by = body["metadata"].get("deletionTimestamp")
    return RestorePod(
        meta=identity,
        spec_hash=identity.annotations.get(SPEC_HASH, ""),
        reports=restore_reports({name: report_of(end) for name, end in over.items()}),
        error=container_error({"name": failed[0], "state": {"terminated": over[failed[0]]}}) if failed else message,
        ended=_last_end(body, over) if done else None,
        succeeded=done and not (failed or evicted),
        problem=None if done else _problem(status, own),
        ip=status.get("podIP") if "running" in own.get(FETCH, {}).get("state", {}) and COPY not in own else None,
        ends_by=datetime.fromisoformat(ends_by) if ends_by else None,
        node=body["spec"].get("nodeName"),
        failed_container=failed[0] if failed else None,
    )


def _ends(own: Mapping[str, Json]) -> dict[str, Json]:
    """Return how containers exited. The etcd that replays a copy is restarted, and is killed in the end."""
    over = {name: each["state"]["terminated"] for name, each in own.items() if "terminated" in each.get("state", {})}
    over.pop(REPLAY, None)
    replay = own.get(REPLAY, {})
    if replay.get("restartCount", 0) >= _CRASHES and FETCH not in over and "terminated" in replay.get("lastState", {}):
        over[REPLAY] = replay["lastState"]["terminated"]
    return over


def restore_reports(documents: Mapping[str, Json]) -> RestoreReports:
    """Return what the containers have reported, given their termination messages by container name."""
    return RestoreReports(
        found=read(FoundBackup.parse, documents.get(FIND)),
        snapshot=read(Snapshot.parse, documents.get(FETCH)),
        published=read(Published.parse, documents.get(PUBLISH)),
        failure=next(filter(None, (read(Failure.parse, each) for each in documents.values())), None),
        log=read(VolumeLog.parse, documents.get(INSPECT)),
    )


def _last_end(body: Json, over: dict[str, Json]) -> datetime:
    times = (*(end.get("finishedAt") for end in over.values()), body["metadata"]["creationTimestamp"])
    return max(datetime.fromisoformat(time) for time in times if time)


def _problem(status: Json, own: dict[str, Json]) -> Problem | None:
    """Return what keeps the Pod from running."""
    if text := unscheduled(status):
        return Problem(Cause.UNSCHEDULABLE, text)
    for container in own.values():
        waiting = container.get("state", {}).get("waiting", {})
        reason, message = waiting.get("reason"), waiting.get("message", "")
        if reason in IMAGE_TROUBLE:
            return Problem(Cause.IMAGE, f"{container['image']}: {message or reason}")
        if reason in CONFIG_TROUBLE:
            return Problem(Cause.CONTAINER_CONFIG, message or reason)
    return None


async def read_store(
    kube: Kube, cluster: Cluster, in_place: RestoreSettings | None = None
) -> StoreSpec | Unknown | None:
    """Return the EtcdBackupStore while the cluster may need it; None if it doesn't.

    `in_place` is the source of the EtcdRestore that runs. `Unknown` if there is no such store, or if the API server
    rejects the request. Raises another KubeError if it couldn't be read.
    """
    name = _store_name(cluster) if in_place is None else in_place.store_name
    way = "correct storeName" if in_place is None else in_place.advice("storeName")
    return await _usable_store(kube, cluster, name, way) if name else None


async def read_other_store(kube: Kube, cluster: Cluster, in_place: RestoreSpec | None) -> StoreSpec | Unknown | None:
    """Return the second EtcdBackupStore that a restore has to ask, in the same way as `read_store`."""
    if in_place is not None:
        return None if in_place.or_secondary is None else await read_store(kube, cluster, in_place.or_secondary)
    wanted = cluster.spec.bootstrap.restore
    name = "" if wanted is None or cluster.record.voters else wanted.other_store(cluster.spec.backup)
    return await _usable_store(kube, cluster, name, "correct spec.backup") if name else None


async def _usable_store(kube: Kube, cluster: Cluster, name: str, way: str) -> StoreSpec | Unknown:
    try:
        store = await find_store(kube, cluster.namespace, name)
    except Refused as error:
        return Unknown(f"EtcdBackupStore {name}: {error.message}")
    if store is None:
        return Unknown(f"there is no EtcdBackupStore {name} in this namespace. Create it, or {way}")
    return Unknown(f"EtcdBackupStore {name} can't be used: {store.problem}") if store.problem else store


def _store_name(cluster: Cluster) -> str:
    record, wanted = cluster.record, cluster.spec.bootstrap.restore
    if record.bootstrapped:
        return ""
    if record.restore is not None:
        return record.restore.store_name
    return wanted.store_name if wanted is not None and not record.voters else ""


async def download_progress(ip: str) -> int | None:
    """Return how many percent of the snapshot the Pod at this address has downloaded; None if it doesn't say.

    It is rounded down to tens, because each change is written to the status.
    """
    found = await ask_agent(ip, _PROGRESS, within=_PROGRESS_WITHIN)
    done, total = found.get("done"), found.get("total")
    if type(done) is int and type(total) is int and total and 0 <= done <= total:
        return 10 * done // total * 10
    return None
