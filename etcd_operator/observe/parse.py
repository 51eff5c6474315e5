"""Converts Kubernetes' JSON to the types of the observation. Pure functions."""

from __future__ import annotations

import base64
import re
from datetime import UTC, datetime
from typing import Any

from etcd_operator.api.backup import BackupPhase, RestoreResult
from etcd_operator.api.cluster import ClusterSpec, Json
from etcd_operator.api.effective import EffectiveSpec
from etcd_operator.api.store_check import StoreCheck
from etcd_operator.api.times import duration
from etcd_operator.format1 import read as format1
from etcd_operator.observation import Backup, Budget, Claim, Cluster, Meta, Node, Pod, Secret, Service
from etcd_operator.observe.pod_problem import pod_problem, why_unready
from etcd_operator.record import read_record
from etcd_operator.record.choices import with_saved_choices
from etcd_operator.resources.backup import BEFORE_VERSION, SLOT
from etcd_operator.resources.containers import DEFRAGMENT_CONTAINER
from etcd_operator.resources.eviction import DRAIN_TAINTS
from etcd_operator.resources.ownership import CLUSTER_UID, MEMBER, TRAFFIC_STOPPED_AT
from etcd_operator.resources.pod import (
    ETCD_CONTAINER,
    INITIAL_CLUSTER_VARIABLE,
    START_CHECK_CONTAINER,
    VERSION_CONTAINER,
)
from etcd_operator.resources.quantity import whole_number

SELECTED_NODE = "volume.kubernetes.io/selected-node"
"""Kubernetes' annotation on a claim: the node for which the volume was created."""

GROWTH = frozenset({"Resizing", "FileSystemResizePending", "ControllerResizeError", "NodeResizeError"})
"""The conditions of a claim whose volume is being expanded."""

PEERS_FLAG = "--peers="

_PHASES = {str(phase): phase for phase in BackupPhase}


def meta(body: Json) -> Meta:
    """Return the identity of an object."""
    raw = body["metadata"]
    owner = next((ref["uid"] for ref in raw.get("ownerReferences", ()) if ref.get("controller")), None)
    return Meta(
        name=raw["name"],
        uid=raw["uid"],
        resource_version=raw["resourceVersion"],
        labels=raw.get("labels", {}),
        annotations=raw.get("annotations", {}),
        owner=owner,
        deleting="deletionTimestamp" in raw,
        ending=raw.get("deletionGracePeriodSeconds") == 0,
        finalizers=tuple(raw.get("finalizers") or ()),
    )


def created(body: Json) -> datetime | None:
    """Return when an object was created; None if it hasn't been."""
    time = body["metadata"].get("creationTimestamp")
    return datetime.fromisoformat(time) if time else None


def cluster(body: Json) -> Cluster:
    """Return the EtcdCluster. Raises KeyError or ValueError if it doesn't match the CRD that this operator knows."""
    status = body.get("status", {})
    record = read_record(format1.record(status))
    spec = EffectiveSpec.of(ClusterSpec.parse(format1.spec(body["spec"])))
    nodes = {member["name"]: member["node"] for member in status.get("members", ()) if "node" in member}
    return Cluster(
        meta=meta(body),
        namespace=body["metadata"]["namespace"],
        generation=body["metadata"]["generation"],
        spec=with_saved_choices(spec, status, record.versions),
        record=record,
        status=status,
        last_nodes=dict(record.abandoned) | nodes,
        created=datetime.fromisoformat(body["metadata"]["creationTimestamp"]),
        uses_format1=format1.is_used_by(body),
    )


def backup(body: Json) -> Backup:
    """Return an EtcdBackup as its status describes it. Invalid annotations are ignored."""
    identity, status = meta(body), body.get("status", {})
    saved_at, test = status.get("createdAt"), status.get("restoreTest", {})
    result = test.get("result")
    return Backup(
        meta=identity,
        created=datetime.fromisoformat(body["metadata"]["creationTimestamp"]),
        location=status.get("location", ""),
        slot=_own_time(identity.annotations.get(SLOT, "")),
        version=identity.annotations.get(BEFORE_VERSION),
        phase=_PHASES.get(status.get("phase", "")),
        saved_at=datetime.fromisoformat(saved_at) if saved_at else None,
        tested=result == RestoreResult.PASSED if result in {RestoreResult.PASSED, RestoreResult.FAILED} else None,
        untested=result == RestoreResult.UNTESTED,
        message=test.get("message") or status.get("message", ""),
        reason=status.get("reason", ""),
        save_seconds=_seconds(status.get("duration", "")),
        stored_bytes=_bytes(status.get("storedSize", "")),
        restore_seconds=_seconds(test.get("duration", "")),
        path=status.get("path", ""),
        store_name=status.get("storeName", ""),
        requested_store=body.get("spec", {}).get("storeName", ""),
        revision=status.get("revision", 0),
        cluster_id=status.get("clusterID", ""),
        after_rollback=status.get("afterRollback", ""),
        cluster_uid=cluster_uid(body),
        existing_path=status.get("existingPath", ""),
        agreeing=tuple(status["comparison"].get("agreeing", ())) if "comparison" in status else None,
        differing=tuple(status.get("comparison", {}).get("differing", ())),
        check=StoreCheck.parse(status["storeCheck"]) if "storeCheck" in status else None,
    )


