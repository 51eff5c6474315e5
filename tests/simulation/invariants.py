"""Rules that must hold at all times. They are checked before each write of the operator, and after each tick.

| rule | what must be true |
| --- | --- |
| I1 | a change of etcd's members was recorded before, and leaves a quorum of voters that run and are connected |
| I2 | members are added as learners that are ready to join; a lost one is only removed if one is ready or none can be |
| I3 | no voter that serves is stopped unless a quorum serves without it; no Pod is deleted that may come back |
| I4 | no Pod starts with `--initial-cluster-state=new` once the cluster ID is recorded |
| I5 | at most one cluster has a leader, and it has the recorded cluster ID or is that of a running restore |
| I6 | a claim is deleted only if etcd doesn't list its member, and no process of the cluster uses it |
| I7 | nothing is deleted while no quorum responds |
| I8 | no member runs on the data of another one, and no removed member starts again |
| I9 | the leader has every acknowledged write, except those that a restore was asked to discard |
| I11 | no secret is in the status or in events |
| I14 | no process starts on an empty directory under an identity that clients could have written to |
| I15 | clients reach a restored cluster only once two members have its data, or the only one |
| I16 | nothing is restored once clients have reached the cluster, unless an EtcdRestore asks for it |
| I17 | claims of members that clients reach are marked, so that no later cluster with this name overlooks their data |
| I18 | no condition contradicts its message or the rest of the status (conditions.py) |

Besides, the operator touches no object that isn't its own, does nothing while paused, and uses no name twice. Clients
reach only voters for which bootstrap is disabled, and are sent to other members before one stops. The budget counts a
voter before it votes. Claims can only grow, one at a time. There are never more members than requested, except for one
while members are replaced for their volumes. I13 and the liveness rules are checked at the end of a run (outcomes.py),
L4 by `rest`. restore_invariants.py has the rules of a restore in place, and rollback_invariants.py those of a rollback.

Three rules can't be broken in a world with one cluster and one operator. Other tests check them:

- I10: a backup exists once, and the newest that works stays (test_backups.py, tests/unit/backup/test_retention.py).
- I12: no write starts without the Lease (tests/unit/kube/test_fence.py), and no change of etcd for which it leaves no
  time (tests/unit/etcd/test_fence.py, tests/unit/act/test_membership.py). A replica that was frozen has no time left
  when it continues (tests/unit/runtime/test_lease.py), and the real one writes nothing then
  (tests/integration/test_operator_process.py, e2e/scenarios/test_operator_failures.py). What it had sent before arrives
  up to a minute late in every scenario here (explore.py).
- L5: a stuck cluster delays no other (tests/unit/runtime/test_workers.py).
"""

from __future__ import annotations

import json
from dataclasses import replace
from typing import TYPE_CHECKING

from etcd_operator import pki
from etcd_operator.api.cluster import ClusterSpec
from etcd_operator.etcd.errors import hex_id
from etcd_operator.etcd.quorum import quorum
from etcd_operator.observe import parse
from etcd_operator.record import RemovalCause
from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.names import BOOTSTRAP_DISABLED
from etcd_operator.resources.ownership import CLUSTER_ID, CLUSTER_UID, KEPT_CA, REPLACE, SERVING, TAKE_OVER, TRUE
from etcd_operator.resources.pod import START_CHECK_CONTAINER
from etcd_operator.resources.quantity import whole_number
from etcd_operator.resources.secret import INITIAL_CLUSTER
from etcd_operator.resources.settings import APPLIED_SETTINGS, changed_since
from etcd_operator.resources.trust import has_outdated_trust
from etcd_operator.resources.volume_pod import INSPECT, MARK
from etcd_operator.startcheck.check import members_of
from tests.simulation import storage
from tests.simulation.actual_state import ActualState, actual_state, member_at
from tests.simulation.changes import Add, Change, MoveLeader, Promote, Remove, Update
from tests.simulation.conditions import contradictions
from tests.simulation.kube_client import Verb
from tests.simulation.kubernetes import merged, secret_data
from tests.simulation.lineage import owed, writes_in
from tests.simulation.restore_pods import restores
from tests.simulation.scenario import NAME, NAMESPACE

