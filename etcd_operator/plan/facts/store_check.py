"""What the last check of the store has found."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_operator.api.store_check import StoreCheck
from etcd_operator.observation import Unknown

if TYPE_CHECKING:
    from collections.abc import Iterable

    from etcd_operator.observation import Backup, Observation


def in_store(observed: Observation, backups: Iterable[Backup]) -> tuple[Backup, ...]:
    """Return the backups, except finished backups in a different bucket or folder from the cluster's store."""
    store = observed.backup_store
    if isinstance(store, Unknown):
        return tuple(backups)
    locations = {""} if store is None else {"", store.location}
    return tuple(each for each in backups if each.location in locations or not each.finished)


def checks(backups: Iterable[Backup]) -> list[tuple[Backup, StoreCheck]]:
    """Return the backups after which the store was to be checked, oldest first, each with the result."""
    found = ((each, each.check) for each in backups if each.check is not None)
    return sorted(found, key=lambda pair: (pair[0].saved_at or pair[0].created, pair[0].created))


def last_check(backups: Iterable[Backup]) -> StoreCheck:
    """Return the last check that has a result; without one, a check that has found nothing."""
    return next((check for _, check in reversed(checks(backups)) if not check.error), StoreCheck())


def outdated_test(backups: Iterable[Backup]) -> str:
    """Return why the last restore test doesn't count any more; empty if it does, or if a later one has passed."""
    for backup, check in reversed(checks(backups)):
        if backup.tested or check.outdated_test:
            return check.outdated_test
        if not check.error:
            break
    return ""