def _seconds(text: str) -> float | None:
    """Return the seconds of a duration such as 1m30s; None for anything else."""
    try:
        return duration(text).total_seconds()
    except ValueError:
        return None


def _bytes(text: str) -> int | None:
    """Return the bytes of a size such as 1.5Mi; None for anything else."""
    try:
        return whole_number(text)
    except ValueError:
        return None


def _own_time(text: str) -> datetime | None:
    """Return a time that the operator has written; None for anything else."""
    try:
        return datetime.strptime(text, "%Y-%m-%dT%H:%M:%S%z")
    except ValueError:
        return None


def cluster_uid(body: Json) -> str:
    """Return the UID of the cluster to which an EtcdBackup belongs; empty if it has none yet."""
    return str(body.get("status", {}).get("clusterUID") or body["metadata"].get("labels", {}).get(CLUSTER_UID, ""))


def claim(body: Json) -> Claim:
    """Return a member's claim. Its problem comes from events, which are read separately."""
    identity, spec, status = meta(body), body.get("spec", {}), body.get("status", {})
    phase, capacity = status.get("phase"), status.get("capacity", {}).get("storage")
    growing = (condition for kind, condition in _by_type(body).items() if kind in GROWTH)
    return Claim(
        meta=identity,
        member=identity.labels.get(MEMBER, identity.name),
        bound=phase == "Bound" or "volumeName" in spec,
        problem=None,
        lost=phase == "Lost",
        node=identity.annotations.get(SELECTED_NODE),
        class_name=spec.get("storageClassName"),
        size=whole_number(spec["resources"]["requests"]["storage"]),
        capacity=None if capacity is None else whole_number(capacity),
        expansion_message=" ".join(filter(None, (condition.get("message", "") for condition in growing))),
        created=created(body),
        volume_name=spec.get("volumeName"),
    )


def node(body: Json) -> Node:
    """A node."""
    identity, conditions = meta(body), _by_type(body)
    ready, taints = conditions.get("Ready", {}), tuple(body.get("spec", {}).get("taints") or ())
    return Node(
        name=identity.name,
        exists=True,
        ready=ready.get("status") == "True",
        since=_moment(ready.get("lastTransitionTime")),
        cordoned=bool(body.get("spec", {}).get("unschedulable")) or any(each["key"] in DRAIN_TAINTS for each in taints),
        zone=identity.labels.get("topology.kubernetes.io/zone", ""),
        images=frozenset(
            name for found in body.get("status", {}).get("images", ()) for name in found.get("names") or ()
        ),
        labels=identity.labels,
        taints=taints,
    )


def no_node(name: str) -> Node:
    """Return the node `name`, which doesn't exist."""
    return Node(name, exists=False, ready=False, since=None, cordoned=False, zone="")


def _by_type(body: Json) -> dict[str, Json]:
    return {condition["type"]: condition for condition in body.get("status", {}).get("conditions", ())}


def _moment(text: str | None) -> datetime | None:
    return datetime.fromisoformat(text) if text else None


def secret(body: Json) -> Secret:
    """Return a Secret with decoded data."""
    data = {key: base64.b64decode(value) for key, value in (body.get("data") or {}).items()}
    return Secret(meta(body), data, frozenset(ref["uid"] for ref in body["metadata"].get("ownerReferences", ())))


def service(body: Json) -> Service:
    """A Service."""
    ingress = body.get("status", {}).get("loadBalancer", {}).get("ingress") or ()
    addresses = (each[key] for each in ingress for key in ("ip", "hostname") if each.get(key))
    return Service(meta(body), body["spec"], tuple(addresses))


def budget(body: Json) -> Budget:
    """Return a PodDisruptionBudget. If `minAvailable` isn't a number, it is 0, so that the operator corrects it."""
    wanted = body["spec"].get("minAvailable")
    return Budget(meta(body), wanted if isinstance(wanted, int) else 0, body["spec"].get("selector") or {})


