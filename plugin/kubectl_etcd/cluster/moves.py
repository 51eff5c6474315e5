"""How far a move has come, according to the two EtcdClusters."""

from __future__ import annotations

import json
from contextlib import suppress
from itertools import takewhile
from typing import TYPE_CHECKING, NamedTuple

from etcd_operator.api.seal import SealPhase
from etcd_operator.resources.ownership import MOVED_FROM, MOVED_TO, UNDO_SEAL
from kubectl_etcd.cluster import clusters
from kubectl_etcd.errors import PluginError

if TYPE_CHECKING:
    from kubectl_etcd.kube.client import Json

UNREACHABLE = 2**53 - 1
"""The target of a reserved EtcdCluster. No stream has this revision, so resuming it too early restores nothing."""

ENDED = frozenset({SealPhase.ABORTED, SealPhase.UNDONE})


class Note(NamedTuple):
    """The source's annotation: the EtcdCluster `uid` receives this `seal`, unless an undo has `stopped` it.

    It is `unused` once an undo has proved that it never admitted clients, and is about to delete it.
    """

    seal: str
    context: str
    namespace: str
    uid: str
    stopped: bool = False
    unused: bool = False

    @property
    def place(self) -> str:
        """The destination, for messages."""
        return f"namespace {self.namespace} of the context {self.context}"

    def annotation(self) -> Json:
        """Return the annotation to set."""
        return {MOVED_TO: json.dumps(self._asdict())}


def annotation(body: Json, key: str) -> str:
    """Return an annotation of an object; empty if it has none."""
    return str(body["metadata"].get("annotations", {}).get(key, ""))


def note_of(source: Json) -> Note | None:
    """Return the destination of the current seal; None if it has none. Raises PluginError."""
    if not (text := annotation(source, MOVED_TO)):
        return None
    try:
        note = Note(**json.loads(text))
    except (ValueError, TypeError):
        raise PluginError(f"the annotation {MOVED_TO} can't be read. Restore it, or remove it") from None
    return note if note.seal == active_seal(source) else None


def sealed_advice(cluster: Json) -> str:
    """Return what to do with a sealed cluster. Unlike the operator's advice, this undo checks the destination."""
    note = None
    with suppress(PluginError):  # move and seal report a damaged annotation
        note = note_of(cluster)
    where = f" for a move to {note.place}, which" if note else ", so another cluster"
    finish = " To finish an interrupted move, run its command again." if note and not note.stopped else ""
    return (
        f"{clusters.name_of(cluster)} is sealed{where} may have newer data and be serving clients.{finish} To bring "
        "the data back, run `kubectl etcd move` there. `kubectl etcd seal --undo` checks that the destination has "
        "never served, and then lets this cluster serve again"
    )


def seal_of(cluster: Json) -> Json:
    """Return `status.seal`."""
    return dict(cluster.get("status", {}).get("seal", {}))


def is_sealed(cluster: Json) -> bool:
    """Return whether the revision is published, and no undo was requested."""
    seal = seal_of(cluster)
    return seal.get("phase") == SealPhase.SEALED and annotation(cluster, UNDO_SEAL) != seal["id"]


def seal_id(request: Json) -> str:
    """Return the ID of the seal that this `spec.seal` starts."""
    return f"{request['clusterID']}-{request['attempt']}"


def active_seal(cluster: Json) -> str:
    """Return the ID of the seal that is requested, under way or complete; empty if there is none."""
    seal, request = seal_of(cluster), cluster["spec"].get("seal")
    if seal and seal["phase"] not in ENDED:
        return str(seal["id"])
    is_current = request and request["clusterID"] == cluster.get("status", {}).get("clusterID")
    return seal_id(request) if is_current and request["attempt"] > seal.get("attempt", 0) else ""


def next_request(cluster: Json) -> Json:
    """Return the `spec.seal` that starts a new seal."""
    return {"clusterID": cluster["status"]["clusterID"], "attempt": seal_of(cluster).get("attempt", 0) + 1}


def coming_seal(cluster: Json) -> str:
    """Return the ID of the active seal, or else of the next one."""
    return active_seal(cluster) or seal_id(next_request(cluster))


def folder_of(cluster: Json) -> str:
    """Return the cluster's folder in its store. A seal may be from an earlier UID."""
    if (seal := seal_of(cluster)).get("path") and seal["phase"] not in ENDED:
        return str(seal["path"]).rpartition("/")[0]
    return "/".join(cluster["metadata"][key] for key in ("namespace", "name", "uid"))


def target_of(cluster: Json) -> Json:
    """Return `spec.bootstrap.restore.target`."""
    return dict(cluster["spec"].get("bootstrap", {}).get("restore", {}).get("target", {}))


def restores(destination: Json, source: Json) -> bool:
    """Return whether the EtcdCluster bootstraps from the source's folder, or from a backup in it."""
    return is_in_folder(target_of(destination), source)


def is_in_folder(target: Json, source: Json) -> bool:
    """Return whether the target of a restore is in the source's folder."""
    return f"{target.get('path')}/".startswith(f"{folder_of(source)}/")


def is_reserved(destination: Json, source: Json) -> bool:
    """Return whether the EtcdCluster only waits for the source's revision."""
    return restores(destination, source) and awaits_revision(destination)


def awaits_revision(cluster: Json) -> bool:
    """Return whether a move has created the EtcdCluster, and hasn't started its restore."""
    return target_of(cluster).get("revision") == UNREACHABLE and "clusterID" not in cluster.get("status", {})


def has_data_of(cluster: Json, sealed: Json) -> bool:
    """Return whether the last restore of `cluster` has reached exactly the revision of the `sealed` one."""
    restore = cluster.get("status", {}).get("restore", {})
    is_from_it = restore.get("path", "").startswith(f"{folder_of(sealed)}/")
    return bool(is_from_it and restore["revision"] == seal_of(sealed).get("revision"))


def ancestors(cluster: Json) -> list[str]:
    """Return the IDs of the seals through which the cluster's data has come, oldest first.

    A move back writes the annotation before its restore. Until the ID changes, the later seals are only planned.
    """
    status = cluster.get("status", {})
    own = status.get("clusterID") or status.get("inPlace", {}).get("clusterID")
    return list(takewhile(lambda each: not each.startswith(f"{own}-"), annotation(cluster, MOVED_FROM).split()))


def is_predecessor(destination: Json, source: Json) -> bool:
    """Return whether the destination is sealed, and the source has continued from that seal."""
    if not is_sealed(destination):
        return False
    return seal_of(destination)["id"] in ancestors(source) or has_data_of(source, destination)


def is_available(cluster: Json) -> bool:
    """Return whether clients can connect."""
    return clusters.condition(cluster, "Available").get("status") == "True"


def unchanged(body: Json) -> Json:
    """Return the metadata with which a patch fails if the object has changed since it was read."""
    return {"resourceVersion": body["metadata"]["resourceVersion"]}
