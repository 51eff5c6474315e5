"""Shows what is running and how long it usually takes: live on a terminal, otherwise as plain lines."""

import sys
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Final, Protocol

from rich.console import Console
from rich.progress import Progress, SpinnerColumn, TaskID, TextColumn, TimeElapsedColumn


class Display(Protocol):
    """Shows steps to the user."""

    def begin(self, title: str, usually: str) -> TaskID:
        """Show that the step `title` has started."""

    def end(self, step: TaskID, title: str, outcome: str) -> None:
        """Show the outcome of a step."""

    def note(self, text: str) -> None:
        """Show a line that doesn't belong to a step."""


class LiveDisplay:
    """Shows a spinner and the elapsed time for each running step, on a terminal."""

    def __init__(self, console: Console) -> None:
        self._progress = Progress(
            SpinnerColumn(),
            TextColumn("{task.description}"),
            TimeElapsedColumn(),
            TextColumn("[dim]{task.fields[usually]}"),
            console=console,
            transient=True,
        )
        self._running: set[TaskID] = set()
        self._lock = threading.Lock()

    def begin(self, title: str, usually: str) -> TaskID:
        """Add a spinner. The first one starts the live display."""
        with self._lock:
            if not self._running:
                self._progress.start()
            step = self._progress.add_task(title, total=None, usually=usually)
            self._running.add(step)
            return step

    def end(self, step: TaskID, title: str, outcome: str) -> None:
        """Replace the spinner with a line. The last one stops the live display, so that others can print."""
        with self._lock:
            self._progress.remove_task(step)
            self._progress.console.print(f"{title}: {outcome}", highlight=False)
            self._running.discard(step)
            if not self._running:
                self._progress.stop()

    def note(self, text: str) -> None:
        """Print a line above the spinners."""
        self._progress.console.print(text, highlight=False)


class PlainDisplay:
    """Prints a line when a step starts and when it ends."""

    def __init__(self, console: Console) -> None:
        self._console = console

    def begin(self, title: str, usually: str) -> TaskID:
        """Print the title and the usual duration."""
        self.note(f"{title} … {usually}".rstrip())
        return TaskID(0)

    def end(self, step: TaskID, title: str, outcome: str) -> None:  # noqa: ARG002 - plain lines need no ID
        """Print the title and the outcome."""
        self.note(f"{title}: {outcome}")

    def note(self, text: str) -> None:
        """Print a line with the current time."""
        self._console.print(f"{time.strftime('%H:%M:%S')} {text}", highlight=False, soft_wrap=True, markup=False)


def _choose() -> Display:
    console = Console(file=sys.stderr, emoji=False)  # the tag of an image can be the name of an emoji
    return LiveDisplay(console) if console.is_terminal else PlainDisplay(console)


# Steps run in parallel threads, but a terminal can have only one live display. So they share this one.
_display: Final[Display] = _choose()


@contextmanager
def step(title: str, *, usually: float = 0) -> Iterator[None]:
    """Show `title` as a running step during the block. `usually` is its duration in seconds, or 0 if it is short."""
    shown = _display.begin(title, f"usually {readable(usually)}" if usually else "")
    began = time.monotonic()
    outcome = "failed after"
    try:
        yield
        outcome = "done in"
    finally:
        _display.end(shown, title, f"{outcome} {readable(time.monotonic() - began)}")


def note(text: str) -> None:
    """Show a line to the user."""
    _display.note(text)


def readable(seconds: float) -> str:
    """Return a duration as text: `0.4 s`, `12 s`, `1 min 15 s`."""
    if seconds < 10:
        return f"{seconds:.1f} s"
    minutes, rest = divmod(round(seconds), 60)
    if not minutes:
        return f"{rest} s"
    return f"{minutes} min {rest} s" if rest else f"{minutes} min"
