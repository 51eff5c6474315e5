"""Retries failed steps with backoff. A step that keeps failing doesn't delay the others."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable

    from etcd_operator.plan.model import Blocker

FIRST_RETRY, LAST_RETRY = 0.5, 30.0
"""The first and the longest delay after Kubernetes rejects a step, in seconds. The delay doubles in between."""

FAILURE_QUIET = 3.0
"""Seconds for which a step may fail without being rejected before that is reported. Such failures are often short."""

ETCD_RETRY, ETCD_LAST_RETRY = 0.25, 2.0
"""The same for etcd. It rejects membership changes for a few seconds after each one (etcd-behavior.md#membership)."""

ETCD_QUIET = 15.0
"""Seconds before a rejection by etcd is reported. Short ones are normal while membership changes."""


@dataclass(frozen=True, slots=True)
class _Refusal:
    block: Blocker
    pause: float
    retry_at: float
    reported_from: float


@dataclass(slots=True)
class Backoff:
    """The failed steps of one cluster and when to retry them. All times are seconds of the same monotonic clock."""

    _failures: dict[tuple[str, str], _Refusal] = field(default_factory=dict)

    def retain_only(self, planned: Collection[tuple[str, str]]) -> None:
        """Forget steps that are no longer planned."""
        self._failures = {key: refusal for key, refusal in self._failures.items() if key in planned}

    def due(self, key: tuple[str, str], now: float) -> bool:
        """Return whether a step may be tried now."""
        refusal = self._failures.get(key)
        return refusal is None or refusal.retry_at <= now

    def refused(self, key: tuple[str, str], block: Blocker, now: float, *, by_etcd: bool = False) -> None:
        """Remember that a step was rejected.

        A rejection by Kubernetes is reported immediately, one by etcd if it persists.
        """
        if not by_etcd:
            self._remember(key, block, now, reported_from=now)
            return
        before = self._failures.get(key)
        longer = before is not None and now >= before.reported_from
        pause = min(2.0 * before.pause, ETCD_LAST_RETRY) if before is not None and longer else ETCD_RETRY
        reported_from = now + ETCD_QUIET if before is None else before.reported_from
        self._failures[key] = _Refusal(block, pause, now + pause, reported_from)

    def failed(
        self, key: tuple[str, str], block: Blocker, now: float, *, since: float, retry_after: float | None = None
    ) -> None:
        """Remember that a call failed without being rejected. It is reported if that persists.

        `since` is when the call began. `retry_after` is the delay in seconds that the server asked for. It is respected
        up to `LAST_RETRY`.
        """
        self._remember(key, block, now, reported_from=since + FAILURE_QUIET, at_least=retry_after or 0.0)

    def _remember(
        self, key: tuple[str, str], block: Blocker, now: float, *, reported_from: float, at_least: float = 0.0
    ) -> None:
        before = self._failures.get(key)
        pause = FIRST_RETRY if before is None else min(2.0 * before.pause, LAST_RETRY)
        reported_from = reported_from if before is None else min(reported_from, before.reported_from)
        self._failures[key] = _Refusal(block, pause, now + max(pause, min(at_least, LAST_RETRY)), reported_from)

    def done(self, key: tuple[str, str]) -> None:
        """Forget the failures of a step that has succeeded."""
        self._failures.pop(key, None)

    def blocks(self, now: float) -> Iterable[Blocker]:
        """Return the failures to report."""
        return (refusal.block for refusal in self._failures.values() if now >= refusal.reported_from)

    def next_try(self, now: float) -> float | None:
        """Return the seconds until the next retry is due, or None if no step has failed."""
        return max(min(refusal.retry_at for refusal in self._failures.values()) - now, 0.0) if self._failures else None