if TYPE_CHECKING:
    from etcd_operator.kube.port import Json
    from tests.simulation.kube_client import Call
    from tests.simulation.process import Process
    from tests.simulation.world import History, World

SOON = 5.0
"""Seconds within which the operator must reconcile again while it waits and isn't blocked."""

_PRIVATE = ("PRIVATE KEY", "LS0tLS1CRUdJTi")
"""How a private key, or any PEM text that was encoded once more, looks in a text."""


class Violated(AssertionError):  # noqa: N818 - reads better in a failed test
    """Something happened that must never happen. The message has the log of the whole run."""


def require(world: World, holds: bool, rule: str) -> None:  # noqa: FBT001 - reads as a sentence
    """Raise Violated, with the log of the run, unless the rule holds."""
    if not holds:
        raise Violated("\n".join((f"{world.scenario.name}: {rule}", *world.log_lines)))


def check_call(world: World, call: Call | Change, *, late: bool) -> None:
    """Check a call of the operator just before it is carried out; `late` if it was planned long ago."""
    if world.lineage.rewound:
        return
    if isinstance(call, Change):
        if not late:
            _changes_safely(world, call)
        return
    if not succeeds(world, call):
        return
    if call.kind is Kind.CLUSTER and call.status:
        found = list(contradictions(merged(world.status, call.body["status"])))
        require(world, not found, f"I18: {found}")
    if call.kind is Kind.EVENT or call.status:
        _contains_no_secret(world, call)
        return
    require(world, late or not _paused(world), f"paused, but: {call}")
    _touches_only_its_own(world, call)
    _writes_safely(world, call, late=late)


def succeeds(world: World, call: Call) -> bool:
    """Return whether the API server accepts the call: the name is free, or the object is the one that was observed."""
    found = world.server.find(call.kind, call.namespace, call.name)
    if call.verb is Verb.CREATE:
        return found is None
    return call.precondition is None or (
        found is not None
        and call.precondition.uid == found["metadata"]["uid"]
        and call.precondition.resource_version in (None, found["metadata"]["resourceVersion"])
    )


def _writes_safely(world: World, call: Call, *, late: bool) -> None:
    # streams.py has the rules for the stream's Pod.
    match call.verb, None if call.name == f"{NAME}-stream" else call.kind:
        case Verb.CREATE, Kind.POD:
            _starts_safely(world, call, late=late)
        case Verb.CREATE, Kind.CLAIM:
            repeated = world.bootstrapped and call.name in world.history.served
            require(world, late or not repeated, f"I14: an empty claim replaces lost data: {call}")
        case Verb.PATCH, Kind.CLAIM if "spec" in call.body:
            _expands_one_volume(world, call, late=late)
        case Verb.PATCH, Kind.POD if SERVING in call.body["metadata"].get("labels", {}):
            _lets_clients_in(world, call, late=late)
        case Verb.DELETE, Kind.CLAIM:
            _deletes_no_data(world, call)
        case Verb.DELETE, Kind.POD:
            if world.bootstrapped and not late and not _stops_for_restore(world, call):
                _disrupts_nothing(world, call)
        case Verb.DELETE, _ if world.bootstrapped:
            require(world, call.name not in world.record.all_members, f"I3: deletes what a member needs: {call}")
        case Verb.PATCH, Kind.SECRET:
            _keeps_bootstrap_disabled(world, call)
        case _:
            pass


def _stops_for_restore(world: World, call: Call) -> bool:
    """Return whether the Pod is one of a restore, or the status says that a restore or a rollback stops the member."""
    is_held = bool(world.lineage.put_back) and (
        call.name not in world.lineage.put_back or call.name in world.record.held or world.server.has_policy
    )
    is_stopped = world.record.is_fenced or world.record.is_sealed
    return is_held or is_stopped or restores(world.server.get(call.kind, call.namespace, call.name))


def after_call(world: World, call: Call | Change) -> History:
    """Return the history after the operator has sent this call."""
    if isinstance(call, Change) and isinstance(call.what, Remove):
        known = actual_state(world)
        gone = known.name_of(call.what.member_id)
        return replace(world.history, removed_by_operator=world.history.removed_by_operator | {gone})
    if not isinstance(call, Change) and (call.verb, call.kind) == (Verb.DELETE, Kind.POD):
        is_stuck = any(_finds_no_place(world, one) for one in world.record.joining)
        if is_stuck and call.name in _leaving(world):
            return replace(world.history, made_room=world.history.made_room | {call.name})
    return world.history


