"""A process of the simulated etcd: how it was started, its state while it runs, and how it exits."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from etcd_operator.etcd.versions import parse_version

if TYPE_CHECKING:
    from collections.abc import Mapping

    from etcd_operator.etcd.client import Member
    from tests.simulation.raft import DataDirectory

ELSEWHERE = "legacy"
"""The namespace of the old members of an adoption."""


def file_of(flags: Mapping[str, str], *names: str) -> str:
    """Return the name of the file that the first of these flags names; empty if none is set."""
    return next((flags[name].rpartition("/")[2] for name in names if name in flags), "")


@dataclass(frozen=True, slots=True)
class Launch:
    """The start of an etcd container; `files` are those of the mounted Secret, and `claim` is the UID of the claim."""

    namespace: str
    pod: str
    claim: str
    member: str
    ip: str
    version: str
    arguments: tuple[str, ...]
    environment: Mapping[str, str]
    files: Mapping[str, bytes]

    @property
    def flags(self) -> dict[str, str]:
        """The flags of the command line, by name."""
        pairs = (argument.removeprefix("--").partition("=") for argument in self.arguments)
        return {name: value for name, _, value in pairs}

    @property
    def initial_cluster(self) -> dict[str, str]:
        """The peer URLs by member name, from the flag or the environment variable."""
        named = self.flags.get("initial-cluster", self.environment.get("ETCD_INITIAL_CLUSTER", ""))
        return dict(item.partition("=")[::2] for item in named.split(","))


@dataclass(frozen=True, slots=True)
class Process:
    """A running etcd. `serving` is whether it answers clients, which it does after its first contact with a leader.

    It writes a snapshot when it has more than `snapshot_count` entries since the last one. It reads CAs when it starts,
    and certificates at each handshake (docs/reference/etcd-behavior.md#tls-and-dns). `serves_peers_with`,
    `dials_with` and `trusts_peers_with` name files. With `auto_tls`, it trusts every peer.
    It `replays_logins` if it has started without a log.
    """

    namespace: str
    pod: str
    claim: str
    member: str
    ip: str
    version: str
    peer_url: str
    client_url: str
    peer_trust: bytes | None
    client_trust: bytes | None
    snapshot_count: int
    data: DataDirectory
    serving: bool = False
    quota: int = 2**31
    client_schemes: tuple[str, ...] = ("http",)
    serves_peers_with: str = ""
    dials_with: str = ""
    trusts_peers_with: str = ""
    auto_tls: bool = False
    flags: tuple[tuple[str, str], ...] = ()
    replays_logins: bool = False

    @property
    def is_old(self) -> bool:
        """Whether it belongs to the source of an adoption."""
        return self.namespace == ELSEWHERE

    @property
    def minor(self) -> int:
        """The minor version that runs: 6 for 3.6.18."""
        return parse_version(self.version).minor

    @property
    def listed(self) -> Member | None:
        """Its own entry in the member list, as far as it knows."""
        return self.data.log.member(self.data.member_id)

    @property
    def learns(self) -> bool:
        """Whether it is a learner, as far as it knows."""
        return self.listed is not None and self.listed.is_learner


@dataclass(frozen=True, slots=True)
class Exit:
    """A process that exited on its own, with the last line of its log."""

    code: int
    message: str
