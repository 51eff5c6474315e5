"""Rules about data that has come back from an earlier time (docs/adr/0016-rollbacks.md).

| rule | what must be true |
| --- | --- |
| B1 | DataRolledBack is true only if volumes were put back, or Kubernetes was, and a voter lacks the newest write |
| B2 | until a user decides, no member with the old data gets traffic, and the status isn't green |
| B3 | until a user decides, etcd's members don't change, and no claim is deleted |
| B4 | no claim with the lost writes is ever deleted |
"""

from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.ownership import ACCEPT_ROLLBACK, SERVING
from tests.simulation.changes import Change
from tests.simulation.invariants import require, succeeds
from tests.simulation.kube_client import Verb
from tests.simulation.lineage import writes_in
from tests.simulation.scenario import NAMESPACE


def check_call(world, call):
    """Check a call of the operator just before it is carried out."""
    if isinstance(call, Change):
        require(world, not _is_undecided(world), f"B3: changes a cluster with old data: {call}")
        return
    if not succeeds(world, call):
        return
    match call.verb, call.kind:
        case Verb.PATCH, Kind.CLUSTER:
            said = {each["type"]: each["status"] for each in call.body["status"].get("conditions", ())}
            is_true = said.get("DataRolledBack") != "True" or bool(world.lineage.put_back) or _was_rewound(world)
            require(world, is_true, "B1: reports a rollback that didn't happen")
            is_green = said.get("Available") == "True" and not world.stale_kinds
            require(world, not (is_green and _is_undecided(world)), "B2: Available with old data")
        case Verb.PATCH, Kind.POD if call.body["metadata"].get("labels", {}).get(SERVING):
            require(world, not _is_undecided(world), f"B2: sends clients to old data: {call}")
        case Verb.DELETE, Kind.CLAIM:
            require(world, not _is_undecided(world), f"B3: deletes a claim of a cluster with old data: {call}")
            data = world.etcd.stored.get(world.server.get(Kind.CLAIM, NAMESPACE, call.name)["metadata"]["uid"])
            has_them = data is not None and world.lineage.undone & writes_in(data)
            require(world, not has_them, f"B4: deletes the claim with the lost writes: {call}")


def _is_undecided(world):
    """Return whether a quorum with old data has a leader, and no user has accepted that or restored the cluster."""
    if not world.lineage.undone or world.cluster is None or world.stale_kinds:
        return False
    leads = any(leader.member in world.lineage.put_back for leader in world.etcd.leaders)
    return leads and ACCEPT_ROLLBACK not in world.cluster["metadata"].get("annotations", {})


def _was_rewound(world):
    """Return whether a restore ran again on a new volume, because its claim was put back to before it was bound."""
    claims = (world.server.find(Kind.CLAIM, NAMESPACE, name) for name in world.record.voters)
    stored = (world.etcd.stored.get(claim["metadata"]["uid"]) for claim in claims if claim is not None)
    return world.lineage.rewound and any(data and world.lineage.newest_write not in writes_in(data) for data in stored)
