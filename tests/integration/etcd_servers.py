"""Real etcd servers for tests: containers on the host's network, where members and tests use the same addresses."""

import asyncio
import json
import os
import re
import shutil
import ssl
import time
import urllib.request
from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import UTC, datetime
from functools import partial
from pathlib import Path
from typing import Any, TypeVar

import pytest
from docker.models.containers import Container
from testcontainers.core.config import testcontainers_config
from testcontainers.core.container import DockerContainer

from e2e.cluster import engine, images, versions
from e2e.support.ports import free_ports
from etcd_operator import pki
from etcd_operator.etcd.client import Endpoint, EtcdClient, Member, MemberList, Tls
from etcd_operator.etcd.errors import EtcdError, Refusal, RefusedError
from etcd_operator.etcd.versions import Version, flags_of, parse_version

VERSIONS = tuple(parse_version(release) for release in versions.ETCD.values())

STABLE_LEADER = ("--election-timeout=5000",)
"""For tests that need the leader to stay. On a busy machine, heartbeats may be missing for more than a second."""

_CONNECTED_WITHIN = 2.0
"""Seconds in which healthy members connect to each other. If they don't, they never will."""

_ACTIVE = re.compile(r'^etcd_network_active_peers\{.*Remote="([0-9a-f]+)"\} ([01])$', re.MULTILINE)
_ATTEMPT = 10.0
_DEADLINE = 60.0
_T = TypeVar("_T")

# `Lab` removes its containers itself, and Testcontainers' reaper would need another image.
testcontainers_config.ryuk_disabled = True


def ensure_images(minor_versions: Iterable[str]) -> None:
    """Start the Docker engine if necessary, and load the images of these versions. Missing images are built."""
    engine.ensure()
    for version in minor_versions:
        images.load_into_engine(images.etcd(version))


async def until(condition: Callable[[], Awaitable[_T]], *, within: float = _DEADLINE) -> _T:
    """Call `condition` until it no longer raises, and return its result.

    After `within` seconds, its last exception is raised.
    """
    deadline = time.monotonic() + within
    while True:
        try:
            return await condition()
        except Exception:
            if time.monotonic() > deadline:
                raise
        await asyncio.sleep(0.05)


async def healthy(client: EtcdClient, server: "Server") -> None:
    """Wait until `server` can read with a quorum. If it can't, the error contains its log."""
    try:
        await until(lambda: client.check_health(server.endpoint(), within=3))
    except EtcdError as error:
        error.add_note(f"{server.name} wrote:\n{server.output()}")
        raise


async def leader_of(client: EtcdClient, servers: Sequence["Server"]) -> "Server":
    """Return the server that leads, once all of them report the same leader."""

    async def ask() -> Server:
        reports = [await client.status(server.endpoint(), within=3) for server in servers]
        (leader_id,) = {report.leader_id for report in reports}
        return servers[[report.member_id for report in reports].index(leader_id)]

    return await until(ask)


async def accepts_changes(client: EtcdClient, server: "Server") -> None:
    """Wait until `server` would add a member: it must have been connected to all others for five seconds.

    It is asked to add itself, so nothing changes.
    """

    async def ask() -> None:
        call = client.member_add(server.endpoint(), server.peer_url, learner=True, within=3)
        assert (await refused(call)).reason is Refusal.PEER_URL_EXISTS

    await until(ask)


async def add_member(client: EtcdClient, at: Endpoint, peer_url: str, *, learner: bool) -> Member:
    """Add a member as soon as etcd accepts that, and return it."""
    add = partial(client.member_add, at, peer_url, learner=learner, within=_ATTEMPT)
    if added := await _change(add, if_repeated=Refusal.PEER_URL_EXISTS):
        return added
    (member,) = (member for member in (await _members(client, at)).members if peer_url in member.peer_urls)
    return member


async def promote_member(client: EtcdClient, at: Endpoint, member_id: int) -> MemberList:
    """Promote a learner as soon as etcd accepts that, and return the new member list."""
    promote = partial(client.member_promote, at, member_id, within=_ATTEMPT)
    return await _change(promote, if_repeated=Refusal.NOT_A_LEARNER) or await _members(client, at)


async def remove_member(client: EtcdClient, at: Endpoint, member_id: int) -> MemberList:
    """Remove a member as soon as etcd accepts that, and return the new member list."""
    remove = partial(client.member_remove, at, member_id, within=_ATTEMPT)
    return await _change(remove, if_repeated=Refusal.MEMBER_NOT_FOUND) or await _members(client, at)


