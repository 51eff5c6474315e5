"""Runs the whole test suite (`make test`), and prints how long each part and the slowest tests took.

Each part is a target of the Makefile. The simulation uses the processor time that the others leave while they wait.
After a failure no further part starts.
"""

from __future__ import annotations

import os
import re
import signal
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING
from xml.etree import ElementTree as ET

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence
    from concurrent.futures import Executor, Future

SEQUENCE = ("lint", "unit", "scenarios", "integration", "serial-scenarios")
"""Parts that run one after the other. Beside the integration tests, a backup Job takes several times as long."""

BESIDE = {"scenarios": "simulation"}
"""Parts that start with a part of the sequence, and have the lowest priority. Their output is printed at the end."""

REPORTS = Path("build/tests")
"""Contains the output of each part (.log) and pytest's report on it (.xml, see the Makefile)."""

SLOWEST = 15
"""Number of tests in the table of slowest tests."""

_SUMMARY = re.compile(r"^=+ (.*\d+ \w+.* in [\d.]+s.*) =+$", re.MULTILINE)


@dataclass(frozen=True, slots=True)
class Test:
    """A test, and how many seconds it took with its fixtures."""

    seconds: float
    name: str
    failed: bool


@dataclass(slots=True)
class Part:
    """A part of the suite.

    `beside` is whether it runs at the same time as others. `seconds` is how long it took, and `code` its exit code, or
    None if it didn't run.
    """

    target: str
    beside: bool = False
    seconds: float = 0.0
    code: int | None = None
    process: subprocess.Popen[bytes] | None = None

    @property
    def log(self) -> Path:
        """The file with its output."""
        return REPORTS / f"{self.target}.log"

    @property
    def outcome(self) -> str:
        """Pytest's summary line, or whether the part passed if there is none."""
        if self.code is None:
            return "not run"
        found = _SUMMARY.findall(self.log.read_text(errors="replace"))
        return found[-1] if found else "passed" if self.code == 0 else "failed"

    def run(self) -> None:
        """Run the part until it ends. Print its output at once, unless it runs beside others."""
        began = time.monotonic()
        command = ["make", "--no-print-directory", self.target]
        with (
            self.log.open("wb") as log,
            subprocess.Popen(
                command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, start_new_session=self.beside
            ) as process,
        ):
            self.process = process
            if self.beside:
                _lower_priority(process.pid)
            assert process.stdout is not None
            while printed := os.read(process.stdout.fileno(), 65536):
                log.write(printed)
                if not self.beside:
                    _print(printed)
        self.seconds = time.monotonic() - began
        self.code = process.returncode

    def stop(self) -> None:
        """Stop the part with all its processes if it is still running. Ctrl-C doesn't reach its session."""
        if self.process is not None and self.process.poll() is None:
            os.killpg(self.process.pid, signal.SIGTERM)

    def tests(self) -> Iterable[Test]:
        """Yield the tests in pytest's report."""
        report = REPORTS / f"{self.target}.xml"
        if report.exists():
            for case in ET.parse(report).iter("testcase"):  # noqa: S314 - pytest wrote it
                failed = any(case.find(found) is not None for found in ("failure", "error"))
                yield Test(float(case.get("time", 0)), f"{case.get('classname')}::{case.get('name')}", failed=failed)


def main() -> int:
    """Run all parts. Return 0 if all of them passed."""
    REPORTS.mkdir(parents=True, exist_ok=True)
    for report in REPORTS.iterdir():
        report.unlink()
    began = time.monotonic()
    sequence = [Part(each) for each in SEQUENCE]
    beside = {each: Part(other, beside=True) for each, other in BESIDE.items()}
    with ThreadPoolExecutor() as pool:
        try:
            for each in _run(sequence, beside, pool):
                each.result()
        finally:
            for part in beside.values():
                part.stop()
    for part in beside.values():
        if part.code is not None:
            _print(f"\n--- make {part.target} ---\n".encode() + part.log.read_bytes())
    parts = [*sequence, *beside.values()]
    _print(_table(parts, time.monotonic() - began).encode())
    return int(any(part.code != 0 for part in parts))


def _run(sequence: Sequence[Part], beside: Mapping[str, Part], pool: Executor) -> list[Future[None]]:
    """Run parts one after the other until one fails. Return those that were started beside them."""
    running = []
    for part in sequence:
        if part.target in beside:
            running.append(pool.submit(beside[part.target].run))
        part.run()
        if part.code:
            break
    return running


def _lower_priority(session: int) -> None:
    """Give a session only the processor time that all others leave.

    Linux first divides processor time between sessions and containers. `nice` only has an effect within each of them.
    So the session itself gets a lower priority, if the kernel supports that.
    """
    os.setpriority(os.PRIO_PGRP, session, 19)
    priority = Path(f"/proc/{session}/autogroup")
    if priority.exists():
        priority.write_text("19")


def _table(parts: Sequence[Part], seconds: float) -> str:
    tests = sorted((test for part in parts for test in part.tests()), key=lambda test: -test.seconds)
    failed = [test for test in tests if test.failed]
    sections = {
        "The slowest tests": [_row(test) for test in tests[:SLOWEST]],
        "Tests that failed": [_row(test) for test in failed],
        "Each part": [f"{_minutes(part.seconds)}  {part.target:<17}  {part.outcome}" for part in parts],
    }
    lines = [line for title, rows in sections.items() if rows for line in ("", title, *rows)]
    return "\n".join([*lines, f"{_minutes(seconds)}  all", ""])


def _row(test: Test) -> str:
    return f"{_minutes(test.seconds)}  {test.name}"


def _minutes(seconds: float) -> str:
    minutes, rest = divmod(round(seconds), 60)
    return f"{minutes:5}:{rest:02}"


def _print(text: bytes) -> None:
    sys.stdout.buffer.write(text)
    sys.stdout.buffer.flush()


if __name__ == "__main__":
    # Exit normally on SIGTERM, so that the simulation is stopped, too.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(128 + signal.SIGTERM))
    sys.exit(main())
