"""What a stable cluster reports, and how soon, although it is only probed."""

from dataclasses import replace
from datetime import timedelta
from unittest.mock import AsyncMock

import pytest

from etcd_operator.controllers.cluster import ClusterReconciler
from etcd_operator.controllers.probe import PRECISION
from etcd_operator.observation import KnownRevision
from etcd_operator.plan.schedule import LONGEST_SPREAD, next_slot, next_start
from etcd_operator.resources.kinds import Kind
from etcd_operator.runtime.intervals import LONGEST_RESYNC
from etcd_operator.status.expiry import expiries
from tests.simulation import streams
from tests.simulation.databases import Database
from tests.simulation.etcd_client import SimEtcdClient
from tests.simulation.maintenance import MI
from tests.simulation.walk import requests
from tests.simulation.walk.cluster import new_cluster
from tests.simulation.world import _METRICS

SECOND = timedelta(seconds=1)


def probed(*steps, **settings):
    """Return a cluster that is only probed after these actions, for the longest possible time."""
    cluster = new_cluster(**settings)
    for step in steps:
        cluster.do(*step)
        cluster.settle()
    return resynced(cluster)


def resynced(cluster, at=None):
    cluster.world.server.now = at or cluster.world.server.now
    cluster.world.probing = None
    cluster.until(lambda world: world.probing is not None)
    return cluster


def reconciles(cluster):
    """Tick once before the resync, and return whether that was a reconcile."""
    before = cluster.world.probing
    assert cluster.world.server.now < before.until
    cluster.world.tick()
    return cluster.world.probing is not before


def set_databases(cluster, database):
    for process in cluster.world.etcd.processes.values():
        cluster.world.etcd.set_database(process, database)


def warnings(cluster):
    return {each["reason"] for each in cluster.world.status.get("warnings", ())}


def test_probes_keep_revisions_and_metrics_current_without_the_api_server(monkeypatch):
    cluster = probed(("stream", True), maintenance="off")
    world, labels = cluster.world, {"namespace": "shop", "cluster": "orders"}
    monkeypatch.setattr(ClusterReconciler, "observe", None)
    assert cluster.write(3) == 3
    world.etcd.settle()
    set_databases(cluster, Database(size=40 * MI, live=30 * MI))
    now = world.server.now
    assert not reconciles(cluster)
    assert world.operator.memory.highest.revision == world.etcd.leaders[0].data.log.revision
    assert world.operator.history._peaks[max(world.operator.history._peaks)] == 30 * MI  # noqa: SLF001
    for name, value in (("observed_timestamp_seconds", now.timestamp()), ("database_size_bytes", 40 * MI)):
        assert _METRICS.registry.get_sample_value(f"etcd_operator_cluster_{name}", labels) == value


@pytest.mark.parametrize("accident", [("hide", 1), ("cut off", 0), ("cut off", 1), ("cut off", 2), ("grow", "keys")])
def test_the_next_probe_finds_what_only_etcd_shows(accident):
    cluster = probed()
    cluster.do(*accident)
    cluster.world.etcd.settle()
    assert reconciles(cluster)
    assert cluster.conditions["Degraded"] == "True"


@pytest.mark.parametrize(
    ("database", "warning"),
    [
        (Database(size=850 * MI, live=800 * MI), "QuotaAlmostFull"),
        (Database(size=600 * MI, live=100 * MI), "Fragmented"),
    ],
)
def test_the_next_probe_finds_a_size_that_deserves_a_warning(database, warning):
    cluster = probed(maintenance="off")
    set_databases(cluster, database)
    assert reconciles(cluster)
    assert warning in warnings(cluster)


def test_the_next_probe_finds_a_revision_below_the_highest_one(monkeypatch):
    cluster = probed()
    monkeypatch.setattr(ClusterReconciler, "reconcile", AsyncMock(return_value=5.0))
    memory, uid = cluster.world.operator.memory, cluster.world.cluster["metadata"]["uid"]
    seen = memory.highest
    memory.ever.learn(uid, KnownRevision(seen.member, seen.revision + 1, seen.at, seen.cluster_id))
    assert reconciles(cluster)


def test_the_next_probe_finds_a_change_stream_that_fails():
    cluster = probed(("stream", True))
    cluster.world.nodes.store = replace(cluster.world.nodes.store, available=False)
    assert reconciles(cluster)
    assert streams.reason(cluster.world) == "StoreFailing"


def test_the_next_probe_finds_that_the_lease_is_full():
    cluster = probed()
    cluster.world.operator.memory.ever.saved(left_out=None)
    assert reconciles(cluster)
    assert "RevisionNotSaved" in warnings(cluster)


def test_a_clock_that_jumps_ends_the_probes():
    cluster = probed()
    cluster.world.set_clocks_back(timedelta(seconds=30))
    assert reconciles(cluster)


