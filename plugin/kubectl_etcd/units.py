"""Times and durations as people read and write them."""

from __future__ import annotations

from datetime import datetime

from etcd_operator.durations import SECONDS, seconds_in
from kubectl_etcd.errors import PluginError

_LONGEST = 1000 * 365 * SECONDS["d"]  # dates begin with the year 1


def span(seconds: float) -> str:
    """Return a duration with its two largest units, such as 3h20m."""
    rest, parts = max(int(seconds), 0), list[str]()
    for unit in "dhms":
        number, rest = divmod(rest, SECONDS[unit])
        if number or parts:
            parts.append(f"{number}{unit}" if number else "")
    return "".join(parts[:2]) or "0s"


def age(time: str, now: datetime) -> str:
    """Return how long ago a time of Kubernetes was."""
    return span((now - datetime.fromisoformat(time)).total_seconds())


def seconds_of(text: str) -> int:
    """Return the seconds of a duration such as 90s, 1h30m or 2d. Raises PluginError."""
    seconds = 0 if text == "0" else seconds_in(text)
    if seconds is None or seconds > _LONGEST:
        raise PluginError(f'"{text}" is not a duration: write it with units, such as 90s, 1h30m or 2d')
    return seconds
