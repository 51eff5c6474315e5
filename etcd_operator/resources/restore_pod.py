"""Builds the Pods that restore a new cluster: one finds the backup, and one restores the first member.

The second Pod has the name of the member, so that etcd can't run on the same volume. Its containers download the
snapshot, let `etcdutl` create a data directory next to the member's own, and then move it there
(etcd_operator/startcheck/publish.py). So a data directory is complete, or etcd doesn't start on it. If the source is
a volume, the snapshot is that of an etcd that replays a copy of it.
"""

from __future__ import annotations

import hashlib
import json
from dataclasses import replace
from typing import TYPE_CHECKING

from etcd_operator.agent_api.restored import REPLAY_ENVIRONMENT, replay_arguments, restore_arguments
from etcd_operator.api import GROUP
from etcd_operator.resources.agent import (
    LOST_NODE,
    agent_container,
    agent_pod,
    container,
    store_labels,
    store_volumes,
    with_work_space,
    work_volume,
)
from etcd_operator.resources.containers import ETCD, ETCDUTL, VOLUME_MOUNT, container_resources, image
from etcd_operator.resources.eviction import PROTECTED
from etcd_operator.resources.flags import DATA_DIR
from etcd_operator.resources.from_members import annotations_of, labels_of, node_affinity_of
from etcd_operator.resources.names import METRICS_PORT, peer_url
from etcd_operator.resources.ownership import cluster_labels, metadata
from etcd_operator.resources.placement import placement
from etcd_operator.resources.quantity import whole_number
from etcd_operator.resources.tuning import tuning
from etcd_operator.startcheck.publish import RESTORED_PREFIX

if TYPE_CHECKING:
    from etcd_operator.api.backup import StoreSpec
    from etcd_operator.api.cluster import Json, RestoreSettings
    from etcd_operator.api.effective import EffectiveSpec
    from etcd_operator.api.stream import RestoreTarget
    from etcd_operator.record import Restore, SourceVolume
    from etcd_operator.resources.names import Identity
    from etcd_operator.resources.pod import OperatorImage

RESTORES = f"{GROUP}/restores"
"""The label of these Pods. They don't have the label of a member."""

SPEC_HASH = f"{GROUP}/applied-settings"
"""The annotation with a hash of the Pod's original spec. Admission webhooks may have changed the spec since."""

FIND, FETCH, RESTORE, DEFRAGMENT, PUBLISH = "find", "fetch", "restore", "defragment", "publish"
"""The containers. Kubernetes runs the last one when all others have succeeded."""

COPY, REPLAY = "copy", "replay"
"""The containers that run before these if the source is a volume. The second one is a sidecar."""

SOURCE_DIR = "/source/data"
"""The data directory of a volume that is mounted with SOURCE_MOUNT."""

SOURCE_MOUNT = {"name": "source", "mountPath": "/source", "readOnly": True}

PROGRESS_PORT = METRICS_PORT
"""Where the download reports its progress, as JSON."""

IDENTITY_KEY = "identity.txt"
"""The key of the private key in the Secret `identitySecretName`."""

_WORK, _IDENTITY = "/work", "/etc/backup-identity"
IDENTITY_FILE = f"{_IDENTITY}/{IDENTITY_KEY}"
_MOUNT = {"name": "work", "mountPath": _WORK}
_SNAPSHOT = f"{_WORK}/snapshot.db"
_RESTORED = f"{DATA_DIR}/{RESTORED_PREFIX}$(POD_UID)"
"""Each Pod has its own directory, because `etcdutl` leaves an unusable one behind if it is killed."""

_POD_UID = {"name": "POD_UID", "valueFrom": {"fieldRef": {"fieldPath": "metadata.uid"}}}
_AGENT_MEMORY = "512Mi"
"""The lowest memory limit, whatever the limit of etcd is."""


def find_pod_name(identity: Identity, settings: RestoreSettings | None) -> str:
    """Return the name of the Pod that finds a backup. Each store gets its own, so no Pod has both credentials."""
    return f"{identity.restore_pod}-2" if settings is not None and settings.is_second else identity.restore_pod


