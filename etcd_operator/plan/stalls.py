"""Reports a wait that lasts far longer than usual, with what the operator has tried. It changes no step."""

from __future__ import annotations

from dataclasses import replace
from datetime import timedelta
from typing import TYPE_CHECKING

from etcd_operator.api.conditions import Action, BlockReason
from etcd_operator.observation import Unauthorized, Unknown
from etcd_operator.plan.model import Awaited, Blocker, is_optional
from etcd_operator.resources import admitted
from etcd_operator.resources.names import CLIENT_PORT, METRICS_PORT, PEER_PORT
from etcd_operator.resources.provision_pod import provision_pod_name
from etcd_operator.resources.proxy import proxies_peers

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from etcd_operator.observation import Claim, Cluster, Observation, Pod, RestorePod, Secret, Service
    from etcd_operator.plan.model import Plan
    from etcd_operator.plan.state import ClusterState

STALLED_AFTER = timedelta(minutes=2)
"""For a cluster without data. Its waits usually take seconds."""

WITH_CAUSE_AFTER = timedelta(minutes=1)
"""The same if a cause is known that has nothing to do with the size of the data."""

SLOWEST_COPY = 5 * 2**20
"""Bytes per second. A restore, a learner and a starting member get the time that their data takes at this rate."""

BACKUP_TIMEOUT = timedelta(hours=1)
"""The default of `backup.timeout`. A restore may wait for the backup of a cluster whose spec is gone."""

_NO_WAIT = frozenset({Action.STABLE, Action.PAUSED, Action.HIBERNATED, Action.SEALED, Action.WAIT_FOR_NODE})
"""The user wants these, or their message says when they end."""

_KUBERNETES_FINALIZERS = frozenset({"kubernetes.io/pvc-protection", "foregroundDeletion", "orphan"})


def with_stall(state: ClusterState, plan: Plan) -> Plan:
    """Return `plan`, blocked if it has waited too long. Alongside another blocker, only if there is more to say."""
    observed = state.observed
    if not all(map(is_optional, plan.steps)) or plan.record != observed.cluster.record or plan.action in _NO_WAIT:
        return plan
    if plan.awaits in {Awaited.USER, Awaited.OTHER_CLUSTERS}:
        return plan
    since = observed.cluster.reported.unchanged_since(plan.action, plan.message, observed.at)
    causes = [*_finalizers(observed), *_unreachable(observed), *_proxied(observed)]
    if not causes and any(pod.attach_message for pod in observed.pods.values()):
        return plan  # if that lasts, it becomes VolumeUnavailable
    if (plan.blocked and not causes) or observed.at - since < (WITH_CAUSE_AFTER if causes else _usual(observed, plan)):
        return plan
    waits = [] if plan.action is Action.BLOCKED else [plan.message]
    message = "; ".join((*waits, *(causes or _members(observed))))
    stall = Blocker("continue", BlockReason.STALLED, f"no progress since {since:%Y-%m-%d %H:%M:%S} UTC: {message}")
    return replace(plan, blocked=(*plan.blocked, stall))


def _usual(observed: Observation, plan: Plan) -> timedelta:
    spec = observed.cluster.spec
    if plan.action in {Action.WAIT_FOR_BACKUP, Action.WAIT_FOR_MAINTENANCE} and spec.backup is not None:
        return STALLED_AFTER + spec.backup.timeout
    if plan.awaits is Awaited.BACKUP:
        return STALLED_AFTER + max(BACKUP_TIMEOUT, spec.backup.timeout if spec.backup else BACKUP_TIMEOUT)
    return STALLED_AFTER + timedelta(seconds=max(spec.sizing.database, plan.record.restored_bytes) / SLOWEST_COPY)


def _finalizers(observed: Observation) -> Iterator[str]:
    """Yield the objects whose deletion waits for another controller."""
    kinds: dict[str, Iterable[Cluster | Pod | RestorePod | Claim | Service | Secret]] = {
        "EtcdCluster": (observed.cluster,),
        "Pod": (*observed.pods.values(), *observed.restore_pods.values(), *observed.volume_pods.values()),
        "PersistentVolumeClaim": observed.claims.values(),
        "Service": observed.services.values(),
        "Secret": observed.secrets.values(),
    }
    for kind, meta in ((kind, each.meta) for kind, objects in kinds.items() for each in objects):
        if meta.deleting and (foreign := sorted(set(meta.finalizers) - _KUBERNETES_FINALIZERS)):
            yield (
                f"the deletion of {kind} {meta.name} is waiting for the finalizer {', '.join(foreign)}. Fix the "
                "finalizer's controller, or remove the finalizer from metadata.finalizers"
            )


def _unreachable(observed: Observation) -> Iterator[str]:
    """Yield the members that are ready for their kubelet, but don't respond to the operator."""
    nodes = {} if isinstance(observed.nodes, Unknown) else observed.nodes
    tried = [
        f"{name} at {pod.ip} ({view.status.reason})"
        for name, view in sorted(observed.etcd.views.items())
        if isinstance(view.status, Unknown) and not isinstance(view.status, Unauthorized)
        if (pod := observed.pods.get(name)) is not None and pod.etcd_ready and not pod.meta.deleting
        if (node := nodes.get(pod.node or "")) is None or node.ready
    ]
    if tried:
        yield (
            f"Kubernetes reports etcd as ready, but the operator can't reach {', '.join(tried)}. Make sure that "
            f"NetworkPolicies and service meshes let the operator's Pods connect to the ports {CLIENT_PORT} and "
            f"{METRICS_PORT}"
        )


def _proxied(observed: Observation) -> Iterator[str]:
    """Yield the unready members whose proxy variables were overwritten."""
    unready = (pod for _, pod in sorted(observed.pods.items()) if pod.running and not pod.etcd_ready)
    if names := [pod.member for pod in unready if proxies_peers(admitted.environment(pod.admitted))]:
        yield (
            f"admission has set HTTPS_PROXY or HTTP_PROXY for {', '.join(names)}, so etcd connects to its peers "
            "through a proxy. Add .svc to the injected NO_PROXY, and then delete these Pods"
        )


def _members(observed: Observation) -> Iterator[str]:
    """Yield what the unready Pods and the restore Pods are doing."""
    pods = [pod for _, pod in sorted(observed.pods.items()) if pod.meta.deleting or not pod.etcd_ready]
    yield from (f"{pod.member}: {_activity(observed, pod)}" for pod in pods)
    if any(pod.running or pod.start_check_running for pod in pods):
        yield f"check that NetworkPolicies let members use DNS and reach each other at port {PEER_PORT}"
    for name, helper in sorted({**observed.restore_pods, **observed.volume_pods}.items()):
        if helper.ended is None and name not in map(provision_pod_name, observed.claims):
            yield f"Pod {name} hasn't finished. To see what it is doing, run kubectl logs --all-containers {name}"


def _activity(observed: Observation, pod: Pod) -> str:
    if pod.meta.deleting:
        return f"its Pod was deleted, but node {pod.node} hasn't confirmed that the Pod stopped"
    if pod.start_check_running:
        return "its start check is waiting for the other members"
    if not pod.running:
        return "etcd has not started (see the events in kubectl describe pod)"
    view = observed.etcd.views.get(pod.member)
    answer = None if view is None else view.agreed
    return f"etcd is running, but reads fail ({answer.reason})" if isinstance(answer, Unknown) else "etcd isn't ready"
