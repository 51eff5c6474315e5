"""Rules about what the status says.

| rule | what must be true |
| --- | --- |
| S1 | clients can write while the status is Available, and all voters are healthy unless it is Degraded |
| S2 | a request that waits says so: a rotation, a defragmentation, a restore, another size, version or volume |
| S3 | the reason of each blocker is true (reasons.py) |
| S4 | the cluster ends as specified |
| S5 | where the operator only probes, a reconcile would change neither the status nor anything else |
| S6 | the plan begins with the wait for other clusters only if all voters serve |
| S7 | without an accident, there is no unexpected blocker, and the health conditions stay true (routine.py) |
| S8 | each blocker has a way out: none is left once a user has done what the status says (user.py) |
| S9 | a blocker that points to recovery options has some |
"""

import json
import re
from dataclasses import replace
from datetime import timedelta

from etcd_operator.api.certificates import ROTATE_CA
from etcd_operator.api.conditions import BlockReason
from etcd_operator.controllers.probe import PRECISION
from etcd_operator.resources.ca_secret import read_ca
from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.ownership import DEFRAGMENT, REPLACE
from etcd_operator.resources.secret import MINIMUM_REVISION
from tests.simulation import auth_invariants, invariants, outcomes, rotations, streams, tls_modes
from tests.simulation.actual_state import actual_state
from tests.simulation.invariants import is_ready, require
from tests.simulation.kube_client import Call
from tests.simulation.kubernetes import merged, secret_data
from tests.simulation.scenario import NAME, NAMESPACE, nothing
from tests.simulation.walk import truth

_STOP_EVERYTHING = {
    BlockReason.PAUSED,
    BlockReason.NO_QUORUM,
    BlockReason.EARLIER_VOLUMES,
    BlockReason.DATA_ROLLED_BACK,
    BlockReason.CORRUPT,
    BlockReason.STALE_OBJECT,
    BlockReason.STATUS_LOST,
}
"""These blockers say themselves that nothing else happens."""

_LOCKED_OUT = ("change the members", BlockReason.CA_UNUSABLE)
"""The blocker that replaces NoQuorum if an earlier CA is the likely cause."""


def saved_by(world, call):
    """Return the status of the EtcdCluster that the call saves from current reads; None for any other call."""
    is_status = isinstance(call, Call) and call.kind is Kind.CLUSTER and call.status
    is_saved = is_status and not world.stale_kinds and invariants.succeeds(world, call)
    return merged(world.status, call.body["status"]) if is_saved else None


def offers_what_it_points_to(world, status):
    """Check that each blocker that points to recovery options has some, unless the user has already chosen one."""
    options = status.get("recovery", {})
    for each in () if "inPlace" in status else status["plan"]["blocked"]:
        if "status.recovery" in each["message"] or "recovery options" in each["message"]:
            require(world, "\n1. " in options.get("plan", ""), f"S9: {each['reason']} points to missing options")
    for name in re.findall(r"status\.recovery\.(\w+)", f"{options.get('plan')} {status['plan']}"):
        require(world, name in options or "inPlace" in status, f"S9: status.recovery.{name} is named, but missing")


def is_green_only_if_true(world, status):
    """Check the conditions Available and Degraded."""
    said = {each["type"]: each["status"] for each in status["conditions"]}
    if said["Available"] != "True":
        return
    known = actual_state(world)
    require(world, known.agreed, "S1: Available, but there is no quorum")
    require(world, not world.etcd.alarms, f"S1: Available, but etcd has the alarm {sorted(world.etcd.alarms)}")
    require(world, world.server.find(Kind.SERVICE, NAMESPACE, NAME), "S1: Available, but there is no Service")
    reached = (world.server.get(Kind.POD, NAMESPACE, name) for name in truth.with_clients(world))
    require(world, any(map(is_ready, reached)), "S1: Available, but the Service has no ready member")
    if said["Degraded"] == "False":
        unhealthy = sorted(known.voters - known.healthy - {*status["membership"].get("joining", ())})
        require(world, not unhealthy, f"S1: not Degraded, but {unhealthy} don't serve")


def queue_hides_nothing(world):
    """Check a cluster that says that it waits for its turn, once nothing changes any more."""
    plan = world.status["plan"]
    if re.match(r"the \w+ is waiting: other clusters come first", plan["message"]):
        unhealthy = sorted({*world.record.voters} - actual_state(world).healthy)
        require(world, not unhealthy, f"S6: the plan only reports the queue, but {unhealthy} don't serve")


def probes_miss_nothing(world):
    """Reconcile a copy of the world. Only the hourly minimum revision in a member's Secret waits for the resync."""
    if world.probing is None or world.server.now + world.set_back >= world.probing.until - timedelta(seconds=PRECISION):
        return
    other = replace(
        world.copy(), probing=None, scenario=replace(world.scenario, always=nothing, each_call=lambda *_: None)
    )
    other.tick()
    is_routine = any(MINIMUM_REVISION in getattr(call, "body", {}).get("data", {}) for call in other.calls)
    missed = [str(call) for call in other.calls if not _reports_restore(call)]
    require(world, is_routine or not missed, f"S5: the probes have missed: {'; '.join(missed)}")


