"""The operator is killed or paused at bad moments. Another one takes over, and only one writes at a time."""

import pytest

from e2e.support.clusters import EtcdCluster
from e2e.support.invariants import has_exactly
from e2e.support.operator import Operator
from e2e.support.waiting import eventually, throughout


@pytest.mark.serial
@pytest.mark.repeated("writes", range(1, 40, 2), few=(17,))
def test_a_cluster_is_created_even_if_the_operator_is_killed_at_any_moment(
    orders: EtcdCluster, operator: Operator, writes: int
) -> None:
    """The active operator is killed after `writes` of the about 40 writes that it takes to create a cluster.

    After a crash between two Secrets, the first one must not count as proof that the second exists.
    """
    operator.becomes_idle()
    leader = operator.leader()
    before = operator.writes(leader)
    orders.apply()

    def enough_writes() -> None:
        assert operator.writes(leader) - before >= writes, f"fewer than {writes} writes yet"

    eventually(enough_writes, every=0.01)
    operator.kill_leader()
    orders.becomes_healthy()
    has_exactly(orders, 3)


@pytest.mark.serial
def test_a_paused_operator_that_has_lost_its_lease_writes_nothing(orders: EtcdCluster, operator: Operator) -> None:
    operator.becomes_idle()
    leader = operator.leader()
    before = operator.writes(leader)
    operator.signal(leader, "SIGSTOP")
    try:
        orders.apply()

        def another_leads() -> None:
            assert operator.leader() != leader

        eventually(another_leads)
        orders.becomes_healthy()
    finally:
        operator.signal(leader, "SIGCONT")

    def the_paused_operator_writes_nothing() -> None:
        assert operator.writes(leader) == before

    throughout(the_paused_operator_writes_nothing, seconds=15, every=1)
    assert operator.leader() != leader
    has_exactly(orders, 3)
