"""Which EtcdBackups the operator creates for a cluster, and which it deletes."""

from __future__ import annotations

from dataclasses import replace
from datetime import UTC, datetime, timedelta
from typing import TYPE_CHECKING, Any

import pytest

from etcd_operator.api.backup import BackupPhase
from etcd_operator.api.conditions import BlockReason
from etcd_operator.api.store_check import StoreCheck
from etcd_operator.observation import Unknown
from etcd_operator.plan.facts.upgrade_backup import needs_backup
from etcd_operator.plan.rules.backups import KEPT_FAILURES, RETRY_SCHEDULED, back_up
from etcd_operator.plan.rules.versions import set_version
from etcd_operator.record import Replaced
from etcd_operator.resources.backup import BEFORE_VERSION, SLOT
from tests.builders import NOW, Stage, a_backup, an_observation, deleting, not_responding, with_record, with_spec
from tests.spec import backup_settings
from tests.unit.plan.decide import block_reasons, cluster_state, created_body, decide, steps_of

if TYPE_CHECKING:
    from etcd_operator.observation import Backup, Observation

STABLE = an_observation(Stage.STABLE)
LATE = NOW.replace(minute=59)
"""Late in the hour, when its backup is due in every cluster: the operator spreads them over some minutes."""

MIDNIGHT = NOW.replace(hour=0)


def observed(*backups: Backup, at: datetime = LATE, version: str = "3.6.18", **settings: Any) -> Observation:
    """Return a healthy cluster with hourly backups, of which `backups` exist."""
    cluster = with_spec(STABLE, backup=backup_settings(**settings), version=version)
    return replace(cluster, backups=backups, at=at)


def steps(observation: Observation) -> set[str]:
    """Return the steps of `back_up`."""
    plan = back_up(cluster_state(observation))
    return set() if plan is None else steps_of(plan)


def scheduled(hour: int, phase: BackupPhase | None = BackupPhase.COMPLETE, **changes: Any) -> Backup:
    """Return the scheduled backup of `hour`. If it is complete, it was also restored."""
    slot = datetime(2026, 11, 22, hour, tzinfo=UTC)
    saved = {"saved_at": slot, "tested": True} if phase is BackupPhase.COMPLETE else {}
    return a_backup(f"orders-20261122-{hour:02}00", slot=slot, created=slot, phase=phase, **{**saved, **changes})


def test_a_new_cluster_is_backed_up_at_once() -> None:
    assert steps(observed(at=NOW)) == {"create EtcdBackup orders-20261122-1200"}


def test_the_first_backup_of_a_cluster_has_a_name_that_no_earlier_cluster_used() -> None:
    observation = observed(at=NOW + timedelta(minutes=5))
    created = replace(observation.cluster, created=NOW + timedelta(minutes=3, seconds=20))
    assert steps(replace(observation, cluster=created)) == {"create EtcdBackup orders-20261122-120320"}
    ahead = replace(observation.cluster, created=NOW + timedelta(minutes=6))
    assert steps(replace(observation, cluster=ahead)) == {"create EtcdBackup orders-20261122-1200"}, "a clock is wrong"


def test_a_users_backup_does_not_delay_the_first_scheduled_one() -> None:
    assert steps(observed(a_backup("mine"), at=NOW)) == {"create EtcdBackup orders-20261122-1200"}


def test_a_backup_from_the_future_does_not_delay_the_next_one() -> None:
    """There can be one if the clock was wrong for a while."""
    future = replace(scheduled(11), slot=NOW + timedelta(days=365))
    assert steps(observed(scheduled(11), future)) == {"create EtcdBackup orders-20261122-1200"}


def test_a_failed_backup_is_retried_after_an_hour_unless_the_next_one_is_due_before() -> None:
    failed = replace(scheduled(2, BackupPhase.FAILED), created=LATE - timedelta(minutes=59))
    assert steps(observed(failed, schedule="0 2 * * *")) == set()
    failed = replace(failed, created=LATE - timedelta(minutes=60))
    assert steps(observed(failed, schedule="0 2 * * *")) == {"create EtcdBackup orders-20261122-1259"}
    assert steps(observed(scheduled(2), schedule="0 2 * * *")) == set()


