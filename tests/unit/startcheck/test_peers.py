"""How the start check asks other members. Test servers answer like etcd's peer port."""

from __future__ import annotations

import json
import socket
import ssl
import threading
import time
from contextlib import contextmanager
from dataclasses import dataclass, field
from datetime import UTC, datetime
from functools import partial
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from queue import SimpleQueue
from typing import TYPE_CHECKING, Any

import pytest

from etcd_operator import pki
from etcd_operator.startcheck import peers
from etcd_operator.startcheck.peers import PEER_TIMEOUT, Question, TLSFiles, ever_started

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

OWN_URL = "https://orders-x7k2p.shop.svc:2380"
CLUSTER = 0x11C0C2F34659C362
QUESTION = Question(OWN_URL, CLUSTER)
UNREACHABLE = "http://127.0.0.1:1"
DEADLINE = 10.0


def listed(url: str, *, started: bool) -> dict[str, Any]:
    """Return an entry of etcd's member list. It has `clientURLs` once the member has started."""
    return {"id": 7, "peerURLs": [url], "name": "a"} | ({"clientURLs": [url]} if started else {})


OTHER = listed("https://orders-bbbbb.shop.svc:2380", started=True)
OTHER_NOT_STARTED = listed("https://orders-bbbbb.shop.svc:2380", started=False)
NOT_STARTED, STARTED = listed(OWN_URL, started=False), listed(OWN_URL, started=True)


