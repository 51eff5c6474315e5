"""A failed test is reported at once, and the next test of the file gets new fixtures."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    import pytest

pytest_plugins = ["pytester"]

TESTS = """
import pytest

MADE = []

@pytest.fixture(scope="session")
def machine():
    return object()

@pytest.fixture(scope="module")
def server(machine):
    MADE.append(machine)
    return len(MADE)

def test_one(server):
    assert server == 1

def test_that_breaks_it(server):
    assert server == 0

def test_two(server):
    assert server == 2
    assert len(set(MADE)) == 1

def test_three(server):
    assert server == 2
"""


def test_only_fixtures_with_module_scope_are_recreated_after_a_failure(pytester: pytest.Pytester) -> None:
    pytester.makeconftest(Path(__file__).parents[2].joinpath("conftest.py").read_text())
    pytester.makepyfile(TESTS)
    pytester.runpytest_inprocess("-p", "no:asyncio").assert_outcomes(passed=3, failed=1)


def test_a_failure_is_saved_before_the_next_test_runs(pytester, monkeypatch):
    monkeypatch.setenv("FAILURES_LOG", "failures.log")
    monkeypatch.delenv("PYTEST_XDIST_WORKER", raising=False)
    pytester.makeconftest(Path(__file__).parents[2].joinpath("conftest.py").read_text())
    pytester.makepyfile("""
        from pathlib import Path

        def test_first():
            raise KeyError("the cause")

        def test_second():
            assert "KeyError: 'the cause'" in Path("failures.log").read_text()
    """)
    pytester.runpytest_inprocess("-p", "no:asyncio").assert_outcomes(passed=1, failed=1)
