"""The interface between the operator and etcd. Tests implement it with a simulated etcd."""

from collections.abc import Collection, Mapping
from dataclasses import dataclass, field
from typing import Protocol

from etcd_operator.etcd.alarms import alarms_in
from etcd_operator.etcd.auth import AuthChange, AuthStatus, Permission

NO_SPACE, CORRUPT = "NOSPACE", "CORRUPT"
"""etcd's alarms."""


@dataclass(frozen=True, slots=True)
class Tls:
    """Client TLS settings, all PEM.

    `certificate` and `key` are None if the server doesn't require them. `server_name` is the expected name in the
    server's certificate. None means the address itself.
    """

    ca: bytes
    certificate: bytes | None
    key: bytes | None = field(repr=False)
    server_name: str | None = None


@dataclass(frozen=True, slots=True)
class Login:
    """A user of etcd with its password."""

    user: str
    password: str = field(repr=False)


Samples = Mapping[tuple[str, int], float]
"""Values of metrics, by their name and the ID of the peer in their labels. That is 0 for a metric without labels."""


@dataclass(frozen=True, slots=True)
class Endpoint:
    """Where to reach a member, and which cluster it must belong to.

    `member` is the member's name and must be unique within a client. `address` is "10.0.0.7:2379", "[fd00::7]:2379" or
    "name:2379". `tls` None means plain text. `cluster_id` None accepts any cluster, which is only safe before
    bootstrap. `metrics_url` is "http://10.0.0.7:2381", or None if unknown. The client uses `login` once the member has
    rejected a call without it.
    """

    member: str
    address: str
    tls: Tls | None
    cluster_id: int | None = None
    metrics_url: str | None = None
    login: Login | None = None


@dataclass(frozen=True, slots=True)
class Member:
    """An entry of etcd's member list."""

    id: int
    name: str
    peer_urls: tuple[str, ...]
    client_urls: tuple[str, ...]
    is_learner: bool

    @property
    def started(self) -> bool:
        """Whether the member has ever started. Only then does etcd know its name and client URLs."""
        return bool(self.name and self.client_urls)


@dataclass(frozen=True, slots=True)
class MemberList:
    """The members of a cluster, and the ID of the member that returned the list."""

    cluster_id: int
    members: tuple[Member, ...]
    answered_by: int


@dataclass(frozen=True, slots=True)
class Status:
    """A member's own status, obtained without asking the others.

    `leader_id` is 0 if the member knows no leader. `version` is the server's version. `db_size` is the size on disk in
    bytes, and `db_size_in_use` is the size without free pages. `errors` are etcd's messages: active alarms and
    "etcdserver: no leader". `storage_version` is the lowest version that can open the data, such as "3.6.0", and
    `downgrade_to` the version for which etcd is preparing the data. Both are empty if unknown, as always with 3.5.
    """

    cluster_id: int
    member_id: int
    leader_id: int
    raft_term: int
    raft_index: int
    raft_applied_index: int
    revision: int
    version: str
    db_size: int
    is_learner: bool
    errors: tuple[str, ...]
    storage_version: str = ""
    downgrade_to: str = ""
    db_size_in_use: int = 0

    @property
    def alarms(self) -> tuple[str, ...]:
        """The active alarms, such as "NOSPACE"."""
        return alarms_in(self.errors)


@dataclass(frozen=True, slots=True)
class Read:
    """A key at `revision`. If it doesn't exist, `value` is None and `mod_revision` is 0."""

    value: bytes | None
    mod_revision: int
    revision: int


@dataclass(frozen=True, slots=True)
class KeyspaceHash:
    """The hash of a member's keys up to a revision.

    Two members have the same data if `hash` is equal for the same requested revision and the same `compact_revision`.
    `revision` is the member's newest.
    """

    hash: int
    compact_revision: int
    revision: int


