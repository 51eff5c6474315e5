"""The simulated store of backups, and how the kubelet runs the Pods of a restore."""

from __future__ import annotations

import json
from dataclasses import dataclass, replace
from datetime import datetime
from pathlib import Path, PurePosixPath
from typing import TYPE_CHECKING

from etcd_operator.agent_api.name_set import encode
from etcd_operator.api.times import timestamp
from etcd_operator.etcd.errors import hex_id
from etcd_operator.resources.containers import VERSION_CONTAINER
from etcd_operator.resources.flags import DATA_DIR
from etcd_operator.resources.restore_pod import COPY, FETCH, FIND, PUBLISH, RESTORE, RESTORES
from etcd_operator.resources.volume_pod import INSPECT, MARK
from etcd_operator.startcheck.check import create_links
from tests.simulation.auth_store import store_among
from tests.simulation.controllers import FULL
from tests.simulation.databases import Database
from tests.simulation.pod_status import condition
from tests.simulation.raft import DataDirectory, Put, cluster_id, initial_log, initial_members
from tests.simulation.streamer import FOLDER, Timeline, time_of
from tests.simulation.volumes import Mounted, initialised, with_wal

if TYPE_CHECKING:
    from etcd_operator.kube.port import Json
    from tests.simulation.etcd import Etcd

PATH = "shop/orders/an-earlier-uid/20261122-110000"
LATEST_PATH = "shop/orders/this-uid/20261122-120000"
SECOND = "offsite"
SECOND_PATH = f"{LATEST_PATH}-{SECOND}"
BASE_PATH = f"{FOLDER}/base"
_SIZE = 20480
_TIME = "2026-11-22T11:00:00Z"

Keys = tuple[tuple[bytes, bytes], ...]


class _FailedError(Exception):
    """A container exits with an error: its name, and the agent's reason and message."""


@dataclass(frozen=True, slots=True)
class BackupStore:
    """A store with a backup of these `keys` and values, or None. It responds only while it is `available`.

    The backup at LATEST_PATH has the keys `latest` of the cluster with the ID `latest_of`. `stream` is the newest
    timeline of the change stream, and `moment` what it had when a user chose the target of a restore. `latest_in` is
    the folder in which a search finds that backup. The `second` store has its own, at SECOND_PATH.
    """

    keys: Keys | None = None
    available: bool = True
    latest: Keys | None = None
    latest_of: str = ""
    latest_in: str = ""
    stream: Timeline | None = None
    moment: Timeline | None = None
    latest_path: str = LATEST_PATH
    second: BackupStore | None = None

    def named(self, name: str) -> BackupStore:
        """Return the store behind an EtcdBackupStore or a bucket."""
        return (self.second or BackupStore(latest_path=SECOND_PATH)) if name == SECOND else self

    def changed(self, name: str, **changes: object) -> BackupStore:
        """Return both stores after a change of one."""
        after = replace(self.named(name), **changes)
        return replace(self, second=after) if name == SECOND else after


NO_BACKUP = BackupStore()


def restores(pod: Json) -> bool:
    """Return whether this is a Pod that finds a backup, or inspects, restores or marks a volume."""
    return RESTORES in pod["metadata"].get("labels", {})


def running(pod: Json) -> Json:
    """Return the status of such a Pod while its first container runs."""
    first = (*pod["spec"].get("initContainers", ()), *pod["spec"]["containers"])[0]
    container = {"name": first["name"], "image": first["image"], "state": {"running": {}}}
    return {"phase": "Running", "conditions": [condition("PodScheduled", holds=True)], "containerStatuses": [container]}


def readable(etcd: Etcd, claim: str) -> DataDirectory | None:
    """Return the data on the volume of the claim with this UID; None if there is none, or its log is damaged."""
    return etcd.stored.get(claim) if etcd.damaged.get(claim, FULL) == FULL else None


