"""`prune` keeps each moment of the window restorable, and the stream bounded."""

import pytest

from etcd_backup.catalog.retention import Policy
from etcd_backup.catalog.streams import read_timelines
from etcd_backup.catalog.targets import Wanted
from etcd_backup.commands.prune import prune
from etcd_backup.errors import RejectedError
from tests.unit.backup.streams import PATH, Stream, at
from tests.unit.backup.test_targets import target

HOUR = 3600


def pruned(stream, **more):
    return prune(stream.store, str(PATH), Policy(last=1), **{"dry_run": False, **more})


def live(stream, hours, writes=2, **more):
    """Let time pass, with a backup and `prune` after every four hours. Return the revision at each of these times."""
    moments = {}
    for _ in range(hours // 4):
        stream.wait(4 * HOUR - writes)
        stream.write(writes)
        stream.save(f"b{stream.seconds:09.0f}")
        stream.write(0)
        moments[stream.seconds] = stream.last
        pruned(stream, **more)
    return moments


@pytest.mark.parametrize(("window", "writes"), [(1, 2), (30, 2), (30, 0)])
def test_each_moment_of_the_window_stays_and_the_rest_goes(window, writes):
    stream, moments = Stream(window * HOUR), {}
    for _ in range(7):
        moments |= live(stream, 16, writes)
        for seconds, revision in moments.items():
            if seconds >= stream.seconds - (window + 4) * HOUR:  # a restore may have begun a while ago
                assert target(stream.store, Wanted(time=at(seconds)))[1] == revision
    assert len(stream.segments) <= 2 * (window + 24 + 6 + 8) / 4
    assert len(stream.backups) <= window / 24 + 6


def test_the_newest_writes_stay_at_any_age():
    stream = Stream()
    live(stream, 8)
    stream.write(3)
    for _ in range(3):
        stream.wait(1000 * HOUR)
        pruned(stream)
    assert target(stream.store)[1] == stream.last


def test_an_old_timeline_and_a_stream_that_was_switched_off_go():
    stream = Stream()
    live(stream, 8)
    stream.begin(last=3)
    live(stream, 12)
    assert read_timelines(stream.store, PATH) == [stream.timeline]
    stream.wait(8 * HOUR)
    stream.save("plain", ahead=5)
    before = dict(stream.store.objects)
    assert pruned(stream, dry_run=True).segments
    assert stream.store.objects == before
    pruned(stream)
    assert not stream.store.scan("shop/_streams")


def test_the_segments_of_a_kept_path_stay():
    stream = Stream()
    base = stream.save("source")
    stream.write(3)
    stream.begin()
    live(stream, 48, keep_paths=[base])
    assert target(stream.store, Wanted(revision=4), path=base) == ("source", 4)


def test_no_segment_goes_while_a_backup_cannot_be_read():
    stream = Stream()
    stream.store.errors[f"{stream.save('unknown')}/manifest.json"] = RejectedError("denied")
    first = stream.write(3)
    live(stream, 48)
    assert first in stream.store.objects
