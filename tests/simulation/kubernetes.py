"""The simulated API server: what Kubernetes guarantees about objects, without time or network.

A change stores a new object and never alters an old one. So a snapshot of the server is a copy of one dictionary, and
objects that were read before stay as they were.
"""

from __future__ import annotations

import base64
import itertools
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime
from functools import lru_cache
from typing import TYPE_CHECKING, Any

from etcd_operator.api.times import timestamp
from etcd_operator.kube.errors import AlreadyExists, Conflict, NotFound, Refused
from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.quantity import whole_number
from tests.simulation import services, storage

if TYPE_CHECKING:
    from etcd_operator.kube.port import Json, Precondition

Key = tuple[Kind, str, str]
"""Kind, namespace and name."""

NEVER_REMOVED = datetime.max.replace(tzinfo=UTC)
"""The end of a policy that is never removed."""

PVC_PROTECTION = "kubernetes.io/pvc-protection"

_VERSIONS = itertools.count(100)
"""One counter for all servers: even among copies that have diverged, a resourceVersion has only one content."""

_WITH_STATUS = frozenset(
    {Kind.CLUSTER, Kind.BACKUP, Kind.RESTORE, Kind.JOB, Kind.POD, Kind.CLAIM, Kind.SERVICE, Kind.BUDGET}
)


def merged(base: Any, patch: Any) -> Any:
    """Return `base` with a merge patch applied (RFC 7396). Neither is changed."""
    if not isinstance(patch, Mapping):
        return patch
    result = dict(base) if isinstance(base, Mapping) else {}
    for key, value in patch.items():
        if value is None:
            result.pop(key, None)
        else:
            result[key] = merged(result.get(key), value)
    return result