def test_each_slot_of_the_schedule_gets_only_one_backup() -> None:
    assert steps(observed(scheduled(11), at=LATE)) == {"create EtcdBackup orders-20261122-1200"}
    for phase in (None, *BackupPhase):
        assert steps(observed(scheduled(11), scheduled(12, phase))) == set()


def test_one_backup_makes_up_for_several_missed_ones() -> None:
    assert steps(observed(scheduled(3))) == {"create EtcdBackup orders-20261122-1200"}


@pytest.mark.parametrize("phase", [None, BackupPhase.SAVING, BackupPhase.TESTING])
def test_a_running_backup_delays_the_next_one(phase: BackupPhase | None) -> None:
    assert steps(observed(scheduled(11, phase))) == set()


def test_a_backup_that_never_started_is_replaced_by_the_next_one() -> None:
    expected = {"delete EtcdBackup orders-20261122-1100", "create EtcdBackup orders-20261122-1200"}
    assert steps(observed(scheduled(11, BackupPhase.WAITING))) == expected


def test_only_the_latest_failed_backups_are_kept() -> None:
    failed = [scheduled(hour, BackupPhase.FAILED) for hour in range(7, 13)]
    deletions = {f"delete EtcdBackup {each.meta.name}" for each in failed[:-KEPT_FAILURES]}
    assert steps(observed(*failed)) == deletions
    for_upgrades = [replace(each, version="3.7.5") for each in failed]
    assert steps(observed(scheduled(12), *for_upgrades)) == deletions
    assert steps(observed(*(replace(each, meta=deleting(each.meta)) for each in failed))) == set()
    assert steps(observed(scheduled(12), *(replace(each, slot=None) for each in failed))) == set(), (
        "they belong to a user"
    )


@pytest.mark.parametrize(
    "unready",
    [
        observed(suspend=True),
        observed(schedule=None),
        observed(schedule="99 * * * *"),
        with_spec(STABLE),
        replace(observed(), backups=Unknown("forbidden")),
        replace(
            an_observation(Stage.HEALTHY),
            cluster=replace(an_observation(Stage.HEALTHY).cluster, spec=observed().cluster.spec),
        ),
    ],
    ids=["suspended", "no schedule", "invalid schedule", "no spec.backup", "backups unreadable", "not bootstrapped"],
)
def test_no_backup_is_created_unless_all_preconditions_are_met(unready: Observation) -> None:
    assert steps(unready) == set()


@pytest.mark.parametrize(
    ("policy", "backups", "tested"),
    [
        ("Always", [scheduled(11)], True),
        ("Never", [], False),
        ("Daily", [], True),
        ("Daily", [scheduled(11)], False),
        ("Daily", [scheduled(10), scheduled(11, tested=None)], False),
        ("Daily", [scheduled(10), scheduled(11, tested=False)], True),
        ("Daily", [replace(scheduled(11), slot=NOW - timedelta(days=1), saved_at=NOW - timedelta(days=1))], True),
        ("Daily", [replace(scheduled(11), slot=MIDNIGHT - timedelta(minutes=5), saved_at=MIDNIGHT)], True),
        ("Daily", [scheduled(11, tested=None), a_backup("x", saved_at=NOW + timedelta(days=30))], True),
    ],
)
def test_restore_tests_run_as_often_as_the_spec_says(policy: str, backups: list[Backup], *, tested: bool) -> None:
    plan = back_up(cluster_state(observed(*backups, restoreTest=policy)))
    assert plan is not None
    body = created_body(plan, "EtcdBackup", "orders-20261122-1200")
    assert body["spec"] == {"clusterName": "orders", "restoreTest": tested}
    assert body["metadata"]["annotations"] == {SLOT: "2026-11-22T12:00:00Z"}
    assert "ownerReferences" not in body["metadata"], "backups outlive their cluster"


