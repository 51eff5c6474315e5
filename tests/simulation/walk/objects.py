"""Accidents in which the EtcdCluster loses its status or its UID, or its objects come back from an export."""

from dataclasses import dataclass, replace

from etcd_operator.etcd.errors import hex_id
from etcd_operator.observe.parse import SELECTED_NODE
from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.ownership import CLUSTER, KEPT_CA
from tests.simulation.controllers import bind_claim
from tests.simulation.etcd import Etcd
from tests.simulation.kubernetes import ApiServer
from tests.simulation.lineage import Lineage, owed
from tests.simulation.restore_pods import restores as is_of_restore
from tests.simulation.scenario import NAME, NAMESPACE
from tests.simulation.walk.actions import action

_LABEL = f"{CLUSTER}={NAME}"
_SUPPORTING = (Kind.SECRET, Kind.SERVICE, Kind.BUDGET)


@dataclass(frozen=True, slots=True)
class Export:
    """The objects and the volumes of one moment."""

    server: ApiServer
    etcd: Etcd


@action(weight=2)
def status_lost(cluster):
    """The whole status is removed, so no rule of the CRD applies."""
    world = cluster.world
    if not world.status:
        return False
    _forget_restore(world)
    body = {key: value for key, value in world.cluster.items() if key != "status"}
    world.server._store((Kind.CLUSTER, NAMESPACE, NAME), body)  # noqa: SLF001
    return True


def _forget_restore(world):
    """Without the record of a restore, either of its two clusters may continue. It is then judged like an export."""
    run = world.record.in_place
    if run is not None and run.phase in {"Starting", "Cancelling"}:
        world.lineage = replace(world.lineage, rewound=True)


@action("background", "background", "foreground", "orphan", "orphan", weight=2)
def delete_cluster(cluster, propagation):
    """Delete the EtcdCluster. In the foreground, the operator sees it once more."""
    world = cluster.world
    if world.cluster is None:
        return False
    cluster.deleted_spec, uid = world.cluster["spec"], world.cluster["metadata"]["uid"]
    if propagation == "orphan":
        _forget_restore(world)
    for key, body in list(world.server.objects.items()) if propagation == "orphan" else ():
        if any(owner["uid"] == uid for owner in body["metadata"].get("ownerReferences", ())):
            world.server.patch(*key, {"metadata": {"ownerReferences": None}})
    if propagation == "foreground":
        world.server.patch(Kind.CLUSTER, NAMESPACE, NAME, {"metadata": {"finalizers": ["foregroundDeletion"]}})
    world.server.delete(Kind.CLUSTER, NAMESPACE, NAME)
    if propagation == "foreground":
        world.tick()
        world.server.patch(Kind.CLUSTER, NAMESPACE, NAME, {"metadata": {"finalizers": None}})
    return True


@action()
def create_cluster(cluster):
    """Apply the manifest of the deleted EtcdCluster again. With orphaned objects, their history continues."""
    world = cluster.world
    if world.cluster is not None:
        return False
    if has_orphans(world) or world.lineage.rewound:
        world.server.create(Kind.CLUSTER, NAMESPACE, {"metadata": {"name": NAME}, "spec": cluster.deleted_spec})
    else:
        world.create_cluster(cluster.deleted_spec)
    return True


def has_orphans(world):
    """Return whether the cluster has Secrets without an owner."""
    return any("ownerReferences" not in each["metadata"] for each in world.server.list(Kind.SECRET, labels=_LABEL))


def orphaned_pod(cluster):
    """Return an earlier EtcdCluster's Pod that a blocker asks the user to delete; None if there is none."""
    created = cluster.world.cluster["metadata"]["creationTimestamp"]
    orphans = (each["metadata"] for each in cluster.world.server.list(Kind.POD) if is_of_restore(each))
    names = (each["name"] for each in orphans if each["creationTimestamp"] <= created)
    return next((name for name in names if f'pods "{name}" already exists' in str(cluster.blockers)), None)


