"""`kubectl-etcd`: runs the command line, and turns every failure into a message and an exit code."""

from __future__ import annotations

import os
import signal
import sys
import threading
from contextlib import suppress

import click

from kubectl_etcd import interruption
from kubectl_etcd.cli import app
from kubectl_etcd.errors import PluginError
from kubectl_etcd.terminal import complain

_ENDING = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP, signal.SIGQUIT)


class _Signalled(BaseException):
    """Unwinds the command, which stops its processes and removes its files. The argument is the signal."""


def main() -> None:
    """Run the command that `sys.argv` names."""
    for number in _ENDING:
        signal.signal(number, _end)
    sys.unraisablehook = _repeat_signal
    try:
        code = run(sys.argv[1:])
    except _Signalled as ending:
        with suppress(OSError):  # the terminal may be gone
            interruption.report()
        # A normal exit joins the pool's threads, and hangs if the signal interrupted the start of one.
        with suppress(OSError):
            sys.stdout.flush()
        os._exit(128 + ending.args[0])
    sys.exit(code)


def run(arguments: list[str]) -> int:
    """Run a command and return its exit code."""
    try:
        return int(app.main(arguments, prog_name="kubectl etcd", standalone_mode=False) or 0)
    except click.ClickException as error:
        error.show()
        return error.exit_code
    except PluginError as error:
        complain(str(error))
    except click.Abort:
        complain("the prompt wasn't answered, so nothing was changed")
    except Exception as error:
        if isinstance(error.__context__, _Signalled):  # Python wraps it while it creates a class
            raise error.__context__ from None
        if os.environ.get("KUBECTL_ETCD_DEBUG"):
            raise
        complain(
            f"unexpected {type(error).__name__}: {error}\nPlease report this bug. Set KUBECTL_ETCD_DEBUG=1 to see the "
            "traceback."
        )
    return 1


def _end(number: int, _frame: object) -> None:
    """End with the exit code of a signal, after kubectl's processes have been stopped."""
    for each in _ENDING:  # a second Ctrl-C would interrupt the removal of a key
        signal.signal(each, signal.SIG_IGN)
    raise _Signalled(number)


def _repeat_signal(dropped: sys.UnraisableHookArgs) -> None:
    """Send a signal again that has arrived in a finalizer, once Python no longer drops its exception."""
    if not isinstance(dropped.exc_value, _Signalled):
        sys.__unraisablehook__(dropped)
        return
    for number in _ENDING:
        signal.signal(number, _end)
    threading.Timer(0.05, signal.pthread_kill, (threading.get_ident(), dropped.exc_value.args[0])).start()


if __name__ == "__main__":
    main()
