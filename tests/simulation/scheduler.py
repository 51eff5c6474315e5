"""The simulated scheduler: finds a node for each Pod, and provisions the volume of its claim there."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_operator.observe.parse import SELECTED_NODE
from etcd_operator.resources.kinds import Kind
from tests.simulation import pod_status
from tests.simulation.controllers import bind_claim, claims_of
from tests.simulation.pod_status import report

if TYPE_CHECKING:
    from etcd_operator.kube.port import Json
    from tests.simulation.etcd import Etcd
    from tests.simulation.kubernetes import ApiServer

ROOM = 10
"""How many Pods fit on a node by default."""


def node(name: str, *, zone: str, room: int = ROOM) -> Json:
    """Return a ready node with room for this number of Pods."""
    return {
        "metadata": {"name": name, "labels": {"topology.kubernetes.io/zone": zone}},
        "spec": {},
        "status": {"allocatable": {"pods": room}, "conditions": [pod_status.condition("Ready", holds=True)]},
    }


def schedule(server: ApiServer, etcd: Etcd, pod: Json) -> None:
    """Bind the Pod to a node: that of its volumes, if it has any. If it fits on none, its status says why."""
    metadata = pod["metadata"]
    claims = {name: server.find(Kind.CLAIM, metadata["namespace"], name) for name in claims_of(pod)}
    unusable = (f'persistentvolumeclaim "{name}" {why}' for name, claim in claims.items() if (why := _unusable(claim)))
    found = next(unusable, None) or _place(server, pod, list(claims.values()))
    if isinstance(found, str):
        report(server, pod, pod_status.unschedulable(found))
        return
    name = found["metadata"]["name"]
    if not all(bind_claim(server, etcd, claim, node=name) for claim in claims.values()):
        return
    bound = server.patch(Kind.POD, metadata["namespace"], metadata["name"], {"spec": {"nodeName": name}})
    report(server, bound, {"phase": "Pending", "conditions": [pod_status.condition("PodScheduled", holds=True)]})


def _unusable(claim: Json | None) -> str:
    """Return why no Pod can use the claim; empty if one can."""
    if claim is None:
        return "not found"
    if "deletionTimestamp" in claim["metadata"]:
        return "is being deleted"
    return "bound to non-existent volume" if claim["status"]["phase"] == "Lost" else ""


def _place(server: ApiServer, pod: Json, claims: list[Json]) -> Json | str:
    """Return the node that the Pod prefers, then the one with the fewest Pods. If it can't run on any, return why."""
    volume_nodes = {claim["metadata"].get("annotations", {}).get(SELECTED_NODE) for claim in claims}
    nodes = server.list(Kind.NODE)
    here = [found for found in nodes if volume_nodes <= {None, found["metadata"]["name"]} and _allows(pod, found)]
    able = [found for found in here if _ready(found) and not found["spec"].get("unschedulable")]
    free = [found for found in able if _used(server, found) < found["status"]["allocatable"]["pods"]]
    if free:
        return min(free, key=lambda found: (_anti_affinity(server, pod, found), _used(server, found)))
    reason = "Insufficient memory" if able else "untolerated taint" if here else "volume node affinity conflict"
    return f"0/{len(nodes)} nodes are available: {len(nodes)} {reason}."


def _allows(pod: Json, found: Json) -> bool:
    """Return whether the `NotIn` expressions of the Pod's required node affinity allow a node."""
    rules = (pod["spec"].get("affinity") or {}).get("nodeAffinity", {})
    terms = rules.get("requiredDuringSchedulingIgnoredDuringExecution", {}).get("nodeSelectorTerms", [{}])
    values = {**found["metadata"].get("labels", {}), "metadata.name": found["metadata"]["name"]}
    lists = ([it for each in term.values() for it in each if it["operator"] == "NotIn"] for term in terms)
    return any(all(values.get(it["key"]) not in it["values"] for it in each) for each in lists)


def _anti_affinity(server: ApiServer, pod: Json, found: Json) -> int:
    """Return how many preferred anti-affinity terms speak against a node: the Pod's own, and those of Pods there."""
    there = [other for other in server.list(Kind.POD) if other["spec"].get("nodeName") == found["metadata"]["name"]]
    return sum(_avoids(pod, other) + _avoids(other, pod) for other in there)


def _avoids(pod: Json, other: Json) -> int:
    rules = pod["spec"].get("affinity", {}).get("podAntiAffinity", {})
    terms = rules.get("preferredDuringSchedulingIgnoredDuringExecution", ())
    return sum(
        _selects(term["podAffinityTerm"]["labelSelector"], other["metadata"].get("labels", {})) for term in terms
    )


def _selects(selector: Json, labels: Json) -> bool:
    """Return whether a selector of `matchLabels` and `NotIn` expressions selects these labels."""
    equal = all(labels.get(key) == value for key, value in selector["matchLabels"].items())
    return equal and all(labels.get(one["key"]) not in one["values"] for one in selector.get("matchExpressions", ()))


def _ready(found: Json) -> bool:
    return any(entry["type"] == "Ready" and entry["status"] == "True" for entry in found["status"]["conditions"])


def _used(server: ApiServer, found: Json) -> int:
    return sum(1 for pod in server.list(Kind.POD) if pod["spec"].get("nodeName") == found["metadata"]["name"])
