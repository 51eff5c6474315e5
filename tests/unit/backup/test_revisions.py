"""The reader gives exactly what was written, or an error."""

import itertools
import random

import pyrage
import pytest

from etcd_backup.catalog.revisions import read_revisions
from etcd_backup.codecs import zstd
from etcd_backup.errors import DamagedError, InputError
from etcd_backup.formats import segment
from etcd_backup.formats.segment import LEASE, LIVE, frame, mark, parse_name
from etcd_operator.etcd.rpc_pb2 import Event, KeyValue, Lease
from tests.unit.backup.streams import Stream, put, response

KEY = pyrage.x25519.Identity.generate()


def read(stream, after=1, until=None, identities=(KEY,), **more):
    found = read_revisions(stream.store, stream.segments, identities, after=after, until=until or stream.last, **more)
    return {each.number: each.events for each in found}


def random_stream(chance):
    """Return a stream that one or two streamers have cut at random revisions, and its history."""
    stream = Stream()
    stream.last = chance.randrange(2, 30)
    history = {
        number: [
            put(number, b"k%d" % key, chance.randbytes(chance.randrange(40))) for key in range(chance.randint(1, 3))
        ]
        for number in range(2, stream.last + 1)
    }
    for _ in range(chance.randint(1, 2)):
        cuts = sorted({1, stream.last, *(chance.randint(1, stream.last) for _ in range(4))})
        for before, last in itertools.pairwise(cuts):
            frames = [frame(LIVE, number, response(*history[number])) for number in range(before + 1, last + 1)]
            stream.add(before + 1, last, [*frames, mark(1, last)], recipients=chance.choice(([], [KEY.to_public()])))
    return stream, history


def mutated(chance, content):
    position = chance.randrange(len(content))
    return chance.choice(
        (
            content[:position],
            content[:position] + bytes([content[position] ^ 1 << chance.randrange(8)]) + content[position + 1 :],
            content[:position] + chance.randbytes(chance.randint(1, 20)) + content[position:],
            content[:position] + content[position + chance.randint(1, 20) :],
            content + content,
        )
    )


@pytest.mark.parametrize("seed", range(4))
def test_damage_to_the_store_never_changes_what_is_read(seed):
    chance, refused = random.Random(seed), 0  # noqa: S311
    for _ in range(40):
        stream, history = random_stream(chance)
        after = chance.randrange(1, stream.last)
        until = chance.randint(after + 1, stream.last)
        expected = {number: events for number, events in history.items() if after < number <= until}
        assert read(stream, after, until) == expected
        one, other = (chance.choice(stream.segments).key for _ in range(2))
        changed = chance.choice((None, stream.store.get(other), *[mutated(chance, stream.store.get(one))] * 3))
        stream.store.delete(one) if changed is None else stream.store.put(one, changed)
        try:
            assert read(stream, after, until) == expected
        except (DamagedError, InputError):
            refused += 1
    assert refused


@pytest.mark.parametrize("seed", range(4))
def test_any_frames_give_consecutive_revisions_or_an_error(seed):
    chance, refused = random.Random(seed), 0  # noqa: S311
    frames = b"".join((frame(LIVE, 1, response(put(2), put(3))), frame(LEASE, 1, b"\x08\x01"), mark(1, 3)))
    for _ in range(100):
        stream = Stream()
        stream.add(2, 3, [mutated(chance, frames)])
        try:
            assert list(read(stream, until=3, leases={})) == [2, 3]
        except DamagedError:
            refused += 1
    assert refused


def test_a_missing_segment_is_named():
    stream = Stream()
    _, middle, last = (stream.write(2) for _ in range(3))
    stream.store.delete(middle)
    with pytest.raises(DamagedError, match="lacks the revisions 4 to 5"):
        read(stream)
    stream.store.delete(last)
    with pytest.raises(DamagedError, match="lacks the revisions 4 to 7"):
        read(stream)


def test_overlaps_must_be_equal():
    stream = Stream()
    stream.write(3)
    stream.add(3, 3, [frame(LIVE, 1, response(put(3, value=b"other")))])
    with pytest.raises(DamagedError, match="other changes at revision 3"):
        read(stream)


def test_a_segment_of_another_timeline_is_refused():
    stream = Stream()
    old = stream.write(2)
    stream.begin()
    stream.store.put(old.replace(stream.timeline.parent, stream.timeline.id), stream.store.get(old))
    with pytest.raises(DamagedError, match="belongs to another timeline"):
        read(stream, until=3)


@pytest.mark.parametrize(
    ("frames", "message"),
    [
        ([frame(LIVE, 1, response(put(3)))], "revision 3 after 1"),
        ([frame(LIVE, 1, response(put(2)))], "ends at revision 2"),
        ([mark(1, 2)], "a mark of revision 2 after 1"),
        ([frame(b"X", 1, b"")], "unknown kind"),
    ],
)
def test_the_content_must_fit_the_name(frames, message):
    stream = Stream()
    stream.add(2, 3, frames)
    with pytest.raises(DamagedError, match=message):
        read(stream, until=3)


def test_a_newer_format_and_a_huge_segment_are_refused(monkeypatch):
    stream = Stream()
    key = stream.write(1, value=bytes(10_000))
    monkeypatch.setattr(segment, "LARGEST", 5000)
    with pytest.raises(DamagedError, match="too large"):
        read(stream)
    stream.store.put(key, zstd.compress(b"etcd-stream\n\x02"))
    with pytest.raises(DamagedError, match=r"has format 2.*use a newer etcd-backup"):
        read(stream)


@pytest.mark.parametrize("identities", [(), (pyrage.x25519.Identity.generate(),)])
def test_a_wrong_key_is_not_damage(identities):
    stream = Stream()
    stream.add(2, 2, [frame(LIVE, 1, response(put(2)))], recipients=[KEY.to_public()])
    with pytest.raises(InputError, match="--identity"):
        read(stream, until=2, identities=identities)


def test_leases_after_the_target_count():
    stream, leases = Stream(), {}
    stream.add(
        2, 3, [frame(LIVE, 1, response(put(2), put(3))), frame(LEASE, 1, Lease(ID=-5, TTL=9).SerializeToString())]
    )
    assert (list(read(stream, until=2, leases=leases)), leases) == ([2], {-5: 9})


def test_a_digest_depends_on_values_but_not_on_what_a_compaction_drops():
    deletion = Event(type=Event.DELETE, kv=KeyValue(key=b"key", mod_revision=2))
    assert segment.digest("salt", [put(2), deletion]) == segment.digest("salt", [deletion])
    assert len({segment.digest("salt", each) for each in ([put(2)], [put(2, value=b"other")], [deletion], [])}) == 4


@pytest.mark.parametrize("file", ["", "notes.txt", f"{1:020}-{3:020}-{0:013}-{0:013}-1-{0:016}-{0:08}.zst"])
def test_other_files_are_no_segments(file):
    assert parse_name(file) is None