def _reports_restore(call):
    """Return whether the call comes from the reconciler of an EtcdRestore, which polls and doesn't depend on probes."""
    if not isinstance(call, Call):
        return False
    if call.kind is Kind.EVENT:
        return call.body["regarding"]["kind"] == "EtcdRestore"
    return call.kind is Kind.RESTORE and call.status


def says_what_waits(world):
    """Check that the status mentions each request that isn't fulfilled, once nothing changes any more."""
    status, spec = world.status, world.cluster["spec"]
    for body in truth.open_restores(world):
        require(world, bool(body.get("status", {}).get("message")), "S2: an EtcdRestore waits without a message")
    reasons = {blocker["reason"] for blocker in status["plan"]["blocked"]}
    if any((each["action"], each["reason"]) == _LOCKED_OUT for each in status["plan"]["blocked"]):
        reasons.add(BlockReason.NO_QUORUM)
    if reasons & _STOP_EVERYTHING or world.record.is_fenced or world.record.is_sealed or not world.bootstrapped:
        return
    names_learner = any(f"learner {name}" in status["plan"]["message"] for name in world.unreachable)
    if world.record.is_guest:
        names_pod = any(f"waiting for {name}" in status["plan"]["message"] for name in world.nodes.stalled)
        says = reasons or status["adoption"].get("next") or names_pod or names_learner
        require(world, bool(says), f"S2: the adoption waits: {status['plan']}")
        return
    text = json.dumps([status["plan"], status.get("warnings"), status["conditions"]]).lower()
    annotations = world.cluster["metadata"].get("annotations", {})
    peer = spec["tls"]["peer"].replace("Adopted", "Mutual")
    peer_ca = secret_data(world.server, NAMESPACE, rotations.PEER_CA)
    has_peer_ca = peer_ca and peer == "Mutual" == status["tls"]["peer"]
    rotated = read_ca(peer_ca).request if has_peer_ca else None
    asked = peer, spec["tls"]["client"], spec["tls"]["client"]
    waiting = {
        "tls": tuple(status["tls"][key] for key in ("peer", "client", "announced")) != asked and not reasons,
        "rotat": has_peer_ca
        and annotations.get(ROTATE_CA, rotated) != rotated
        and not rotations.rotation(world)
        and BlockReason.CA_UNUSABLE not in reasons,
        "defragment": annotations.get(DEFRAGMENT) not in (None, world.record.maintenance.request),
        "replicas": len(world.members) != world.replicas and not reasons and not names_learner,
        "replace": annotations.get(REPLACE) in world.members and not reasons,
        "version": world.record.target_version != spec["version"] and not reasons,
    }
    for word, waits in waiting.items():
        require(world, not waits or word in text, f"S2: a request waits, and the status says nothing of '{word}'")


def is_as_specified(world):
    """Check a cluster that has no blocker, after all faults have ended."""
    plan = world.status["plan"]
    require(world, plan["action"] == "Stable", f"S4: waits forever: {plan['action']}: {plan['message']}")
    require(world, not truth.open_restores(world), "S4: Stable, but an EtcdRestore hasn't ended")
    require(world, not rotations.rotation(world), "S4: Stable, but a rotation hasn't ended")
    requested = world.cluster["metadata"].get("annotations", {}).get(REPLACE)
    require(world, requested not in world.members, f"S4: Stable, but {requested} wasn't replaced")
    require(world, not world.record.maintenance.moving, "S4: Stable, but a move hasn't ended")
    enabled = auth_invariants.store_of(world).enabled
    # An export may be from before spec.auth was set, and without that field the operator leaves etcd's setting alone.
    wanted = (
        world.cluster["spec"].get("auth", {"enabled": enabled and bool(world.record.replaces)}).get("enabled", False)
    )
    require(world, enabled == wanted, "S4: Stable, but authentication is not as specified")
    unready = [each for each in world.status.get("auth", {}).get("users", ()) if each["reason"] != "Ready"]
    require(world, not (wanted and unready), f"S4: Stable, but these users aren't ready: {unready}")
    require(
        world, streams.reason(world) in (None, "Streaming"), f"S4: Stable, but the stream is {streams.reason(world)}"
    )
    _has_its_service_and_passwords(world)
    outcomes.healthy(world.replicas, kept=outcomes.ANY)(world)
    tls_modes.has_its_modes(world)


def _has_its_service_and_passwords(world):
    wanted, found = world.cluster["spec"].get("service", {}), world.server.get(Kind.SERVICE, NAMESPACE, NAME)
    present = found["spec"] | found["spec"]["ports"][0]
    is_right = all(present.get(key) == wanted[key] for key in wanted.keys() - {"labels", "annotations"})
    is_right &= found["metadata"]["labels"].get("team") == wanted.get("labels", {}).get("team")
    require(world, is_right, f"S4: Stable, but the Service is {found}")
    if any(each["name"] == "audit" for each in world.status.get("auth", {}).get("users", ())):
        chosen = secret_data(world.server, NAMESPACE, "audit-password")["password"].decode().strip()
        username = auth_invariants.secrets_of_users(world)["audit"]["username"]
        is_right = auth_invariants.store_of(world).passwords[username] == chosen
        require(world, is_right, "S4: Stable, but etcd doesn't have the chosen password")
