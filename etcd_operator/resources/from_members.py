"""What the Pods of backups and restores take from `spec.pod`, so that meshes and policies treat them like members."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_operator.resources.pod import CONTAINER_ANNOTATIONS, users_entries

if TYPE_CHECKING:
    from etcd_operator.api.cluster import Json, PodSettings


def labels_of(settings: PodSettings) -> dict[str, str]:
    """Return the user's labels, except those by which members keep other Pods off their nodes.

    With such a label, a backup would find no node if each one has a member.
    """
    apart = (settings.affinity or {}).get("podAntiAffinity", {})
    terms = apart.get("requiredDuringSchedulingIgnoredDuringExecution", ())
    repelled = {key for term in terms for key in _required_keys(term.get("labelSelector", {}))}
    return {key: value for key, value in users_entries(settings.labels).items() if key not in repelled}


def _required_keys(selector: Json) -> set[str]:
    expressions = (each for each in selector.get("matchExpressions", ()) if each["operator"] in {"In", "Exists"})
    return {*selector.get("matchLabels", {}), *(each["key"] for each in expressions)}


def annotations_of(settings: PodSettings) -> dict[str, str]:
    """Return the user's annotations, except those for a container of members."""
    entries = users_entries(settings.annotations)
    return {key: value for key, value in entries.items() if not key.startswith(CONTAINER_ANNOTATIONS)}


def node_affinity_of(settings: PodSettings) -> Json:
    """Return the part of the user's affinity that is about nodes. The other parts spread members."""
    return {name: part for name, part in (settings.affinity or {}).items() if name == "nodeAffinity"}
