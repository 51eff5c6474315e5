"""Runs simulations in as many processes as there are CPUs.

A simulation never waits for anything but the CPU.
"""

from __future__ import annotations

import asyncio
import gc
import os
import time
from concurrent.futures import ProcessPoolExecutor
from dataclasses import dataclass, field
from multiprocessing import get_context
from typing import TYPE_CHECKING

from tests.simulation import interruptions, scenarios
from tests.simulation.caches import cached
from tests.simulation.explore import Explorer, Tally
from tests.simulation.prepare import prepare_process

if TYPE_CHECKING:
    from collections.abc import Iterable
    from concurrent.futures import Future


@dataclass(frozen=True, slots=True)
class Job:
    """A scenario to explore or to interrupt, by name: a job is sent to another process."""

    name: str

    def __str__(self) -> str:
        return self.name

    def run(self, explorer: Explorer) -> None:
        """Run the scenario. Raises Violated."""
        if self.name in interruptions.ALL:
            explorer.interrupt(*interruptions.ALL[self.name])
        else:
            explorer.explore(next(found for found in scenarios.ALL if found.name == self.name))


@dataclass(slots=True)
class JobPool:
    """The processes, and the jobs that they run. `moments` and `rotation` are those of the Explorer."""

    jobs: Iterable[Job]
    moments: int | None
    rotation: int
    _pool: ProcessPoolExecutor = field(init=False)
    _results: dict[Job, Future[Tally]] = field(init=False)

    def __post_init__(self) -> None:
        self._pool = ProcessPoolExecutor(os.cpu_count(), mp_context=get_context("spawn"), initializer=prepare_process)
        self._results = {job: self._pool.submit(_explored, job, self.moments, self.rotation) for job in self.jobs}

    def result(self, job: Job) -> Tally:
        """Wait for a job, and return what was tried. Raises Violated if something went wrong."""
        return self._results[job].result()

    def shutdown(self) -> None:
        """Cancel the jobs that haven't started, and stop the processes."""
        self._pool.shutdown(cancel_futures=True)


def _explored(job: Job, moments: int | None, rotation: int) -> Tally:
    loop, began = asyncio.new_event_loop(), time.process_time()
    # A job needs almost all of its objects until it ends. Collecting the others would take an eighth of the time.
    gc.disable()
    try:
        explorer = Explorer(loop, moments=moments, rotation=rotation)
        with cached():
            job.run(explorer)
    finally:
        gc.enable()
        gc.collect()
        loop.close()
    explorer.tally.seconds = time.process_time() - began
    return explorer.tally
