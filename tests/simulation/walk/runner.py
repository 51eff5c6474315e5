"""Runs histories, also in several processes, and tells their failures apart."""

import gc
import re
import traceback
from concurrent.futures import ProcessPoolExecutor
from dataclasses import dataclass
from multiprocessing import get_context

from tests.simulation.caches import cached
from tests.simulation.invariants import Violated
from tests.simulation.walk import coverage
from tests.simulation.walk.histories import draw

_BATCH = 10

_PARTICULARS = re.compile(r"orders-(?!client|peer)[a-z0-9]{5}\b|\[.*|\b[0-9a-f]{12,16}\b|(?<=[ -])\d[\d:.TZ-]*")


@dataclass(frozen=True, slots=True)
class Result:
    """How a history has ended. `failure` is empty if it has passed."""

    failure: str
    occurred: frozenset[str]
    log: tuple[str, ...]

    @property
    def kind(self):
        """The failure without names and numbers."""
        return _PARTICULARS.sub("_", self.failure.partition(" (")[0])[:110]


def run(history):
    """Return the result of a history."""
    with cached(plans=False), coverage.recorded() as seen:
        return _run(history, seen)


def _run(history, seen):
    cluster, failure = history.new_cluster(), ""
    seen.clear()  # only the first history of a process creates its cluster
    try:
        history.run(cluster)
    except Violated as violated:
        failure = str(violated).partition("\n")[0].removeprefix("walk: ")
    except Exception as error:  # noqa: BLE001 - a finding like any other
        failure = f"{type(error).__name__} in {traceback.extract_tb(error.__traceback__)[-1].name}: {error}"
        cluster.world.tell(traceback.format_exc())
    occurred = frozenset((*seen, *(f"action {name}" for name in cluster.done)))
    return Result(failure, occurred, cluster.world.log_lines)


def run_seeds(seeds, *, processes=None):
    """Yield each seed with its result, without the log. By default, there is a process for each CPU."""
    batches = [seeds[first : first + _BATCH] for first in range(0, len(seeds), _BATCH)]
    with ProcessPoolExecutor(processes, mp_context=get_context("spawn")) as pool:
        for batch, results in zip(batches, pool.map(_run_batch, batches), strict=True):
            yield from zip(batch, results, strict=True)


def _run_batch(seeds):
    gc.collect()
    gc.freeze()  # modules and the clusters with which histories begin stay until the process ends
    gc.disable()
    with cached(plans=False), coverage.recorded() as seen:
        results = (_run(draw(seed), seen) for seed in seeds)
        return [Result(each.failure, each.occurred, ()) for each in results]