def after_manual_removal(world: World, names: frozenset[str]) -> History:
    """Return the history after a user has removed these members. The operator may have meant to remove one of them."""
    history = world.history
    return replace(
        history,
        removed_by_user=history.removed_by_user | names,
        removed_by_operator=history.removed_by_operator | (names & _leaving(world)),
    )


def _changes_safely(world: World, change: Change) -> None:
    known, record = actual_state(world), world.record
    require(world, not _paused(world), f"paused, but: {change}")
    match change.what:
        case Add(url, learner):
            require(world, learner, f"I2: adds a voter: {change}")
            require(world, member_at(url) in record.joining, f"I1: was not recorded before: {change}")
            ready = Kind.POD in world.stale_kinds or _is_ready_to_join(world, member_at(url))
            require(world, ready, f"I2: the member isn't ready to join: {change}")
            few = len(known.names - _others(world)) < world.replicas + _surge(world)
            require(world, few or bool(world.stale_kinds), f"I2: adds more members than requested: {change}")
        case Promote(member_id):
            name = known.name_of(member_id)
            require(world, name in record.joining, f"I1: was not recorded before: {change}")
            require(
                world,
                any(one.member == name for one in world.etcd.processes.values()),
                f"I1: the learner doesn't run: {change}",
            )
            require(world, len(known.healthy) + 1 >= quorum(known.size + 1), f"I1: no quorum is left after: {change}")
            budget = world.server.find(Kind.BUDGET, NAMESPACE, NAME)
            kept = budget is not None and budget["spec"]["minAvailable"] >= quorum(known.size + 1)
            require(
                world, kept or Kind.BUDGET in world.stale_kinds, f"the budget doesn't count the new voter: {change}"
            )
        case Remove(member_id):
            _removes_safely(world, known, change, member_id)
        case Update(member_id):
            require(world, known.name_of(member_id) not in known.learners, f"I1: promotes a learner: {change}")
        case MoveLeader(member_id):
            require(world, known.name_of(member_id) in known.healthy, f"I3: the new leader isn't healthy: {change}")


def _removes_safely(world: World, known: ActualState, change: Change, member_id: int) -> None:
    name, record = known.name_of(member_id), world.record
    if name in _others(world):  # adoption_invariants.py has the rules
        return
    if name in known.learners:
        wanted = name in record.joining and len(record.voters) < world.replicas and name not in _lost(world)
        require(world, not wanted, f"I3: removes a learner that is wanted: {change}")
        return
    if name in record.maintenance.hashes.damaged:  # maintenance_invariants.py checks that it is
        require(world, len(known.healthy - {name}) >= quorum(known.size - 1), f"I1: no quorum is left after: {change}")
        return
    recorded = record.removing is not None and record.removing.member == name
    require(world, recorded or name not in known.names, f"I1: was not recorded before: {change}")
    remaining = known.healthy - {name}
    require(world, len(remaining) >= quorum(known.size - 1), f"I1: no quorum is left after: {change}")
    if recorded and len(record.voters) <= world.replicas and not (record.adoption and record.adoption.is_cancelled):
        # A member's peers may reach it while neither the operator nor Kubernetes does.
        silent = name not in known.healthy or name in world.unreachable
        require(world, silent, f"I3: removes a healthy member that is wanted: {change}")
        volume = record.removing is not None and record.removing.cause is RemovalCause.VOLUME_CHANGE
        unsure = bool(world.stale_kinds) or name not in _bound(world)
        allowed = not volume or unsure or _needs_another_volume(world, name) or is_requested(world, name)
        require(world, allowed, f"I1: replaces a member for its volume: {change}")
        ready = any(_is_ready_to_join(world, one) or _finds_no_place(world, one) for one in record.joining)
        sure = ready or known.learners or name in world.history.made_room or not record.joining or world.stale_kinds
        require(world, bool(sure), f"I2: no replacement is ready: {change}")


def _others(world: World) -> set[str]:
    """Return the old members of an adoption."""
    return set() if world.etcd.source is None else {*world.etcd.source.names}


