"""Decides whether two moments of a simulation are the same. Names, identifiers, times and messages don't count.

Two runs that reach the same moment have the same future, so only one of them has to be followed.
"""

from __future__ import annotations

import hashlib
import json
import re
from datetime import datetime
from typing import TYPE_CHECKING

from etcd_operator.api.certificates import RETIRE_CA
from etcd_operator.etcd.errors import hex_id
from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.names import BOOTSTRAP_DISABLED, SUFFIX_ALPHABET
from etcd_operator.resources.ownership import TRAFFIC_STOPPED_AT
from etcd_operator.resources.restore_pod import RESTORES
from etcd_operator.resources.secret import INITIAL_CLUSTER
from etcd_operator.startcheck.check import members_of
from tests.simulation.auth_invariants import users_in
from tests.simulation.kubernetes import secret_data
from tests.simulation.lineage import owed
from tests.simulation.reconfiguration import HEALTH_INTERVAL
from tests.simulation.scenario import NAMESPACE

if TYPE_CHECKING:
    from collections.abc import Iterator

    from etcd_operator.kube.port import Json
    from tests.simulation.raft import DataDirectory
    from tests.simulation.world import World

_IGNORED = (
    "reason",
    "message",
    "since",
    "unchangedSince",
    "at",
    "lastTransitionTime",
    "observedGeneration",
    "id",
    "finishedAt",
    "newRevision",
    "lastRevision",
    "completedAt",
    "startedAt",
    "triedAt",
    "agreedAt",
    "repairedAt",
    "acceptedAt",
    "expiresAt",
    "confirmBy",
)
_BLOB = re.compile(r"blob:[0-9a-f]{16}")
_USERNAME = re.compile(rf"-[{SUFFIX_ALPHABET}]{{8}}\b")
_CACHE: dict[str, tuple[str, ...]] = {}


def fingerprint(world: World) -> str:
    """Return a digest that is equal for equal moments."""
    text = "\n".join((*_objects(world), *_machines(world), *_clocks(world), *_history(world), *users_in(world)))
    text = _USERNAME.sub("-SUFFIX", text)
    lines = sorted(_renamed(text, world).split("\n"))
    blobs: dict[str, str] = {}
    numbered = _BLOB.sub(lambda found: blobs.setdefault(found[0], f"blob {len(blobs)}"), "\n".join(lines))
    return hashlib.sha256(numbered.encode()).hexdigest()


def forget() -> None:
    """Clear the cache. No object of one exploration occurs in another one."""
    _CACHE.clear()


def _renamed(text: str, world: World) -> str:
    """Replace member names by their position: recorded members, then those pending cleanup, then all others.

    A cluster ID is replaced by the position of the first member with its data.
    """
    record = world.record
    former = (removed.member for removed in record.pending_cleanup)
    order = dict.fromkeys((*record.all_members, *former, *world.history.named, *world.lineage.attempts))
    if not order:
        return text
    places = {name: f"member {place}" for place, name in enumerate(order)}
    ids = {data.name: hex_id(data.cluster_id) for data in world.etcd.stored.values()}
    places |= {ids[name]: f"cluster of {places[name]}" for name in reversed(order) if name in ids}
    return re.sub("|".join(map(re.escape, places)), lambda found: places[found[0]], text)


def _objects(world: World) -> Iterator[str]:
    for (kind, _, name), body in world.server.objects.items():
        version = body["metadata"]["resourceVersion"]
        if version not in _CACHE:
            _CACHE[version] = tuple(_lines(world, kind, name, body))
        yield from _CACHE[version]


