"""`make test-all` skips only what has passed, and succeeds only if nothing remains. The suites here are tiny fakes."""

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[3]

MAKEFILE = f"""\
integration:
\t{sys.executable} -m pytest -p xdist.plugin $(RECORDING) $(WORKERS) suite
lint:
\techo lint >>build/ran
"""

CONFTEST = """
import pytest

@pytest.fixture(autouse=True)
def noted(request):
    with open("build/ran", "a") as file:
        print(request.node.name.removeprefix("test_"), file=file)

@pytest.fixture
def explored():
    pass

@pytest.fixture
def broken():
    yield
    raise OSError
"""

ALL = ["a1", "a2", "b", "lint"]


class Project:
    """A part with two test files, and a part without pytest."""

    def __init__(self, folder):
        self.folder, self.output = folder, ""
        self.write("Makefile", MAKEFILE)
        self.write(".gitignore", (ROOT / ".gitignore").read_text())
        self.write("pytest.ini", "")
        self.write("suite/conftest.py", CONFTEST)
        self.write("suite/test_a.py", "def test_a1(): pass\ndef test_a2(): pass")
        self.write("suite/test_b.py", "def test_b(): pass")

    def write(self, name, text):
        """Create or replace a file."""
        (self.folder / name).parent.mkdir(exist_ok=True)
        (self.folder / name).write_text(text)

    def run(self, *flags, code=0, record=True, **variables):
        """Run both parts, and return what has run, in order."""
        self.write("build/ran", "")
        command = [sys.executable, "-m", "tests.runner", "integration", "lint", *flags, *["--record"] * record]
        variables |= {"PATH": os.environ["PATH"], "PYTHONPATH": str(ROOT), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
        done = subprocess.run(command, cwd=self.folder, env=variables, capture_output=True, text=True, check=False)
        self.output = done.stdout + done.stderr
        assert done.returncode == code, self.output
        return (self.folder / "build/ran").read_text().split()

    def commit(self):
        """Commit all files, and return the commit."""
        script = "git init -q; git add .; git -c user.name=test -c user.email= commit -qm test; git log -1 --format=%h"
        environment = {"PATH": os.environ["PATH"]}
        return subprocess.check_output(["sh", "-ec", script], cwd=self.folder, env=environment, text=True).strip()


@pytest.fixture
def project(tmp_path):
    return Project(tmp_path)


def test_what_has_passed_runs_again_only_after_a_change_of_its_inputs(project):
    assert project.run() == ALL
    assert project.run() == []
    project.write("suite/test_b.py", "def test_b(): assert True")
    assert project.run() == ["b", "lint"]
    project.write("source.txt", "new")
    assert sorted(project.run()) == ALL
    assert sorted(project.run(KUBERNETES="1.31")) == ALL


def test_a_test_file_that_another_imports_is_an_input_of_all(project):
    project.write("suite/test_b.py", "import test_a\ndef test_b(): pass")
    project.run()
    project.write("suite/test_a.py", "def test_a1(): pass")
    assert "b" in project.run()


def test_make_test_neither_reads_nor_writes_the_record(project):
    project.run()
    before = (project.folder / "build/test-record.jsonl").read_text()
    assert project.run(record=False) == ALL
    assert (project.folder / "build/test-record.jsonl").read_text() == before


@pytest.mark.parametrize(
    ("test", "workers"),
    [
        ("(): assert False", ""),
        ("(broken): pass", ""),
        ("(): raise KeyboardInterrupt", ""),
        ("(): assert False", "-n2"),
        ("(): import os; os._exit(1)", "-n1"),
    ],
)
def test_a_file_with_a_test_that_did_not_pass_runs_again(project, test, workers):
    project.write("suite/test_a.py", f"def test_a1(): pass\ndef test_a2(): pass\n{'#' * 99}")
    project.write("suite/test_b.py", f"def test_b1(): pass\ndef test_b2{test}")
    project.run(code=1, WORKERS=workers)
    assert sorted(project.run(code=1, WORKERS=workers)) == ["b1", "b2"]


def test_a_file_that_cannot_be_imported_fails_although_all_others_have_passed(project):
    project.run()
    project.write("suite/test_c.py", "import missing")
    project.run("--failed", code=1)
    assert "Failed: integration." in project.output


def test_after_a_fix_only_the_failed_job_runs_and_the_summary_names_both_commits(project):
    project.write("suite/test_b.py", "def test_good(explored): pass\ndef test_bad(explored): open('fix').close()")
    first = project.commit()
    project.run(code=1)
    project.write("fix", "")
    second = project.commit()
    assert project.run("--failed") == ["bad"]
    assert f"3 of 3 passed on {', '.join(sorted((first, second)))}" in project.output
    assert sorted(project.run()) == ["a1", "a2", "good", "lint"]


def test_a_run_stops_between_files_when_its_time_is_over_and_the_next_one_continues(project):
    project.write("suite/test_a.py", "import time\ndef test_a1(): time.time = lambda: 4e9\ndef test_a2(): pass")
    assert project.run("--minutes=60", code=1) == ["a1", "a2", "lint"]
    assert "Remaining:\n  integration: suite/test_b.py\nbuild/" in project.output
    assert project.run() == ["b"]


def test_a_fresh_run_forgets_the_results_and_starts_the_longest_file_first(project):
    project.run()
    file = project.folder / "build/test-record.jsonl"
    slow = next(json.loads(line) for line in file.read_text().splitlines() if "test_b" in line) | {"seconds": 9999}
    file.write_text(f'{file.read_text()}{json.dumps(slow)}\n{{"part": "cut o')
    assert project.run("--fresh", "--minutes=0", code=1) == []
    assert project.run() == ["b", "a1", "a2", "lint"]


def test_the_shards_together_run_everything_once(project):
    ran = [project.run("--fresh", f"--shard={number}/3", WORKERS="-n1") for number in (1, 2, 3)]
    assert ran == [["a1", "a2"], ["b", "lint"], []]


def test_a_run_is_incomplete_if_files_change_meanwhile(project):
    project.write("suite/test_b.py", "def test_b(): open('source.txt', 'w').close()")
    project.run(code=1)
    assert "INCOMPLETE" in project.output


@pytest.mark.parametrize("flag", ["--shard=0/4", "--shard=5/4", "--shard=2", "--minutes=1h"])
def test_a_wrong_value_says_what_to_write(project, flag):
    assert project.run(flag, code=2) == []
    assert ": write " in project.output
