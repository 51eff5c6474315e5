"""Converts times as specs and statuses have them: `1h30m`, `2026-11-22T12:00:00Z`."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta

from etcd_operator.durations import seconds_in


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
