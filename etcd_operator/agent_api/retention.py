"""Which backups the numbers of a retention cover. The agent deletes by this, and the operator announces it."""

from __future__ import annotations

from typing import TYPE_CHECKING, TypeVar

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence
    from datetime import datetime

T = TypeVar("T")

GRACE_HOURS = 6
"""How long a backup is kept after it has expired: someone may be restoring it."""

# How to name the period in which a backup was made.
_PERIODS = {"hourly": "%Y-%m-%d %H", "daily": "%Y-%m-%d", "weekly": "%G-%V", "monthly": "%Y-%m"}


def covered(
    counts: Mapping[str, int], backups: Sequence[tuple[datetime, T]], good: Sequence[tuple[datetime, T]]
) -> set[T]:
    """Return the backups to keep. `backups` must be sorted oldest first, with times in UTC.

    One that isn't among the `good` ones only stays if its period has no other.
    """
    kept = {backup for _, backup in good[-counts["last"] :]} if counts.get("last") else set()
    for period, name in _PERIODS.items():
        # The last one of each period wins.
        newest = {time.strftime(name): backup for time, backup in (*backups, *good)}
        if count := counts.get(period):
            kept.update(newest[each] for each in sorted(newest)[-count:])
    return kept