async def _change(call: Callable[[], Awaitable[_T]], *, if_repeated: Refusal) -> _T | None:
    """Retry a membership change until it has taken effect. Return etcd's response, or None if that was lost.

    The refusal `if_repeated` counts as success only after an attempt with an unknown outcome.
    """
    maybe_applied = False

    async def attempt() -> _T | None:
        nonlocal maybe_applied
        try:
            return await call()
        except EtcdError as error:
            if maybe_applied and isinstance(error, RefusedError) and error.reason is if_repeated:
                return None
            maybe_applied |= error.outcome_unknown
            raise

    return await until(attempt)


async def _members(client: EtcdClient, at: Endpoint) -> MemberList:
    return await until(partial(client.member_list, at, within=_ATTEMPT))


async def in_sync(servers: Sequence["Server"], learner_id: int) -> None:
    """Wait until the leader among `servers` knows that the learner has caught up and can be promoted.

    The learner knows it earlier, while its acknowledgement is still on the way (etcdserver/server.go, isLearnerReady).
    """

    async def ask() -> None:
        statuses = [await asyncio.to_thread(server.raft_status) for server in servers]
        (leader,) = (status for status in statuses if status["progress"])
        learner, own = (leader["progress"][member]["match"] for member in (f"{learner_id:x}", leader["id"]))
        assert learner >= 0.9 * own, f"the leader knows that the learner has {learner} of {own} entries"

    await until(ask)


async def failed(call: Awaitable[object]) -> EtcdError:
    """Return the EtcdError with which `call` ends. Fail if it succeeds."""
    with pytest.raises(EtcdError) as caught:
        await call
    return caught.value


async def refused(call: Awaitable[object]) -> RefusedError:
    """Return the RefusedError with which `call` ends. Fail if it ends in another way."""
    error = await failed(call)
    assert isinstance(error, RefusedError), repr(error)
    return error


@dataclass(frozen=True, slots=True)
class CAs:
    """The two CAs of a cluster with TLS, and the certificate of an application."""

    peer: pki.KeyPair
    client: pki.KeyPair
    application: pki.KeyPair

    @classmethod
    def new(cls) -> "CAs":
        """Create them as the operator does."""
        now = datetime.now(UTC)
        client = pki.new_ca("client", fresh=pki.fresh(), now=now)
        return cls(
            peer=pki.new_ca("peer", fresh=pki.fresh(), now=now),
            client=client,
            application=pki.issue(client, pki.Profile.CLIENT, common_name="application", fresh=pki.fresh(), now=now),
        )