@dataclass(slots=True)
class ApiServer:
    """The objects of a Kubernetes cluster, with its rules about versions, identity, deletion, ownership and quota.

    `limits` is the quota: how many objects of a kind may exist. `forbidden` are the kinds that the operator may not
    read. `written_events` come from the operator. Objects without a namespace are stored under an empty one.
    `injected` is what a mutating webhook adds to each new Pod: the name of a list in the Pod's spec, and the entry.
    `policy_until` is the end of a policy that rejects the operator's updates of the EtcdCluster's status.
    `memory_limit` is the default and the maximum of a LimitRange.
    """

    now: datetime
    objects: dict[Key, Json] = field(default_factory=dict)
    limits: dict[Kind, int] = field(default_factory=dict)
    forbidden: frozenset[Kind] = frozenset()
    written_events: tuple[Json, ...] = ()
    injected: tuple[tuple[str, Json], ...] = ()
    policy_until: datetime | None = None
    memory_limit: str | None = None
    _creations: dict[Key, int] = field(default_factory=dict)

    @property
    def has_policy(self) -> bool:
        """Whether a policy rejects the operator's updates of the status now."""
        return self.policy_until is not None and self.now < self.policy_until

    def copy(self) -> ApiServer:
        """Return a copy that changes independently."""
        return replace(self, objects=dict(self.objects), limits=dict(self.limits), _creations=dict(self._creations))

    def get(self, kind: Kind, namespace: str, name: str) -> Json:
        """Return the object. Raises NotFound."""
        try:
            return self.objects[kind, namespace, name]
        except KeyError:
            raise NotFound(f'{kind.value.plural} "{name}" not found', code=404, reason="NotFound") from None

    def find(self, kind: Kind, namespace: str, name: str) -> Json | None:
        """Return the object, or None."""
        return self.objects.get((kind, namespace, name))

    def list(self, kind: Kind, namespace: str | None = None, *, labels: str = "", fields: str = "") -> list[Json]:
        """Return the objects that match both selectors (`key=value`, separated by commas), oldest first."""
        found = [
            body
            for (other, place, _), body in self.objects.items()
            if other is kind and (namespace is None or namespace == place)
        ]
        for key, value in _pairs(labels) if labels else ():
            found = [body for body in found if body["metadata"].get("labels", {}).get(key) == value]
        for path, value in _pairs(fields) if fields else ():
            found = [body for body in found if _at(body, path) == value]
        return found

    def admit(self, kind: Kind, namespace: str, body: Json) -> Json:
        """Return a new object with the defaults of the LimitRange, as a dry run does. Raises Refused."""
        if kind is Kind.POD and self.memory_limit is not None:
            body = _within(body, self.memory_limit)
        self._require_room(kind, namespace, body["metadata"]["name"])
        return body

    def create(self, kind: Kind, namespace: str, body: Json) -> Json:
        """Store a new object. Raises AlreadyExists, and Refused if it exceeds the quota."""
        if kind is Kind.EVENT:
            self.written_events = (*self.written_events, body)
            return body
        name = body["metadata"]["name"]
        key = (kind, namespace, name)
        if key in self.objects:
            raise AlreadyExists(f'{kind.value.plural} "{name}" already exists', code=409, reason="AlreadyExists")
        body = self.admit(kind, namespace, body)
        self._creations[key] = self._creations.get(key, 0) + 1
        metadata = {
            **body["metadata"],
            "namespace": namespace,
            "uid": _uid(kind, name, self._creations[key]),
            "creationTimestamp": timestamp(self.now),
        }
        new = {**body, "metadata": metadata}
        if kind is Kind.SERVICE:
            new = services.admitted(None, new)
        if kind is Kind.POD:
            new["spec"] = _with_injected(body["spec"], self.injected)
        return self._store(key, _admitted(kind, storage.with_class(self, new) if kind is Kind.CLAIM else new))

    def patch(
        self,
        kind: Kind,
        namespace: str,
        name: str,
        patch: Json,
        *,
        precondition: Precondition | None = None,
        status: bool = False,
    ) -> Json:
        """Merge a patch into the object, or into its status. A patch that changes nothing writes nothing.

        Raises NotFound, Conflict, and Refused for what the CRD forbids or a size that the claim can't have.
        """
        old = self.get(kind, namespace, name)
        _require(old, precondition)
        part = {"status": patch.get("status", {})} if status else patch
        if not status and kind in _WITH_STATUS:
            part = {key: value for key, value in patch.items() if key != "status"}
        new = merged(old, part)
        if new == old:
            return old
        if kind is Kind.SERVICE:
            new = services.admitted(old, new)
        if kind is Kind.CLAIM:
            storage.require_resizable(self, old, new)
        if kind is Kind.CLUSTER:
            _require_allowed(old, new)
            if new["spec"] != old["spec"]:
                new["metadata"] = new["metadata"] | {"generation": old["metadata"]["generation"] + 1}
        stored = self._store((kind, namespace, name), new)
        self._end_if_released((kind, namespace, name))
        return stored

    def delete(
        self,
        kind: Kind,
        namespace: str,
        name: str,
        *,
        precondition: Precondition | None = None,
        grace_seconds: int | None = None,
    ) -> None:
        """Delete an object: at once, unless a finalizer holds it or its kubelet has to stop a Pod first."""
        old = self.get(kind, namespace, name)
        _require(old, precondition)
        key = (kind, namespace, name)
        waits_for_kubelet = kind is Kind.POD and "nodeName" in old["spec"] and grace_seconds != 0
        if not old["metadata"].get("finalizers") and not waits_for_kubelet:
            del self.objects[key]
        elif "deletionTimestamp" not in old["metadata"]:
            mark = {"deletionTimestamp": timestamp(self.now)}
            self._store(key, {**old, "metadata": {**old["metadata"], **mark}})

    def remove(self, kind: Kind, namespace: str, name: str) -> None:
        """Remove a Pod whose processes have ended, as its kubelet reports."""
        del self.objects[kind, namespace, name]

    def _store(self, key: Key, body: Json) -> Json:
        stored = {**body, "metadata": {**body["metadata"], "resourceVersion": str(next(_VERSIONS))}}
        self.objects[key] = stored
        return stored

    def _end_if_released(self, key: Key) -> None:
        metadata = self.objects[key]["metadata"]
        if "deletionTimestamp" in metadata and not metadata.get("finalizers") and key[0] is not Kind.POD:
            del self.objects[key]

    def _require_room(self, kind: Kind, namespace: str, name: str) -> None:
        used, limit = len(self.list(kind, namespace)), self.limits.get(kind)
        if limit is not None and used >= limit:
            plural = kind.value.plural
            raise Refused(
                f'{plural} "{name}" is forbidden: exceeded quota: {namespace}, requested: count/{plural}=1, '
                f"used: count/{plural}={used}, limited: count/{plural}={limit}",
                code=403,
                reason="Forbidden",
            )


