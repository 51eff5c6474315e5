"""Reconciles one object of any kind: observe, plan, save the status, act.

The subclasses are in controllers/.
"""

from __future__ import annotations

import asyncio
import time
from abc import ABC, abstractmethod
from dataclasses import dataclass, field
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Generic, TypeVar

import structlog

from etcd_operator.act.membership import StaleStepError
from etcd_operator.api.conditions import BlockReason
from etcd_operator.etcd.errors import EtcdError
from etcd_operator.kube.errors import AlreadyExists, Conflict, NotFound, Refused, ServerFailed, Unreachable
from etcd_operator.plan.model import (
    REQUEUE_STABLE,
    Blocker,
    Create,
    CreateCA,
    Delete,
    KubernetesStep,
    LongStep,
    Patch,
    WriteSecret,
    is_optional,
)
from etcd_operator.plan.step_names import ALL_MEMBERS, described, key_of, object_of
from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.merge_patch import merge_patch
from etcd_operator.resources.services import refusal_remedy
from etcd_operator.runtime import events
from etcd_operator.runtime.backoff import Backoff
from etcd_operator.runtime.calls import ANSWER_WITHIN, Calls
from etcd_operator.runtime.status_writer import StatusWriter

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator

    from etcd_operator.api.cluster import Json
    from etcd_operator.kube.port import Kube
    from etcd_operator.observation import Meta
    from etcd_operator.plan.model import Step
    from etcd_operator.runtime.events import Event, Recorder
    from etcd_operator.runtime.metrics import Metrics

REPORT_AGAIN = 1800.0
"""Seconds after which events are repeated while the status can't be saved. Kubernetes deletes them after an hour."""

REQUEUE_UNSAVED = 1.0
"""Seconds between two reconciles while steps are running or the status can't be saved."""

Observed = TypeVar("Observed")

log = structlog.get_logger()


def _now() -> datetime:
    return datetime.now(UTC)


@dataclass(frozen=True, slots=True)
class Decision:
    """The result of planning: the steps, the blockers, and when to reconcile next (in seconds).

    `meta` and `saved` are the object's metadata and status as they were read. `status` and `events` return the new
    status and the events, given everything that is blocked. That includes what the API server or etcd rejected.
    """

    meta: Meta
    saved: Json
    steps: tuple[Step, ...]
    blocked: tuple[Blocker, ...]
    requeue_after: float
    status: Callable[[tuple[Blocker, ...]], Json]
    events: Callable[[tuple[Blocker, ...]], list[Event]]


