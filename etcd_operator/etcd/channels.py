"""Keeps one gRPC channel per member between reconciles, sends calls on it, and logs in if etcd requires that."""

import asyncio
import time
from collections.abc import Collection
from dataclasses import dataclass, field
from typing import Any, Generic, TypeVar

import grpc
from google.protobuf.message import Message

from etcd_operator.cancellation import cancellable
from etcd_operator.etcd import rpc_pb2
from etcd_operator.etcd.client import Endpoint, Login, Tls
from etcd_operator.etcd.errors import NOT_RESOLVED, Refusal, RefusedError, UnansweredError, error_of

_Reply = TypeVar("_Reply", bound=Message)

_OPTIONS = (
    # Connect to Pods directly, even if the environment sets a proxy.
    ("grpc.enable_http_proxy", 0),
    # The planner decides about retries, after observing the result.
    ("grpc.enable_retries", 0),
    # Otherwise, channels to the same address share a connection, whose backoff outlives the member.
    ("grpc.use_local_subchannel_pool", 1),
    # A starting member is reached within 0.1 s. An absent one costs at most one attempt per second.
    ("grpc.initial_reconnect_backoff_ms", 100),
    ("grpc.max_reconnect_backoff_ms", 1000),
    # Timeout of a connection attempt with its TLS handshake. Shorter than the usual timeout of a call, 3 s.
    ("grpc.min_reconnect_backoff_ms", 2000),
    # Sets TCP_USER_TIMEOUT to the second value: a node without power is detected 3 s after sending a packet.
    # Send pings only during calls, because etcd disconnects clients that ping idle connections.
    ("grpc.keepalive_time_ms", 30_000),
    ("grpc.keepalive_timeout_ms", 3000),
    # An old member of an adoption has a name, which leads to another address after its restart.
    ("grpc.dns_min_time_between_resolutions_ms", 1000),
    # Responses are small. Limit them in case the port isn't etcd's.
    ("grpc.max_receive_message_length", 4 * 1024 * 1024),
    ("grpc.http2.bdp_probe", 0),
)


@dataclass(frozen=True, slots=True)
class Call(Generic[_Reply]):
    """A method of etcd, the type of its response, and whether it `changes` anything."""

    path: str
    reply: type[_Reply]
    changes: bool = False

    def describe(self, at: Endpoint) -> str:
        """Return the member and the method, for errors."""
        return f"{at.member} at {at.address}, {self.path.rpartition('/')[2]}"


_AUTHENTICATE = Call("/etcdserverpb.Auth/Authenticate", rpc_pb2.AuthenticateResponse)


@dataclass(slots=True)
class Connection:
    """The channel to a member, and its settings. `failures` counts the failed attempts since `connected_at`.

    `session` is the last login on it, with its token.
    """

    address: str
    tls: Tls | None
    channel: Any
    connected_at: float
    failures: int = 0
    session: tuple[Login, str] | None = field(default=None, repr=False)
    logging_in: asyncio.Lock = field(default_factory=asyncio.Lock)


class Channels:
    """The channels of one cluster. `connections` are by member."""

    def __init__(self) -> None:
        self.connections: dict[str, Connection] = {}

    async def retain_only(self, members: Collection[str]) -> None:
        """Close the channels of all other members."""
        for connection in [self.connections.pop(member) for member in self.connections.keys() - set(members)]:
            await connection.channel.close()

    def is_connecting(self, at: Endpoint) -> bool:
        """Return whether a connection attempt to the member is under way."""
        connection = self.connections.get(at.member)
        if connection is None or connection.address != at.address:
            return False
        return connection.channel.get_state() is grpc.ChannelConnectivity.CONNECTING

    async def log_in(self, at: Endpoint, login: Login, *, within: float) -> str:
        """Return a token for the user."""
        request = rpc_pb2.AuthenticateRequest(name=login.user, password=login.password)
        token = (await self._send(at, _AUTHENTICATE, request, None, within=within)).token
        if not (token.isascii() and token.isprintable()):
            raise RefusedError(_AUTHENTICATE.describe(at), "the token is malformed", reason=Refusal.OTHER)
        return token

    async def ask(self, at: Endpoint, call: Call[_Reply], request: Message, *, within: float) -> _Reply:
        """Send a call. If etcd rejects it for its user, nothing has happened, so it is sent again after a login."""
        if at.login is None:
            return await self._send(at, call, request, None, within=within)
        loop, connection = asyncio.get_running_loop(), await self._connection(at)
        until, session = loop.time() + within, connection.session
        token = session[1] if session is not None and session[0] == at.login else None
        try:
            return await self._send(at, call, request, token, within=within)
        except RefusedError as error:
            lacks_user = error.reason is Refusal.PERMISSION_DENIED and token is None
            if error.reason is not Refusal.NOT_AUTHENTICATED and not lacks_user:
                raise
        async with connection.logging_in:  # each login is an entry in etcd's log, so parallel calls share one
            if connection.session is None or connection.session is session:
                connection.session = at.login, await self.log_in(at, at.login, within=until - loop.time())
            token = connection.session[1]
        return await self._send(at, call, request, token, within=until - loop.time())

    async def _send(
        self, at: Endpoint, call: Call[_Reply], request: Message, token: str | None, *, within: float
    ) -> _Reply:
        channel, metadata = (await self._connection(at)).channel, None if token is None else (("token", token),)
        ask = channel.unary_unary(call.path, request_serializer=_serialize, response_deserializer=call.reply.FromString)
        try:
            with cancellable():
                reply: _Reply = await ask(request, timeout=within, metadata=metadata)
        except grpc.aio.AioRpcError as error:
            connected = channel.get_state() is grpc.ChannelConnectivity.READY
            if (error.details() or "").startswith(NOT_RESOLVED):  # the channel would retry after up to two minutes
                await self.retain_only(self.connections.keys() - {at.member})
            raise error_of(
                call.describe(at),
                code=error.code().name,
                text=error.details() or "",
                connected=connected,
                changes=call.changes,
            ) from error
        except asyncio.CancelledError:
            # gRPC also raises this if the channel is closed during a call. Only a cancelled task may see it.
            task = asyncio.current_task()
            if task is None or task.cancelling():
                raise
            raise UnansweredError(call.describe(at), "connection closed", outcome_unknown=call.changes) from None
        return reply

    async def _connection(self, at: Endpoint) -> Connection:
        """Return the channel to a member, or open a new one if its address or the credentials have changed."""
        connection = self.connections.get(at.member)
        if connection is not None and (connection.address, connection.tls) == (at.address, at.tls):
            return connection
        opened = self.connections[at.member] = Connection(at.address, at.tls, _open(at), connected_at=time.monotonic())
        if connection is not None:
            await connection.channel.close()
        return opened


def _open(at: Endpoint) -> Any:
    target = f"dns:///{at.address}"  # otherwise gRPC would take a host such as "unix" for a scheme
    if at.tls is None:
        return grpc.aio.insecure_channel(target, options=_OPTIONS)
    credentials = grpc.ssl_channel_credentials(
        root_certificates=at.tls.ca, private_key=at.tls.key, certificate_chain=at.tls.certificate
    )
    name = at.tls.server_name
    options = _OPTIONS if name is None else (*_OPTIONS, ("grpc.ssl_target_name_override", name))
    return grpc.aio.secure_channel(target, credentials, options=options)


def _serialize(request: Message) -> bytes:
    return request.SerializeToString()
