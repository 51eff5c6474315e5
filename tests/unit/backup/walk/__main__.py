"""Tries new random histories of the backup agent: `make agent-walk`."""

import argparse
import secrets
import sys

from tests.unit.backup.walk.history import failure, shrunk, steps_of

parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("--seeds", type=int, default=2000, help="how many seeds to try")
parser.add_argument("--first", type=int, default=secrets.randbelow(10**9), help="the first seed; random by default")
parser.add_argument("--show", type=int, help="print the history of this seed, shrunk if it fails")
options = parser.parse_args()

seeds = range(options.first, options.first + options.seeds) if options.show is None else [options.show]
failed = 0
for seed in seeds:
    has_failed = bool(failure(steps := steps_of(seed)))
    failed += has_failed
    if has_failed or options.show is not None:
        steps = shrunk(steps)
        sys.stdout.write(f"seed {seed}: {failure(steps) or 'passes'}\n    play({steps})\n")
        sys.stdout.flush()
sys.stdout.write(f"{failed} of {len(seeds)} seeds from {next(iter(seeds), options.first)} have failed\n")
sys.exit(bool(failed))
