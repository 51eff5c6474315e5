"""Builds a member's containers. etcd starts through a link on the data volume, so it can't start on an emptied one."""

from __future__ import annotations

from dataclasses import dataclass
from math import ceil
from typing import TYPE_CHECKING

from etcd_operator.api.cluster import PeerTLS
from etcd_operator.resources.flags import DATA_DIR, TLS_DIR, arguments
from etcd_operator.resources.member_volumes import PEER_FILES, dial_files, needs_peer_certificate, tls_files
from etcd_operator.resources.names import BOOTSTRAP_DISABLED, CLIENT_PORT, METRICS_PORT, PEER_PORT, peer_url
from etcd_operator.resources.proxy import DIRECT
from etcd_operator.resources.quantity import amount
from etcd_operator.resources.secret import (
    INITIAL_CLUSTER,
    MINIMUM_REVISION,
    PEER_CERTIFICATE,
    PEER_KEY,
)
from etcd_operator.resources.start import FirstStart, InitialClusterState, Restart
from etcd_operator.resources.tuning import heap_limit, tuning
from etcd_operator.startcheck.check import MINIMUM_REVISION_VARIABLE

if TYPE_CHECKING:
    from collections.abc import Iterator

    from etcd_operator.api.cluster import TLS, Json
    from etcd_operator.api.effective import EffectiveSpec
    from etcd_operator.resources.names import Identity

ETCD_CONTAINER, VERSION_CONTAINER, START_CHECK_CONTAINER = "etcd", "etcd-version", "start-check"
DEFRAGMENT_CONTAINER = "defragment"

INIT_CONTAINERS = frozenset({VERSION_CONTAINER, START_CHECK_CONTAINER, DEFRAGMENT_CONTAINER})

START_COMMAND = f"{DATA_DIR}/member/start"
"""Prefix of the links to etcd. The start check creates one for each member on its own volume.

Init containers don't run again when a container restarts in place, and Pods of members with data have none, because
each takes a second. If the volume was emptied or swapped, the link doesn't exist, and the container can't start etcd.
"""

ETCD, ETCDUTL = "/usr/local/bin/etcd", "/usr/local/bin/etcdutl"
"""The programs in etcd's image."""

VOLUME_MOUNT = {"name": "data", "mountPath": "/var/lib/etcd"}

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


def image(spec: EffectiveSpec) -> str:
    """Return the image of etcd for the version in `spec`."""
    pin = spec.pin
    return f"{spec.image.repository}:{pin.tag or f'v{spec.version}'}" + (f"@{pin.digest}" if pin.digest else "")


def tag(reference: str) -> str:
    """Return the tag of an image, or an empty string if there is none, such as with a digest."""
    return reference.rpartition("/")[2].partition("@")[0].partition(":")[2]


def _container(spec: EffectiveSpec, name: str, reference: str, pull_policy: str) -> Json:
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


def container_resources(spec: EffectiveSpec) -> Json:
    """Return the resources of each container. Requests are limited by the limits, because Kubernetes requires that."""
    requests, limits = spec.resources["requests"], spec.resources.get("limits", {})
    if "cpu" not in limits or amount(str(requests["cpu"])) <= amount(str(limits["cpu"])):
        return spec.resources
    return {**spec.resources, "requests": {**requests, "cpu": limits["cpu"]}}


def image_pull(spec: EffectiveSpec, start: FirstStart | Restart) -> Iterator[Json]:
    """Yield an init container that runs `etcd --version`, if `start` asks for it.

    So the image of a joining member is pulled, and known to have etcd, before the member is added to the cluster. Other
    members don't need it, nor do joining members on nodes that have the image.
    """
    if isinstance(start, FirstStart) and start.state is InitialClusterState.EXISTING and start.pull_image_first:
        common = _container(spec, VERSION_CONTAINER, image(spec), spec.image.pull_policy)
        yield {**common, "command": [ETCD, "--version"]}