def find_pod(
    identity: Identity,
    spec: EffectiveSpec,
    path: str,
    settings: RestoreSettings,
    store: StoreSpec,
    agent: OperatorImage,
) -> Json:
    """Return the Pod that finds the backup at `path` or the newest one below it, and the revision of the target."""
    # Only the change stream needs the private key this early. With `ifMissing: StartEmpty`, it may not exist yet.
    key, mounts, volumes = _private_key(settings.identity_secret_name if settings.target else None)
    arguments = (
        "describe",
        path,
        *_target(settings.target),
        *key,
        *(f"--replaces={uid}" for uid in spec.bootstrap.replaces),
    )
    find = agent_container(FIND, arguments, store, agent, resources=_resources(spec), mounts=mounts)
    pod = {
        **agent_pod(spec.pod, store, agent.pull_secrets),
        "nodeSelector": spec.pod.node_selector,
        "affinity": node_affinity_of(spec.pod),
        # Kubernetes uses the first toleration that matches.
        "tolerations": [*LOST_NODE, *spec.pod.tolerations],
        "containers": [find],
        "volumes": [*store_volumes(store), *volumes],
    }
    return pod_body(identity, spec, find_pod_name(identity, settings), pod, store=store)


def restore_pod(
    identity: Identity,
    spec: EffectiveSpec,
    member: str,
    restore: Restore,
    settings: RestoreSettings,
    store: StoreSpec,
    agent: OperatorImage,
) -> Json:
    """Return the Pod that restores `member`, the first of the cluster, from a backup."""
    key, mounts, volumes = _private_key(settings.identity_secret_name)
    fetch = ["fetch", restore.path, _SNAPSHOT, "--force", "--timeout=24h", f"--progress-port={PROGRESS_PORT}"]
    if settings.skip_hash_check:
        fetch.append("--skip-hash-check")
    if restore.target is not None or restore.path != restore.requested_path:  # an outdated CRD drops the target
        fetch.append(f"--to-revision={restore.revision}")
    mounts = [_MOUNT, VOLUME_MOUNT, *mounts]
    download = agent_container(FETCH, [*fetch, *key], store, agent, resources=_resources(spec), mounts=mounts)
    volumes = [work_volume(settings.storage_class_name, _work_bytes(restore, spec)), *store_volumes(store), *volumes]
    return _restoring(identity, spec, member, restore, store, agent, [_after_cleanup(download)], volumes)


def _target(target: RestoreTarget | None) -> tuple[str, ...]:
    if target is None:
        return ()
    if target.time is not None:
        return (f"--to-time={target}",)
    return ("--to-latest" if target.revision is None else f"--to-revision={target.revision}",)


def _private_key(secret: str | None) -> tuple[list[str], list[Json], list[Json]]:
    """Return the arguments, mounts and volumes with which the agent decrypts."""
    if secret is None:
        return [], [], []
    mount = {"name": "identity", "mountPath": _IDENTITY, "readOnly": True}
    volume = {"name": "identity", "secret": {"secretName": secret, "defaultMode": 0o440}}
    return [f"--identity={IDENTITY_FILE}"], [mount], [volume]


def replay_pod(
    identity: Identity,
    spec: EffectiveSpec,
    member: str,
    restore: Restore,
    source: SourceVolume,
    settings: RestoreSettings,
    agent: OperatorImage,
    *,
    version: str,
) -> Json:
    """Return the Pod that restores `member` from the volume `source`, on a copy of which etcd `version` runs."""
    resources = _resources(spec)
    expected = (f"--cluster-id={restore.source_cluster_id}", f"--at-least={source.term}/{source.index}")
    mounts: list[Json] = [_MOUNT, VOLUME_MOUNT, SOURCE_MOUNT]
    copy = agent_container(
        COPY, ["copy-volume", SOURCE_DIR, _WORK, *expected], None, agent, resources=resources, mounts=mounts
    )
    replay = {
        **container(REPLAY, image(replace(spec, version=version)), spec.image.pull_policy, resources),
        "restartPolicy": "Always",
        "command": [ETCD],
        "args": list(replay_arguments(f"{_WORK}/data", _WORK)),
        "env": [{"name": name, "value": value} for name, value in REPLAY_ENVIRONMENT.items()],
        "workingDir": _WORK,
        "volumeMounts": [_MOUNT],
    }
    save = agent_container(
        FETCH, ["save-copy", _WORK, _SNAPSHOT, "--timeout=24h"], None, agent, resources=resources, mounts=[_MOUNT]
    )
    volumes = [work_volume(settings.storage_class_name, _work_bytes(restore, spec)), source_volume(source.claim)]
    return _restoring(identity, spec, member, restore, None, agent, [_after_cleanup(copy), replay, save], volumes)


def _work_bytes(restore: Restore, spec: EffectiveSpec) -> int:
    """A volume's database grows while its log is replayed, and is then there a second time as a snapshot."""
    if restore.volume is not None:
        return 3 * restore.volume.size
    result = 0 if restore.target is None else min(restore.target.size, tuning(spec).quota)
    return (restore.size + result) * 11 // 10