def _surge(world: World) -> int:
    """Return how many members there may be beyond the requested ones: one while a member is being replaced."""
    is_wanted = any(_needs_another_volume(world, member) or is_requested(world, member) for member in world.members)
    return 1 if is_wanted or world.record.maintenance.moving else 0


def is_requested(world: World, member: str) -> bool:
    """Return whether a user asks for the replacement of this member."""
    return world.cluster is not None and world.cluster["metadata"].get("annotations", {}).get(REPLACE) == member


def _needs_another_volume(world: World, member: str) -> bool:
    """Return whether a member may be replaced for its volume, which isn't as requested and can't become so."""
    claim = world.server.find(Kind.CLAIM, NAMESPACE, member)
    if claim is None or world.cluster is None or world.cluster["spec"]["storage"]["resize"] != "Replace":
        return False
    asked, has = ClusterSpec.parse(world.cluster["spec"]).storage, claim["spec"]["storageClassName"]
    expands = storage.allows_expansion(world.server, claim) and Kind.STORAGE_CLASS not in world.server.forbidden
    small = storage.requested_bytes(claim) < whole_number(asked.size)
    return asked.storage_class_name not in (None, has) or (small and not expands)


def _expands_one_volume(world: World, call: Call, *, late: bool) -> None:
    """Check that a claim requests more than it has, and that no other volume is growing."""
    claims = {claim["metadata"]["name"]: claim for claim in world.server.list(Kind.CLAIM)}
    before, after = claims[call.name], merged(claims[call.name], call.body)
    more = storage.requested_bytes(after) > (
        storage.volume_bytes(before) if storage.is_expanding(before) else storage.requested_bytes(before)
    )
    require(world, more, f"the claim doesn't grow: {call}")
    others = [
        name for name in world.members if name in claims and name != call.name and storage.is_expanding(claims[name])
    ]
    unsure = late or Kind.CLAIM in world.stale_kinds
    require(world, unsure or not others, f"expands a volume while {others} do: {call}")


def _finds_no_place(world: World, member: str) -> bool:
    """Return whether the member has no Pod although the operator has tried, or Kubernetes has no node for it."""
    pod = world.observed.find(Kind.POD, NAMESPACE, member)  # the same reconcile may have created it since
    if pod is None:
        cluster = world.observed.find(Kind.CLUSTER, NAMESPACE, NAME) or {}
        blocked = cluster.get("status", {}).get("plan", {}).get("blocked", ())
        rejected = any(each.get("missingObject", {}).get("name") == member for each in blocked)
        return rejected or world.observed.find(Kind.CLAIM, NAMESPACE, member) is not None
    return any(
        entry["type"] == "PodScheduled" and entry["status"] == "False" for entry in pod["status"].get("conditions", ())
    )


def _bound(world: World) -> frozenset[str]:
    """Return the names of claims that have a volume."""
    claims = world.server.list(Kind.CLAIM)
    return frozenset(claim["metadata"]["name"] for claim in claims if claim["status"]["phase"] == "Bound")


def _lost(world: World) -> frozenset[str]:
    """Return the members without data."""
    claims = {claim["metadata"]["name"]: claim["metadata"]["uid"] for claim in world.server.list(Kind.CLAIM)}
    return frozenset(name for name in world.record.all_members if claims.get(name) not in world.etcd.stored)


def _is_ready_to_join(world: World, member: str) -> bool:
    """Return whether the member's start check is running, as far as Kubernetes can know."""
    pod = world.server.find(Kind.POD, NAMESPACE, member)
    if pod is None or "deletionTimestamp" in pod["metadata"] or pod["status"]["phase"] != "Pending":
        return False
    states = {entry["name"]: entry["state"] for entry in pod["status"].get("initContainerStatuses", ())}
    return "running" in states.get(START_CHECK_CONTAINER, {})


def _paused(world: World) -> bool:
    cluster = world.cluster
    return cluster is not None and cluster["spec"]["paused"]


def _contains_no_secret(world: World, call: Call) -> None:
    text = json.dumps(call.body)
    require(world, not any(private in text for private in _PRIVATE), f"I11: a secret in {call}")


