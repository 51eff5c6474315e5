"""The real state of the simulated etcd, whatever the operator sees of it."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from etcd_operator.etcd.errors import hex_id
from tests.simulation import network

if TYPE_CHECKING:
    from etcd_operator.etcd.client import Member
    from tests.simulation.raft import DataDirectory
    from tests.simulation.world import World


@dataclass(frozen=True, slots=True)
class ActualState:
    """The member list, by member name: as the leader has it, or the most up-to-date member if there is no leader.

    `agreed` is whether there is a leader. `running` are the members whose processes can serve and hear that leader.
    `without_pod` are the processes, by Pod, whose Pod is gone.
    """

    agreed: bool
    members: dict[str, Member]
    running: frozenset[str]
    without_pod: frozenset[str]

    @property
    def names(self) -> frozenset[str]:
        """All members."""
        return frozenset(self.members)

    @property
    def voters(self) -> frozenset[str]:
        """The members that vote."""
        return frozenset(name for name, member in self.members.items() if not member.is_learner)

    @property
    def learners(self) -> frozenset[str]:
        """The members that don't vote yet."""
        return self.names - self.voters

    @property
    def started(self) -> frozenset[str]:
        """The members that have ever run."""
        return frozenset(name for name, member in self.members.items() if member.started)

    @property
    def healthy(self) -> frozenset[str]:
        """The voters that can serve."""
        return self.voters & self.running

    @property
    def size(self) -> int:
        """How many members vote."""
        return len(self.voters)

    def runs(self, name: str) -> bool:
        """Return whether a member's process is in touch with the leader."""
        return name in self.running

    def name_of(self, member_id: int) -> str:
        """Return a member's name; its ID if it isn't listed."""
        found = (name for name, member in self.members.items() if member.id == member_id)
        return next(found, hex_id(member_id))


def member_at(url: str) -> str:
    """Return the name of the member with this peer URL."""
    return url.partition("://")[2].partition(".")[0].partition(":")[0]


def actual_state(world: World) -> ActualState:
    """Return the state at this moment. Once a cluster ID is recorded, only that cluster counts.

    While a restore in place has none recorded, only the data of the recorded members counts.
    """
    etcd = world.etcd
    recorded = world.status.get("clusterID")
    named = world.record.all_members if recorded is None and "inPlace" in world.status else None

    def counts(data: DataDirectory) -> bool:
        return recorded in {None, hex_id(data.cluster_id)} and (named is None or data.name in named)

    leader = next((one for one in etcd.leaders if counts(one.data)), None)
    stored = sorted(filter(counts, etcd.stored.values()), key=lambda data: data.log.up_to_date)
    known = stored if leader is None else [leader.data]
    listed = known[-1].log.members if known else ()
    by_id = {member.id: member_at(member.peer_urls[0]) for member in listed}
    heard = (
        process
        for process in etcd.processes.values()
        if (process.serving or etcd.reads_ok(process)) and etcd.leader_of(process) is not None
    )
    return ActualState(
        agreed=leader is not None and etcd.leader_of(leader) is not None,
        members={by_id[member.id]: member for member in listed},
        running=frozenset(by_id[process.data.member_id] for process in heard if process.data.member_id in by_id),
        without_pod=frozenset(pod for pod, one in etcd.processes.items() if network.has_no_pod(world.server, one)),
    )
