"""The result of a chaos test, and its report for people and programs."""

import json
from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from math import ceil
from pathlib import Path
from statistics import median
from typing import Any

from rich.console import Console
from rich.table import Table

from e2e.chaos.driver import InjectedFault, SkippedFault
from e2e.chaos.faults import Kind
from e2e.chaos.operations import Operation, Outcome, Verb, Violation, gaps
from e2e.chaos.status_checks import Verdict

FOLDER = Path(__file__).parents[2] / "build" / "chaos"

LONG = 600
"""Duration in seconds from which a run has to cover a minimum."""

FAULTS_A_MINUTE = 2
COMPARISONS_A_MINUTE = 20
"""The minimum that a long run has to cover per minute."""

SHOWN = 10
"""Maximum number of status contradictions in the report."""


@dataclass(frozen=True, slots=True)
class Result:
    """The result of a run that injected faults for `seconds`.

    `recovered_after` is the time from the last fault until the cluster was healthy, in seconds, or None if it didn't
    recover.
    """

    seed: str
    seconds: float
    records: Sequence[InjectedFault]
    skipped: Sequence[SkippedFault]
    operations: Sequence[Operation]
    recovered_after: float | None
    violations: Sequence[Violation]
    status_checks: Verdict

    @property
    def passed(self) -> bool:
        """Whether all checks passed."""
        return not self.violations

    @property
    def writes_checked(self) -> int:
        """Number of acknowledged writes. All of them were checked."""
        return sum(each.acknowledged for each in self.operations)

    @property
    def longest_gap(self) -> float | None:
        """Longest time in seconds without an acknowledged write, or None if there were fewer than two writes."""
        return max((gap.seconds for gap in gaps(self.operations)), default=None)

    def by_kind(self) -> Iterator[dict[str, Any]]:
        """Yield a summary for each kind of fault. Recovery times and the longest gap are in seconds."""
        write_gaps = gaps(self.operations)
        for kind in Kind:
            records = [record for record in self.records if record.kind is kind]
            if not records:
                continue
            times = [record.recovery for record in records if record.recovery is not None]
            durations = [
                gap.seconds
                for gap in write_gaps
                for record in records
                if gap.ended > record.done and (record.recovered is None or gap.began < record.recovered)
            ]
            yield {
                "kind": str(kind),
                "faults": len(records),
                "recovery_median_seconds": _rounded(median(times)) if times else None,
                "recovery_max_seconds": _rounded(max(times)) if times else None,
                "longest_gap_seconds": _rounded(max(durations)) if durations else None,
                "not_recovered": len(records) - len(times),
            }

    def by_outcome(self) -> dict[str, dict[str, int]]:
        """Return the number of operations by verb and outcome."""
        counted = Counter((each.verb, each.outcome) for each in self.operations)
        return {str(verb): {str(outcome): counted[verb, outcome] for outcome in Outcome} for verb in Verb}

    def document(self) -> dict[str, Any]:
        """Return the result as JSON. Times are in seconds since the first operation started."""
        start = min((each.invoked for each in self.operations), default=0.0)
        return {
            "seed": self.seed,
            "seconds": _rounded(self.seconds),
            "passed": self.passed,
            "faults": len(self.records),
            "faults_by_kind": list(self.by_kind()),
            "whole_after_seconds": None if self.recovered_after is None else _rounded(self.recovered_after),
            "longest_gap_seconds": None if self.longest_gap is None else _rounded(self.longest_gap),
            "operations": self.by_outcome(),
            "writes_checked": self.writes_checked,
            "status_comparisons": self.status_checks.compared,
            "status_contradictions": [
                {
                    "contradiction": each.contradiction,
                    "since": _rounded(each.since - start),
                    "seconds": _rounded(each.seconds),
                }
                for each in self.status_checks.lasting[:SHOWN]
            ],
            "violations": [
                {"promise": each.message, "operations": [str(operation) for operation in each.operations]}
                for each in self.violations
            ],
            "faults_in_order": [_fault(record, start) for record in self.records],
            "skipped": [
                {"number": each.fault.number, "kind": str(each.fault.kind), "reason": each.reason}
                for each in self.skipped
            ],
        }


def missing_coverage(result: Result, *, seconds: int) -> str:
    """Return what a run of this duration covered too little of, or "" if it covered enough.

    Short runs have no minimum.
    """
    if seconds < LONG:
        return ""
    required = {
        "faults": (len(result.records), ceil(seconds * FAULTS_A_MINUTE / 60)),
        "comparisons of the status": (result.status_checks.compared, ceil(seconds * COMPARISONS_A_MINUTE / 60)),
    }
    return "; ".join(
        f"{done} {what} in {seconds} s, at least {minimum} are required"
        for what, (done, minimum) in required.items()
        if done < minimum
    )


def write(result: Result, folder: Path = FOLDER) -> Path:
    """Write report.json, and history.jsonl with all operations. Return the path of report.json."""
    folder.mkdir(parents=True, exist_ok=True)
    (folder / "history.jsonl").write_text("".join(f"{each.line()}\n" for each in result.operations))
    report = folder / "report.json"
    report.write_text(json.dumps(result.document(), indent=2) + "\n")
    return report


def show(console: Console, result: Result) -> None:
    """Print the faults, the operations and the verdict, and the operations that prove each violation."""
    console.print(_faults(result))
    console.print(_operations(result))
    recovered = "never" if result.recovered_after is None else f"{result.recovered_after:.1f} s after the last fault"
    gap = "none" if result.longest_gap is None else f"{result.longest_gap:.2f} s"
    console.print(f"seed {result.seed}: {len(result.records)} faults in {result.seconds:.0f} s; recovered: {recovered}")
    console.print(f"longest gap between acknowledged writes: {gap}; writes checked: {result.writes_checked}")
    console.print(
        f"comparisons of the status with etcd: {result.status_checks.compared}; "
        f"longest contradiction: {result.status_checks.longest:.1f} s"
    )
    for each in result.violations:
        console.print(f"VIOLATED: {each.message}", style="bold red", markup=False)
        for operation in each.operations:
            console.print(f"  {operation}", markup=False)
    if result.passed:
        status_verdict = "the status was correct, " if result.status_checks.compared else ""
        console.print(
            f"no acknowledged write was lost, the history is linearizable, {status_verdict}the cluster is as specified",
            style="green",
        )


def _faults(result: Result) -> Table:
    table = Table("fault", title="Faults", title_justify="left")
    for heading in ("times", "recovery: median", "max", "longest gap", "never recovered"):
        table.add_column(heading, justify="right")
    for row in result.by_kind():
        figures = [row[name] for name in ("recovery_median_seconds", "recovery_max_seconds", "longest_gap_seconds")]
        shown = ["" if each is None else f"{each:.1f} s" for each in figures]
        table.add_row(row["kind"], str(row["faults"]), *shown, str(row["not_recovered"] or ""))
    return table


def _operations(result: Result) -> Table:
    table = Table("operation", title="Operations", title_justify="left")
    for outcome in Outcome:
        table.add_column(str(outcome), justify="right")
    for verb, counted in result.by_outcome().items():
        table.add_row(verb, *(str(count) for count in counted.values()))
    return table


def _fault(record: InjectedFault, start: float) -> dict[str, Any]:
    return {
        "number": record.target.fault.number,
        "kind": str(record.kind),
        "victim": record.target.victim,
        "done_at": _rounded(record.done - start),
        "undone_at": None if record.undone is None else _rounded(record.undone - start),
        "recovery_seconds": None if record.recovery is None else _rounded(record.recovery),
    }


def _rounded(seconds: float) -> float:
    return round(seconds, 3)
