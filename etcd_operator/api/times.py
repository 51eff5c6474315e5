"""Converts times as specs and statuses have them: `1h30m`, `2026-11-22T12:00:00Z`."""

from __future__ import annotations

import re
from datetime import UTC, datetime, timedelta

SECONDS = {"w": 7 * 86400, "d": 86400, "h": 3600, "m": 60, "s": 1}


def seconds_in(text: str) -> int | None:
    """Return the seconds in a duration such as `90s`, `1h30m` or `4w`; None if `text` isn't a duration."""
    if not re.fullmatch(r"([0-9]{1,18}[wdhms])+", text):
        return None
    return sum(int(number) * SECONDS[unit] for number, unit in re.findall(r"([0-9]+)(.)", text))


def duration(text: str) -> timedelta:
    """Return the duration that `1h30m`, `5m` or `90s` stands for. Raises ValueError with a message for users."""
    if (seconds := seconds_in(text)) is None:
        raise ValueError(f'"{text}" is not a time: use hours, minutes and seconds, for example 1h30m or 90s')
    return timedelta(seconds=seconds)


def duration_text(time: timedelta) -> str:
    """Return `time` in whole seconds as a text that `duration` parses."""
    minutes, seconds = divmod(int(time.total_seconds()), 60)
    hours, minutes = divmod(minutes, 60)
    return "".join(f"{number}{unit}" for number, unit in ((hours, "h"), (minutes, "m"), (seconds, "s")) if number)


def timestamp(moment: datetime) -> str:
    """Return `moment` in Kubernetes' format: UTC, whole seconds."""
    return moment.astimezone(UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