def delete_everything(cluster, *, claims):
    """Delete the EtcdCluster and its objects, and wait until they are gone."""
    world = cluster.world
    delete_cluster(cluster, "background")
    for kind in (Kind.POD, *_SUPPORTING, *[Kind.CLAIM] * claims, Kind.RESTORE):
        for body in world.server.list(kind, labels="" if kind in {Kind.POD, Kind.RESTORE} else _LABEL):
            if KEPT_CA not in body["metadata"].get("labels", {}):
                world.server.delete(kind, NAMESPACE, body["metadata"]["name"], grace_seconds=0)
    for _ in range(3):
        world.tick_without_operator()


@action()
def export(cluster):
    """A tool such as Velero saves the objects and the volumes of a cluster that has had clients."""
    if not cluster.world.record.accepts_clients or cluster.world.lineage.rewound:
        return False
    then = cluster.world.copy()
    cluster.exported = Export(then.server, then.etcd)
    return True


@action("objects", "objects and pods", "volumes", "volumes and pods", "old volumes", weight=2)
def bring_back(cluster, what):
    """The cluster is deleted, and the export is restored without statuses, UIDs and owners.

    With "objects", only missing claims get the exported data. With "old volumes", all exported claims do. With
    "volumes", later claims are lost as well. The usual invariants apply again once a user has chosen the data.
    """
    world, saved = cluster.world, cluster.exported
    is_clear = not (world.nodes.silent or world.server.limits or world.lineage.rewound or cluster.witness.put_back)
    if saved is None or not is_clear or not world.lineage.cluster_id:
        return False
    world.lineage = replace(world.lineage, rewound=True)
    for claim in saved.server.list(Kind.CLAIM) if what == "old volumes" else ():
        if world.server.find(Kind.CLAIM, NAMESPACE, claim["metadata"]["name"]):
            world.server.delete(Kind.CLAIM, NAMESPACE, claim["metadata"]["name"])
    delete_everything(cluster, claims=what.startswith("volumes"))
    for kind in (Kind.CLAIM, *_SUPPORTING, *[Kind.POD] * ("pods" in what), Kind.CLUSTER):
        for body in saved.server.list(kind, labels="" if kind is Kind.CLUSTER else _LABEL):
            about = body["metadata"]
            if world.server.find(kind, NAMESPACE, about["name"]) is None and "deletionTimestamp" not in about:
                _import(world, saved, kind, body)
    return True


def _import(world, saved, kind, body):
    about = body["metadata"]
    copy = {key: value for key, value in body.items() if key != "status"}
    copy["metadata"] = {key: about[key] for key in ("name", "labels", "annotations") if key in about}
    if kind is Kind.POD:
        copy["spec"] = {key: value for key, value in body["spec"].items() if key != "nodeName"}
    created = world.server.create(kind, NAMESPACE, copy)
    if kind is Kind.CLAIM and SELECTED_NODE in about["annotations"]:
        nodes = (each["metadata"]["name"] for each in world.server.list(Kind.NODE))
        node = next(name for name in nodes if name.startswith(about["annotations"][SELECTED_NODE]))
        bind_claim(world.server, world.etcd, created, node=node)
        for part in ("volumes", "stored", "damaged", "databases"):
            if (found := getattr(saved.etcd, part).get(about["uid"])) is not None:
                setattr(world.etcd, part, {**getattr(world.etcd, part), created["metadata"]["uid"]: found})


def continue_with(world, kept):
    """Begin the history again with the cluster that has come out of an export, and has the writes in `kept`."""
    before, cluster_id = world.lineage, world.status["clusterID"]
    others = dict.fromkeys((hex_id(data.cluster_id) for data in world.etcd.stored.values()), frozenset())
    earlier = {
        key: writes
        for key, writes in (others | before.earlier | {before.cluster_id: owed(world)}).items()
        if key != cluster_id
    }
    restored = (each.restore_uid for each in world.record.former_clusters)
    completed = tuple(dict.fromkeys((*before.completed, *filter(None, restored))))
    discarded = frozenset(world.history.acknowledged)
    world.lineage = Lineage(cluster_id, kept, discarded, earlier, before.asked, completed=completed)
    world.history = type(world.history)(acknowledged=world.history.acknowledged)
