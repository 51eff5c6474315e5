"""An etcd member may consider another one disconnected indefinitely, although it isn't (etcd-io/etcd#14523).

Then it rejects changes of the member list that other members accept.
"""

import asyncio
import contextlib
import json
import urllib.request
from collections.abc import AsyncIterator
from dataclasses import dataclass, field

import pytest

from e2e.support.ports import free_ports
from etcd_operator.etcd.errors import Refusal
from etcd_operator.etcd.grpc_client import GrpcEtcdClient
from etcd_operator.etcd.versions import Version
from tests.integration.etcd_servers import STABLE_LEADER, Lab, Server, healthy, refused, until

WITHIN = 30.0


@dataclass(slots=True)
class Proxy:
    """A proxy in front of a member's peer port.

    While it is `cut`, the first message waits until `lose`, and all others fail.
    """

    destination: int
    cut: bool = False
    waiting: asyncio.StreamWriter | None = None
    _tasks: set[asyncio.Task[None]] = field(default_factory=set)

    async def serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        """Serve one connection."""
        first = await reader.read(65536)
        if self.cut:
            if self.waiting is None and first.startswith(b"POST"):
                self.waiting = writer
            else:
                writer.close()
            return
        try:
            onward, back = await asyncio.open_connection("127.0.0.1", self.destination)
        except OSError:
            writer.close()
            return
        back.write(first)
        await asyncio.gather(_forward(reader, back), _forward(onward, writer))

    def lose(self) -> None:
        """Drop the waiting message."""
        assert self.waiting is not None, "no message is waiting"
        self.waiting.close()


async def _forward(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    with contextlib.suppress(OSError):
        while data := await reader.read(65536):
            writer.write(data)
            await writer.drain()
    writer.close()


@pytest.fixture
async def proxy() -> AsyncIterator[tuple[Proxy, int]]:
    """A proxy to a peer, and the port on which it listens."""
    port, destination = free_ports(2)
    proxy = Proxy(destination)
    server = await asyncio.start_server(proxy.serve, "127.0.0.1", port)
    try:
        yield proxy, port
    finally:
        server.close()


async def sees(server: Server, member_id: int, number: str) -> None:
    """Raise AssertionError unless `server` reports this number of active connections to the member."""

    def read() -> str:
        with urllib.request.urlopen(f"http://127.0.0.1:{server.client_port}/metrics", timeout=WITHIN) as reply:
            text: bytes = reply.read()
        return text.decode()

    mark = f'Remote="{member_id:x}"'
    lines = [line for line in (await asyncio.to_thread(read)).splitlines() if "etcd_network_active_peers{" in line]
    assert [line.rpartition(" ")[2] for line in lines if mark in line] == [number], lines


def streams_with(server: Server, member_id: int) -> list[str]:
    """Return the streams to and from the member that `server` has opened, according to its log."""
    entries = (json.loads(line) for line in server.output().splitlines() if "established TCP" in line)
    lines = [line for line in entries if line["remote-peer-id"] == f"{member_id:x}"]
    links = ("stream-reader-type", "stream-writer-type")
    return [f"{link} {line[link]}" for line in lines for link in links if link in line]


async def test_a_leader_may_reject_changes_indefinitely_that_another_member_accepts(
    client: GrpcEtcdClient, lab: Lab, version: Version, proxy: tuple[Proxy, int]
) -> None:
    link, port = proxy
    leader, other, restarted = (lab.server(version, f"m{number}") for number in range(3))
    restarted.peer_port = port
    listens = (f"--listen-peer-urls=http://127.0.0.1:{link.destination}",)
    trio = (leader, other, restarted)
    leader.start(trio, arguments=STABLE_LEADER)
    other.start(trio, arguments=STABLE_LEADER)
    await healthy(client, leader)
    # The first two have elected one of them before the third one starts.
    if (status := await client.status(leader.endpoint(), within=WITHIN)).leader_id != status.member_id:
        leader, other = other, leader
    restarted.start(trio, arguments=listens)
    await healthy(client, restarted)
    member_id = (await client.status(restarted.endpoint(), within=WITHIN)).member_id
    await until(lambda: sees(leader, member_id, "1"))

    async def lose_message() -> list[str]:
        """Lose a message to the member after the member has reconnected. Return the member's streams."""
        link.cut, link.waiting = True, None
        restarted.kill()

        async def message_waits() -> None:
            assert link.waiting is not None
            await sees(leader, member_id, "0")

        await until(message_waits)
        before = len(streams_with(leader, member_id))
        link.cut = False
        restarted.start(trio, arguments=listens)
        await healthy(client, restarted)

        async def is_connected_again() -> None:
            # Each new stream marks the member as active again, so the message must be lost after the last one.
            assert len(set(streams_with(leader, member_id)[before:])) == 4
            await sees(leader, member_id, "1")

        await until(is_connected_again)
        link.lose()
        await until(lambda: sees(leader, member_id, "0"))
        return streams_with(leader, member_id)

    async def rejection(at: Server) -> Refusal:
        """Return why a member can't be added. Its URL is already in use, so nothing changes."""
        return (await refused(client.member_add(at.endpoint(), at.peer_url, learner=True, within=WITHIN))).reason

    async def other_accepts_changes() -> None:
        assert await rejection(other) is Refusal.PEER_URL_EXISTS

    while True:
        streams = await lose_message()
        await until(other_accepts_changes)
        reason = await rejection(leader)
        # On a busy machine a stream may break. The next one marks the member as active again.
        if streams_with(leader, member_id) == streams:
            break
    assert reason is Refusal.UNHEALTHY_CLUSTER
