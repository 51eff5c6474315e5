"""The simulated etcd: processes with data directories that form a cluster, elect leaders, commit entries and exit."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING

from tests.simulation import network
from tests.simulation.databases import INCONSISTENT, Database, checks_at_start
from tests.simulation.process import Exit
from tests.simulation.raft import ClusterVersionSet, DowngradeSet, Elected, Published, Put
from tests.simulation.reconfiguration import ContactedMember
from tests.simulation.start import create_process, first_data
from tests.simulation.volumes import EMPTY, initialised, with_wal

if TYPE_CHECKING:
    from collections.abc import Mapping
    from datetime import datetime

    from tests.simulation.kubernetes import ApiServer
    from tests.simulation.process import Launch, Process
    from tests.simulation.raft import DataDirectory, Entry
    from tests.simulation.source import Source
    from tests.simulation.volumes import Files

Link = frozenset[str]
"""Two processes, by the UIDs of their Pods."""

REMOVED = Exit(0, "the member has been permanently removed from the cluster")
LOST_ENTRIES = "panic: tocommit({0}) is out of range [lastIndex({1})]. Was the raft log corrupted, truncated, or lost?"
"""How etcd panics if its leader knows that it had more entries."""


class NoLeader(Exception):  # noqa: N818 - not an error of etcd: it doesn't answer
    """No quorum agrees, so the caller gets no answer."""


@dataclass(frozen=True, slots=True)
class Leadership:
    """The leader of a cluster: its Pod, and how many entries it knows each member to have.

    `matches` is by member ID, and empty after an election.
    """

    pod: str
    matches: Mapping[int, int] = field(default_factory=dict)


@dataclass(slots=True)
class Etcd:
    """Every etcd process and every volume.

    `volumes` and `stored` have the files on each volume, and etcd's data in them, by the UID of the claim. A process
    whose files are deleted continues in memory and stores nothing. `links` are the open connections between members,
    and since when they are open. `exits` says how processes exited on their own, by Pod. `files` has what each Pod
    mounts of its Secret; certificates are read from there at each handshake.

    Members in `cut` are disconnected from their peers. Those in `slow` receive no log entries. Those in `mute` take
    part, but don't serve clients yet, like an etcd that got its own announcement in a snapshot. `damaged` says how
    every start on a volume ends. `first_starts` are the peer URLs of members that started on an empty directory in this
    tick. `databases` are by the UID of the claim, and `alarms` are those of the cluster `alarms_of`, which has started
    a process last. `other_alarms` are by the IDs of the others. Followers in `woken` answer Status as the leader of the
    previous term, like one that hung during an election. HashKV fails for the members in `unhashable`.
    `source` is how the old members of an adoption run, if there is one.
    """

    server: ApiServer
    processes: dict[str, Process] = field(default_factory=dict)
    volumes: dict[str, Files] = field(default_factory=dict)
    stored: dict[str, DataDirectory] = field(default_factory=dict)
    leads: dict[int, Leadership] = field(default_factory=dict)
    links: dict[Link, datetime] = field(default_factory=dict)
    exits: dict[str, Exit] = field(default_factory=dict)
    files: dict[str, Mapping[str, bytes]] = field(default_factory=dict)
    cut: frozenset[str] = frozenset()
    slow: frozenset[str] = frozenset()
    mute: frozenset[str] = frozenset()
    woken: frozenset[str] = frozenset()
    damaged: dict[str, Exit] = field(default_factory=dict)
    first_starts: tuple[str, ...] = ()
    databases: Mapping[str, Database] = field(default_factory=dict)
    alarms: frozenset[str] = frozenset()
    alarms_of: int = 0
    other_alarms: Mapping[int, frozenset[str]] = field(default_factory=dict)
    unhashable: frozenset[str] = frozenset()
    source: Source | None = None

    def copy(self, server: ApiServer) -> Etcd:
        """Return a copy that uses `server` and changes independently."""
        return replace(
            self,
            server=server,
            processes=dict(self.processes),
            volumes=dict(self.volumes),
            stored=dict(self.stored),
            leads=dict(self.leads),
            links=dict(self.links),
            exits=dict(self.exits),
            files=dict(self.files),
            damaged=dict(self.damaged),
        )

    @property
    def leaders(self) -> list[Process]:
        """The leaders of all clusters."""
        return [self.processes[lead.pod] for lead in self.leads.values()]

    def launch(self, launch: Launch) -> Process | Exit:
        """Start a process and return it; an `Exit` if it ends at once."""
        self.exits.pop(launch.pod, None)
        self.files[launch.pod] = launch.files
        if launch.claim in self.damaged:
            return self.damaged[launch.claim]
        used = initialised(self.volumes[launch.claim])
        process = create_process(launch, self.stored[launch.claim] if used else None)
        if isinstance(process, Exit):
            return process
        reached = [
            other
            for other in self.processes.values()
            if (not used or (self.databases and other.data.cluster_id == process.data.cluster_id))
            and self._connected(process, other)
        ]
        flaws = {self.database(one).flaw for one in (process, *reached)}
        if used and len(flaws) > 1 and checks_at_start(launch.flags):
            return INCONSISTENT
        if self.databases:  # a new member gets the leader's database
            origin = process if used else next(iter(self.leaders), process)
            self.set_database(process, self.database(origin))
        if not used:
            data = first_data(process, launch, reached)
            if isinstance(data, Exit):
                return data
            process = replace(process, data=data)
            self.first_starts = (*self.first_starts, process.peer_url)
        self._save(process, process.data)
        if (identifier := process.data.cluster_id) != self.alarms_of:
            self.other_alarms = {**self.other_alarms, self.alarms_of: self.alarms}
            self.alarms, self.alarms_of = self.other_alarms.get(identifier, frozenset()), identifier
        return process

    def alarms_in(self, data: DataDirectory) -> frozenset[str]:
        """Return the alarms that are saved on a volume."""
        return self.alarms if data.cluster_id == self.alarms_of else self.other_alarms.get(data.cluster_id, frozenset())

    def database(self, process: Process) -> Database:
        """Return the database of a process."""
        return self.databases.get(process.claim, Database())

    def set_database(self, process: Process, database: Database) -> None:
        """Replace the database of a process."""
        self.databases = {**self.databases, process.claim: database}

    def kill(self, pod: str) -> None:
        """End the process of a Pod, if there is one."""
        self.processes.pop(pod, None)
        self.links = {link: since for link, since in self.links.items() if pod not in link}
        self.leads = {identifier: lead for identifier, lead in self.leads.items() if lead.pod != pod}

    def empty(self, claim: str) -> None:
        """Delete everything on a volume."""
        self.volumes[claim] = EMPTY
        self.stored.pop(claim, None)
        self.damaged.pop(claim, None)

    def remove_volume(self, claim: str) -> None:
        """Remove a volume."""
        self.volumes.pop(claim, None)
        self.stored.pop(claim, None)
        self.damaged.pop(claim, None)

    def settle(self) -> None:
        """Let the members exchange messages until nothing changes: connect, elect, replicate and publish.

        Members that learn of their removal exit.
        """
        self._connect()
        for identifier in {process.data.cluster_id for process in self.processes.values()}:
            leader = self._leader(identifier) or self._elect(identifier)
            if leader is None:
                self.leads.pop(identifier, None)
                continue
            group = [leader.pod, *(process.pod for process in self.followers(leader))]
            for pod in group:
                self._publish(leader.pod, pod)
            self._agree_on_version(leader.pod, group)
            for pod in group:
                self._follow(leader.pod, pod)
        for process in [one for one in self.processes.values() if self._knows_of_its_removal(one)]:
            self._end(process, REMOVED)

    def leader_of(self, process: Process) -> Process | None:
        """Return the leader that a process hears and a quorum follows; None if there is none."""
        leader = self._leader(process.data.cluster_id)
        if leader is None:
            return None
        is_linked = frozenset((leader.pod, process.pod)) in self.links
        follows = is_linked and leader.data.log.member(process.data.member_id) is not None
        return leader if process.pod == leader.pod or follows else None

    def put(self, process: Process, key: bytes, value: bytes) -> bool:
        """Write through a member, and return whether the write is acknowledged.

        Only as many members have it afterwards as are needed to acknowledge it.
        """
        if any(self.database(one).size > one.quota for one in self.processes.values()):
            self.alarms |= {"NOSPACE"}
        if self.alarms:
            return False
        try:
            leader = self.require_leader(process)
            self.commit(leader, Put(leader.data.log.term, key, value))
        except NoLeader:
            return False
        return True

    def reads_ok(self, process: Process) -> bool:
        """Return whether a linearizable read on this process would succeed, even if it doesn't serve clients yet."""
        leader = self.leader_of(process)
        return leader is not None and process.data.log == leader.data.log

    def require_leader(self, process: Process) -> Process:
        """Return the leader that a process hears. Raises NoLeader."""
        leader = self.leader_of(process)
        if leader is None:
            raise NoLeader
        return leader

    def commit(self, leader: Process, entry: Entry) -> DataDirectory:
        """Commit an entry on the leader and on as few others as possible, and return the leader's data.

        Raises NoLeader if too few others can take it.
        """
        others = leader.data.log.quorum - 1
        voters = [voter for voter in self._voters(leader) if voter.member not in self.slow]
        if len(voters) < others:
            raise NoLeader
        leader = self._save(leader, leader.data.and_then(entry))
        for voter in voters[:others]:
            self._follow(leader.pod, voter.pod)
        return leader.data

    def transfer_leadership(self, leader: Process, target: Process) -> None:
        """Bring a follower up to date and let it lead. Raises NoLeader if the log doesn't reach it."""
        if target.member in self.slow:
            raise NoLeader
        self._follow(leader.pod, target.pod)
        self._lead(self.processes[target.pod])

    def view_of(self, process: Process) -> ContactedMember:
        """Return how a member judges changes: by its log, and by how long it has been connected to the others."""
        connected = {
            peer.data.member_id: (self.server.now - self.links[frozenset({process.pod, peer.pod})]).total_seconds()
            for peer in self.peers(process)
        }
        return ContactedMember(process.data.member_id, process.data.log, connected)

    def peers(self, process: Process) -> list[Process]:
        """Return the other members of its cluster to which a process is connected."""
        linked = (self.processes[pod] for link in self.links if process.pod in link for pod in link - {process.pod})
        return sorted(linked, key=lambda other: other.data.member_id)

    def followers(self, leader: Process) -> list[Process]:
        """Return the members that the leader is connected to and has in its list."""
        return [peer for peer in self.peers(leader) if leader.data.log.member(peer.data.member_id) is not None]

    def _connect(self) -> None:
        """Open the connections that are possible within each cluster, and close all others."""
        before, self.links = self.links, {}
        every = list(self.processes.values())
        for place, one in enumerate(every):
            for other in every[place + 1 :]:
                link = frozenset({one.pod, other.pod})
                if one.data.cluster_id == other.data.cluster_id and (
                    self._connected(one, other) or (link in before and self._stay_connected(one, other))
                ):
                    self.links[link] = before.get(link, self.server.now)

    def _stay_connected(self, one: Process, other: Process) -> bool:
        """Return whether an open connection remains although the Pod of one end is gone."""
        apart = {one.member, other.member} & self.cut
        return not apart and any(network.has_no_pod(self.server, process) for process in (one, other))

    def _connected(self, one: Process, other: Process) -> bool:
        return not {one.member, other.member} & self.cut and network.connected(self, one, other)

    def _leader(self, identifier: int) -> Process | None:
        """Return the leader of a cluster if it is a voter and a quorum follows it."""
        lead = self.leads.get(identifier)
        leader = None if lead is None else self.processes[lead.pod]
        if leader is None or not leader.data.votes:
            return None
        log, own = leader.data.log, leader.pod
        linked = (one for pod, one in self.processes.items() if frozenset((own, pod)) in self.links)
        return leader if 1 + sum(one.data.member_id in log.voters for one in linked) >= log.quorum else None

    def _voters(self, process: Process) -> list[Process]:
        """Return the other voters in the process's own log to which it is connected."""
        voters = process.data.log.voters
        return [peer for peer in self.peers(process) if peer.data.member_id in voters]

    def _elect(self, identifier: int) -> Process | None:
        """Elect the worst leader that Raft allows: of all that can win, one with the least up-to-date log."""
        group = [process for process in self.processes.values() if process.data.cluster_id == identifier]
        winners = [candidate for candidate in group if candidate.data.votes and self._wins(candidate)]
        if not winners:
            return None
        return self._lead(min(winners, key=lambda process: process.data.log.up_to_date))

    def _wins(self, candidate: Process) -> bool:
        log = candidate.data.log
        votes = [peer for peer in self._voters(candidate) if peer.data.log.up_to_date <= log.up_to_date]
        return 1 + len(votes) >= log.quorum

    def _lead(self, process: Process) -> Process:
        """Make a process the leader, in a term higher than any that its cluster has seen."""
        identifier = process.data.cluster_id
        term = 1 + max(other.data.log.term for other in self.processes.values() if other.data.cluster_id == identifier)
        self.leads[identifier] = Leadership(process.pod)
        return self._save(process, process.data.and_then(Elected(term)))

    def _publish(self, leader: str, pod: str) -> None:
        data, process = self.processes[leader].data, self.processes[pod]
        listed = data.log.member(process.data.member_id)
        if listed is not None and not listed.started and process.member not in self.slow:
            old = process.minor == 5
            entry = Published(data.log.term, listed.id, process.data.name, process.client_url, old)
            self._save(self.processes[leader], data.and_then(entry))

    def _agree_on_version(self, leader: str, group: list[str]) -> None:
        """Update the cluster version as a leader does that hears every member (version/monitor.go)."""
        data = self.processes[leader].data
        heard = {self.processes[pod].data.member_id: self.processes[pod].minor for pod in group}
        if heard.keys() != {member.id for member in data.log.members}:
            return
        log, lowest = data.log, min(heard.values())
        wanted = log.downgrade_target or max(lowest, log.version)
        if wanted != log.version:
            data = data.and_then(ClusterVersionSet(log.term, wanted))
        if log.downgrade_target and set(heard.values()) == {log.downgrade_target}:
            data = data.and_then(DowngradeSet(log.term, 0))
        self._save(self.processes[leader], data)

    def _follow(self, leader: str, pod: str) -> None:
        """Copy the leader's log to a follower, which panics if it has fewer entries than the leader knows of."""
        process, led = self.processes[pod], self.processes[leader].data
        lead = self.leads[led.cluster_id]
        known, has = lead.matches.get(process.data.member_id, 0), len(process.data.log.entries)
        if known > has:
            self._end(process, Exit(2, LOST_ENTRIES.format(known, has)))
            return
        serving = process.serving or process.member not in self.mute
        if process.member in self.slow:
            self._save(replace(process, serving=serving), process.data)
            return
        if process.serving != serving or process.data.log != led.log:
            self._save(replace(process, serving=serving), replace(process.data, log=led.log))
        if known != len(led.log.entries):
            matches = {**lead.matches, process.data.member_id: len(led.log.entries)}
            self.leads[led.cluster_id] = replace(lead, matches=matches)

    def _knows_of_its_removal(self, process: Process) -> bool:
        own = process.data.member_id
        return own in process.data.log.removed or any(own in peer.data.log.removed for peer in self.peers(process))

    def _end(self, process: Process, how: Exit) -> None:
        self.kill(process.pod)
        self.exits[process.pod] = how

    def _save(self, process: Process, data: DataDirectory) -> Process:
        if len(data.log.entries) - data.snapshot > process.snapshot_count:
            data = replace(data, snapshot=len(data.log.entries))
        changed = replace(process, data=data)
        self.processes[process.pod] = changed
        self._store(changed)
        return changed

    def _store(self, process: Process) -> None:
        if process.claim not in self.volumes:
            return
        if process.claim not in self.stored:
            if self.volumes[process.claim] == EMPTY:
                return
            self.volumes[process.claim] = with_wal(self.volumes[process.claim])
        self.stored[process.claim] = process.data
