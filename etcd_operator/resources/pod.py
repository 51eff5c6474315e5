"""Builds a member's Pod."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_operator.api import GROUP
from etcd_operator.api.cluster import PeerTLS
from etcd_operator.resources.containers import (
    ETCD_CONTAINER,
    INIT_CONTAINERS,
    INITIAL_CLUSTER_VARIABLE,
    START_CHECK_CONTAINER,
    START_COMMAND,
    VERSION_CONTAINER,
    OperatorImage,
    etcd_container,
    image,
    image_pull,
    start_check_container,
    start_command,
    tag,
)
from etcd_operator.resources.eviction import EVICTION, PROTECTED
from etcd_operator.resources.member_volumes import member_volumes
from etcd_operator.resources.ownership import TRACKING_KEYS, member_labels, metadata
from etcd_operator.resources.placement import placement
from etcd_operator.resources.security import security_context
from etcd_operator.resources.settings import APPLIED_SETTINGS, applied_settings
from etcd_operator.resources.start import FirstStart, InitialClusterState, Restart
from etcd_operator.resources.start_options import with_start_options
from etcd_operator.resources.trust import FIRST_TRUST, add_trust

if TYPE_CHECKING:
    from etcd_operator.api.cluster import Json
    from etcd_operator.api.effective import EffectiveSpec, MemberSpec
    from etcd_operator.resources.names import Identity
    from etcd_operator.resources.trust import Trust

__all__ = [
    "CONTAINER_ANNOTATIONS",
    "ETCD_CONTAINER",
    "INITIAL_CLUSTER_VARIABLE",
    "START_CHECK_CONTAINER",
    "START_COMMAND",
    "VERSION_CONTAINER",
    "FirstStart",
    "InitialClusterState",
    "OperatorImage",
    "Restart",
    "image",
    "member_pod",
    "start_command",
    "tag",
    "users_entries",
]


CONTAINER_ANNOTATIONS = (
    "container.apparmor.security.beta.kubernetes.io/",
    "container.seccomp.security.alpha.kubernetes.io/",
)
"""Prefixes of annotations that end with a container's name. The API server may reject them in a Pod without it."""


def member_pod(
    identity: Identity,
    spec: MemberSpec,
    member: str,
    *,
    start: FirstStart | Restart,
    start_check: OperatorImage,
    leaving: tuple[str, ...] = (),
    trust: Trust = FIRST_TRUST,
) -> Json:
    """Return the Pod of `member`, without the label `serving`.

    It uses the claim of the same name. `leaving` are members that will be removed soon. The Pod may share a node with
    them. `trust` comes from the member's Secret.
    """
    body = _body(identity, spec, member, start, start_check)
    add_trust(body, trust.within(spec.tls))
    body["metadata"]["annotations"][APPLIED_SETTINGS] = applied_settings(spec)
    if spec.safe_to_evict is not None:
        body["metadata"]["annotations"] |= {**PROTECTED, EVICTION: "not allowed: its Pod is new"}
    if isinstance(start, Restart):
        body = with_start_options(body, spec, start)
    for name in INIT_CONTAINERS - {each["name"] for each in body["spec"]["initContainers"]}:
        for prefix in CONTAINER_ANNOTATIONS:
            body["metadata"]["annotations"].pop(prefix + name, None)
    body["spec"] |= placement(identity, spec, leaving)
    return body


def _body(
    identity: Identity, spec: EffectiveSpec, member: str, start: FirstStart | Restart, start_check: OperatorImage
) -> Json:
    labels = {**users_entries(spec.pod.labels), **member_labels(identity, member)}
    about = {**metadata(identity, member, labels), "annotations": users_entries(spec.pod.annotations)}
    return {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": about,
        "spec": _spec(identity, spec, member, start, start_check),
    }


def users_entries(entries: dict[str, str]) -> dict[str, str]:
    """Return the user's labels or annotations for the Pod.

    Keys of the operator's own domain are dropped, because one of them routes traffic to the Pod. So are those by which
    deployment tools would delete it.
    """
    return {
        key: value for key, value in entries.items() if not key.startswith(f"{GROUP}/") and key not in TRACKING_KEYS
    }


def _spec(
    identity: Identity, spec: EffectiveSpec, member: str, start: FirstStart | Restart, start_check: OperatorImage
) -> Json:
    # Unlike etcd, the defragmentation doesn't start through the link on the volume.
    has_start_check = (
        isinstance(start, FirstStart) or start.check_volume or start.defragment or spec.tls.peer is PeerTLS.AUTO
    )
    checks = [start_check_container(identity, spec, member, start, start_check)] if has_start_check else []
    secrets = (*spec.image.pull_secrets, *start_check.pull_secrets)
    # etcd's files have the mode 0600. Another user can read them only after the kubelet has opened them to the group.
    policy = "Always" if "runAsUser" in spec.pod.security_context else "OnRootMismatch"
    return {
        "hostname": member,
        "restartPolicy": "Always",
        "terminationGracePeriodSeconds": 30,
        "automountServiceAccountToken": False,
        "enableServiceLinks": False,  # a Service named "etcd" would add ETCD_* variables to etcd's environment
        "securityContext": {"fsGroupChangePolicy": policy, **security_context(spec.pod)},
        "imagePullSecrets": [{"name": name} for name in dict.fromkeys(secrets)],
        "initContainers": [*image_pull(spec, start), *checks],
        "containers": [etcd_container(identity, spec, member, start)],
        "volumes": member_volumes(spec.tls, member, start),
    }
