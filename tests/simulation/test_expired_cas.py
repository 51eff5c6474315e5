"""An expired CA can be replaced at every stage of a change of the TLS modes, also in hibernation."""

from copy import deepcopy
from dataclasses import replace

import pytest

from etcd_operator.resources.kinds import Kind
from tests.simulation import rotations, tls_modes
from tests.simulation.caches import cached
from tests.simulation.scenario import NAMESPACE
from tests.simulation.walk import expiry
from tests.simulation.walk.cluster import new_cluster

SETTLE = ("settle",)
OWN_CA = (("own ca", "own"), SETTLE, ("confirm",), SETTLE)
OWN_SERVER = (("own server", "server"), SETTLE, ("confirm",), SETTLE)
TO_MUTUAL = (("tls", "server"), SETTLE, ("tls", "mutual"))

CHANGES = {
    "TLS ends": ("all", [("tls", "plain")]),
    "TLS returns with the former CAs": ("all", [("tls", "plain"), SETTLE, ("tls", "both")]),
    "peer TLS returns with the former CA": ("all", [("tls", "plain peers"), SETTLE, ("tls", "mutual")]),
    "peer TLS ends with an own CA": ("own ca", [*OWN_CA, ("tls", "plain peers")]),
    "certificates become required with an own CA": ("own ca", [*OWN_CA, *TO_MUTUAL]),
    "certificates become required with an own server certificate": ("all", [*OWN_SERVER, *TO_MUTUAL]),
    "certificates become optional": ("all", [("tls", "server")]),
}


@pytest.fixture(autouse=True)
def _faster():
    with cached(plans=False):
        yield


def after(steps, cluster=None):
    cluster = cluster or new_cluster(maintenance="off", pace=6)
    for step in steps:
        assert cluster.do(*step), step
    return cluster


def each_stage(cluster):
    """Yield a copy of the cluster in each stage of its change."""
    stage = None
    while not cluster.world.unchanged_ticks or cluster.world.status["plan"]["action"] not in {
        "Stable",
        "WaitForApplications",
    }:
        if stage != (stage := tls_modes.stage(cluster.world)):
            yield replace(cluster, world=cluster.world.copy(), witness=deepcopy(cluster.witness))
        cluster.tick()


def keep_closed(cluster):
    """Require from now on that a port stays closed if both the stage and the spec say so."""
    world = cluster.world
    stage, wanted, always = tls_modes.stage(world), world.cluster["spec"]["tls"], world.scenario.always
    started = set(world.etcd.processes)

    def check(world):
        always(world)
        for one in (one for pod, one in world.etcd.processes.items() if pod not in started):
            assert one.client_trust or not stage["client"] == wanted["client"] == "Mutual"
            assert one.peer_url.startswith("https") or not stage["peer"] == wanted["peer"] == "Mutual"
            assert "http" not in one.client_schemes or wanted["client"] == "Disabled" or wanted.get("allowPlaintext")

    world.scenario = replace(world.scenario, always=check)


@pytest.mark.parametrize("hibernated", [False, True])
@pytest.mark.parametrize("change", CHANGES)
def test_the_runbook_replaces_an_expired_ca_in_each_stage(change, hibernated):
    what, steps = CHANGES[change]
    stages = list(each_stage(after(steps)))
    assert len(stages) > 1
    for cluster in stages:
        keep_closed(cluster)
        after([("replicas", 0), SETTLE] * hibernated + [("expire", what)], cluster).recover()
        assert cluster.write()


def test_a_ca_that_was_renewed_during_a_hibernated_change_needs_no_runbook():
    cluster = after([*OWN_CA, ("tls", "plain peers"), ("wait", 4), ("replicas", 0), SETTLE])
    expiry.issue_new_keys(cluster)
    after([SETTLE, ("expire", "own ca"), SETTLE, ("replicas", 3), SETTLE], cluster)
    assert cluster.write()
    assert not cluster.blockers


def test_a_rotation_stops_waiting_for_an_unconfirmed_change_before_the_ca_expires():
    cluster = after([*OWN_CA, *TO_MUTUAL, SETTLE, *[("hours", 24 * 323), SETTLE] * 3])  # 30 days are left
    expiry.issue_new_keys(cluster)
    cluster.settle()
    assert cluster.reasons == {"OnHold"}
    after([("hours", 24 * 17), SETTLE], cluster)
    assert rotations.rotation(cluster.world)["needsConfirmation"]
    after([("hours", 24 * 7), SETTLE] * 2, cluster)
    assert not rotations.rotation(cluster.world)
    assert tls_modes.needs_confirmation(cluster.world)
    assert cluster.write()


def test_a_restore_and_an_expired_ca_do_not_wait_for_each_other():
    cluster = after([("expire", "all"), SETTLE, ("restore", "volumes"), SETTLE])
    assert "Delete the EtcdRestore" in cluster.blockers[0]["message"]
    cluster.recover()


def test_a_ca_expires_after_only_one_member_has_restarted_for_its_successor():
    cluster = after(OWN_CA)
    expiry.issue_new_keys(cluster)
    cluster.until(lambda world: len({one.client_trust for one in world.etcd.processes.values()}) > 1)
    after([("expire", "own ca"), SETTLE], cluster)
    assert "CAUnusable" in cluster.reasons
    cluster.recover()


@pytest.mark.parametrize("settings", [{"adopts": "three"}, {"ready": False}, {"ready": False, "from_backup": True}])
def test_there_is_a_way_out_during_an_adoption_and_the_first_start(settings):
    cluster = new_cluster(pace=6, **settings)
    cluster.until(lambda world: world.server.find(Kind.SECRET, NAMESPACE, rotations.CLIENT_CA))
    after([("expire", "all"), SETTLE], cluster)
    assert "CAUnusable" in cluster.reasons
    cluster.recover()
