"""When the change stream runs, what the status says of it, and which targets a restore accepts."""

from dataclasses import replace
from datetime import timedelta

import pytest

from etcd_operator.agent_api.reports import FoundBackup, RestoreReports
from etcd_operator.agent_api.stream import Gap, Method, Need, NeedReason, StreamReport, StreamTest, Target, Window
from etcd_operator.api.backup import BackupPhase, BackupSettings
from etcd_operator.api.times import timestamp
from etcd_operator.observation import Stream, StreamPod
from etcd_operator.plan.model import Create
from etcd_operator.record import Rollback, SourceVolume
from etcd_operator.resources.kinds import Kind
from etcd_operator.status.stream import stream_health, stream_status
from tests.builders import IDENTITY, MEMBERS, NOW, a_backup, a_meta, reporting, with_record, with_status
from tests.spec import backup_settings
from tests.unit.plan.decide import decide, steps_of
from tests.unit.plan.in_place import (
    CHOSEN,
    FIRST,
    PATH,
    PREPARED,
    SELECTED,
    SERVING,
    STORE,
    VOLUMES,
    A,
    in_phase,
    phase_of,
    ran,
    restored,
    stopped,
)
from tests.unit.status.write import status_of

TIME, EPOCH = timestamp(NOW), SERVING.cluster.record.epoch
POD = StreamPod(a_meta("orders-stream"), ip="10.0.0.9")
OPEN = Window("1" * 16, PATH, TIME, 10)
REPORT = StreamReport("1" * 16, EPOCH, (OPEN,), protected_time=TIME, protected_revision=900, behind_seconds=5)


def streaming(observed=SERVING, *, pod=POD, report=REPORT, reached=REPORT, **spec):
    settings = replace(BackupSettings.parse(backup_settings(continuous={})), schedule=None)
    cluster = replace(observed.cluster, spec=replace(observed.cluster.spec, backup=settings, **spec))
    return replace(observed, cluster=cluster, backup_store=STORE, stream=Stream(pod, report, reached))


def to(**moment):
    return {"backup": {"target": {"storeName": "prod", "path": f"shop/orders/{IDENTITY.uid}", **moment}}}


@pytest.mark.parametrize(
    ("changes", "reason"),
    [
        ({}, "Streaming"),
        ({"store_error": "one upload has failed"}, "Streaming"),
        ({"behind_seconds": 21}, "Behind"),
        ({"behind_seconds": 21, "store_error": "it is down"}, "StoreFailing"),
        ({"windows": ()}, "NoBase"),
        ({"need": Need(NeedReason.KEYS_CHANGED, "0" * 16)}, "NoBase"),
        ({"need": Need(NeedReason.BASE_TOO_OLD, "0" * 16)}, "Streaming"),
        (
            {
                "windows": (replace(OPEN, until_time=TIME, until_revision=20),),
                "last_gap": Gap(TIME, 20, TIME, 30),
                "need": Need(NeedReason.GAP, "0" * 16),
            },
            "Gap",
        ),
        ({"test": StreamTest(passed=False, method=Method.SAMPLE, tested_at=TIME)}, "TestFailed"),
        ({"epoch": "of a replaced cluster"}, "StreamUnreachable"),
    ],
)
def test_the_condition_is_true_only_if_a_restore_would_reach_the_last_seconds(changes, reason):
    found = stream_health(streaming(report=replace(REPORT, **changes)), SERVING.cluster.record)
    assert (found.reason, bool(found.healthy)) == (reason, reason == "Streaming")


def test_the_status_stays_the_same_while_the_stream_advances():
    later = replace(REPORT, protected_revision=950, behind_seconds=1)
    assert status_of(streaming()) == status_of(streaming(report=later, reached=later))


def test_a_stopped_stream_keeps_its_window_and_says_where_it_ends():
    before = with_status(streaming(), status_of(streaming()))
    (window,) = stream_status(streaming(before, pod=None, report=None))["windows"]
    assert (window["fromRevision"], window["untilRevision"]) == (10, 900)


def test_a_rollback_stops_the_stream_and_offers_it_as_a_source():
    rolled_back = with_record(SERVING, rollback=Rollback(910, A, 1, NOW, behind=MEMBERS[:3]))
    assert "delete Pod orders-stream" in steps_of(decide(streaming(rolled_back)))
    assert "create Pod orders-stream" not in steps_of(decide(streaming(rolled_back, pod=None)))
    seen = streaming(rolled_back, pod=None, report=None)
    recovery = status_of(seen, decide(seen))["recovery"]
    assert "revision: 900" in recovery["fromStream"]
    assert "at least 10 revisions, and any writes since the rollback" in recovery["plan"]


@pytest.mark.parametrize(
    "seen", [streaming(replicas=0), streaming(in_phase(SERVING, "Stopping", PREPARED))], ids=["hibernation", "restore"]
)
def test_members_stop_after_the_stream_but_do_not_wait_for_it_indefinitely(seen):
    plan = decide(seen)
    assert steps_of(plan) == {"delete Pod orders-stream"}
    refused = replace(with_status(seen, status_of(seen, plan)), at=NOW + timedelta(seconds=30))
    assert f"delete Pod {A}" in steps_of(decide(refused))