def _touches_only_its_own(world: World, call: Call) -> None:
    """Check the owner by its UID. A claim may have none, and claims own the kept CA: then the label counts."""
    found = world.server.find(call.kind, call.namespace, call.name)
    if found is None or world.cluster is None:
        return
    uid, metadata = world.cluster["metadata"]["uid"], found["metadata"]
    owners = {owner["uid"] for owner in metadata.get("ownerReferences", ())}
    if (call.kind is Kind.CLAIM and not owners) or KEPT_CA in metadata.get("labels", {}):
        owners = {metadata.get("labels", {}).get(CLUSTER_UID)}
    if owners & {user["metadata"]["uid"] for user in world.server.list(Kind.USER)}:
        return
    if call.kind is Kind.SECRET and not owners and TAKE_OVER in metadata.get("labels", {}):
        return
    # A restore releases and marks the claims of the clusters that it has replaced, also of a deleted EtcdCluster.
    replaced = call.kind is Kind.CLAIM and metadata.get("labels", {}).get(CLUSTER_ID) in world.lineage.earlier
    require(
        world,
        owners == {uid} or (replaced and bool(world.lineage.completed)),
        f"changes an object that it doesn't own: {call}",
    )


def _starts_safely(world: World, call: Call, *, late: bool) -> None:
    """Check that the new Pod may start.

    A call that was under way when the cluster bootstrapped may still say `new`: then the member's Secret decides. A
    removed member may be started once more while no quorum can report its removal.
    """
    if restores(call.body):
        in_place = "inPlace" in world.status or (bool(world.lineage.running) and bool(world.stale_kinds))
        asked = in_place or (bool(world.lineage.completed) and call.body["spec"]["containers"][0]["name"] == MARK)
        asked = asked or ("seal" in world.status and call.body["spec"]["containers"][0]["name"] == INSPECT)
        require(world, late or asked or not world.history.served, f"I16: restores a cluster with clients: {call}")
        return
    unsure = late or call.name in _leaving(world) or not actual_state(world).agreed or bool(world.unreachable)
    require(world, unsure or call.name not in world.history.removed, f"I8: starts a removed member: {call}")
    arguments = call.body["spec"]["containers"][0]["args"]
    if not world.bootstrapped or "--initial-cluster-state=new" not in arguments:
        return
    bootstrap_enabled = call.name in may_bootstrap(world, call.name)
    unsafe = bootstrap_enabled and call.name in world.history.served
    require(world, late and not unsafe, f"I4: `new` after bootstrap: {call}")


def _lets_clients_in(world: World, call: Call, *, late: bool) -> None:
    """Check that the member can't start over, that no later cluster overlooks its data, and that this is on two disks.

    The first two must have been so before this reconcile, because the steps of a plan don't wait for each other.
    """
    if not (late or {Kind.CLAIM, Kind.SECRET} & world.stale_kinds):
        secret = secret_data(world.observed, NAMESPACE, call.name).get(INITIAL_CLUSTER, BOOTSTRAP_DISABLED.encode())
        require(world, call.name not in _members_in(secret), f"clients reach a member that may still bootstrap: {call}")
        claim = world.observed.find(Kind.CLAIM, NAMESPACE, call.name)
        marked = claim is None or CLUSTER_ID in claim["metadata"]["labels"]
        require(world, marked, f"I17: clients reach a member whose claim isn't marked: {call}")
    if "restore" not in world.status or world.history.served & set(world.members) or late:
        return
    # Since the restore was committed, a user may have changed `replicas` or removed a member.
    committed = (
        each for each in world.statuses if "clusterID" in each and each["clusterID"] == world.status.get("clusterID")
    )
    named = next(committed, world.status)["membership"]
    had_data = {*actual_state(world).voters, *({*named["voters"]} & world.history.removed_by_user)}
    requested = min(world.replicas, world.replicas_when_restored)
    enough = len(had_data) >= min(2, requested, len(named["voters"]) + len(named.get("joining", ())))
    require(world, enough, f"I15: clients reach a restored cluster before two members have its data: {call}")