class EtcdClient(Protocol):
    """Calls the members of a cluster, each at its own endpoint.

    Every call has a timeout of `within` seconds, raises `EtcdError` (etcd/errors.py) if it fails, and never retries. It
    never returns data from another cluster than `at.cluster_id`. Changes verify that ID before they are sent. Calls may
    run in parallel.
    """

    async def status(self, at: Endpoint, *, within: float) -> Status:
        """Return the member's own status. Also works for learners and without a quorum."""
        ...

    async def check_health(self, at: Endpoint, *, within: float) -> None:
        """Raise an error unless the member can serve linearizable reads, for which it needs a quorum.

        "Permission denied" counts as healthy, because etcd checks permissions after that (etcd-behavior.md#health).
        """
        ...

    async def reads_ok(self, at: Endpoint, *, within: float) -> bool:
        """Return whether the member's metrics port confirms a linearizable read. Never raises.

        Works for learners, and before the member serves clients. It doesn't verify the cluster ID, so the caller must
        know the process by other means.
        """
        ...

    async def connection_problem(self, at: Endpoint, *, within: float) -> str | None:
        """Return why new connections to the member keep failing; None if they don't. Never raises.

        All other calls reuse a connection, which outlives an expired certificate or a key that etcd can't read. The
        check isn't made at every call.
        """
        ...

    def is_connecting(self, at: Endpoint) -> bool:
        """Return whether the member has yet to answer the connection attempt of an earlier call."""
        ...

    def doubts_connections(self) -> bool:
        """Return whether the last new connection to a member has failed, even if that isn't a problem yet."""
        ...

    async def member_list(self, at: Endpoint, *, within: float) -> MemberList:
        """Return the member list, confirmed by a quorum (linearizable)."""
        ...

    async def member_add(self, at: Endpoint, peer_url: str, *, learner: bool, within: float) -> Member:
        """Add a member with this `peer_url`. Returns the new member with its ID."""
        ...

    async def member_update(self, at: Endpoint, member_id: int, peer_url: str, *, within: float) -> None:
        """Change the peer URL of a voter. Older releases promote a learner with it."""
        ...

    async def member_remove(self, at: Endpoint, member_id: int, *, within: float) -> MemberList:
        """Remove a member permanently. Returns the remaining list."""
        ...

    async def member_promote(self, at: Endpoint, member_id: int, *, within: float) -> MemberList:
        """Promote a learner, and return the new list. Only the leader can do it (etcd-behavior.md#membership)."""
        ...

    async def move_leader(self, at: Endpoint, to_member_id: int, *, within: float) -> None:
        """Transfer leadership to a voter, and return when it leads. `at` must be the leader."""
        ...

    async def downgrade(self, at: Endpoint, version: str | None, *, within: float) -> None:
        """Enable a downgrade to a lower minor `version`, such as "3.6", or cancel it with None.

        etcd then converts the data while the members keep running, and ends the downgrade when all of them run that
        version (etcd-behavior.md#versions).
        """
        ...

    async def disarm_alarms(self, at: Endpoint, *, only: str | None = None, within: float) -> None:
        """Clear all alarms, or `only` one kind, even for members that no longer exist. etcd may raise them again.

        The alarm of a seal doesn't count as CORRUPT.
        """
        ...

    async def set_seal(self, at: Endpoint, attempt: int, *, raised: bool, within: float) -> None:
        """Raise or clear the alarm with which this attempt of a seal blocks all writes."""
        ...

    async def compact(self, at: Endpoint, revision: int, *, within: float) -> None:
        """Drop the history before `revision` on all members, and return when this one has freed the pages."""
        ...

    async def hash_kv(self, at: Endpoint, revision: int, *, within: float) -> KeyspaceHash:
        """Return the hash of the member's keys up to `revision`. 0 means its newest; others may not have that."""
        ...

    async def get(self, at: Endpoint, key: bytes, *, serializable: bool = False, within: float) -> Read:
        """Read a key. With `serializable`, the member returns its own data, which may be stale."""
        ...

    async def put(self, at: Endpoint, key: bytes, value: bytes, *, within: float) -> int:
        """Write a key. Returns the revision of the write."""
        ...

    async def auth_status(self, at: Endpoint, *, within: float) -> AuthStatus:
        """Return whether authentication is enabled. This and the other calls about users go through etcd's log."""
        ...

    async def authenticate(self, at: Endpoint, login: Login, *, within: float) -> str:
        """Log in, and return the token. Other calls don't use it."""
        ...

    async def metrics(self, at: Endpoint, names: Collection[str], *, within: float) -> Samples:
        """Return these metrics from `at.metrics_url`, or else from the client port. The cluster ID isn't verified."""
        ...

    async def users_and_roles(self, at: Endpoint, *, within: float) -> tuple[tuple[str, ...], tuple[str, ...]]:
        """Return all user names and all role names."""
        ...

    async def roles_of(self, at: Endpoint, user: str, *, within: float) -> frozenset[str]:
        """Return the roles of a user."""
        ...

    async def permissions_of(self, at: Endpoint, role: str, *, within: float) -> frozenset[Permission]:
        """Return the permissions of a role."""
        ...

    async def change_auth(self, at: Endpoint, change: AuthChange, *, within: float) -> None:
        """Change a user or a role, or enable or disable authentication."""
        ...

    async def retain_only(self, members: Collection[str]) -> None:
        """Close the connections to all other members."""
        ...

    async def close(self) -> None:
        """Close all connections."""
        ...
