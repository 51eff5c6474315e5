"""Builds a member's Pod. etcd starts through a link on the data volume, so it can't start on an emptied one."""

from __future__ import annotations

from dataclasses import dataclass
from math import ceil
from typing import TYPE_CHECKING

from etcd_operator.api import GROUP
from etcd_operator.api.cluster import ClientTLS, PeerTLS
from etcd_operator.resources.flags import DATA_DIR, TLS_DIR, arguments
from etcd_operator.resources.names import BOOTSTRAP_DISABLED, CLIENT_PORT, METRICS_PORT, PEER_PORT, peer_url
from etcd_operator.resources.ownership import CLUSTER_UID, MEMBER, TRACKING_KEYS, member_labels, metadata
from etcd_operator.resources.quantity import amount
from etcd_operator.resources.secret import (
    CLIENT_CA,
    INITIAL_CLUSTER,
    MINIMUM_REVISION,
    PEER_CA,
    PEER_CERTIFICATE,
    PEER_KEY,
    SERVER_CERTIFICATE,
    SERVER_KEY,
)
from etcd_operator.resources.security import security_context
from etcd_operator.resources.settings import APPLIED_SETTINGS, applied_settings
from etcd_operator.resources.start import FirstStart, InitialClusterState, Restart
from etcd_operator.resources.start_options import with_start_options
from etcd_operator.resources.trust import FIRST_TRUST, add_trust
from etcd_operator.resources.tuning import heap_limit, tuning
from etcd_operator.startcheck.check import MINIMUM_REVISION_VARIABLE

if TYPE_CHECKING:
    from collections.abc import Iterator

    from etcd_operator.api.cluster import TLS, ClusterSpec, Json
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

ETCD_CONTAINER, VERSION_CONTAINER, START_CHECK_CONTAINER = "etcd", "etcd-version", "start-check"

CONTAINER_ANNOTATIONS = (
    "container.apparmor.security.beta.kubernetes.io/",
    "container.seccomp.security.alpha.kubernetes.io/",
)
"""Prefixes of annotations that end with a container's name. The API server may reject them in a Pod without it."""

START_COMMAND = f"{DATA_DIR}/member/start"
"""Prefix of the links to etcd. The start check creates one for each member on its own volume.

Init containers don't run again when a container restarts in place, and Pods of members with data have none, because
each takes a second. If the volume was emptied or swapped, the link doesn't exist, and the container can't start etcd.
"""

ETCD = "/usr/local/bin/etcd"
"""etcd in its image."""

VOLUME_MOUNT = {"name": "data", "mountPath": "/var/lib/etcd"}
_PEER_FILES = "peer-tls"
_SHORT_PANICS = {"name": "GOTRACEBACK", "value": "none"}
"""Kubernetes keeps 2 KiB of a termination message. Without stack traces, they include the cause."""
INITIAL_CLUSTER_VARIABLE = "ETCD_INITIAL_CLUSTER"
"""The environment variable of a first start with the members that may bootstrap."""


@dataclass(frozen=True, slots=True)
class OperatorImage:
    """The image of the start check: the operator's own. A new image doesn't restart any member."""

    reference: str
    pull_policy: str
    pull_secrets: tuple[str, ...]


def start_command(member: str) -> str:
    """Return the link on the volume that starts `member`."""
    return f"{START_COMMAND}-{member}"


def image(spec: ClusterSpec) -> str:
    """Return the image of etcd for the version in `spec`."""
    pin = spec.pin
    return f"{spec.image.repository}:{pin.tag or f'v{spec.version}'}" + (f"@{pin.digest}" if pin.digest else "")


def tag(reference: str) -> str:
    """Return the tag of an image, or an empty string if there is none, such as with a digest."""
    return reference.rpartition("/")[2].partition("@")[0].partition(":")[2]


def member_pod(
    identity: Identity,
    spec: ClusterSpec,
    member: str,
    *,
    start: FirstStart | Restart,
    start_check: OperatorImage,
    leaving: tuple[str, ...] = (),
    trust: Trust = FIRST_TRUST,
) -> Json:
    """Return the Pod of `member`, without the label `serving`.

    It uses the claim of the same name. `leaving` are members that will be removed soon. The Pod may share a node with
    them. `trust` is that of the member's Secret.
    """
    body = _body(identity, spec, member, start, start_check)
    add_trust(body, trust)
    body["metadata"]["annotations"][APPLIED_SETTINGS] = applied_settings(spec)
    for name in {VERSION_CONTAINER, START_CHECK_CONTAINER} - {each["name"] for each in body["spec"]["initContainers"]}:
        for prefix in CONTAINER_ANNOTATIONS:
            body["metadata"]["annotations"].pop(prefix + name, None)
    body["spec"] |= placement(identity, spec, leaving)
    return with_start_options(body, spec, start) if isinstance(start, Restart) else body


