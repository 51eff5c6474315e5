"""How the figures of a scenario are calculated from its runs."""

from typing import Any

from e2e.bench.events import Event, figures
from e2e.bench.history import History, Write
from e2e.bench.probe import Served


def run(seconds: float, *, gap: float = 50.0, control: float = 40.0, failed: int = 0, **more: float) -> dict[str, Any]:
    return {
        "seconds": seconds,
        "longest_write_gap_ms": gap,
        "control_longest_write_gap_ms": control,
        "failed_writes": failed,
        **more,
    }


BASELINE = [{"seconds": seconds} for seconds in (4.0, 5.0, 60.0)]


def test_the_extra_write_gap_is_the_difference_between_the_medians() -> None:
    runs = [run(1, gap=100, control=90), run(1, gap=200, control=20), run(1, gap=300, control=30)]
    found = figures(runs, BASELINE)
    assert found["longest_write_gap_ms"] == 200
    assert found["extra_write_gap_ms"] == 170


def test_failed_writes_are_summed_over_all_runs() -> None:
    assert figures([run(1), run(1), run(1, failed=2)], BASELINE)["failed_writes"] == 2


def test_the_ratio_divides_the_median_by_the_median_of_the_baseline() -> None:
    assert figures([run(8), run(9), run(100)], BASELINE)["ratio"] == 1.8


def test_the_ratio_can_use_another_figure_than_the_seconds() -> None:
    runs = [run(36.0, beyond_replace_after_seconds=10.0)]
    found = figures(runs, BASELINE, of="beyond_replace_after_seconds")
    assert found["ratio"] == 2.0
    assert found["seconds"] == 36.0


def test_a_run_has_its_duration_its_longest_write_gap_and_its_failed_writes() -> None:
    during = History((Write(0, 9.5, 9.6), Write(1, 10.25, None, "no answer"), Write(2, 11.0, 11.1)))
    control = History((Write(3, 20.0, 20.0), Write(4, 20.0, 20.05)))
    event = Event(
        10.0,
        Served(redundant=12.0, all_served_at=12.5, answered={}, served={}, listings=()),
        13.0,
        during,
        control,
        {"pods_deleted": 0.1},
    )
    found = event.run()
    assert found["seconds"] == 2.0
    assert found["all_serve_seconds"] == 2.5
    assert found["settled_seconds"] == 3.0
    assert found["longest_write_gap_ms"] == 1500.0
    assert found["longest_write_gap_after_seconds"] == -0.4
    assert found["control_longest_write_gap_ms"] == 50.0
    assert (found["writes"], found["failed_writes"], found["failures"]) == (3, 1, ["+0.25 s: no answer"])