def pod(body: Json) -> Pod:
    """Return a member's Pod."""
    body = format1.pod(body)
    identity, status = meta(body), body.get("status", {})
    conditions = _by_type(body)
    etcd = _container(status.get("containerStatuses", ()), ETCD_CONTAINER)
    check = _container(status.get("initContainerStatuses", ()), START_CHECK_CONTAINER)
    defragment = _container(status.get("initContainerStatuses", ()), DEFRAGMENT_CONTAINER)
    scheduled = conditions.get("PodScheduled", {})
    unready = why_unready(status, conditions.get("Ready", {}))
    return Pod(
        meta=identity,
        member=identity.labels.get(MEMBER, identity.name),
        node=body["spec"].get("nodeName"),
        ip=status.get("podIP"),
        running="running" in etcd.get("state", {}),
        ready=conditions.get("Ready", {}).get("status") == "True",
        finished=status.get("phase") in {"Failed", "Succeeded"},
        problem=pod_problem(body["spec"], status, conditions),
        etcd_ready=bool(etcd.get("ready")),
        not_ready_reason=unready,
        not_ready_since=_moment(conditions["Ready"].get("lastTransitionTime")) if unready else None,
        start_check_running="running" in check.get("state", {}),
        start_check_peers=_start_check_peers(body["spec"]),
        first_start=_is_first_start(body["spec"]),
        pulls_image_first=bool(_container(body["spec"].get("initContainers", ()), VERSION_CONTAINER)),
        has_start_check=bool(_container(body["spec"].get("initContainers", ()), START_CHECK_CONTAINER)),
        etcd_has_run=_has_run(etcd) or _has_run(defragment),
        etcd_just_exited="terminated" in etcd.get("state", {}),
        restarts=etcd.get("restartCount", 0),
        image=_container(body["spec"].get("containers", ()), ETCD_CONTAINER).get("image", ""),
        edited=_has_edited_image(body["metadata"]),
        scheduled_at=_moment(scheduled.get("lastTransitionTime")) if scheduled.get("status") == "True" else None,
        admitted=body["spec"],
        traffic_stopped_at=_traffic_stopped_at(identity),
        pending_since=_moment(scheduled.get("lastTransitionTime")) if scheduled.get("status") == "False" else None,
    )


def _has_edited_image(about: Json) -> bool:
    """Return whether etcd's image has changed since the Pod was admitted.

    A resize raises the generation too. But only a change of the image takes that field from the Pod's creator.
    """
    specs = (each.get("fieldsV1", {}).get("f:spec", {}) for each in about.get("managedFields", ()))
    owned = (each.get("f:containers", {}).get(f'k:{{"name":"{ETCD_CONTAINER}"}}', {}) for each in specs)
    return about.get("generation", 1) > 1 and not any({"f:command", "f:image"} <= each.keys() for each in owned)


def _traffic_stopped_at(identity: Meta) -> datetime | None:
    """Return when the Service stopped sending clients; None if the annotation is missing or invalid."""
    written = identity.annotations.get(TRAFFIC_STOPPED_AT, "")
    return datetime.fromtimestamp(float(written), UTC) if re.fullmatch(r"\d{1,10}\.\d{3}", written) else None


def has_begun(pod_status: Json) -> bool:
    """Return whether any container of the Pod has run, so that its volumes were mounted."""
    containers = (*pod_status.get("initContainerStatuses", ()), *pod_status.get("containerStatuses", ()))
    return any(_has_run(container) for container in containers)


def _has_run(container: Json) -> bool:
    return not {"running", "terminated"}.isdisjoint({*container.get("state", {}), *container.get("lastState", {})})


def _start_check_peers(spec: Json) -> tuple[str, ...]:
    """Return the peer URLs that the Pod's start check asks."""
    arguments = _container(spec.get("initContainers", ()), START_CHECK_CONTAINER).get("args", ())
    asked = next((argument for argument in arguments if argument.startswith(PEERS_FLAG)), PEERS_FLAG)
    return tuple(url for url in asked.removeprefix(PEERS_FLAG).split(",") if url)


def _is_first_start(spec: Json) -> bool:
    """Return whether etcd may start with an empty data directory."""
    environment = _container(spec.get("containers", ()), ETCD_CONTAINER).get("env", ())
    return any(variable["name"] == INITIAL_CLUSTER_VARIABLE for variable in environment)


def _container(statuses: Any, name: str) -> Json:
    found: Json = next((status for status in statuses if status["name"] == name), {})
    return found
