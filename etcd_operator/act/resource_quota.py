"""Reads the rejection by a ResourceQuota. A dry run counts a new Pod in addition to the one that it will replace."""

from __future__ import annotations

import re
from decimal import Decimal
from typing import TYPE_CHECKING

from etcd_operator.resources.quantity import amount

if TYPE_CHECKING:
    from etcd_operator.kube.errors import Refused
    from etcd_operator.kube.port import Json

_AMOUNTS = r"[\w./-]+=\d[\w.]*(?:,[\w./-]+=\d[\w.]*)*"
_EXCEEDED = re.compile(rf"exceeded quota: \S+, requested: ({_AMOUNTS}), used: ({_AMOUNTS}), limited: ({_AMOUNTS})$")


def is_over_quota(refusal: Refused) -> bool:
    """Return whether a ResourceQuota has rejected the object. It is asked last, so all others have admitted it."""
    return _EXCEEDED.search(refusal.message) is not None


def fits_instead_of(refusal: Refused, old: Json) -> bool:
    """Return whether the rejected Pod lacks only room that the Pod with the spec `old` frees."""
    found = _EXCEEDED.search(refusal.message)
    if found is None:
        return False
    try:
        requested, used, limited = (_amounts(group) for group in found.groups())
        return all(used[name] - _usage(old, name) + more <= limited[name] for name, more in requested.items())
    except (KeyError, ValueError):
        return False


def _amounts(text: str) -> dict[str, Decimal]:
    return {name: amount(value) for name, _, value in (each.partition("=") for each in text.split(","))}


def _usage(pod: Json, name: str) -> Decimal:
    """Return how much a Pod counts for a resource of a quota, such as `pods`, `cpu` or `limits.memory`."""
    if name in {"pods", "count/pods"}:
        return Decimal(1)
    kind = "limits" if name.startswith("limits.") else "requests"
    resource = name.removeprefix(f"{kind}.")

    def of(part: Json) -> Decimal:
        return amount(str(part.get("resources", {}).get(kind, {}).get(resource, 0)))

    sidecars = peak = Decimal(0)
    for init in pod.get("initContainers", ()):
        peak = max(peak, sidecars + of(init))
        sidecars += of(init) if init.get("restartPolicy") == "Always" else 0
    containers = max(peak, sidecars + sum(map(of, pod.get("containers", ()))))
    return (of(pod) or containers) + amount(str(pod.get("overhead", {}).get(resource, 0)))
