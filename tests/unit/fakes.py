"""Kubernetes and etcd in memory for unit tests. Both can be made to fail."""

from __future__ import annotations

import itertools
from copy import deepcopy
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Any, NoReturn

from etcd_operator.etcd.client import KeyspaceHash, Member
from etcd_operator.etcd.errors import Refusal, RefusedError, UnreachableError, WrongClusterError
from etcd_operator.kube.errors import AlreadyExists, Conflict, KubeError, NotFound

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Collection

    from etcd_operator.etcd.client import Endpoint, MemberList, Read, Status
    from etcd_operator.etcd.errors import EtcdError
    from etcd_operator.kube.port import Json, Precondition
    from etcd_operator.resources.kinds import Kind

Key = tuple["Kind", str, str]


def apply_merge_patch(target: Any, patch: Any) -> Any:
    """Apply a JSON merge patch (RFC 7396): objects are merged at every depth, and null deletes a key."""
    if not isinstance(patch, dict):
        return deepcopy(patch)
    result = dict(target) if isinstance(target, dict) else {}
    for key, value in patch.items():
        if value is None:
            result.pop(key, None)
        else:
            result[key] = apply_merge_patch(result.get(key), value)
    return result


@dataclass
class FakeKube:
    """The `Kube` port in memory, with UIDs, resourceVersions and preconditions.

    `objects` has the bodies by kind, namespace ("" if there is none) and name. `calls` has all calls, such as
    ("create", "Pod", "orders-bbbbb"), and `graces` the `grace_seconds` of each deletion. `faults` has the errors that
    calls raise, by the same keys as in `calls`; None matches anything. `before` is awaited before each call.
    `admit` changes or rejects each new object.
    """

    objects: dict[Key, Json] = field(default_factory=dict)
    calls: list[tuple[str, str, str]] = field(default_factory=list)
    faults: dict[tuple[str | None, str | None, str | None], KubeError] = field(default_factory=dict)
    graces: list[int | None] = field(default_factory=list)
    before: Callable[[str, str, str], Awaitable[None]] | None = None
    admit: Callable[[Json], Json] = deepcopy
    _versions: itertools.count[int] = field(default_factory=lambda: itertools.count(100))

    def put(self, kind: Kind, body: Json) -> Json:
        """Store `body` as if another client had written it."""
        about = body["metadata"]
        stored = deepcopy(body)
        stored["metadata"].setdefault("uid", f"uid-{next(self._versions)}")
        stored["metadata"]["resourceVersion"] = str(next(self._versions))
        self.objects[kind, about.get("namespace", ""), about["name"]] = stored
        return stored

    @property
    def writes(self) -> list[tuple[str, str, str]]:
        """All calls that write, in order."""
        return [call for call in self.calls if call[0] not in {"get", "list", "dry run"}]

    def named(self, kind: Kind) -> set[str]:
        """Return the names of all objects of one kind."""
        return {name for found, _, name in self.objects if found is kind}

    async def get(self, kind: Kind, namespace: str | None, name: str) -> Json:
        """See `Kube.get`."""
        await self._called("get", kind, name)
        return deepcopy(self._found(kind, namespace or "", name))

    async def list(
        self, kind: Kind, namespace: str | None, *, labels: str = "", fields: str = "", limit: int | None = None
    ) -> list[Json]:
        """See `Kube.list`. Selectors can only test for equality."""
        await self._called("list", kind, "")
        wanted = dict(pair.split("=") for pair in labels.split(",") if pair)
        return [
            deepcopy(body)
            for (found, where, _), body in self.objects.items()
            if found is kind
            and namespace in {None, where}
            and wanted.items() <= body["metadata"].get("labels", {}).items()
            and all(_field(body, path) == value for path, value in _pairs(fields))
        ][:limit]

    async def pages(self, kind, namespace, *, fields=""):
        """See `Kube.pages`. Each object has its own page."""
        for body in await self.list(kind, namespace, fields=fields):
            yield [body]

    async def create(self, kind: Kind, namespace: str, body: Json, *, dry_run: bool = False) -> Json:
        """See `Kube.create`."""
        name = body["metadata"]["name"]
        await self._called("dry run" if dry_run else "create", kind, name)
        body = self.admit(body)
        if (kind, namespace, name) in self.objects:
            raise AlreadyExists(f'{kind.value.plural} "{name}" already exists', code=409, reason="AlreadyExists")
        fresh = apply_merge_patch(
            body, {"metadata": {"namespace": namespace, "creationTimestamp": "2026-11-22T12:00:00Z"}}
        )
        return deepcopy(fresh if dry_run else self.put(kind, fresh))

    async def patch(
        self, kind: Kind, namespace: str, name: str, patch: Json, *, precondition: Precondition, status: bool = False
    ) -> Json:
        """See `Kube.patch`. Like on the real server, a patch that changes nothing keeps the resourceVersion."""
        await self._called("patch status" if status else "patch", kind, name)
        found = self._checked(kind, namespace, name, precondition)
        change = {"status": patch.get("status", {})} if status else {k: v for k, v in patch.items() if k != "status"}
        changed = apply_merge_patch(found, change)
        return deepcopy(found if changed == found else self.put(kind, changed))

    async def delete(
        self, kind: Kind, namespace: str, name: str, *, precondition: Precondition, grace_seconds: int | None = None
    ) -> None:
        """See `Kube.delete`. The object is gone at once: there are no finalizers and no grace periods."""
        await self._called("delete", kind, name)
        self.graces.append(grace_seconds)
        self._checked(kind, namespace, name, precondition)
        del self.objects[kind, namespace, name]

    async def _called(self, verb: str, kind: Kind, name: str) -> None:
        word = kind.value.kind
        if self.before is not None:
            await self.before(verb, word, name)
        self.calls.append((verb, word, name))
        for key in ((verb, word, name), (verb, word, None), (verb, None, None), (None, None, None)):
            if error := self.faults.get(key):
                raise error

    def _found(self, kind: Kind, namespace: str, name: str) -> Json:
        try:
            return self.objects[kind, namespace, name]
        except KeyError:
            raise NotFound(f'{kind.value.plural} "{name}" not found', code=404, reason="NotFound") from None

    def _checked(self, kind: Kind, namespace: str, name: str, precondition: Precondition) -> Json:
        found = self._found(kind, namespace, name)
        about = found["metadata"]
        if precondition.uid != about["uid"] or precondition.resource_version not in {None, about["resourceVersion"]}:
            raise Conflict(f"{name} has been modified", code=409, reason="Conflict")
        return found


