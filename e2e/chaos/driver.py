"""Injects faults one after another, undoes them, and measures how long the cluster takes to recover."""

import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from math import inf
from typing import Protocol

from e2e.chaos.cluster_state import ClusterView
from e2e.chaos.faults import (
    OF_THE_DATABASE,
    REPAIRED_WHILE_ACTIVE,
    STATUS_MAY_BE_WRONG,
    Fault,
    Kind,
    NotPossible,
    Target,
    choose_target,
)
from e2e.cluster import LocalClusterError
from e2e.cluster.progress import readable
from e2e.support.kube import KubeError

MAX_AGE = 5.0
"""Seconds for which an observation counts as current."""

SKIP_AFTER = 15.0
"""Seconds after which a fault is skipped if it isn't possible although no other one is active."""

RECOVERY_TIMEOUT = 300.0
"""Seconds after which the run ends if the cluster hasn't recovered from a fault."""

RETRY = 2.0
"""Seconds until the next attempt to undo a fault."""

TICK = 0.1
"""Seconds between two steps of the main loop."""


class FaultInjector(Protocol):
    """Injects and undoes faults: `Tools`."""

    def do(self, aim: Target) -> None:
        """Inject the fault."""

    def undo(self, aim: Target) -> None:
        """Undo the fault, if it lasts."""


class ClusterObserver(Protocol):
    """Observes the cluster: `Observer`."""

    def since(self, moment: float) -> ClusterView | None:
        """Return the last observation if it started after `moment`, otherwise None."""


@dataclass(slots=True)
class InjectedFault:
    """An injected fault. Times are on the monotonic clock; None means not yet."""

    target: Target
    holder: str
    done: float
    undone: float | None = None
    recovered: float | None = None

    @property
    def kind(self) -> Kind:
        """The kind of the fault."""
        return self.target.fault.kind

    @property
    def due(self) -> float:
        """When the fault is to be undone."""
        return self.done + self.target.fault.seconds

    @property
    def over(self) -> bool:
        """Whether the fault was undone, and the cluster has recovered."""
        return self.undone is not None and self.recovered is not None

    @property
    def recovery(self) -> float | None:
        """How many seconds the cluster took to recover, or None if it didn't.

        The time starts when the fault was undone, or with the fault if the operator repairs it while it lasts.
        """
        if self.recovered is None:
            return None
        since = self.undone if self.undone is not None and self.kind not in REPAIRED_WHILE_ACTIVE else self.done
        return self.recovered - since

    def recovered_by(self, view: ClusterView) -> bool:
        """Return whether `view` shows that the cluster has recovered from the fault."""
        if self.undone is None and self.kind not in REPAIRED_WHILE_ACTIVE:
            return False
        if view.at < (self.undone or self.done):
            return False
        match self.kind:
            case Kind.KILL_OPERATOR:
                return bool(view.leader) and view.holder != self.holder
            case Kind.CUT_OPERATOR:
                return bool(view.leader)
            case Kind.RESTORE_BACKUP | Kind.RESTORE_MOMENT | Kind.LOSE_MAJORITY:
                return view.whole and not view.voters & self.target.members
            case _:
                return view.whole


def excluded_times(records: Sequence[InjectedFault]) -> list[tuple[float, float]]:
    """Return the start and end of each fault during which the status may be wrong, on the monotonic clock."""
    return [
        (record.done, inf if record.undone is None else record.undone)
        for record in records
        if record.kind in STATUS_MAY_BE_WRONG
    ]


@dataclass(frozen=True, slots=True)
class SkippedFault:
    """A fault that was skipped, and the reason."""

    fault: Fault
    reason: str


@dataclass(slots=True)
class Driver:
    """Injects a sequence of faults. `say` gets a line about each event.

    `now` and `rest` are the monotonic clock and its sleep function.
    """

    injector: FaultInjector
    observer: ClusterObserver
    faults: Iterator[Fault]
    nodes: Sequence[str]
    say: Callable[[str], None]
    now: Callable[[], float] = time.monotonic
    rest: Callable[[float], None] = time.sleep
    records: list[InjectedFault] = field(default_factory=list)
    skipped: list[SkippedFault] = field(default_factory=list)
    _active: list[InjectedFault] = field(default_factory=list)
    _last_change: float = 0.0
    _last_active: float = 0.0

    def run(self, seconds: float) -> None:
        """Inject faults for `seconds`, or until there are no more.

        Returns when the cluster has recovered from the last one, or if it doesn't recover. Raises LocalClusterError if
        a fault can't be undone.
        """
        ends = self.now() + seconds
        upcoming, since = next(self.faults, None), self.now()
        while upcoming is not None or self._active:
            self._undo_due()
            self._check_recovery()
            now = self.now()
            if self._active:
                self._last_active = now
            if any(now - (record.undone or record.due) > RECOVERY_TIMEOUT for record in self._active):
                self.say("stopped: the cluster doesn't recover")
                return
            if upcoming is not None and now > ends:
                upcoming = None
            if upcoming is not None and now > since and self._inject_or_skip(upcoming, since):
                pause = upcoming.pause
                upcoming, since = next(self.faults, None), self.now() + pause
            self.rest(TICK)

    def _inject_or_skip(self, fault: Fault, since: float) -> bool:
        """Inject the fault if that is possible now. Return whether it was injected or skipped."""
        view = self.observer.since(max(self.now() - MAX_AGE, self._last_change))
        if view is None:
            return False
        found = choose_target(fault, view, [record.target for record in self._active], self.nodes)
        if isinstance(found, NotPossible):
            timed_out = self.now() > max(since, self._last_active) + SKIP_AFTER
            return timed_out and self._skip(fault, found.reason)
        began = self.now()
        try:
            self.injector.do(found)
        except (KubeError, LocalClusterError) as error:
            return self._skip(fault, str(error))
        except AssertionError as error:
            raise AssertionError(f"#{fault.number} {fault.kind}: {error}") from error
        self._last_change = self.now()
        done = began if fault.kind in OF_THE_DATABASE else self._last_change
        record = InjectedFault(found, view.holder, done, undone=None if fault.seconds else self._last_change)
        self.records.append(record)
        self._active.append(record)
        duration = f" for {readable(fault.seconds)}" if fault.seconds else ""
        self.say(f"#{fault.number} {fault.kind}{duration}: {found.victim}".removesuffix(": "))
        return True

    def _skip(self, fault: Fault, reason: str) -> bool:
        self.skipped.append(SkippedFault(fault, reason))
        self.say(f"#{fault.number} {fault.kind}: skipped, {reason}")
        return True

    def _undo_due(self) -> None:
        for record in self._active:
            if record.undone is not None or self.now() < record.due:
                continue
            try:
                self.injector.undo(record.target)
            except KubeError as error:
                # The fault itself can keep the API server from responding. Try again later.
                self.say(f"#{record.target.fault.number} can't be undone yet: {error}")
                self.rest(RETRY)
                continue
            record.undone = self._last_change = self.now()

    def _check_recovery(self) -> None:
        view = self.observer.since(self._last_change)
        if view is None:
            return
        for record in self._active:
            if record.recovered is None and record.recovered_by(view):
                record.recovered = view.at
                self.say(f"#{record.target.fault.number} recovered after {readable(record.recovery or 0)}")
        self._active = [record for record in self._active if not record.over]
