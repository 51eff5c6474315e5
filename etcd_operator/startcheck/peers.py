"""Asks the other members whether this one has ever started, before etcd starts on an empty volume.

See docs/adr/0006-joining.md. Standard library only, like the start check. This module is only imported if there are
peers, and the modules for TLS and HTTP only once a peer accepts a connection. When a whole cluster starts for the first
time, no peer does, and the imports would delay it.
"""

from __future__ import annotations

import json
import socket
from dataclasses import dataclass, replace
from enum import IntEnum, auto
from queue import SimpleQueue
from threading import Event, Thread
from typing import TYPE_CHECKING
from urllib.parse import urlsplit

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterator, Sequence
    from http.client import HTTPConnection, HTTPResponse
    from pathlib import Path

PEER_TIMEOUT = 1.0
"""Seconds to wait for a peer to accept a connection, and for each of its responses."""

POLL_INTERVAL = 0.2
"""Seconds between two requests to the same peer."""

_OK = 200

_MEMBERS = "/members"

_LINEARIZABLE = "/downgrade/enabled"
"""The only endpoint of the peer port that needs a quorum (etcdhttp/peer.go; tested with 3.5, 3.6 and 3.7).

A member list that is read afterwards is at least as new as this response, even if the peer had missed changes before.
"""


class PeerAnswer(IntEnum):
    """What a peer's response says about this member. Higher values take precedence."""

    SILENT = auto()
    """No usable response."""
    BOOTSTRAPPING = auto()
    """No member has started yet."""
    ABSENT = auto()
    """The cluster has bootstrapped and doesn't list this member."""
    UNCONFIRMED = auto()
    """One peer lists the member as not started. Its list may be out of date."""
    NOT_STARTED = auto()
    """The member is listed as not started, and a quorum has confirmed the list."""
    STARTED = auto()
    """The member is listed as started. No later list can revert that."""


@dataclass(frozen=True, slots=True)
class TLSFiles:
    """The paths of the member's peer certificate, its key, and the CA (all PEM). Without a CA, any peer is trusted."""

    ca: Path | None
    certificate: Path
    key: Path


@dataclass(frozen=True, slots=True)
class Question:
    """The member to ask about, by its peer URL, and the ID of its cluster if that is known.

    `files` are for the peers whose URL has the scheme https.
    """

    peer_url: str
    cluster_id: int | None = None
    files: TLSFiles | None = None


@dataclass(frozen=True, slots=True)
class Answer:
    """The answer of `peer`, a URL. `reason` explains an answer that can't be used."""

    peer: str
    kind: PeerAnswer
    reason: str = ""


def ever_started(question: Question, peers: Sequence[str], *, wait: bool, log: Callable[[str], None]) -> bool:
    """Return whether the member has ever started, according to `peers` (peer URLs of other members).

    Returns True as soon as one peer lists it as started, and False once a quorum confirms that it hasn't. Until then it
    blocks, indefinitely if necessary, and calls `log` whenever the reason for waiting changes. A joining member waits
    until it is listed. Any member of a bootstrapped cluster waits for a quorum.

    If `wait` is false, a whole cluster is starting for the first time. Then it also returns False if no peer responds
    within PEER_TIMEOUT, or if those that do know of no started member.
    """
    answers: SimpleQueue[Answer] = SimpleQueue()
    done = Event()
    for url in peers:
        Thread(target=_poll, args=(_Peer(url, question), answers, done), daemon=True).start()
    try:
        if not wait:
            known = _first_round(answers, len(peers))
            if known is not None:
                return known
        return _conclude(answers, len(peers), log)
    finally:
        done.set()


def _first_round(answers: SimpleQueue[Answer], peers: int) -> bool | None:
    """Return whether the member has started, or None if the cluster has bootstrapped but can't answer yet.

    Each request has a timeout, but the round has none. Otherwise a slow DNS lookup, or a low CPU limit of this
    container, would make running peers look silent.
    """
    heard: set[str] = set()
    while len(heard) < peers:
        answer = answers.get()
        heard.add(answer.peer)
        match answer.kind:
            case PeerAnswer.STARTED | PeerAnswer.NOT_STARTED:
                return answer.kind is PeerAnswer.STARTED
            case PeerAnswer.ABSENT | PeerAnswer.UNCONFIRMED:
                return None
    return False


def _conclude(answers: SimpleQueue[Answer], peers: int, log: Callable[[str], None]) -> bool:
    latest: dict[str, Answer] = {}
    said = ""
    while True:
        answer = answers.get()
        if answer.kind >= PeerAnswer.NOT_STARTED:
            return answer.kind is PeerAnswer.STARTED
        latest[answer.peer] = answer
        waiting = _waiting_for(latest.values())
        if len(latest) == peers and waiting != said:
            log(waiting)
            said = waiting


