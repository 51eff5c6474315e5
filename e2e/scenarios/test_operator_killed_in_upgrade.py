"""The operator is killed repeatedly during an upgrade to the next minor version. The upgrade still completes."""

from collections.abc import Callable
from dataclasses import dataclass
from enum import IntEnum

import pytest

from e2e.support.clusters import EtcdCluster
from e2e.support.guarantees import writing
from e2e.support.invariants import all_members_have_the_same_data, has_exactly
from e2e.support.operator import Operator
from e2e.support.waiting import eventually
from etcd_operator.resources.ownership import SERVING

OLD, NEW = "3.5.37", "3.6.18"


class Stage(IntEnum):
    """The progress of one member's upgrade."""

    SERVES_OLD = 0
    TRAFFIC_STOPPED = 1
    """The client Service no longer selects its Pod."""
    STOPS = 2
    """Its Pod is being deleted, or is gone."""
    RECREATED = 3
    SERVES_NEW = 4
    """The client Service selects its new Pod."""


@dataclass(frozen=True, slots=True)
class Upgrade:
    """The progress of all members. `former` has the UIDs of their previous Pods, `led` is the previous leader."""

    orders: EtcdCluster
    former: dict[str, str]
    led: str

    def is_accepted(self) -> None:
        """Check that the new version is recorded. From then on, new Pods have it."""
        assert self.orders.status()["membership"]["targetVersion"] == NEW, self.orders.status()["plan"]

    def has(self, members: int, stage: Stage) -> None:
        """Check that this number of members has reached `stage` or a later one, so that no short stage is missed."""
        stages = self.stages()
        assert sum(reached >= stage for reached in stages.values()) >= members, stages

    def has_moved_leadership(self) -> None:
        """Check that there is a new leader."""
        with self.orders.etcd() as etcd:
            assert etcd.leader() != self.led

    def stages(self) -> dict[str, Stage]:
        """Return the stage of each member."""
        found = dict.fromkeys(self.former, Stage.STOPS)
        for pod in self.orders.pods():
            about = pod["metadata"]
            is_former, serves = about["uid"] == self.former[about["name"]], SERVING in about["labels"]
            match is_former, serves:
                case True, _ if "deletionTimestamp" in about:
                    stage = Stage.STOPS
                case True, _:
                    stage = Stage.SERVES_OLD if serves else Stage.TRAFFIC_STOPPED
                case _:
                    stage = Stage.SERVES_NEW if serves else Stage.RECREATED
            found[about["name"]] = stage
        return found


MOMENTS: tuple[Callable[[Upgrade], None], ...] = (
    Upgrade.is_accepted,
    lambda upgrade: upgrade.has(1, Stage.TRAFFIC_STOPPED),
    lambda upgrade: upgrade.has(1, Stage.STOPS),
    lambda upgrade: upgrade.has(1, Stage.RECREATED),
    lambda upgrade: upgrade.has(1, Stage.SERVES_NEW),
    lambda upgrade: upgrade.has(2, Stage.STOPS),
    lambda upgrade: upgrade.has(2, Stage.RECREATED),
    Upgrade.has_moved_leadership,
    lambda upgrade: upgrade.has(3, Stage.STOPS),
    lambda upgrade: upgrade.has(3, Stage.RECREATED),
)
"""Moments of an upgrade, in order. The operator's own steps cause them, so none occurs while no operator leads."""


@pytest.mark.serial
@pytest.mark.repeated("moments", (tuple(range(len(MOMENTS))),), few=((5,),))
def test_an_upgrade_completes_even_if_the_operator_is_killed(
    orders: EtcdCluster, operator: Operator, moments: tuple[int, ...]
) -> None:
    """The active operator is killed at each of these moments, given as indexes of MOMENTS."""
    orders.apply(version=OLD).becomes_healthy()
    members = orders.members()
    with orders.etcd() as etcd:
        upgrade = Upgrade(
            orders, {pod["metadata"]["name"]: pod["metadata"]["uid"] for pod in orders.pods()}, etcd.leader()
        )
    killed: list[str] = []
    with writing(orders):
        orders.change(version=NEW)
        for moment in moments:
            eventually(lambda: MOMENTS[moment](upgrade), every=0.1)  # noqa: B023 - called at once
            killed.append(operator.kill_leader())
        eventually(lambda: orders.runs(NEW))
    assert len(set(killed)) == len(moments)
    assert orders.members() == members
    has_exactly(orders, 3)
    all_members_have_the_same_data(orders)
