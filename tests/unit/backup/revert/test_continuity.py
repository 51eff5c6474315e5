"""Which writes prove that an earlier UID has the cluster's history."""

import pytest

from etcd_backup.revert.continuity import DivergedError, compare, fingerprint
from etcd_backup.revert.keys import Change

WRITES = [Change(2, b"a", b"1", version=1), Change(3, b"b", b"", version=1), Change(4, b"a", None)]
SAMPLE = set(map(fingerprint, WRITES))


def test_the_proof_ends_at_the_last_write_that_both_have():
    assert compare(SAMPLE, [*WRITES, Change(5, b"c", b"")], compacted=0) == 4
    assert compare(set(), WRITES, compacted=0) == 0


@pytest.mark.parametrize("other", [{"key": b"c"}, {"value": b"2"}, {"value": None}, {"version": 2}, {"lease": 1}])
def test_another_write_shows_a_rollback_even_if_the_last_one_is_the_same(other):
    with pytest.raises(DivergedError, match="revision 3"):
        compare(SAMPLE, [WRITES[0], WRITES[1]._replace(**other), WRITES[2]], compacted=0)


def test_a_write_that_a_backup_may_have_compacted_ends_the_proof():
    assert compare(SAMPLE, [WRITES[0], WRITES[2]], compacted=3) == 2
