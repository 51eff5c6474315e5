"""The `EtcdClient` port over the simulated etcd, with the errors of the real client."""

from __future__ import annotations

import hashlib
from typing import TYPE_CHECKING

from etcd_operator.etcd.alarms import seal_member
from etcd_operator.etcd.auth import AuthStatus
from etcd_operator.etcd.client import KeyspaceHash, Member, MemberList, Read, Status
from etcd_operator.etcd.errors import UnreachableError
from etcd_operator.observe.source import FAILED_PROBES, PROBED_SECONDS, PROBES, QUOTA, RECEIVED
from tests.simulation.auth_store import AuthCall, common_name, store_in
from tests.simulation.changes import (
    Add,
    Change,
    Compact,
    Disarm,
    Downgrade,
    MoveLeader,
    Promote,
    Remove,
    SetSeal,
    Update,
)
from tests.simulation.dial import dial, dial_voter, rejection_error, timeout_error, where
from tests.simulation.network import can_dial
from tests.simulation.source import jwt_of

if TYPE_CHECKING:
    from collections.abc import Collection
    from collections.abc import Set as AbstractSet

    from etcd_operator.etcd.client import Endpoint
    from tests.simulation.etcd import Etcd
    from tests.simulation.process import Process
    from tests.simulation.raft import DataDirectory
    from tests.simulation.wire import Connection

_WRONG_PASSWORD = "authentication failed, invalid user ID or password"  # noqa: S105 - a message of etcd


