"""Checks for the end of a scenario: the cluster is healthy, degraded, blocked, hibernated or deleted.

Each of them raises Violated. Most of them also compare the status with what is true.
"""

from __future__ import annotations

from itertools import filterfalse
from typing import TYPE_CHECKING

from etcd_operator.api.cluster import ClusterSpec
from etcd_operator.api.conditions import BlockReason
from etcd_operator.etcd.quorum import quorum
from etcd_operator.etcd.versions import NEWEST, parse_version
from etcd_operator.observe.parse import SELECTED_NODE
from etcd_operator.record import read_record
from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.names import BOOTSTRAP_DISABLED
from etcd_operator.resources.ownership import CLUSTER_UID, KEPT_CA, SERVING, TRUE
from etcd_operator.resources.quantity import whole_number
from etcd_operator.resources.secret import INITIAL_CLUSTER
from tests.simulation import storage
from tests.simulation.actual_state import actual_state
from tests.simulation.invariants import changed_settings, require
from tests.simulation.kubernetes import secret_data
from tests.simulation.scenario import NAME, NAMESPACE
from tests.simulation.start import rejects_old_entries
from tests.simulation.streamer import streams

if TYPE_CHECKING:
    from collections.abc import Callable

    from etcd_operator.kube.port import Json
    from tests.simulation.world import World

ANY = -1
"""Any number of kept claims."""


def healthy(members: int, *, kept: int | None = 0, version_rejected: bool = False) -> Callable[[World], None]:
    """Return a check: all members serve as specified, no stray objects exist, and the operator has nothing left to do.

    `kept` is the number of claims that removed members have left behind. None stands for the claims of members that a
    user has removed, or that left without a comparison of their hashes. With `version_rejected`, etcd can't change to
    the requested version: members still run the previous one, and the status gives the reason.
    """

    def end(world: World) -> None:
        _in_order(world, members=members, plan="Blocked" if version_rejected else "Stable", kept=kept)
        _conditions(world, Progressing="False", Blocked=str(version_rejected))
        found = [entry["reason"] for entry in world.status["plan"]["blocked"]]
        require(world, found == [BlockReason.VERSION_REJECTED] * version_rejected, f"blocked by {found}")
        _as_specified(world)
        _runs_one_version(world, version_rejected=version_rejected)
        serves(world)

    return end


def _runs_one_version(world: World, *, version_rejected: bool) -> None:
    """Require that every member runs the accepted version, and that none prepares for another one."""
    asked, record = (world.cluster or {})["spec"]["version"], world.record
    require(
        world,
        version_rejected or record.target_version == asked,
        f"etcd {asked} is requested, but {record.target_version} is accepted",
    )
    running = {one.version for one in world.etcd.processes.values() if one.member in world.members}
    require(world, running == {record.target_version}, f"etcd {running} runs instead of {record.target_version}")
    prepares = record.force_snapshots or any(leader.data.log.downgrade_target for leader in world.etcd.leaders)
    require(world, not prepares, "members still prepare for another version")


def hibernated(*, claims: int | None = None) -> Callable[[World], None]:
    """Return a check: the cluster is hibernated, and the status reports it.

    `claims` is the expected number of claims, with or without data; None allows any. The Pod of a node that is off
    stays until the node reports again.
    """

    def end(world: World) -> None:
        require(world, not world.calls, f"I13: still writes: {[str(call) for call in world.calls]}")
        pods = world.server.list(Kind.POD)
        running = [pod["metadata"]["name"] for pod in pods if pod["spec"].get("nodeName") not in world.nodes.silent]
        require(world, not running, f"{running} still run")
        found = len(world.server.list(Kind.CLAIM))
        require(world, claims in (None, found), f"{found} claims exist, expected {claims}")
        said = (world.status["phase"], world.status["plan"]["action"])
        right = ("Hibernated", "Hibernate" if pods else "Hibernated")
        require(world, said == right, f"the status says {said}")

    return end


