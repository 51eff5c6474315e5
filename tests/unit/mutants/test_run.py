"""What `make mutants` prints for a small operator with two guards, one of which has a test."""

from __future__ import annotations

from typing import TYPE_CHECKING

from tests.mutants.__main__ import main
from tests.mutants.mutation import mutations

if TYPE_CHECKING:
    from pathlib import Path

    import pytest

SMALL = "def may(voters):\n    return voters > 1 and voters < 8\n"
TEST = "from etcd_operator.plan.small import may\n\ndef test_the_last_stays():\n    assert not may(1)\n"
TESTED, UNTESTED = mutations(
    "plan/small.py", ("the last stays", "voters > 1 and ", ""), ("seven are enough", " and voters < 8", "")
)


def a_tree(folder: Path, test: str) -> Path:
    """Create an operator with two guards and its only test. Return its folder."""
    files = {
        "etcd_operator/__init__.py": "",
        "etcd_operator/plan/__init__.py": "",
        "etcd_operator/plan/small.py": SMALL,
        "tests/unit/plan/test_small.py": test,
        "pyproject.toml": '[tool.pytest.ini_options]\npythonpath = ["."]\n',
    }
    for name, text in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text)
    return folder


def test_a_caught_mutation_is_printed_with_the_test_that_failed(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    assert main(["--jobs", "1"], tree=a_tree(tmp_path, TEST), known=[TESTED]) == 0
    row, *_, total = capsys.readouterr().out.splitlines()
    assert row.split() == ["caught", "plan/small.py", "the", "last", "stays", "test_small.py::test_the_last_stays"]
    assert total.startswith("1 of 1 caught")


def test_the_command_fails_if_no_test_notices_a_missing_guard(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    tree = a_tree(tmp_path, TEST)
    assert main(["--jobs", "1"], tree=tree, known=[UNTESTED, TESTED]) == 1
    output = capsys.readouterr().out
    assert "SURVIVED   plan/small.py" in output
    assert "1 of 2 caught" in output
    assert (tree / "etcd_operator/plan/small.py").read_text() == SMALL


def test_no_mutation_is_tried_if_tests_fail_without_one(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    tree = a_tree(tmp_path, TEST.replace("not may(1)", "may(1)"))
    assert main(["--jobs", "1"], tree=tree, known=[TESTED]) == 1
    output = capsys.readouterr().out
    assert "make them pass first" in output
    assert "caught" not in output


def test_a_mutation_that_did_not_start_in_time_does_not_count_as_caught(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    assert main(["--jobs", "1", "--within", "0"], tree=a_tree(tmp_path, TEST), known=[TESTED]) == 1
    assert "0 of 1 caught" in capsys.readouterr().out


def test_a_recorded_test_runs_first_and_decides_nothing(tmp_path, capsys):
    earlier = TEST.replace("the_last_stays", "one_is_too_few")
    tree = a_tree(tmp_path, TEST)

    def run(test, *options):
        (tree / "tests/unit/plan/test_small.py").write_text(test)
        return main(["--jobs", "1", *options], tree=tree, known=[TESTED]), capsys.readouterr().out.partition("\n")[0]

    assert run(TEST, "--record")[0] == 0
    assert run(earlier + TEST)[1].endswith("test_the_last_stays")
    weakened = TEST.replace("not may(1)", "may(3)")
    assert run(earlier + weakened)[1].endswith("test_one_is_too_few")
    assert run(earlier)[1].endswith("test_one_is_too_few")
    assert run(weakened)[0] == 1
