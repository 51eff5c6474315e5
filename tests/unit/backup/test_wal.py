"""Where a write-ahead log ends, and which damage is found."""

import tempfile
from pathlib import Path

import pytest
from hypothesis import given, seed, settings
from hypothesis import strategies as st

from etcd_backup import wal_pb2
from etcd_backup.errors import DamagedError
from etcd_backup.wal import read_log
from etcd_backup.wal_records import Kind, encode_record

MEMBER, CLUSTER = 0x8E9E05C52164694D, 0xCDF818194E3A8C32
CUT = None
"""Among records: a new segment begins."""


def entry(term, index, size=10):
    return Kind.ENTRY, wal_pb2.Entry(type=0, term=term, index=index, data=b"x" * size).SerializeToString()


def entries(term, first, last):
    return [entry(term, index) for index in range(first, last + 1)]


def removal(term, index, member):
    change = wal_pb2.ConfChange(type=1, member_id=member).SerializeToString()
    return Kind.ENTRY, wal_pb2.Entry(type=1, term=term, index=index, data=change).SerializeToString()


def state(term, commit):
    return Kind.STATE, wal_pb2.HardState(term=term, vote=MEMBER, commit=commit).SerializeToString()


def snapshot(term, index):
    return Kind.SNAPSHOT, wal_pb2.Snapshot(term=term, index=index, conf_state=b"\x08\x01").SerializeToString()


def metadata(member=MEMBER):
    return Kind.METADATA, wal_pb2.Metadata(member_id=member, cluster_id=CLUSTER).SerializeToString()


def encoded(records):
    """Return the segments of a log, and for each of `records` the segment and offset at which it ends."""
    segments, ends, crc = [], [], 0
    for record in (CUT, snapshot(0, 0), *records):
        if record is CUT:
            segments.append(bytearray())
        for kind, data in [(Kind.CRC, b""), metadata()] if record is CUT else [record]:
            frame, crc = encode_record(kind, data, crc)
            segments[-1] += frame
        ends.append((len(segments) - 1, len(segments[-1])))
    segments[-1] += bytes(1024)  # etcd allocates a segment in advance
    return segments, ends[2:]


def read(segments):
    with tempfile.TemporaryDirectory() as folder:
        files = [Path(folder, f"{number}.wal") for number in range(len(segments))]
        for file, content in zip(files, segments, strict=True):
            file.write_bytes(content)
        return read_log(files)


@pytest.mark.parametrize(
    ("records", "first", "last"),
    [
        pytest.param([], 1, (0, 0), id="no entries"),
        pytest.param([*entries(1, 1, 3), state(1, 2), CUT, entry(2, 4)], 1, (2, 4), id="two segments"),
        pytest.param([*entries(1, 1, 9), entry(2, 4)], 1, (2, 4), id="a new leader overwrites entries"),
        pytest.param([*entries(1, 1, 9), snapshot(1, 5)], 1, (1, 9), id="its own snapshot"),
        pytest.param([*entries(1, 1, 3), snapshot(2, 50), state(2, 50)], 51, (2, 50), id="a received snapshot"),
        pytest.param([*entries(1, 1, 3), snapshot(2, 50), entry(2, 51)], 51, (2, 51), id="and an entry after it"),
        pytest.param([*entries(3, 1, 9), snapshot(2, 5), state(4, 5)], 6, (2, 5), id="one that replaces entries"),
        pytest.param([*entries(1, 1, 9), *entries(2, 4, 5), snapshot(2, 5)], 1, (2, 5), id="overwritten before it"),
        pytest.param([*entries(1, 1, 3), snapshot(2, 50), entry(1, 4)], 51, (2, 50), id="one that etcd has ignored"),
        pytest.param([*entries(1, 1, 3), entry(1, 7)], 7, (1, 7), id="a gap"),
    ],
)
def test_the_entries_of_a_log(records, first, last):
    log = read(encoded(records)[0])
    assert (log.member_id, log.cluster_id, log.first, log.last) == (MEMBER, CLUSTER, first, last)


def test_old_segments_may_have_been_deleted_but_none_in_between():
    segments, _ = encoded([entry(1, 1), CUT, entry(1, 2), CUT, entry(1, 3)])
    log = read(segments[1:])
    assert (log.first, log.last) == (2, (1, 3))
    with pytest.raises(DamagedError, match="checksum"):
        read(segments[::2])


