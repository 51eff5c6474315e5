"""Upgrades and downgrades by one minor version while an application writes. All members keep the same data."""

import pytest

from e2e.cluster.versions import PREVIOUS_ETCD
from e2e.support.guarantees import writing
from e2e.support.invariants import all_members_have_the_same_data, has_exactly
from e2e.support.nodes import signal_container
from e2e.support.waiting import eventually, throughout
from etcd_operator.resources.pod import ETCD_CONTAINER

OLD, MIDDLE, NEW = "3.5.37", "3.6.18", "3.7.5"


def test_a_cluster_is_upgraded_twice_and_then_downgraded(orders):
    """One cluster takes all steps, because its log has entries of the oldest version when the newest one starts."""
    orders.apply(version=OLD).becomes_healthy()
    for version in (MIDDLE, NEW, MIDDLE):
        _changes_every_member(orders, version)


def test_a_release_with_known_defects_is_reported_until_a_change_of_the_version_replaces_it(orders, cluster):
    earlier = PREVIOUS_ETCD["3.6"]
    cluster.have_etcd(earlier)
    orders.apply(version=earlier, auth={"enabled": True}).becomes_healthy()
    advice = {each["reason"]: each["message"].rpartition(". ")[2] for each in orders.status()["warnings"]}
    assert advice["KnownDefect"] == advice["PermissionsBypassable"] == f"Set version to {MIDDLE}"
    _changes_every_member(orders, MIDDLE)
    assert not {"KnownDefect", "PermissionsBypassable"} & {
        each["reason"] for each in orders.status().get("warnings", ())
    }


@pytest.mark.parametrize(("former", "version"), [(OLD, NEW), (NEW, OLD)], ids=["upgrade", "downgrade"])
def test_a_change_that_skips_a_minor_version_is_rejected_with_the_next_step(orders, former, version):
    orders.apply(version=former).becomes_healthy()
    before = _pod_uids(orders)
    orders.change(version=version)
    orders.becomes_blocked("VersionRejected", f"use {MIDDLE} first, then {version}")
    throughout(lambda: _no_pod_is_recreated(orders, before), seconds=5)


def test_an_upgrade_waits_until_all_members_are_healthy(orders, cluster):
    orders.apply(version=OLD).becomes_healthy()
    before = _pod_uids(orders)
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
    eventually(lambda: orders.runs(MIDDLE))


def test_an_upgrade_can_be_reverted_halfway_and_started_again(orders):
    orders.apply(version=OLD).becomes_healthy()
    _is_reverted_halfway(orders, OLD, MIDDLE)
    _changes_every_member(orders, MIDDLE)


def test_a_downgrade_can_be_reverted_halfway(orders):
    orders.apply(version=MIDDLE).becomes_healthy()
    _is_reverted_halfway(orders, MIDDLE, OLD)


def _changes_every_member(orders, version):
    """Change the version, and check that writes continue, no member is replaced, and all have the same data."""
    members = orders.members()
    with writing(orders):
        orders.change(version=version)
        eventually(lambda: orders.runs(version))
    assert orders.members() == members
    has_exactly(orders, 3)
    all_members_have_the_same_data(orders)


def _is_reverted_halfway(orders, former, version):
    with writing(orders):
        orders.change(version=version)
        eventually(lambda: _a_member_runs(orders, version), every=0.1)
        orders.change(version=former)
        eventually(lambda: orders.runs(former))
    has_exactly(orders, 3)
    all_members_have_the_same_data(orders)


def _a_member_runs(orders, version):
    assert version in {member.get("version") for member in orders.status()["members"]}


def _waits_for(orders, member):
    message = orders.becomes_blocked("VersionRejected", within=0)
    assert "all members must be ready before the minor version changes: 2 of 3 voters healthy" in message
    assert f"waiting for {member}" in message


def _pod_uids(orders):
    return {pod["metadata"]["uid"] for pod in orders.pods()}


def _no_pod_is_recreated(orders, before):
    assert _pod_uids(orders) == before
