"""Says on which nodes a member's Pod may run."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_operator.resources.ownership import CLUSTER_UID, MEMBER

if TYPE_CHECKING:
    from etcd_operator.api.cluster import Json
    from etcd_operator.api.effective import EffectiveSpec
    from etcd_operator.resources.names import Identity

_HOST, _ZONE = "kubernetes.io/hostname", "topology.kubernetes.io/zone"
_REQUIRED = "requiredDuringSchedulingIgnoredDuringExecution"
_PREFERRED = "preferredDuringSchedulingIgnoredDuringExecution"


def placement(identity: Identity, spec: EffectiveSpec, leaving: tuple[str, ...]) -> Json:
    """Return where the Pod may run. By default members are spread, but a Pod always gets a node."""
    user = spec.pod
    members: Json = {"matchLabels": {CLUSTER_UID: identity.uid}}
    if leaving:
        members["matchExpressions"] = [{"key": MEMBER, "operator": "NotIn", "values": sorted(leaving)}]
    apart = {"labelSelector": members, "topologyKey": _HOST}
    affinity = {"podAntiAffinity": {_PREFERRED: [{"weight": 100, "podAffinityTerm": apart}]}}
    spread = {
        "maxSkew": 1,
        "topologyKey": _ZONE,
        "whenUnsatisfiable": "ScheduleAnyway",
        "labelSelector": members,
    }
    constraints = user.topology_spread_constraints
    wanted: Json = {
        "affinity": affinity if user.affinity is None else user.affinity,
        "topologySpreadConstraints": [spread] if constraints is None else list(constraints),
        "nodeSelector": user.node_selector,
        "tolerations": list(user.tolerations),
    }
    if user.priority_class_name is not None:
        wanted["priorityClassName"] = user.priority_class_name
    return wanted


def has_own_topology(spec: EffectiveSpec) -> bool:
    """Return whether the user keeps Pods together, or spreads them over something else than nodes and zones."""
    affinity = spec.pod.affinity or {}
    apart = affinity.get("podAntiAffinity") or {}
    preferred = (each.get("podAffinityTerm") or {} for each in apart.get(_PREFERRED) or ())
    terms = (*(apart.get(_REQUIRED) or ()), *preferred, *(spec.pod.topology_spread_constraints or ()))
    return bool(affinity.get("podAffinity")) or any(each.get("topologyKey") not in {_HOST, _ZONE} for each in terms)


def avoiding(affinity: Json, *, node: str, zone: str) -> Json:
    """Return `affinity` such that it also excludes a node, and a zone unless that is empty."""
    fields = [{"key": "metadata.name", "operator": "NotIn", "values": [node]}]
    labels = [{"key": _ZONE, "operator": "NotIn", "values": [zone]}] if zone else []
    own = affinity.get("nodeAffinity") or {}
    # Kubernetes needs only one term to match, and an empty one matches no node.
    given = [each for each in (own.get(_REQUIRED) or {}).get("nodeSelectorTerms") or () if any(each.values())]
    terms = [
        {
            "matchFields": [*(each.get("matchFields") or ()), *fields],
            "matchExpressions": [*(each.get("matchExpressions") or ()), *labels],
        }
        for each in given or [{}]
    ]
    return {**affinity, "nodeAffinity": {**own, _REQUIRED: {"nodeSelectorTerms": terms}}}