def start_check_container(
    identity: Identity, spec: EffectiveSpec, member: str, start: FirstStart | Restart, start_check: OperatorImage
) -> Json:
    """Return the start check. It reads `--initial-cluster` from the same source as etcd, so they always agree."""
    initial_cluster = f"$({INITIAL_CLUSTER_VARIABLE})" if isinstance(start, FirstStart) else BOOTSTRAP_DISABLED
    args = [f"--name={member}", f"--data-dir={DATA_DIR}", f"--initial-cluster={initial_cluster}", f"--etcd={ETCD}"]
    files = {"name": PEER_FILES, "mountPath": TLS_DIR, "readOnly": True}
    return {
        **_container(spec, START_CHECK_CONTAINER, start_check.reference, start_check.pull_policy),
        "command": ["python3", "-I", "-m", "etcd_operator.startcheck"],
        "args": [*args, *_peer_arguments(identity, spec.tls, member, start)],
        "env": [*_initial_cluster(member, start), *_minimum_revision(spec, member)],
        "volumeMounts": [VOLUME_MOUNT, files] if needs_peer_certificate(spec.tls, start) else [VOLUME_MOUNT],
    }


def _peer_arguments(identity: Identity, tls: TLS, member: str, start: FirstStart | Restart) -> Iterator[str]:
    """Yield the arguments about peers: how etcd finds its certificate, and how a first start asks the others."""
    if tls.peer is PeerTLS.AUTO:  # without the links, etcd generates a certificate that the next stage rejects
        yield f"--auto-tls-cert-file={TLS_DIR}/{PEER_CERTIFICATE}"
        yield f"--auto-tls-key-file={TLS_DIR}/{PEER_KEY}"
    if isinstance(start, Restart):
        return
    if start.state is InitialClusterState.EXISTING:
        yield "--wait"
    if urls := start.peer_urls or tuple(peer_url(identity, other, tls) for other in start.peers):
        yield f"--peers={','.join(urls)}"
        yield f"--peer-url={peer_url(identity, member, tls)}"
    if start.cluster_id is not None:
        yield f"--cluster-id={start.cluster_id:x}"
    if needs_peer_certificate(tls, start):
        certificate, key, ca = dial_files(tls)
        yield f"--peer-cert-file={TLS_DIR}/{certificate}"
        yield f"--peer-key-file={TLS_DIR}/{key}"
        yield "--peer-unverified" if tls.peer is PeerTLS.AUTO else f"--peer-trusted-ca-file={TLS_DIR}/{ca}"


def defragment_container(spec: EffectiveSpec, *flags: str) -> Json:
    """Return the init container that defragments the database. It must follow the start check."""
    return {
        **_container(spec, DEFRAGMENT_CONTAINER, image(spec), spec.image.pull_policy),
        "command": [ETCDUTL],
        "args": ["defrag", f"--data-dir={DATA_DIR}", *flags],
        "env": [_SHORT_PANICS, *_heap_limit(spec)],
        "volumeMounts": [VOLUME_MOUNT],
    }


def etcd_container(identity: Identity, spec: EffectiveSpec, member: str, start: FirstStart | Restart) -> Json:
    """Return the container that runs etcd."""
    files = {"name": "tls", "mountPath": TLS_DIR, "readOnly": True}
    return {
        **_container(spec, ETCD_CONTAINER, image(spec), spec.image.pull_policy),
        "command": [start_command(member)],
        "args": list(arguments(identity, spec, member, start=start)),
        "env": [*_initial_cluster(member, start), _SHORT_PANICS, *_heap_limit(spec), *DIRECT],
        "ports": [
            {"name": "client", "containerPort": CLIENT_PORT, "protocol": "TCP"},
            {"name": "peer", "containerPort": PEER_PORT, "protocol": "TCP"},
            {"name": "metrics", "containerPort": METRICS_PORT, "protocol": "TCP"},
        ],
        "volumeMounts": [VOLUME_MOUNT, files] if tls_files(spec.tls) else [VOLUME_MOUNT],
        # A large database may take minutes to open, and a restart wouldn't help.
        "startupProbe": _probe("/livez", every=1, timeout=5, failures=1800),
        # Must not depend on the quorum, otherwise losing it would also restart all members (etcd-behavior.md#health).
        "livenessProbe": _probe("/livez", every=10, timeout=5, failures=6),
        # Without a leader, etcd waits for one. The timeout covers an election, which may take two election timeouts.
        "readinessProbe": _probe(
            "/readyz", every=2, timeout=1 + ceil(2 * tuning(spec).election_timeout_ms / 1000), failures=3
        ),
    }


def _heap_limit(spec: EffectiveSpec) -> list[Json]:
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


def _minimum_revision(spec: EffectiveSpec, member: str) -> list[Json]:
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
