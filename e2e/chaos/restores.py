"""Restores the cluster in place, and checks that the restored one begins with the right data.

A restore compacts the history. So the writes of each cluster are read at their own revisions before it is replaced.
"""

import asyncio
import time
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, field
from datetime import UTC, datetime

from e2e.chaos.aftermath import lost
from e2e.chaos.client import Client, Found
from e2e.chaos.operations import Operation, Violation
from e2e.cluster import Cluster
from e2e.support.backups import back_up
from e2e.support.clusters import EtcdCluster
from e2e.support.etcd import QUORUM_TIMEOUT, endpoints
from e2e.support.kube import Kind
from e2e.support.restores import EtcdRestore, destroy_volumes
from e2e.support.store import Store
from e2e.support.streams import folder_of, has_uploaded, streams, windows
from e2e.support.waiting import eventually
from etcd_operator.resources.ownership import CLUSTER_UID

STREAM_LAG = 10.0
"""Seconds after which the stream must have received a write, even if it had to leave a frozen member first."""


@dataclass(frozen=True, slots=True)
class Restored:
    """A complete restore: the new cluster begins with revision `first`, and has all writes up to revision `kept`."""

    kept: int
    first: int


def without_discarded(history: Iterable[Operation], restores: Sequence[Restored]) -> list[Operation]:
    """Return the history without the operations between a backup and its restore. The rest must be linearizable."""
    return [each for each in history if not any(it.kept < each.revision < it.first for it in restores)]


def wrong_start(history: Iterable[Operation], restore: Restored, key: str, found: Found) -> Violation | None:
    """Return what is wrong if `key` was `found` like this at the first revision after `restore`.

    It may be newer than the last acknowledged write: one without a response may have been applied.
    """
    writes = [each for each in history if each.acknowledged and each.key == key and each.revision <= restore.kept]
    last = max(writes, key=lambda each: each.revision, default=None)
    begins = f"the restored cluster begins with {key} = {found.value} (mod revision {found.mod_revision})"
    if found.mod_revision > restore.kept:
        return Violation(f"{begins}, which is newer than the backup of revision {restore.kept}")
    if last is None or found.mod_revision > last.revision:
        return None
    return None if (found.value, found.mod_revision) == (last.written, last.revision) else Violation(begins, (last,))


def wrong_moment(history: Iterable[Operation], moment: float, kept: int) -> Violation | None:
    """Return what is wrong if a restore to `moment`, on the monotonic clock, has the writes up to revision `kept`."""
    for write in (each for each in history if each.acknowledged):
        if write.invoked > moment and write.revision <= kept:
            return Violation("a restore has a write from after its target time", (write,))
        if write.completed < moment - STREAM_LAG and write.revision > kept:
            return Violation("a restore lacks a write from before its target time", (write,))
    return None


@dataclass(slots=True)
class Restores:
    """The restores of one chaos test. `history` returns the application's operations so far."""

    cluster: Cluster
    target: EtcdCluster
    history: Callable[[], Sequence[Operation]]
    done: list[Restored] = field(default_factory=list)
    violations: list[Violation] = field(default_factory=list)
    _begun: EtcdRestore | None = None
    _compacted: int = 0
    _moment: float | None = None

    def from_backup(self, name: str) -> None:
        """Take a backup while the application writes, and apply an EtcdRestore of it."""
        self.check()
        store = Store(self.target.kube, self.target.namespace)
        store.start(self.cluster)
        path = back_up(self.target, name, restoreTest=False)["path"]
        self._begun = EtcdRestore(self.target, name).apply(backup={"storeName": store.name, "path": path})

    def to_moment(self, name: str, pick: float) -> None:
        """Apply an EtcdRestore of the moment of an earlier write in the open window. `pick` is from 0 to 1.

        The stream refuses times at which its Pod was down. The write's revision is restored instead.
        """
        self.check()
        store = Store(self.target.kube, self.target.namespace)
        store.start(self.cluster)
        writes = eventually(self._streamed_writes)
        write = writes[int(pick * (len(writes) - 1))]
        has_uploaded(self.target, write.revision + 1)
        at = datetime.fromtimestamp(time.time() - time.monotonic() + write.completed, UTC)
        where = {"storeName": store.name, "path": folder_of(self.target)}
        restore = EtcdRestore(self.target, name).apply(backup={"target": where | {"time": at.isoformat()}})
        self._moment = write.completed
        if not eventually(lambda: _has_source(restore)):
            restore.delete()
            self._moment = None
            restore.apply(backup={"target": where | {"revision": write.revision}})
        self._begun = restore

    def _streamed_writes(self) -> list[Operation]:
        """Return the writes to the current cluster that a restore can reach."""
        start = max(windows(streams(self.target))[-1]["fromRevision"], self.done[-1].first if self.done else 0)
        writes = [each for each in self.history() if each.acknowledged and each.revision > start]
        assert writes, "the application hasn't written since the window began"
        return writes

    def from_volumes(self) -> None:
        """Destroy the volumes of all members but the leader, which has every write, and apply the proposed restore."""
        self.check()
        with self.target.etcd() as etcd:
            leader = etcd.leader()
        destroy_volumes(self.target, *(name for name in self.target.members() if name != leader))
        self._begun = EtcdRestore.proposed(self.target)

    def check(self) -> None:
        """Wait for the last restore, and add the writes that the current cluster has lost to `violations`."""
        if self._begun is not None:
            self._finish(self._begun)
            self._begun = None
        self.violations += asyncio.run(self._read_back())

    def compact(self) -> None:
        """Check the writes so far, and then compact their history."""
        with self.target.etcd() as etcd:
            revision = max(status.revision for status in etcd.statuses().values())
            self.check()
            etcd.compact(revision)
        self._compacted = revision

    def _finish(self, restore: EtcdRestore) -> None:
        """Record the restore when it is complete. Delete it and the old claims, as users do afterwards."""
        status, kube, namespace = restore.completes(), self.target.kube, self.target.namespace
        first = status["newRevision"]
        self.done.append(Restored(status["revision"] if "path" in status["source"] else first - 1, first))
        if self._moment is not None:
            own = (each for each in self.history() if each.revision < first)
            self.violations += filter(None, [wrong_moment(own, self._moment, status["revision"])])
            self._moment = None
        restore.delete()

        def old_claims_are_gone() -> None:
            claims = (each["metadata"] for each in self.target.claims())
            old = [each["name"] for each in claims if each["labels"][CLUSTER_UID] != self.target.uid()]
            for name in old:
                kube.delete(Kind.CLAIM, namespace, name)
            assert not old, f"still there: {old}"

        eventually(old_claims_are_gone)

    async def _read_back(self) -> list[Violation]:
        members = tuple(endpoints(self.target.kube, self.target.namespace, self.target.name).values())
        history, client = without_discarded(self.history(), self.done), Client()
        first = self.done[-1].first if self.done else 0
        kept = max(first, self._compacted)
        try:
            found = list(await lost(client, [it for it in history if it.acknowledged and it.revision > kept], members))
            for key in sorted({each.key for each in history}) if first > self._compacted else ():
                read = await client.read(members[0], key, revision=first, within=QUORUM_TIMEOUT)
                found += filter(None, [wrong_start(history, self.done[-1], key, read)])
        finally:
            await client.close()
        return found


def _has_source(restore: EtcdRestore) -> bool:
    """Return whether the stream covers the target. Raises AssertionError while that isn't known."""
    status = restore.status()
    assert "source" in status or status.get("progress") == "blocked: TargetUnreachable", status
    return "source" in status