def _as_specified(world: World) -> None:
    """Require that all Pods and volumes match the current spec."""
    asked = ClusterSpec.parse((world.cluster or {})["spec"]).storage
    for pod in filterfalse(streams, world.server.list(Kind.POD)):
        changed = changed_settings(world, pod)
        require(world, not changed, f"{pod['metadata']['name']} has an outdated {', '.join(changed)}")
    for member in world.members:
        claim = world.server.get(Kind.CLAIM, NAMESPACE, member)
        enough = storage.volume_bytes(claim) >= whole_number(asked.size)
        require(world, enough, f"the volume of {member} is smaller than {asked.size}")
        right = asked.storage_class_name in (None, claim["spec"]["storageClassName"])
        require(world, right, f"the volume of {member} doesn't have StorageClass {asked.storage_class_name}")


def replaced(count: int, *, members: int = 3, kept: int = 0) -> Callable[[World], None]:
    """Return a check: the cluster is healthy, and exactly `count` of all members that it ever had were removed."""

    def end(world: World) -> None:
        healthy(members, kept=kept)(world)
        left = [name for name in world.history.named if name not in world.members]
        require(world, len(left) == count, f"{left} were replaced, expected {count}")

    return end


def serves(world: World) -> None:
    """Require that all members serve, that clients reach them, and that the status reports it."""
    _conditions(world, Available="True", HasQuorum="True", Degraded="False")
    ready = {
        pod["metadata"]["name"]
        for pod in world.server.list(Kind.POD)
        if _condition(pod, "Ready") == "True" and not streams(pod)
    }
    require(world, ready == set(world.members), f"ready members: {sorted(ready)}")
    clients_reach_ready_members(world)
    said = world.status["ready"]
    require(world, said == f"{len(ready)}/{len(ready)}", f"status.ready is {said}")
    require(world, world.write(b"the end", b""), "L1: the application cannot write")


def degraded(members: int, *, lost: int, reason: BlockReason) -> Callable[[World], None]:
    """Return a check: a quorum serves, `lost` members don't, and the status gives `reason` for each of them."""

    def end(world: World) -> None:
        _in_order(world, members=members, plan="Blocked")
        _conditions(world, Available="True", HasQuorum="True", Degraded="True", Blocked="True")
        _blocked(world, reason, count=lost)
        require(world, world.write(b"the end", b""), "L1: the application cannot write")

    return end


def unready(members: int, *, unready: int, outdated: bool = True) -> Callable[[World], None]:
    """Return a check: all voters serve, but clients can't reach `unready` of them, and the status says why.

    Unless `outdated`, all members must match the current spec.
    """

    def end(world: World) -> None:
        _in_order(world, members=members, plan="Blocked")
        known, reached = actual_state(world), unready < members
        require(world, known.healthy == set(world.members), f"healthy members: {sorted(known.healthy)}")
        _conditions(world, Available=str(reached), HasQuorum="True", Blocked="True")
        _blocked(world, BlockReason.INJECTED, count=unready)
        require(world, world.write(b"the end", b"") is reached, f"the application can write: {not reached}")
        if not outdated:
            _as_specified(world)

    return end


def without_quorum(members: int, *, lost: int, reason: BlockReason) -> Callable[[World], None]:
    """Return a check: there is no quorum, the operator changes nothing, and the status gives `reason` `lost` times."""

    def end(world: World) -> None:
        _in_order(world, members=members, plan="Blocked")
        _blocked(world, reason, count=lost)
        has_quorum = _condition(world.cluster or {}, "HasQuorum")
        require(world, has_quorum in {"False", "Unknown"}, f"HasQuorum is {has_quorum} without a quorum")
        require(world, not world.write(b"the end", b""), "a write is accepted without a quorum")

    return end


def best_possible(world: World) -> None:
    """Require the best state that is still possible.

    If a quorum of the voters has its data, the cluster must be healthy. Otherwise the operator must change nothing. If
    the user wants the cluster hibernated or deleted, it must be.
    """
    if world.cluster is None:
        _only_claims_left(world)
        return
    if not world.replicas:
        hibernated()(world)
        return
    if version_needed_to_start(world) is not None:
        blocked(BlockReason.CRASHING)(world)
        return
    known = actual_state(world)
    intact = sum(1 for name in known.voters if _may_come_back(world, name, known.members[name].id))
    if known.members and intact >= quorum(known.size):
        healthy(world.replicas, kept=None, version_rejected=_is_version_rejected(world))(world)
    elif world.history.served:
        nothing_resumes(world)
    elif known.started or world.bootstrapped:
        _lost_before_first_write(world)
    else:
        healthy(world.replicas)(world)


