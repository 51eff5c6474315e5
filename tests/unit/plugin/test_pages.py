"""The documentation matches the plugin's command line."""

import re
import shlex
from pathlib import Path

import click
import pytest

from kubectl_etcd.cli import app

DOCS = Path(__file__).parents[3] / "docs"
REFERENCE = DOCS / "reference" / "kubectl-etcd.md"
PAGES = [REFERENCE, *sorted((DOCS / "runbooks").glob("*.md"))]
SHOWN = sorted(
    {line for page in PAGES for line in re.findall(r"^kubectl etcd (.*?)(?: +#.*)?$", page.read_text(), re.MULTILINE)}
)


def test_the_reference_has_each_command_and_option():
    words = set(re.findall(r"[\w-]+", REFERENCE.read_text()))
    commands = {name: command for name, command in app.commands.items() if not command.hidden}
    options = [each.opts for command in commands.values() for each in command.params if isinstance(each, click.Option)]
    assert commands.keys() - words == set()
    assert [names for names in options if words.isdisjoint(names)] == []


@pytest.mark.parametrize("line", SHOWN)
def test_each_command_in_a_runbook_or_the_reference_is_accepted(line):
    name, *arguments = shlex.split(line.replace("$", ""))
    assert app.commands[name].make_context(name, arguments).args == []