def _deletes_no_data(world: World, call: Call) -> None:
    """Check that a member's data is deleted only after the member, and never if it has to be kept."""
    claim, history = world.server.get(call.kind, call.namespace, call.name), world.history
    used = [process for process in world.etcd.processes.values() if process.claim == claim["metadata"]["uid"]]
    known = actual_state(world)
    if not world.bootstrapped:
        in_use = [process for process in used if process.pod not in known.without_pod]
        require(world, not in_use, f"I6: deletes a claim in use: {call}")
        return
    # A volume that was lost before its member ever started had no data.
    never_used = claim["status"]["phase"] == "Lost" and call.name not in known.started | history.served
    if claim["status"]["phase"] == "Pending" or never_used:
        return
    require(world, known.agreed, f"I7: deletes a claim while no quorum responds: {call}")
    require(world, call.name not in known.names, f"I6: deletes the claim of a member: {call}")
    require(world, all(process.pod in known.without_pod for process in used), f"I6: deletes a claim in use: {call}")
    if call.name in history.voted and world.cluster is not None:
        keep = world.cluster["spec"]["storage"]["whenScaled"] == "Retain"
        require(world, not keep, f"I6: deletes a claim that must be kept: {call}")
        require(
            world,
            call.name in history.removed_by_operator,
            f"I6: deletes the claim of a member that a user removed: {call}",
        )


def changed_settings(world: World, pod: Json) -> tuple[str, ...]:
    """Return which settings of the Pod have changed since it was created, including the size of its volume.

    The version that counts is the accepted one, with the snapshots that prepare for the next one.
    """
    if world.cluster is None:
        return ()
    spec, record = parse.cluster(world.cluster).spec, world.record
    claim = world.server.find(Kind.CLAIM, NAMESPACE, pod["metadata"]["name"])
    holds = None if claim is None else storage.volume_bytes(claim) or None
    etcd = replace(spec.etcd, snapshot_count=1) if record.force_snapshots else spec.etcd
    in_force = replace(
        spec,
        version=record.target_version or spec.version,
        etcd=etcd,
        tls=spec.tls_of(pod["metadata"]["name"]),
        storage=replace(spec.storage, volume_bytes=holds),
    )
    return changed_since(pod["metadata"]["annotations"][APPLIED_SETTINGS], in_force)


def _disrupts_nothing(world: World, call: Call) -> None:
    """Check that a Pod is deleted only if it has ended, can't start, is outdated, or its member leaves.

    A Pod that serves may only be deleted if a quorum remains.
    """
    body, known, record = world.server.get(call.kind, call.namespace, call.name), actual_state(world), world.record
    leaves = record.removing is not None and record.removing.member == call.name
    # With an outdated read of claims, the operator takes a volume for smaller than it is.
    changed = bool(changed_settings(world, body)) or world.stale_kinds == {Kind.CLAIM}
    changed = changed or (record.maintenance.turn is not None and record.maintenance.turn.member == call.name)
    secret = world.server.find(Kind.SECRET, call.namespace, call.name)
    changed = changed or (secret is not None and has_outdated_trust(parse.pod(body), parse.secret(secret)))
    force = call.grace_seconds == 0
    require(world, not (force and call.name in known.voters), f"I3: force-deletes the Pod of a voter: {call}")
    if "deletionTimestamp" in body["metadata"] or not world.replicas:
        return
    if call.name in known.healthy and not _is_unnoticed_quorum(world):
        remaining = known.healthy - {call.name} - _stopping(world)
        enough = len(remaining) >= quorum(known.size) or known.size == 1
        require(world, (leaves or changed) and enough, f"I3: stops a member that serves: {call}")
        reached = SERVING in body["metadata"]["labels"] and Kind.POD not in world.stale_kinds and known.size > 1
        # If a member doesn't answer the operator, the Pod's readiness says whether clients reach it.
        reached = reached and (call.name not in world.unreachable or is_ready(body))
        require(world, not reached, f"stops a member that still receives clients: {call}")
        return
    ended = body["status"]["phase"] in {"Failed", "Succeeded"}
    dispensable = call.name in known.learners or (call.name not in world.history.served and not known.runs(call.name))
    gone = call.name not in known.names and call.name not in record.all_members
    idle = _does_not_start(world, body)
    require(
        world, ended or leaves or dispensable or gone or idle or changed, f"I3, I7: disrupts a running cluster: {call}"
    )