def test_a_due_backup_does_not_delay_missing_pods() -> None:
    broken = replace(observed(), pods={})
    assert {"create EtcdBackup orders-20261122-1200", "create Pod orders-bbbbb"} <= steps_of(decide(broken))


UPGRADE = "3.7.5"
FRESH = a_backup(
    "orders-x", version=UPGRADE, slot=LATE, phase=BackupPhase.COMPLETE, saved_at=LATE, tested=True, created=LATE
)


def upgrading(*backups: Backup, **settings: Any) -> Observation:
    """Return a cluster whose spec asks for the next minor version, which can read the members' logs."""
    return with_record(observed(scheduled(12), *backups, version=UPGRADE, **settings), oldest_log_version="3.6.18")


def accepted(observation: Observation) -> bool:
    """Return whether the requested version is accepted now."""
    plan = set_version(cluster_state(observation))
    return plan is not None and plan.record.target_version == UPGRADE


def test_a_minor_upgrade_waits_for_a_backup_that_was_restored() -> None:
    plan = back_up(cluster_state(upgrading()))
    assert plan is not None
    body = created_body(plan, "EtcdBackup", "orders-20261122-125900-before-3.7.5")
    assert body["metadata"]["annotations"] == {BEFORE_VERSION: UPGRADE, SLOT: "2026-11-22T12:59:00Z"}
    assert (body["spec"]["restoreTest"], body["spec"]["ttl"]) == (True, "720h")
    assert not accepted(upgrading())
    assert accepted(upgrading(FRESH))
    assert steps(upgrading(FRESH)) == set()


@pytest.mark.parametrize(
    "insufficient",
    [
        replace(FRESH, phase=BackupPhase.TESTING, tested=None),
        replace(FRESH, saved_at=LATE - timedelta(hours=2), slot=LATE - timedelta(hours=2)),
        replace(FRESH, tested=False),
        replace(FRESH, tested=None),
        replace(FRESH, version="3.7.2"),
    ],
    ids=["unfinished", "old", "not restorable", "not restored", "for another version"],
)
def test_an_unsuitable_backup_does_not_allow_the_upgrade(insufficient: Backup) -> None:
    assert not accepted(upgrading(insufficient))


@pytest.mark.parametrize("settings", [{"beforeUpgrade": False}, {"restoreTest": "Never"}])
def test_an_upgrade_needs_no_restored_backup_if_the_spec_disables_it(settings: dict[str, Any]) -> None:
    assert accepted(upgrading(replace(FRESH, tested=None), **settings))


def test_another_patch_release_needs_no_backup() -> None:
    patched = set_version(cluster_state(observed(version="3.6.15")))
    assert patched is not None
    assert patched.record.target_version == "3.6.15"


def test_a_failed_backup_blocks_the_upgrade_and_is_retried_later() -> None:
    failed = replace(FRESH, phase=BackupPhase.FAILED, saved_at=None, tested=None, message="no such bucket")
    plan = decide(upgrading(failed))
    assert block_reasons(plan) == [BlockReason.VERSION_REJECTED]
    assert "no such bucket" in plan.blocked[0].message
    assert steps(upgrading(failed)) == set()
    earlier = replace(failed, created=LATE - timedelta(minutes=11), slot=LATE - timedelta(minutes=11))
    assert steps(upgrading(earlier)) == {"create EtcdBackup orders-20261122-125900-before-3.7.5"}


def test_a_backup_that_was_not_restored_is_not_retried_at_once() -> None:
    untested = upgrading(replace(FRESH, tested=None, message="no room for the restore"))
    assert steps(untested) == set()
    assert block_reasons(decide(untested)) == [BlockReason.VERSION_REJECTED]


