"""Reads the CPU time and memory of processes. For the operator, this happens in its container, on any cluster."""

import os
import select
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Self

from deploy.render import NAMESPACE
from e2e.bench.results import NotMeasuredError
from e2e.support.kube import Kube
from e2e.support.operator import CONTAINER

TICKS_PER_SECOND = 100
"""The unit of times in /proc. It doesn't depend on the kernel's own clock (man 5 proc, USER_HZ)."""

_USER, _SYSTEM = 11, 12
"""Positions of utime and stime in /proc/<pid>/stat, counted after the name of the program."""


@dataclass(frozen=True, slots=True)
class Usage:
    """What a process has used since it started."""

    cpu_seconds: float
    peak_rss_mib: float

    @classmethod
    def read(cls, kube: Kube, pod: str) -> Self:
        """Read the usage of the operator in the Pod `pod`, where it is process 1."""
        inside = ("exec", f"--namespace={NAMESPACE}", pod, f"--container={CONTAINER}", "--", "cat")
        stat, status = kube.kubectl(*inside, "/proc/1/stat"), kube.kubectl(*inside, "/proc/1/status")
        return cls(cpu_seconds(stat), peak_rss_mib(status))


def cpu_seconds(stat: str) -> float:
    """Return the user and system time from the content of /proc/<pid>/stat."""
    fields = stat.rpartition(")")[2].split()
    return (int(fields[_USER]) + int(fields[_SYSTEM])) / TICKS_PER_SECOND


def peak_rss_mib(status: str) -> float:
    """Return the peak of the resident memory from the content of /proc/<pid>/status."""
    for line in status.splitlines():
        if line.startswith("VmHWM:"):
            return round(int(line.split()[1]) / 1024, 1)
    raise NotMeasuredError("no VmHWM in /proc/<pid>/status: the process has ended")


def follow_peak_rss_mib(child: int) -> float:
    """Wait until a child process exits, and return the peak of its resident memory, except for its last 10 ms.

    `ru_maxrss` can't be used: Linux starts it at the peak of the parent.
    """
    peak = 0.0
    with os.fdopen(os.pidfd_open(child), "rb", buffering=0) as exited, suppress(NotMeasuredError):
        while not select.select([exited], [], [], 0.01)[0]:
            peak = peak_rss_mib(Path(f"/proc/{child}/status").read_text())
    return peak
