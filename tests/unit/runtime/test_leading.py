"""No worker outlives the Lease: the workers end, or the process does."""

import asyncio
import subprocess
import sys
from contextlib import suppress
from math import inf
from pathlib import Path

import pytest

from etcd_operator.kube.errors import Unreachable
from etcd_operator.runtime import leading
from tests.unit.runtime.test_workers import FakeReconciler, Harness
from tests.unit.virtual_time import run


class Lease:
    """Reports these results, one a second. Before each one, and at the end, it notes whether the worker is closed."""

    def __init__(self, reconciler, *results):
        self.reconciler, self.results, self.closed = reconciler, results, []

    async def hold(self):
        """See `LeaseThread.hold`."""
        for result in self.results:
            yield result
            self.closed.append(self.reconciler.closed)
            await asyncio.sleep(1)


def lose_the_lease(reconciler):
    """Lead, lose the Lease, and return whether the worker had closed when the replica competed again."""
    stand, lease = Harness(reconcilers={"orders": reconciler}), Lease(reconciler, True, False)  # noqa: FBT003
    stand.exists("orders")
    run(leading.lead(lease, [stand.workers], stand.metrics))
    return lease.closed[-1]


async def turns_it_into_an_error():
    try:
        await asyncio.Event().wait()
    except asyncio.CancelledError:
        raise Unreachable("no answer") from None


async def ignores_it_and_waits():
    with suppress(asyncio.CancelledError):
        await asyncio.Event().wait()
    await asyncio.Event().wait()


async def has_a_child_that_fails():
    await asyncio.gather(turns_it_into_an_error())


@pytest.mark.parametrize("reconcile", [turns_it_into_an_error, ignores_it_and_waits, has_a_child_that_fails])
def test_a_worker_ends_with_the_lease_whatever_becomes_of_its_cancellation(reconcile):
    reconciler = FakeReconciler([reconcile])
    assert lose_the_lease(reconciler)
    assert len(reconciler.at) == 1


def test_a_replica_competes_again_only_after_a_finished_worker_has_closed():
    class Slow(FakeReconciler):
        async def close(self):
            await asyncio.sleep(5)
            self.closed = True

    assert lose_the_lease(Slow([inf]))


def test_a_bug_in_the_workers_ends_the_leadership():
    stand = Harness()
    stand.kube.faults[None, None, None] = KeyError("a bug")
    with pytest.raises(KeyError, match="a bug"):
        run(leading.lead(Lease(FakeReconciler(), True, True), [stand.workers], stand.metrics))  # noqa: FBT003


async def never_ends():
    while True:
        with suppress(asyncio.CancelledError):
            await asyncio.Event().wait()


def test_the_process_exits_if_a_worker_does_not_end():
    program = (
        "from tests.unit.runtime.test_leading import *\n"
        "leading.STOP_WITHIN = 0.1\n"
        "lose_the_lease(FakeReconciler([never_ends]))"
    )
    done = subprocess.run(
        [sys.executable, "-c", program], cwd=Path(__file__).parents[3], capture_output=True, timeout=120, check=False
    )
    assert (done.returncode, done.stderr) == (1, b"")
    assert b"can't stop in time" in done.stdout
