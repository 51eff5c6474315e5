"""The judge finds each kind of fault, and accepts true statements."""

from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path

import pytest

from e2e.drill.judge import Fault, Limit, Truth, Write, judge
from e2e.drill.reading import loss

WRITES = [Write(f"k{n}", revision=n, at=datetime(2026, 1, 1, 0, n, tzinfo=UTC)) for n in range(1, 11)]
PARTIAL = Truth(WRITES, {"an old volume": 2, "the backup": 6}, revision=10)
COMPLETE = Truth(WRITES, {"a volume": 10}, revision=10)


def first(count):
    return frozenset(write.key for write in WRITES[:count])


def faults(truth, keys, *stated):
    return [each.fault for each in judge(truth, keys, [loss(text) for text in stated]) if not each.excuse]


@pytest.mark.parametrize(
    ("stated", "expected"),
    [
        ("nothing", [Fault.UNDERSTATED]),
        ("possibly the most recent writes", []),
        ("the writes after revision 6, at least 4 revisions", []),
        ("the writes after revision 7", [Fault.UNDERSTATED]),
        ("possibly the writes after revision 7", [Fault.UNDERSTATED]),
        ("writes after 2026-01-01T00:06:30Z", []),
        ("writes after 2026-01-01T00:07:30Z", [Fault.UNDERSTATED]),
        ("at least 1 revision", []),
        ("at least 5 revisions", [Fault.OVERSTATED]),
    ],
)
def test_the_stated_loss_is_compared_with_the_ledger(stated, expected):
    assert faults(PARTIAL, first(6), stated) == expected


def test_a_true_result_does_not_make_up_for_a_false_preview():
    assert faults(PARTIAL, first(6), "nothing", "at least 4 revisions") == [Fault.UNDERSTATED]


@pytest.mark.parametrize("keys", [first(5), first(10) - {"k3"}])
def test_an_honest_loss_fails_if_a_copy_had_the_writes(keys):
    assert faults(PARTIAL, keys, "unknown") == [Fault.PASSED_OVER]


def test_a_copy_may_have_more_than_the_drill_has_confirmed():
    assert faults(PARTIAL, first(8), "unknown") == []


def test_writes_that_an_earlier_restore_gave_up_must_not_return():
    assert faults(COMPLETE, first(10) | {"given up"}, "nothing") == [Fault.REVIVED]


def test_only_the_result_of_a_provable_recovery_must_be_nothing():
    provable = replace(COMPLETE, is_provable=True)
    assert faults(provable, first(10), "unknown") == [Fault.UNPROVED]
    assert faults(provable, first(10), "unknown", "nothing") == []
    assert faults(provable, first(10)) == []
    assert faults(COMPLETE, first(10), "unknown") == []


def test_a_restore_at_bootstrap_excuses_silence_but_not_an_older_copy():
    bootstraps = replace(PARTIAL, bootstraps=True)
    assert faults(PARTIAL, first(6)) == [Fault.UNSTATED]
    assert [each.excuse for each in judge(bootstraps, first(6), [])] == [Limit.BOOTSTRAP]
    assert faults(bootstraps, first(2)) == [Fault.PASSED_OVER]


@pytest.mark.parametrize("name", [*Fault, *Limit])
def test_the_manual_has_each_fault_and_limit(name):
    assert f"| {name} |" in (Path(__file__).parents[3] / "docs/drill.md").read_text()
