"""When routine maintenance may begin."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_operator.api.conditions import BlockReason
from etcd_operator.plan.model import Blocker
from etcd_operator.plan.schedule import ScheduleError, latest_slot

if TYPE_CHECKING:
    from collections.abc import Iterator
    from datetime import datetime, timedelta

    from etcd_operator.plan.state import ClusterState


def now(state: ClusterState) -> datetime:
    """Return the time of the observation as the status stores it."""
    return state.observed.at.replace(microsecond=0)


def is_recent(state: ClusterState, time: datetime | None, within: timedelta) -> bool:
    """Return whether `time` is less than `within` away. A clock that was set back delays nothing beyond that."""
    return time is not None and abs(now(state) - time) < within


def is_open(state: ClusterState) -> bool:
    """Return whether the cluster has `spec.maintenance`, and its window is open. An invalid one never is."""
    settings = state.spec.maintenance
    if settings is None or settings.window is None:
        return settings is not None
    window = settings.window
    try:
        return now(state) < latest_slot(window.schedule, window.time_zone, now(state)) + window.duration
    except ScheduleError:
        return False


def window_blockers(state: ClusterState) -> Iterator[Blocker]:
    """Report a window that never opens."""
    window = None if state.spec.maintenance is None else state.spec.maintenance.window
    if window is None:
        return
    for schedule, zone, what, way in (
        ("@daily", window.time_zone, f'timeZone "{window.time_zone}" is unknown', "use a name such as Europe/Berlin"),
        (window.schedule, "Etc/UTC", f'schedule "{window.schedule}" never matches', 'write "0 2 * * *" for 2:00 daily'),
    ):
        try:
            latest_slot(schedule, zone, now(state))
        except ScheduleError:
            message = f"the window never opens, because maintenance.window.{what}: {way}"
            yield Blocker("schedule maintenance", BlockReason.INVALID_WINDOW, message)
