"""Runs tests in forks of a process that has already imported slow libraries, which saves a second per run."""

from __future__ import annotations

import gc
import json
import os
import resource
import signal
import subprocess
import sys
import tempfile
from contextlib import contextmanager
from dataclasses import dataclass
from typing import IO, TYPE_CHECKING

import hypothesis  # noqa: F401 - imported for the forks
import pytest
from cryptography import x509  # noqa: F401 - likewise

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence
    from pathlib import Path

CPU_LIMIT = 180
"""Limit for one run of tests in seconds of CPU time. On a busy machine it may take five times as long."""

_QUIET = ("-q", "-x", "--no-header", "--tb=no", "-p", "no:cacheprovider")
_NO_REWRITE_WARNING = ("-W", "ignore::pytest.PytestAssertRewriteWarning")
"""pytest warns that it can't rewrite plugins that are already imported."""


@dataclass(frozen=True, slots=True)
class TestProcess:
    """A process that works in one folder. Only its forks import the code under test, so each run has the latest."""

    orders: IO[str]
    answers: IO[str]

    def run(self, tests: Sequence[str]) -> tuple[int, str]:
        """Run `tests`, which are paths in the folder, until one fails. Return pytest's exit code and its output.

        The code is negative if the run exceeded its time limit.
        """
        self.orders.write(f"{json.dumps(tests)}\n")
        self.orders.flush()
        code, output = json.loads(self.answers.readline())
        return code, output


@contextmanager
def start_test_process(folder: Path) -> Iterator[TestProcess]:
    """Start a process in `folder`, which has the operator and its tests. It ends with the `with` block."""
    environment = {**os.environ, "PYTHONPATH": str(folder)}
    process = subprocess.Popen(
        [sys.executable, "-P", __file__],
        cwd=folder,
        env=environment,
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        text=True,
    )
    if process.stdin is None or process.stdout is None:
        raise RuntimeError("the process has no pipes")
    with process:
        yield TestProcess(process.stdin, process.stdout)
        process.stdin.close()


def _serve() -> None:
    for tests_json in sys.stdin:
        with tempfile.TemporaryFile("w+") as output:
            child = os.fork()
            if child == 0:
                _run(json.loads(tests_json), output)
            _, status = os.waitpid(child, 0)
            output.seek(0)
            print(json.dumps((os.waitstatus_to_exitcode(status), output.read())), flush=True)  # noqa: T201 - the answer


def _run(tests: list[str], output: IO[str]) -> None:
    """Run the tests in this fork, which ends afterwards, or when it exceeds its time limit."""
    gc.disable()  # a collection would copy the memory of the parent
    resource.setrlimit(resource.RLIMIT_CPU, (CPU_LIMIT, CPU_LIMIT))
    signal.alarm(5 * CPU_LIMIT)
    os.dup2(output.fileno(), sys.stdout.fileno())
    os.dup2(output.fileno(), sys.stderr.fileno())
    os._exit(pytest.main([*_QUIET, *_NO_REWRITE_WARNING, *tests]))


if __name__ == "__main__":
    _serve()
