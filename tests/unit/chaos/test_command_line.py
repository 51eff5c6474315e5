"""The command line of the chaos test."""

from collections.abc import Sequence

import pytest
import typer
from typer.testing import CliRunner

from e2e.chaos.__main__ import app, conclude
from e2e.chaos.driver import InjectedFault
from e2e.chaos.faults import Fault, Kind, Target
from e2e.chaos.operations import Violation
from e2e.chaos.results import Result
from e2e.chaos.status_checks import Verdict

HALF_AN_HOUR = 1800


def test_an_unknown_kind_of_fault_is_rejected_with_a_list_of_all_kinds() -> None:
    answer = CliRunner().invoke(app, ["--only", "earthquake"])
    assert answer.exit_code == 2
    for kind in Kind:
        assert str(kind).split()[-1] in answer.output


def test_a_run_must_last_at_least_one_second() -> None:
    assert CliRunner().invoke(app, ["--seconds", "0"]).exit_code == 2


def result(*, faults: int = 60, violations: Sequence[Violation] = ()) -> Result:
    record = InjectedFault(Target(Fault(1, Kind.KILL, 0.0, 1.0, 0.5), pod="orders-x"), "", 10.0, 10.0, 12.0)
    return Result(
        seed="s",
        seconds=HALF_AN_HOUR,
        records=(record,) * faults,
        skipped=(),
        operations=(),
        recovered_after=1.0,
        violations=violations,
        status_checks=Verdict(compared=3000),
    )


def code(found: Result, *, seconds: int = HALF_AN_HOUR, chosen: bool = False) -> int:
    """Return the exit code of the command."""
    try:
        conclude(found, seconds=seconds, chosen=chosen)
    except typer.Exit as ended:
        return ended.exit_code
    return 0


def test_a_run_without_violations_exits_with_0() -> None:
    assert code(result()) == 0


def test_half_an_hour_with_fewer_than_60_faults_exits_with_2_and_the_reason(capsys: pytest.CaptureFixture[str]) -> None:
    assert code(result(faults=59)) == 2
    printed = capsys.readouterr().err
    assert printed == "error: the test covered too little: 59 faults in 1800 s, at least 60 are required\n"


def test_a_short_run_or_one_with_chosen_faults_has_no_minimum() -> None:
    assert code(result(faults=1), seconds=300) == 0
    assert code(result(faults=1), chosen=True) == 0


def test_a_violation_exits_with_1_even_if_there_were_too_few_faults() -> None:
    assert code(result(faults=1, violations=[Violation("it was lost")])) == 1
