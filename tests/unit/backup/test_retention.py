"""Which backups a retention policy deletes."""

from __future__ import annotations

from datetime import UTC, datetime
from typing import Any

import pytest

from etcd_backup.catalog.retention import Policy, expired
from etcd_backup.errors import InputError, RefusedError
from tests.unit.backup.backups import backup

NOW = datetime(2026, 12, 17, 12, tzinfo=UTC)

HOURLY = [f"20261217-{hour:02}{minute:02}00" for hour in range(4) for minute in (0, 30)]
DAYS = ["20261130-230000", "20261206-120000", "20261207-000000", "20261213-235959", "20261214-000000"]


@pytest.mark.parametrize(
    ("names", "policy", "kept"),
    [
        pytest.param(HOURLY, Policy(last=3), HOURLY[-3:], id="the newest ones"),
        pytest.param(HOURLY, Policy(last=99), HOURLY, id="more than there are"),
        pytest.param(HOURLY, Policy(hourly=2), [HOURLY[5], HOURLY[7]], id="the newest of each hour"),
        pytest.param(HOURLY, Policy(last=2, hourly=2), [HOURLY[5], *HOURLY[6:]], id="what any rule keeps"),
        pytest.param(HOURLY, Policy(daily=7), [HOURLY[7]], id="days without a backup don't count"),
        pytest.param(DAYS, Policy(weekly=2), [DAYS[3], DAYS[4]], id="weeks begin on Monday, in UTC"),
        pytest.param(DAYS, Policy(monthly=2), [DAYS[0], DAYS[4]], id="the newest of each month"),
        pytest.param(
            ["20241230-000000", "20250101-000000"], Policy(weekly=9), ["20250101-000000"], id="one week, two years"
        ),
        pytest.param([], Policy(last=1), [], id="no backups"),
    ],
)
def test_a_policy_keeps_the_newest_of_each_period(names: list[str], policy: Policy, kept: list[str]) -> None:
    deleted = [gone.name for gone in expired([backup(name) for name in reversed(names)], policy, NOW)]
    assert deleted == [name for name in names if name not in kept]


def test_the_newest_verified_backup_is_never_deleted() -> None:
    backups = [backup("20261201-000000", "passed"), backup("20261202-000000", "passed"), *map(backup, HOURLY)]
    deleted = expired(backups, Policy(last=1), NOW)
    assert [gone.name for gone in deleted] == ["20261201-000000", *HOURLY[:-1]]


def test_nothing_is_deleted_after_a_failed_restore_test() -> None:
    backups = [backup("20261201-000000", "passed"), backup("20261202-000000", "failed"), *map(backup, HOURLY)]
    with pytest.raises(RefusedError, match="20261202-000000 failed"):
        expired(backups, Policy(last=1), NOW)


def test_backups_are_deleted_again_once_a_newer_one_has_passed_its_restore_test() -> None:
    backups = [backup("20261201-000000"), backup("20261202-000000", "failed"), backup("20261203-000000", "passed")]
    deleted = expired(backups, Policy(last=1), NOW)
    assert [gone.name for gone in deleted] == ["20261201-000000", "20261202-000000"]


def test_a_damaged_backup_is_neither_deleted_nor_counted() -> None:
    backups = [backup("20261201-000000"), backup("20261202-000000"), backup("20261203-000000", problem="cut off")]
    assert [gone.name for gone in expired(backups, Policy(last=1), NOW)] == ["20261201-000000"]


@pytest.mark.parametrize(
    ("changes", "is_deleted"),
    [
        ({}, True),
        ({"pinned": True}, False),
        ({"expires": datetime(2026, 12, 17, 12, 0, 1, tzinfo=UTC)}, False),
        ({"expires": datetime(2026, 12, 17, 12, tzinfo=UTC)}, True),
    ],
)
def test_a_backup_is_kept_while_it_is_pinned_or_has_not_expired(changes: dict[str, Any], *, is_deleted: bool) -> None:
    backups = [backup("20261201-000000", **changes), backup("20261202-000000")]
    assert bool(expired(backups, Policy(last=1), NOW)) is is_deleted


def test_pinned_backups_do_not_count_toward_the_policy() -> None:
    backups = [
        backup("20261201-000000"),
        backup("20261202-000000", pinned=True),
        backup("20261203-000000", pinned=True),
    ]
    assert expired(backups, Policy(last=1), NOW) == []


def test_a_policy_that_keeps_nothing_is_rejected() -> None:
    with pytest.raises(InputError, match="--keep-last 3"):
        expired([backup("20261201-000000")], Policy(), NOW)


def test_backups_of_a_cluster_that_lost_its_data_do_not_replace_the_earlier_ones() -> None:
    lost = [backup(f"2026120{day}-000000", "passed" if day == 1 else "", revision=1000 + day) for day in (1, 2, 3)]
    empty = [backup(f"2026121{day}-000000", "passed", revision=day) for day in (1, 2, 3)]
    deleted = [gone.name for gone in expired([*lost, *empty], Policy(last=1), NOW)]
    assert deleted == ["20261202-000000", "20261211-000000", "20261212-000000"]


def test_a_failed_backup_is_kept_only_if_its_period_has_no_good_one() -> None:
    month = [backup("20260130-000000"), backup("20260131-000000", "failed"), backup("20260201-000000", "passed")]
    assert [gone.name for gone in expired(month, Policy(monthly=9), NOW)] == ["20260131-000000"]
    assert [gone.name for gone in expired(month[1:], Policy(monthly=9), NOW)] == []


def test_backups_from_the_future_are_kept_and_do_not_count() -> None:
    names = ["20261215-000000", "20261216-000000", "20270101-000000", "20270102-000000"]
    assert [gone.name for gone in expired([backup(name) for name in names], Policy(last=1), NOW)] == [names[0]]


def test_a_failed_restore_test_from_the_future_does_not_keep_all_backups() -> None:
    backups = [backup("20261201-000000"), backup("20261202-000000", "passed"), backup("20270601-000000", "failed")]
    assert [gone.name for gone in expired(backups, Policy(last=1), NOW)] == ["20261201-000000"]


def test_a_restore_test_from_the_future_does_not_hide_a_later_failure() -> None:
    backups = [backup("20261201-000000"), backup("20261202-000000", "failed"), backup("20270601-000000", "passed")]
    with pytest.raises(RefusedError, match="20261202-000000 failed"):
        expired(backups, Policy(last=1), NOW)
