"""The revision below which a member's volume is from an earlier time. The start check reads it from the Secret."""

from __future__ import annotations

from datetime import datetime, timedelta
from typing import TYPE_CHECKING

from etcd_operator.api.times import timestamp
from etcd_operator.resources.secret import MINIMUM_REVISION, MINIMUM_REVISION_AFTER, MINIMUM_REVISION_AT

if TYPE_CHECKING:
    from etcd_operator.plan.state import ClusterState

RAISED_EVERY = timedelta(hours=1)


def minimum_revision(state: ClusterState, member: str) -> int:
    """Return the revision that the member's database must have; 0 if there is none, or a user has given it up."""
    revision, at = _saved(state, member)
    secret, accepted = state.observed.secrets.get(member), state.record.accepted_rollback
    after = b"" if secret is None else secret.data.get(MINIMUM_REVISION_AFTER, b"")
    return 0 if at is None or (accepted and after != accepted.encode()) else revision


def minimum_revision_texts(state: ClusterState, member: str) -> dict[str, str]:
    """Return the entries that the member's Secret gets now; none if it is up to date."""
    (saved, at), now = _saved(state, member), state.observed.at
    wanted = minimum_revision(state, member)
    if state.spec.maintenance is not None and (not wanted or at is None or abs(now - at) >= RAISED_EVERY):
        wanted = max(wanted, state.observed.findings.on_disk.get(member, 0))
    if wanted == saved == minimum_revision(state, member):
        return {}
    after = {MINIMUM_REVISION_AFTER: accepted} if (accepted := state.record.accepted_rollback) else {}
    return {MINIMUM_REVISION: str(wanted), MINIMUM_REVISION_AT: timestamp(now), **after}


def outdated(state: ClusterState) -> dict[str, int]:
    """Return the voters that the start check has refused for a revision that still counts, with what they have."""
    problems = ((name, pod.problem) for name, pod in state.observed.pods.items() if name in state.record.voters)
    found = ((name, problem.revision) for name, problem in problems if problem is not None)
    return {name: has for name, has in found if has is not None and has < minimum_revision(state, name)}


def _saved(state: ClusterState, member: str) -> tuple[int, datetime | None]:
    secret = state.observed.secrets.get(member)
    if secret is None:
        return 0, None
    try:
        at = datetime.fromisoformat(secret.data[MINIMUM_REVISION_AT].decode())
        return int(secret.data[MINIMUM_REVISION]), at if at.tzinfo else None
    except (KeyError, ValueError):
        return 0, None