class SimEtcdClient:
    """`EtcdClient` over the simulated etcd. The fate of the reconcile decides whether its reads are out of date.

    Members in `unreached` don't answer this client, even if they answer others. `reported` is the highest revision
    that a member's status has shown to it, by cluster ID.
    """

    def __init__(self, etcd: Etcd, wire: Connection, *, unreached: AbstractSet[str] = frozenset()) -> None:
        self._etcd = etcd
        self._wire = wire
        self._unreached = unreached
        self._observing = True
        self._applied: dict[str, int] = {}
        self.reported: dict[int, int] = {}

    def finish_observing(self) -> None:
        """Answer from the current state from now on: the operator has observed, and acts now."""
        self._observing = False

    async def status(self, at: Endpoint, *, within: float) -> Status:  # noqa: ARG002 - time is not simulated in calls
        """See `EtcdClient.status`."""
        view = self._etcd if self._wire.fate.past is None or not self._observing else self._wire.fate.past
        self._require_reached(at, "Status")
        process = dial(view, at, "Status")
        data, leader = process.data, view.leader_of(process)
        _require_user(at, process.data, "Status")
        if process.learns and leader is None:
            # A learner never asks for votes, and so never notices that its leader is gone (raft.go, tickElection).
            leader = next((one for one in view.leaders if one.data.cluster_id == data.cluster_id), None)
        term, length = data.log.up_to_date
        if at.member in view.woken and leader is not None and leader.pod != process.pod:
            leader, term = process, term - 1
        revision = self._applied.get(at.member, data.log.revision)
        self.reported[data.cluster_id] = max(revision, self.reported.get(data.cluster_id, 0))
        return Status(
            cluster_id=data.cluster_id,
            member_id=data.member_id,
            leader_id=leader.data.member_id if leader else 0,
            raft_term=term,
            raft_index=length,
            raft_applied_index=length,
            revision=revision,
            version=view.source.version if process.is_old else process.version,
            db_size=view.database(process).size,
            db_size_in_use=view.database(process).in_use,
            is_learner=process.learns,
            errors=(
                *map(_alarm_error, sorted(view.alarms)),
                *(() if leader else ("etcdserver: no leader",)),
            ),
            storage_version=_minor(data.log.version) if process.minor > 5 else "",
            downgrade_to=_minor(data.log.downgrade_target),
        )

    async def check_health(self, at: Endpoint, *, within: float) -> None:
        """See `EtcdClient.check_health`."""
        await self.get(at, b"health", within=within)

    async def reads_ok(self, at: Endpoint, *, within: float) -> bool:  # noqa: ARG002
        """See `EtcdClient.reads_ok`: without TLS, and whether or not the member serves clients yet."""
        self._wire.require_alive()
        view = self._agreed
        process = next((one for one in view.processes.values() if f"{one.ip}:2379" == at.address), None)
        return process is not None and at.member not in self._unreached and view.reads_ok(process)

    def is_connecting(self, _at: Endpoint) -> bool:
        """See `EtcdClient.is_connecting`."""
        return False

    def doubts_connections(self) -> bool:
        """See `EtcdClient.doubts_connections`."""
        return False

    async def connection_problem(self, at: Endpoint, *, within: float) -> str | None:  # noqa: ARG002
        """See `EtcdClient.connection_problem`. Every simulated call makes a new connection."""
        return None

    async def member_list(self, at: Endpoint, *, within: float) -> MemberList:  # noqa: ARG002
        """See `EtcdClient.member_list`. Afterwards, the member's status has every committed write."""
        process = self._dial_voter(at, "MemberList")
        agreed = self._leader(at, process, "MemberList").data
        _require_user(at, agreed, "MemberList")
        self._applied[at.member] = agreed.log.revision
        return _list(agreed, process)

    async def get(
        self,
        at: Endpoint,
        key: bytes,
        *,
        serializable: bool = False,
        within: float,  # noqa: ARG002
    ) -> Read:
        """See `EtcdClient.get`."""
        process = self._dial(at, "Range") if serializable else self._dial_voter(at, "Range")
        data = (process if serializable else self._leader(at, process, "Range")).data
        _require_user(at, data, "Range")
        log = data.log
        newest = [(number, put) for number, put in enumerate(log.puts, start=2) if put.key == key][-1:]
        for number, put in newest:
            return Read(put.value, number, log.revision)
        return Read(None, 0, log.revision)

    async def put(self, at: Endpoint, key: bytes, value: bytes, *, within: float) -> int:  # noqa: ARG002
        """See `EtcdClient.put`."""
        self._wire.require_alive()
        process = dial_voter(self._etcd, at, "Put")
        certificate = at.tls and at.tls.certificate  # an application without one has a password
        if (
            certificate
            and (leader := self._etcd.leader_of(process))
            and not store_in(leader.data.log).allows(common_name(certificate), key)
        ):
            raise rejection_error(at, "Put", "permission denied")
        if not self._etcd.put(process, key, value):
            raise timeout_error(at, "Put", changes=True)
        return self._etcd.require_leader(process).data.log.revision

    async def hash_kv(self, at: Endpoint, revision: int, *, within: float) -> KeyspaceHash:  # noqa: ARG002
        """See `EtcdClient.hash_kv`."""
        process = self._dial_voter(at, "HashKV")
        if at.member in self._etcd.unhashable:
            raise timeout_error(at, "HashKV")
        has_all = self._agreed.leader_of(process) if at.member in self._applied else None
        log, flaw = (has_all or process).data.log, self._agreed.database(process).flaw
        if revision > log.revision:
            raise rejection_error(at, "HashKV", "mvcc: required revision is a future revision")
        puts = log.puts[: revision - 1] if revision else log.puts
        digest = hashlib.sha256(repr([flaw, *((put.key, put.value) for put in puts)]).encode()).digest()
        return KeyspaceHash(int.from_bytes(digest[:4], "big"), -1, log.revision)

    async def member_add(self, at: Endpoint, peer_url: str, *, learner: bool, within: float) -> Member:  # noqa: ARG002
        """See `EtcdClient.member_add`."""
        agreed = self._change(Change(at, Add(peer_url, learner)))
        return next(member for member in agreed.log.members if peer_url in member.peer_urls)

    async def member_update(self, at: Endpoint, member_id: int, peer_url: str, *, within: float) -> None:  # noqa: ARG002
        """See `EtcdClient.member_update`."""
        self._change(Change(at, Update(member_id, peer_url)))

    async def member_remove(self, at: Endpoint, member_id: int, *, within: float) -> MemberList:  # noqa: ARG002
        """See `EtcdClient.member_remove`."""
        return _list(self._change(Change(at, Remove(member_id))))

    async def member_promote(self, at: Endpoint, member_id: int, *, within: float) -> MemberList:  # noqa: ARG002
        """See `EtcdClient.member_promote`."""
        return _list(self._change(Change(at, Promote(member_id))))

    async def move_leader(self, at: Endpoint, to_member_id: int, *, within: float) -> None:  # noqa: ARG002
        """See `EtcdClient.move_leader`."""
        self._change(Change(at, MoveLeader(to_member_id)))

    async def downgrade(self, at: Endpoint, version: str | None, *, within: float) -> None:  # noqa: ARG002
        """See `EtcdClient.downgrade`."""
        self._change(Change(at, Downgrade(0 if version is None else int(version.removeprefix("3.")))))

    async def disarm_alarms(self, at: Endpoint, *, only: str | None = None, within: float) -> None:  # noqa: ARG002
        """See `EtcdClient.disarm_alarms`."""
        self._change(Change(at, Disarm(only)))

    async def set_seal(self, at: Endpoint, attempt: int, *, raised: bool, within: float) -> None:  # noqa: ARG002
        """See `EtcdClient.set_seal`."""
        self._change(Change(at, SetSeal(attempt, raised)))

    async def compact(self, at: Endpoint, revision: int, *, within: float) -> None:  # noqa: ARG002
        """See `EtcdClient.compact`."""
        self._change(Change(at, Compact()))

    async def auth_status(self, at, *, within):  # noqa: ARG002
        """See `EtcdClient.auth_status`."""
        store = self._store(at, "AuthStatus")
        return AuthStatus(store.enabled, store.revision)

    async def authenticate(self, at, login, *, within):  # noqa: ARG002
        """See `EtcdClient.authenticate`."""
        if self._store(at, "Authenticate").passwords.get(login.user) != login.password:
            raise rejection_error(at, "Authenticate", _WRONG_PASSWORD)
        process = self._dial(at, "Authenticate")
        return jwt_of(self._etcd.files[process.pod]["token.key"]) if "auth-token" in dict(process.flags) else "simple.1"

    async def metrics(self, at, names, *, within):  # noqa: ARG002
        """See `EtcdClient.metrics`."""
        etcd, process = self._agreed, self._dial(at, "Metrics")
        samples = {(QUOTA, 0): process.quota}
        for peer in etcd.peers(process):
            is_dialed = can_dial(etcd, process, peer) and not (process.is_old and etcd.source.one_way)
            values = {RECEIVED: etcd.server.now.timestamp(), PROBES: FAILED_PROBES, PROBED_SECONDS: 0.001 * is_dialed}
            samples |= {(name, peer.data.member_id): value for name, value in values.items()}
        return {key: value for key, value in samples.items() if key[0] in names}

    async def users_and_roles(self, at, *, within):  # noqa: ARG002
        """See `EtcdClient.users_and_roles`."""
        store = self._store(at, "UserList")
        return tuple(store.users), tuple(store.roles)

    async def roles_of(self, at, user, *, within):  # noqa: ARG002
        """See `EtcdClient.roles_of`."""
        return self._store(at, "UserGet").users[user]

    async def permissions_of(self, at, role, *, within):  # noqa: ARG002
        """See `EtcdClient.permissions_of`."""
        return self._store(at, "RoleGet").roles[role]

    async def change_auth(self, at, change, *, within):  # noqa: ARG002
        """See `EtcdClient.change_auth`."""
        self._change(Change(at, AuthCall(change)))

    def _store(self, at, call):
        agreed = self._leader(at, self._dial_voter(at, call), call).data
        _require_user(at, agreed, call)
        return store_in(agreed.log)

    async def retain_only(self, members: Collection[str]) -> None:
        """See `EtcdClient.retain_only`: there are no connections to close."""

    async def close(self) -> None:
        """See `EtcdClient.close`."""

    @property
    def _agreed(self) -> Etcd:
        """The state from which reads that need a quorum are answered."""
        past = self._wire.fate.past if self._observing and self._wire.fate.frozen else None
        return past or self._etcd

    def _dial(self, at: Endpoint, call: str) -> Process:
        self._require_reached(at, call)
        return dial(self._agreed, at, call)

    def _dial_voter(self, at: Endpoint, call: str) -> Process:
        self._require_reached(at, call)
        return dial_voter(self._agreed, at, call)

    def _require_reached(self, at: Endpoint, call: str) -> None:
        self._wire.require_alive()
        if at.member in self._unreached:
            raise UnreachableError(where(at, call), "Failed to connect to remote host: Timeout occurred")

    def _leader(self, at: Endpoint, process: Process, call: str) -> Process:
        leader = self._agreed.leader_of(process)
        if leader is None:
            raise timeout_error(at, call)
        return leader

    def _change(self, change: Change) -> DataDirectory:
        self._require_reached(change.at, type(change.what).__name__)
        return self._wire.send(
            change,
            lambda: change.carry_out(self._etcd),
            lost=lambda: timeout_error(change.at, type(change.what).__name__, changes=True),
        )


def _require_user(at, data, call):
    store = store_in(data.log)
    if (at.tls and at.tls.certificate) or not store.enabled:
        return
    if at.login is None or store.passwords.get(at.login.user) != at.login.password:
        raise rejection_error(at, call, "user name is empty" if at.login is None else _WRONG_PASSWORD)


def _minor(minor: int) -> str:
    return f"3.{minor}.0" if minor else ""


def _list(agreed: DataDirectory, process: Process | None = None) -> MemberList:
    answered_by = agreed if process is None else process.data
    return MemberList(agreed.cluster_id, agreed.log.members, answered_by=answered_by.member_id)


def _alarm_error(alarm):
    attempt = alarm.partition("SEALED ")[2]
    return f"memberID:{seal_member(int(attempt))} alarm:CORRUPT " if attempt else f"alarm:{alarm}"