def _waiting_for(latest: Collection[Answer]) -> str:
    """Return the reason for waiting. It only depends on the answers, so that it is logged once."""
    match max(answer.kind for answer in latest):
        case PeerAnswer.SILENT:
            reasons = "; ".join(sorted(f"{answer.peer}: {answer.reason}" for answer in latest))
            return f"waiting for a member to answer ({reasons})"
        case PeerAnswer.BOOTSTRAPPING:
            return "waiting for the cluster to bootstrap"
        case PeerAnswer.ABSENT:
            return "waiting to be listed as a member"
        case _:
            return "listed as not started; waiting for a quorum to confirm it"


def _poll(peer: _Peer, answers: SimpleQueue[Answer], done: Event) -> None:
    """Ask until `done` is set. The connection is reused, because this may take days."""
    while True:
        for answer in peer.answers():
            answers.put(answer)
        if done.wait(POLL_INTERVAL):
            peer.close()
            return


@dataclass(frozen=True, slots=True)
class _Listed:
    """An entry of a peer's member list."""

    peer_urls: tuple[str, ...]
    started: bool


class _Peer:
    """A connection to another member."""

    def __init__(self, url: str, question: Question) -> None:
        self._url, self._question = url, question
        self._connection: HTTPConnection | None = None

    def answers(self) -> Iterator[Answer]:
        """Ask once. Yields the peer's own answer first, because the confirmation by a quorum may take long."""
        answer = self._answer()
        yield answer
        if answer.kind is PeerAnswer.UNCONFIRMED and self._has_quorum():
            answer = self._answer()
            unchanged = answer.kind is PeerAnswer.UNCONFIRMED
            yield replace(answer, kind=PeerAnswer.NOT_STARTED) if unchanged else answer

    def close(self) -> None:
        """Close the connection. The next request opens a new one."""
        if self._connection is not None:
            self._connection.close()
            self._connection = None

    def _answer(self) -> Answer:
        try:
            return Answer(self._url, self._kind(_listed(self._get(_MEMBERS))))
        except (OSError, ValueError) as error:
            self.close()
            return Answer(self._url, PeerAnswer.SILENT, str(error))

    def _has_quorum(self) -> bool:
        """Return whether the peer has caught up with everything that a quorum knew at the time of the request."""
        try:
            self._get(_LINEARIZABLE)
        except (OSError, ValueError):
            self.close()
            return False
        return True

    def _kind(self, entries: Sequence[_Listed]) -> PeerAnswer:
        if not any(member.started for member in entries):
            return PeerAnswer.BOOTSTRAPPING
        ours = [member for member in entries if self._question.peer_url in member.peer_urls]
        if not ours:
            return PeerAnswer.ABSENT
        return PeerAnswer.STARTED if any(member.started for member in ours) else PeerAnswer.UNCONFIRMED

    def _get(self, path: str) -> bytes:
        """Return the body of a response. Raises OSError or ValueError if there is no usable one."""
        if self._connection is None:
            self._connection = self._connected()
        from http.client import HTTPException

        try:
            self._connection.request("GET", path)
            with self._connection.getresponse() as reply:
                body = reply.read()
        except HTTPException as error:
            raise ConnectionError(f"no HTTP answer: {error!r}") from error
        if reply.status != _OK:
            raise ValueError(f"HTTP status {reply.status}")
        self._check_cluster(reply)
        return body

    def _check_cluster(self, reply: HTTPResponse) -> None:
        wanted = self._question.cluster_id
        found = reply.getheader("X-Etcd-Cluster-Id") or "0"
        if wanted is not None and int(found, 16) != wanted:
            raise ValueError(f"it belongs to cluster {found}, not to {wanted:x}")

    def _connected(self) -> HTTPConnection:
        """Return a connection that never reconnects, so that confirmation and list come from the same process."""
        url, files = urlsplit(self._url), self._question.files
        host, port = url.hostname or "", url.port or 0
        link = socket.create_connection((host, port), timeout=PEER_TIMEOUT)
        from http.client import HTTPConnection

        connection = HTTPConnection(host, port)
        connection.auto_open = 0
        try:
            connection.sock = link if files is None or url.scheme == "http" else _encrypted(link, files, host)
        except (OSError, ValueError):
            link.close()
            raise
        return connection


def _encrypted(link: socket.socket, files: TLSFiles, host: str) -> socket.socket:
    """Wrap the connection in TLS, like etcd between members. The files may be renewed, so they are read each time."""
    import ssl

    context = ssl.create_default_context(cafile=files.ca)
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT  # Python 3.13 is stricter about CAs than etcd
    if files.ca is None:
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    context.load_cert_chain(files.certificate, files.key)
    return context.wrap_socket(link, server_hostname=host)


def _listed(body: bytes) -> list[_Listed]:
    """Parse a member list. Raises ValueError if it is invalid."""
    try:
        return [_Listed(tuple(entry["peerURLs"]), bool(entry.get("clientURLs"))) for entry in json.loads(body)]
    except (ValueError, KeyError, TypeError, AttributeError) as error:
        raise ValueError(f"its response is not a member list: {body[:100]!r}") from error
