"""The sequence of faults, with a simulated clock."""

from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from math import inf

import pytest

from e2e.chaos.cluster_state import ClusterView, MemberPod
from e2e.chaos.driver import RECOVERY_TIMEOUT, SKIP_AFTER, Driver, InjectedFault, excluded_times
from e2e.chaos.faults import OF_ADMISSION, OF_THE_DATABASE, REPAIRED_WHILE_ACTIVE, Fault, Kind, Target
from e2e.support.kube import KubeError

HEALTHY = ClusterView(
    at=0.0, asked=3, pods={name: MemberPod(node) for name, node in zip("abc", ("one", "two", "three"), strict=True)},
    voters=frozenset("abc"), non_voters=0, healthy=frozenset("abc"), holder="operator-1_x",
    operators={"operator-1": "one", "operator-2": "two"},
)  # fmt: skip


@dataclass
class World:
    """A cluster that is unhealthy from a fault until `heals` seconds after its end.

    It can't be observed while `silent`. An operator is active from `leads_at` on.
    """

    heals: float = 5.0
    silent: bool = False
    leads_at: float = 0.0
    time: float = 1000.0
    unhealthy: set[int] = field(default_factory=set)
    well_at: dict[int, float] = field(default_factory=dict)
    events: list[str] = field(default_factory=list)
    errors: list[str] = field(default_factory=list)
    said: list[str] = field(default_factory=list)

    def now(self) -> float:
        """Return the time."""
        return self.time

    def rest(self, seconds: float) -> None:
        """Let time pass."""
        self.time += seconds

    def since(self, moment: float) -> ClusterView | None:
        """Return the state of the cluster, or None while it can't be observed."""
        self.unhealthy = {number for number in self.unhealthy if self.well_at.get(number, self.time + 1) > self.time}
        if self.silent or self.time <= moment:
            return None
        holder = HEALTHY.holder if self.time >= self.leads_at else ""
        return replace(HEALTHY, at=self.time, healthy=frozenset("bc" if self.unhealthy else "abc"), holder=holder)

    def do(self, aim: Target) -> None:
        """Inject the fault, or fail."""
        if self.errors:
            raise KubeError(self.errors.pop())
        self.events.append(f"do {aim.fault.number}")
        self.unhealthy.add(aim.fault.number)
        if not aim.fault.seconds:
            self.well_at[aim.fault.number] = self.time + self.heals

    def undo(self, aim: Target) -> None:
        """Undo the fault, or fail."""
        if self.errors:
            raise KubeError(self.errors.pop())
        self.events.append(f"undo {aim.fault.number}")
        self.well_at[aim.fault.number] = self.time + self.heals

    def run(self, *faults: Fault, seconds: float = 1000) -> Driver:
        """Run the driver with these faults."""
        driver = Driver(
            self, self, iter(faults), ("one", "two", "three"), self.said.append, now=self.now, rest=self.rest
        )
        driver.run(seconds)
        return driver


def fault(number: int, kind: Kind = Kind.DELETE_POD, *, seconds: float = 0.0, pause: float = 1.0) -> Fault:
    return Fault(number, kind, seconds, pause, 0.0)


def test_the_next_fault_waits_until_the_cluster_has_recovered() -> None:
    world = World(heals=7.0)
    first, second = world.run(fault(1), fault(2)).records
    assert first.recovered is not None
    assert second.done >= first.recovered >= first.done + 7
    assert first.recovery == pytest.approx(7, abs=0.5)


def test_a_lasting_fault_is_undone_in_time_and_its_recovery_counts_from_then() -> None:
    world = World(heals=3.0)
    (record,) = world.run(fault(1, Kind.POWER_CUT, seconds=10.0)).records
    assert world.events == ["do 1", "undo 1"]
    assert record.undone is not None
    assert record.undone - record.done == pytest.approx(10, abs=0.5)
    assert record.recovery == pytest.approx(3, abs=0.5)


@pytest.mark.parametrize("kind", sorted(OF_THE_DATABASE))
def test_the_recovery_of_a_database_includes_the_repair_that_its_injection_waits_for(kind: Kind) -> None:
    class Repairing(World):
        def do(self, aim: Target) -> None:
            self.rest(40.0)
            super().do(aim)

    (record,) = Repairing(heals=0.0).run(fault(1, kind)).records
    assert record.recovery == pytest.approx(40, abs=0.5)


def test_no_fault_starts_after_the_end_but_the_last_one_is_undone_and_recovers() -> None:
    world = World(heals=30.0)
    driver = world.run(*(fault(number, Kind.POWER_CUT, seconds=10.0) for number in range(9)), seconds=35)
    assert world.events == ["do 0", "undo 0"]
    assert all(record.over for record in driver.records)


def test_no_fault_is_injected_while_the_cluster_cannot_be_observed() -> None:
    world = World(silent=True)
    assert world.run(fault(1), seconds=20).records == []


def test_a_fault_that_remains_impossible_is_skipped_with_the_reason() -> None:
    world = World(unhealthy={99})
    began = world.time
    driver = world.run(fault(1), seconds=100)
    assert [(each.fault.number, each.reason) for each in driver.skipped] == [(1, "too few healthy voters")]
    assert world.time - began >= SKIP_AFTER


