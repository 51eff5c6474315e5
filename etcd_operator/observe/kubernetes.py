"""Reads everything of one cluster from Kubernetes, with lists of the newest state, all kinds in parallel."""

from __future__ import annotations

import asyncio
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta
from typing import TYPE_CHECKING

from etcd_operator.etcd.quorum import single_point_of_failure
from etcd_operator.format1.read import may_have_data
from etcd_operator.kube.errors import NotFound, Refused
from etcd_operator.observation import Cause, Problem, Unknown, UnownedObject, places_of
from etcd_operator.observe import parse
from etcd_operator.observe.backups import Backups
from etcd_operator.observe.in_place import read_restores, read_source_backup, running_source
from etcd_operator.observe.restore import parse_restore_pod, read_store
from etcd_operator.observe.running_backups import read_running_backups
from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.ownership import CLUSTER, CLUSTER_ID, CLUSTER_UID, KEPT_CA, MARKED, USER, is_replaced
from etcd_operator.resources.quantity import whole_number
from etcd_operator.resources.restore_pod import RESTORES
from etcd_operator.resources.users import secret_of
from etcd_operator.resources.volume_pod import OF_VOLUME

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from etcd_operator.api.backup import StoreSpec
    from etcd_operator.kube.port import Json, Kube
    from etcd_operator.observation import (
        Backup,
        Budget,
        Claim,
        Cluster,
        Node,
        Pod,
        RestorePod,
        RestoreRequest,
        Secret,
        Service,
    )
    from etcd_operator.observe.nodes import Nodes

READ_EVENTS_AFTER = timedelta(seconds=10)
"""How long a Pod or claim may be pending before its events are read for the reason."""

GROWTH_TROUBLE = frozenset({"VolumeResizeFailed", "FileSystemResizeFailed", "ExternalExpanding"})
"""Events that explain why a volume doesn't expand. Older ones about the claim no longer matter."""

_LISTED = (Kind.POD, Kind.CLAIM, Kind.SECRET, Kind.SERVICE, Kind.BUDGET)


@dataclass(frozen=True, slots=True)
class Objects:
    """The objects of one cluster by name. `unowned` have its name but another UID."""

    cluster: Cluster
    pods: Mapping[str, Pod]
    claims: Mapping[str, Claim]
    secrets: Mapping[str, Secret]
    services: Mapping[str, Service]
    budgets: Mapping[str, Budget]
    unowned: tuple[UnownedObject, ...]
    nodes: Mapping[str, Node] | Unknown
    classes: Mapping[str, bool] | Unknown = field(default_factory=dict)
    other_nodes: tuple[Node, ...] = ()
    backups: tuple[Backup, ...] | Unknown = ()
    restore_pods: Mapping[str, RestorePod] = field(default_factory=dict)
    store: StoreSpec | Unknown | None = None
    restores: tuple[RestoreRequest, ...] | Unknown = ()
    kept_claims: Mapping[str, Claim] = field(default_factory=dict)
    volume_pods: Mapping[str, RestorePod] = field(default_factory=dict)
    kept_cas: Mapping[str, Secret] = field(default_factory=dict)
    source_backup: Backup | Unknown | None = None
    running_backups: tuple[Backup, ...] | Unknown = ()
    backup_store: StoreSpec | Unknown | None = None


