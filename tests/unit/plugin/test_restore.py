"""Which source `restore` takes, and what it says is lost."""

import pytest

from etcd_operator.resources.ownership import HELD
from kubectl_etcd import backups, maintenance, restore, restore_sources, why
from kubectl_etcd.errors import ForbiddenError, PluginError
from tests.unit.plugin.recorded import CLUSTER_ID, FIRST, LEADER, SECOND, FakeKube, a_backup, a_health, answer, objects

BACKUPS = [
    a_backup("night", "02:00", 10),
    a_backup("morning", "08:00", 40, test="Untested"),
    a_backup("broken", "09:00", test="Failed"),
    a_backup("deleted", "09:30"),
    a_backup("foreign", "10:00", clusterUID="another"),
    a_backup("failed", "11:00", phase="Failed", storeCheck={"lost": ["deleted: it was deleted"]}),
]
LOST_QUORUM = {"without_pods": [FIRST, SECOND], "answers": {LEADER: answer(reads=False, has_leader=False)}}


def _from_backup(wanted=None, before=None, store=None):
    return restore_sources.from_backup(FakeKube(etcdbackups=BACKUPS), a_health(), wanted, before=before, store=store)


def test_the_newest_backup_is_complete_intact_and_of_this_cluster():
    source = _from_backup()
    assert source.spec["backup"]["path"].endswith("/morning")
    assert source.lost == "all writes after 2026-12-26T08:00:00Z (4h ago): 10 revisions so far"


@pytest.mark.parametrize(
    ("before", "name"),
    [
        ("2026-12-26T08:00:00Z", "night"),
        ("2026-12-26 08:01 UTC", "morning"),
        ("2026-12-26T08:30+01:00", "night"),
        ("5h", "night"),
        ("3h30m ago", "morning"),
    ],
)
def test_before_takes_the_newest_backup_that_was_complete_by_then(before, name):
    assert _from_backup(before=before).spec["backup"]["path"].endswith(name)


@pytest.mark.parametrize(
    ("asked", "words"),
    [
        ({"before": "2026-12-26 08:30"}, "has no time zone: write 2026-12-26T08:30:00Z"),
        ({"before": "yesterday"}, "is not a time"),
        ({"before": "2d"}, "The oldest backup is from 2026-12-26T02:00:00Z"),
        ({"wanted": "nihgt"}, 'Did you mean "night"'),
        ({"wanted": "failed"}, "not Complete"),
        ({"wanted": "k3s/snapshot.zip"}, "Name the EtcdBackupStore with --store"),
    ],
)
def test_a_wrong_source_says_what_to_write(asked, words):
    with pytest.raises(PluginError, match=words):
        _from_backup(**asked)


def test_revisions_are_not_compared_across_a_restore():
    assert backups.revisions_lost(a_health(), a_backup("old", "02:00", clusterID="abc")) is None


def test_the_volumes_of_a_quorum_are_refused():
    with pytest.raises(PluginError, match="nothing needs to be restored"):
        restore_sources.from_volumes(FakeKube(), a_health(), None)


def test_the_last_volume_may_lack_writes():
    kube = FakeKube(persistentvolumeclaims=objects()["PersistentVolumeClaim"][:1])
    source = restore_sources.from_volumes(kube, a_health(**LOST_QUORUM), None)
    assert source.spec == {"volumes": {"clusterID": CLUSTER_ID}}
    assert (source.description, source.lost) == (
        f"the volume {LEADER}",
        "possibly the most recent writes, if they hadn't reached this member",
    )


def test_undo_takes_the_cluster_that_was_replaced_last_if_its_volumes_exist():
    found = objects()
    found["EtcdCluster"]["status"] |= {
        "clusterID": "c3",
        "membership": {"replaced": [{"clusterID": "a1"}, {"clusterID": CLUSTER_ID}]},
    }
    health, kube = a_health(found), FakeKube(persistentvolumeclaims=found["PersistentVolumeClaim"])
    spec = restore.manifest(kube, health, restore_sources.undo(kube, health, None), settings={}, of_backup={})["spec"]
    assert spec == {"clusterName": "orders", "clusterID": "c3", "volumes": {"clusterID": CLUSTER_ID}}
    with pytest.raises(PluginError, match="have been deleted"):
        restore_sources.undo(FakeKube(), health, None)


def test_backups_that_cannot_be_read_are_not_reported_as_missing(capsys):
    restore.show_options(FakeKube(etcdbackups=ForbiddenError("you lack a permission")), a_health(), None)
    assert "--from-backup couldn't be checked: you lack a permission" in capsys.readouterr().out


def test_only_complete_ends_the_wait_for_a_restore():
    stages = [
        ("Pending", ""),
        ("Preparing", "restoring"),
        ("Preparing", "100% downloaded"),
        ("Stopping", ""),
        ("Starting", ""),
        ("Complete", ""),
    ]
    shares = [restore.progress({"status": {"phase": phase, "progress": words}}).share for phase, words in stages]
    assert shares == sorted(set(shares))
    assert shares[-2] < shares[-1] == 1
    with pytest.raises(PluginError, match="another ID"):
        restore.progress({"status": {"phase": "Rejected", "message": "another ID"}})


