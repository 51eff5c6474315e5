"""Which cluster is in charge under the EtcdCluster's name, which ones were before, and what each of them must have."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING

from etcd_operator.api.restore import InPlacePhase, RestoreSpec
from etcd_operator.etcd.errors import hex_id
from etcd_operator.observe.parse import SELECTED_NODE
from etcd_operator.resources.kinds import Kind
from tests.simulation.databases import Database
from tests.simulation.nodes import Power
from tests.simulation.restore_pods import LATEST_PATH, readable

if TYPE_CHECKING:
    from collections.abc import Mapping

    from tests.simulation.raft import DataDirectory
    from tests.simulation.world import World

Writes = frozenset[tuple[bytes, bytes]]


@dataclass(frozen=True, slots=True)
class Lineage:
    """What restores in place have done, and must stay true.

    `cluster_id` is the last one in `status.clusterID`. That cluster must have the writes that it has `inherited`, but
    not those that were `discarded`. `earlier` has what each cluster before it had to have, by ID.

    `asked` are all EtcdRestores that ever existed, `running` is the last one that began, and `completed` have replaced
    a cluster, all by UID. `attempts` are members that a restore has named, unless they were members when it completed.
    `misled` is whether a user has listed a node as stopped that wasn't. `rewound` is whether Kubernetes was put back to
    an earlier moment, and `newest_write` is the last one before that. The volumes of the members in `put_back`
    were replaced by earlier copies, which lack the writes in `undone`. The EtcdRestores in `asked_with_quorum` were
    applied while the cluster had a leader.
    """

    cluster_id: str = ""
    inherited: Writes = frozenset()
    discarded: Writes = frozenset()
    earlier: Mapping[str, Writes] = field(default_factory=dict)
    asked: Mapping[str, RestoreSpec] = field(default_factory=dict)
    running: str = ""
    completed: tuple[str, ...] = ()
    attempts: tuple[str, ...] = ()
    misled: bool = False
    rewound: bool = False
    newest_write: tuple[bytes, bytes] | None = None
    put_back: frozenset[str] = frozenset()
    undone: Writes = frozenset()
    asked_with_quorum: frozenset[str] = frozenset()


def writes_in(data: DataDirectory) -> Writes:
    """Return the writes in a log."""
    return frozenset((put.key, put.value) for put in data.log.puts)


def owed(world: World) -> Writes:
    """Return the writes that the cluster in charge must have."""
    history, lineage = world.history, world.lineage
    return (
        frozenset((*history.restored, *history.acknowledged)) - lineage.discarded - lineage.undone
    ) | lineage.inherited


def recreated(world: World) -> Lineage:
    """Return the lineage of a new EtcdCluster, for which the cluster in charge is an earlier one."""
    before = world.lineage
    return Lineage(earlier={**before.earlier, before.cluster_id: owed(world)} if before.cluster_id else before.earlier)


def followed(world: World) -> Lineage:
    """Return the lineage up to now."""
    lineage, status = world.lineage, world.status
    present = {body["metadata"]["uid"]: RestoreSpec.parse(body["spec"]) for body in world.server.list(Kind.RESTORE)}
    stopped = {node for spec in present.values() for node in spec.stopped_nodes}
    misled = lineage.misled or any(world.nodes.power[node] is Power.CUT for node in stopped)
    if (applied := present.keys() - lineage.asked.keys()) and world.etcd.leaders:
        lineage = replace(lineage, asked_with_quorum=lineage.asked_with_quorum | applied)
    lineage = replace(lineage, asked={**lineage.asked, **present}, misled=misled)
    if "inPlace" in status and (run := world.record.in_place) is not None:
        new = world.record if run.phase is InPlacePhase.STARTING else run.other
        return replace(lineage, running=run.uid, attempts=tuple(dict.fromkeys((*lineage.attempts, *new.all_members))))
    recorded = status.get("clusterID", lineage.cluster_id)
    if lineage.rewound or recorded == lineage.cluster_id:
        return lineage
    return replace(_completed(world, lineage) if lineage.running else lineage, cluster_id=recorded)


def _completed(world: World, lineage: Lineage) -> Lineage:
    earlier = {**lineage.earlier, lineage.cluster_id: owed(world)} if lineage.cluster_id else lineage.earlier
    spec = lineage.asked[lineage.running]
    if (target := spec.source.target) is not None:
        inherited = frozenset(world.nodes.store.moment.until(revision=target.revision, time=target.time))
    elif spec.source.volumes is None:
        inherited = frozenset(world.nodes.store.named(spec.source.store_name).latest or ())
    else:
        inherited = earlier[hex_id(spec.source.volumes.cluster_id)] & (_surviving(world, spec) | _stored(world, spec))
    return replace(
        lineage,
        inherited=inherited,
        discarded=frozenset((*world.history.restored, *world.history.acknowledged)),
        earlier=earlier,
        completed=(*lineage.completed, lineage.running),
        attempts=tuple(name for name in lineage.attempts if name not in world.record.all_members),
    )


def _stored(world: World, spec: RestoreSpec) -> Writes:
    """Return the writes in the stores that the restore has to compare with the volumes."""
    sources = (each for each in (spec.or_newer, spec.or_secondary) if each and each.store_name not in spec.skip_stores)
    return frozenset().union(*(_in_store(world, spec, each) for each in sources if not spec.skip_store))


def _in_store(world, spec, source) -> Writes:
    store = world.nodes.store.named(source.store_name)
    if store.moment is not None and source.path != LATEST_PATH:
        is_own = store.moment.cluster_id == hex_id(spec.cluster_id)
        return frozenset(store.moment.until(revision=source.target and source.target.revision) if is_own else ())
    is_found = source.path in {store.latest_path, store.latest_in} and source.target is None
    return frozenset(store.latest if is_found and store.latest_of == hex_id(spec.cluster_id) else ())


def _surviving(world: World, spec: RestoreSpec) -> Writes:
    """Return the writes in all logs of the source's cluster that can be read, unless the user has given them up.

    What only a damaged database has isn't owed.
    """
    source, found = spec.source.volumes, frozenset()
    for claim in world.server.list(Kind.CLAIM):
        about = claim["metadata"]
        data = readable(world.etcd, about["uid"])
        wanted = source.claim_name in (None, about["name"])
        given_up = about["annotations"].get(SELECTED_NODE) in spec.stopped_nodes or about["name"] in spec.skip_volumes
        given_up = given_up or (not source.claim_name and world.etcd.databases.get(about["uid"], Database()).flaw)
        if data is not None and data.cluster_id == source.cluster_id and wanted and not given_up:
            found |= writes_in(data)
    return found
