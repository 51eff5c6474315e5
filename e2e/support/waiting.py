"""Waits until a check passes, or makes sure that it keeps passing."""

import time
from collections.abc import Callable
from typing import TypeVar

from e2e.support import polling
from etcd_operator.etcd.errors import EtcdError

T = TypeVar("T")

DEADLINE = polling.DEADLINE


def eventually(check: Callable[[], T], *, within: float = DEADLINE, every: float = 0.2) -> T:
    """Like `polling.eventually`, but `check` may also raise the errors of the operator's etcd client."""
    return polling.eventually(check, within=within, every=every, not_yet=(*polling.NOT_YET, EtcdError))


def throughout(check: Callable[[], object], *, seconds: float, every: float = 0.5) -> None:
    """Call `check` repeatedly for `seconds`. Its first error is raised at once."""
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline:
        check()
        time.sleep(every)
