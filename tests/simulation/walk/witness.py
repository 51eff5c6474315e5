"""Rules about damaged and outdated data. They depend on what the operator has found out, so a witness remembers that.

| rule | what must be true |
| --- | --- |
| D1 | the operator never deletes the last volume with undamaged data |
| D2 | a member that is known to be in the minority gets no clients, and the trusted majority does |
| D3 | a restore takes no volume that is known to be bad while a good one is there, unless the user has named it |
"""

from dataclasses import dataclass, field, replace

from etcd_operator.etcd.errors import hex_id
from etcd_operator.etcd.quorum import quorum
from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.ownership import SERVING
from tests.simulation.actual_state import actual_state
from tests.simulation.invariants import require, succeeds
from tests.simulation.kube_client import Call, Verb
from tests.simulation.lineage import owed, writes_in
from tests.simulation.walk import truth


@dataclass(slots=True)
class Witness:
    """What has happened in one history.

    `known_damaged` are the UIDs of claims that the status has shown to differ from a trusted majority, and
    `known_outdated` those that it has shown to be put back. `put_back` has the writes that each member lost that way.
    `unaccepted` has those that a quorum lacks, by cluster ID, until a user accepts that. The members in `leaving` were
    already on their way out when another one was damaged. `sources` are the restores that have chosen a volume.
    The writes in `without_trace` were only on volumes that were put back, and the operator never saw their revisions.
    """

    known_damaged: set[str] = field(default_factory=set)
    known_outdated: set[str] = field(default_factory=set)
    put_back: dict[str, frozenset] = field(default_factory=dict)
    unaccepted: dict[str, frozenset] = field(default_factory=dict)
    without_trace: frozenset = frozenset()
    leaving: set[str] = field(default_factory=set)
    sources: set[str] = field(default_factory=set)

    def follow(self, world):
        """Take note of this moment. Raises Violated."""
        self._follow_rollback(world)
        if self.put_back or world.record.maintenance.hashes.groups:
            self._learn(world)
        run = world.record.in_place
        if run is not None and run.uid not in self.sources:
            restore = run.other.restore
            if restore is not None and restore.volume is not None and run.phase in {"Preparing", "Restoring"}:
                self.sources.add(run.uid)
                self._takes_a_good_volume(world, world.lineage.asked[run.uid], restore.volume.claim)

    def check_call(self, world, call):
        """Check a call of the operator just before it is carried out."""
        if not isinstance(call, Call) or not succeeds(world, call):
            return
        match call.verb, call.kind:
            case Verb.DELETE, Kind.CLAIM:
                self._keeps_good_data(world, call)
            case Verb.PATCH, Kind.POD if call.body["metadata"].get("labels", {}).get(SERVING) and not world.stale_kinds:
                require(world, call.name not in self.minority(world), f"D2: sends clients to the minority: {call}")

    def check_at_rest(self, world):
        """Check who gets clients once the operator has had time to act."""
        minority, known, reached = self.minority(world), actual_state(world), set(truth.with_clients(world))
        if not minority or not known.agreed or world.cluster["spec"]["paused"] or world.server.has_policy:
            return
        require(world, not minority & reached, f"D2: the minority {sorted(minority & reached)} gets clients")
        majority = (known.healthy & {*world.record.maintenance.hashes.trusted}) - {*truth.damaged(world)}
        is_stopped = world.etcd.alarms or world.record.is_fenced or world.record.rolled_back or world.unreachable
        if len(majority) >= quorum(known.size) and not is_stopped:
            require(world, majority <= reached, f"D2: {sorted(majority - reached)} of the majority get no clients")

    def minority(self, world):
        """Return the voters that are known to be damaged."""
        found = truth.volumes(world) if self.known_damaged else {}
        return {name for name in world.members if name in found and found[name].uid in self.known_damaged}

    def _follow_rollback(self, world):
        """Tell the lineage when a leader lacks writes because its volume was put back. No operator can prevent that."""
        lineage, rollback = world.lineage, world.record.rollback
        for leader in world.etcd.leaders if self.put_back and not lineage.undone else ():
            lost = (owed(world) - writes_in(leader.data)) & frozenset().union(*self.put_back.values())
            if not lost or hex_id(leader.data.cluster_id) != lineage.cluster_id:
                continue
            if leader.data.log.revision >= truth.seen_revision(world):  # nor notice it
                world.lineage = replace(lineage, discarded=lineage.discarded | lost)
            else:
                behind = {one.member for one in (leader, *world.etcd.followers(leader))}
                world.lineage = replace(lineage, undone=lost, put_back=frozenset(behind | self.put_back.keys()))
                self.unaccepted[lineage.cluster_id] = lost
        if rollback is not None and not world.record.rolled_back:
            self.unaccepted.pop(hex_id(world.record.cluster_id or 0), None)

    def _learn(self, world):
        record, found = world.record, truth.volumes(world)
        hashes = record.maintenance.hashes
        if hashes.groups and len({*hashes.groups[0]} & {*hashes.trusted}) >= quorum(len(record.voters)):
            others = (found[name] for group in hashes.groups[1:] for name in group if name in found)
            self.known_damaged |= {volume.uid for volume in others if volume.is_damaged}
        if record.rolled_back:
            behind = (name for name in record.rolled_back.behind if name in self.put_back and name in found)
            self.known_outdated |= {found[name].uid for name in behind}
        elif record.rollback is not None:  # a user has accepted their data
            self.known_outdated.clear()

    def _keeps_good_data(self, world, call):
        found = truth.volumes(world, world.lineage.cluster_id)
        good = [name for name, volume in found.items() if not volume.is_damaged]
        is_last = good == [call.name] and call.name in world.history.voted - self.leaving
        require(world, not is_last, f"D1: deletes the last volume with undamaged data: {call}")

    def _takes_a_good_volume(self, world, request, claim):
        source = request.source.volumes
        found = truth.volumes(world, hex_id(source.cluster_id))
        if source.claim_name is not None or claim not in found:
            return
        taken, lost = found[claim], self.unaccepted.get(hex_id(source.cluster_id), frozenset())
        good = [
            volume
            for name, volume in found.items()
            if not volume.is_damaged
            and volume.node not in request.stopped_nodes
            and name not in (*world.history.removed, *request.skip_volumes)
        ]
        is_wrong = taken.uid in self.known_damaged and any(volume.uid not in self.known_outdated for volume in good)
        require(world, not is_wrong, f"D3: restores from {claim}, which is known to be damaged")
        is_wrong = taken.uid in self.known_outdated and any(lost & (volume.writes - taken.writes) for volume in good)
        require(world, not is_wrong, f"D3: restores from {claim}, which is known to be outdated")