def _is_unnoticed_quorum(world: World) -> bool:
    """Return whether no kubelet has found etcd ready yet, and expired certificates lock the operator out."""
    pods = (parse.pod(pod) for pod in world.server.list(Kind.POD) if pod["metadata"]["name"] in world.members)
    if world.nodes.silent or any(pod.etcd_ready for pod in pods):
        return False
    served = (world.etcd.files[one.pod].get("server.crt") for one in world.etcd.processes.values())
    return all(text and pki.expires_at(pki.certificates(text)[0]) <= world.server.now for text in served)


def _stopping(world: World) -> frozenset[str]:
    """Return the members that the operator has seen to be stopping. Their processes may still run."""
    pods = () if Kind.POD in world.stale_kinds else world.server.list(Kind.POD)
    return frozenset(pod["metadata"]["name"] for pod in pods if "deletionTimestamp" in pod["metadata"])


def is_ready(pod: Json) -> bool:
    """Return whether Kubernetes reports the Pod as ready."""
    return any(entry["type"] == "Ready" and entry["status"] == "True" for entry in pod["status"].get("conditions", ()))


def _does_not_start(world: World, pod: Json) -> bool:
    """Return whether a container keeps failing, or did when that was recorded, and no process runs."""
    containers = [*pod["status"].get("initContainerStatuses", ()), *pod["status"].get("containerStatuses", ())]
    reasons = {entry["state"].get("waiting", {}).get("reason") for entry in containers}
    failed = "CrashLoopBackOff" in reasons or world.record.volume_check(pod["metadata"]["name"]) is not None
    return failed and pod["metadata"]["uid"] not in world.etcd.processes


def _keeps_bootstrap_disabled(world: World, call: Call) -> None:
    """Check that bootstrap is never enabled again for a member that has run in the cluster."""
    text = call.body.get("data", {}).get(INITIAL_CLUSTER)
    if text is None or not world.bootstrapped:
        return
    before = world.server.copy()
    call.carry_out(before)
    granted = call.name in _members_in(secret_data(before, call.namespace, call.name)[INITIAL_CLUSTER])
    repeated = granted and call.name in world.history.served and call.name not in may_bootstrap(world, call.name)
    require(world, not repeated, f"I14: lets {call.name} bootstrap again: {call}")


def may_bootstrap(world: World, member: str) -> frozenset[str]:
    """Return the members that may start on an empty directory, according to the Secret of `member`."""
    return _members_in(secret_data(world.server, NAMESPACE, member).get(INITIAL_CLUSTER, BOOTSTRAP_DISABLED.encode()))


def _members_in(text: bytes) -> frozenset[str]:
    return members_of(text.decode())


def check_always(world: World) -> History:
    """Check what must be true at every moment, and return the history up to now."""
    if world.lineage.rewound:
        return world.history
    history, known = world.history, actual_state(world)
    repeated = history.served & {member_at(url) for url in world.etcd.first_starts}
    require(world, not repeated, f"I14: started on an empty directory under an old identity: {sorted(repeated)}")
    _one_cluster(world)
    for process in world.etcd.processes.values():
        own = process.data.name == process.member
        require(world, own, f"I8: {process.member} runs on the data of {process.data.name}")
        past = f"//{NAME}." not in process.client_url and not process.is_old
        require(world, not past, f"clients that read the member list reach {process.member} without the Service")
    running = [process.member for process in world.etcd.processes.values()]
    twice = {member for member in running if running.count(member) > 1}
    require(world, not twice, f"I8: two processes run as {sorted(twice)}")
    up = _ready_before_bootstrap(world)
    again = (
        Kind.POD not in world.stale_kinds and (_retired(world) - history.cleaned_up) & history.ready_before_bootstrap
    )
    require(world, world.bootstrapped or not again, f"I4: a cluster that has a leader is bootstrapped again: {again}")
    reached = [pod for pod in world.server.list(Kind.POD) if pod["metadata"]["labels"].get(SERVING) == TRUE]
    for pod in reached:
        name = pod["metadata"]["name"]
        require(world, name not in may_bootstrap(world, name), f"clients reach {name}, which may still bootstrap")
        require(world, name not in known.learners, f"clients reach {name}, which has no vote")
    in_charge = known.agreed and (world.bootstrapped or "inPlace" not in world.status) and not world.lineage.undone
    return replace(
        history,
        served=history.served | (known.started if reached else frozenset()),
        voted=history.voted | (known.started & frozenset(known.voters) if reached else frozenset()),
        removed=history.removed | (history.served - known.names if in_charge else frozenset()),
        # A replica that observed earlier may still choose the member that a user has just removed.
        removed_by_operator=history.removed_by_operator | (history.removed_by_user & _leaving(world)),
        named=_names(world),
        cleaned_up=_retired(world),
        ready_before_bootstrap=history.ready_before_bootstrap | up,
    )


