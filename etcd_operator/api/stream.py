"""Typed views of `spec.backup.continuous`, and of the moment to which a restore applies the change stream."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from typing import Any, Self

from etcd_operator.api.times import duration


@dataclass(frozen=True, slots=True)
class StreamSettings:
    """How often changes are uploaded, and for how long every moment can be restored."""

    interval: timedelta
    window: timedelta

    @classmethod
    def parse(cls, spec: dict[str, Any]) -> Self:
        """Parse `spec.backup.continuous` as the API server returns it."""
        return cls(duration(spec["interval"]), duration(spec["window"]))


@dataclass(frozen=True, slots=True)
class RestoreTarget:
    """A time, a revision, or with neither the latest write."""

    time: datetime | None = None
    revision: int | None = None

    @classmethod
    def parse(cls, spec: dict[str, Any]) -> Self:
        """Parse `target` as the API server returns it."""
        time = datetime.fromisoformat(spec["time"]).astimezone(UTC) if "time" in spec else None
        return cls(time, spec.get("revision"))

    def __str__(self) -> str:
        if self.time is not None:
            return self.time.isoformat().replace("+00:00", "Z")
        return "the latest write" if self.revision is None else f"revision {self.revision}"