def _pairs(fields: str) -> list[tuple[str, str]]:
    return [(path, value) for path, _, value in (pair.partition("=") for pair in fields.split(",") if pair)]


def _field(body: Json, path: str) -> Any:
    found: Any = body
    for part in path.split("."):
        found = found.get(part, {})
    return found


def _without(listed: MemberList, member_id: int) -> MemberList:
    return replace(listed, members=tuple(member for member in listed.members if member.id != member_id))


def _fail(what: str, *arguments: object) -> NoReturn:
    raise AssertionError(f"a reconcile must not access the user's keys: {what}{arguments}")


@dataclass
class FakeEtcd:
    """The part of `EtcdClient` that a reconcile uses. Members without an entry in `statuses` are unreachable.

    `asked` has the endpoint of each status call. `timeouts` has the last timeout for each member's status, and
    `list_timeouts` for its member list. `serving_reads` has the members whose metrics port reports that reads work, and
    `asked_at_metrics_port` those whose metrics port was asked. Members in `in_other_cluster` belong to another cluster,
    and those in `rejecting` have authentication enabled.

    `changes` has all changes and the member that was asked for each, such as ("orders-bbbbb", "remove", 7). `refusal`
    is the error that all members raise for a change, or only those in `rejecting_changes` if there are any.
    """

    statuses: dict[str, Status] = field(default_factory=dict)
    lists: dict[str, MemberList] = field(default_factory=dict)
    asked: list[Endpoint] = field(default_factory=list)
    timeouts: dict[str, float] = field(default_factory=dict)
    list_timeouts: dict[str, float] = field(default_factory=dict)
    changes: list[tuple[str, str, str | int]] = field(default_factory=list)
    refusal: EtcdError | None = None
    rejecting_changes: set[str] = field(default_factory=set)
    serving_reads: set[str] = field(default_factory=set)
    connection_problems: dict[str, str] = field(default_factory=dict)
    in_other_cluster: set[str] = field(default_factory=set)
    rejecting: set[str] = field(default_factory=set)
    asked_at_metrics_port: list[str] = field(default_factory=list)
    kept: set[str] = field(default_factory=set)
    closed: bool = False

    async def status(self, at: Endpoint, *, within: float) -> Status:
        """See `EtcdClient.status`."""
        assert within > 0
        self.asked.append(at)
        self.timeouts[at.member] = within
        if at.member in self.in_other_cluster:
            raise WrongClusterError(f"{at.member}, Status", expected=1, answered=2)
        if at.member not in self.statuses:
            raise UnreachableError(f"{at.member}, Status", "connection refused")
        return self.statuses[at.member]

    async def member_list(self, at: Endpoint, *, within: float) -> MemberList:
        """See `EtcdClient.member_list`."""
        assert within > 0
        self.list_timeouts[at.member] = within
        if at.member not in self.lists:
            raise UnreachableError(f"{at.member}, MemberList", "connection refused")
        if at.member in self.rejecting:
            raise RefusedError(f"{at.member}, MemberList", "user name is empty", reason=Refusal.NOT_AUTHENTICATED)
        return self.lists[at.member]

    async def reads_ok(self, at: Endpoint, *, within: float) -> bool:
        """See `EtcdClient.reads_ok`."""
        assert within > 0
        self.asked_at_metrics_port.append(at.member)
        return at.member in self.serving_reads

    def is_connecting(self, _at: Endpoint) -> bool:
        """See `EtcdClient.is_connecting`."""
        return False

    def doubts_connections(self) -> bool:
        """See `EtcdClient.doubts_connections`."""
        return False

    async def connection_problem(self, at: Endpoint, *, within: float) -> str | None:
        """See `EtcdClient.connection_problem`."""
        assert within > 0
        return self.connection_problems.get(at.member)

    async def retain_only(self, members: Collection[str]) -> None:
        """See `EtcdClient.retain_only`."""
        self.kept = set(members)

    async def close(self) -> None:
        """See `EtcdClient.close`."""
        self.closed = True

    async def check_health(self, at: Endpoint, *, within: float) -> None:
        """Fail: a reconcile must not access the user's keys."""
        _fail("check_health", at, within)

    async def member_add(self, at: Endpoint, peer_url: str, *, learner: bool, within: float) -> Member:
        """See `EtcdClient.member_add`."""
        self._change(at, "add learner" if learner else "add", peer_url, within=within)
        return Member(id=1, name="", peer_urls=(peer_url,), client_urls=(), is_learner=learner)

    async def member_update(self, at: Endpoint, member_id: int, peer_url: str, *, within: float) -> None:
        """See `EtcdClient.member_update`."""
        self._change(at, "update", f"{member_id} {peer_url}", within=within)

    async def member_remove(self, at: Endpoint, member_id: int, *, within: float) -> MemberList:
        """See `EtcdClient.member_remove`."""
        self._change(at, "remove", member_id, within=within)
        self.lists = {name: _without(listed, member_id) for name, listed in self.lists.items()}
        return self.lists[at.member]

    async def member_promote(self, at: Endpoint, member_id: int, *, within: float) -> MemberList:
        """See `EtcdClient.member_promote`."""
        self._change(at, "promote", member_id, within=within)
        return self.lists[at.member]

    async def move_leader(self, at: Endpoint, to_member_id: int, *, within: float) -> None:
        """See `EtcdClient.move_leader`."""
        self._change(at, "move leader", to_member_id, within=within)

    async def downgrade(self, at: Endpoint, version: str | None, *, within: float) -> None:
        """See `EtcdClient.downgrade`."""
        self._change(at, "downgrade", version or "", within=within)

    async def disarm_alarms(self, at: Endpoint, *, within: float) -> None:
        """See `EtcdClient.disarm_alarms`."""
        self._change(at, "disarm alarms", "", within=within)

    def _change(self, at: Endpoint, what: str, argument: str | int, *, within: float) -> None:
        assert within > 0
        self.changes.append((at.member, what, argument))
        if self.refusal is not None and (not self.rejecting_changes or at.member in self.rejecting_changes):
            raise self.refusal

    async def hash_kv(self, at: Endpoint, revision: int, *, within: float) -> KeyspaceHash:
        """See `EtcdClient.hash_kv`. All members have the same data."""
        assert within > 0
        return KeyspaceHash(7, -1, revision or self.statuses[at.member].revision)

    async def get(self, at: Endpoint, key: bytes, *, serializable: bool = False, within: float) -> Read:
        """Fail: a reconcile must not access the user's keys."""
        _fail("get", at, key, serializable, within)

    async def put(self, at: Endpoint, key: bytes, value: bytes, *, within: float) -> int:
        """Fail: a reconcile must not access the user's keys."""
        _fail("put", at, key, value, within)


@dataclass
class FakeClock:
    """A clock that moves only when a test moves it."""

    now: float = 1000.0

    def __call__(self) -> float:
        """Return the time in seconds."""
        return self.now

    def advance(self, seconds: float) -> None:
        """Move the clock forward by `seconds`."""
        self.now += seconds
