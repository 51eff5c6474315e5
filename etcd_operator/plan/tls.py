"""Settles the TLS stage of a cluster whose status has none. It is saved with the status, before any step."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from etcd_operator.record.tls import noted_stage, stage_of_pods
from etcd_operator.resources.secret import TLS_STAGE
from etcd_operator.resources.settings import APPLIED_SETTINGS, tls_of

if TYPE_CHECKING:
    from etcd_operator.observation import Observation


def with_tls_stage(observed: Observation) -> Observation:
    """Return `observed` with the stage of its Secrets or Pods, if none is saved. An adoption saves its own."""
    cluster = observed.cluster
    if cluster.spec.stage is not None or cluster.spec.bootstrap.adopt is not None:
        return observed
    found = {name: tls_of(pod.meta.annotations.get(APPLIED_SETTINGS, "")) for name, pod in observed.pods.items()}
    notes = (secret.data[TLS_STAGE] for _, secret in sorted(observed.secrets.items()) if TLS_STAGE in secret.data)
    stage = noted_stage(notes) or stage_of_pods({name: tls for name, tls in found.items() if tls is not None})
    return observed if stage is None else replace(observed, cluster=replace(cluster, spec=cluster.spec.in_stage(stage)))
