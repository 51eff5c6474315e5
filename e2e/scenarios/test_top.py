"""`kubectl etcd top` names real causes of slowness. All load goes to the scenario's own members."""

import json
import threading
import time
from contextlib import contextmanager, suppress

import grpc
import pytest

from e2e.support.clusters import SMALL, EtcdCluster
from e2e.support.etcd import endpoints
from e2e.support.keys import KeyClient
from e2e.support.plugin import Plugin
from e2e.support.waiting import eventually

pytestmark = pytest.mark.serial
"""The load would disturb other scenarios, and their load would show in the healthy cluster."""

LONGEST = 120
"""Seconds after which any load ends."""

VALUE = b"a-value-that-is-never-shown"


@pytest.fixture(scope="module")
def shared(kube, namespaces):
    """A cluster of three members without a CPU limit."""
    with namespaces.new("top") as namespace:
        yield EtcdCluster(kube, namespace).apply().becomes_healthy()


def _client(orders):
    return KeyClient(next(iter(endpoints(orders.kube, orders.namespace, orders.name).values())))


@contextmanager
def _load(orders, action, *, most, pause=0.0, clients=1):
    """Let each client repeat `action` during the block, but at most `most` times and for LONGEST seconds."""
    done, deadline = threading.Event(), time.monotonic() + LONGEST

    def run(client):
        for _ in range(most):
            if done.wait(pause) or time.monotonic() > deadline:
                return
            with suppress(grpc.RpcError):  # an overloaded etcd rejects requests
                action(client)

    with _client(orders) as client:
        threads = [threading.Thread(target=run, args=(client,)) for _ in range(clients)]
        for thread in threads:
            thread.start()
        try:
            yield Plugin(orders.kube.kubeconfig, orders.namespace)
        finally:
            done.set()
            for thread in threads:
                thread.join()


def _first_cause(found):
    assert found["causes"], json.dumps(found)
    return found["causes"][0]


def test_a_healthy_cluster_has_no_cause(shared):
    with _load(shared, lambda client: client.write({b"/calm/key": VALUE}), most=1200, pause=0.1) as plugin:
        text = plugin.text("top", "orders")
    assert "Found no cause of slowness" in text, text
    assert "Couldn't check" not in text, text
    assert "/calm/" in text
    assert VALUE.decode() not in text


def test_a_flood_of_writes_is_named_with_its_prefix(shared):
    keys = {b"/flood/\x1b[2J\xff/%d" % number: VALUE for number in range(128)}
    with _load(shared, lambda client: client.write(keys), most=500, pause=0.1, clients=6) as plugin:
        found = plugin.json("top", "orders")
    assert _first_cause(found)["cause"] == "WriteFlood", found
    assert found["writtenPrefixes"][0]["prefix"] == "/flood/\\x1b[2J\\xff/", found
    assert VALUE.decode() not in str(found)
    eventually(lambda: _has_no_watch(shared))


def _has_no_watch(orders):
    for member in orders.members():
        metrics = orders.kube.raw(f"/api/v1/namespaces/{orders.namespace}/pods/{member}:2381/proxy/metrics")
        assert "\netcd_debugging_mvcc_watcher_total 0\n" in metrics, f"etcdctl still watches in {member}"


def test_huge_range_reads_are_named(shared):
    with _client(shared) as client:
        for batch in range(16):
            client.write({b"/huge/%d/%d" % (batch, number): bytes(4096) for number in range(128)})
    with _load(shared, lambda client: client.read(b"/huge/"), most=300, pause=0.2) as plugin:
        found = plugin.json("top", "orders")
    assert _first_cause(found)["cause"] == "ExpensiveRanges", found


def test_a_cpu_limit_is_named(orders):
    orders.apply(
        replicas=1, resources={"requests": SMALL["requests"] | {"cpu": "50m"}, "limits": {"cpu": "50m"}}
    ).becomes_healthy()
    with _client(orders) as client:
        client.write({b"/small/%d" % number: VALUE for number in range(2000)})
    with _load(orders, lambda client: client.read(b"/small/"), most=3000, pause=0.01, clients=3) as plugin:
        cause = _first_cause(plugin.json("top", "orders"))
    assert (cause["cause"], cause["members"]) == ("CPUThrottling", list(orders.members())), cause