def source_volume(claim: str) -> Json:
    """Return the volume for SOURCE_MOUNT. It is read-only, so the kubelet doesn't even change its files' group."""
    return {"name": "source", "persistentVolumeClaim": {"claimName": claim, "readOnly": True}}


def _restoring(
    identity: Identity,
    spec: EffectiveSpec,
    member: str,
    restore: Restore,
    store: StoreSpec | None,
    agent: OperatorImage,
    before: list[Json],
    volumes: list[Json],
) -> Json:
    """Return the Pod that restores the snapshot which the containers `before` have written to `volumes[0]`."""
    size = restore.size if restore.target is None else restore.target.size
    full = size * 10 >= tuning(spec).quota * 9
    place = placement(identity, spec, ())
    pod = {
        **agent_pod(spec.pod, store, (*spec.image.pull_secrets, *agent.pull_secrets)),
        **place,
        "tolerations": [*LOST_NODE, *place["tolerations"]],
        "initContainers": [
            *before,
            _etcdutl(RESTORE, spec, _restore_arguments(identity, spec, member, restore)),
            # A database that has almost reached its quota must shrink before etcd accepts large writes again.
            *([_etcdutl(DEFRAGMENT, spec, ("defrag", f"--data-dir={_RESTORED}"))] if full else []),
        ],
        "containers": [with_work_space(_publish(spec, member, agent), volumes[0], _work_bytes(restore, spec))],
        "volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": member}}, *volumes],
    }
    return pod_body(identity, spec, member, pod, store=store)


def _after_cleanup(container: Json) -> Json:
    """Return the container with a command that first deletes what earlier Pods have left on the volume."""
    script = f'rm -rf "$0"/{RESTORED_PREFIX}* && exec "$@"'
    return {**container, "command": ["/bin/sh", "-c", script, DATA_DIR, *container["command"]]}


def _restore_arguments(identity: Identity, spec: EffectiveSpec, member: str, restore: Restore) -> tuple[str, ...]:
    url = peer_url(identity, member, spec.tls)
    return (
        *restore_arguments(_SNAPSHOT, _RESTORED, name=member, peer_url=url),
        f"--initial-cluster-token={identity.uid}",
        f"--bump-revision={restore.new_revision - restore.revision}",
        "--mark-compacted",
    )


def _etcdutl(name: str, spec: EffectiveSpec, arguments: tuple[str, ...]) -> Json:
    return {
        **container(name, image(spec), spec.image.pull_policy, _resources(spec)),
        "command": [ETCDUTL],
        "args": list(arguments),
        "env": [_POD_UID],
        "volumeMounts": [VOLUME_MOUNT, _MOUNT],
    }


def _publish(spec: EffectiveSpec, member: str, agent: OperatorImage) -> Json:
    arguments = [f"--name={member}", f"--data-dir={DATA_DIR}", f"--restored={_RESTORED}", f"--etcd={ETCD}"]
    return {
        **container(PUBLISH, agent.reference, agent.pull_policy, _resources(spec)),
        "command": ["python3", "-I", "-m", "etcd_operator.startcheck.publish"],
        "args": arguments,
        "env": [_POD_UID],
        "volumeMounts": [VOLUME_MOUNT],
    }


def _resources(spec: EffectiveSpec) -> Json:
    """Return the resources of etcd, so that the member fits on the node to which its volume is then bound."""
    resources = container_resources(spec)
    limits = resources.get("limits", {})
    if "memory" not in limits or whole_number(str(limits["memory"])) >= whole_number(_AGENT_MEMORY):
        return resources
    return {**resources, "limits": {**limits, "memory": _AGENT_MEMORY}}


def pod_body(
    identity: Identity,
    spec: EffectiveSpec,
    name: str,
    pod: Json,
    *,
    label: str = "true",
    store: StoreSpec | None = None,
) -> Json:
    """Return a Pod of a restore with the spec `pod`. `label` is the value of RESTORES."""
    labels, annotations = labels_of(spec.pod) | store_labels(store), annotations_of(spec.pod)
    about = metadata(identity, name, {**labels, **cluster_labels(identity), RESTORES: label})
    # A label may switch off a sidecar that keeps the Pod from working.
    hashed = [pod, labels, annotations] if labels or annotations else pod
    spec_hash = hashlib.sha256(json.dumps(hashed, sort_keys=True).encode()).hexdigest()[:16]
    return {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {**about, "annotations": {**annotations, SPEC_HASH: spec_hash, **PROTECTED}},
        "spec": pod,
    }