@dataclass(slots=True)
class Server:
    """A member: its addresses, its directory, and its container while there is one."""

    version: Version
    name: str
    directory: Path
    cas: CAs | None
    client_port: int
    peer_port: int
    _container: DockerContainer | None = field(default=None, repr=False)

    @property
    def data(self) -> Path:
        """The data directory."""
        return self.directory / "data"

    @property
    def peer_url(self) -> str:
        """The URL at which its peers reach it."""
        return f"{self._scheme}://127.0.0.1:{self.peer_port}"

    @property
    def host_name(self) -> str:
        """The name in its certificates, which clients check."""
        return f"{self.name}.etcd.test"

    def endpoint(self, *, cluster_id: int | None = None, by: pki.KeyPair | None = None) -> Endpoint:
        """Return the endpoint for clients. `by` replaces the application's client certificate."""
        tls = None
        if self.cas is not None:
            shown = by or self.cas.application
            tls = Tls(
                ca=self.cas.client.certificate,
                certificate=shown.certificate,
                key=shown.key,
                server_name=self.host_name,
            )
        return Endpoint(member=self.name, address=f"127.0.0.1:{self.client_port}", tls=tls, cluster_id=cluster_id)

    def write_certificates(self) -> None:
        """Issue and write both certificates, as for a first start or a renewal."""
        assert self.cas is not None
        now = datetime.now(UTC)
        names = (self.host_name, "localhost", "127.0.0.1")
        for use, ca, profile in (
            ("peer", self.cas.peer, pki.Profile.PEER),
            ("client", self.cas.client, pki.Profile.SERVER),
        ):
            leaf = pki.issue(ca, profile, common_name=self.name, names=names, fresh=pki.fresh(), now=now)
            (self.directory / f"{use}-ca.crt").write_bytes(ca.certificate)
            (self.directory / f"{use}.crt").write_bytes(leaf.certificate)
            (self.directory / f"{use}.key").write_bytes(leaf.key)

    def start(
        self,
        initial_cluster: Iterable["Server"] | str | None,
        *,
        state: str = "new",
        arguments: Iterable[str] = (),
        environment: Mapping[str, str] | None = None,
    ) -> None:
        """Start the server, with the three flags about the initial cluster unless `initial_cluster` is None."""
        if self.cas is not None and not (self.directory / "peer.crt").exists():
            self.write_certificates()
        self.run(
            (
                f"--name={self.name}",
                f"--data-dir={self.data}",
                f"--listen-peer-urls={self.peer_url}",
                f"--initial-advertise-peer-urls={self.peer_url}",
                f"--listen-client-urls={self._scheme}://127.0.0.1:{self.client_port}",
                f"--advertise-client-urls={self._scheme}://127.0.0.1:{self.client_port}",
                "--unsafe-no-fsync",  # an fsync can take seconds, and only a power cut would need it
                *self._tls_arguments(),
                *flags_of(self.version).corruption_checks,
                *_initial_arguments(initial_cluster, state=state),
                *arguments,
            ),
            environment=environment,
        )

    def run(self, arguments: Iterable[str], *, environment: Mapping[str, str] | None = None) -> None:
        """Start etcd with exactly these arguments. The previous container is removed."""
        self.close()
        self._container = DockerContainer(f"localhost/etcd:v{self.version}")
        self._container.with_command(list(arguments))
        self._container.with_envs(**(environment or {}))
        self._container.with_volume_mapping(self.directory, str(self.directory), "rw")
        self._container.with_kwargs(
            entrypoint=["/usr/local/bin/etcd"],
            network_mode="host",
            user=f"{os.getuid()}:{os.getgid()}",
        )
        self._container.start()

    def freeze(self) -> None:
        """Suspend its process, and wait until each of its threads has stopped. Connections stay open.

        On a busy machine, threads may still accept a connection after the signal was sent. `docker pause` would wait,
        but fails there ("unable to freeze").
        """
        container = self._running
        container.kill("SIGSTOP")
        container.reload()
        threads = Path("/proc", str(container.attrs["State"]["Pid"]), "task")
        deadline = time.monotonic() + _DEADLINE
        while any("(stopped)" not in status.read_text() for status in threads.glob("*/status")):
            assert time.monotonic() < deadline, f"{self.name} still runs"
            time.sleep(0.01)

    def thaw(self) -> None:
        """Continue its process."""
        self._running.kill("SIGCONT")

    def kill(self) -> None:
        """Kill its process (SIGKILL)."""
        self._running.kill()

    def terminate(self) -> None:
        """Stop its process as a kubelet does (SIGTERM), and wait until it has ended."""
        self._running.stop(timeout=int(_DEADLINE))

    def exit_code(self) -> int:
        """Return its exit code. Raises AssertionError while it runs."""
        container = self._running
        container.reload()
        assert container.status == "exited", f"{self.name} is {container.status}"
        code: int = container.attrs["State"]["ExitCode"]
        return code

    def output(self) -> str:
        """Return its log since the last start."""
        log: bytes = self._running.logs()
        return log.decode()

    def gateway(self, path: str, body: Mapping[str, str]) -> None:
        """Send a request to the JSON gateway of the client port, for calls that the operator never makes."""
        self._http(f"v3/{path}", json.dumps(body).encode())

    def raft_status(self) -> dict[str, Any]:
        """Return the state of its Raft. Only a leader's has the `progress` of each member."""
        status: dict[str, Any] = json.loads(self._http("debug/vars"))["raft.status"]
        return status

    async def active_peers(self) -> dict[int, bool]:
        """Return whether it is connected to each other member, by ID."""
        metrics = await asyncio.to_thread(self._http, "metrics")
        return {int(member, 16): active == "1" for member, active in _ACTIVE.findall(metrics.decode())}

    def _http(self, path: str, body: bytes | None = None) -> bytes:
        """Return the response of the client port to a GET, or to a POST if there is a body."""
        context = None
        if self.cas is not None:
            context = tls_context(self.directory, self.cas.client.certificate, self.cas.application)
        request = urllib.request.Request(f"{self._scheme}://127.0.0.1:{self.client_port}/{path}", data=body)  # noqa: S310
        with urllib.request.urlopen(request, context=context, timeout=_DEADLINE) as reply:  # noqa: S310 - as above
            answer: bytes = reply.read()
            return answer

    def close(self) -> None:
        """Stop it and remove its container. The data stays."""
        if self._container is not None:
            self._container.stop()
            self._container = None

    @property
    def _running(self) -> Container:
        assert self._container is not None, f"{self.name} was not started"
        return self._container.get_wrapped_container()

    @property
    def _scheme(self) -> str:
        return "http" if self.cas is None else "https"

    def _tls_arguments(self) -> tuple[str, ...]:
        if self.cas is None:
            return ()
        return (
            "--client-cert-auth=true",
            f"--trusted-ca-file={self.directory}/client-ca.crt",
            f"--cert-file={self.directory}/client.crt",
            f"--key-file={self.directory}/client.key",
            "--peer-client-cert-auth=true",
            f"--peer-trusted-ca-file={self.directory}/peer-ca.crt",
            f"--peer-cert-file={self.directory}/peer.crt",
            f"--peer-key-file={self.directory}/peer.key",
            flags_of(self.version).skip_peer_client_san,
        )


