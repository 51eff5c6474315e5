"""The typed view of `spec.maintenance`. The CRD validates and sets defaults."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Self

from etcd_operator.api.times import duration

if TYPE_CHECKING:
    from datetime import timedelta

DEFRAG_ABOVE_PERCENT = 50
"""The default of the CRD. A cluster without `spec.maintenance` gets a warning above it."""


@dataclass(frozen=True, slots=True)
class Window:
    """When routine maintenance may begin: for `duration` after each time of the cron `schedule`."""

    schedule: str
    duration: timedelta
    time_zone: str


@dataclass(frozen=True, slots=True)
class MaintenanceSettings:
    """What the operator does on its own. Without a `window`, it may at any time."""

    window: Window | None
    defrag_above_percent: int
    compact_on_no_space: bool
    replace_corrupt: bool
    rebalance: bool = False

    @classmethod
    def parse(cls, spec: dict[str, Any]) -> Self:
        """Parse `spec.maintenance` as the API server returns it."""
        window = spec.get("window")
        return cls(
            window=window and Window(window["schedule"], duration(window["duration"]), window["timeZone"]),
            defrag_above_percent=spec["defragAbovePercent"],
            compact_on_no_space=spec["compactOnNoSpace"],
            replace_corrupt=spec["replaceCorrupt"],
            rebalance=spec.get("rebalance", False),
        )
