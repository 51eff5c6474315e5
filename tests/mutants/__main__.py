"""Removes each guard from the operator, one at a time, and runs the unit tests. Fails if no test notices.

A guard is a condition that prevents damage. Each process works in its own copy of the tree.
"""

from __future__ import annotations

import argparse
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from pathlib import Path
from queue import SimpleQueue
from typing import TYPE_CHECKING

from tests.mutants import guards, hints
from tests.mutants.fork_server import start_test_process
from tests.mutants.run import Outcome, Verdict, copy, judge, unmutated_failure

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from tests.mutants.fork_server import TestProcess
    from tests.mutants.mutation import Mutation

WITHIN = 1800.0
"""Default time limit for all mutations in seconds, more than two processors need."""

TREE = Path(__file__).parents[2]


def main(arguments: Sequence[str] | None = None, *, tree: Path = TREE, known: Sequence[Mutation] = guards.ALL) -> int:
    """Try the `known` mutations whose module or guard contains the given word. Return 0 if all were caught."""
    parser = argparse.ArgumentParser(prog="mutants", description=__doc__)
    parser.add_argument("word", nargs="?", default="", help="only mutations with this word in the module or the guard")
    parser.add_argument("--within", type=float, default=WITHIN, help="seconds after which no mutation starts any more")
    parser.add_argument("--jobs", type=int, default=2, help="number of mutations that are tried at the same time")
    parser.add_argument("--record", action="store_true", help=f"save the tests that fail in {hints.FILE}")
    options = parser.parse_args(arguments)
    chosen = [mutation for mutation in known if options.word in f"{mutation.module} {mutation.guard}"]
    recorded = hints.read(tree)
    first = {mutation: recorded[hints.key(mutation)] for mutation in chosen if hints.key(mutation) in recorded}
    started = time.monotonic()
    with tempfile.TemporaryDirectory(prefix="mutants-") as folder, ExitStack() as stack:
        copies = []
        for number in range(options.jobs):
            path = Path(folder) / str(number)
            copy(tree, path)
            copies.append((path, stack.enter_context(start_test_process(path))))
        if failure := unmutated_failure(*copies[0], chosen, first.values()):
            _print(f"tests fail without any mutation; make them pass first:\n{failure}")
            return 1
        verdicts = _try_all(chosen, copies, first, until=started + options.within)
    if options.record:
        hints.write(tree, known, [verdict for verdict in verdicts if verdict.outcome is Outcome.CAUGHT])
    missed = [verdict for verdict in verdicts if verdict.outcome is not Outcome.CAUGHT]
    for verdict in missed:
        _print(f"\n{_row(verdict)}\n{verdict.mutation.right}\n    became\n{verdict.mutation.wrong or '    nothing'}")
    _print(f"\n{len(verdicts) - len(missed)} of {len(verdicts)} caught in {time.monotonic() - started:.0f} s")
    return 1 if missed or not verdicts else 0


def _try_all(
    chosen: Sequence[Mutation],
    copies: Sequence[tuple[Path, TestProcess]],
    first: Mapping[Mutation, str],
    *,
    until: float,
) -> list[Verdict]:
    """Return the verdicts in the order of `chosen`, and print each one at once. `until` is a monotonic time."""
    verdicts: list[Verdict] = []
    free: SimpleQueue[tuple[Path, TestProcess]] = SimpleQueue()
    for each in copies:
        free.put(each)

    def judge_one(mutation: Mutation) -> Verdict:
        if time.monotonic() >= until:
            return Verdict(mutation, Outcome.UNDECIDED, "not started in time")
        copy_and_runner = free.get()
        try:
            return judge(*copy_and_runner, mutation, tuple(verdicts), first.get(mutation))
        finally:
            free.put(copy_and_runner)

    with ThreadPoolExecutor(len(copies)) as pool:
        for verdict in pool.map(judge_one, chosen):
            _print(_row(verdict))
            verdicts.append(verdict)
    return verdicts


def _row(verdict: Verdict) -> str:
    mutation, test = verdict.mutation, verdict.by.rpartition("/")[2]
    return f"{verdict.outcome.value:<9}  {mutation.module:<20}  {mutation.guard:<66}  {test}"


def _print(text: str) -> None:
    print(text, flush=True)  # noqa: T201 - this is what the command is for


if __name__ == "__main__":
    sys.exit(main())