@dataclass(slots=True)
class Lab:
    """Creates servers, each in its own directory below `directory`, and stops all of them."""

    directory: Path
    servers: list[Server] = field(default_factory=list)

    def server(self, version: Version, name: str, *, cas: CAs | None = None) -> Server:
        """Return a member that isn't started yet."""
        directory = self.directory / f"{len(self.servers)}-{name}"
        directory.mkdir(parents=True)
        client_port, peer_port = free_ports(2)
        server = Server(
            version=version,
            name=name,
            directory=directory,
            cas=cas,
            client_port=client_port,
            peer_port=peer_port,
        )
        self.servers.append(server)
        return server

    def cluster(
        self, version: Version, size: int, *, cas: CAs | None = None, arguments: Sequence[str] = ()
    ) -> list[Server]:
        """Start members at the same time with the same `--initial-cluster`, and return them."""
        servers = [self.server(version, f"m{number}", cas=cas) for number in range(size)]
        for server in servers:
            server.start(servers, arguments=arguments)
        return servers

    async def connected_cluster(
        self,
        client: EtcdClient,
        version: Version,
        size: int,
        *,
        cas: CAs | None = None,
        arguments: Sequence[str] = (),
    ) -> list[Server]:
        """Return a new cluster whose members are healthy and connected to each other.

        A member may consider another one disconnected indefinitely (etcd-io/etcd#14523, test_false_disconnect.py). Then
        another cluster is started.
        """
        while True:
            servers = await asyncio.to_thread(self.cluster, version, size, cas=cas, arguments=arguments)
            for server in servers:
                await healthy(client, server)
            if await _are_connected(servers):
                return servers
            for server in servers:
                await asyncio.to_thread(server.close)

    def close(self) -> None:
        """Stop all servers and delete their files. etcd allocates 128 MB for the log of each."""
        for server in self.servers:
            server.close()
        shutil.rmtree(self.directory)


def tls_context(directory: Path, ca: bytes, shown: pki.KeyPair | None) -> ssl.SSLContext:
    """Return a TLS client that trusts `ca` and presents the certificate `shown`, if any.

    Python needs files for that, which are written to `directory`.
    """
    context = ssl.create_default_context(cadata=ca.decode())
    if shown is not None:
        for name, pem in (("shown.crt", shown.certificate), ("shown.key", shown.key)):
            (directory / name).write_bytes(pem)
        context.load_cert_chain(directory / "shown.crt", directory / "shown.key")
    return context


def initial_cluster(servers: Iterable[Server]) -> str:
    """Return the value of `--initial-cluster` for these members."""
    return ",".join(f"{server.name}={server.peer_url}" for server in servers)


async def _are_connected(servers: Sequence[Server]) -> bool:
    """Return whether each server connects to all others in time."""

    async def all_connected() -> None:
        for server in servers:
            assert sum((await server.active_peers()).values()) == len(servers) - 1

    try:
        await until(all_connected, within=_CONNECTED_WITHIN)
    except AssertionError:
        return False
    return True


def _initial_arguments(members: Iterable[Server] | str | None, *, state: str) -> tuple[str, ...]:
    if members is None:
        return ()
    value = members if isinstance(members, str) else initial_cluster(members)
    return (f"--initial-cluster={value}", f"--initial-cluster-state={state}", "--initial-cluster-token=test")
