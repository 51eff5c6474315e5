"""Answers the start check as running members do (etcd_operator/startcheck/peers.py), without threads and sockets."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from etcd_operator.startcheck.peers import PeerAnswer
from tests.simulation import network
from tests.simulation.process import file_of

if TYPE_CHECKING:
    from collections.abc import Mapping

    from tests.simulation.etcd import Etcd
    from tests.simulation.process import Process
    from tests.simulation.raft import RaftLog


class Waiting(Exception):  # noqa: N818 - not an error: the start check asks again
    """The start check is still waiting."""


@dataclass(frozen=True, slots=True)
class PeerQuery:
    """What a start check asks: its options, and the `files` of the Secret that its Pod mounts."""

    etcd: Etcd
    member: str
    options: Mapping[str, str]
    files: Mapping[str, bytes]

    def ever_started(self) -> bool:
        """Return whether a peer knows that this member has ever started. Raises Waiting if it is too early to say."""
        asked = self.options.get("peers", "")
        answers = {self._answer(url) for url in asked.split(",") if url}
        if PeerAnswer.STARTED in answers:
            return True
        if PeerAnswer.NOT_STARTED in answers:
            return False
        if "wait" in self.options or answers & {PeerAnswer.ABSENT, PeerAnswer.UNCONFIRMED}:
            raise Waiting
        return False

    def _answer(self, url: str) -> PeerAnswer:
        peer = next((process for process in self.etcd.processes.values() if process.peer_url == url), None)
        if peer is None or not peer.data.log.entries or not self._reached(peer):
            return PeerAnswer.SILENT
        wanted = self.options.get("cluster-id")
        if wanted is not None and int(wanted, 16) != peer.data.cluster_id:
            return PeerAnswer.SILENT
        listed, leader = self._listed(peer.data.log), self.etcd.leader_of(peer)
        if listed is not PeerAnswer.UNCONFIRMED or leader is None:
            return listed
        agreed = self._listed(leader.data.log)
        return PeerAnswer.NOT_STARTED if agreed is PeerAnswer.UNCONFIRMED else agreed

    def _listed(self, log: RaftLog) -> PeerAnswer:
        if not any(member.started for member in log.members):
            return PeerAnswer.BOOTSTRAPPING
        ours = [member for member in log.members if self.options["peer-url"] in member.peer_urls]
        if not ours:
            return PeerAnswer.ABSENT
        return PeerAnswer.STARTED if ours[0].started else PeerAnswer.UNCONFIRMED

    def _reached(self, peer: Process) -> bool:
        if {self.member, peer.member} & self.etcd.cut or not network.has_address(self.etcd, peer):
            return False
        shown, ca = (self.files.get(file_of(self.options, flag)) for flag in ("peer-cert-file", "peer-trusted-ca-file"))
        return network.shakes_hands(self.etcd, peer, shown, trust=ca, trusts_all="peer-unverified" in self.options)
