"""Prints results, and writes them to files."""

import json
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

from rich.console import Console
from rich.table import Table

from e2e.bench.results import Goal, Result, Run, median_of, missed

FOLDER = Path(__file__).parents[2] / "build" / "bench"
VARIANTS = {"dns": "DNS", "clusters": "clusters"}
"""The fields of a run that say what was measured, and their names in a title."""


def show(console: Console, result: Result, goals: Sequence[Goal]) -> None:
    """Print the raw figures of both sides with their medians, then each goal and whether it was met."""
    for title, runs in (("ours", result.runs), ("baseline", result.baseline)):
        for table in _tables(f"{result.scenario}: {title}", runs):
            console.print(table)
    judged = {goal.figure for goal in goals}
    for name, value in result.figures.items():
        if name not in judged:
            console.print(f"{name}: {value:g}")
    failed = missed(goals, result.figures)
    for goal in goals:
        console.print(goal.verdict(result.figures), style="bold red" if goal in failed else "green")


def write(result: Result, folder: Path = FOLDER) -> Path:
    """Write the result to build/bench/<scenario>.json, and return the path."""
    folder.mkdir(parents=True, exist_ok=True)
    file = folder / f"{result.scenario}.json"
    file.write_text(json.dumps(result.document(), indent=2) + "\n")
    return file


def flat(run: Run) -> dict[str, Any]:
    """Return the run as a flat mapping: with the figures of its groups, and without its lists of messages."""
    found: dict[str, Any] = {}
    for name, value in run.items():
        found |= dict(value) if isinstance(value, Mapping) else {name: value}
    return {name: value for name, value in found.items() if not isinstance(value, list)}


def _tables(title: str, runs: Sequence[Run]) -> Iterator[Table]:
    """Yield a table for each DNS setting and each size of a fleet, because a median over them would say nothing."""
    for variant in dict.fromkeys(map(_variant, runs)):
        yield _table(title + variant, [flat(run) for run in runs if _variant(run) == variant])


def _variant(run: Run) -> str:
    return "".join(f", {run[key]} {name}" for key, name in VARIANTS.items() if run.get(key))


def _table(title: str, runs: Sequence[Mapping[str, Any]]) -> Table:
    """Return a table with one column per run, so that many figures fit."""
    table = Table("", title=title, title_justify="left")
    for number, _ in enumerate(runs, start=1):
        table.add_column(str(number), justify="right")
    table.add_column("median", justify="right", style="bold")
    for name in dict.fromkeys(name for run in runs for name in run if name not in VARIANTS):
        known = [run for run in runs if name in run]
        table.add_row(name, *(_shown(run.get(name)) for run in runs), _shown(_median(known, name)))
    return table


def _median(runs: Sequence[Mapping[str, Any]], of: str) -> float | None:
    """Return the median of a figure, or None for a boolean."""
    return None if any(isinstance(run[of], bool) for run in runs) else median_of(runs, of)


def _shown(value: float | str | None) -> str:
    match value:
        case None:
            return ""
        case bool():
            return "yes" if value else "no"
        case float():
            return f"{value:.2f}"
        case _:
            return str(value)