def ended(pod: Json, etcd: Etcd, store: BackupStore, claims: list[str], *, now: datetime, old: int = 0) -> Json:
    """Run the Pod to its end, and return its status. `claims` are the UIDs of its claims.

    Writes up to the revision `old` are more than a minute old, so a database has them if its log does.
    """
    every = (*pod["spec"].get("initContainers", ()), *pod["spec"]["containers"])
    containers = {each["name"]: each.get("args", []) for each in every}
    if VERSION_CONTAINER in containers:
        return _status(now, {VERSION_CONTAINER: {}})
    try:
        return _status(now, _reports(containers, etcd, store, claims, old))
    except _FailedError as failed:
        container, reason, message = failed.args
        return _status(now, {container: {"error": {"reason": reason, "message": message}}}, code=4)


def _reports(
    containers: dict[str, list[str]], etcd: Etcd, store: BackupStore, claims: list[str], old: int
) -> dict[str, Json]:
    """Do what the containers with these arguments do, and return their reports."""
    store = store.named(
        _flags(containers.get(FIND) or containers.get(FETCH, [])).get("store", "").removeprefix("s3://")
    )
    if FIND in containers:
        return {FIND: _found(store, containers[FIND][1], _flags(containers[FIND]))}
    if INSPECT in containers:
        data = _log_on(etcd, claims[0], INSPECT)
        is_sealed = any(each.startswith("SEALED") for each in etcd.alarms_in(data))
        return {INSPECT: _inspected(data, data.log.revision if is_sealed else old)}
    if MARK in containers:
        _mark(etcd, claims[0])
        return {MARK: {}}
    alarms, flaw = frozenset(), ""
    if COPY in containers:
        source = _log_on(etcd, claims[1], COPY)
        keys = _replayed(source, _flags(containers[COPY]))
        alarms, flaw = etcd.alarms_in(source), etcd.databases.get(claims[1], Database()).flaw
    else:
        keys = _download(store, containers[FETCH][1], FETCH)
        if containers[FETCH][1] == BASE_PATH:  # without a target, only the empty base is restored
            keys = keys[: int(_flags(containers[FETCH]).get("to-revision", 1)) - 1]
    if claims[0] not in etcd.volumes:
        raise _FailedError(RESTORE, "LocalFailure", "the volume is gone")
    earlier = initialised(etcd.volumes[claims[0]])
    published = {"databaseBytes": _SIZE, "earlier": earlier, "used": earlier and etcd.stored[claims[0]].log.term > 1}
    if not earlier:
        _restore(_flags(containers[RESTORE]), etcd, keys, claims[0])
        if alarms:
            etcd.other_alarms = {**etcd.other_alarms, etcd.stored[claims[0]].cluster_id: alarms}
        if flaw:
            etcd.databases = {**etcd.databases, claims[0]: Database(flaw=flaw)}
    fetched = {"revision": 1 + len(keys), "alarms": sorted(alarms), "storageVersion": ""}
    fetched |= {"authentication": store_among(keys).enabled, "users": encode(store_among(keys).users)}
    return {FETCH: fetched, RESTORE: {}, PUBLISH: published}


def _flags(arguments: list[str]) -> dict[str, str]:
    return dict(argument.removeprefix("--").partition("=")[::2] for argument in arguments)


def _download(store: BackupStore, path: str, container: str) -> Keys:
    keys = {BASE_PATH: store.moment and store.moment.keys, store.latest_path: store.latest}.get(path, store.keys)
    if not store.available or keys is None:
        raise _FailedError(container, "NotFound" if store.available else "StoreUnavailable", "the store has no backup")
    return keys


