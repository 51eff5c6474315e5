"""The user and the groups of Pods."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Collection

    from etcd_operator.api.cluster import Json, PodSettings

USER = 65532
"""The default user and group of every container, the same as in the operator's image."""

_IDS = {"runAsUser": USER, "runAsGroup": USER, "fsGroup": USER}


def security_context(settings: PodSettings) -> Json:
    """Return the context of any Pod of a cluster. The user's fields replace the defaults one by one."""
    return {"runAsNonRoot": True, **_IDS, "seccompProfile": {"type": "RuntimeDefault"}, **settings.security_context}


def without_default_ids(pod: Json, chosen: Collection[str]) -> Json:
    """Return the Pod, or the template of one, for a namespace that assigns IDs. The `chosen` fields stay."""
    context = pod["spec"].get("securityContext", {})
    kept = {name: value for name, value in context.items() if name not in _IDS or name in chosen}
    return pod if kept == context else {**pod, "spec": {**pod["spec"], "securityContext": kept}}


def has_ids(pod: Json) -> bool:
    """Return whether the Pod has an `fsGroup` for its volumes, and no container runs as the user of its image."""
    spec = pod["spec"]
    containers = (*spec.get("initContainers", ()), *spec["containers"])
    has_user = _names_user(spec) or all(map(_names_user, containers))
    return has_user and "fsGroup" in spec.get("securityContext", {})


def _names_user(part: Json) -> bool:
    return "runAsUser" in part.get("securityContext", {})
