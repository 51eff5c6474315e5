"""Calculates when scheduled backups are due."""

from __future__ import annotations

import zlib
from datetime import UTC, datetime, timedelta
from functools import lru_cache
from zoneinfo import ZoneInfo

from cronsim import CronSim, CronSimError

LONGEST_SPREAD = timedelta(minutes=10)
"""Clusters with the same schedule start within this time, or within a tenth of the interval if that is shorter."""

CLOCK_CHANGE = timedelta(hours=2)
"""An upper bound for how far clocks are set back when daylight saving time ends."""
CLOCK_TOLERANCE = timedelta(days=1)
"""A backup that is further in the future comes from a clock that was wrong."""

MOST_COUNTED = 100

_NAMED = {"@hourly": "0 * * * *", "@daily": "0 0 * * *", "@weekly": "0 0 * * 0", "@monthly": "0 0 1 * *"}


class ScheduleError(ValueError):
    """An invalid schedule or time zone. The message names the field and says what to write instead."""


def latest_slot(schedule: str, time_zone: str, now: datetime) -> datetime:
    """Return the last scheduled time at or before `now`, in UTC. Raises ScheduleError."""
    return _slots(schedule, time_zone, now)[0]


def next_slot(schedule: str, time_zone: str, now: datetime) -> datetime:
    """Return the first scheduled time after `now`, in UTC. Raises ScheduleError."""
    return _slot_after(schedule, time_zone, latest_slot(schedule, time_zone, now))


def due_slot(schedule: str, time_zone: str, now: datetime, *, key: str) -> datetime:
    """Return the last scheduled time for which a backup should have started. `key` determines its delay."""
    latest, before = _slots(schedule, time_zone, now)
    delay = _delay(latest, before, key)
    return latest if now >= latest + delay else before


def next_start(schedule: str, time_zone: str, now: datetime, *, key: str) -> datetime:
    """Return when the first backup after `now` starts, with its delay. Raises ScheduleError."""
    latest, before = _slots(schedule, time_zone, now)
    if (start := latest + _delay(latest, before, key)) > now:
        return start
    following = _slot_after(schedule, time_zone, latest)
    return following + _delay(following, latest, key)


@lru_cache(maxsize=4096)
def slots_between(schedule: str, time_zone: str, after: datetime, before: datetime) -> int:
    """Return how many scheduled times are between these two, up to MOST_COUNTED. Raises ScheduleError."""
    count, slot = 0, latest_slot(schedule, time_zone, after)
    while count < MOST_COUNTED and (slot := _slot_after(schedule, time_zone, slot)) < before:
        count += 1
    return count


def _delay(slot: datetime, before: datetime, key: str) -> timedelta:
    spread = min((slot - before) / 10, LONGEST_SPREAD)
    return spread * (zlib.crc32(key.encode()) % 1000 / 1000)


@lru_cache(maxsize=4096)
def _slot_after(schedule: str, time_zone: str, slot: datetime) -> datetime:
    """Return the scheduled time after `slot`, which is one itself."""
    times = CronSim(_NAMED.get(schedule, schedule), slot.astimezone(ZoneInfo(time_zone)))
    try:
        return next(later for time in times if (later := time.astimezone(UTC)) > slot)
    except StopIteration:
        raise _no_time(schedule, "day-of-month") from None


def _slots(schedule: str, time_zone: str, now: datetime) -> tuple[datetime, datetime]:
    return _slots_at(schedule, time_zone, now.replace(second=0, microsecond=0))


@lru_cache(maxsize=4096)
def _slots_at(schedule: str, time_zone: str, minute: datetime) -> tuple[datetime, datetime]:
    """Return the last two scheduled times. The result is cached per minute, because every reconcile asks."""
    try:
        zone = ZoneInfo(time_zone)
    except (KeyError, ValueError, OSError) as error:
        raise ScheduleError(
            f'backup.timeZone "{time_zone}" is not in the IANA database: use a name such as Europe/Berlin'
        ) from error
    try:
        # Where clocks are set back, later times of the wall clock may have come already.
        times = CronSim(_NAMED.get(schedule, schedule), (minute + CLOCK_CHANGE).astimezone(zone), reverse=True)
        past = (slot for time in times if (slot := time.astimezone(UTC)) <= minute)
        return next(past), next(past)
    except CronSimError as error:
        raise _no_time(schedule, str(error).removeprefix("Bad ")) from error
    except StopIteration as error:
        raise _no_time(schedule, "day-of-month") from error


def _no_time(schedule: str, field: str) -> ScheduleError:
    return ScheduleError(
        f'backup.schedule "{schedule}" never matches a time at which a backup could start. Check its {field}, and use '
        'five cron fields, such as "0 * * * *" for every hour'
    )
