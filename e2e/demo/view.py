"""Shows the status of the cluster while it starts: members, plan and conditions."""

from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from types import MappingProxyType
from typing import Final, Protocol

from rich.console import Console, Group, RenderableType
from rich.live import Live
from rich.table import Table
from rich.text import Text

from e2e.support.kube import Json

_COLOURS: Final[Mapping[str, str]] = MappingProxyType({"True": "green", "False": "dim", "Unknown": "yellow"})
_TROUBLE: Final = frozenset({"Blocked", "Degraded"})


class View(Protocol):
    """Shows the status of a cluster."""

    def show(self, status: Json, *, seconds: float) -> None:
        """Show the status as it was `seconds` after the cluster was applied."""


class LiveView:
    """Tables on a terminal that are updated in place."""

    def __init__(self, live: Live) -> None:
        self._live = live

    def show(self, status: Json, *, seconds: float) -> None:
        """Update the tables."""
        self._live.update(tables(status, seconds=seconds), refresh=True)


class PlainView:
    """Prints a line for each change of the plan, for logs."""

    def __init__(self, console: Console) -> None:
        self._console = console
        self._shown = ""

    def show(self, status: Json, *, seconds: float) -> None:
        """Print the plan if it differs from the last one."""
        if "plan" in status and (line := _plan(status)) != self._shown:
            self._console.print(f"{seconds:5.1f} s  {line}", markup=False, highlight=False, soft_wrap=True)
            self._shown = line


@contextmanager
def view(console: Console) -> Iterator[View]:
    """Yield tables if the output is a terminal, otherwise lines."""
    if not console.is_terminal:
        yield PlainView(console)
        return
    with Live(console=console, auto_refresh=False) as live:
        yield LiveView(live)


def tables(status: Json, *, seconds: float) -> RenderableType:
    """Return the status as tables of members, plan and conditions."""
    members = Table("MEMBER", "PHASE", "ROLE", "VERSION", "NODE", "", box=None, pad_edge=False)
    for member in status.get("members", ()):
        last = Text("leader", style="bold") if member.get("leader") else Text(member.get("message", ""), style="dim")
        members.add_row(*(member.get(key, "") for key in ("name", "phase", "role", "version", "node")), last)
    conditions = Table("CONDITION", "STATUS", "REASON", "MESSAGE", box=None, pad_edge=False)
    for each in status.get("conditions", ()):
        colour = "red" if each["type"] in _TROUBLE and each["status"] == "True" else _COLOURS[each["status"]]
        conditions.add_row(each["type"], Text(each["status"], style=colour), each["reason"], each["message"])
    title = Text(f"{status.get('phase', 'Waiting for the operator')}, {seconds:.1f} s", style="bold")
    return Group(title, "", members, "", Text(_plan(status)), "", conditions)


def _plan(status: Json) -> str:
    plan = status.get("plan")
    return f"Plan: {plan['action']}, {plan['message']}" if plan else "Plan: none yet"