def _lines(world: World, kind: Kind, name: str, body: Json) -> Iterator[str]:
    metadata, prefix = body["metadata"], f"{kind.value.kind} {name}"
    yield from (f"{prefix}: owned by {owner['uid']}" for owner in metadata.get("ownerReferences", ()))
    if RESTORES in metadata.get("labels", {}):  # its arguments have a revision that depends on the time
        found = json.dumps(_without_ignored(body.get("status")), sort_keys=True)
        yield f"{prefix}: {'deletionTimestamp' in metadata} {found}"
        return
    annotations = {key: value for key, value in metadata.get("annotations", {}).items() if key != TRAFFIC_STOPPED_AT}
    if RETIRE_CA in annotations:  # its value is random
        annotations[RETIRE_CA] = "confirmed"
    deleting = "deletionTimestamp" in metadata
    yield f"{prefix}: {json.dumps([metadata.get('labels'), annotations, deleting], sort_keys=True)}"
    match kind:
        case Kind.SECRET:
            yield from _secret_lines(world, name, prefix)
        case Kind.CLUSTER:
            yield f"{prefix}: {metadata['generation']} {json.dumps(body['spec'], sort_keys=True)}"
            yield from _status_lines(body.get("status", {}))
        case Kind.POD:
            status = {**body.get("status", {}), "podIP": "podIP" in body.get("status", {})}
            yield f"{prefix}: {json.dumps([body['spec'], _without_ignored(status)], sort_keys=True)}"
        case Kind.CORE_EVENT:
            pass
        case _:
            yield f"{prefix}: {json.dumps(_without_ignored([body.get('spec'), body.get('status')]), sort_keys=True)}"


def _secret_lines(world: World, name: str, prefix: str) -> Iterator[str]:
    for key, value in secret_data(world.server, NAMESPACE, name).items():
        if key == INITIAL_CLUSTER:
            yield from (
                f"{prefix}: lets {member} bootstrap" for member in members_of(value.decode() or BOOTSTRAP_DISABLED)
            )
        else:
            yield f"{prefix}: {key} blob:{hashlib.sha256(value).hexdigest()[:16]}"


def _status_lines(status: Json) -> Iterator[str]:
    for key, value in status.items():
        match key:
            case "clusterID":
                yield "status: bootstrapped"
            case "maintenance":
                finished = "finishedAt" in value.get("defragmentation", {})
                counted = value | {"noSpaceRepairs": len(value.get("noSpaceRepairs", ())), "finished": finished}
                yield f"status {key}: {json.dumps(_without_ignored(counted), sort_keys=True)}"
            case "recovery":
                yield f"status {key}: {sorted(value)}"
            case "members" | "conditions":
                yield from (f"status {key}: {json.dumps(_without_ignored(entry), sort_keys=True)}" for entry in value)
            case "membership":
                for part, content in value.items():
                    entries = content if isinstance(content, list) else [content]
                    yield from (f"status {part}: {json.dumps(_without_ignored(entry))}" for entry in entries)
            case _:
                yield f"status {key}: {json.dumps(_without_ignored(value), sort_keys=True)}"


def _without_ignored(value: object) -> object:
    if isinstance(value, dict):
        return {key: _without_ignored(part) for key, part in value.items() if key not in _IGNORED}
    if isinstance(value, list):
        return [_without_ignored(part) for part in value]
    return value


