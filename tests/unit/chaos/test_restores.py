"""What the chaos test expects of a restored cluster."""

from dataclasses import replace

import pytest

from e2e.chaos import linearizable
from e2e.chaos.client import Found
from e2e.chaos.operations import Operation, Outcome, Verb
from e2e.chaos.restores import Restored, without_discarded, wrong_moment, wrong_start

BACKUP = Restored(kept=5, first=100)
VOLUMES = Restored(kept=99, first=100)


def write(value, revision):
    return Operation(revision, Verb.WRITE, "key", "a", revision, revision + 0.5, Outcome.OK, value, revision=revision)


def read(value, revision):
    return replace(write(None, revision), verb=Verb.READ, seen=value)


WRITES = [write("older", 4), write("saved", 5), write("later", 6)]


@pytest.mark.parametrize(
    ("restore", "value", "right"),
    [(BACKUP, "saved", True), (BACKUP, "older", False), (VOLUMES, "later", True), (VOLUMES, "saved", False)],
)
def test_only_a_backup_may_take_the_history_back_and_only_to_its_revision(restore, value, right):
    history = without_discarded([*WRITES, read(value, 100)], [restore])
    assert (not linearizable.violations(history)) == right


@pytest.mark.parametrize(
    ("restore", "value", "revision", "right"),
    [
        (BACKUP, "saved", 5, True),
        (BACKUP, "older", 4, False),
        (BACKUP, "later", 6, False),
        (VOLUMES, "later", 6, True),
        (VOLUMES, "unacknowledged", 7, True),
        (VOLUMES, "saved", 5, False),
        (VOLUMES, "changed", 6, False),
        (VOLUMES, None, 0, False),
    ],
)
def test_a_restored_cluster_begins_with_the_last_write_that_it_must_keep(restore, value, revision, right):
    assert (wrong_start(WRITES, restore, "key", Found(value, revision, 100)) is None) == right


def test_a_restore_to_a_time_has_all_earlier_writes_and_no_later_one():
    early, late = (
        Operation(1, Verb.WRITE, "k", "a", at, at + 1, Outcome.OK, revision=revision)
        for at, revision in ((0, 5), (30, 6))
    )
    assert wrong_moment([early, late], 20, 5) is None
    assert wrong_moment([early, late], 20, 4).operations == (early,)
    assert wrong_moment([early, late], 20, 6).operations == (late,)
