"""The last known revisions of members.

The status shows them without a quorum, to decide what can be saved. A quorum that returns less has lost writes.
"""

from __future__ import annotations

import base64
import json
import zlib
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Any

from etcd_operator.api.restore import InPlacePhase
from etcd_operator.api.times import timestamp
from etcd_operator.etcd.errors import hex_id
from etcd_operator.observation import KnownRevision, Unknown

if TYPE_CHECKING:
    from collections.abc import Container, Iterable

    from etcd_operator.api.cluster import Json
    from etcd_operator.observation import Cluster, Observation


_YEAR_10000 = datetime.max.replace(tzinfo=UTC).timestamp()

COMPRESSED_ABOVE = 16 * 1024
"""Bytes. Smaller texts stay readable, also for earlier releases."""

DELETED_KEPT = 100
"""For how many deleted EtcdClusters the revision is kept, in case their volumes or copies of them are used again."""

_COMPRESSED = "zlib:"

_LONGEST_TEXT = 4 * 2**20
"""Bytes to which a compressed text may expand."""


@dataclass(slots=True)
class HighestRevisions:
    """The highest revision ever observed of each cluster, by UID. It is saved with the Lease for the next leader.

    It may be some seconds old, and anyone who may write the Lease can change it. So it can keep clients away until a
    user decides, but never causes a deletion. The thread that renews the Lease works on a copy of the
    dictionary. `unsaved` are the clusters that the last renewal left out.
    """

    _revisions: dict[str, KnownRevision] = field(default_factory=dict)
    unsaved: frozenset[str] = frozenset()
    _deleted: frozenset[str] = frozenset()

    def learn(self, cluster: str, found: KnownRevision | None) -> KnownRevision | None:
        """Save `found` if it is higher than the known revision, and return the highest one, if any.

        Revisions of different etcd clusters can't be compared, so the later one counts.
        """
        known = self._revisions.get(cluster)
        if found is not None and (known is None or _supersedes(found, known)):
            self._revisions[cluster] = found
            return found
        if found and known and found.revision == known.revision and found.last_at > known.last_at:
            known = self._revisions[cluster] = replace(known, confirmed_at=found.last_at)
        return known

    def forget(self, cluster: str) -> None:
        """Forget the revision of a cluster whose rollback a user has accepted."""
        self._revisions = {uid: found for uid, found in self._revisions.copy().items() if uid != cluster}

    def retain_only(self, clusters: Container[str]) -> None:
        """Forget all other clusters, except those that were deleted last."""
        known = self._revisions.copy()
        deleted = sorted((uid for uid in known if uid not in clusters), key=lambda uid: known[uid].last_at)
        self._deleted = frozenset(deleted[-DELETED_KEPT:])
        self._revisions = {uid: found for uid, found in known.items() if uid in clusters or uid in self._deleted}

    def latest(self, clusters: Iterable[str]) -> KnownRevision | None:
        """Return what was last seen of these EtcdClusters, or of the same etcd cluster under a later UID."""
        ids = {self._revisions[uid].cluster_id for uid in clusters if uid in self._revisions} - {None}
        found = (each for each in self._revisions.values() if each.cluster_id in ids)
        return max(found, key=lambda each: each.last_at) if ids else None

    def _in_order(self) -> list[tuple[str, KnownRevision]]:
        """Deleted clusters come last, so they are the first that a full Lease leaves out."""
        return sorted(self._revisions.copy().items(), key=lambda pair: (pair[0] in self._deleted, pair[0]))

    def text(self, *, max_bytes: int) -> tuple[str, int]:
        """Return it in at most `max_bytes` bytes, and the number of clusters that were left out.

        It is compact JSON: UID to revision, member, seconds since the epoch, cluster ID and accepted rollback. A long
        text is compressed. The last UIDs are left out, a tenth at a time, so that the same clusters are each time.
        """
        entries = [(cluster, _entry(found)) for cluster, found in self._in_order()]
        count = len(entries)
        while len(text := _encoded(dict(entries[:count]))) > max_bytes and count:
            count = count * 9 // 10
        return text, len(entries) - count

    def saved(self, *, left_out: int | None) -> None:
        """Take note of a renewal of the Lease. `left_out` is from `text`; None if the Lease didn't take the text."""
        clusters = [] if left_out == 0 else [uid for uid, _ in self._in_order()]
        self.unsaved = frozenset(clusters if left_out is None else clusters[-left_out:])

    def take_over(self, text: str) -> None:
        """Load what the previous leader has saved. Raises ValueError if `text` isn't valid."""
        for cluster, found in _known_revisions(text).items():
            self.learn(cluster, found)


def _entry(found: KnownRevision) -> list[int | str]:
    said: list[int | str] = [found.revision, found.member, int(found.at.timestamp())]
    return said if found.cluster_id is None else [*said, hex_id(found.cluster_id), *filter(None, [found.after])]


def _encoded(entries: Json) -> str:
    text = json.dumps(entries, separators=(",", ":"))
    if len(text) <= COMPRESSED_ABOVE:
        return text
    return _COMPRESSED + base64.b64encode(zlib.compress(text.encode())).decode()


def _decompressed(text: str) -> str | bytes:
    if not text.startswith(_COMPRESSED):
        return text
    try:
        return zlib.decompressobj().decompress(base64.b64decode(text.removeprefix(_COMPRESSED)), _LONGEST_TEXT)
    except zlib.error as error:
        raise ValueError(f"it can't be decompressed: {error}") from error


def _supersedes(found: KnownRevision, known: KnownRevision) -> bool:
    if found.cluster_id == known.cluster_id:
        return found.revision > known.revision
    return found.cluster_id is not None


