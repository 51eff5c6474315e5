"""Rebuilds what a lost status had recorded about emergencies and restores, from the objects that outlast it."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from etcd_operator.plan.facts.seal import marks
from etcd_operator.record import Replaced, Rollback
from etcd_operator.recovery.inventory import accepted_rollback
from etcd_operator.resources.data_state import DataState, read_verdict
from etcd_operator.resources.ownership import CLUSTER_ID, CLUSTER_UID, is_replaced

if TYPE_CHECKING:
    from collections.abc import Sequence
    from datetime import datetime

    from etcd_operator.record.seal import Seal
    from etcd_operator.recovery.inventory import Evidence


def marked(found: Evidence, cluster_id: str, state: DataState) -> dict[str, int]:
    """Return the claims of an etcd cluster that are in this state, each with the revision in its mark."""
    own = {name: it for name, it in sorted(found.claims.items()) if it.meta.labels.get(CLUSTER_ID) == cluster_id}
    verdicts = {name: read_verdict(claim.meta.annotations) for name, claim in own.items()}
    return {name: each.revision for name, each in verdicts.items() if each is not None and each.state is state}


def rollback(
    found: Evidence, cluster_id: str, members: Sequence[str], former: Sequence[str], now: datetime
) -> Rollback | None:
    """Return the rollback that the claims show, or else the last accepted one; None if there is no trace of either."""
    seen = found.seen if found.seen and found.seen.cluster_id == int(cluster_id, 16) else None
    newer = marked(found, cluster_id, DataState.MAY_BE_NEWER)
    behind = {name: at for name, at in marked(found, cluster_id, DataState.OUTDATED).items() if name in members}
    if newer or 2 * len(behind) > len(members):
        old = max((newer | behind).values())
        expected, member = (seen.revision, seen.member) if seen and seen.revision > old else (old + 1, "a member")
        return Rollback(expected, member, old, now, tuple(behind), tuple(name for name in newer if name in members))
    superseded, accepted = marked(found, cluster_id, DataState.SUPERSEDED), accepted_rollback(found, cluster_id)
    if superseded.keys().isdisjoint((*members, *former)):
        return accepted
    held = tuple(name for name in superseded if name in members)
    return replace(accepted or Rollback(0, "a member", 0, now, accepted_at=now), held=held)


def former_clusters(found: Evidence, cluster_id: str, version: str) -> tuple[Replaced, ...]:
    """Return the clusters that restores have replaced and whose claims remain, oldest first."""
    claims = sorted(found.claims.values(), key=lambda each: str(each.created))
    labels = [each.meta.labels.get(CLUSTER_UID, "") for each in claims]
    ids = dict.fromkeys(label.partition(".")[2] for label in labels if is_replaced(label))
    return tuple(Replaced(int(each, 16), "", version, 0) for each in ids if each != cluster_id)


def seal(found: Evidence, cluster_id: str) -> Seal | None:
    """Return the most advanced seal in the status or on a claim; None if this etcd cluster never had one."""
    known = filter(None, (found.cluster.record.seal, *marks(found.claims.values())))
    own = (each for each in known if each.cluster_id == int(cluster_id, 16))
    return max(own, key=lambda each: each.progress, default=None)
