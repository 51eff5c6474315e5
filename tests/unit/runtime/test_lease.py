"""Which replica leads, and when it stops leading."""

from __future__ import annotations

from contextlib import aclosing
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

import pytest
from structlog.testing import capture_logs

from etcd_operator.kube.errors import Conflict, Refused, Unreachable
from etcd_operator.resources.kinds import Kind
from etcd_operator.runtime.lease import DURATION, LAST_KNOWN_REVISIONS, MAX_BYTES, RENEW_EVERY, Leadership
from tests.unit.fakes import FakeClock, FakeKube
from tests.unit.virtual_time import now, run

if TYPE_CHECKING:
    from etcd_operator.api.cluster import Json


@dataclass
class FakeLeaseData:
    """The data that the Lease hands over, here a few words. `left_out` is the number of clusters that didn't fit."""

    words: str = "nothing"
    left_out: int = 0
    unsaved: int | None = 0

    def saved(self, *, left_out):
        """Remember what the last renewal left out."""
        self.unsaved = left_out

    def text(self, *, max_bytes: int) -> tuple[str, int]:
        """Return the words and `left_out`."""
        assert max_bytes == MAX_BYTES
        return self.words, self.left_out

    def take_over(self, text: str) -> None:
        """Replace the words. Raises ValueError if there are none."""
        if not text:
            raise ValueError("not a word")
        self.words = text


@dataclass
class Replica:
    """One operator process with its own clock."""

    kube: FakeKube
    name: str = "one"
    clock: FakeClock = field(default_factory=FakeClock)
    note: FakeLeaseData = field(default_factory=FakeLeaseData)

    def __post_init__(self) -> None:
        """Create the client of the Lease."""
        self.lease = Leadership(
            self.kube,
            namespace="operators",
            name="etcd-operator",
            identity=self.name,
            lease_data=self.note,
            clock=self.clock,
        )

    async def try_lease(self) -> bool:
        """Try once to take or renew the Lease, and return whether this replica leads."""
        async with aclosing(self.lease.hold()) as tries:
            return await anext(tries)

    @property
    def leads(self) -> bool:
        """Whether this replica holds a Lease that has not expired."""
        return self.lease.remaining() > 0


@pytest.fixture
def kube() -> FakeKube:
    """Return a fake Kubernetes without a Lease."""
    return FakeKube()


@pytest.fixture
def one(kube: FakeKube) -> Replica:
    return Replica(kube)


@pytest.fixture
def two(kube: FakeKube) -> Replica:
    """Return another replica, whose clock shows a different time."""
    return Replica(kube, "two", FakeClock(5_000_000.0))


def stored(kube: FakeKube) -> Json:
    """Return the spec of the stored Lease."""
    spec: Json = kube.objects[Kind.LEASE, "operators", "etcd-operator"]["spec"]
    return spec


def lease_data(kube: FakeKube) -> str | None:
    """Return the data that the stored Lease hands over."""
    found: Json = kube.objects[Kind.LEASE, "operators", "etcd-operator"]["metadata"].get("annotations", {})
    return found.get(LAST_KNOWN_REVISIONS)


def overwrite_lease_data(kube: FakeKube, text: str | None) -> None:
    """Change the data that the Lease hands over as another client would. None removes it."""
    lease = kube.objects[Kind.LEASE, "operators", "etcd-operator"]
    annotations = {"other.example/else": "kept"} if text is None else {LAST_KNOWN_REVISIONS: text}
    kube.put(Kind.LEASE, {**lease, "metadata": {**lease["metadata"], "annotations": annotations}})


async def take_over(kube: FakeKube, other: Replica) -> bool:
    """Wait until the Lease has expired, let `other` try to take it, and return whether it leads."""
    await other.try_lease()
    other.clock.advance(DURATION + 1)
    kube.calls.clear()
    return await other.try_lease()


async def test_the_first_replica_creates_the_lease_and_leads_for_its_duration(kube: FakeKube, one: Replica) -> None:
    assert await one.try_lease()
    assert one.lease.remaining() == DURATION
    assert stored(kube)["holderIdentity"] == "one"


async def test_the_lease_has_no_labels_so_no_deployment_tool_prunes_it(kube: FakeKube, one: Replica) -> None:
    assert await one.try_lease()
    assert "labels" not in kube.objects[Kind.LEASE, "operators", "etcd-operator"]["metadata"]


async def test_another_replica_can_take_over_within_15_seconds() -> None:
    assert DURATION + 2 * RENEW_EVERY < 15


async def test_a_replica_does_not_lead_before_its_first_try(one: Replica) -> None:
    assert not one.leads


async def test_only_one_replica_leads(one: Replica, two: Replica) -> None:
    await one.try_lease()
    assert not await two.try_lease()
    assert not two.leads


async def test_a_renewal_starts_the_full_duration_again(one: Replica) -> None:
    await one.try_lease()
    one.clock.advance(4)
    assert await one.try_lease()
    assert one.lease.remaining() == DURATION


