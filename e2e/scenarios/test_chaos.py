"""Overlapping faults. `make chaos` runs for longer, with random faults."""

from math import inf

import pytest

from e2e.chaos import results
from e2e.chaos.faults import Fault, Kind
from e2e.chaos.run import Environment, run
from e2e.cluster import Cluster
from e2e.cluster.progress import note
from e2e.support.clusters import EtcdCluster
from e2e.support.operator import Operator

SEED = "scenario"

FAULTS = (
    Fault(1, Kind.KILL, seconds=0, pause=1, pick=0.5),
    Fault(2, Kind.KILL_OPERATOR, seconds=0, pause=0, pick=0),
    # While etcd has no leader.
    Fault(3, Kind.LOSE_VOLUME, seconds=0, pause=2, pick=0.9),
    Fault(4, Kind.POWER_CUT, seconds=6, pause=1, pick=0.5),
    Fault(5, Kind.SCALE, seconds=12, pause=3, pick=0),
    # While members join and leave.
    Fault(6, Kind.DELETE_POD, seconds=0, pause=1, pick=0.2),
    Fault(7, Kind.CUT_OPERATOR, seconds=12, pause=1, pick=0),
    Fault(8, Kind.KILL, seconds=0, pause=1, pick=0.1),
    Fault(16, Kind.RESTORE_MOMENT, seconds=0, pause=3, pick=0.5),
    Fault(9, Kind.RESTORE_BACKUP, seconds=0, pause=3, pick=0),
    Fault(10, Kind.KILL_OPERATOR, seconds=0, pause=0, pick=0),
    Fault(11, Kind.LOSE_MAJORITY, seconds=0, pause=0, pick=0),
    Fault(12, Kind.FRAGMENT, seconds=0, pause=0, pick=0),
    Fault(13, Kind.FILL_UP, seconds=0, pause=0, pick=0),
    Fault(15, Kind.DAMAGE, seconds=0, pause=0, pick=0),
)


@pytest.mark.serial
def test_overlapping_faults_lose_no_acknowledged_write_and_the_cluster_recovers(
    orders: EtcdCluster, cluster: Cluster, operator: Operator
) -> None:
    cluster.heal()  # skips the scenario at once on an existing cluster
    result = run(Environment(cluster, operator, orders), iter(FAULTS), seconds=inf, seed=SEED, say=note)
    results.write(result)
    assert result.violations == ()
    assert not result.skipped
    assert len(result.records) == len(FAULTS)