@pytest.mark.parametrize(
    ("records", "index"),
    [
        ([entry(1, 1), removal(1, 2, MEMBER), entry(1, 3)], 2),
        ([entry(1, 1), removal(1, 2, MEMBER + 1)], None),
        ([entry(1, 1), removal(1, 2, MEMBER), entry(2, 2)], None),
    ],
)
def test_the_removal_of_its_own_member_is_found_unless_it_was_overwritten(records, index):
    assert read(encoded(records)[0]).removed_at == index


@pytest.mark.parametrize(
    ("records", "message"),
    [
        ([entry(1, 1), state(1, 2)], "ends at index 1, but 2 was committed"),
        ([metadata(7)], "two members"),
        ([(9, b"data")], "unknown type 9"),
        ([(Kind.ENTRY, b"\xff")], "can't be parsed"),
    ],
)
def test_records_that_etcd_does_not_write_are_damage(records, message):
    with pytest.raises(DamagedError, match=message):
        read(encoded(records)[0])


def test_an_empty_sector_is_a_torn_write_only_in_the_last_segment():
    segments, _ = encoded([entry(1, 1), entry(1, 2, size=2000), CUT])
    segments[0][1024:1536] = bytes(512)
    assert read(segments[:1]).last == (1, 1)
    with pytest.raises(DamagedError, match="checksum"):
        read(segments)


@st.composite
def histories(draw):
    """Return the records that a member may write, and the position of its log after each."""
    records, positions, terms, term, commit = [], [], [0], 1, 0  # `terms` has that of each index
    steps = st.sampled_from(["append"] * 4 + ["overwrite", "commit", "snapshot", "receive", "cut"])
    for step in draw(st.lists(steps, min_size=1, max_size=25)):
        if step == "overwrite":
            term += 1
            del terms[draw(st.integers(commit + 1, len(terms))) :]
        if step in ("append", "overwrite"):
            terms.append(term)
            records.append(entry(term, len(terms) - 1, draw(st.integers(0, 1200))))
        elif step == "commit":
            commit = draw(st.integers(commit, len(terms) - 1))
            records.append(state(term, commit))
        elif step == "snapshot":
            records.append(snapshot(terms[commit], commit))
        elif step == "receive":
            term, index = term + 1, commit + draw(st.integers(1, 20))
            terms[commit + 1 :], commit = [term] * (index - commit), index
            records.append(snapshot(term, index))
        else:
            records.append(CUT)
        positions.append((terms[-1], len(terms) - 1))
    return records, positions


FUZZ = settings(max_examples=300, deadline=None, database=None)


@seed(23)
@FUZZ
@given(histories(), st.data())
def test_a_log_that_ends_anywhere_has_the_position_of_its_last_whole_record(history, data):
    records, positions = history
    segments, ends = encoded(records)
    assert read(segments).last == positions[-1]
    last = len(segments) - 1
    length = data.draw(st.integers(len(encoded([])[0][0]) - 1024, len(segments[last])))
    del segments[last][length:]
    whole = [position for position, end in zip(positions, ends, strict=True) if end <= (last, length)]
    assert read(segments).last == [(0, 0), *whole][-1]


@seed(23)
@FUZZ
@given(histories(), st.data())
def test_a_changed_log_is_damaged_or_has_a_position_that_it_had(history, data):
    records, positions = history
    segments, ends = encoded(records)
    # The length and the type of a record are at its beginning, and no checksum covers them.
    beginnings = st.tuples(st.sampled_from(ends), st.integers(0, 12)).map(lambda at: (at[0][0], at[0][1] + at[1]))
    anywhere = st.tuples(st.integers(0, len(segments) - 1), st.integers(0, 5000))
    number, offset = data.draw(beginnings | anywhere)
    offset %= len(segments[number])
    new = data.draw(st.binary(min_size=1, max_size=16) | st.sampled_from([bytes(512), *(bytes([n]) for n in Kind)]))
    segments[number][offset : offset + len(new)] = new
    try:
        log = read(segments)
    except DamagedError:
        return
    assert (log.member_id, log.cluster_id) == (MEMBER, CLUSTER)
    assert log.last in [(0, 0), *positions]


@seed(23)
@FUZZ
@given(st.lists(st.tuples(st.integers(0, 6), st.binary(max_size=12)), max_size=5), st.binary(max_size=64))
def test_arbitrary_records_and_bytes_cause_no_other_error(records, rest):
    (segment,), _ = encoded(records)
    for content in (segment[:-1024] + rest, rest):
        try:
            assert read([content]).member_id
        except DamagedError:
            continue