async def test_the_duration_starts_before_the_request_and_not_after_the_response(kube: FakeKube, one: Replica) -> None:
    await one.try_lease()

    async def slow(verb: str, _kind: str, _name: str) -> None:
        one.clock.advance(3 if verb == "patch" else 0)

    kube.before = slow
    await one.try_lease()
    assert one.lease.remaining() == DURATION - 3


async def test_another_replica_takes_over_only_after_the_full_duration_on_its_own_clock(
    one: Replica, two: Replica
) -> None:
    await one.try_lease()
    assert not await two.try_lease()
    two.clock.advance(DURATION)
    assert not await two.try_lease()
    two.clock.advance(0.1)
    assert await two.try_lease()


async def test_each_renewal_restarts_the_wait_of_the_other_replica(one: Replica, two: Replica) -> None:
    await one.try_lease()
    for _ in range(5):
        await two.try_lease()
        await one.try_lease()
        two.clock.advance(DURATION - 1)
        assert not await two.try_lease()


async def test_a_new_replica_waits_for_the_full_duration_even_if_the_lease_is_old(one: Replica, two: Replica) -> None:
    await one.try_lease()
    two.clock.advance(3600)
    assert not await two.try_lease()


async def test_a_takeover_increments_the_lease_transitions(kube: FakeKube, one: Replica, two: Replica) -> None:
    await one.try_lease()
    await two.try_lease()
    two.clock.advance(DURATION + 1)
    await two.try_lease()
    assert (stored(kube)["holderIdentity"], stored(kube)["leaseTransitions"]) == ("two", 1)


async def test_the_old_leader_stops_leading_after_a_takeover(one: Replica, two: Replica) -> None:
    await one.try_lease()
    await two.try_lease()
    two.clock.advance(DURATION + 1)
    await two.try_lease()
    assert not await one.try_lease()
    assert not one.leads


async def test_only_one_of_two_simultaneous_takeovers_succeeds(kube: FakeKube, one: Replica, two: Replica) -> None:
    await one.try_lease()
    three = Replica(kube, "three")
    for other in (two, three):
        await other.try_lease()
        other.clock.advance(DURATION + 1)

    async def take_first(verb: str, _kind: str, _name: str) -> None:
        if verb == "patch":
            kube.before = None
            assert await two.try_lease()

    kube.before = take_first
    assert not await three.try_lease()
    assert two.leads


async def test_only_one_of_two_replicas_that_create_the_lease_leads(kube: FakeKube, one: Replica, two: Replica) -> None:
    async def take_first(verb: str, _kind: str, _name: str) -> None:
        if verb == "create":
            kube.before = None
            assert await two.try_lease()

    kube.before = take_first
    assert not await one.try_lease()


async def test_a_conflict_ends_leadership_until_the_lease_is_read_again(kube: FakeKube, one: Replica) -> None:
    await one.try_lease()
    kube.faults["patch", "Lease", None] = Conflict("changed")
    assert not await one.try_lease()
    kube.faults.clear()
    assert await one.try_lease()


async def test_the_lease_expires_if_the_api_server_stays_unreachable(kube: FakeKube, one: Replica) -> None:
    await one.try_lease()
    kube.faults[None, None, None] = Unreachable("no answer")
    one.clock.advance(RENEW_EVERY)
    assert await one.try_lease()
    assert one.lease.remaining() == DURATION - RENEW_EVERY
    one.clock.advance(DURATION)
    assert not await one.try_lease()


async def test_a_takeover_without_a_response_does_not_count(kube: FakeKube, one: Replica, two: Replica) -> None:
    await one.try_lease()
    await two.try_lease()
    two.clock.advance(DURATION + 1)
    kube.faults["patch", "Lease", None] = Unreachable("no answer")
    assert not await two.try_lease()
    kube.faults.clear()
    assert await two.try_lease()


async def test_a_process_that_was_frozen_for_longer_than_the_lease_no_longer_leads(one: Replica) -> None:
    await one.try_lease()
    one.clock.advance(60)
    assert one.lease.remaining() < 0


async def test_an_expired_lease_is_reported_before_it_is_taken_again(kube: FakeKube, one: Replica) -> None:
    await one.try_lease()
    one.clock.advance(60)
    calls = len(kube.calls)
    async with aclosing(one.lease.hold()) as tries:
        assert await anext(tries) is False
        assert len(kube.calls) == calls
        assert await anext(tries) is True


async def test_a_released_lease_can_be_taken_at_once(kube: FakeKube, one: Replica, two: Replica) -> None:
    await one.try_lease()
    await one.lease.release()
    assert not one.leads
    assert stored(kube)["holderIdentity"] == ""
    assert await two.try_lease()


async def test_a_replica_without_the_lease_releases_nothing(kube: FakeKube, one: Replica, two: Replica) -> None:
    await one.try_lease()
    kube.calls.clear()
    await two.lease.release()
    assert kube.calls == []


