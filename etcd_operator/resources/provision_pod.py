"""Builds a Pod that only lets Kubernetes provision a member's volume and pull its image. It mounts nothing."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_operator.resources.agent import agent_pod, container
from etcd_operator.resources.containers import ETCD, VERSION_CONTAINER, container_resources, image
from etcd_operator.resources.placement import avoiding, placement
from etcd_operator.resources.restore_pod import pod_body

if TYPE_CHECKING:
    from etcd_operator.api.cluster import Json
    from etcd_operator.api.effective import EffectiveSpec
    from etcd_operator.resources.names import Identity


def provision_pod_name(member: str) -> str:
    """Return the name of the Pod. It isn't the member's name, so that the member never waits for its deletion."""
    return f"{member}-volume"


def provision_pod(identity: Identity, spec: EffectiveSpec, member: str, *, node: str, zone: str) -> Json:
    """Return a Pod that fits wherever `member` does, except on the first member's `node` and in its `zone`.

    A preference wouldn't be enough: while the old members fill their nodes, both volumes could end up on a spare one.
    """
    place = placement(identity, spec, ())
    version = container(VERSION_CONTAINER, image(spec), spec.image.pull_policy, container_resources(spec))
    pod = {
        **agent_pod(spec.pod, None, spec.image.pull_secrets),
        **place,
        "affinity": avoiding(place["affinity"], node=node, zone=zone),
        "containers": [{**version, "command": [ETCD, "--version"]}],
        "volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": member}}],
    }
    return pod_body(identity, spec, provision_pod_name(member), pod)
