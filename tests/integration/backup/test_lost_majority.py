"""A restore from the volumes that are left has every write that the cluster has acknowledged."""

import time
from contextlib import closing

import pytest

from tests.integration.backup.survivors import Network, log_of, until, writing

RUNS = [0, *(pytest.param(run, marks=pytest.mark.soak) for run in range(1, 20))]


@pytest.mark.parametrize("run", RUNS)
def test_no_acknowledged_write_is_lost_if_the_network_is_cut_under_load(site, run, record_testsuite_property):
    with closing(Network()) as network, closing(site):
        leader, *followers = site.cluster(3, "--snapshot-count=500", network=network)
        with writing(leader) as acknowledged:
            began = time.monotonic()
            until(lambda: len(acknowledged) > 800 + 37 * run)
            network.cut()
            leader.kill()
            record_testsuite_property("writes a second", round(len(acknowledged) / (time.monotonic() - began)))
    # A write needs one of the two followers, so the longer log has all.
    survivor = max(followers, key=lambda member: log_of(member).last)
    log = log_of(survivor)
    record_testsuite_property("entries not known as committed", log.last.number - log.commit)
    _, restored = site.recover(survivor)
    assert acknowledged - restored.values().keys() == set()
