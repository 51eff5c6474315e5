"""The calls of etcd that the change stream needs. Each raises EtcdError if the member doesn't answer."""

from __future__ import annotations

import hmac
import time
from collections import Counter
from contextlib import closing, suppress
from typing import TYPE_CHECKING, NamedTuple
from urllib.parse import urlsplit

import grpc

from etcd_backup.errors import EtcdError
from etcd_backup.etcd.members import ask, connected, explained
from etcd_backup.formats.segment import by_revision
from etcd_operator.etcd import rpc_pb2

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from etcd_backup.etcd.members import Access, Connection

MOST_BEHIND = 50_000
"""Catching up costs etcd CPU with the square of the revisions. Beyond this many, a new backup is cheaper."""

TEST_SECONDS = 300
"""For how long a streamer also encrypts for the key of a test."""

ANY_TEST = "any"
"""In place of a key, it gives the lease that makes a streamer look for a request. Asking etcd costs no money."""

TIMEOUT = 3.0
_IN_FLIGHT = 32


class GapError(Exception):
    """etcd can't send the revisions that come next. The message says why."""


class Response(NamedTuple):
    """A response of a watch: as etcd sent it, when it came, and its events by revision."""

    raw: bytes
    time: int
    revisions: list[tuple[int, list[rpc_pb2.Event]]]


class Watch:
    """A watch of all keys from the revision `start`. Any thread may close it.

    It doesn't ask for fragments, which cost etcd a hundred times the CPU for a large deletion.
    """

    def __init__(self, connection: Connection, start: int, *, within: float | None = None) -> None:
        self._connection = connection
        create = rpc_pb2.WatchCreateRequest(key=b"\0", range_end=b"\0", start_revision=start)
        request = rpc_pb2.WatchRequest(create_request=create).SerializeToString()
        call = connection.channel.unary_stream("/etcdserverpb.Watch/Watch")
        self._call = call(request, timeout=within, metadata=connection.metadata)

    def __iter__(self) -> Iterator[Response]:
        """Yield the responses that have events. It only ends with GapError or EtcdError."""
        with explained(self._connection, "Watch"):
            try:
                for raw in self._call:
                    received, response = time.time_ns(), rpc_pb2.WatchResponse.FromString(raw)
                    if response.compact_revision:
                        raise GapError(f"etcd has compacted its history up to revision {response.compact_revision}")
                    if response.canceled:
                        cause = f"{self._connection.endpoint} canceled the watch ({response.cancel_reason})"
                        raise EtcdError(cause, "the stream needs the user root")
                    if revisions := by_revision(response.events):
                        yield Response(raw, received, revisions)
            except grpc.RpcError as error:
                if "larger than max" in (error.details() or ""):
                    raise GapError("the next response of etcd is too large") from error
                raise
        raise EtcdError(f"{self._connection.endpoint} has ended the watch")

    def close(self) -> None:
        """End it."""
        self._call.cancel()


def events_at(connection: Connection, revision: int, *, within: float) -> list[rpc_pb2.Event]:
    """Return the events of a revision; none if only later ones have any. Raises GapError after a compaction."""
    with closing(Watch(connection, revision, within=within)) as watch:
        first, events = next(iter(watch)).revisions[0]
    return events if first == revision else []


def head(connection: Connection, *, within: float = TIMEOUT) -> rpc_pb2.ResponseHeader:
    """Return the header of a linearizable read: no write that was acknowledged before has a higher revision."""
    request = rpc_pb2.RangeRequest(key=b"health", count_only=True)
    header: rpc_pb2.ResponseHeader = ask(connection, "KV/Range", request, rpc_pb2.RangeResponse, within=within).header
    return header


def is_leader(connection: Connection) -> bool:
    """Return whether the member leads."""
    status = ask(connection, "Maintenance/Status", rpc_pb2.StatusRequest(), rpc_pb2.StatusResponse, within=TIMEOUT)
    return bool(status.leader == status.header.member_id)


def users_of(connection: Connection) -> str:
    """Return a text that changes with etcd's users and roles. Enabling authentication doesn't raise their revision."""
    status = ask(connection, "Auth/AuthStatus", rpc_pb2.Empty(), rpc_pb2.AuthStatusResponse, within=TIMEOUT)
    return f"{status.authRevision}/{'enabled' if status.enabled else 'disabled'}"


def lease_seconds(connection: Connection, leases: Sequence[int], *, within: float) -> dict[int, int]:
    """Return for how long each lease was granted, with 0 for one that has ended. Unanswered ones are left out."""
    send = connection.channel.unary_unary(
        "/etcdserverpb.Lease/LeaseTimeToLive",
        request_serializer=rpc_pb2.Lease.SerializeToString,
        response_deserializer=rpc_pb2.LeaseTimeToLiveResponse.FromString,
    )
    deadline = time.monotonic() + within
    found: dict[int, int] = {}
    for start in range(0, len(leases), _IN_FLIGHT):
        if (left := deadline - time.monotonic()) <= 0:
            break
        calls = {
            each: send.future(rpc_pb2.Lease(ID=each), timeout=left, metadata=connection.metadata)
            for each in leases[start : start + _IN_FLIGHT]
        }
        found |= {each: call.result().grantedTTL for each, call in calls.items() if call.exception() is None}
    return found


def lease_for_test(access: Access, public_key: str) -> int:
    """Return the ID of the lease with which a test proves that it may read etcd, and so also the stream."""
    secret = access.key or (access.password or "").encode()
    return int.from_bytes(hmac.digest(secret, public_key.encode(), "sha256")[:8]) >> 1


def voters_of(access: Access) -> tuple[str, ...]:
    """Return an endpoint for each voter, according to the first endpoint that answers; none if none does.

    Members that all advertise one client URL are reached at the hosts of their peer URLs.
    """
    for endpoint in access.endpoints:
        with suppress(EtcdError), connected(access, endpoint) as connection:
            request = rpc_pb2.MemberListRequest(linearizable=True)
            members = ask(connection, "Cluster/MemberList", request, rpc_pb2.MemberListResponse, within=TIMEOUT).members
            voters = [each for each in members if each.clientURLs and not each.isLearner]
            addresses = {each.ID: urlsplit(each.clientURLs[0]).netloc for each in voters}  # schemes may differ
            uses = Counter(addresses.values())
            shared = (each for each in voters if uses[addresses[each.ID]] > 1)
            own = (each.clientURLs[0] for each in voters if uses[addresses[each.ID]] == 1)
            scheme, port = urlsplit(endpoint).scheme, urlsplit(endpoint).port
            hosts = (urlsplit(each.peerURLs[0]).netloc.rpartition(":")[0] for each in shared)
            found = (*own, *(f"{scheme}://{host}:{port}" for host in hosts))
            return tuple(each for each in found if each.startswith(f"{scheme}://"))  # never from TLS to plain text
    return ()
