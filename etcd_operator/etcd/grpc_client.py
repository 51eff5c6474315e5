"""Implements `EtcdClient` with gRPC."""

import asyncio
import time
from collections.abc import Collection, Iterable
from http import HTTPStatus
from typing import TypeVar

import aiohttp
from google.protobuf.message import Message

from etcd_operator.cancellation import deadline
from etcd_operator.etcd import rpc_pb2
from etcd_operator.etcd.alarms import SEALED, seal_attempt, seal_member
from etcd_operator.etcd.auth import AuthChange, AuthStatus, Permission
from etcd_operator.etcd.auth_messages import names_of, permission_of, request_for
from etcd_operator.etcd.channels import Call, Channels
from etcd_operator.etcd.client import Endpoint, KeyspaceHash, Login, Member, MemberList, Read, Samples, Status
from etcd_operator.etcd.errors import (
    EtcdError,
    Refusal,
    RefusedError,
    UnansweredError,
    UnreachableError,
    WrongClusterError,
)
from etcd_operator.etcd.metrics import read_metrics

_Reply = TypeVar("_Reply", bound=Message)

_HEALTH_KEY = b"health"

RECONNECT_EVERY = 20.0
"""Seconds between two new connections to a member that accepts them. Each costs a TLS handshake."""

FAILED_CONNECTIONS = 3
"""So many new connections must fail in a row, because one may time out on a busy machine."""

_AUTH = "/etcdserverpb.Auth/"

_STATUS = Call("/etcdserverpb.Maintenance/Status", rpc_pb2.StatusResponse)
_HASH_KV = Call("/etcdserverpb.Maintenance/HashKV", rpc_pb2.HashKVResponse)
_MOVE_LEADER = Call("/etcdserverpb.Maintenance/MoveLeader", rpc_pb2.MoveLeaderResponse, changes=True)
_DOWNGRADE = Call("/etcdserverpb.Maintenance/Downgrade", rpc_pb2.DowngradeResponse, changes=True)
_ALARM = Call("/etcdserverpb.Maintenance/Alarm", rpc_pb2.AlarmResponse, changes=True)
_MEMBER_LIST = Call("/etcdserverpb.Cluster/MemberList", rpc_pb2.MemberListResponse)
_MEMBER_ADD = Call("/etcdserverpb.Cluster/MemberAdd", rpc_pb2.MemberAddResponse, changes=True)
_MEMBER_REMOVE = Call("/etcdserverpb.Cluster/MemberRemove", rpc_pb2.MemberRemoveResponse, changes=True)
_MEMBER_UPDATE = Call("/etcdserverpb.Cluster/MemberUpdate", rpc_pb2.MemberUpdateResponse, changes=True)
_MEMBER_PROMOTE = Call("/etcdserverpb.Cluster/MemberPromote", rpc_pb2.MemberPromoteResponse, changes=True)
_RANGE = Call("/etcdserverpb.KV/Range", rpc_pb2.RangeResponse)
_COMPACT = Call("/etcdserverpb.KV/Compact", rpc_pb2.CompactionResponse, changes=True)
_PUT = Call("/etcdserverpb.KV/Put", rpc_pb2.PutResponse, changes=True)


