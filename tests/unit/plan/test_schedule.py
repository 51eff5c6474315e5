"""When backups are due, in any time zone and over many clusters."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta
from itertools import pairwise
from zoneinfo import ZoneInfo

import pytest

from etcd_operator.plan.schedule import LONGEST_SPREAD, ScheduleError, due_slot, latest_slot, next_start

NOON = datetime(2026, 12, 17, 12, 0, tzinfo=UTC)
BERLIN = ZoneInfo("Europe/Berlin")


@pytest.mark.parametrize(
    ("schedule", "zone", "now", "expected"),
    [
        ("0 * * * *", "Etc/UTC", NOON, NOON),
        ("0 * * * *", "Etc/UTC", NOON - timedelta(seconds=1), NOON - timedelta(hours=1)),
        ("0 * * * *", "Etc/UTC", NOON + timedelta(microseconds=1), NOON),
        ("@hourly", "Etc/UTC", NOON + timedelta(minutes=59), NOON),
        ("@daily", "Europe/Berlin", NOON, datetime(2026, 12, 16, 23, tzinfo=UTC)),
        ("@weekly", "Etc/UTC", NOON, datetime(2026, 12, 13, tzinfo=UTC)),
        ("@monthly", "Etc/UTC", NOON, datetime(2026, 12, 1, tzinfo=UTC)),
        ("30 1 * * *", "Asia/Tokyo", NOON, datetime(2026, 12, 16, 16, 30, tzinfo=UTC)),
    ],
)
def test_the_latest_slot_is_the_last_one_that_is_not_in_the_future(
    schedule: str, zone: str, now: datetime, expected: datetime
) -> None:
    assert latest_slot(schedule, zone, now) == expected


@pytest.mark.parametrize("day", [datetime(2026, 3, 29, tzinfo=BERLIN), datetime(2026, 10, 25, tzinfo=BERLIN)])
@pytest.mark.parametrize("schedule", ["30 2 * * *", "0 3 * * *"])
def test_a_daily_backup_is_taken_once_on_the_days_on_which_clocks_change(schedule: str, day: datetime) -> None:
    minutes = (day.astimezone(UTC) + timedelta(minutes=minute) for minute in range(25 * 60))
    slots = {latest_slot(schedule, "Europe/Berlin", minute) for minute in minutes}
    today = [slot for slot in slots if slot >= day]
    assert len(today) == 1


CHANGES = [
    ("Europe/Berlin", datetime(2026, 3, 29, 1, tzinfo=UTC)),
    ("Europe/Berlin", datetime(2026, 10, 25, 1, tzinfo=UTC)),
    ("Australia/Lord_Howe", datetime(2026, 4, 4, 15, tzinfo=UTC)),
]


@pytest.mark.parametrize(("zone", "change"), CHANGES)
@pytest.mark.parametrize("schedule", ["*/30 * * * *", "15 1-3 * * *"])
def test_no_slot_is_missed_or_repeated_when_clocks_change(schedule: str, zone: str, change: datetime) -> None:
    moments = (change + timedelta(minutes=10 * step) for step in range(-24, 24))
    slots = [latest_slot(schedule, zone, moment) for moment in moments]
    assert slots == sorted(slots)
    if schedule == "*/30 * * * *":
        assert {after - before for before, after in pairwise(sorted(set(slots)))} == {timedelta(minutes=30)}


def test_clusters_with_the_same_schedule_start_at_different_times() -> None:
    def start(key: str) -> datetime:
        seconds = (NOON + timedelta(seconds=second) for second in range(0, 3600, 10))
        return next(now for now in seconds if due_slot("0 * * * *", "Etc/UTC", now, key=key) == NOON)

    starts = [start(f"cluster-{number}") for number in range(200)]
    assert max(starts) - NOON <= LONGEST_SPREAD
    busiest = max(sum(1 for other in starts if timedelta() <= other - at < timedelta(minutes=1)) for at in starts)
    assert busiest < 60


@pytest.mark.parametrize(
    ("schedule", "zone", "message"),
    [
        ("99 * * * *", "Etc/UTC", "backup.schedule .* Check its minute, and use five"),
        ("0 0 30 2 *", "Etc/UTC", "backup.schedule .* never matches .* day-of-month"),
        ("0 * * * *", "Europe/Berln", "backup.timeZone .* use a name such as Europe/Berlin"),
        ("0 * * * *", "../etc/passwd", "backup.timeZone"),
    ],
)
def test_a_schedule_that_cannot_be_used_is_explained(schedule: str, zone: str, message: str) -> None:
    with pytest.raises(ScheduleError, match=message):
        latest_slot(schedule, zone, NOON)


@pytest.mark.parametrize("schedule", ["30 2 * * *", "*/20 * * * *", "@hourly"])
@pytest.mark.parametrize("start", ["2026-03-28T22:00:00Z", "2026-10-24T22:00:00Z"])
def test_the_next_start_is_when_the_next_backup_becomes_due(schedule, start):
    """Also when daylight saving time begins or ends."""
    for minutes in range(0, 300, 7):
        now = datetime.fromisoformat(start) + timedelta(minutes=minutes)
        upcoming = next_start(schedule, "Europe/Berlin", now, key="a")
        times = (now, upcoming - timedelta(seconds=1), upcoming)
        current, before, then = (due_slot(schedule, "Europe/Berlin", time, key="a") for time in times)
        assert current == before < then