def _known_revisions(text: str) -> dict[str, KnownRevision]:
    try:
        found = json.loads(_decompressed(text))
    except RecursionError:
        raise ValueError("it is nested too deep") from None
    if isinstance(found, dict):
        return {cluster: _known_revision(said) for cluster, said in found.items()}
    raise ValueError("it is no JSON object")


def _known_revision(said: Any) -> KnownRevision:
    """Return a valid revision. With other values, Kubernetes would reject the whole status."""
    match said:
        case [int(revision), str(member), int(seconds)] if 0 < revision < 2**63 and 0 <= seconds < _YEAR_10000:
            return KnownRevision(member, int(revision), datetime.fromtimestamp(seconds, UTC))
        case [revision, member, seconds, str(cluster_id)]:
            return replace(_known_revision([revision, member, seconds]), cluster_id=int(cluster_id, 16))
        case [revision, member, seconds, cluster_id, str(after)]:
            return replace(_known_revision([revision, member, seconds, cluster_id]), after=after)
    raise ValueError("an entry is not a revision, a member and seconds since the epoch")


@dataclass(slots=True)
class LastKnownState:
    """The last known revision of each member of one cluster, and the highest one. It causes no writes of its own.

    `ever` has the highest revisions of all clusters, also from previous leaders.
    """

    ever: HighestRevisions = field(default_factory=HighestRevisions)
    last: dict[str, KnownRevision] = field(default_factory=dict)
    highest: KnownRevision | None = None
    _cluster: str = ""

    def expected(self, cluster: Cluster) -> KnownRevision | None:
        """Return the highest revision observed so far, which each linearizable read must reach; None if unknown.

        One without the cluster's ID doesn't count: a user may have recovered the cluster by hand since.
        """
        record, saved = cluster.record, cluster.status.get("lastKnownRevision")
        known = [self._known(cluster)]
        # It has no cluster ID. Right after a restore, it may still be that of the replaced cluster.
        replaced = max((each.last_revision for each in record.former_clusters), default=0)
        if saved is not None and (saved["member"] in record.all_members or saved["revision"] > replaced):
            at = datetime.fromisoformat(saved["at"])
            known.append(
                KnownRevision(saved["member"], saved["revision"], at, record.cluster_id, record.accepted_rollback)
            )
        valid = (each for each in known if each is not None and each.cluster_id == record.cluster_id)
        current = (each for each in valid if not _is_given_up(each, cluster))
        return max(current, key=lambda each: each.revision, default=None)

    def last_seen(self, observed: Observation) -> KnownRevision | None:
        """Return the highest revision of the cluster whose objects remain, if the status or the UID was lost."""
        cluster = observed.cluster
        if cluster.record.accepts_clients and observed.services and cluster.record.voters:
            return None
        return self.ever.latest({cluster.meta.uid, *(each.cluster_uid.partition(".")[0] for each in observed.unowned)})

    def learn(self, observed: Observation) -> None:
        """Save what members report now. Data of an earlier cluster with the same name is dropped."""
        cluster, record = observed.cluster.meta.uid, observed.cluster.record
        if (known := self._known(observed.cluster)) is not None and _is_given_up(known, observed.cluster):
            self.ever.forget(cluster)
        # The revisions of a restore that may still be cancelled or given up would hide those that count.
        run = record.in_place
        is_tentative = not record.accepts_clients or (run is not None and run.phase is InPlacePhase.CANCELLING)
        for name, view in observed.etcd.views.items():
            # A removed member may still run with the writes that a user has given up.
            is_given_up = name in record.superseded or bool(record.accepted_rollback and name not in record.all_members)
            if isinstance(view.status, Unknown) or is_tentative or is_given_up:
                continue
            found = self.last.get(name)
            seen = KnownRevision(name, view.status.revision, observed.at, record.cluster_id, record.accepted_rollback)
            if found is None or found.revision != seen.revision or view.healthy:
                self.last[name] = seen
            self.ever.learn(cluster, seen)
        self.highest = self.ever.learn(cluster, None)

    def _known(self, cluster: Cluster) -> KnownRevision | None:
        if cluster.meta.uid != self._cluster:
            self._cluster, self.last, self.highest = cluster.meta.uid, {}, None
        known, record = self.ever.learn(self._cluster, self.highest), cluster.record
        earlier = self.ever.latest(record.replaces) if known is None and record.recovered else None
        if earlier is not None and earlier.cluster_id == record.cluster_id and not _is_given_up(earlier, cluster):
            return self.ever.learn(self._cluster, earlier)
        return known


def _is_given_up(known: KnownRevision, cluster: Cluster) -> bool:
    """Return whether a user has accepted the loss of this revision."""
    record = cluster.record
    is_same_cluster = known.cluster_id in {None, record.cluster_id}
    return is_same_cluster and record.accepted_rollback not in {"", known.after}


def of_member(memory: LastKnownState, name: str, saved: Json) -> Json | None:
    """Return the member's last known revision for the status."""
    found = memory.last.get(name)
    if found is None:
        before: Json | None = saved.get("lastKnownRevision")
        return before
    return {"revision": found.revision, "at": timestamp(found.at)}


def of_all(memory: LastKnownState, saved: Json) -> Json | None:
    """Return the highest revision that this or a previous process has observed."""
    before: Json | None = saved.get("lastKnownRevision")
    highest = memory.highest
    if highest is None or (before is not None and before["revision"] >= highest.revision):
        return before
    return {"revision": highest.revision, "member": highest.member, "at": timestamp(highest.at)}