def version_needed_to_start(world: World) -> str | None:
    """Return the version that a user has to set before etcd can start; None if the accepted version can start.

    The accepted version may be unable to open data that is needed for a quorum. The operator can't know that while
    there is no quorum: before bootstrap it accepts any version, and afterwards the previous one.
    """
    record = world.record
    if record.target_version is None or world.etcd.leaders:
        return None
    claims = {claim["metadata"]["name"]: claim["metadata"]["uid"] for claim in world.server.list(Kind.CLAIM)}
    readable = world.etcd.stored.keys() - world.etcd.damaged.keys()
    stored = [world.etcd.stored[uid] for name in world.members if (uid := claims.get(name)) in readable]
    accepted, needed = parse_version(record.target_version), max((data.log.version for data in stored), default=0)
    unread = rejects_old_entries(accepted) and any(data.has_old_entries for data in stored)
    if needed <= accepted.minor and not unread:
        return None
    needed = needed or min(NEWEST)
    known = record.previous_version is not None and parse_version(record.previous_version).minor == needed
    return record.previous_version if known else str(NEWEST[needed])


def _is_version_rejected(world: World) -> bool:
    """Return whether etcd can change from the accepted version to the requested one only in several steps.

    There is no other permanent reason to reject a version here: the simulation uses none that is known to damage data,
    and the cluster is healthy otherwise.
    """
    asked, accepted = (world.cluster or {})["spec"]["version"], world.record.target_version
    return accepted is not None and abs(parse_version(asked).minor - parse_version(accepted).minor) > 1


def _lost_before_first_write(world: World) -> None:
    """Require that the cluster is blocked after most volumes were emptied right after bootstrap, before any write.

    The start check keeps these members from starting once bootstrap is disabled for them. Before that, etcd does.
    """
    _conditions(world, Blocked="True")
    require(world, not world.write(b"the end", b""), "a write is accepted without a quorum")


def _may_come_back(world: World, member: str, member_id: int) -> bool:
    """Return whether a member has its data, on a node that is on."""
    claim = world.server.find(Kind.CLAIM, NAMESPACE, member)
    uid = "" if claim is None else claim["metadata"]["uid"]
    data = world.etcd.stored.get(uid)
    if claim is None or data is None or data.member_id != member_id or uid in world.etcd.damaged:
        return False
    return claim["metadata"]["annotations"][SELECTED_NODE] not in world.nodes.silent


def nothing_resumes(world: World) -> None:
    """Require that the operator changes nothing after a majority was lost, and that the status lists the survivors."""
    require(world, not world.calls, f"I13: still writes: {[str(call) for call in world.calls]}")
    _conditions(world, Blocked="True")
    _blocked(world, BlockReason.NO_QUORUM)
    # If the survivors don't respond, the operator doesn't know whether there is a quorum.
    has_quorum = _condition(world.cluster or {}, "HasQuorum")
    require(world, has_quorum in {"False", "Unknown"}, f"HasQuorum is {has_quorum} without a quorum")
    require(world, not world.write(b"the end", b""), "a write is accepted without a quorum")
    survivors = {process.member for process in world.etcd.processes.values()} & set(world.members)
    reported = {entry["name"] for entry in world.status["members"] if entry["phase"] == "Unhealthy"}
    require(world, survivors <= reported, f"the survivors are {survivors}, but the status reports {reported}")


def reports_last_revision(world: World) -> None:
    """Require the same as `nothing_resumes`, and that the status reports the last known revision."""
    nothing_resumes(world)
    _conditions(world, HasQuorum="False")
    observed = world.status.get("lastKnownRevision", {}).get("revision", 0)
    require(world, observed > len(world.history.acknowledged), f"the last known revision is {observed}")


def untouched(world: World) -> None:
    """Require that etcd still serves in all members, whatever Kubernetes reports, and that no Pod was recreated."""
    known = actual_state(world)
    require(world, known.healthy == set(world.members), f"healthy members: {sorted(known.healthy)}")
    require(world, known.names == set(world.history.named), f"members are {sorted(known.names)}")
    require(world, not world.calls, f"I13: still writes: {[str(call) for call in world.calls]}")
    _conditions(world, Available="True", HasQuorum="True", Degraded="False")
    same_pods(world)