def test_each_need_gets_one_backup_at_once_and_another_only_after_a_pause():
    def created(token, *backups):
        seen = streaming(report=replace(REPORT, windows=(), need=Need(NeedReason.GAP, token)))
        steps = decide(replace(seen, backups=backups)).steps
        return [step.name for step in steps if isinstance(step, Create) and step.kind is Kind.BACKUP]

    def failed(minutes):
        at = NOW - timedelta(minutes=minutes)
        return a_backup("orders-base-aa", created=at, slot=at, phase=BackupPhase.FAILED)

    assert created("aa") == ["orders-base-aa"]
    assert created("aa", failed(1)) == []
    assert created("bb", failed(1)) == ["orders-base-bb"]
    assert created("aa", failed(6)) == [f"orders-base-aa-{NOW:%Y%m%d-%H%M}"]
    assert created("aa", a_backup("running", phase=BackupPhase.SAVING)) == []


def _found(seen, target):
    backup = FoundBackup(PATH, created_at=TIME, size=1, revision=700, target=target)
    return decide(ran(seen, "orders-restore", RestoreReports(found=backup)))


def test_a_restore_records_the_revision_of_its_target_and_fetches_exactly_that():
    source = to(time=TIME)
    new = _found(in_phase(SERVING, "Preparing", source=source), Target(800, TIME, TIME)).record.in_place.other
    steps = decide(in_phase(SERVING, "Preparing", new, source)).steps
    (pod,) = (step.body for step in steps if isinstance(step, Create) and step.kind is Kind.POD)
    assert "--to-revision=800" in pod["spec"]["initContainers"][0]["args"]


def test_a_backup_without_a_stream_is_not_restored_in_place_of_the_target():
    plan = _found(in_phase(SERVING, "Preparing", source=to(revision=1)), None)
    assert (plan.record.in_place.other.restore, plan.blocked[0].reason) == (None, "BackupRejected")


@pytest.mark.parametrize("kind", ["time", "revision"])
def test_a_target_that_was_in_the_future_never_stops_the_members(kind):
    source = to(time=timestamp(NOW + timedelta(hours=1))) if kind == "time" else to(revision=50)
    seen = in_phase(reporting(SERVING, A, revision=60), "Preparing", PREPARED, source)
    seen = with_record(seen, in_place=replace(seen.cluster.record.in_place, last_revision=40))
    plan = decide(replace(seen, at=NOW + timedelta(seconds=1)))
    assert (phase_of(plan), plan.blocked[0].reason) == ("Preparing", "TargetUnreachable")


@pytest.mark.parametrize(("revision", "reasons"), [(899, ["NoUsableVolume"]), (900, [])])
def test_a_volume_that_is_older_than_the_stream_is_not_restored(revision, reasons):
    volume = replace(
        CHOSEN, volume=SourceVolume(A, 1, 1, 1, majority=False), requested_path=f"volumes/{EPOCH}", store_name=""
    )
    seen = in_phase(stopped(SERVING), "Restoring", replace(SELECTED, restore=volume), VOLUMES)
    plan = decide(ran(streaming(seen, pod=None, report=None), FIRST, restored(revision)))
    assert [each.reason for each in plan.blocked] == reasons


@pytest.mark.parametrize(("majority", "reasons"), [(False, ["NoUsableVolume"]), (True, [])])
def test_a_stream_whose_end_a_new_operator_does_not_know_may_be_newer_than_a_minority(majority, reasons):
    before = stopped(with_status(streaming(), status_of(streaming())))
    volume = replace(
        CHOSEN, volume=SourceVolume(A, 1, 1, 1, majority), requested_path=f"volumes/{EPOCH}", store_name=""
    )
    seen = in_phase(before, "Restoring", replace(SELECTED, restore=volume), VOLUMES)
    plan = decide(ran(streaming(seen, pod=None, report=None, reached=None), FIRST, restored()))
    assert [each.reason for each in plan.blocked] == reasons


@pytest.mark.parametrize(("changes", "count"), [({}, 1), ({"suspend": True}, 0), ({"schedule": "0 0 1 1 *"}, 0)])
def test_only_a_stream_without_a_schedule_gets_a_daily_base(changes, count):
    seen = streaming(report=replace(REPORT, need=Need(NeedReason.BASE_TOO_OLD, "aa")))
    spec, then = replace(seen.cluster.spec, backup=replace(seen.cluster.spec.backup, **changes)), NOW - timedelta(1)
    last = a_backup("orders-base-00", created=then, slot=then, phase=BackupPhase.COMPLETE)
    steps = decide(replace(seen, cluster=replace(seen.cluster, spec=spec), backups=(last,))).steps
    assert sum(isinstance(step, Create) and step.kind is Kind.BACKUP for step in steps) == count
