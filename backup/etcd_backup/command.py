"""What all commands share: their common options, and how they end."""

from __future__ import annotations

import functools
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from etcd_backup.console import Console, Output

if TYPE_CHECKING:
    from collections.abc import Callable

    Decorator = Callable[[Any], Any]

FILE = click.Path(path_type=Path)
FOLDER = click.Path(path_type=Path, exists=True, file_okay=False, writable=True)


def combined(*added: Decorator) -> Decorator:
    """Several options as one decorator, shown in this order."""
    return lambda command: functools.reduce(lambda function, option: option(function), reversed(added), command)


def command(function: Callable[..., None]) -> click.Command:
    """A command whose expected failures end it with their exit code."""

    @functools.wraps(function)
    def run(output: str, result_file: Path | None, **values: Any) -> None:
        with Console(Output(output), result_file) as console:
            function(console, **values)

    add = combined(
        click.option(
            "-o",
            "--output",
            type=click.Choice([form.value for form in Output]),
            default="text",
            help="Form of the result.",
        ),
        click.option("--result-file", type=FILE, help="Also write the result to this file, as one line of JSON."),
    )
    return click.command(function.__name__.strip("_").replace("_", "-"))(add(run))


def timeout_option(default: str) -> Decorator:
    """The option `--timeout`."""
    return click.option(
        "--timeout", default=default, show_default=True, help="How long it may take, such as 90s or 1h30m."
    )