def has_voters(world: World, *, members: int) -> None:
    """Require that etcd has exactly `members` voters, and that the application can write."""
    _conditions(world, Available="True", HasQuorum="True")
    listed = [member for leader in world.etcd.leaders for member in leader.data.log.members]
    voters = [member for member in listed if not member.is_learner]
    require(world, len(voters) == members, f"{len(voters)} members vote, expected {members}")
    require(world, world.write(b"the end", b""), "L1: the application cannot write")


def no_leader_on_cordoned_node(world: World) -> None:
    """Require that no leader is on a cordoned node."""
    for leader in world.etcd.leaders:
        place = world.server.get(Kind.POD, NAMESPACE, leader.member)["spec"]["nodeName"]
        cordoned = world.server.get(Kind.NODE, "", place)["spec"].get("unschedulable")
        require(world, not cordoned, f"{leader.member} leads on the cordoned {place}")


def blocked(reason: BlockReason) -> Callable[[World], None]:
    """Return a check: the status reports that the operator is blocked for `reason`."""

    def end(world: World) -> None:
        _conditions(world, Blocked="True")
        _blocked(world, reason)

    return end


def deleted(*, claims: int) -> Callable[[World], None]:
    """Return a check: only `claims` claims are left, without an owner.

    There may be more that have no volume: a late request can have created them.
    """

    def end(world: World) -> None:
        _only_claims_left(world)
        phases = [claim["status"]["phase"] for claim in world.server.list(Kind.CLAIM)]
        right = phases.count("Bound") <= claims <= len(phases)
        require(world, right, f"{phases} claims are left, expected {claims}")

    return end


def _only_claims_left(world: World) -> None:
    """Require that nothing is left but claims, and the copy of the client CA while one of them is."""
    objects = world.server.objects.items()
    with_claims = {key for key, body in objects if _is_kept_ca(body) and world.server.list(Kind.CLAIM)}
    left = [f"{kind.value.kind} {name}" for kind, _, name in world.server.objects.keys() - with_claims]
    left = [one for one in left if not one.startswith(("PersistentVolumeClaim ", "Event ", "Node ", "StorageClass "))]
    require(world, not left, f"not deleted: {left}")
    for claim in world.server.list(Kind.CLAIM):
        about = claim["metadata"]
        require(world, not about.get("ownerReferences"), f"claim {about['name']} has an owner")
        require(
            world, CLUSTER_UID in about["labels"], f"claim {about['name']} has no label with the UID of its cluster"
        )


def _is_kept_ca(body: Json) -> bool:
    return KEPT_CA in body["metadata"].get("labels", {})


def same_pods(world: World) -> None:
    """Require that no Pod was ever recreated."""
    born = {pod["metadata"]["uid"] for pod in world.server.list(Kind.POD)}
    require(world, born == {f"pod-{member}-1" for member in world.members}, f"Pods were recreated: {sorted(born)}")


def _left_without_comparison(world: World) -> set[str]:
    """Return the members that weren't lost, and whose hash wasn't among the compared ones when they left."""
    leaving, compared = set(), set()
    for record in map(read_record, world.statuses):
        if record.removing is not None and record.removing.cause in {"ScaleDown", "VolumeChange"}:
            leaving.add(record.removing.member)
        compared |= {each.member for each in record.pending_cleanup} & {*record.maintenance.hashes.compared}
    return leaving - compared


def _in_order(world: World, *, members: int, plan: str, kept: int | None = 0) -> None:
    """Require what holds for every bootstrapped cluster when the operator has nothing left to do, or is blocked."""
    found = world.status.get("plan", {})
    require(world, found.get("action") == plan, f"ends with the plan {found}")
    require(world, not world.calls, f"I13: still writes: {[str(call) for call in world.calls]}")
    require(world, len(world.members) == members, f"{len(world.members)} members are recorded, expected {members}")
    record = world.record
    under_way = (record.joining, record.removing, record.pending_cleanup)
    require(world, under_way == ((), None, ()), f"members still join or leave: {under_way}")
    for kind in (Kind.POD, Kind.SERVICE, Kind.SECRET):
        stray = sorted(_members_of(world, kind) - set(world.members))
        require(world, not stray, f"stray objects of kind {kind.value.kind}: {stray}")
    claims = _members_of(world, Kind.CLAIM) - {*world.members, *world.lineage.attempts}
    removed = world.history.removed_by_user | _left_without_comparison(world)
    right = claims <= removed if kept is None else kept in (ANY, len(claims))
    require(world, right, f"the claims of {sorted(claims)} are kept, expected {kept or sorted(removed)}")
    budget = world.server.get(Kind.BUDGET, NAMESPACE, NAME)["spec"]
    limits = (budget["minAvailable"], budget.get("maxUnavailable"))
    require(world, limits == (quorum(members), None), f"the budget has the limits {limits} for {members} members")
    clients_reach_ready_members(world)
    require(world, budget["selector"].keys() == {"matchLabels"}, f"the budget selects {budget['selector']}")
    _require_selectors(world, budget["selector"]["matchLabels"])


