"""Without a quorum, the status says what survives, the recovery options, and what to apply."""

from dataclasses import replace
from datetime import timedelta

import yaml

from etcd_operator.api.backup import BackupPhase
from etcd_operator.api.restore import RestoreSpec
from etcd_operator.api.times import timestamp
from etcd_operator.observation import Unknown
from etcd_operator.record import Rollback
from etcd_operator.recovery.loss import UNTIL_READ
from etcd_operator.resources.kinds import Kind
from tests.builders import (
    CLUSTER_ID,
    NOW,
    a_backup,
    a_claim,
    having,
    losing,
    not_responding,
    reporting,
    with_record,
    without,
)
from tests.unit.plan.decide import with_state
from tests.unit.plan.in_place import (
    ID,
    SELECTED,
    SERVING,
    A,
    B,
    C,
    cut_off,
    in_phase,
    stopped,
)
from tests.unit.status.write import status_of


def a_good_backup(name, revision, **fields):
    saved = {"phase": BackupPhase.COMPLETE, "saved_at": NOW, "store_name": "prod", "cluster_id": ID}
    return a_backup(name, path=f"shop/orders/uid/{name}", revision=revision, **saved | fields)


def without_quorum(*backups):
    observed = cut_off(losing(reporting(SERVING, A, revision=8120), C), 2)
    views = {A: replace(observed.etcd.views[A], agreed=Unknown("no leader"))}
    return replace(observed, etcd=replace(observed.etcd, views=views, members=Unknown("no leader")), backups=backups)


def spec_of(manifest):
    defaults = {"acceptCorrupt": False, "paused": False, "stopFirst": False}
    return RestoreSpec.parse(defaults | yaml.safe_load(manifest)["spec"])


def test_the_plan_has_each_member_and_each_way_out():
    assert status_of(without_quorum(a_good_backup("five", 7310)))["recovery"]["plan"].splitlines() == [
        f"{A}  running, revision 8120",
        f"{B}  node node-2 not ready",
        f"{C}  claim gone",
        "The highest revision seen is 8120.",
        f"1. Bring node-2 back. Data loss: {UNTIL_READ.message}.",
        "2. Restore from the volumes (status.recovery.fromVolumes). Data loss: possibly the most recent writes.",
        (
            "3. Restore the backup of 2026-11-22T12:00:00Z (status.recovery.fromBackup). Data loss: writes after "
            "2026-11-22T12:00:00Z, at least 810 revisions."
        ),
    ]


def test_the_manifests_name_this_cluster_and_never_claim_that_a_node_is_off():
    backups = (
        a_good_backup("good", 5),
        a_good_backup("failed", 6, tested=False),
        a_good_backup("replaced", 7, cluster_id="7"),
    )
    recovery = status_of(without_quorum(*backups))["recovery"]
    volumes, backup = spec_of(recovery["fromVolumes"]), spec_of(recovery["fromBackup"])
    assert (volumes.cluster_id, volumes.uses_own_volumes, volumes.stopped_nodes) == (CLUSTER_ID, True, ())
    assert (backup.cluster_id, backup.source.path) == (CLUSTER_ID, "shop/orders/uid/good")


def test_no_volumes_are_offered_if_none_is_left():
    recovery = status_of(not_responding(losing(SERVING, A, B, C)))["recovery"]
    assert (recovery.keys(), "bootstrap.replaces" in recovery["plan"]) == ({"plan", "dataLoss"}, True)


def test_claims_that_are_being_deleted_with_their_pods_count_as_lost():
    observed = having(stopped(SERVING, B, C), a_claim(B, deleting=True), a_claim(C, deleting=True))
    plan = status_of(observed)["recovery"]["plan"]
    assert (plan.count("claim being deleted"), "Bring" in plan) == (2, False)


def test_there_is_no_plan_with_a_quorum_or_during_a_restore():
    assert "recovery" not in status_of(SERVING)
    assert "recovery" not in status_of(in_phase(without_quorum(), "Preparing", SELECTED))


def test_after_an_accepted_rollback_the_backup_of_the_current_history_is_offered_whatever_the_clocks_say():
    rollback = Rollback(900, C, 500, NOW, accepted_at=NOW + timedelta(hours=3))
    backups = a_good_backup("abandoned", 800), a_good_backup("current", 600, after_rollback=timestamp(NOW))
    recovery = status_of(with_record(without_quorum(*backups), rollback=rollback))["recovery"]
    assert spec_of(recovery["fromBackup"]).source.path.endswith("/current")


def test_a_damaged_volume_is_named_but_neither_counted_nor_chosen():
    recovery = status_of(with_state(without(without_quorum(), Kind.CLAIM, B), A, "Damaged"))["recovery"]
    assert "differs from the data of the trusted majority" in recovery["plan"]
    assert "recommended" not in recovery
    assert f"# claimName: {A}" in recovery["fromVolumes"]
