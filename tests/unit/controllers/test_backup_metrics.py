"""The metrics of a cluster's backups exist from its first reconcile, and need no memory of earlier ones."""

from __future__ import annotations

from dataclasses import replace
from datetime import timedelta
from typing import TYPE_CHECKING, Any

import pytest

from etcd_operator.api.times import timestamp
from etcd_operator.observation import Unknown
from etcd_operator.observe import parse
from tests.builders import NOW, Stage, an_observation, with_spec
from tests.spec import backup_settings
from tests.unit.controllers.measure import measured

if TYPE_CHECKING:
    from datetime import datetime

    from etcd_operator.observation import Backup, Observation

STABLE = an_observation(Stage.STABLE)
CREATED, EARLIER = NOW - timedelta(days=3), NOW - timedelta(hours=1)
LAST, LAST_TESTED = "last_backup_timestamp_seconds", "last_tested_backup_timestamp_seconds"


def backup(at: datetime, **status: Any) -> Backup:
    """Return a complete EtcdBackup with these fields in its status."""
    about = {"name": f"orders-{at:%H%M}", "uid": "1", "resourceVersion": "1", "creationTimestamp": timestamp(at)}
    return parse.backup({"metadata": about, "status": {"phase": "Complete", "createdAt": timestamp(at), **status}})


TESTED = backup(EARLIER, duration="5s", storedSize="7Ki", restoreTest={"result": "Passed", "duration": "20s"})


def observed(*backups: Backup, **settings: Any) -> Observation:
    """Return a cluster with an hourly schedule and these backups."""
    observation = with_spec(STABLE, backup=backup_settings(**settings))
    return replace(observation, cluster=replace(observation.cluster, created=CREATED), backups=backups)


def metrics_after(*observations: Observation) -> dict[str, float]:
    """Return the backup metrics of an operator that has started and then made these observations."""
    found = measured(*observations).items()
    return {name: value for name, value in found if "backup" in name and not name.startswith("backup_state")}


def test_ages_count_from_the_creation_of_a_cluster_without_backups() -> None:
    assert metrics_after(observed()) == {
        "backup_healthy": 0,
        LAST: CREATED.timestamp(),
        LAST_TESTED: CREATED.timestamp(),
    }


@pytest.mark.parametrize("result", ["Failed", "Untested", "Off"])
def test_only_a_passed_restore_test_advances_the_tested_timestamp(result: str) -> None:
    found = metrics_after(observed(backup(NOW, restoreTest={"result": result})))
    assert (found[LAST], found[LAST_TESTED]) == (NOW.timestamp(), CREATED.timestamp())


def test_there_is_no_tested_timestamp_if_restore_tests_are_off() -> None:
    assert metrics_after(observed(restoreTest="Never")) == {"backup_healthy": 0, LAST: CREATED.timestamp()}


def test_a_restarted_operator_reports_the_newest_backup_and_the_newest_restore_test() -> None:
    assert metrics_after(observed(TESTED, backup(NOW, duration="1m30s", storedSize="1.5Mi"))) == {
        "backup_healthy": 1,
        LAST: NOW.timestamp(),
        LAST_TESTED: EARLIER.timestamp(),
        "backup_duration_seconds": 90,
        "backup_size_bytes": 1536 * 1024,
        "backup_restore_seconds": 20,
    }


def test_times_and_sizes_stay_while_backups_cannot_be_read() -> None:
    unreadable = replace(observed(), backups=Unknown("forbidden"))
    assert metrics_after(observed(TESTED), unreadable) == metrics_after(observed(TESTED)) | {"backup_healthy": 0}


def test_times_and_sizes_are_removed_with_the_backup_settings() -> None:
    assert metrics_after(observed(TESTED), STABLE) == {"backup_healthy": 0}


def test_invalid_values_in_a_status_are_left_out() -> None:
    found = metrics_after(observed(backup(NOW, duration="long", storedSize="large")))
    assert set(found) == {"backup_healthy", LAST, LAST_TESTED}
