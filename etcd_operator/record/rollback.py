"""That a cluster has come back with older data: `status.membership.rollback`."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime
from typing import TYPE_CHECKING

from etcd_operator.api.times import timestamp

if TYPE_CHECKING:
    from etcd_operator.api.cluster import Json


@dataclass(frozen=True, slots=True)
class Rollback:
    """A quorum has returned the revision `found`, although `member` had reported `expected` before.

    `behind` are the members that are known to lack writes. `held` are those that may have them, and must not start.
    `accepted_at` is None until a user accepts the loss (docs/adr/0016-rollbacks.md).
    """

    expected: int
    member: str
    found: int
    since: datetime
    behind: tuple[str, ...] = ()
    held: tuple[str, ...] = ()
    accepted_at: datetime | None = None


def read_rollback(saved: Json) -> Rollback:
    """Return what was saved to `status.membership.rollback`."""
    return Rollback(
        expected=saved["expectedRevision"],
        member=saved["reportedBy"],
        found=saved["foundRevision"],
        since=datetime.fromisoformat(saved["since"]),
        behind=tuple(saved["behind"]),
        held=tuple(saved["held"]),
        accepted_at=datetime.fromisoformat(saved["acceptedAt"]) if "acceptedAt" in saved else None,
    )


def rollback_status(rollback: Rollback) -> Json:
    """Return `rollback` as `status.membership.rollback`."""
    return {
        "expectedRevision": rollback.expected,
        "reportedBy": rollback.member,
        "foundRevision": rollback.found,
        "since": timestamp(rollback.since),
        "behind": list(rollback.behind),
        "held": list(rollback.held),
    } | ({} if rollback.accepted_at is None else {"acceptedAt": timestamp(rollback.accepted_at)})