@pytest.fixture(autouse=True)
def short_poll_interval(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(peers, "POLL_INTERVAL", 0.02)


@pytest.fixture(autouse=True)
def long_timeout(monkeypatch: pytest.MonkeyPatch) -> None:
    """Make the timeout so long that a slow machine can't reach it."""
    monkeypatch.setattr(peers, "PEER_TIMEOUT", 60.0)


@pytest.fixture
def real_timeout(monkeypatch: pytest.MonkeyPatch) -> None:
    """Restore the timeout for tests that wait for it."""
    monkeypatch.setattr(peers, "PEER_TIMEOUT", PEER_TIMEOUT)


@dataclass(slots=True)
class Peer:
    """The answers of one member. Tests can change them at any time."""

    members: list[dict[str, Any]] | str = field(default_factory=list)
    has_quorum: bool = True
    cluster: str = f"{CLUSTER:x}"
    status: int = 200
    learns: list[dict[str, Any]] | None = None  # the member list after a quorum has updated it
    asked: int = 0
    connections: int = 0
    url: str = ""

    def answer(self, path: str) -> tuple[int, str]:
        """Return the status code and the body for `path`."""
        if path == "/downgrade/enabled":
            if self.learns is not None:
                self.members = self.learns
            return (self.status, "false") if self.has_quorum else (500, "failed linearized read")
        assert path == "/members"
        self.asked += 1
        return self.status, self.members if isinstance(self.members, str) else json.dumps(self.members)


@contextmanager
def listening(peer: Peer, tls: ssl.SSLContext | None = None, *, port: int = 0) -> Iterator[Peer]:
    """Serve the answers of `peer` on a local port."""

    class Handler(BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"
        wbufsize = -1

        def setup(self) -> None:
            super().setup()
            peer.connections += 1

        def do_GET(self) -> None:
            status, body = peer.answer(self.path)
            self.send_response(status)
            self.send_header("X-Etcd-Cluster-Id", peer.cluster)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body.encode())

        def log_message(self, *_: object) -> None:
            """Keep the test's output clean."""

    class Server(ThreadingHTTPServer):
        daemon_threads = True

        def handle_error(self, *_: object) -> None:
            """Ignore failed handshakes, which some tests cause."""

    with Server(("127.0.0.1", port), Handler) as server:
        if tls is not None:
            server.socket = tls.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
        peer.url = f"{'http' if tls is None else 'https'}://localhost:{server.server_port}"
        thread = threading.Thread(target=partial(server.serve_forever, poll_interval=0.01))
        thread.start()
        try:
            yield peer
        finally:
            server.shutdown()
            thread.join()


class StartCheck:
    """Asks the peers in a thread, because that can take long."""

    def __init__(self, *peers: str, question: Question = QUESTION, wait: bool = True) -> None:
        self.said: SimpleQueue[str] = SimpleQueue()
        self._concluded: SimpleQueue[bool] = SimpleQueue()
        self._thread = threading.Thread(target=self._ask, args=(question, peers, wait), daemon=True)
        self._thread.start()

    def _ask(self, question: Question, peers: tuple[str, ...], wait: bool) -> None:  # noqa: FBT001
        self._concluded.put(ever_started(question, peers, wait=wait, log=self.said.put))

    @property
    def result(self) -> bool:
        """Wait for the result and return it."""
        return self._concluded.get(timeout=DEADLINE)

    @property
    def words(self) -> str:
        """Wait for the next log message and return it."""
        return self.said.get(timeout=DEADLINE)

    @property
    def open(self) -> bool:
        """Whether there is a result."""
        return not self._thread.is_alive()


def free_port() -> int:
    """Return a port that no process listens on."""
    with socket.create_server(("127.0.0.1", 0)) as taken:
        port: int = taken.getsockname()[1]
    return port


def eventually(condition: Any, what: str) -> None:
    """Wait until `condition()` holds."""
    deadline = time.monotonic() + DEADLINE
    while not condition():
        assert time.monotonic() < deadline, f"timed out before {what}"
        threading.Event().wait(0.01)


@contextmanager
def silent_peer() -> Iterator[str]:
    """Yield the URL of a peer that accepts connections and never answers, such as one that hangs."""
    with socket.create_server(("127.0.0.1", 0)) as server:
        yield f"http://127.0.0.1:{server.getsockname()[1]}"


def first_start(*peers: str, question: Question = QUESTION) -> tuple[bool, float]:
    """Ask as one of the first members, and return the result and the seconds that it took. Fail if it logs anything."""
    began = time.monotonic()
    started = ever_started(question, peers, wait=False, log=pytest.fail)
    return started, time.monotonic() - began


@pytest.mark.parametrize("wait", [True, False], ids=["joining member", "first member"])
def test_a_member_that_etcd_lists_as_started_has_started(*, wait: bool) -> None:
    with listening(Peer([OTHER, STARTED])) as peer:
        assert ever_started(QUESTION, [UNREACHABLE, peer.url], wait=wait, log=lambda _: None)


@pytest.mark.parametrize("wait", [True, False], ids=["joining member", "first member"])
def test_a_member_that_a_quorum_lists_as_not_started_may_start(*, wait: bool) -> None:
    with listening(Peer([OTHER, NOT_STARTED])) as peer:
        assert not ever_started(QUESTION, [UNREACHABLE, peer.url], wait=wait, log=lambda _: None)


def test_a_joining_member_waits_until_etcd_lists_it() -> None:
    with listening(Peer([OTHER])) as peer:
        check = StartCheck(peer.url)
        assert check.words == "waiting to be listed as a member"
        assert not check.open
        peer.members = [OTHER, NOT_STARTED]
        assert check.result is False


@pytest.mark.parametrize("wait", [True, False], ids=["joining member", "first member"])
def test_the_answer_of_a_peer_counts_only_after_a_quorum_has_confirmed_it(*, wait: bool) -> None:
    with listening(Peer([OTHER, NOT_STARTED], has_quorum=False)) as peer:
        member = StartCheck(peer.url, wait=wait)
        assert member.words == "listed as not started; waiting for a quorum to confirm it"
        eventually(lambda: peer.asked > 2, "the peer was asked again")
        assert not member.open
        peer.has_quorum = True
        assert member.result is False


def test_a_peer_with_an_old_member_list_is_updated_before_its_answer_counts() -> None:
    with listening(Peer([OTHER, NOT_STARTED], learns=[OTHER, STARTED])) as peer:
        assert ever_started(QUESTION, [peer.url], wait=True, log=lambda _: None)


def test_a_joining_member_that_is_removed_from_the_list_keeps_waiting() -> None:
    with listening(Peer([OTHER, NOT_STARTED], learns=[OTHER])) as peer:
        check = StartCheck(peer.url)
        assert check.words == "listed as not started; waiting for a quorum to confirm it"
        assert check.words == "waiting to be listed as a member"
        assert not check.open
        peer.members, peer.learns = [OTHER, NOT_STARTED], None
        assert check.result is False


def test_a_joining_member_waits_until_the_cluster_has_bootstrapped() -> None:
    with listening(Peer([OTHER_NOT_STARTED, NOT_STARTED])) as peer:
        check = StartCheck(peer.url)
        assert check.words == "waiting for the cluster to bootstrap"
        peer.members = [OTHER, NOT_STARTED]
        assert check.result is False


@pytest.mark.usefixtures("real_timeout")
def test_a_joining_member_waits_for_an_answer_and_logs_why_there_is_none() -> None:
    port = free_port()
    check = StartCheck(f"http://127.0.0.1:{port}")
    words = check.words
    assert words.startswith("waiting for a member to answer (http://127.0.0.1:")
    assert "refused" in words
    with socket.create_server(("127.0.0.1", port)):
        assert "timed out" in check.words
    assert not check.open
    with listening(Peer([OTHER, NOT_STARTED]), port=port):
        assert check.result is False


def test_each_reason_for_waiting_is_logged_once() -> None:
    with listening(Peer([OTHER])) as one, listening(Peer([OTHER])) as two:
        check = StartCheck(one.url, two.url)
        eventually(lambda: min(one.asked, two.asked) > 3, "both were asked often")
        one.members = [OTHER, NOT_STARTED]
        assert check.result is False
        said = [check.said.get() for _ in range(check.said.qsize())]
        assert said == ["waiting to be listed as a member", "listed as not started; waiting for a quorum to confirm it"]


def test_the_first_members_of_a_cluster_do_not_wait_for_each_other() -> None:
    started, seconds = first_start(UNREACHABLE, "http://127.0.0.1:2")
    assert not started
    assert seconds < peers.PEER_TIMEOUT / 2


def test_a_first_member_starts_while_its_peers_are_bootstrapping() -> None:
    with listening(Peer([OTHER_NOT_STARTED, NOT_STARTED])) as peer:
        started, seconds = first_start(peer.url, UNREACHABLE)
    assert not started
    assert seconds < peers.PEER_TIMEOUT / 2


@pytest.mark.usefixtures("real_timeout")
def test_a_first_member_waits_for_a_silent_peer_only_until_the_timeout() -> None:
    with silent_peer() as silent:
        started, seconds = first_start(silent, UNREACHABLE)
    assert not started
    assert peers.PEER_TIMEOUT * 0.9 < seconds < peers.PEER_TIMEOUT * 3


def test_a_slow_start_check_does_not_mistake_a_peer_for_silent(monkeypatch: pytest.MonkeyPatch) -> None:
    connect = socket.create_connection

    def connect_late(address: tuple[str, int], timeout: float) -> socket.socket:
        if address[0] == "localhost":
            threading.Event().wait(10 * timeout)
        return connect(address, timeout=DEADLINE)

    monkeypatch.setattr(peers, "PEER_TIMEOUT", 0.01)
    monkeypatch.setattr(socket, "create_connection", connect_late)
    with listening(Peer([OTHER, STARTED])) as peer:
        assert first_start(peer.url, UNREACHABLE)[0] is True


def test_a_first_member_that_missed_the_bootstrap_waits_like_a_joining_member() -> None:
    with listening(Peer([OTHER])) as peer:
        late = StartCheck(peer.url, wait=False)
        assert late.words == "waiting to be listed as a member"
        assert not late.open
        peer.members = [OTHER, NOT_STARTED]
        assert late.result is False


@pytest.mark.parametrize("wait", [True, False], ids=["joining member", "first member"])
def test_a_silent_peer_does_not_delay_the_answer_of_another(*, wait: bool) -> None:
    with silent_peer() as silent, listening(Peer([OTHER, STARTED])) as peer:
        began = time.monotonic()
        assert ever_started(QUESTION, [silent, peer.url], wait=wait, log=lambda _: None)
        assert time.monotonic() - began < peers.PEER_TIMEOUT


def test_answers_of_another_cluster_are_ignored() -> None:
    with listening(Peer([OTHER, STARTED], cluster="abc")) as peer:
        check = StartCheck(peer.url)
        assert "it belongs to cluster abc, not to 11c0c2f34659c362" in check.words
        assert not check.open
        assert first_start(peer.url)[0] is False
        peer.cluster = f"{CLUSTER:x}"
        assert check.result is True


def test_every_answer_counts_while_the_cluster_id_is_unknown() -> None:
    with listening(Peer([OTHER, STARTED], cluster="abc")) as peer:
        assert first_start(peer.url, question=Question(OWN_URL))[0] is True


@pytest.mark.parametrize(
    ("members", "status", "why"),
    [
        ("not JSON", 200, "not a member list"),
        ('{"id": 1}', 200, "not a member list"),
        ('[{"id": 1}]', 200, "not a member list"),
        ("[1]", 200, "not a member list"),
        ("null", 200, "not a member list"),
        ("[]", 404, "HTTP status 404"),
    ],
)
def test_invalid_answers_are_ignored(members: str, status: int, why: str) -> None:
    with listening(Peer(members, status=status)) as peer:
        check = StartCheck(peer.url)
        assert why in check.words
        peer.members, peer.status = [OTHER, NOT_STARTED], 200
        assert check.result is False


def test_a_server_that_does_not_speak_http_is_ignored() -> None:
    port = free_port()
    with socket.create_server(("127.0.0.1", port)) as server:
        check = StartCheck(f"http://127.0.0.1:{port}")
        accepted, _ = server.accept()
        with accepted:
            accepted.sendall(b"SSH-2.0-hello\r\n")
            assert "no HTTP answer" in check.words
    with listening(Peer([OTHER, NOT_STARTED]), port=port):
        assert check.result is False


def test_a_start_check_that_waits_reuses_its_connection() -> None:
    with listening(Peer([OTHER])) as peer:
        check = StartCheck(peer.url)
        eventually(lambda: peer.asked > 3, "the peer was asked often")
        assert peer.connections == 1
        peer.members = [OTHER, NOT_STARTED]
        assert check.result is False


class PeerCA:
    """A peer CA, which issues certificates for members."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory
        directory.mkdir()
        self._ca = pki.new_ca("peers", fresh=pki.fresh(), now=datetime.now(UTC))

    def files(self, *names: str, into: Path | None = None) -> TLSFiles:
        """Issue a certificate for `names`, and write it, its key and the CA's certificate to files."""
        pair = pki.issue(
            self._ca, pki.Profile.PEER, common_name="member", names=names, fresh=pki.fresh(), now=datetime.now(UTC)
        )
        directory = into or self.directory
        contents = {"ca": self._ca.certificate, "certificate": pair.certificate, "key": pair.key}
        for name, content in contents.items():
            (directory / name).write_bytes(content)
        return TLSFiles(**{name: directory / name for name in contents})

    def certify(self, context: ssl.SSLContext, *names: str) -> None:
        """Let a member that listens use a certificate for `names`."""
        files = self.files(*names)
        context.load_cert_chain(files.certificate, files.key)

    def context(self, *names: str) -> ssl.SSLContext:
        """Return the TLS context of a member that requires client certificates, as etcd does."""
        context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=self.files().ca)
        context.verify_mode = ssl.CERT_REQUIRED
        self.certify(context, *names)
        return context


