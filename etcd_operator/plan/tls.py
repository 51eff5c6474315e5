"""Settles the TLS stage of a cluster whose status has none. It is saved with the status, before any step."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from etcd_operator.record.tls import stage_of_pods
from etcd_operator.resources.settings import APPLIED_SETTINGS, tls_of

if TYPE_CHECKING:
    from etcd_operator.observation import Observation


def with_tls_stage(observed: Observation) -> Observation:
    """Return `observed` with the stage of its Pods, if none is saved. An adoption saves its first stage itself."""
    cluster = observed.cluster
    if cluster.spec.stage is not None or cluster.spec.bootstrap.adopt is not None:
        return observed
    found = {name: tls_of(pod.meta.annotations.get(APPLIED_SETTINGS, "")) for name, pod in observed.pods.items()}
    stage = stage_of_pods({name: tls for name, tls in found.items() if tls is not None})
    return observed if stage is None else replace(observed, cluster=replace(cluster, spec=cluster.spec.in_stage(stage)))