def _uid(kind: Kind, name: str, number: int) -> str:
    """Return a readable UID. Those of EtcdClusters differ at the beginning, which is part of a Secret's name."""
    return f"{number}-etcdcluster-{name}" if kind is Kind.CLUSTER else f"{kind.value.kind.lower()}-{name}-{number}"


def _within(pod: Json, limit: str) -> Json:
    """Return the Pod with this memory limit if it has none. Raises Refused if it has a higher one."""
    first, *others = pod["spec"]["containers"]
    own = first["resources"].get("limits", {}).get("memory", limit)
    if whole_number(own) > whole_number(limit):
        raise Refused(f"maximum memory usage per Container is {limit}, but limit is {own}", code=403)
    limited: Json = merged(
        pod, {"spec": {"containers": [merged(first, {"resources": {"limits": {"memory": own}}}), *others]}}
    )
    return limited


def _with_injected(spec: Json, injected: tuple[tuple[str, Json], ...]) -> Json:
    """Return the Pod's spec as the webhook returns it: native sidecars come first, all other entries last."""
    for part, entry in injected:
        others = spec.get(part, ())
        spec = {**spec, part: [entry, *others] if entry.get("restartPolicy") == "Always" else [*others, entry]}
    return spec


def _admitted(kind: Kind, body: Json) -> Json:
    """Return a new object with what the API server adds."""
    match kind:
        case Kind.CLAIM:
            body["metadata"]["finalizers"] = [PVC_PROTECTION]
            body["status"] = {"phase": "Pending"}
        case Kind.POD:
            body["status"] = {"phase": "Pending", "qosClass": "Burstable"}
        case Kind.CLUSTER | Kind.BACKUP | Kind.RESTORE | Kind.USER:
            body["metadata"]["generation"] = 1
        case _:
            pass
    return body


def _require(body: Json, precondition: Precondition | None) -> None:
    if precondition is None:
        return
    metadata = body["metadata"]
    if metadata["uid"] != precondition.uid:
        raise Conflict(f"the UID in the precondition ({precondition.uid}) is not {metadata['uid']}", code=409)
    if precondition.resource_version not in (None, metadata["resourceVersion"]):
        raise Conflict("the object has been modified", code=409, reason="Conflict")


def _require_allowed(old: Json, new: Json) -> None:
    """Enforce the transition rules of crds/etcdcluster.yaml that depend on the status."""
    status, changed = old.get("status", {}), new.get("status", {})
    kept = changed.get("clusterID", changed.get("inPlace", {}).get("clusterID"))
    if "clusterID" in status and kept != status["clusterID"]:
        raise Refused(
            "status.clusterID can't change once it is set: use the previous value", code=422, reason="Invalid"
        )
    if "largestVolume" in status and _size(new) < min(_size(old), whole_number(status["largestVolume"])):
        raise Refused("volumes can't shrink: use the previous size or a larger one", code=422, reason="Invalid")


def _size(cluster: Json) -> int:
    return whole_number(cluster["spec"]["storage"]["size"])


def _pairs(selector: str) -> list[tuple[str, str]]:
    items = (item.partition("=") for item in selector.split(",") if item)
    return [(key, value) for key, _, value in items]


def _at(body: Json, path: str) -> Any:
    found: Any = body
    for part in path.split("."):
        found = found.get(part, {})
    return found


def secret_data(server: ApiServer, namespace: str, name: str) -> dict[str, bytes]:
    """Return the decoded data of a Secret; empty if there is no Secret."""
    body = server.find(Kind.SECRET, namespace, name)
    return {} if body is None else {key: _decoded(value) for key, value in body.get("data", {}).items()}


@lru_cache(maxsize=4096)
def _decoded(text: str) -> bytes:
    return base64.b64decode(text)
