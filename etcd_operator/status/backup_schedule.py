"""What the schedule and the retention have missed, and what they will do."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import UTC, timedelta
from typing import TYPE_CHECKING

from etcd_operator.agent_api.retention import GRACE_HOURS, covered
from etcd_operator.api.backup import RestoreTests
from etcd_operator.api.times import timestamp
from etcd_operator.plan.facts.store_check import checks
from etcd_operator.plan.schedule import ScheduleError, due_slot, next_start, slots_between

if TYPE_CHECKING:
    from collections.abc import Sequence
    from datetime import datetime

    from etcd_operator.api.backup import BackupSettings
    from etcd_operator.api.cluster import Json
    from etcd_operator.observation import Backup, Observation

_GRACE = timedelta(hours=GRACE_HOURS)


@dataclass(frozen=True, slots=True)
class Outlook:
    """When the next backup starts, and how many were `missed` since the last one. Times are None without a schedule.

    `expiring` backups are deleted by the backup at `deleted_by`. `changed` is whether that follows from a retention
    that no backup has applied yet.
    """

    next: datetime | None = None
    missed: int = 0
    expiring: int = 0
    deleted_by: datetime | None = None
    changed: bool = False

    def to_json(self) -> Json:
        """Return its fields of `status.backup`."""
        when = {} if self.deleted_by is None else {"deletedBy": timestamp(self.deleted_by)}
        fields = {
            "next": self.next and timestamp(self.next),
            "missed": self.missed,
            "expiring": self.expiring and {"count": self.expiring, **when},
        }
        return {name: value for name, value in fields.items() if value}


def outlook(observed: Observation, settings: BackupSettings, backups: Sequence[Backup]) -> Outlook:
    """Return the outlook for a cluster with these EtcdBackups."""
    upcoming = _start_after(observed, settings, observed.at)
    saved = sorted(((each.saved_at, each) for each in backups if each.saved_at), key=lambda pair: pair[0])
    if not saved:
        return Outlook(upcoming)
    saved_at, last = saved[-1]
    missed = 0
    if upcoming is not None and settings.schedule is not None:
        due = due_slot(settings.schedule, settings.time_zone, observed.at, key=observed.cluster.meta.uid)
        missed = slots_between(settings.schedule, settings.time_zone, max(saved_at, last.slot or saved_at), due)
    checked, check = next((pair for pair in reversed(checks(backups)) if not pair[1].error), (last, None))
    marked = 0 if check is None else check.expiring
    same_store = [(time.astimezone(UTC), each) for time, each in saved if each.location == last.location]
    is_applied = check is not None and (check.retention or None) == (settings.retention or None)
    if not is_applied and _uncovered(settings, same_store, None):
        count = marked + _uncovered(settings, same_store, upcoming)
        return Outlook(upcoming, missed, count, upcoming and _deletion(observed, settings, upcoming), changed=True)
    if not is_applied:  # a longer retention may keep the marked ones
        return Outlook(upcoming, missed)
    return Outlook(upcoming, missed, marked, _deletion(observed, settings, checked.saved_at or saved_at))


def _deletion(observed: Observation, settings: BackupSettings, marked_at: datetime) -> datetime | None:
    """Return when backups that were marked at this time are deleted. Marking follows the start of a backup."""
    return _start_after(observed, settings, max(marked_at + _GRACE, observed.at))


def _start_after(observed: Observation, settings: BackupSettings, time: datetime) -> datetime | None:
    cluster = observed.cluster
    if settings.schedule is None or settings.suspend or not (cluster.spec.replicas and cluster.record.accepts_clients):
        return None
    try:
        return next_start(settings.schedule, settings.time_zone, time, key=cluster.meta.uid)
    except ScheduleError:  # reported by the condition BackupHealthy
        return None


def _uncovered(settings: BackupSettings, saved: Sequence[tuple[datetime, Backup]], upcoming: datetime | None) -> int:
    """Return how many backups the retention doesn't cover, after another one at `upcoming` if that is given."""
    if not settings.retention or not any(settings.retention.values()):
        return 0
    counted = [(time, each.meta.name) for time, each in saved if each.scheduled and each.finished]
    failed = {each.meta.name for _, each in saved if each.tested is False}
    newest = [(upcoming, "")] if upcoming is not None else counted[-1:]
    timed = list(dict.fromkeys((*counted, *newest)))
    kept = covered(settings.retention, timed, [each for each in timed if each[1] not in failed])
    kept.update(name for _, name in newest)
    if upcoming is None or settings.restore_test is not RestoreTests.ALWAYS:
        kept.update([each.meta.name for _, each in saved if each.tested][-1:])
    return sum(name not in kept for _, name in counted)