async def test_the_old_leader_does_not_release_the_lease_of_the_new_leader(
    kube: FakeKube, one: Replica, two: Replica
) -> None:
    await one.try_lease()
    await two.try_lease()
    two.clock.advance(DURATION + 1)
    await two.try_lease()
    await one.lease.release()
    assert stored(kube)["holderIdentity"] == "two"


async def test_each_renewal_saves_the_lease_data_without_an_additional_request(kube: FakeKube, one: Replica) -> None:
    await one.try_lease()
    kube.calls.clear()
    for words in ("shop at 7", "shop at 9"):
        one.note.words = words
        await one.try_lease()
        assert lease_data(kube) == words
    assert kube.calls == 2 * [("get", "Lease", "etcd-operator"), ("patch", "Lease", "etcd-operator")]


async def test_a_new_leader_reads_the_lease_data_before_it_leads(kube: FakeKube, one: Replica, two: Replica) -> None:
    one.note.words = "shop at 7"
    for _ in range(2):
        await one.try_lease()
    assert await take_over(kube, two)
    assert two.note.words == lease_data(kube) == "shop at 7"
    assert kube.calls == [("get", "Lease", "etcd-operator"), ("patch", "Lease", "etcd-operator")]


async def test_the_lease_data_is_read_even_if_the_takeover_gets_no_response(
    kube: FakeKube, one: Replica, two: Replica
) -> None:
    one.note.words = "shop at 7"
    for _ in range(2):
        await one.try_lease()
    kube.faults["patch", "Lease", None] = Unreachable("no answer")
    await take_over(kube, two)
    assert two.note.words == "shop at 7"


async def test_the_lease_data_is_not_read_while_another_replica_leads(
    kube: FakeKube, one: Replica, two: Replica
) -> None:
    await one.try_lease()
    overwrite_lease_data(kube, "shop at 7")
    await two.try_lease()
    assert two.note.words == "nothing"


async def test_releasing_the_lease_saves_the_latest_lease_data(kube: FakeKube, one: Replica) -> None:
    await one.try_lease()
    one.note.words = "shop at 9"
    await one.lease.release()
    assert lease_data(kube) == "shop at 9"


async def test_invalid_lease_data_is_ignored_logged_and_overwritten(kube: FakeKube, one: Replica, two: Replica) -> None:
    await one.try_lease()
    overwrite_lease_data(kube, "")
    with capture_logs() as logs:
        assert await take_over(kube, two)
    assert two.note.words == lease_data(kube) == "nothing"
    entry = {"event": "an annotation of the Lease is ignored", "annotation": LAST_KNOWN_REVISIONS, "why": "not a word"}
    assert entry.items() <= logs[-1].items()


async def test_a_replica_can_take_over_a_lease_without_lease_data(kube: FakeKube, one: Replica, two: Replica) -> None:
    await one.try_lease()
    overwrite_lease_data(kube, None)
    with capture_logs() as logs:
        assert await take_over(kube, two)
    assert [line["event"] for line in logs] == ["taking the Lease over"]
    assert lease_data(kube) == "nothing"


async def test_the_lease_is_renewed_without_lease_data_if_the_api_server_rejects_it(
    kube: FakeKube, one: Replica
) -> None:
    await one.try_lease()

    async def reject(verb: str, _kind: str, _name: str) -> None:
        if verb == "patch":
            kube.before = None
            raise Refused("annotations: Too long: may not be more than 262144 bytes")

    kube.before = reject
    one.clock.advance(4)
    assert await one.try_lease()
    assert one.lease.remaining() == DURATION
    assert lease_data(kube) is None
    assert one.note.unsaved is None
    await one.try_lease()
    assert one.note.unsaved == 0


async def test_lease_data_that_does_not_fit_is_logged_once(one: Replica) -> None:
    with capture_logs() as logs:
        for one.note.left_out in (0, 0, 3, 4, 3, 0):
            await one.try_lease()
            assert one.note.unsaved == one.note.left_out
    assert [line["left_out"] for line in logs] == [3]


async def test_a_lease_without_a_spec_can_be_taken(kube: FakeKube, one: Replica) -> None:
    body = {"metadata": {"name": "etcd-operator", "namespace": "operators"}}
    kube.put(Kind.LEASE, body)
    assert await one.try_lease()


def test_the_lease_is_renewed_at_regular_intervals() -> None:
    async def scenario() -> None:
        kube = FakeKube()
        lease = Leadership(
            kube,
            namespace="operators",
            name="etcd-operator",
            identity="one",
            lease_data=FakeLeaseData(),
            clock=lambda: 1e6 + now(),
        )
        async with aclosing(lease.hold()) as tries:
            for _ in range(100):
                assert await anext(tries)
        assert now() == pytest.approx(99 * RENEW_EVERY)

    run(scenario())