def _body(
    identity: Identity, spec: ClusterSpec, member: str, start: FirstStart | Restart, start_check: OperatorImage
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
    identity: Identity, spec: ClusterSpec, member: str, start: FirstStart | Restart, start_check: OperatorImage
) -> Json:
    has_start_check = isinstance(start, FirstStart) or start.check_volume
    checks = [_start_check(identity, spec, member, start, start_check)] if has_start_check else []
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
        "initContainers": [*_image_pull(spec, start), *checks],
        "containers": [_etcd(identity, spec, member, start)],
        "volumes": _volumes(spec.tls, member, start),
    }


def placement(identity: Identity, spec: ClusterSpec, leaving: tuple[str, ...]) -> Json:
    """Return where the Pod may run. By default members are spread, but a Pod always gets a node."""
    user = spec.pod
    members: Json = {"matchLabels": {CLUSTER_UID: identity.uid}}
    if leaving:
        members["matchExpressions"] = [{"key": MEMBER, "operator": "NotIn", "values": sorted(leaving)}]
    apart = {"labelSelector": members, "topologyKey": "kubernetes.io/hostname"}
    affinity = {
        "podAntiAffinity": {
            "preferredDuringSchedulingIgnoredDuringExecution": [{"weight": 100, "podAffinityTerm": apart}]
        }
    }
    spread = {
        "maxSkew": 1,
        "topologyKey": "topology.kubernetes.io/zone",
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


def _container(spec: ClusterSpec, name: str, reference: str, pull_policy: str) -> Json:
    """Return what all containers have in common.

    Init containers have the same resources as etcd. That costs nothing, because a Pod requests the maximum of them, and
    it keeps the QoS class that the user chose. If a container writes no termination message, Kubernetes uses the end of
    its log, which the status then shows.
    """
    return {
        "name": name,
        "image": reference,
        "imagePullPolicy": pull_policy,
        "resources": container_resources(spec),
        "terminationMessagePolicy": "FallbackToLogsOnError",
        "securityContext": {
            "allowPrivilegeEscalation": False,
            "capabilities": {"drop": ["ALL"]},
            "readOnlyRootFilesystem": True,
        },
    }


def container_resources(spec: ClusterSpec) -> Json:
    """Return the resources of each container. Requests are limited by the limits, because Kubernetes requires that."""
    requests, limits = spec.resources["requests"], spec.resources.get("limits", {})
    if "cpu" not in limits or amount(str(requests["cpu"])) <= amount(str(limits["cpu"])):
        return spec.resources
    return {**spec.resources, "requests": {**requests, "cpu": limits["cpu"]}}


def _image_pull(spec: ClusterSpec, start: FirstStart | Restart) -> Iterator[Json]:
    """Yield an init container that runs `etcd --version`, if `start` asks for it.

    So the image of a joining member is pulled, and known to have etcd, before the member is added to the cluster. Other
    members don't need it, nor do joining members on nodes that have the image.
    """
    if isinstance(start, FirstStart) and start.state is InitialClusterState.EXISTING and start.pull_image_first:
        common = _container(spec, VERSION_CONTAINER, image(spec), spec.image.pull_policy)
        yield {**common, "command": [ETCD, "--version"]}


def _start_check(
    identity: Identity, spec: ClusterSpec, member: str, start: FirstStart | Restart, start_check: OperatorImage
) -> Json:
    """Return the start check. It reads `--initial-cluster` from the same source as etcd, so they always agree."""
    initial_cluster = f"$({INITIAL_CLUSTER_VARIABLE})" if isinstance(start, FirstStart) else BOOTSTRAP_DISABLED
    args = [f"--name={member}", f"--data-dir={DATA_DIR}", f"--initial-cluster={initial_cluster}", f"--etcd={ETCD}"]
    files = {"name": _PEER_FILES, "mountPath": TLS_DIR, "readOnly": True}
    return {
        **_container(spec, START_CHECK_CONTAINER, start_check.reference, start_check.pull_policy),
        "command": ["python3", "-I", "-m", "etcd_operator.startcheck"],
        "args": [*args, *_peer_arguments(identity, spec.tls, member, start)],
        "env": [*_initial_cluster(member, start), *_minimum_revision(spec, member)],
        "volumeMounts": [VOLUME_MOUNT, files] if _needs_peer_certificate(spec.tls, start) else [VOLUME_MOUNT],
    }


def _peer_arguments(identity: Identity, tls: TLS, member: str, start: FirstStart | Restart) -> Iterator[str]:
    """Yield the arguments with which a first start asks the other members."""
    if isinstance(start, Restart):
        return
    if start.state is InitialClusterState.EXISTING:
        yield "--wait"
    if start.peers:
        yield f"--peers={','.join(peer_url(identity, other, tls) for other in start.peers)}"
        yield f"--peer-url={peer_url(identity, member, tls)}"
    if start.cluster_id is not None:
        yield f"--cluster-id={start.cluster_id:x}"
    if _needs_peer_certificate(tls, start):
        yield f"--peer-cert-file={TLS_DIR}/{PEER_CERTIFICATE}"
        yield f"--peer-key-file={TLS_DIR}/{PEER_KEY}"
        yield f"--peer-trusted-ca-file={TLS_DIR}/{PEER_CA}"


def _needs_peer_certificate(tls: TLS, start: FirstStart | Restart) -> bool:
    """Return whether the start check needs the member's peer certificate."""
    return isinstance(start, FirstStart) and bool(start.peers) and tls.peer is not PeerTLS.OFF


def _etcd(identity: Identity, spec: ClusterSpec, member: str, start: FirstStart | Restart) -> Json:
    files = {"name": "tls", "mountPath": TLS_DIR, "readOnly": True}
    return {
        **_container(spec, ETCD_CONTAINER, image(spec), spec.image.pull_policy),
        "command": [start_command(member)],
        "args": list(arguments(identity, spec, member, start=start)),
        "env": [*_initial_cluster(member, start), _SHORT_PANICS, *_heap_limit(spec)],
        "ports": [
            {"name": "client", "containerPort": CLIENT_PORT, "protocol": "TCP"},
            {"name": "peer", "containerPort": PEER_PORT, "protocol": "TCP"},
            {"name": "metrics", "containerPort": METRICS_PORT, "protocol": "TCP"},
        ],
        "volumeMounts": [VOLUME_MOUNT, files] if _files(spec.tls) else [VOLUME_MOUNT],
        # A large database may take minutes to open, and a restart wouldn't help.
        "startupProbe": _probe("/livez", every=1, timeout=5, failures=1800),
        # Must not depend on the quorum, otherwise losing it would also restart all members (etcd-behavior.md#health).
        "livenessProbe": _probe("/livez", every=10, timeout=5, failures=6),
        # Without a leader, etcd waits for one. The timeout covers an election, which may take two election timeouts.
        "readinessProbe": _probe(
            "/readyz", every=2, timeout=1 + ceil(2 * tuning(spec).election_timeout_ms / 1000), failures=3
        ),
    }


def _heap_limit(spec: ClusterSpec) -> list[Json]:
    limit = heap_limit(spec)
    return [] if limit is None else [{"name": "GOMEMLIMIT", "value": str(limit)}]


def _initial_cluster(member: str, start: FirstStart | Restart) -> list[Json]:
    """Return the variable with the members that may bootstrap, from the member's Secret.

    The kubelet reads it at every start of a container. So a change also applies to containers that restart in place,
    and earlier than in a mounted file.
    """
    if isinstance(start, Restart):
        return []
    source = {"secretKeyRef": {"name": member, "key": INITIAL_CLUSTER}}
    return [{"name": INITIAL_CLUSTER_VARIABLE, "valueFrom": source}]


def _minimum_revision(spec: ClusterSpec, member: str) -> list[Json]:
    """Return the variable with the revision below which the volume is from an earlier time."""
    source = {"secretKeyRef": {"name": member, "key": MINIMUM_REVISION, "optional": True}}
    return [] if spec.maintenance is None else [{"name": MINIMUM_REVISION_VARIABLE, "valueFrom": source}]


def _probe(path: str, *, every: int, timeout: int, failures: int) -> Json:
    """Return a probe of one of etcd's health endpoints. `every` and `timeout` are in seconds."""
    return {
        "httpGet": {"path": path, "port": METRICS_PORT, "scheme": "HTTP"},
        "periodSeconds": every,
        "timeoutSeconds": timeout,
        "failureThreshold": failures,
    }


def _volumes(tls: TLS, member: str, start: FirstStart | Restart) -> list[Json]:
    volumes: list[Json] = [{"name": "data", "persistentVolumeClaim": {"claimName": member}}]
    if files := _files(tls):
        volumes.append(_secret_volume("tls", member, files))
    if _needs_peer_certificate(tls, start):
        volumes.append(_secret_volume(_PEER_FILES, member, _peer_files(tls)))
    return volumes


def _secret_volume(name: str, member: str, files: tuple[str, ...]) -> Json:
    items = [{"key": file, "path": file} for file in files]
    return {"name": name, "secret": {"secretName": member, "defaultMode": 0o440, "items": items}}


def _files(tls: TLS) -> tuple[str, ...]:
    """Return the files from the member's Secret: those for etcd, and the client CA for users of etcdctl in the Pod."""
    client = (SERVER_CERTIFICATE, SERVER_KEY, CLIENT_CA) if tls.client is not ClientTLS.OFF else ()
    return (*_peer_files(tls), *client)


def _peer_files(tls: TLS) -> tuple[str, ...]:
    return (PEER_CERTIFICATE, PEER_KEY, PEER_CA) if tls.peer is not PeerTLS.OFF else ()
