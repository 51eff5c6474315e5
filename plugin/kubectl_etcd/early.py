"""Starts kubectl for `status` before the command line is parsed: importing the parser takes as long as that start.

The flags are only a guess. The process sends no request on its own, and is used only if the parser finds the same ones.
"""

from __future__ import annotations

from itertools import pairwise
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from kubectl_etcd.kubectl import Kubectl

PASSED_ON = ("kubeconfig", "context", "cluster", "user", "as", "as-group")
"""The flags that kubectl gets, in their order."""

_started: list[Kubectl] = []


def guess(arguments: list[str]) -> tuple[list[str], str | None]:
    """Return kubectl's flags and the namespace."""
    words = [part for each in arguments for part in (each.split("=", 1) if each.startswith("--") else [each])]
    pairs = list(pairwise(words))
    flags = [f"--{flag}={value}" for flag in PASSED_ON for name, value in pairs if name == f"--{flag}"]
    return flags, next((value for name, value in reversed(pairs) if name in {"-n", "--namespace"}), None)


def start(arguments: list[str]) -> None:
    """Start kubectl if this looks like `status`. A failure is reported when the command starts it again."""
    if "status" in arguments and {"-h", "--help", "__complete", "--"}.isdisjoint(arguments):
        from kubectl_etcd.errors import PluginError
        from kubectl_etcd.kubectl import Kubectl

        _started.append(Kubectl(*guess(arguments)))
        try:
            _started[-1].connect()
        except PluginError:
            stop()


def take(flags: list[str], namespace: str | None) -> Kubectl | None:
    """Return the kubectl that was started with exactly these settings. The caller must close it."""
    if _started and (list(_started[-1].flags), _started[-1].given_namespace) == (flags, namespace):
        return _started.pop()
    return None


def stop() -> None:
    """Stop a kubectl that no command has taken."""
    while _started:
        _started.pop().close()
