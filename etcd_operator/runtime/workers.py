"""Runs one worker task per object, so that a slow object never delays another.

A limited number of objects is reconciled at the same time. Objects that have changed get most turns.
"""

from __future__ import annotations

import asyncio
import contextlib
import time
import zlib
from dataclasses import dataclass, field
from math import inf
from typing import TYPE_CHECKING, Protocol

import structlog

from etcd_operator.cancellation import cancellable, deadline, finish, stop
from etcd_operator.kube.errors import KubeError, NotFound
from etcd_operator.resources.kinds import Kind
from etcd_operator.runtime.slots import Slots

if TYPE_CHECKING:
    from collections.abc import Callable, Container

    from etcd_operator.kube.port import Json, Kube
    from etcd_operator.runtime.metrics import Metrics

FIRST_RETRY, LAST_RETRY = 0.5, 15.0
"""The first and the longest delay after a failed reconcile, in seconds. The delay doubles in between."""

MIN_INTERVAL = 0.1
"""Minimum seconds between two reconciles.

The events caused by the first one arrive in this time, and the next handles them all.
"""

RESYNC = 30.0
"""Default seconds between two lists of all objects, which make up for lost watch events."""

ROUTINE = 5.0
"""A reconcile that requests the next one after this many seconds or more has nothing to do."""

BACKOFF_RATIO = 1 / 60
"""An object that has waited without an event or a step sleeps for this share of that time, up to `ROUTINE`."""

RESYNCS_PER_SECOND = 50.0
"""The most routine reconciles per second, for all objects of a kind together."""

Key = tuple[Kind, str, str]
"""Kind, namespace and name."""

log = structlog.get_logger()


class SupportsReconcile(Protocol):
    """What a worker runs repeatedly."""

    @property
    def cluster(self) -> str:
        """The name of the EtcdCluster in metrics."""

    async def reconcile(self) -> float:
        """Reconcile once. Returns the seconds until the next time, or infinity. Raises NotFound."""

    async def close(self) -> None:
        """Release all resources."""


@dataclass(slots=True)
class _Worker:
    wake: asyncio.Event = field(default_factory=asyncio.Event)
    urgent: bool = False
    active_at: float = field(default_factory=lambda: asyncio.get_running_loop().time())

    def stretched(self, delay: float) -> float:
        """Return the delay that a reconcile has requested, or a longer one if the object has been waiting for long."""
        now = asyncio.get_running_loop().time()
        if not 0 < delay < ROUTINE:
            self.active_at = now
        return max(delay, min(ROUTINE, (now - self.active_at) * BACKOFF_RATIO))


