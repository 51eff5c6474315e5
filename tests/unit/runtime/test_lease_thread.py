"""The Lease is renewed even if the main event loop is blocked. A lost Lease is reported before it is taken again."""

from __future__ import annotations

import asyncio
import threading
from contextlib import aclosing, asynccontextmanager
from typing import TYPE_CHECKING

import pytest

from etcd_operator.kube.errors import Unreachable
from etcd_operator.resources.kinds import Kind
from etcd_operator.runtime import lease
from etcd_operator.runtime.lease import DURATION, Leadership
from etcd_operator.runtime.lease_thread import ATTEMPT_WITHIN, LeaseThread, Report, _renew
from etcd_operator.status.last_known import HighestRevisions
from tests.unit.fakes import FakeClock, FakeKube
from tests.unit.virtual_time import run

if TYPE_CHECKING:
    from collections.abc import AsyncIterator

TIMEOUT = 30.0
"""Seconds that a test waits for the other thread."""


class Harness:
    """A Lease in memory, with a clock that only a test moves. Each renewal sets `renewed`."""

    def __init__(self) -> None:
        self.kube, self.clock, self.renewed = FakeKube(), FakeClock(), threading.Event()
        self.thread: threading.Thread | None = None
        self.kube.before = self._before
        self.lease = LeaseThread(connect=self._connect, make=self.leadership, clock=self.clock)

    @property
    def holder(self) -> str:
        """The identity of the replica that holds the Lease."""
        found: str = self.kube.objects[Kind.LEASE, "operators", "etcd-operator"]["spec"]["holderIdentity"]
        return found

    @asynccontextmanager
    async def _connect(self) -> AsyncIterator[FakeKube]:
        yield self.kube

    def leadership(self, kube: object) -> Leadership:
        """Return the leader election, and remember the thread that asked for it."""
        self.thread = threading.current_thread()
        assert kube is self.kube
        return Leadership(
            self.kube,
            namespace="operators",
            name="etcd-operator",
            identity="one",
            lease_data=HighestRevisions(),
            clock=self.clock,
        )

    async def _before(self, verb: str, _kind: str, _name: str) -> None:
        if verb == "patch":
            self.renewed.set()

    def wait_for_renewal(self) -> None:
        """Block this thread, and with it the main event loop, until the next renewal."""
        self.renewed.clear()
        assert self.renewed.wait(TIMEOUT)


@pytest.fixture
async def stand(monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[Harness]:
    """Return a Lease that is renewed without pauses. Its thread ends even if the test fails, or pytest would hang."""
    monkeypatch.setattr(lease, "RENEW_EVERY", 0.0)
    harness = Harness()
    yield harness
    await harness.lease.release()


async def test_the_lease_is_renewed_in_another_thread(stand: Harness) -> None:
    async with aclosing(stand.lease.hold()) as tries:
        assert await anext(tries)
    assert stand.thread not in {None, threading.current_thread()}


def test_renewals_wait_for_the_main_loop_only_after_the_lease_was_lost() -> None:
    async def scenario() -> None:
        stand, reports = Harness(), list[Report]()
        renewing = asyncio.create_task(_renew(stand.leadership(stand.kube), reports.append))
        await asyncio.sleep(1.5 * lease.RENEW_EVERY)
        stand.clock.advance(DURATION + 1)
        await asyncio.sleep(DURATION)
        assert [leads for leads, _ in reports] == [True, True, False]
        renewing.cancel()

    run(scenario())


async def test_the_lease_is_kept_while_the_main_loop_is_blocked(stand: Harness) -> None:
    async with aclosing(stand.lease.hold()) as tries:
        assert await anext(tries)
        for _ in range(5):
            stand.clock.advance(DURATION - 1)
            # The first renewal may have read the old time, and the second has only ended when the third begins.
            for _ in range(3):
                stand.wait_for_renewal()
            assert stand.lease.remaining() == DURATION
        assert await anext(tries)
    await stand.lease.release()


async def test_a_lost_lease_is_taken_again_only_after_the_main_loop_has_learned_of_it(stand: Harness) -> None:
    async with aclosing(stand.lease.hold()) as tries:
        assert await anext(tries)
        stand.kube.faults[None, None, None] = Unreachable("no answer")
        stand.clock.advance(DURATION + 1)
        while await anext(tries):
            pass
        stand.kube.faults.clear()
        stand.renewed.clear()
        calls = len(stand.kube.calls)
        await asyncio.to_thread(stand.renewed.wait, 0.05)
        assert len(stand.kube.calls) == calls
        assert stand.lease.remaining() <= 0
        while not await anext(tries):
            pass
        assert stand.lease.remaining() == DURATION
    await stand.lease.release()


async def test_a_replica_competes_without_the_api_server_but_not_while_its_workers_hang(stand: Harness) -> None:
    stand.kube.faults[None, None, None] = Unreachable("no answer")
    stand.clock.advance(2 * ATTEMPT_WITHIN)
    assert stand.lease.competes()
    async with aclosing(stand.lease.hold()) as tries:
        assert not await anext(tries)
        assert stand.lease.competes()
        stand.clock.advance(ATTEMPT_WITHIN + 1)
        assert not stand.lease.competes()
        assert not await anext(tries)
        assert stand.lease.competes()


async def test_the_lease_is_held_until_it_is_released(stand: Harness) -> None:
    async with aclosing(stand.lease.hold()) as tries:
        assert await anext(tries)
    stand.wait_for_renewal()
    assert stand.holder == "one"
    await stand.lease.release()
    assert stand.holder == ""
    assert stand.lease.remaining() <= 0


async def test_an_exception_in_the_thread_is_raised_in_the_main_loop(stand: Harness) -> None:
    stand.kube.faults["create", "Lease", None] = KeyError("a bug")  # type: ignore[assignment]
    async with aclosing(stand.lease.hold()) as tries:
        with pytest.raises(KeyError, match="a bug"):
            await anext(tries)
    await stand.lease.release()


async def test_the_lease_is_not_held_before_the_first_try(stand: Harness) -> None:
    assert stand.lease.remaining() == 0
    await stand.lease.release()