def _machines(world: World) -> Iterator[str]:
    etcd, nodes = world.etcd, world.nodes
    old = {name: name for name in (etcd.source.names if etcd.source else ())}
    pods = old | {pod["metadata"]["uid"]: pod["metadata"]["name"] for pod in world.server.list(Kind.POD)}
    claims = old | {claim["metadata"]["uid"]: claim["metadata"]["name"] for claim in world.server.list(Kind.CLAIM)}
    logs = [data.log for data in (*etcd.stored.values(), *(one.data for one in etcd.processes.values()))]
    rank = {length: place for place, length in enumerate(sorted({log.up_to_date for log in logs}))}
    leading = {lead.pod for lead in etcd.leads.values()}
    for uid, process in etcd.processes.items():
        known = rank[process.data.log.up_to_date]
        yield f"process {pods.get(uid)}: {process.serving} {uid in leading} {known} {_known(process.data)}"
    for uid, files in etcd.volumes.items():
        data = etcd.stored.get(uid)
        stored = None if data is None else f"{rank[data.log.up_to_date]} {_known(data)}"
        yield f"volume {claims.get(uid)}: {sorted(map(str, files))} {stored}"
    for uid, box in nodes.sandboxes.items():
        trouble = None if box.trouble is None else box.trouble.reason
        variables = sorted((box.environment or {}).values())
        yield f"sandbox {pods.get(uid)}: {box.node} {box.stage} {box.running} {trouble} {variables} {uid in nodes.ran}"
        if nodes.lazy_mounts and uid in pods:
            yield f"mount {pods[uid]}: {box.files.items() >= secret_data(world.server, NAMESPACE, pods[uid]).items()}"
    yield from (f"frozen mount: {name}" for name in nodes.frozen_mounts)
    yield f"machines: {sorted(nodes.power.items(), key=str)} {sorted(nodes.missing_images)}"
    yield f"quota: {sorted(map(str, world.server.limits.items()))} {sorted(map(str, world.server.forbidden))}"
    yield from (f"database {claims.get(uid)}: {database}" for uid, database in etcd.databases.items())
    if "maintenance" in (world.cluster or {}).get("spec", {}):
        compacted, comparison = (None, None) if world.operator is None else world.operator.history.results()
        is_new = comparison is not None and comparison.after == world.record.maintenance.hashes
        yield f"results: {sorted(etcd.alarms)} {compacted} {is_new and comparison.groups}"
    yield f"injected: {world.server.injected} {world.server.memory_limit}"
    yield f"store: {world.nodes.store}"
    yield f"source: {etcd.source}"
    yield f"policy: {world.server.has_policy}"
    yield from (f"held: {name}" for name in nodes.stalled)
    yield from (f"stuck: {name}" for name in nodes.stuck)
    yield from (f"cut: {name}" for name in etcd.cut)
    yield from (f"slow: {name}" for name in etcd.slow)
    yield from (f"mute: {name}" for name in etcd.mute)
    yield from (f"woken: {name}" for name in etcd.woken)
    yield from (f"unreached: {name}" for name in world.unreachable)
    yield from (f"volume {claims.get(uid)} ends all with: {end.message}" for uid, end in etcd.damaged.items())


def _clocks(world: World) -> Iterator[str]:
    """Yield how long each state has lasted, as far as anything waits for it."""
    now, nodes = world.server.now, world.nodes
    names = {process.pod: process.member for process in world.etcd.processes.values()}
    if world.record.joining or world.record.removing or world.phase < len(world.scenario.script):
        for link, since in world.etcd.links.items():
            age = min((now - since).total_seconds(), HEALTH_INTERVAL + 1)
            yield f"link {' '.join(sorted(names[pod] for pod in link))}: {age:.0f}"
    for name, since in nodes.silent.items():
        yield f"{name} is silent: {_age(world, since)}"
    if nodes.silent:
        for pod in world.server.list(Kind.POD):
            for entry in pod["status"].get("conditions", ()):
                if entry["type"] == "PodScheduled" and entry["status"] == "False":
                    waits = _age(world, datetime.fromisoformat(entry["lastTransitionTime"]))
                    yield f"{pod['metadata']['name']} is unschedulable: {waits}"


def _age(world: World, since: datetime) -> int:
    """Return the age in steps of 12 seconds, up to the longest that matters."""
    return min(int((world.server.now - since).total_seconds()) // 12, 12)


def _history(world: World) -> Iterator[str]:
    history = world.history
    yield f"history: {world.phase} {world.operator_down} {len(history.acknowledged)}"
    lineage = world.lineage
    yield f"lineage: {lineage.running} {lineage.completed} {lineage.misled} {lineage.newest_write}"
    if world.copies:
        seen = [entry[0] for entry in json.loads(world.lease).values()]
        yield f"copies: {sorted(len(data.log.entries) for data in world.copies.values())} {seen}"
    yield f"owed: {sorted(owed(world))}"
    for what in ("served", "voted", "removed", "removed_by_operator", "removed_by_user"):
        yield from (f"{what}: {name}" for name in getattr(history, what))


def _known(data: DataDirectory) -> str:
    """Return what a member knows of the others, and how much was written."""
    members = sorted(f"{member.peer_urls[0]} {member.is_learner} {member.started}" for member in data.log.members)
    version = f"{data.log.version} {data.log.downgrade_target} {data.has_old_entries}"
    return f"{len(data.log.puts)} {version} {members}"
