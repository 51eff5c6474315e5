"""What a member of the simulated etcd knows: its identity, its log, and the member list that follows from the log.

Raft is reduced to what its guarantee needs. A member only votes for a candidate whose log is at least as up to date. A
leader needs the votes of a quorum of the voters in its own log, and its log replaces those of its followers.
"""

from __future__ import annotations

import hashlib
from dataclasses import dataclass, replace
from functools import cached_property
from typing import TYPE_CHECKING

from etcd_operator.etcd.client import Member
from etcd_operator.etcd.quorum import quorum

if TYPE_CHECKING:
    from collections.abc import Iterable


@dataclass(frozen=True, slots=True)
class Elected:
    """The first entry of a new leader, without content. It commits all entries before it."""

    term: int


@dataclass(frozen=True, slots=True)
class Added:
    """A member was added, at bootstrap or by MemberAdd. It hasn't started yet."""

    term: int
    member_id: int
    url: str
    learner: bool


@dataclass(frozen=True, slots=True)
class Promoted:
    """A learner became a voter."""

    term: int
    member_id: int


@dataclass(frozen=True, slots=True)
class Updated:
    """A member got another peer URL. As in older releases, that makes a learner a voter."""

    term: int
    member_id: int
    url: str


@dataclass(frozen=True, slots=True)
class Removed:
    """A member was removed. Its ID never comes back."""

    term: int
    member_id: int


@dataclass(frozen=True, slots=True)
class Published:
    """A running member has published its name and client URL. From now on it is listed as started.

    `old` is whether the entry is in the format of 3.5, which 3.7 doesn't read (its apply.Apply).
    """

    term: int
    member_id: int
    name: str
    client_url: str
    old: bool = False


@dataclass(frozen=True, slots=True)
class Put:
    """A key was written."""

    term: int
    key: bytes
    value: bytes


@dataclass(frozen=True, slots=True)
class ClusterVersionSet:
    """The cluster version: the lowest minor version that a member runs. Members talk and store data accordingly."""

    term: int
    minor: int


@dataclass(frozen=True, slots=True)
class DowngradeSet:
    """A downgrade was enabled: all members store their data for this lower `minor` version. 0 ends that."""

    term: int
    minor: int


Entry = Elected | Added | Promoted | Updated | Removed | Published | Put | ClusterVersionSet | DowngradeSet


@dataclass(frozen=True)
class RaftLog:
    """A log, and what follows from it: the member list, the removed members, and the cluster version."""

    # No slots: cached properties need a `__dict__`.

    entries: tuple[Entry, ...] = ()
    members: tuple[Member, ...] = ()
    removed: frozenset[int] = frozenset()
    version: int = 0
    downgrade_target: int = 0

    def and_then(self, entry: Entry) -> RaftLog:
        """Return the log with one more entry."""
        log, members = replace(self, entries=(*self.entries, entry)), self.members
        match entry:
            case Added(_, member_id, url, learner):
                added = Member(member_id, "", (url,), (), learner)
                members = tuple(sorted((*members, added), key=lambda member: member.id))
            case Removed(_, member_id):
                members = tuple(member for member in members if member.id != member_id)
                log = replace(log, removed=self.removed | {member_id})
            case Promoted(_, member_id):
                members = _changed(members, member_id, is_learner=False)
            case Updated(_, member_id, url):
                members = _changed(members, member_id, peer_urls=(url,), is_learner=False)
            case Published(_, member_id, name, client_url):
                members = _changed(members, member_id, name=name, client_urls=(client_url,))
            case ClusterVersionSet(_, minor):
                log = replace(log, version=minor)
            case DowngradeSet(_, minor):
                log = replace(log, downgrade_target=minor)
        return replace(log, members=members)

    @property
    def term(self) -> int:
        """The term of the newest entry; 0 without one."""
        return self.entries[-1].term if self.entries else 0

    @property
    def up_to_date(self) -> tuple[int, int]:
        """What Raft compares before a vote: the last term, then the length."""
        return self.term, len(self.entries)

    @cached_property
    def puts(self) -> tuple[Put, ...]:
        """The writes, in order."""
        return tuple(entry for entry in self.entries if isinstance(entry, Put))

    @property
    def revision(self) -> int:
        """The revision as etcd counts it: 1 for an empty store."""
        return 1 + len(self.puts)

    @cached_property
    def voters(self) -> frozenset[int]:
        """The IDs of the voters."""
        return frozenset(member.id for member in self.members if not member.is_learner)

    @cached_property
    def quorum(self) -> int:
        """How many voters must agree."""
        return quorum(len(self.voters))

    def member(self, member_id: int) -> Member | None:
        """Return the member with this ID; None if it isn't listed."""
        return next((member for member in self.members if member.id == member_id), None)


@dataclass(frozen=True, slots=True)
class DataDirectory:
    """The content of a data directory: the identity of its member, and the log as far as that member has it.

    The first `snapshot` entries are in a snapshot, so no process reads them again.
    """

    name: str
    member_id: int
    cluster_id: int
    log: RaftLog = RaftLog()
    snapshot: int = 0

    @property
    def has_old_entries(self) -> bool:
        """Whether a process that starts on this data reads an entry that 3.7 doesn't understand."""
        return any(isinstance(entry, Published) and entry.old for entry in self.log.entries[self.snapshot :])

    @property
    def votes(self) -> bool:
        """Whether the member is a voter by its own log. Without a log it knows no cluster, and never asks for votes."""
        return self.member_id in self.log.voters

    def and_then(self, entry: Entry) -> DataDirectory:
        """Return the data with one more entry."""
        return replace(self, log=self.log.and_then(entry))


def initial_log(urls: Iterable[str], token: str) -> RaftLog:
    """Return the log with which every initial member starts: all of them, by ID (etcdserver/bootstrap.go)."""
    log = RaftLog()
    for member_id, url in initial_members(urls, token):
        log = log.and_then(Added(1, member_id, url, learner=False))
    return log


def initial_members(urls: Iterable[str], token: str) -> tuple[tuple[int, str], ...]:
    """Return the initial members by ID, a hash of their URL and the token (etcd's membership/member.go)."""
    return tuple(sorted((_digest(f"{url}{token}".encode()), url) for url in urls))


def added_member_id(url: str, moment: int) -> int:
    """Return the ID of a member that joins later: a hash of its URL and the second (membership/member.go)."""
    return _digest(f"{url}{moment}".encode())


def cluster_id(members: Iterable[tuple[int, str]]) -> int:
    """Return the cluster ID for these initial members. It says nothing about the data (membership/cluster.go)."""
    return _digest(b"".join(member_id.to_bytes(8, "big") for member_id, _ in members))


def _changed(members: tuple[Member, ...], member_id: int, **changes: object) -> tuple[Member, ...]:
    return tuple(replace(member, **changes) if member.id == member_id else member for member in members)  # type: ignore[arg-type]


def _digest(content: bytes) -> int:
    return int.from_bytes(hashlib.sha1(content, usedforsecurity=False).digest()[:8], "big")
