"""The last result of each unit: a test file, a job of the simulation, or a whole part that doesn't use pytest.

Each result is appended as a line of JSON, so an interrupted run loses none.
"""

import json
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from tests.runner import inputs

FILE = Path("build/test-record.jsonl").absolute()


class Result(NamedTuple):
    """`shared` and `own` are the hashes of the part's inputs and of the unit's file."""

    part: str
    unit: str
    passed: bool
    seconds: float
    shared: str
    own: str
    commit: str

    def holds(self, shared):
        """Return whether the unit needn't run again. If `shared` is None, only its own file has to be unchanged."""
        return self.passed and shared in (None, self.shared) and self.own == inputs.of_unit(self.unit)


def add(result):
    """Save a result."""
    with FILE.open("a") as file:
        file.write(_line(result))


def read(part):
    """Return the results of a part by unit."""
    return {each.unit: each for each in _all() if each.part == part}


def compact(*, forget):
    """Drop the lines that later ones have replaced. The parts in `forget` keep only their durations."""
    results = (each._replace(passed=each.passed and each.part not in forget) for each in _all())
    FILE.write_text("".join(map(_line, results)))


def _all():
    found = {}
    for line in FILE.read_text(errors="replace").splitlines() if FILE.exists() else ():
        with suppress(ValueError, TypeError):  # a crash may have cut it off
            result = Result(**json.loads(line))
            found[result.part, result.unit] = result
    return found.values()


def _line(result):
    return json.dumps(result._asdict()) + "\n"
