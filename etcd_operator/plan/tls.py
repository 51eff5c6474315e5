"""Settles the TLS stage if the status has none, or one that the Pods contradict. It is saved before any step."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from etcd_operator.api.cluster import ClientTLS, PeerTLS
from etcd_operator.record.tls import noted_stage, stage_of_pods
from etcd_operator.resources.secret import TLS_STAGE
from etcd_operator.resources.settings import APPLIED_SETTINGS, tls_of

if TYPE_CHECKING:
    from collections.abc import Mapping

    from etcd_operator.api.cluster import TLS, TLSStage
    from etcd_operator.observation import Cluster, Observation


def with_tls_stage(observed: Observation) -> Observation:
    """Return `observed` with the effective stage: the saved one, or that of its Secrets or Pods.

    An adoption saves its own.
    """
    cluster = observed.cluster
    if cluster.spec.bootstrap.adopt is not None:
        return observed
    found = {name: tls_of(pod.meta.annotations.get(APPLIED_SETTINGS, "")) for name, pod in observed.pods.items()}
    pods = {name: tls for name, tls in found.items() if tls is not None}
    notes = (secret.data[TLS_STAGE] for _, secret in sorted(observed.secrets.items()) if TLS_STAGE in secret.data)
    stage = cluster.spec.stage or noted_stage(notes) or stage_of_pods(pods)
    if stage is not None and pods:
        stage = _no_weaker(stage, cluster, pods)
    if stage is None or stage is cluster.spec.stage:
        return observed
    return replace(observed, cluster=replace(cluster, spec=cluster.spec.in_stage(stage)))


def _no_weaker(stage: TLSStage, cluster: Cluster, pods: Mapping[str, TLS]) -> TLSStage:
    """Return a stage that opens no port which the spec and all Pods keep closed.

    The user may have taken a change back before the first restart, or someone has saved an earlier status.
    """
    wanted, voters, mutual = cluster.spec.requested_tls, cluster.record.voters, ClientTLS.MUTUAL
    is_open = stage.plaintext or not stage.is_mutual
    if is_open and all(each.requires_certificates for each in (wanted, *pods.values())):
        stage = replace(stage, client=mutual, announced=mutual, plaintext=False)
    has_http = stage.peer in {PeerTLS.OFF, PeerTLS.PREPARED} and not {*voters} <= {*stage.https}
    if has_http and {*voters} <= pods.keys() and all(each.peer is PeerTLS.MUTUAL for each in (wanted, *pods.values())):
        stage = replace(stage, peer=PeerTLS.PREPARED, https=tuple(sorted(pods)))
    return stage
