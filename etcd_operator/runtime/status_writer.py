"""Saves the status of an object and tracks whether that fails."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING

import structlog

from etcd_operator.api.conditions import BlockReason
from etcd_operator.kube.errors import Refused, ServerFailed, Unreachable
from etcd_operator.kube.port import Precondition
from etcd_operator.plan.model import Blocker
from etcd_operator.runtime.backoff import Backoff
from etcd_operator.runtime.calls import ANSWER_WITHIN, Calls

if TYPE_CHECKING:
    from collections.abc import Callable

    from etcd_operator.kube.port import Json, Kube
    from etcd_operator.observation import Meta
    from etcd_operator.resources.kinds import Kind

_SAVE = ("save", "status")

log = structlog.get_logger()


@dataclass(slots=True)
class StatusWriter:
    """Saves the status of one object, with backoff on failure. Times are seconds of one monotonic clock.

    `has_changed` is whether the last save has changed the object. It hasn't if an older CRD drops all that is new.
    """

    has_changed: bool = False
    _backoff: Backoff = field(default_factory=Backoff)
    _calls: Calls[tuple[str, str], bool] = field(default_factory=Calls)

    @property
    def failing(self) -> bool:
        """Return whether the last update failed or is still running, so that the saved status is out of date."""
        return bool(self._calls) or self._backoff.next_try(0.0) is not None

    def why(self, now: float) -> str | None:
        """Return why the status can't be saved, once that has lasted for some seconds."""
        if any(True for _ in self._calls.slow(now)):
            return "the API server has not answered yet"
        return next((block.message for block in self._backoff.blocks(now)), None)

    def next_try(self, now: float) -> float | None:
        """Return the seconds until the next attempt, or None if the last one didn't fail."""
        return self._backoff.next_try(now)

    async def save(
        self, kube: Kube, kind: Kind, namespace: str, meta: Meta, changes: Json, timer: Callable[[], float]
    ) -> bool:
        """Merge `changes` into the status, if there are any. Returns whether the saved status is now up to date.

        A slow response is handled by the next call. Raises Conflict if the object has changed, NotFound if it is gone,
        and NotLeading.
        """
        self._calls.ended()
        if self._calls:
            return False
        self.has_changed = bool(changes)
        if not changes:
            self._backoff.done(_SAVE)
            return True
        if not self._backoff.due(_SAVE, timer()):
            return False
        self._calls.start(_SAVE, self._patch(kube, kind, namespace, meta, changes, timer), timer())
        await self._calls.wait([_SAVE], within=ANSWER_WITHIN)
        return any(self._calls.ended())

    async def cancel(self) -> None:
        """Cancel a running update."""
        await self._calls.cancel()

    async def _patch(
        self, kube: Kube, kind: Kind, namespace: str, meta: Meta, changes: Json, timer: Callable[[], float]
    ) -> bool:
        held, since = Precondition(meta.uid, meta.resource_version), timer()
        try:
            saved = await kube.patch(kind, namespace, meta.name, {"status": changes}, precondition=held, status=True)
        except (Refused, ServerFailed, Unreachable) as error:
            log.warning("the status can't be saved", error=error.message)
            if isinstance(error, Refused):
                self._backoff.refused(
                    _SAVE, Blocker("save", BlockReason.REJECTED_BY_KUBERNETES, error.message), timer()
                )
            else:
                block = Blocker("save", BlockReason.API_SERVER, error.message)
                self._backoff.failed(_SAVE, block, timer(), since=since, retry_after=error.retry_after)
            return False
        self.has_changed = saved["metadata"]["resourceVersion"] != meta.resource_version
        self._backoff.done(_SAVE)
        return True
