"""The test that caught each mutation before. It runs first, which saves most of the time and changes no result."""

import json
from pathlib import Path

FILE = "tests/mutants/caught_by.json"


def key(mutation):
    """Return the mutation's name in the file."""
    return f"{mutation.module}: {mutation.guard}"


def read(tree: Path) -> dict[str, str]:
    """Return the tests by the names of their mutations, except for tests that no longer exist."""
    found = json.loads((tree / FILE).read_text()) if (tree / FILE).exists() else {}
    return {name: test for name, test in found.items() if _exists(tree, test)}


def write(tree: Path, known, caught) -> None:
    """Add the tests of the `caught` verdicts, and forget the mutations that aren't `known` any more."""
    tests = read(tree) | {key(each.mutation): each.by.partition("[")[0] for each in caught}
    kept = {name: tests[name] for name in map(key, known) if name in tests}
    (tree / FILE).parent.mkdir(parents=True, exist_ok=True)
    (tree / FILE).write_text(json.dumps(kept, indent=0, sort_keys=True) + "\n")


def _exists(tree, test):
    file, _, function = test.partition("::")
    return (tree / file).exists() and f"def {function}(" in (tree / file).read_text()