async def read(
    kube: Kube,
    nodes: Nodes,
    namespace: str,
    name: str,
    *,
    now: datetime,
    unsaved_nodes: Mapping[str, str] | None = None,
    backups: Backups | None = None,
) -> Objects:
    """Read the EtcdCluster `name`, all objects with its label, and their `nodes`.

    `unsaved_nodes` replace the members' last nodes in the status. Raises NotFound if the EtcdCluster is gone, and
    another KubeError if anything couldn't be read.
    """
    raw, lists, restores = await asyncio.gather(
        kube.get(Kind.CLUSTER, namespace, name),
        asyncio.gather(*(kube.list(kind, namespace, labels=f"{CLUSTER}={name}") for kind in _LISTED)),
        read_restores(kube, namespace, name),
    )
    uid, cluster = raw["metadata"]["uid"], parse.cluster(raw)
    if unsaved_nodes:
        cluster = replace(cluster, last_nodes={**cluster.last_nodes, **unsaved_nodes})
    by_kind = dict(zip(_LISTED, lists, strict=True))
    kept_cas = [parse.secret(body) for body in by_kind[Kind.SECRET] if _label(body, KEPT_CA)]
    by_kind[Kind.SECRET] = [body for body in by_kind[Kind.SECRET] if not _label(body, KEPT_CA)]
    unlabelled = await _unlabelled(kube, cluster, by_kind[Kind.CLAIM])
    by_kind[Kind.CLAIM] = [*by_kind[Kind.CLAIM], *(body for body in unlabelled if _uid_label(body) not in {"", uid})]
    ours = {kind: [body for body in bodies if _is_ours(kind, body, uid)] for kind, bodies in by_kind.items()}
    ours[Kind.CLAIM] += [body for body in unlabelled if _uid_label(body) in {"", uid}]
    pods = [parse.pod(body) for body in ours[Kind.POD] if not _label(body, RESTORES)]
    restore_pods = [parse_restore_pod(body) for body in ours[Kind.POD] if _label(body, RESTORES)]
    kept = [parse.claim(body) for body in by_kind[Kind.CLAIM] if _is_kept(body, uid)]
    source = running_source(cluster, restores)
    claims = [parse.claim(body) for body in ours[Kind.CLAIM]]
    with_pod = {pod.member for pod in pods}
    former = (node for member, node in cluster.last_nodes.items() if member not in with_pod)
    places = (
        *(pod.node for pod in pods),
        *(pod.node for pod in restore_pods),
        *(claim.node for claim in claims),
        *(claim.node for claim in kept if source is not None or _is_unmarked(claim)),
        *former,
    )
    waiting = [body["metadata"]["uid"] for kind in (Kind.POD, Kind.CLAIM) for body in ours[kind] if _waits(body, now)]
    backups = Backups() if backups is None else backups
    causes, known, classes, saved, store, source_backup = await asyncio.gather(
        _events(kube, namespace, waiting, {claim.meta.uid for claim in claims if claim.expanding}),
        nodes.read(kube, set(filter(None, places)), now=now),
        _classes(kube, cluster, claims),
        backups.read(kube, cluster, now=now),
        read_store(kube, cluster, source),
        read_source_backup(kube, cluster, source, (*claims, *kept)),
    )
    restore_pods = [replace(pod, problem=pod.problem or causes.get(pod.meta.uid)) for pod in restore_pods]
    crowded = _is_crowded(cluster, pods, known)
    return Objects(
        cluster=cluster,
        pods={pod.meta.name: replace(pod, problem=pod.problem or causes.get(pod.meta.uid)) for pod in pods},
        claims={claim.meta.name: replace(claim, problem=causes.get(claim.meta.uid)) for claim in claims},
        secrets={secret.meta.name: secret for secret in map(parse.secret, ours[Kind.SECRET])},
        services={service.meta.name: service for service in map(parse.service, ours[Kind.SERVICE])},
        budgets={budget.meta.name: budget for budget in map(parse.budget, ours[Kind.BUDGET])},
        unowned=tuple(
            sorted(
                UnownedObject(kind.value.kind, body["metadata"]["name"], _uid_label(body), _data_since(kind, body))
                for kind, bodies in by_kind.items()
                for body in bodies
                if not _is_ours(kind, body, uid)
            )
        ),
        nodes=known,
        classes=classes,
        other_nodes=await nodes.read_any(kube, now=now) if crowded else (),
        backups=saved,
        restore_pods={pod.meta.name: pod for pod in restore_pods if pod.meta.labels[RESTORES] != OF_VOLUME},
        store=store,
        restores=restores,
        kept_claims={claim.meta.name: claim for claim in kept},
        volume_pods={pod.meta.name: pod for pod in restore_pods if pod.meta.labels[RESTORES] == OF_VOLUME},
        kept_cas={secret.meta.name: secret for secret in kept_cas},
        source_backup=source_backup,
        running_backups=await read_running_backups(kube, cluster, source),
        backup_store=await backups.read_store(kube, cluster, now=now),
    )


def _label(body: Json, name: str) -> str:
    return str(body["metadata"].get("labels", {}).get(name, ""))


def _is_kept(claim: Json, uid: str) -> bool:
    """Return whether the claim has data of an earlier or a replaced cluster."""
    return not _is_ours(Kind.CLAIM, claim, uid) and _data_since(Kind.CLAIM, claim) is not None


def _is_unmarked(claim: Claim) -> bool:
    return is_replaced(claim.meta.labels.get(CLUSTER_UID, "")) and MARKED not in claim.meta.annotations


def _data_since(kind: Kind, body: Json) -> datetime | None:
    """Return when a claim was created that keeps the data of a cluster. With an owner, Kubernetes deletes it."""
    about = body["metadata"]
    has_data = CLUSTER_ID in about.get("labels", {}) or may_have_data(body)
    keeps = kind is Kind.CLAIM and has_data and not about.get("ownerReferences")
    return datetime.fromisoformat(about["creationTimestamp"]) if keeps and "deletionTimestamp" not in about else None


