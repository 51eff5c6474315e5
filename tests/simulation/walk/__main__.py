"""Runs a range of seeds, or shows one of them."""

import argparse
import sys
import time
from collections import defaultdict

from tests.simulation.walk import coverage
from tests.simulation.walk.histories import draw
from tests.simulation.walk.runner import run, run_seeds
from tests.simulation.walk.shrink import shrink


def walk(seeds, processes):
    """Print the failures of these seeds by kind, and return whether all have passed."""
    failures, missing = defaultdict(list), coverage.expected()
    print(f"seeds {seeds[0]} to {seeds[-1]}", flush=True)
    for seed, result in run_seeds(seeds, processes=processes):
        missing -= result.occurred
        if result.failure:
            if result.kind not in failures:
                print(f"seed {seed}: {result.failure[:200]}", flush=True)
            failures[result.kind].append(seed)
    print()
    for kind, failed in sorted(failures.items(), key=lambda each: -len(each[1])):
        print(f"{len(failed):5} {kind}\n      seeds {' '.join(map(str, failed))}")
    print(f"{len(seeds) - sum(map(len, failures.values()))} of {len(seeds)} seeds passed")
    if missing:
        print(f"never occurred: {', '.join(sorted(missing))}")
    return not failures


def show(seed, *, shrunk):
    """Print the log of a seed and its history, and return whether it has passed."""
    history = draw(seed)
    result = run(history)
    if shrunk and result.failure:
        history = shrink(history, lambda other: run(other).kind == result.kind)
        result = run(history)
    print(*result.log, "", history, "", result.failure or "passed", sep="\n")
    return not result.failure


def main():
    """Return the exit code."""
    parser = argparse.ArgumentParser(prog="python -m tests.simulation.walk", description=__doc__)
    parser.add_argument("--seeds", type=int, default=1000, help="how many seeds to run")
    parser.add_argument(
        "--first", type=int, default=int(time.time()) * 100, help="the first seed; by default a new one"
    )
    parser.add_argument("--processes", type=int, help="by default one for each CPU")
    parser.add_argument("--show", type=int, metavar="SEED", help="print the log of one seed instead")
    parser.add_argument("--shrink", action="store_true", help="shrink its history first, if it fails")
    options = parser.parse_args()
    if options.seeds < 1:
        parser.error("--seeds must be at least 1")
    if options.show is not None:
        return int(not show(options.show, shrunk=options.shrink))
    return int(not walk(range(options.first, options.first + options.seeds), options.processes))


if __name__ == "__main__":
    sys.exit(main())
