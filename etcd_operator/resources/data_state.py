"""What the operator knows about the data on a volume.

It is saved on the claim, which outlasts a change of the spec, a lost status, and the deletion of the EtcdCluster.
"""

from __future__ import annotations

import re
from dataclasses import dataclass
from enum import StrEnum
from typing import TYPE_CHECKING

from etcd_operator.resources.ownership import DATA_REVISION, DATA_STATE, HELD, TRUE

if TYPE_CHECKING:
    from collections.abc import Mapping


class DataState(StrEnum):
    """Why a volume doesn't count as a good copy. A claim without a state does."""

    DAMAGED = "Damaged"
    DISPUTED = "Disputed"
    UNVERIFIED = "Unverified"
    OUTDATED = "Outdated"
    MAY_BE_NEWER = "MayBeNewer"
    SUPERSEDED = "Superseded"
    REMOVED = "Removed"

    @property
    def meaning(self) -> str:
        """What users read about such a volume."""
        return _MEANINGS[self]


_MEANINGS = {
    DataState.DAMAGED: "its data differs from the data of the trusted majority",
    DataState.DISPUTED: "the members had different data, and it is unknown whose data is right",
    DataState.UNVERIFIED: "etcd has reported that the members differ, and their hashes haven't been compared since",
    DataState.REMOVED: "its member was removed from the cluster",
    DataState.OUTDATED: "its data is from an earlier time",
    DataState.MAY_BE_NEWER: "it may have the writes that a rollback has undone",
    DataState.SUPERSEDED: "it may have the writes that were discarded by accepting a rollback, but no later writes",
}

BY_HASH = frozenset({DataState.DAMAGED, DataState.DISPUTED})
"""The states that only a comparison of hashes sets and removes."""

NEVER_REJOINS = BY_HASH | {DataState.MAY_BE_NEWER, DataState.SUPERSEDED}
"""A former member with such a volume stays out of the record, even if a rollback has put it back on etcd's list."""

ONLY_IF_NAMED = BY_HASH | {DataState.UNVERIFIED, DataState.SUPERSEDED}
"""A restore uses such a volume only if `claimName` names it."""


@dataclass(frozen=True, slots=True)
class Verdict:
    """The state of a volume. For a volume that is outdated or may be newer, `revision` is the old data's revision."""

    state: DataState
    revision: int = 0


def read_verdict(annotations: Mapping[str, str]) -> Verdict | None:
    """Return what the annotations of a claim say; None if nothing is known against its data."""
    word, revision = annotations.get(DATA_STATE, ""), annotations.get(DATA_REVISION, "")
    state = DataState(word) if word in _MEANINGS else None
    if HELD in annotations and state not in BY_HASH:
        state = DataState.SUPERSEDED
    return None if state is None else Verdict(state, int(revision) if re.fullmatch("[0-9]{1,19}", revision) else 0)


def state_in(annotations: Mapping[str, str]) -> DataState | None:
    """Return only the state of `read_verdict`."""
    verdict = read_verdict(annotations)
    return None if verdict is None else verdict.state


def verdict_annotations(verdict: Verdict | None) -> dict[str, str | None]:
    """Return the annotations of a merge patch that saves `verdict`, or removes the saved one."""
    if verdict is None:
        return dict.fromkeys((DATA_STATE, DATA_REVISION))
    held = {HELD: TRUE} if verdict.state is DataState.SUPERSEDED else {}
    return {DATA_STATE: str(verdict.state), DATA_REVISION: str(verdict.revision) if verdict.revision else None, **held}
