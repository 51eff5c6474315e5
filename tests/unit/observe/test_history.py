"""What the operator remembers between reconciles for maintenance."""

from dataclasses import replace
from datetime import timedelta

from etcd_operator.observe.history import History
from etcd_operator.record import Rollback
from tests.builders import NOW, not_responding, with_record
from tests.unit.plan.maintained import CALM, A, B, C, all_report


def findings(*moments):
    """Return what is known after these observations, each with its seconds since the start."""
    history = History()
    return [history.learn(replace(seen, at=NOW + timedelta(seconds=at)), history.results()) for at, seen in moments][-1]


def test_the_peak_is_that_of_the_last_day():
    large, small = all_report(CALM, db_size_in_use=900), all_report(CALM, db_size_in_use=100)
    assert findings((0, large), (3600, small)).peak_in_use == 900
    assert findings((0, large), (26 * 3600, small)).peak_in_use == 100


def test_a_revision_is_on_disk_after_a_minute():
    first, later = all_report(CALM, revision=5), all_report(CALM, revision=9)
    assert findings((0, first), (59, later)).on_disk == {}
    assert findings((0, first), (60, later)).on_disk[A] == 5


def test_revisions_from_before_a_rollback_are_forgotten():
    rolled_back = with_record(CALM, rollback=Rollback(9, C, 1, NOW))
    assert findings((0, all_report(CALM, revision=9)), (60, CALM), (70, rolled_back), (200, CALM)).on_disk == {}


def test_a_member_that_was_away_for_many_entries_stays_noted():
    far = all_report(CALM, raft_applied_index=9000)
    assert findings((0, CALM), (5, not_responding(CALM, B)), (10, CALM)).lagging == set()
    assert findings((0, CALM), (5, not_responding(far, B)), (10, far)).lagging == {B}
