"""The streamer's decisions. tests/integration/backup/test_stream_faults.py runs it with etcd."""

from dataclasses import replace
from types import SimpleNamespace

import pytest

from etcd_backup.catalog.revisions import Mark
from etcd_backup.catalog.streams import Run
from etcd_backup.errors import LocalError
from etcd_backup.etcd.watch import MOST_BEHIND, GapError, Response
from etcd_backup.formats.segment import by_revision, digest, parse_name
from etcd_backup.streamer import continuity
from etcd_backup.streamer.continuity import DisagreementError, next_position
from etcd_backup.streamer.follower import Follower
from etcd_backup.streamer.inventory import Inventory
from etcd_backup.streamer.protection import Protection
from etcd_backup.streamer.recorder import Position, Recorder
from etcd_backup.streamer.session import Session, Shared
from etcd_backup.streamer.settings import Settings
from etcd_backup.streamer.spool import Spool
from etcd_operator.agent_api import reports
from etcd_operator.agent_api.stream import NeedReason, StreamReport
from tests.unit.backup.streams import PATH, Stream, at, put, response

SETTINGS = Settings(PATH, access=None, note=lambda _: None, interval=5, window=3600)
KNOWN = Position(Stream().timeline, 10, digest("salt", [put(10)]))
USERS = ("1/disabled", float("inf"))


def decide(monkeypatch, *values, head=20, settings=SETTINGS, cluster_id="c1"):
    """Return whether the timeline goes on, and from where. Each member has one of `values`, or None if compacted."""

    def events_at(member, revision, **_):
        if member.value is None:
            raise GapError("compacted")
        return [put(revision, value=member.value)]

    monkeypatch.setattr(continuity, "events_at", events_at)
    members = [SimpleNamespace(value=each, endpoint="member") for each in values]
    found = next_position(settings, KNOWN, members, cluster_id, head, "")
    assert KNOWN.timeline.id in (found.timeline.id, found.timeline.parent)
    return found.timeline.id == KNOWN.timeline.id, found.last


@pytest.mark.parametrize(
    ("values", "changes", "expected"),
    [
        ([b"value"], {}, (True, 10)),
        ([b"damaged", b"value"], {}, (True, 10)),
        ([None], {}, (True, 20)),
        ([b"value"], {"head": 11 + MOST_BEHIND}, (True, 11 + MOST_BEHIND)),
        ([None], {"head": 10}, (False, 10)),
        ([b"other", b"other"], {}, (False, 20)),
        ([b"value"], {"head": 9}, (False, 9)),
        ([b"value"], {"cluster_id": "c2"}, (False, 20)),
        ([b"value"], {"settings": replace(SETTINGS, epoch="restored")}, (False, 20)),
    ],
)
def test_a_timeline_goes_on_only_with_proof(monkeypatch, values, changes, expected):
    assert decide(monkeypatch, *values, **changes) == expected


def test_members_that_differ_decide_nothing(monkeypatch):
    with pytest.raises(DisagreementError):
        decide(monkeypatch, b"one", b"other")


def take(recorder, *revisions):
    events = [put(each) for each in revisions]
    recorder.take(Response(response(*events), at(1), by_revision(events)), live=True)


def written(recorder, spool):
    recorder.write([], lambda _: {})
    key, _ = spool.first()
    spool.remove_first()
    name = parse_name(key.partition("/")[2])
    return name.first, name.last, name.protected


def test_a_time_is_protected_only_when_its_writes_are_there(tmp_path):
    spool = Spool(tmp_path, "stream")
    recorder = Recorder(spool, KNOWN)
    recorder.mark(Mark(at(2), 12))
    take(recorder, 10, 11)
    assert written(recorder, spool) == (11, 11, 0)
    take(recorder, 12)
    assert written(recorder, spool) == (12, 12, at(2))
    with pytest.raises(GapError, match="revision 14 after 12"):
        take(recorder, 14)


def test_after_a_failure_of_the_spool_the_position_stays(tmp_path, monkeypatch):
    def fail(*_):
        raise LocalError("no space")

    spool = Spool(tmp_path, "stream")
    recorder = Recorder(spool, KNOWN)
    take(recorder, 11)
    with monkeypatch.context() as patch, pytest.raises(LocalError):  # noqa: PT012
        patch.setattr(spool, "add", fail)
        recorder.write([], lambda _: {})
    take(recorder, 12)
    recorder.write([], lambda _: {})
    assert (recorder.position, spool.size) == (KNOWN, 0)


def test_the_spool_knows_its_end_even_if_the_process_ended_before_it_had_saved_that(tmp_path):
    recorder = Recorder(spool := Spool(tmp_path, "stream"), KNOWN)
    assert spool.position(SETTINGS.path) is None
    spool.add(KNOWN.timeline.file, b"", KNOWN)
    (file,) = tmp_path.glob("*/position")
    before = file.read_bytes()
    take(recorder, 11)
    recorder.write([], lambda _: {})
    for content, end in ((file.read_bytes(), recorder.position), (before, recorder.position), (before[:-9], None)):
        file.write_bytes(content)
        assert Spool(tmp_path, "stream").position(SETTINGS.path) == end