@dataclass(kw_only=True)
class Reconciler(ABC, Generic[Observed]):
    """Reconciles one object.

    Between reconciles it only remembers failed steps and running calls, for reporting and backoff. Planning doesn't
    depend on them: a new process makes the same plan from what it observes.
    """

    kube: Kube
    recorder: Recorder
    metrics: Metrics
    namespace: str
    name: str
    clock: Callable[[], datetime] = _now
    timer: Callable[[], float] = time.monotonic
    _backoff: Backoff = field(default_factory=Backoff)
    _status: StatusWriter = field(default_factory=StatusWriter)
    _steps: Calls[tuple[str, str], bool] = field(default_factory=Calls)
    _events: Calls[Event, None] = field(default_factory=Calls)
    _reported: frozenset[Event] = frozenset()
    _reported_since: float = 0.0

    @property
    @abstractmethod
    def kind(self) -> Kind:
        """The kind of the object."""

    @property
    def cluster(self) -> str:
        """The name of the EtcdCluster in metrics."""
        return self.name

    @abstractmethod
    async def observe(self) -> Observed:
        """Read the object and everything that planning depends on. Raises NotFound if the object is gone."""

    @abstractmethod
    def decide(self, observed: Observed, *, restricted: bool) -> Decision:
        """Decide what to do.

        `restricted` is true while the status can't be saved or a Pod is being stopped. Then only steps that need no new
        record may be planned. They are carried out even if the status can't be saved.
        """

    @abstractmethod
    async def execute(self, observed: Observed, step: Step) -> None:
        """Carry out one step. Raises KubeError, EtcdError or StaleStepError if it fails."""

    def report(self, observed: Observed, status: Json, *, saved: bool) -> None:
        """Called after each attempt to save the status, to update metrics and state that must survive a failed save."""

    async def reconcile(self) -> float:
        """Observe, plan, save the status, then act. Returns the seconds until the next reconcile.

        Raises NotFound if the object is gone, and another KubeError if a read failed or the object has changed. No step
        was carried out in these cases.
        """
        self._steps.ended()
        observed = await self.observe()
        stale = self._status.failing
        restricted = stale or self._steps.stops_pod
        decision = self.decide(observed, restricted=restricted)
        self._backoff.retain_only({key_of(step) for step in decision.steps})
        optional = {described(key_of(step)) for step in decision.steps if is_optional(step)}
        failed = (*self._backoff.blocks(self.timer()), *self._unanswered())
        blocked = (*(each for each in failed if each.action not in optional), *decision.blocked)
        status = decision.status(blocked)
        saved = await self._save_status(decision, status)
        self.report(observed, status, saved=saved)
        self._write_events(decision, decision.events(blocked) if saved else self._unsaved_events(decision, blocked))
        done = await self._act(observed, decision.steps if saved or restricted else ())
        if done or (saved and stale):
            return 0.0
        return self._next_look(decision.requeue_after if saved else max(decision.requeue_after, REQUEUE_UNSAVED))

    async def close(self) -> None:
        """Cancel running calls."""
        for calls in (self._steps, self._events, self._status):
            await calls.cancel()

    def _next_look(self, requeue_after: float) -> float:
        now = self.timer()
        tries = (self._backoff.next_try(now), self._status.next_try(now), REQUEUE_UNSAVED if self._steps else None)
        due = [seconds for seconds in tries if seconds is not None]
        return min(*due, requeue_after or REQUEUE_STABLE) if due else requeue_after

    async def _save_status(self, decision: Decision, status: Json) -> bool:
        """Save the status before the first step, so that the next reconcile can continue after a crash."""
        changes = merge_patch(decision.saved, status)
        return await self._status.save(self.kube, self.kind, self.namespace, decision.meta, changes, self.timer)

    def _unanswered(self) -> Iterator[Blocker]:
        """Return the steps that the API server hasn't answered for a long time, unless it rejected them before."""
        known = {block.action for block in self._backoff.blocks(self.timer())}
        message = "the API server has not answered yet: an admission webhook may be slow"
        for key in self._steps.slow(self.timer()):
            if (what := described(key)) not in known and key[1] != ALL_MEMBERS:
                yield Blocker(what, BlockReason.API_SERVER, message)

    def _unsaved_events(self, decision: Decision, blocked: tuple[Blocker, ...]) -> list[Event]:
        """Return the events while the status can't be saved. Nothing else shows which of them were already written."""
        now = self.timer()
        if now - self._reported_since >= REPORT_AGAIN:
            self._reported, self._reported_since = frozenset(), now
        why = self._status.why(now)
        found = [*([] if why is None else [events.unsaved(why)]), *decision.events(blocked)]
        new = [event for event in found if event.type == "Warning" and event not in self._reported]
        self._reported |= frozenset(new)
        return new

    def _write_events(self, decision: Decision, found: Iterable[Event]) -> None:
        for event in found:
            if event not in self._events:
                write = self.recorder.write(self.kind, self.namespace, decision.meta, event)
                self._events.start(event, write, self.timer())

    async def _act(self, observed: Observed, steps: Iterable[Step]) -> bool:
        """Carry out the steps that are due, in parallel. Returns whether any of them changed something.

        Changes of etcd are awaited, because only one is made at a time. Slow responses of the API server are not.
        """
        now = self.timer()
        due = {
            key_of(step): step
            for step in steps
            if self._backoff.due(key_of(step), now) and key_of(step) not in self._steps
        }
        for key, step in due.items():
            stops = isinstance(step, Delete) and step.kind is Kind.POD
            self._steps.start(key, self._try(observed, step), now, stops_pod=stops)
        slow = {key for key, step in due.items() if isinstance(step, KubernetesStep | LongStep)}
        await asyncio.gather(
            self._steps.wait(due.keys() - slow, within=None),
            self._steps.wait(slow, within=ANSWER_WITHIN),
            self._events.wait(within=ANSWER_WITHIN),
        )
        try:
            return any(self._steps.ended())
        finally:
            self._events.ended()

    async def _try(self, observed: Observed, step: Step) -> bool:
        """Carry out one step. Returns False if it failed, which is reported and retried with backoff.

        A missing response from etcd counts as a failure. The next reconcile observes whether the change was made.
        Raises NotLeading.
        """
        what, outcome, since = described(key_of(step)), "failed", self.timer()
        try:
            await self.execute(observed, step)
            outcome = "done"
        except (Conflict, NotFound):
            outcome = "conflict"
        except (EtcdError, StaleStepError) as error:
            outcome = "rejected"
            log.info("etcd rejected a step", step=what, why=step.why, error=str(error))
            block = Blocker(what, BlockReason.REJECTED_BY_ETCD, f"{step.why}: {error}")
            self._backoff.refused(key_of(step), block, self.timer(), by_etcd=True)
            return False
        except (Refused, AlreadyExists) as error:
            outcome = "rejected"
            log.warning("step rejected", step=what, why=step.why, error=error.message)
            self._backoff.refused(key_of(step), _block(step, error), self.timer())
            return False
        except (ServerFailed, Unreachable) as error:
            log.warning("step failed", step=what, why=step.why, error=error.message)
            block = Blocker(what, BlockReason.API_SERVER, error.message)
            self._backoff.failed(key_of(step), block, self.timer(), since=since, retry_after=error.retry_after)
            return False
        finally:
            self.metrics.steps.labels(self.namespace, self.cluster, type(step).__name__, outcome).inc()
        self._backoff.done(key_of(step))
        log.info("step", step=what, why=step.why, outcome=outcome)
        return True


def _block(step: Step, error: Refused | AlreadyExists) -> Blocker:
    action = described(key_of(step))
    if isinstance(error, AlreadyExists):
        message = f"{error.message}: it doesn't belong to this cluster. Delete it, or recreate it under another name"
        return Blocker(action, BlockReason.NAME_CONFLICT, message)
    missing = None
    if isinstance(step, Create | CreateCA) or (isinstance(step, WriteSecret) and step.target is None):
        missing = object_of(step)
    remedy = refusal_remedy(error.message) if isinstance(step, Create | Patch) and step.kind is Kind.SERVICE else ""
    return Blocker(action, BlockReason.REJECTED_BY_KUBERNETES, error.message + remedy, missing)