def _ready_before_bootstrap(world: World) -> frozenset[str]:
    """Return the first members whose Pod is ready, which takes a leader, before the cluster ID is recorded."""
    if world.bootstrapped or "restore" in world.status:  # members of a restore can be given up until clients connect
        return frozenset()
    pods = (world.server.find(Kind.POD, NAMESPACE, name) for name in world.members)
    return frozenset(pod["metadata"]["name"] for pod in pods if pod is not None and is_ready(pod))


def check_at_rest(world: World) -> None:
    """Check what must be true once nothing changes any more.

    While the operator waits, the status says for what, and it reconciles again soon.
    """
    if world.cluster is None:
        return
    plan = world.status["plan"]
    action, blocked = plan["action"], plan["blocked"]
    require(world, bool(plan["message"]), f"L4: {action}, and the status doesn't say why")
    require(world, all(block["reason"] and block["message"] for block in blocked), f"L4: blocked by {blocked}")
    finds = {entry["type"]: entry["status"] for entry in world.status["conditions"]}
    require(world, finds["Blocked"] == str(bool(blocked)), f"L4: Blocked is {finds['Blocked']} by {blocked}")
    waits = action not in {"Stable", "Hibernated", "Sealed"} and not blocked
    soon = 0 < world.requeue_after <= SOON
    require(world, soon or not waits, f"L4: {action}, and the next reconcile is in {world.requeue_after} s")


def _one_cluster(world: World) -> None:
    leaders = [leader for leader in world.etcd.leaders if not _is_stranded(world, leader)]
    require(world, len(leaders) <= 1, f"I5: {len(leaders)} clusters have a leader at the same time")
    for leader in leaders:
        if "inPlace" in world.status and leader.member in world.lineage.attempts:
            require(world, world.record.is_fenced, "I5: the new cluster runs before the old one is stopped")
            continue
        if world.bootstrapped:
            same = f"{leader.data.cluster_id:x}" == world.status["clusterID"]
            require(world, same, "I5: a quorum runs under another cluster ID than the recorded one")
        lost = sorted(key for key, _ in owed(world) - writes_in(leader.data))
        require(world, not lost, f"I9: acknowledged writes are lost: {lost}")


def _is_stranded(world: World, leader: Process) -> bool:
    """Return whether a cluster that was given up still runs on a node that can't be reached.

    It is a first start, which never had clients, or a user has wrongly said that its nodes are switched off.
    """
    given_up = leader.member in _retired(world) and leader.member not in world.history.served
    lied_about = world.lineage.misled and hex_id(leader.data.cluster_id) != world.status.get("clusterID")
    return (given_up or lied_about) and world.nodes.sandboxes[leader.pod].node in world.nodes.silent


def _names(world: World) -> tuple[str, ...]:
    """Return every name that was ever recorded, in that order."""
    named, present = world.history.named, world.record.all_members
    again = (set(present) & _retired(world)) - actual_state(world).names
    # Without a quorum, `recover` records every member that has a Secret, so that the restore reads its volume.
    is_guessed = world.record.recovered and "inPlace" in world.status and again.isdisjoint(world.lineage.attempts)
    require(world, not again or is_guessed, f"a name is used again: {sorted(again)}")
    return (*named, *(name for name in present if name not in named))


def _leaving(world: World) -> frozenset[str]:
    """Return the member that is recorded as being removed. Whoever removes it, the operator wanted that."""
    leaving = world.record.removing
    return frozenset() if leaving is None else frozenset({leaving.member})


def _retired(world: World) -> frozenset[str]:
    """Return every member that was ever pending cleanup."""
    return world.history.cleaned_up | {former.member for former in world.record.pending_cleanup}