def test_the_spool_keeps_its_order_across_restarts_and_streams_apart(tmp_path):
    for number in range(12):
        Spool(tmp_path, "stream").add(f"folder/{99 - number}", b"content", KNOWN)
    assert Spool(tmp_path, "other").size == 0
    spool = Spool(tmp_path, "stream")
    for number in range(12):
        assert spool.first() == (f"folder/{99 - number}", b"content")
        spool.remove_first()
    assert spool.size == 0


def test_each_need_has_its_own_stable_token():
    stream, tokens = Stream(), []
    inventory = Inventory(stream.store, SETTINGS)

    def need(users=USERS):
        inventory.refresh()
        for each in stream.segments:
            inventory.add(stream.timeline.id, each.name)
        found = inventory.need(stream.timeline, users)
        stream.write(1)
        assert inventory.need(stream.timeline, users) == found
        tokens.extend([found.token] if found else [])
        return found and found.reason

    assert need() == NeedReason.NO_BASE
    base = stream.save("first")
    assert need() is None
    assert need(("2/disabled", 0.0)) is None  # that answer is older than the backup
    assert need(("1/enabled", float("inf"))) == NeedReason.USERS_CHANGED
    stream.store.delete(f"{base}/manifest.json")
    assert need() == NeedReason.NO_BASE
    stream.last += 5
    stream.write(1)
    assert need() == NeedReason.GAP
    stream.begin()
    assert need() == NeedReason.NEW_TIMELINE
    assert len(set(tokens)) == len(tokens)


def test_a_lost_segment_is_noticed_at_the_next_refresh():
    stream = Stream()
    stream.save("base")
    _, middle, _ = (stream.write(2) for _ in range(3))
    inventory = Inventory(stream.store, SETTINGS)
    inventory.refresh()
    stream.store.delete(middle)
    inventory.refresh()
    assert inventory.need(stream.timeline, USERS).reason == NeedReason.GAP


@pytest.mark.parametrize(("epoch", "is_gap"), [("", True), ("restored", False)])
def test_a_new_timeline_is_a_gap_unless_the_epoch_has_changed(epoch, is_gap):
    stream = Stream()
    stream.write(5)
    stream.begin(last=3)
    inventory = Inventory(stream.store, SETTINGS)
    inventory.refresh()
    assert bool(inventory.last_gap(replace(stream.timeline, epoch=epoch))) == is_gap


def test_a_clock_that_was_ahead_protects_nothing(monkeypatch):
    clock = SimpleNamespace(monotonic=lambda: 100.0, time_ns=lambda: at(0))
    monkeypatch.setattr("etcd_backup.streamer.protection.time", clock)
    protection, run = Protection(), Run(1, 10, at(0), at(3600))
    clock.monotonic = lambda: 400.0
    assert protection.until("own", run) == (at(3600), 300)
    protection.add("own", Mark(at(3700), 10), 200.0)
    protection.add("own", Mark(at(1), 11), 390.0)
    assert protection.until("own", run) == (at(3700), 200)
    assert protection.until("own", replace(run, last=11)) == (at(1), 10)


def test_a_running_watch_that_falls_far_behind_ends_with_a_gap(tmp_path, monkeypatch):
    spool, header = Spool(tmp_path, "stream"), SimpleNamespace(revision=11 + MOST_BEHIND, cluster_id=0xC1)
    monkeypatch.setattr("etcd_backup.etcd.watch.head", lambda *_, **__: header)
    monkeypatch.setattr("etcd_backup.streamer.session.Watch", lambda *_: (each for each in ()))
    with pytest.raises(GapError):
        Session(SETTINGS, Shared(), spool, Recorder(spool, KNOWN), [None], 10).run(leave_leader=False)


def test_after_three_disagreements_it_pauses_for_minutes(tmp_path):
    def disagree():
        raise DisagreementError([], 1)

    def wait(seconds):
        pauses.append(seconds)

    pauses = []
    shared = Shared(stop=SimpleNamespace(wait=wait, is_set=lambda: len(pauses) == 4))
    Follower(replace(SETTINGS, access=disagree), shared, Spool(tmp_path, "stream")).run()
    assert [each > 60 for each in pauses] == [False, False, True, False]


@pytest.mark.parametrize(
    "changes",
    [{"timeline": "../x"}, {"windows": [{}]}, {"behindSeconds": -1}, {"need": {"reason": "Gap", "token": "A B"}}],
    ids=str,
)
def test_a_wrong_report_is_ignored(changes):
    document = {"timeline": "", "windows": [], "behindSeconds": 1}
    assert reports.read(StreamReport.parse, document) == StreamReport(behind_seconds=1)
    assert reports.read(StreamReport.parse, document | changes) is None
