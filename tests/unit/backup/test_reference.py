"""The reference page documents all commands, states and exit codes."""

from __future__ import annotations

from pathlib import Path

import pytest

from etcd_backup.catalog.listing import State
from etcd_backup.cli import app
from etcd_backup.errors import BackupError

PAGE = Path(__file__).parents[3].joinpath("docs", "reference", "etcd-backup.md").read_text()


@pytest.mark.parametrize("error", BackupError.__subclasses__(), ids=lambda error: error.reason)
def test_each_exit_code_is_documented(error: type[BackupError]) -> None:
    assert f"\n| {error.exit_code} | `{error.reason}` | " in PAGE


def test_each_error_has_its_own_exit_code() -> None:
    errors = BackupError.__subclasses__()
    assert len({error.exit_code for error in errors} | {0, 1}) == len(errors) + 2


@pytest.mark.parametrize("command", app.commands)
def test_each_command_is_documented(command: str) -> None:
    assert f"\n| `{command} " in PAGE


@pytest.mark.parametrize("state", State)
def test_each_state_is_documented(state: State) -> None:
    assert f"\n| `{state}` | " in PAGE
