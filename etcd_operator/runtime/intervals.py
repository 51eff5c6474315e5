"""When objects are reconciled and probed. The intervals grow with the number of objects. All times are in seconds."""

from __future__ import annotations

import zlib
from dataclasses import dataclass, field

ROUTINE = 5.0
"""A reconcile that requests the next one after this many seconds or more has nothing to do."""

BACKOFF_RATIO = 1 / 60
"""An object that has waited without an event or a step sleeps for this share of that time, up to `ROUTINE`."""

LONG_WAIT = 10.0
"""After this long without an event or a step, an object shares `POLLS_PER_SECOND` with all others that wait."""

POLLS_PER_SECOND, ROUTINE_PER_SECOND = 10.0, 20.0
"""The most reconciles per second for objects of a kind that wait, and for those that have nothing to do."""

PROBE_EVERY = 5.0

PROBE_BATCHES = 20
"""Clusters are probed in this many batches. Calls that are sent together take a third less CPU."""

SHORTEST_RESYNC, LONGEST_RESYNC = 30.0, 300.0
"""The limits for the time between two reconciles of a stable cluster. Within them, there is one per second in total."""

MIN_INTERVAL = 0.1
"""The minimum between two reconciles. The events caused by the first arrive in this time, and the next handles all."""

AFTER_A_STEP = 0.01
"""The same if the first has asked for the next one at once. That one reads everything again, so it awaits no event."""

Key = tuple[str, str]
"""Namespace and name."""


def until_probe(key: Key, now: float) -> float:
    """Return the time until the next probe of a cluster."""
    return _until(int(_phase(key) * PROBE_BATCHES) / PROBE_BATCHES, PROBE_EVERY, now)


def until_resync(key: Key, now: float, *, clusters: int) -> float:
    """Return the time until the next routine reconcile of a stable cluster. They are spread evenly over the period."""
    return _until(_phase(key), min(max(clusters, SHORTEST_RESYNC), LONGEST_RESYNC), now)


def _phase(key: Key) -> float:
    """Return a number from 0 to 1 that is always the same for an object."""
    return zlib.crc32("/".join(key).encode()) % 1000 / 1000


def _until(phase: float, period: float, now: float) -> float:
    return MIN_INTERVAL + (phase * period - now - MIN_INTERVAL) % period


@dataclass(slots=True)
class Polling:
    """The objects of one kind that are reconciled again and again, because no probe can stand in for that."""

    _waiting: set[Key] = field(default_factory=set)
    _routine: set[Key] = field(default_factory=set)

    def delay(self, key: Key, requested: float, *, waited: float) -> float:
        """Return the time until the next reconcile of an object that has `waited` without an event or a step."""
        self.forget(key)
        if requested >= LONGEST_RESYNC:
            return requested
        delay = max(requested, min(ROUTINE, waited * BACKOFF_RATIO))
        if delay >= ROUTINE:
            self._routine.add(key)
            return max(delay, len(self._routine) / ROUTINE_PER_SECOND * (0.75 + _phase(key) / 2))
        if waited < LONG_WAIT:
            return delay
        self._waiting.add(key)
        return max(delay, len(self._waiting) / POLLS_PER_SECOND)

    def forget(self, key: Key) -> None:
        """Stop counting an object."""
        self._waiting.discard(key)
        self._routine.discard(key)
