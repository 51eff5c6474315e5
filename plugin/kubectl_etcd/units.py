"""Times, durations and counts as people read and write them."""

from __future__ import annotations

import re
from datetime import datetime

from kubectl_etcd.errors import PluginError

_SECONDS = {"d": 86400, "h": 3600, "m": 60, "s": 1}


def span(seconds: float) -> str:
    """Return a duration with its two largest units, such as 3h20m."""
    rest, parts = max(int(seconds), 0), list[str]()
    for unit, length in _SECONDS.items():
        number, rest = divmod(rest, length)
        if number or parts:
            parts.append(f"{number}{unit}" if number else "")
    return "".join(parts[:2]) or "0s"


def age(time: str, now: datetime) -> str:
    """Return how long ago a time of Kubernetes was."""
    return span((now - datetime.fromisoformat(time)).total_seconds())


def seconds_of(text: str) -> int:
    """Return the seconds of a duration such as 90s, 1h30m or 2d. Raises PluginError."""
    if not re.fullmatch(r"0|([0-9]{1,5}[dhms])+", text):
        raise PluginError(f'"{text}" is not a duration: write it with units, such as 90s, 1h30m or 2d')
    return sum(int(number) * _SECONDS[unit] for number, unit in re.findall(r"(\d+)(\w)", text) if unit in _SECONDS)


def count(number: int, noun: str) -> str:
    """Return "1 member" or "2 members"."""
    return f"{number:,} {noun}{'' if number == 1 else 's'}"