class GrpcEtcdClient:
    """Calls etcd over the network. Create, use and close it in one event loop, one for each cluster."""

    def __init__(self) -> None:
        self._channels = Channels()

    async def status(self, at: Endpoint, *, within: float) -> Status:
        """Maintenance.Status."""
        reply = await self._channels.ask(at, _STATUS, rpc_pb2.StatusRequest(), within=within)
        _require(at, _STATUS, reply.header)
        return Status(
            cluster_id=reply.header.cluster_id,
            member_id=reply.header.member_id,
            leader_id=reply.leader,
            raft_term=reply.raftTerm,
            raft_index=reply.raftIndex,
            raft_applied_index=reply.raftAppliedIndex,
            revision=reply.header.revision,
            version=reply.version,
            db_size=reply.dbSize,
            db_size_in_use=reply.dbSizeInUse,
            is_learner=reply.isLearner,
            errors=tuple(reply.errors),
            storage_version=reply.storageVersion,
            downgrade_to=reply.downgradeInfo.targetVersion if reply.downgradeInfo.enabled else "",
        )

    async def check_health(self, at: Endpoint, *, within: float) -> None:
        """Reads the same key as `etcdctl endpoint health`."""
        try:
            await self.get(at, _HEALTH_KEY, within=within)
        except RefusedError as refused:
            if refused.reason is not Refusal.PERMISSION_DENIED:
                raise

    async def reads_ok(self, at: Endpoint, *, within: float) -> bool:
        """GET /health, which includes a linearizable read (etcdhttp/health.go, checkAPI)."""
        if at.metrics_url is None:
            return False
        try:
            async with (
                deadline(within),
                aiohttp.ClientSession(timeout=aiohttp.ClientTimeout(), trust_env=False) as session,
                session.get(f"{at.metrics_url}/health", allow_redirects=False) as answer,
            ):
                return answer.status == HTTPStatus.OK
        except (aiohttp.ClientError, TimeoutError):
            return False

    async def connection_problem(self, at: Endpoint, *, within: float) -> str | None:
        """Maintenance.Status on a channel of its own. With TLS 1.3, only an answer shows that it was accepted."""
        connection = self._channels.connections.get(at.member)
        if connection is None or time.monotonic() < connection.connected_at + RECONNECT_EVERY:
            return None
        client = GrpcEtcdClient()
        try:
            await client.status(at, within=within)
        except (UnreachableError, UnansweredError) as error:
            connection.failures += 1
            return error.detail if connection.failures >= FAILED_CONNECTIONS else None
        except EtcdError:
            pass  # etcd has answered
        finally:
            await client.close()
        connection.connected_at, connection.failures = time.monotonic(), 0
        return None

    def is_connecting(self, at: Endpoint) -> bool:
        """See `EtcdClient.is_connecting`."""
        return self._channels.is_connecting(at)

    def doubts_connections(self) -> bool:
        """See `EtcdClient.doubts_connections`."""
        return any(connection.failures for connection in self._channels.connections.values())

    async def member_list(self, at: Endpoint, *, within: float) -> MemberList:
        """Cluster.MemberList, linearizable."""
        request = rpc_pb2.MemberListRequest(linearizable=True)
        reply = await self._channels.ask(at, _MEMBER_LIST, request, within=within)
        return _listed(at, _MEMBER_LIST, reply.header, reply.members)

    async def member_add(self, at: Endpoint, peer_url: str, *, learner: bool, within: float) -> Member:
        """Cluster.MemberAdd."""
        request = rpc_pb2.MemberAddRequest(peerURLs=[peer_url], isLearner=learner)
        reply = await self._change(at, _MEMBER_ADD, request, within=within)
        _require(at, _MEMBER_ADD, reply.header)
        return _member(reply.member)

    async def member_update(self, at: Endpoint, member_id: int, peer_url: str, *, within: float) -> None:
        """Cluster.MemberUpdate."""
        request = rpc_pb2.MemberUpdateRequest(ID=member_id, peerURLs=[peer_url])
        _require(at, _MEMBER_UPDATE, (await self._change(at, _MEMBER_UPDATE, request, within=within)).header)

    async def member_remove(self, at: Endpoint, member_id: int, *, within: float) -> MemberList:
        """Cluster.MemberRemove."""
        reply = await self._change(at, _MEMBER_REMOVE, rpc_pb2.MemberRemoveRequest(ID=member_id), within=within)
        return _listed(at, _MEMBER_REMOVE, reply.header, reply.members)

    async def member_promote(self, at: Endpoint, member_id: int, *, within: float) -> MemberList:
        """Cluster.MemberPromote."""
        reply = await self._change(at, _MEMBER_PROMOTE, rpc_pb2.MemberPromoteRequest(ID=member_id), within=within)
        return _listed(at, _MEMBER_PROMOTE, reply.header, reply.members)

    async def move_leader(self, at: Endpoint, to_member_id: int, *, within: float) -> None:
        """Maintenance.MoveLeader."""
        await self._change(at, _MOVE_LEADER, rpc_pb2.MoveLeaderRequest(targetID=to_member_id), within=within)

    async def downgrade(self, at: Endpoint, version: str | None, *, within: float) -> None:
        """Maintenance.Downgrade, which validates the version before enabling it (etcd's version/manager.go)."""
        action = rpc_pb2.DowngradeRequest.CANCEL if version is None else rpc_pb2.DowngradeRequest.ENABLE
        request = rpc_pb2.DowngradeRequest(action=action, version=version or "")
        await self._change(at, _DOWNGRADE, request, within=within)

    async def disarm_alarms(self, at: Endpoint, *, only: str | None = None, within: float) -> None:
        """Maintenance.Alarm, once for the list and once for each alarm."""
        loop = asyncio.get_running_loop()
        until = loop.time() + within
        response = await self._change(at, _ALARM, rpc_pb2.AlarmRequest(), within=within)
        _require(at, _ALARM, response.header)
        for found in response.alarms:
            if only not in (None, SEALED if seal_attempt(found.memberID) else rpc_pb2.AlarmType.Name(found.alarm)):
                continue
            request = rpc_pb2.AlarmRequest(
                action=rpc_pb2.AlarmRequest.DEACTIVATE, memberID=found.memberID, alarm=found.alarm
            )
            await self._channels.ask(at, _ALARM, request, within=until - loop.time())

    async def set_seal(self, at: Endpoint, attempt: int, *, raised: bool, within: float) -> None:
        """Maintenance.Alarm."""
        action = rpc_pb2.AlarmRequest.ACTIVATE if raised else rpc_pb2.AlarmRequest.DEACTIVATE
        request = rpc_pb2.AlarmRequest(action=action, memberID=seal_member(attempt), alarm=rpc_pb2.CORRUPT)
        await self._change(at, _ALARM, request, within=within)

    async def compact(self, at: Endpoint, revision: int, *, within: float) -> None:
        """KV.Compact, physical."""
        await self._change(at, _COMPACT, rpc_pb2.CompactionRequest(revision=revision, physical=True), within=within)

    async def hash_kv(self, at: Endpoint, revision: int, *, within: float) -> KeyspaceHash:
        """Maintenance.HashKV."""
        reply = await self._channels.ask(at, _HASH_KV, rpc_pb2.HashKVRequest(revision=revision), within=within)
        _require(at, _HASH_KV, reply.header)
        return KeyspaceHash(hash=reply.hash, compact_revision=reply.compact_revision, revision=reply.header.revision)

    async def get(self, at: Endpoint, key: bytes, *, serializable: bool = False, within: float) -> Read:
        """KV.Range."""
        request = rpc_pb2.RangeRequest(key=key, serializable=serializable)
        reply = await self._channels.ask(at, _RANGE, request, within=within)
        _require(at, _RANGE, reply.header)
        for found in reply.kvs:
            return Read(value=found.value, mod_revision=found.mod_revision, revision=reply.header.revision)
        return Read(value=None, mod_revision=0, revision=reply.header.revision)

    async def put(self, at: Endpoint, key: bytes, value: bytes, *, within: float) -> int:
        """KV.Put."""
        reply = await self._change(at, _PUT, rpc_pb2.PutRequest(key=key, value=value), within=within)
        _require(at, _PUT, reply.header)
        return reply.header.revision

    async def auth_status(self, at: Endpoint, *, within: float) -> AuthStatus:
        """Auth.AuthStatus."""
        call = Call(f"{_AUTH}AuthStatus", rpc_pb2.AuthStatusResponse)
        reply = await self._channels.ask(at, call, rpc_pb2.Empty(), within=within)
        _require(at, call, reply.header)
        return AuthStatus(reply.enabled, reply.authRevision)

    async def authenticate(self, at: Endpoint, login: Login, *, within: float) -> str:
        """Auth.Authenticate."""
        return await self._channels.log_in(at, login, within=within)

    async def metrics(self, at: Endpoint, names: Collection[str], *, within: float) -> Samples:
        """GET /metrics."""
        return await read_metrics(at, names, within=within)

    async def users_and_roles(self, at: Endpoint, *, within: float) -> tuple[tuple[str, ...], tuple[str, ...]]:
        """Auth.UserList and Auth.RoleList."""
        users, roles = await asyncio.gather(
            self._names(at, "UserList", rpc_pb2.Empty(), within=within),
            self._names(at, "RoleList", rpc_pb2.Empty(), within=within),
        )
        return users, roles

    async def roles_of(self, at: Endpoint, user: str, *, within: float) -> frozenset[str]:
        """Auth.UserGet."""
        return frozenset(await self._names(at, "UserGet", rpc_pb2.AuthName(name=user), within=within))

    async def permissions_of(self, at: Endpoint, role: str, *, within: float) -> frozenset[Permission]:
        """Auth.RoleGet."""
        call = Call(f"{_AUTH}RoleGet", rpc_pb2.AuthRoleGetResponse)
        reply = await self._channels.ask(at, call, rpc_pb2.AuthName(name=role), within=within)
        _require(at, call, reply.header)
        return frozenset(map(permission_of, reply.perm))

    async def change_auth(self, at: Endpoint, change: AuthChange, *, within: float) -> None:
        """The call of Auth that makes `change`."""
        name, request = request_for(change)
        await self._change(at, Call(_AUTH + name, rpc_pb2.AuthChangeResponse, changes=True), request, within=within)

    async def _names(self, at: Endpoint, name: str, request: Message, *, within: float) -> tuple[str, ...]:
        call = Call(_AUTH + name, rpc_pb2.AuthNamesResponse)
        reply = await self._channels.ask(at, call, request, within=within)
        _require(at, call, reply.header)
        return names_of(reply)

    async def retain_only(self, members: Collection[str]) -> None:
        """Close the channels of all other members. Calls on them fail with `UnansweredError`."""
        await self._channels.retain_only(members)

    async def close(self) -> None:
        """Close all channels."""
        await self.retain_only(())

    async def _change(self, at: Endpoint, call: Call[_Reply], request: Message, *, within: float) -> _Reply:
        """Verify the cluster ID before sending a change. The ID in the response would come too late."""
        loop = asyncio.get_running_loop()
        until = loop.time() + within
        if at.cluster_id is not None:
            await self.status(at, within=within)
        return await self._channels.ask(at, call, request, within=until - loop.time())


def _require(at: Endpoint, call: Call[_Reply], header: rpc_pb2.ResponseHeader) -> None:
    if at.cluster_id is not None and header.cluster_id != at.cluster_id:
        raise WrongClusterError(
            call.describe(at),
            expected=at.cluster_id,
            answered=header.cluster_id,
            outcome_unknown=call.changes,
        )


def _listed(
    at: Endpoint, call: Call[_Reply], header: rpc_pb2.ResponseHeader, members: Iterable[rpc_pb2.Member]
) -> MemberList:
    _require(at, call, header)
    return MemberList(
        cluster_id=header.cluster_id,
        members=tuple(_member(member) for member in members),
        answered_by=header.member_id,
    )


def _member(member: rpc_pb2.Member) -> Member:
    return Member(
        id=member.ID,
        name=member.name,
        peer_urls=tuple(member.peerURLs),
        client_urls=tuple(member.clientURLs),
        is_learner=member.isLearner,
    )