def test_a_fault_is_not_skipped_shortly_after_the_recovery_from_another_one() -> None:
    world = World(heals=60.0, leads_at=1000.0 + 70.0)
    driver = world.run(fault(1), fault(2, Kind.KILL_OPERATOR), seconds=200)
    assert driver.skipped == []
    assert [record.target.fault.number for record in driver.records] == [1, 2]


def test_a_fault_that_cannot_be_injected_is_skipped_with_the_reason() -> None:
    driver = World(errors=["no such verb"]).run(fault(1), fault(2))
    assert [(each.fault.number, each.reason) for each in driver.skipped] == [(1, "no such verb")]
    assert [record.target.fault.number for record in driver.records] == [2]


def test_undoing_a_fault_is_retried() -> None:
    world = World()
    driver = Driver(
        world, world, iter([fault(1, Kind.SCALE, seconds=5.0)]), ("one",), world.said.append, world.now, world.rest
    )

    def rest(seconds: float) -> None:
        if world.events == ["do 1"] and world.time < 1003:
            world.errors[:] = ["silence", "silence"]
        world.rest(seconds)

    driver.rest = rest
    driver.run(100)
    assert world.events == ["do 1", "undo 1"]
    assert sum("can't be undone yet: silence" in line for line in world.said) == 2


def test_the_run_ends_if_the_cluster_does_not_recover() -> None:
    world = World(heals=10_000)
    began = world.time
    (record,) = world.run(fault(1), seconds=2000).records
    assert record.recovery is None
    assert RECOVERY_TIMEOUT < world.time - began < 2000
    assert world.said[-1] == "stopped: the cluster doesn't recover"


def test_the_run_ends_if_a_fault_can_never_be_undone() -> None:
    class Stubborn(World):
        def undo(self, aim: Target) -> None:
            raise KubeError(f"no way back from {aim.fault.kind}")

    world = Stubborn()
    (record,) = world.run(fault(1, Kind.SCALE, seconds=5.0), seconds=2000).records
    assert record.undone is None
    assert world.said[-1] == "stopped: the cluster doesn't recover"


def recovered(kind: Kind, observed: ClusterView, *, done: float = 10.0, undone: float | None = 20.0) -> bool:
    record = InjectedFault(Target(fault(1, kind, seconds=10.0), pod="operator-1"), "operator-1_x", done, undone)
    return record.recovered_by(observed)


KINDS: Sequence[Kind] = sorted(Kind)


@pytest.mark.parametrize("kind", KINDS)
def test_an_observation_from_before_the_end_of_a_fault_shows_no_recovery(kind: Kind) -> None:
    assert not recovered(kind, replace(HEALTHY, at=19.0, holder="operator-2_y"))
    assert recovered(kind, replace(HEALTHY, at=21.0, holder="operator-2_y"))


@pytest.mark.parametrize("kind", KINDS)
def test_the_cluster_recovers_during_a_fault_only_if_the_operator_can_repair_it(kind: Kind) -> None:
    during = recovered(kind, replace(HEALTHY, at=15.0, holder="operator-2_y"), undone=None)
    assert during == (kind in REPAIRED_WHILE_ACTIVE)


def test_a_killed_operator_has_recovered_when_another_process_is_active() -> None:
    assert not recovered(Kind.KILL_OPERATOR, replace(HEALTHY, at=21.0))
    assert not recovered(Kind.KILL_OPERATOR, replace(HEALTHY, at=21.0, holder=""))
    assert recovered(Kind.KILL_OPERATOR, replace(HEALTHY, at=21.0, holder="operator-1_z"))


@pytest.mark.parametrize("kind", sorted(REPAIRED_WHILE_ACTIVE))
def test_recovery_from_a_fault_that_the_operator_repairs_counts_from_its_start(kind: Kind) -> None:
    aimed = Target(fault(1, kind, seconds=60.0))
    assert InjectedFault(aimed, "", done=10.0, undone=70.0, recovered=65.0).recovery == 55.0


def test_the_status_may_be_wrong_while_the_operator_may_not_reach_all_members() -> None:
    kinds = (Kind.KILL, Kind.ISOLATE, Kind.CUT_OPERATOR, Kind.LOSE_NODE, Kind.FREEZE, Kind.SILENCE, Kind.PARTITION_ALL)
    records = [
        InjectedFault(Target(fault(1, kind)), "", float(done), undone=done + 5.0) for done, kind in enumerate(kinds)
    ]
    assert excluded_times(records) == [(1.0, 6.0), (4.0, 9.0), (5.0, 10.0), (6.0, 11.0)]
    assert excluded_times([replace(records[1], undone=None)]) == [(1.0, inf)]


def test_the_status_may_be_wrong_while_the_operator_cannot_write_it() -> None:
    records = [InjectedFault(Target(fault(1, kind)), "", 1.0, undone=5.0) for kind in sorted(OF_ADMISSION)]
    assert excluded_times(records) == [(1.0, 5.0)]