def test_a_cluster_is_not_probed_while_a_new_connection_has_failed(monkeypatch):
    cluster = probed()
    monkeypatch.setattr(SimEtcdClient, "doubts_connections", lambda _: True)
    cluster.world.probing = None
    for _ in range(3):
        cluster.world.tick()
        assert cluster.world.probing is None


@pytest.mark.parametrize("auth", [False, True])
def test_a_hibernated_cluster_is_not_reconciled(auth):
    assert not reconciles(probed(("replicas", 0), auth=auth))


@pytest.mark.parametrize(("timeout", "lists"), [(1000, 3), (5000, 4)])
def test_writes_prove_the_quorum_only_with_a_short_election_timeout(monkeypatch, timeout, lists):
    """A tick has four probes, and only the first one sees new writes."""
    cluster, asked, member_list = probed(), [], SimEtcdClient.member_list
    cluster.world.server.patch(Kind.CLUSTER, "shop", "orders", {"spec": {"etcd": {"electionTimeoutMs": timeout}}})
    cluster.settle()
    assert not reconciles(resynced(cluster))
    assert cluster.write(1) == 1
    cluster.world.etcd.settle()
    monkeypatch.setattr(SimEtcdClient, "member_list", lambda *it, **how: asked.append(it) or member_list(*it, **how))
    assert not reconciles(cluster)
    assert len(asked) == lists


def test_a_cluster_in_the_queue_is_probed_until_it_is_its_turn():
    cluster = probed(("other clusters restart", True), ("rotate",))
    assert cluster.world.status["plan"]["action"] == "WaitForMaintenance"
    assert not reconciles(cluster)
    cluster.do("other clusters restart", False)  # noqa: FBT003
    assert reconciles(cluster)
    assert cluster.world.status["plan"]["action"] == "UpdateCAs"


def first_time(cluster, holds):
    """Follow only the operator's own timers until `holds`, and return the time of that reconcile."""
    world = cluster.world
    for _ in range(60):
        if world.probing is not None:
            assert world.probing.until - world.server.now <= LONGEST_RESYNC * SECOND
            world.server.now = max(world.server.now, world.probing.until)
        now = world.server.now
        world.tick()
        if holds(world):
            return now
    raise AssertionError("it never happens")


def is_on_time(actual, due):
    return timedelta(0) <= actual - due <= PRECISION * SECOND


def test_a_backup_starts_on_time():
    cluster = probed(("schedule", True))
    world, before = cluster.world, len(cluster.world.server.list(Kind.BACKUP))
    due = next_start("0 * * * *", "Etc/UTC", world.server.now + LONGEST_SPREAD, key=world.cluster["metadata"]["uid"])
    assert is_on_time(first_time(cluster, lambda _: len(world.server.list(Kind.BACKUP)) > before), due)


def test_an_overdue_backup_is_reported_on_time():
    cluster = probed(("schedule", True))
    requests.change(cluster, {"backup": {"suspend": True, "timeout": "5m"}})
    due = next_slot("0 * * * *", "Etc/UTC", cluster.world.server.now) + timedelta(minutes=5) + LONGEST_SPREAD
    assert is_on_time(first_time(cluster, lambda world: "BackupOverdue" in str(world.status["conditions"])), due)


def test_a_certificate_that_expires_soon_is_reported_on_time():
    cluster = probed(("own ca", "own"), ("confirm",), ("confirm",))
    world = cluster.world
    found = expiries(world.run.run_until_complete(world.operator.observe()))
    due = min(each.warns_at for each in found if each.kind == "client-ca")
    cluster.do("expire", "certificates")  # they would in the jump below
    resynced(cluster, due - 200 * SECOND)
    assert is_on_time(first_time(cluster, lambda _: "CAExpiring" in warnings(cluster)), due)


def test_a_short_maintenance_window_is_not_missed():
    cluster = new_cluster()
    opens = (cluster.world.server.now + timedelta(minutes=13)).replace(second=0)
    window = {"schedule": f"{opens.minute} {opens.hour} * * *", "duration": "1m", "timeZone": "Etc/UTC"}
    requests.change(cluster, {"maintenance": {"window": window}})
    cluster.do("grow", "fragmented")
    assert is_on_time(first_time(cluster, lambda world: world.record.maintenance.running), opens)


def test_a_slow_reconcile_does_not_bring_the_next_routine_one_forward(monkeypatch):
    start_probing, found = ClusterReconciler.start_probing, []

    def three_seconds_later(operator, longest):
        timer = operator.timer
        with monkeypatch.context() as patches:
            patches.setattr(operator, "timer", lambda: timer() + 3)
            found.append(start_probing(operator, longest))
        return found[-1]

    cluster = probed()
    monkeypatch.setattr(ClusterReconciler, "start_probing", three_seconds_later)
    resynced(cluster)
    assert found[-1] == LONGEST_RESYNC
