"""Recovers `status.pinnedImages` from the Pods, in case the status was lost."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from etcd_operator.resources.settings import APPLIED_SETTINGS, pin_of

if TYPE_CHECKING:
    from etcd_operator.observation import Observation


def with_pins(observed: Observation) -> Observation:
    """Return `observed` with the pin of each earlier version that only its Pods still know."""
    cluster, spec = observed.cluster, observed.cluster.spec
    used = [pin_of(pod.meta.annotations.get(APPLIED_SETTINGS, "")) for _, pod in sorted(observed.pods.items())]
    pins = spec.pins
    for version in sorted(cluster.record.versions - {spec.version, *(pin.version for pin in pins)}):
        found = [pin for pin in used if pin.version == version]
        if found and all(pin.is_set for pin in found):
            pins = (max(found, key=found.count), *pins)
    return replace(observed, cluster=replace(cluster, spec=replace(spec, pins=pins)))
