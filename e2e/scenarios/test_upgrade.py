"""Upgrades and downgrades by one minor version while an application writes. All members keep the same data."""

from collections.abc import Iterator

import pytest

from e2e.cluster import Cluster
from e2e.support.clusters import EtcdCluster
from e2e.support.guarantees import writing
from e2e.support.invariants import all_members_have_the_same_data, has_exactly
from e2e.support.kube import Kube
from e2e.support.namespaces import Namespaces
from e2e.support.nodes import signal_container
from e2e.support.waiting import eventually, throughout
from etcd_operator.resources.pod import ETCD_CONTAINER

OLD, MIDDLE, NEW = "3.5.35", "3.6.16", "3.7.3"


@pytest.fixture(scope="module")
def orders(kube: Kube, namespaces: Namespaces) -> Iterator[EtcdCluster]:
    """A cluster of three members of the oldest version."""
    with namespaces.new("upgrade") as namespace:
        yield EtcdCluster(kube, namespace).apply(version=OLD).becomes_healthy()


def run_on(orders: EtcdCluster, version: str) -> None:
    """Check that every member runs this version, and that the cluster is healthy."""
    status = orders.status()
    assert {member.get("version") for member in status["members"]} == {version}, status["plan"]
    assert status["version"] == version
    orders.becomes_healthy(within=0)


def test_an_upgrade_that_skips_a_minor_version_is_rejected_with_the_next_step(orders: EtcdCluster) -> None:
    before = {pod["metadata"]["uid"] for pod in orders.pods()}
    orders.change(version=NEW)
    orders.becomes_blocked("VersionRejected", f"use {MIDDLE} first, then {NEW}")
    throughout(lambda: _no_pod_is_recreated(orders, before), seconds=5)


def _no_pod_is_recreated(orders: EtcdCluster, before: set[str]) -> None:
    assert {pod["metadata"]["uid"] for pod in orders.pods()} == before


def test_an_upgrade_waits_until_all_members_are_healthy(orders: EtcdCluster, cluster: Cluster) -> None:
    before = {pod["metadata"]["uid"] for pod in orders.pods()}
    leader = orders.status()["leader"]
    down = next(pod for pod in orders.pods() if pod["metadata"]["name"] != leader)
    signal_container(cluster, down, ETCD_CONTAINER, "SIGSTOP")
    try:
        orders.becomes("Degraded", "True")
        orders.change(version=MIDDLE)
        eventually(lambda: _waits_for(orders, down["metadata"]["name"]))
        throughout(lambda: _no_pod_is_recreated(orders, before), seconds=5)
    finally:
        signal_container(cluster, down, ETCD_CONTAINER, "SIGCONT")
    eventually(lambda: _a_member_runs(orders, MIDDLE), every=0.1)
    orders.change(version=OLD)
    eventually(lambda: run_on(orders, OLD))


def _waits_for(orders: EtcdCluster, member: str) -> None:
    message = orders.becomes_blocked("VersionRejected", within=0)
    assert "all members must be ready before the minor version changes: 2 of 3 voters healthy" in message
    assert f"waiting for {member}" in message


def test_an_upgrade_can_be_reverted_halfway(orders: EtcdCluster) -> None:
    with writing(orders):
        orders.change(version=MIDDLE)
        eventually(lambda: _a_member_runs(orders, MIDDLE), every=0.1)
        orders.change(version=OLD)
        eventually(lambda: run_on(orders, OLD))
    has_exactly(orders, 3)
    all_members_have_the_same_data(orders)


def _a_member_runs(orders: EtcdCluster, version: str) -> None:
    assert version in {member.get("version") for member in orders.status()["members"]}


@pytest.mark.parametrize(("former", "version"), [(OLD, MIDDLE), (MIDDLE, NEW)])
def test_every_member_is_upgraded_to_the_next_minor_version(orders: EtcdCluster, former: str, version: str) -> None:
    _start_from(orders, former)
    _changes_every_member(orders, version)


def test_a_downgrade_that_skips_a_minor_version_is_rejected_with_the_next_step(orders: EtcdCluster) -> None:
    _start_from(orders, NEW)
    before = {pod["metadata"]["uid"] for pod in orders.pods()}
    orders.change(version=OLD)
    orders.becomes_blocked("VersionRejected", f"use {MIDDLE} first, then {OLD}")
    _no_pod_is_recreated(orders, before)


def test_every_member_is_downgraded_to_the_previous_minor_version(orders: EtcdCluster) -> None:
    _start_from(orders, NEW)
    _changes_every_member(orders, MIDDLE)


def _start_from(orders: EtcdCluster, version: str) -> None:
    """Upgrade the cluster to this version if necessary: it is a new cluster if the previous test failed."""
    if orders.status()["version"] == OLD:
        for step in (MIDDLE, NEW)[: (OLD, MIDDLE, NEW).index(version)]:
            orders.change(version=step)
            eventually(lambda: run_on(orders, step))  # noqa: B023 - called at once


def _changes_every_member(orders: EtcdCluster, version: str) -> None:
    """Change the version, and check that writes continue, no member is replaced, and all have the same data."""
    members = orders.members()
    with writing(orders):
        orders.change(version=version)
        eventually(lambda: run_on(orders, version))
    assert orders.members() == members
    has_exactly(orders, 3)
    all_members_have_the_same_data(orders)


def test_a_downgrade_can_be_reverted_halfway(orders: EtcdCluster) -> None:
    _start_from(orders, MIDDLE)
    with writing(orders):
        orders.change(version=OLD)
        eventually(lambda: _a_member_runs(orders, OLD), every=0.1)
        orders.change(version=MIDDLE)
        eventually(lambda: run_on(orders, MIDDLE))
    has_exactly(orders, 3)
    all_members_have_the_same_data(orders)