def _is_crowded(cluster: Cluster, pods: Iterable[Pod], nodes: Mapping[str, Node] | Unknown) -> bool:
    """Return whether the loss of one node or zone would cost the quorum, if the operator spreads the members."""
    if isinstance(nodes, Unknown) or not cluster.spec.pod.is_spread_by_operator:
        return False
    places = places_of(cluster.record.voters, {pod.member: pod for pod in pods}, nodes)
    return any(single_point_of_failure(place) is not None for place in places)


async def _unlabelled(kube: Kube, cluster: Cluster, labelled: list[Json]) -> list[Json]:
    """Return claims of members whose label was removed, so that the list doesn't have them.

    That a claim is missing in a list doesn't prove that the data is gone. Names of members are never reused, so a claim
    with such a name belongs to the member, unless its label names another cluster.
    """
    known = {body["metadata"]["name"] for body in labelled}
    missing = [name for name in cluster.record.voters if name not in known] if cluster.record.bootstrapped else []
    found = await asyncio.gather(*(_or_none(kube, cluster, name) for name in missing))
    return [body for body in found if body is not None]


async def _or_none(kube: Kube, cluster: Cluster, name: str) -> Json | None:
    try:
        return await kube.get(Kind.CLAIM, cluster.namespace, name)
    except NotFound:
        return None


async def _classes(kube: Kube, cluster: Cluster, claims: Iterable[Claim]) -> dict[str, bool] | Unknown:
    """Return whether the StorageClasses of volumes that are too small allow expansion.

    `Unknown` if the operator may not read them. Raises KubeError if one couldn't be read.
    """
    size = whole_number(cluster.spec.storage.size)
    small = (claim for claim in claims if claim.member in cluster.record.voters and claim.volume_bytes < size)
    names = sorted({claim.class_name for claim in small if claim.class_name})
    try:
        return dict(zip(names, await asyncio.gather(*(_expands(kube, name) for name in names)), strict=True))
    except Refused as error:
        return Unknown(error.message)


async def _expands(kube: Kube, name: str) -> bool:
    try:
        return bool((await kube.get(Kind.STORAGE_CLASS, None, name)).get("allowVolumeExpansion"))
    except NotFound:
        return False


def _uid_label(body: Json) -> str:
    return _label(body, CLUSTER_UID)


def _is_ours(kind: Kind, body: Json, uid: str) -> bool:
    """Return whether the object belongs to the cluster `uid`: by label and, except for claims, by owner.

    The Secret of an EtcdUser belongs to whichever cluster has the name in its label.
    """
    if kind is Kind.SECRET and (user := _label(body, USER)):
        return bool(body["metadata"]["name"] == secret_of(user))
    return _uid_label(body) == uid and (kind is Kind.CLAIM or parse.meta(body).owner == uid)


async def _events(kube: Kube, namespace: str, waiting: list[str], growing: set[str]) -> dict[str, Problem]:
    """Return the newest warning about each of these objects, by UID.

    Scheduling warnings don't count: while they last, the Pod's conditions have them.
    """
    waiting = [*waiting, *sorted(growing)]
    answers = await asyncio.gather(
        *(kube.list(Kind.CORE_EVENT, namespace, fields=f"involvedObject.uid={uid},type=Warning") for uid in waiting)
    )
    found: dict[str, Problem] = {}
    for uid, events in zip(waiting, answers, strict=True):
        if explaining := [event for event in events if _explains(event, growth=uid in growing)]:
            newest = max(explaining, key=lambda event: event.get("lastTimestamp") or event.get("eventTime") or "")
            found[uid] = Problem(Cause.STORAGE, f"{newest.get('reason', '')}: {newest.get('message', '')}")
    return found


def _explains(event: Json, *, growth: bool) -> bool:
    reason = event.get("reason")
    return reason in GROWTH_TROUBLE if growth else reason != "FailedScheduling"


def _waits(body: Json, now: datetime) -> bool:
    """Return whether a scheduled Pod doesn't start, or a claim isn't bound, for longer than `READ_EVENTS_AFTER`.

    A Pod whose start check runs is pending, too, but has its volumes.
    """
    age, status = now - datetime.fromisoformat(body["metadata"]["creationTimestamp"]), body.get("status", {})
    return status.get("phase") == "Pending" and age > READ_EVENTS_AFTER and not parse.has_begun(status)