def test_a_backup_that_fails_its_test_is_no_success():
    with pytest.raises(PluginError, match="failed its restore test"):
        backups.progress(a_backup("broken", "09:00", test="Failed"))


def test_an_earlier_defragmentation_does_not_end_the_wait():
    saved = {"lastRequest": "old", "defragmentation": {"finishedAt": "2026-12-26T01:00:00Z"}}
    cluster = {"metadata": {}, "status": {"maintenance": saved}}
    assert (maintenance.progress(cluster, "new").share, maintenance.progress(cluster, "old").share) == (0, 1)


def test_a_backup_named_latest_does_not_override_the_time():
    kube = FakeKube(etcdbackups=[*BACKUPS, a_backup("latest", "07:00")])
    for before, name in ((None, "/morning"), ("6h", "/night")):
        source = restore_sources.from_backup(kube, a_health(), None, before=before, store=None)
        assert source.spec["backup"]["path"].endswith(name)


def test_a_named_backup_that_the_store_has_lost_gets_a_warning(capsys):
    _from_backup("deleted")
    assert "deleted is missing from the store" in capsys.readouterr().err


def test_the_retained_volume_of_a_former_member_lacks_more_than_the_last_writes():
    claims = objects()["PersistentVolumeClaim"]
    claims[1]["metadata"]["name"] = "orders-gone"
    for there, claim in ((claims, "orders-gone"), (claims[1:2], None)):
        source = restore_sources.from_volumes(FakeKube(persistentvolumeclaims=there), a_health(**LOST_QUORUM), claim)
        assert "may have been long ago" in source.lost


def test_a_volume_that_a_rollback_has_left_behind_is_used_only_by_name():
    claim = objects()["PersistentVolumeClaim"][0]
    claim["metadata"]["annotations"] = {HELD: "true"}
    kube, health = FakeKube(persistentvolumeclaims=[claim]), a_health(**LOST_QUORUM)
    with pytest.raises(PluginError, match="Choose one with --claim"):
        restore_sources.from_volumes(kube, health, None)
    assert restore_sources.from_volumes(kube, health, LEADER).spec["volumes"]["claimName"] == LEADER


def test_an_undo_from_one_claim_may_also_lose_earlier_writes():
    found = objects()
    found["EtcdCluster"]["status"] |= {"clusterID": "c3", "membership": {"replaced": [{"clusterID": CLUSTER_ID}]}}
    kube = FakeKube(persistentvolumeclaims=found["PersistentVolumeClaim"])
    assert f"earlier writes that hadn't reached {FIRST}" in restore_sources.undo(kube, a_health(found), FIRST).lost


@pytest.mark.parametrize(("accepted", "after", "lost"), [(False, "", None), (True, "", None), (True, "then", 10)])
def test_revisions_are_not_compared_across_a_rollback(accepted, after, lost):
    found, backup = objects(), a_backup("morning", "08:00", 40)
    rollback = {"expectedRevision": 900, "since": "then"} | ({"acceptedAt": "2026-12-26T07:00:00Z"} if accepted else {})
    found["EtcdCluster"]["status"]["membership"]["rollback"] = rollback
    backup["status"]["afterRollback"] = after
    assert backups.revisions_lost(a_health(found), backup) == lost


def test_the_newest_backup_is_the_one_with_the_highest_revision_whatever_the_clock_said():
    older, newer = a_backup("older", "09:00", 30), a_backup("newer", "08:00", 40)
    assert backups.usable(objects()["EtcdCluster"], [newer, older]) == [older, newer]


def test_the_command_that_continues_a_paused_restore_comes_with_its_loss(capsys, monkeypatch):
    monkeypatch.setattr(why.healths, "read", lambda *_: a_health())
    paused = {"metadata": {"name": "back"}, "spec": {"clusterName": "orders", "paused": True}}
    why.show(FakeKube(etcdrestores=[paused | {"status": {"lost": "writes after 02:00"}}]), "orders", None)
    printed = capsys.readouterr().out
    assert "The second command cancels the restore. Data loss: writes after 02:00" in printed
    assert printed.index("$ kubectl patch etcdrestore back") < printed.index("$ kubectl delete etcdrestore back")


def test_the_question_names_the_context(capsys):
    restore.describe(a_health(), _from_backup(), {"spec": {}}, "production")
    assert "/orders in the context production\n" in capsys.readouterr().err


@pytest.mark.parametrize("phase", ["Waiting", "Saving", "Testing", "Complete"])
def test_a_backup_with_a_phase_has_started(phase):
    assert "waiting for the operator" in backups.progress({}).message
    assert "waiting for the operator" not in backups.progress({"status": {"phase": phase}}).message


def test_a_restore_that_only_waits_for_its_service_is_not_done_and_prevents_no_other():
    status = {"phase": "Starting", "progress": "waiting for the Service", "clusterID": "7"}
    waiting = {"metadata": {"name": "first"}, "spec": {"clusterName": "orders"}, "status": status}
    assert restore.progress(waiting).share < 1
    restore.check_none_runs(FakeKube(etcdrestores=[waiting]), objects()["EtcdCluster"])