def _found(store: BackupStore, path: str, flags: dict[str, str]) -> Json:
    if any(flag.startswith("to-") for flag in flags):
        path = BASE_PATH
    elif path.count("/") == FOLDER.count("/") and not PATH.startswith(path):
        path = store.latest_path if store.moment is None and store.latest_in == path else BASE_PATH
    latest = path == store.latest_path
    manifest = {
        "createdAt": _TIME,
        "snapshot": {"sizeBytes": _SIZE, "revision": 1 + len(_download(store, path, FIND))},
        "data": {"file": "snapshot-1.db.zst"},
        "etcd": {"version": "3.6.18", "clusterID": store.latest_of if latest else ""},
    }
    if path == BASE_PATH:
        time = datetime.fromisoformat(flags["to-time"]) if "to-time" in flags else None
        revision = 1 + len(store.moment.until(revision=int(flags.get("to-revision", 0)) or None, time=time))
        target = {"targetRevision": revision, "targetTime": time_of(revision), "usersAsOf": _TIME}
        manifest["snapshot"]["revision"], manifest["etcd"]["clusterID"] = 1, store.moment.cluster_id
        manifest["createdAt"] = store.moment.began or _TIME
        return {"path": BASE_PATH, "state": "Verified", "manifest": manifest, **target}
    return {"path": path if latest else PATH, "state": "Verified", "manifest": manifest}


def _log_on(etcd: Etcd, claim: str, container: str) -> DataDirectory:
    data = readable(etcd, claim)
    if data is None:
        raise _FailedError(container, "Damaged" if claim in etcd.stored else "NotFound", "the volume has no usable log")
    return data


def _inspected(data: DataDirectory, old: int) -> Json:
    """Return the report about a volume. Its database lacks the last write, unless that is old."""
    term, index = data.log.up_to_date
    sizes = {"databaseBytes": _SIZE, "dataBytes": _SIZE}
    position = {"term": term, "index": index, "revision": max(1, data.log.revision - (data.log.revision > old))}
    position |= {"unapplied": data.log.revision - position["revision"], "memberID": hex_id(data.member_id)}
    position |= {"voters": sorted(map(hex_id, data.log.voters))}
    return {"clusterID": hex_id(data.cluster_id), **position, **sizes, "modifiedAt": _TIME}


def _replayed(data: DataDirectory, flags: dict[str, str]) -> Keys:
    """Return the keys after the whole log is committed, if it is the log that was inspected."""
    at_least = tuple(map(int, flags["at-least"].split("/")))
    if hex_id(data.cluster_id) != flags["cluster-id"] or data.log.up_to_date < at_least:
        raise _FailedError(COPY, "Refused", "the volume has another log")
    return tuple((put.key, put.value) for put in data.log.puts)


def _mark(etcd: Etcd, claim: str) -> None:
    """Remove the start links, and change the owner."""
    if initialised(files := etcd.volumes.get(claim, {})):
        kept = {path: target for path, target in files.items() if not path.name.startswith("start-")}
        etcd.volumes[claim] = {**kept, PurePosixPath(DATA_DIR, "member/owner"): PurePosixPath("a replaced cluster")}


def _restore(flags: dict[str, str], etcd: Etcd, keys: Keys, claim: str) -> None:
    """Do what etcdutl and etcd_operator/startcheck/publish.py do on an empty volume."""
    urls, token = {flags["initial-advertise-peer-urls"]}, flags["initial-cluster-token"]
    members, log = initial_members(urls, token), initial_log(urls, token)
    for key, value in keys:
        log = log.and_then(Put(1, key, value))
    volume = Mounted(dict(with_wal(etcd.volumes[claim])))
    home = volume.at(PurePosixPath(DATA_DIR, "member"))
    create_links(flags["name"], home, etcd=Path("/usr/local/bin/etcd"))
    etcd.volumes[claim] = volume.files
    etcd.stored[claim] = DataDirectory(flags["name"], members[0][0], cluster_id(members), log, len(log.entries))


def _status(now: datetime, reports: dict[str, Json], *, code: int = 0) -> Json:
    over = {"exitCode": code, "reason": "Error" if code else "Completed", "finishedAt": timestamp(now)}
    return {
        "phase": "Failed" if code else "Succeeded",
        "conditions": [condition("PodScheduled", holds=True)],
        "containerStatuses": [
            {"name": name, "image": "", "state": {"terminated": {**over, "message": json.dumps(report)}}}
            for name, report in reports.items()
        ],
    }