def _require_selectors(world: World, budget_selector: dict[str, str]) -> None:
    """Require that each Service selects the right Pods, and that the budget selects those that receive traffic."""
    labels = {pod["metadata"]["name"]: pod["metadata"].get("labels", {}) for pod in world.server.list(Kind.POD)}
    with_traffic = {name for name, found in labels.items() if SERVING in found}
    uid = world.server.get(Kind.CLUSTER, NAMESPACE, NAME)["metadata"]["uid"]
    labels |= {"an unrelated Pod": {}, "a Pod of another cluster": {CLUSTER_UID: "other", SERVING: TRUE}}
    labels["a joining member"] = {CLUSTER_UID: uid}

    def selected(selector: dict[str, str]) -> set[str]:
        return {name for name, found in labels.items() if selector.items() <= found.items()}

    require(
        world,
        selected(budget_selector) == with_traffic,
        f"the budget selects {sorted(selected(budget_selector))}",
    )
    services = {name: ({name} & labels.keys(), {2379, 2380}, True) for name in world.members}
    for name, (pods, ports, unready) in {**services, NAME: (with_traffic, {2379}, False)}.items():
        spec = world.server.get(Kind.SERVICE, NAMESPACE, name)["spec"]
        found = selected(spec["selector"])
        require(world, found == pods, f"Service {name} selects {sorted(found)}, expected {sorted(pods)}")
        there = {(port["port"], port["targetPort"]) for port in spec["ports"]}
        require(world, there == {(port, port) for port in ports}, f"Service {name} has the ports {there}")
        always = spec.get("publishNotReadyAddresses", False)
        require(world, always == unready, f"Service {name}: publishNotReadyAddresses is {always}")


def clients_reach_ready_members(world: World) -> None:
    """Require that clients reach every member that is ready, and that bootstrap is disabled for these members."""
    for pod in world.server.list(Kind.POD):
        if _condition(pod, "Ready") == "True" and not streams(pod):
            name = pod["metadata"]["name"]
            require(world, SERVING in pod["metadata"]["labels"], f"clients do not reach {name}")
            text = secret_data(world.server, NAMESPACE, name)[INITIAL_CLUSTER]
            require(world, text == BOOTSTRAP_DISABLED.encode(), f"{name} may still bootstrap")


def _members_of(world: World, kind: Kind) -> set[str]:
    """Return the names of this cluster's objects of a kind that belong to a member."""
    uid = world.cluster["metadata"]["uid"] if world.cluster else ""
    return {
        body["metadata"]["name"]
        for body in world.server.list(kind)
        if body["metadata"].get("labels", {}).get(CLUSTER_UID) == uid
        and body["metadata"]["name"].count("-")
        and not body["metadata"]["name"].endswith(("-client", "-operator", "-ca"))
        and not _is_kept_ca(body)
    }


def _blocked(world: World, reason: BlockReason, *, count: int | None = None) -> None:
    found = [entry for entry in world.status["plan"]["blocked"] if entry["reason"] == reason]
    right = len(found) == count if count is not None else bool(found)
    require(world, right, f"blocked by {world.status['plan']['blocked']}, expected {count or 'some'} times {reason}")


def _conditions(world: World, **expected: str) -> None:
    for kind, status in expected.items():
        found = _condition(world.cluster or {}, kind)
        require(world, found == status, f"condition {kind} is {found}, expected {status}")


def _condition(body: Json, kind: str) -> str | None:
    return next((entry["status"] for entry in body["status"].get("conditions", ()) if entry["type"] == kind), None)
