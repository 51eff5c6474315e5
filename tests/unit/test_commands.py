"""`make test` and `make test-all` miss no test file and no failure."""

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]

MAKEFILE = """\
good other:
\t@echo "===== 2 passed in 0.1s ====="
bad:
\t@echo the reason; false
"""


def run_parts(folder, *parts, beside=""):
    """Run targets of MAKEFILE. Return the finished process, and the result of each part in its table."""
    (folder / "Makefile").write_text(MAKEFILE)
    environment = {"PATH": os.environ["PATH"], "PYTHONPATH": str(ROOT)}
    command = [sys.executable, "-m", "tests.runner", *parts, *(f"--beside={each}" for each in beside.split())]
    done = subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True, check=False)
    return done, dict(re.findall(r"^ +\d+:\d\d +(\w+) +(passed|FAILED)", done.stdout, re.MULTILINE))


def test_the_command_passes_if_all_parts_pass(tmp_path):
    done, results = run_parts(tmp_path, "good", beside="other")
    assert done.returncode == 0, done.stderr
    assert results == {"good": "passed", "other": "passed"}
    assert "passed  2 passed in 0.1s" in done.stdout


@pytest.mark.parametrize(("parts", "beside"), [(["bad", "good", "other"], ""), (["good"], "bad other")])
def test_a_failed_part_fails_the_command_after_the_others_have_run(tmp_path, parts, beside):
    done, results = run_parts(tmp_path, *parts, beside=beside)
    assert done.returncode == 1
    assert results == {"bad": "FAILED", "good": "passed", "other": "passed"}
    assert "the reason" in done.stdout
    assert "Failed: bad." in done.stdout


def test_each_test_file_is_in_a_folder_that_test_all_runs():
    folders = [ROOT / each for each in ("tests/unit", "tests/simulation", "tests/integration", "e2e/scenarios")]
    files = [file for top in ROOT.glob("[!.]*/") if top.name != "build" for file in top.rglob("test_*.py")]
    assert files
    assert [file for file in files if not any(map(file.is_relative_to, folders))] == []
