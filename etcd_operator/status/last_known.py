"""The last known revisions of members. The status shows them only without a quorum, to decide what can be saved."""

from __future__ import annotations

import json
from dataclasses import dataclass, field
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Any

from etcd_operator.api.restore import InPlacePhase
from etcd_operator.api.times import timestamp
from etcd_operator.observation import Unknown

if TYPE_CHECKING:
    from collections.abc import Container

    from etcd_operator.api.cluster import Json
    from etcd_operator.observation import Observation


_YEAR_10000 = datetime.max.replace(tzinfo=UTC).timestamp()


@dataclass(frozen=True, slots=True)
class KnownRevision:
    """A member's revision, and when it was observed."""

    member: str
    revision: int
    at: datetime


@dataclass(slots=True)
class HighestRevisions:
    """The highest revision ever observed of each cluster, by UID. It is saved with the Lease for the next leader.

    No decision depends on it: it may be some seconds old, and anyone who may write the Lease can change it. The thread
    that renews the Lease reads it, so changes replace the dictionary.
    """

    _revisions: dict[str, KnownRevision] = field(default_factory=dict)

    def learn(self, cluster: str, found: KnownRevision | None) -> KnownRevision | None:
        """Save `found` if it is higher than the known revision, and return the highest one, if any."""
        known = self._revisions.get(cluster)
        if found is not None and (known is None or found.revision > known.revision):
            self._revisions = {**self._revisions, cluster: found}
            return found
        return known

    def retain_only(self, clusters: Container[str]) -> None:
        """Forget all other clusters."""
        self._revisions = {cluster: found for cluster, found in self._revisions.items() if cluster in clusters}

    def text(self, *, max_bytes: int) -> tuple[str, int]:
        """Return it in at most `max_bytes` bytes, and the number of clusters that were left out.

        It is compact JSON: UID to revision, member and seconds since the epoch. Clusters whose revision hasn't changed
        for the longest time are left out first.
        """
        entries: list[str] = []
        left, revisions = max_bytes - len("{}"), self._revisions
        for cluster, found in sorted(revisions.items(), key=lambda item: item[1].at, reverse=True):
            said = [found.revision, found.member, int(found.at.timestamp())]
            entry = f"{json.dumps(cluster)}:{json.dumps(said, separators=(',', ':'))}"
            left -= len(entry) + len(",")
            if left < 0:
                break
            entries.append(entry)
        return f"{{{','.join(entries)}}}", len(revisions) - len(entries)

    def take_over(self, text: str) -> None:
        """Load what the previous leader has saved. Raises ValueError if `text` isn't valid."""
        for cluster, found in _known_revisions(text).items():
            self.learn(cluster, found)


def _known_revisions(text: str) -> dict[str, KnownRevision]:
    try:
        found = json.loads(text)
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

    def learn(self, observed: Observation) -> None:
        """Save what members report now. Data of an earlier cluster with the same name is dropped."""
        cluster = observed.cluster.meta.uid
        if cluster != self._cluster:
            self._cluster, self.last, self.highest = cluster, {}, None
        # The revisions of a restore that may still be cancelled would hide those of the old cluster.
        run = observed.cluster.record.in_place
        is_tentative = run is not None and run.phase in {InPlacePhase.STARTING, InPlacePhase.CANCELLING}
        for name, view in observed.etcd.views.items():
            if isinstance(view.status, Unknown) or is_tentative:
                continue
            found = self.last.get(name)
            if found is None or found.revision != view.status.revision or view.healthy:
                self.last[name] = found = KnownRevision(name, view.status.revision, observed.at)
            if self.highest is None or found.revision > self.highest.revision:
                self.highest = found
        self.highest = self.ever.learn(cluster, self.highest)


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
