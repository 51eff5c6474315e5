"""Waits until a check passes. Unlike waiting.py, it imports no product code, so the drill can use it."""

import time
from collections.abc import Callable
from typing import TypeVar

from e2e.support.kube import KubeError

T = TypeVar("T")

DEADLINE = 180.0
"""Default timeout in seconds. It is long because machines may be busy, and these tests don't measure time."""

NOT_YET = (AssertionError, LookupError, KubeError)
"""What a check may raise before it passes: a failed assertion, a missing field, or a server that doesn't respond."""


def eventually(
    check: Callable[[], T],
    *,
    within: float = DEADLINE,
    every: float = 0.2,
    not_yet: tuple[type[Exception], ...] = NOT_YET,
) -> T:
    """Call `check` until it raises nothing, and return its result. `every` is the pause in seconds.

    Raises AssertionError with the last and the first error if `check` still fails after `within` seconds.
    """
    deadline = time.monotonic() + within
    first = ""
    while True:
        try:
            return check()
        except not_yet as error:
            last = _describe(error)
            first = first or last
            if time.monotonic() > deadline:
                earlier = "" if first == last else f"\nat first: {first}"
                raise AssertionError(f"not within {within:.0f} s: {last}{earlier}") from error
        time.sleep(every)


def _describe(error: BaseException) -> str:
    name = type(error).__name__
    return f"{name}: {error}" if isinstance(error, LookupError) else str(error) or name
