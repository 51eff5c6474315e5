"""The condition `BackupHealthy` says whether a lost cluster could be restored, and if not, why."""

from __future__ import annotations

from dataclasses import replace
from datetime import timedelta
from typing import TYPE_CHECKING, Any

import pytest

from etcd_operator.api.backup import BackupPhase
from etcd_operator.observation import Unknown
from etcd_operator.record import Replaced
from etcd_operator.status.backups import backup_health
from tests.builders import NOW, Stage, a_backup, an_observation, with_record, with_spec
from tests.spec import backup_settings
from tests.unit.plan.in_place import in_phase
from tests.unit.status.write import condition, status_of

if TYPE_CHECKING:
    from etcd_operator.observation import Backup, Observation

STABLE = an_observation(Stage.STABLE)
GOOD = a_backup("good", phase=BackupPhase.COMPLETE, saved_at=NOW - timedelta(minutes=20), tested=True)
FAILED = replace(GOOD, phase=BackupPhase.FAILED, saved_at=None, tested=None, created=NOW, message="no such bucket")
OLD = replace(GOOD, saved_at=NOW - timedelta(hours=5))
NO_RESULT = replace(GOOD, saved_at=NOW - timedelta(minutes=5), tested=None, untested=True)
"""A backup whose restore test was interrupted."""

LAST_WEEK = replace(GOOD, saved_at=NOW - timedelta(days=8))
MONDAY = replace(GOOD, saved_at=NOW.replace(day=16, hour=0))


def hibernated(*backups: Backup) -> Observation:
    """Return a hibernated cluster with these backups."""
    return replace(with_spec(STABLE, backup=backup_settings(), replicas=0), backups=backups)


def observed(*backups: Backup, **settings: Any) -> Observation:
    """Return a healthy cluster with an hourly schedule and these backups."""
    return replace(with_spec(STABLE, backup=backup_settings(**settings)), backups=backups)


@pytest.mark.parametrize(
    ("observation", "status", "reason"),
    [
        (STABLE, "False", "NotConfigured"),
        (replace(observed(), backups=Unknown("forbidden")), "Unknown", "BackupsUnreadable"),
        (observed(), "False", "NoBackup"),
        (observed(schedule="0 0 30 2 *"), "False", "InvalidSchedule"),
        (observed(GOOD), "True", "BackedUp"),
        (observed(GOOD, FAILED), "False", "BackupFailed"),
        (observed(OLD), "False", "BackupOverdue"),
        (observed(replace(OLD, slot=NOW)), "True", "BackedUp"),  # the store's clock is behind
        (observed(OLD, suspend=True), "False", "BackupOverdue"),
        (observed(OLD, schedule=None), "True", "BackedUp"),
        (observed(LAST_WEEK, schedule="0 0 * * 1"), "False", "BackupOverdue"),
        (observed(MONDAY, schedule="0 0 * * 1"), "True", "BackedUp"),
        (hibernated(LAST_WEEK), "True", "BackedUp"),
        (hibernated(replace(LAST_WEEK, tested=None)), "False", "NotTested"),
        (observed(replace(GOOD, tested=False)), "False", "RestoreTestFailed"),
        (observed(replace(GOOD, tested=None)), "False", "NotTested"),
        (observed(replace(GOOD, tested=None), restoreTest="Never"), "True", "BackedUp"),
        (observed(GOOD, NO_RESULT), "True", "BackedUp"),
        (observed(GOOD, NO_RESULT, replace(NO_RESULT, saved_at=NOW)), "False", "NotTested"),
        (observed(OLD, replace(GOOD, saved_at=NOW + timedelta(days=30))), "False", "BackupOverdue"),
        (observed(replace(GOOD, tested=None), replace(OLD, saved_at=NOW - timedelta(days=3))), "False", "NotTested"),
    ],
)
def test_backup_healthy_says_what_is_wrong(observation: Observation, status: str, reason: str) -> None:
    assert condition(status_of(observation), "BackupHealthy") == (status, reason)


def test_the_status_names_the_newest_backup_and_the_newest_that_was_restored() -> None:
    newest = replace(GOOD, meta=replace(GOOD.meta, name="newest"), saved_at=NOW, tested=None)
    assert status_of(observed(GOOD, newest, schedule=None))["backup"] == {
        "last": {"name": "newest", "time": "2026-11-22T12:00:00Z"},
        "lastTested": {"name": "good", "time": "2026-11-22T11:40:00Z"},
    }


def test_the_message_says_what_failed_or_what_the_next_backup_waits_for() -> None:
    assert backup_health(observed(GOOD, FAILED)).message == "good failed: no such bucket"
    assert backup_health(observed(OLD, suspend=True)).message.endswith(
        "one was due at 2026-11-22T10:00:00Z: backup.suspend is true"
    )
    waiting = a_backup("next", phase=BackupPhase.WAITING, message="there is no store")
    assert backup_health(observed(OLD, waiting)).message.endswith(": next: there is no store")
    assert backup_health(observed(waiting)).message == "there is no backup in prod yet: next: there is no store"


@pytest.mark.parametrize(("phase", "healthy"), [("Preparing", True), ("Starting", False)])
def test_backups_of_the_old_cluster_count_only_until_a_restore_starts_the_new_one(phase, healthy):
    assert backup_health(in_phase(observed(replace(GOOD, cluster_id="7")), phase)).healthy is healthy


@pytest.mark.parametrize(
    ("observation", "words"),
    [
        (observed(), "there is no backup in prod yet"),
        (
            with_record(observed(GOOD), former_clusters=(Replaced(7, "uid", "3.6.18", 0),)),
            "are from before the restore",
        ),
        (observed(replace(GOOD, location="s3://earlier")), "only in the bucket or folder that was used before"),
        (observed(replace(GOOD, saved_at=NOW + timedelta(days=1))), "a time in the future"),
    ],
)
def test_backups_that_do_not_count_are_not_denied(observation: Observation, words: str) -> None:
    health = backup_health(observation)
    assert (health.reason, words in health.message) == ("NoBackup", True)