class Workers:
    """The workers for all objects of one kind, while this replica leads.

    `wanted` returns whether a listed object needs a worker. `retain_only` is called with the UIDs of all objects after
    each complete list, to drop data about deleted ones. `slots` may be shared with other kinds. Only objects that
    match the selector `fields` are listed.
    """

    def __init__(  # noqa: PLR0913 - most have defaults
        self,
        kube: Kube,
        kind: Kind,
        *,
        start: Callable[[str, str], SupportsReconcile],
        namespaces: tuple[str, ...],
        metrics: Metrics,
        wanted: Callable[[Json], bool] = lambda _: True,
        retain_only: Callable[[Container[str]], None] = lambda _: None,
        slots: Slots[Key] | None = None,
        resync: float = RESYNC,
        fields: str = "",
    ) -> None:
        self._kube = kube
        self._resync_after = resync
        self._kind = kind
        self._fields = fields
        self._wanted = wanted
        self._start = start
        self._namespaces = namespaces or (None,)
        self._metrics = metrics
        self._retain_only = retain_only
        self._workers: dict[tuple[str, str], _Worker] = {}
        self._tasks: set[asyncio.Task[None]] = set()  # includes workers that are closing
        self._slots = Slots[Key]() if slots is None else slots
        self._leading = False

    def wake(self, namespace: str, name: str, *, changed: bool = True) -> None:
        """Reconcile the object now. If it has `changed`, it is queued as urgent.

        Does nothing while another replica leads.
        """
        if not self._leading:
            return
        worker = self._workers.get((namespace, name))
        if worker is None:
            task = asyncio.create_task(self._run(namespace, name), name=f"{self._kind.value.kind} {namespace}/{name}")
            self._workers[namespace, name] = worker = _Worker()
            self._tasks.add(task)
            task.add_done_callback(self._tasks.discard)
        worker.wake.set()
        if changed:
            worker.urgent, worker.active_at = True, asyncio.get_running_loop().time()
            self._slots.hurry((self._kind, namespace, name))

    async def lead(self) -> None:
        """Run the workers until cancelled. All of them have stopped when this returns."""
        self._leading = True
        try:
            while True:
                with cancellable():
                    await self._resync()
                await asyncio.sleep(self._resync_after)
        finally:
            self._leading = False
            try:
                await stop(self._tasks)
            finally:
                self._workers.clear()
                if self._kind is Kind.CLUSTER:
                    self._metrics.forget_all()

    async def _resync(self) -> None:
        uids: set[str] = set()
        all_listed = True
        for namespace in self._namespaces:
            try:
                async for page in self._kube.pages(self._kind, namespace, fields=self._fields):
                    for body in page:
                        about = body["metadata"]
                        uids.add(about["uid"])
                        key = (about["namespace"], about["name"])
                        if key not in self._workers and self._wanted(body):
                            self.wake(*key, changed=False)
            except KubeError as error:
                log.warning(
                    "objects could not be listed",
                    kind=self._kind.value.kind,
                    namespace=namespace,
                    error=error.message,
                )
                all_listed = False
        if all_listed:
            self._retain_only(uids)

    async def _run(self, namespace: str, name: str) -> None:
        structlog.contextvars.bind_contextvars(namespace=namespace, **{self._kind.name.lower(): name})
        reconciler = self._start(namespace, name)
        pause = FIRST_RETRY
        try:
            while True:
                worker = self._workers[namespace, name]
                wake = worker.wake
                try:
                    async with self._slots.take((self._kind, namespace, name), urgent=worker.urgent):
                        wake.clear()
                        worker.urgent = False
                        delay = await self._timed(reconciler, namespace)
                    if delay == inf and not wake.is_set():
                        return
                    delay = worker.stretched(delay)
                    worker.urgent = worker.urgent or delay < ROUTINE
                    delay = self._spread(delay, name)
                    pause = FIRST_RETRY
                except NotFound:
                    if wake.is_set():
                        continue
                    log.info("the object is gone")
                    return
                except KubeError as error:
                    log.warning("reconcile failed", error=error.message)
                    delay = min(error.retry_after or pause, LAST_RETRY)
                    pause = min(2.0 * pause, LAST_RETRY)
                except Exception:
                    # A bug must neither end the worker nor go unnoticed.
                    log.exception("reconcile crashed")
                    delay = LAST_RETRY
                await asyncio.sleep(MIN_INTERVAL)
                with contextlib.suppress(TimeoutError):
                    async with deadline(max(delay - MIN_INTERVAL, 0.0)):
                        await wake.wait()
        finally:
            self._workers.pop((namespace, name), None)
            if self._kind is Kind.CLUSTER and self._leading:
                self._metrics.forget(namespace, name)
            await finish(reconciler.close())

    def _spread(self, delay: float, name: str) -> float:
        """Return the seconds until the next routine reconcile: longer with many clusters, and never the same."""
        if delay < ROUTINE:
            return delay
        share = 0.75 + zlib.crc32(name.encode()) % 1000 / 2000
        return max(delay, len(self._workers) / RESYNCS_PER_SECOND * share)

    async def _timed(self, reconciler: SupportsReconcile, namespace: str) -> float:
        started, outcome = time.perf_counter(), "failed"
        try:
            with cancellable():
                delay = await reconciler.reconcile()
            outcome = "done"
            return delay
        finally:
            self._metrics.reconciles.labels(namespace, reconciler.cluster, outcome).inc()
            self._metrics.reconcile_seconds.observe(time.perf_counter() - started)