@pytest.fixture
def ca(tmp_path: Path) -> PeerCA:
    return PeerCA(tmp_path / "ours")


def test_members_authenticate_each_other_with_their_certificates(ca: PeerCA) -> None:
    question = Question(OWN_URL, CLUSTER, ca.files("orders-x7k2p"))
    with listening(Peer([OTHER, NOT_STARTED]), ca.context("localhost")) as peer:
        assert StartCheck(peer.url, question=question).result is False


def test_a_peer_with_a_certificate_of_another_ca_is_not_trusted(ca: PeerCA, tmp_path: Path) -> None:
    other = PeerCA(tmp_path / "other")
    question = Question(OWN_URL, CLUSTER, ca.files("orders-x7k2p"))
    with listening(Peer([OTHER, STARTED]), other.context("localhost")) as peer:
        member = StartCheck(peer.url, question=question)
        assert "certificate verify failed" in member.words
        assert peer.asked == 0
        other.files("orders-x7k2p", into=ca.directory)
        assert member.result is True


def test_a_peer_with_a_certificate_for_another_name_is_not_trusted(ca: PeerCA) -> None:
    question = Question(OWN_URL, CLUSTER, ca.files("orders-x7k2p"))
    context = ca.context("orders-ccccc")
    with listening(Peer([OTHER, STARTED]), context) as peer:
        member = StartCheck(peer.url, question=question)
        assert "certificate is not valid for 'localhost'" in member.words
        assert peer.asked == 0
        ca.certify(context, "localhost")
        assert member.result is True


def test_a_certificate_that_is_repaired_while_the_start_check_waits_is_used(ca: PeerCA) -> None:
    with listening(Peer([OTHER, NOT_STARTED]), ca.context("localhost")) as peer:
        files = ca.files("orders-x7k2p")
        files.certificate.write_bytes(b"torn")
        check = StartCheck(peer.url, question=Question(OWN_URL, CLUSTER, files))
        assert "waiting for a member to answer" in check.words
        ca.files("orders-x7k2p")
        assert check.result is False
