"""Waits until a check passes, or makes sure that it keeps passing."""

import time
from collections.abc import Callable
from typing import TypeVar

from e2e.support.kube import KubeError
from etcd_operator.etcd.errors import EtcdError

T = TypeVar("T")

DEADLINE = 180.0
"""Default timeout in seconds. It is long because machines may be busy, and these tests don't measure time."""

NOT_YET = (AssertionError, LookupError, KubeError, EtcdError)
"""What a check may raise before it passes: a failed assertion, a missing field, or a server that doesn't respond."""


def eventually(check: Callable[[], T], *, within: float = DEADLINE, every: float = 0.2) -> T:
    """Call `check` until it raises nothing, and return its result. `every` is the pause in seconds.

    Raises AssertionError with the last and the first error if `check` still fails after `within` seconds.
    """
    deadline = time.monotonic() + within
    first = ""
    while True:
        try:
            return check()
        except NOT_YET as error:
            last = _describe(error)
            first = first or last
            if time.monotonic() > deadline:
                earlier = "" if first == last else f"\nat first: {first}"
                raise AssertionError(f"not within {within:.0f} s: {last}{earlier}") from error
        time.sleep(every)


def throughout(check: Callable[[], object], *, seconds: float, every: float = 0.5) -> None:
    """Call `check` repeatedly for `seconds`. Its first error is raised at once."""
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline:
        check()
        time.sleep(every)


def _describe(error: BaseException) -> str:
    name = type(error).__name__
    return f"{name}: {error}" if isinstance(error, LookupError) else str(error) or name
