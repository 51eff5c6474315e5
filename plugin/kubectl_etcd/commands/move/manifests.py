"""Builds the objects of each step. None of them contains a secret."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, NamedTuple

from etcd_operator.api import API_VERSION
from etcd_operator.api.certificates import RETIRE_CA, ROTATE_CA
from etcd_operator.resources.ownership import MOVED_FROM, ROTATE, TRACKING_KEYS, TRIAL_OF
from kubectl_etcd.cluster import moves
from kubectl_etcd.cluster.clusters import name_of

if TYPE_CHECKING:
    from kubectl_etcd.commands.move.side import Side
    from kubectl_etcd.kube.client import Json

_LONGEST_NAME, _ANCESTORS_KEPT = 52, 16


class Options(NamedTuple):
    """The `store` and the Secret with its private key at the destination, and the user's `patch` of the spec."""

    store: str = ""
    identity_secret: str = ""
    patch: Json | None = None


def merged(base: Any, patch: Any) -> Any:
    """Return `base` with a merge patch applied."""
    if not isinstance(patch, dict):
        return patch
    base = base if isinstance(base, dict) else {}
    result = base | {key: merged(base.get(key), value) for key, value in patch.items()}
    return {key: value for key, value in result.items() if value is not None}


def backup(source: Json, options: Options, revision: int | None) -> Json:
    """Return what a restore of the source's stream needs. Without a `revision`, it restores the latest write."""
    end = {"latest": True} if revision is None else {"revision": revision}
    key = {"identitySecretName": options.identity_secret} if options.identity_secret else {}
    path = moves.seal_of(source)["path"] if moves.is_sealed(source) else moves.folder_of(source)
    return {"target": {"storeName": options.store, "path": path, **end}, **key}


def lineage(source: Json) -> Json:
    """Return the annotation by which a later move recognizes the sealed predecessors."""
    return {MOVED_FROM: " ".join([*moves.ancestors(source), moves.coming_seal(source)][-_ANCESTORS_KEPT:])}


def successor(to: Side, source: Json, options: Options, offered: list[str], revision: int) -> Json:
    """Return the new EtcdCluster."""
    spec = merged(source["spec"], {"seal": None, "bootstrap": None, "backup": {"storeName": options.store}})
    if spec["tls"]["peer"] == "Adopted":
        spec = merged(spec, {"tls": {"peer": "Mutual"}})
    bootstrap = {"restore": backup(source, options, revision), "takeOver": offered}
    spec = merged(merged(spec, options.patch or {}), {"bootstrap": bootstrap, "paused": revision == moves.UNREACHABLE})
    about = merged(_copied(to, source, ROTATE_CA, RETIRE_CA), {"annotations": lineage(source)})
    return _object("EtcdCluster", about, spec)


def failback(to: Side, source: Json, predecessor: Json, options: Options, revision: int) -> Json:
    """Return the EtcdRestore that replaces the sealed predecessor's data."""
    seal = moves.seal_of(predecessor)
    spec = {"clusterName": to.name, "clusterID": seal["clusterID"], "replacesSeal": seal["id"]}
    about = {"name": failback_name(to, source), "namespace": to.namespace}
    return _object("EtcdRestore", about, spec | {"backup": backup(source, options, revision)})


def failback_name(to: Side, source: Json) -> str:
    """Return the name of that EtcdRestore. Each seal has its own."""
    return suffixed(to.name, f"-{moves.coming_seal(source)}")


def trial(to: Side, source: Json, spec: Json, options: Options) -> Json:
    """Return a cluster with the members and volumes of `spec`. It has CAs of its own, so no client can connect."""
    kept = merged(spec, dict.fromkeys(("seal", "bootstrap", "backup", "auth", "tls", "service", "maintenance")))
    restore = backup(source, options, moves.seal_of(source)["revision"] if moves.is_sealed(source) else None)
    restore["storageClassName"] = spec.get("bootstrap", {}).get("restore", {}).get("storageClassName")
    changes = {"paused": False, "storage": {"whenDeleted": "Delete"}, "bootstrap": {"restore": restore}}
    about = {"name": suffixed(to.name, "-trial"), "namespace": to.namespace, "labels": {TRIAL_OF: to.name}}
    return _object("EtcdCluster", about, merged(kept, changes))


def sealing(side: Side, source: Json) -> Json:
    """Return the source's EtcdCluster with the request for its seal."""
    request = {} if moves.active_seal(source) else {"seal": moves.next_request(source)}
    return _object("EtcdCluster", _copied(side, source, ROTATE_CA, RETIRE_CA, MOVED_FROM), source["spec"] | request)


def user(to: Side, original: Json) -> Json:
    """Return the copy of an EtcdUser."""
    return _object("EtcdUser", _copied(to, original, ROTATE), original["spec"])


def suffixed(name: str, suffix: str) -> str:
    """Return a valid name of an EtcdCluster that ends with `suffix`."""
    return name[: _LONGEST_NAME - len(suffix)] + suffix


def _copied(to: Side, body: Json, *annotations: str) -> Json:
    """Other annotations may hold anything, and a deployment tool would delete a copy that has its tracking label."""
    labels = {key: value for key, value in body["metadata"].get("labels", {}).items() if key not in TRACKING_KEYS}
    kept = {key: value for key in annotations if (value := moves.annotation(body, key))}
    about = {"name": name_of(body), "namespace": to.namespace, "labels": labels, "annotations": kept}
    return {key: value for key, value in about.items() if value}


def _object(kind: str, about: Json, spec: Json) -> Json:
    return {"apiVersion": API_VERSION, "kind": kind, "metadata": about, "spec": spec}