@pytest.mark.parametrize("hours", [-3, 3])
def test_a_wrong_clock_does_not_cause_endless_backups(hours: int) -> None:
    """That can be the clock of the store, the API server or the operator."""
    shifted = LATE + timedelta(hours=hours)
    assert accepted(upgrading(replace(FRESH, saved_at=shifted, created=shifted)))
    failed = replace(FRESH, phase=BackupPhase.FAILED, created=shifted)
    assert steps(upgrading(failed)) == set()


def test_an_upgrade_reports_that_backups_cannot_be_read() -> None:
    plan = decide(replace(upgrading(), backups=Unknown("forbidden")))
    assert block_reasons(plan) == [BlockReason.VERSION_REJECTED]
    assert "forbidden" in plan.blocked[0].message


def test_an_upgrade_waits_for_its_backup_and_starts_no_second_one() -> None:
    long_ago = LATE - timedelta(hours=1)
    running = replace(FRESH, phase=BackupPhase.WAITING, saved_at=None, tested=None, message="there is no store")
    running = replace(running, slot=long_ago, created=long_ago)
    plan = back_up(cluster_state(upgrading(running)))
    assert plan is not None
    assert (plan.action, plan.steps) == ("WaitForBackup", ())
    assert plan.message == "the upgrade to etcd 3.7.5 is waiting for orders-x: there is no store"


def test_no_backup_is_created_while_the_upgrade_is_blocked() -> None:
    assert steps(not_responding(upgrading(), "orders-bbbbb")) == set()


def test_a_downgrade_needs_no_backup() -> None:
    assert not needs_backup(cluster_state(observed(version="3.5.37")))
    assert needs_backup(cluster_state(upgrading()))


@pytest.mark.parametrize(
    ("found", "tested"), [({}, False), ({"lost": ("old",)}, True), ({"outdated_test": "keys"}, True)]
)
def test_the_backup_after_a_loss_is_tested(found, tested):
    plan = back_up(cluster_state(observed(scheduled(0), scheduled(11, tested=None, check=StoreCheck(**found)))))
    assert created_body(plan, "EtcdBackup", "orders-20261122-1200")["spec"]["restoreTest"] is tested


def test_one_backup_records_that_an_earlier_cluster_is_dismissed():
    last = scheduled(12, check=StoreCheck(earlier=({"uid": "a1"},)))
    assert steps(observed(last, dismissedClusters=["other"])) == set()
    (step,) = steps(observed(last, dismissedClusters=["a1"]))
    assert step.startswith("create EtcdBackup orders-dismissed-")
    assert steps(observed(last, a_backup(step.split()[-1]), dismissedClusters=["a1"])) == set()


@pytest.mark.parametrize(("location", "tested"), [("s3://backups", False), ("s3://old", True)])
def test_the_first_backup_in_another_store_is_tested(location, tested):
    plan = back_up(cluster_state(observed(scheduled(11, location=location), restoreTest="Daily")))
    assert created_body(plan, "EtcdBackup", "orders-20261122-1200")["spec"]["restoreTest"] is tested


@pytest.mark.parametrize("restored", [False, True])
def test_a_failed_backup_after_a_dismissal_or_a_restore_is_retried_without_a_schedule(restored):
    def due(*attempts):
        last = scheduled(9, check=StoreCheck(earlier=({"uid": "a1"},)))
        seen = observed(last, *attempts, schedule=None, dismissedClusters=["a1"])
        if restored:
            seen = with_spec(seen, backup=backup_settings(schedule=None))
            seen = with_record(seen, former_clusters=(Replaced(1, "uid", "3.6.18", 1),))
        return [step.split()[-1] for step in steps(seen)]

    (name,) = due()
    failed = a_backup(name, phase=BackupPhase.FAILED, created=LATE - RETRY_SCHEDULED)
    assert due(replace(failed, created=LATE)) == []
    assert due(failed) == [f"{name}-20261122-1259"]
    assert due(failed, a_backup(f"{name}-20261122-1258", created=LATE)) == []
