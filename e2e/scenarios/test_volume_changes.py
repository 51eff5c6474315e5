"""Volumes are expanded, or members are replaced if that isn't possible.

The local cluster can't expand volumes, so members are replaced to get larger ones. To test expansion, the
scenario creates a StorageClass that allows it, and simulates the storage driver: shortly after a claim requests more,
it sets the new capacity of the PersistentVolume and of the claim (e2e/support/storage.py). The folder behind the volume
doesn't change, but Kubernetes, the operator and etcd react as to a real expansion.
"""

from collections.abc import Iterator
from typing import Any

import pytest

from e2e.support.clusters import EtcdCluster
from e2e.support.etcd import Etcd
from e2e.support.guarantees import writing
from e2e.support.invariants import all_members_have_the_same_data, has_exactly
from e2e.support.kube import Json, Kube, KubeError
from e2e.support.namespaces import Namespaces
from e2e.support.storage import Resizer, capacity_bytes, report_failed_expansion, requested_bytes, storage_class
from e2e.support.waiting import eventually, throughout

GIBIBYTE = 2**30

ADVICE = "To replace such members one at a time, set storage.resize: Replace. Otherwise revert the change"


@pytest.fixture(scope="module")
def orders(kube: Kube, namespaces: Namespaces) -> Iterator[EtcdCluster]:
    """A cluster of three members with small volumes. It has three again after each scenario."""
    with namespaces.new("volumes-grow") as namespace:
        small = {"size": "1Gi", "whenDeleted": "Delete"}
        yield EtcdCluster(kube, namespace).apply(storage=small).becomes_healthy()


@pytest.fixture(scope="module")
def another_class(kube: Kube, orders: EtcdCluster) -> Iterator[str]:
    """A second StorageClass of the same provisioner."""
    with storage_class(kube, f"another-{orders.namespace}") as name:
        yield name


@pytest.mark.parametrize(
    ("storage", "why"),
    [
        ({"size": "16Gi"}, "and 16Gi is requested, but StorageClass"),
        ({"storageClassName": "gold"}, "and gold is requested"),
    ],
    ids=["a size", "a StorageClass"],
)
def test_no_member_is_replaced_for_a_new_volume_unless_the_spec_allows_it(
    orders: EtcdCluster, storage: Json, why: str
) -> None:
    before, previous = _state(orders), orders.object()["spec"]["storage"]
    orders.change(storage={"resize": "Expand", **storage})
    message = orders.becomes_blocked("VolumeReplacementRequired")
    assert why in message
    assert ADVICE in message
    throughout(lambda: _nothing_has_changed(orders, before), seconds=6)
    orders.becomes("Available", "True")
    orders.change(storage={key: previous.get(key) for key in ("resize", *storage)})
    orders.becomes_healthy()
    _nothing_has_changed(orders, before)


def test_a_smaller_volume_size_is_rejected(orders: EtcdCluster) -> None:
    with pytest.raises(KubeError) as rejected:
        orders.apply(storage={"size": "512Mi", "whenDeleted": "Delete"})
    assert "volumes can't shrink: use the previous size or a larger one" in str(rejected.value)


def test_members_are_replaced_if_their_volumes_cannot_be_expanded(orders: EtcdCluster) -> None:
    _are_replaced(orders, size="2Gi")
    assert {(requested_bytes(claim), capacity_bytes(claim)) for claim in orders.claims()} == {
        (2 * GIBIBYTE, 2 * GIBIBYTE)
    }
    assert orders.status()["largestVolume"] == "2Gi"
    assert _quotas(orders) == {GIBIBYTE // 4 * 3}


def test_members_are_replaced_if_the_storage_class_changes(orders: EtcdCluster, another_class: str) -> None:
    _are_replaced(orders, storageClassName=another_class)
    assert {claim["spec"]["storageClassName"] for claim in orders.claims()} == {another_class}


def _are_replaced(orders: EtcdCluster, **storage: Any) -> None:
    """Change the storage, and check that all members are replaced, with the same data and always 3 voters."""
    before, cluster_id = set(orders.members()), orders.status()["clusterID"]

    def all_are_replaced() -> None:
        with orders.etcd() as etcd:
            _has_three_voters(etcd)
        remaining = before & set(orders.members())
        assert not remaining, f"{sorted(remaining)} are still members: {orders.status()['plan']}"

    with writing(orders):
        orders.change(storage={"resize": "Replace", **storage})
        eventually(all_are_replaced)
        orders.becomes_healthy()
    assert not before & set(orders.members())
    assert orders.status()["clusterID"] == cluster_id
    has_exactly(orders, 3)
    all_members_have_the_same_data(orders)


def _has_three_voters(etcd: Etcd) -> None:
    voters = [member.name for member in etcd.member_list().members if not member.is_learner]
    if len(voters) < 3:
        pytest.fail(f"the only voters are {voters}")


def test_volumes_are_expanded_one_at_a_time_and_no_member_is_replaced(kube: Kube, namespace: str) -> None:
    growing = EtcdCluster(kube, namespace, "growing")
    with storage_class(kube, f"expandable-{namespace}", allowVolumeExpansion=True) as expandable:
        small = {"size": "1Gi", "storageClassName": expandable, "whenDeleted": "Delete"}
        growing.apply(storage=small).becomes_healthy()
        ids, before = growing.identities(), _state(growing)
        assert _quotas(growing) == {GIBIBYTE // 4}
        with writing(growing):
            growing.change(storage={"size": "2Gi"})
            first = eventually(lambda: _claim_to_expand(growing))
            eventually(lambda: _waits_for(growing, first))
            throughout(lambda: _waits_for(growing, first), seconds=4)
            assert _uids(growing.pods()) == before["pods"]
            report_failed_expansion(kube, growing.claim(first), words="the disk array is full")
            message = growing.becomes_blocked("VolumeUnavailable")
            assert f"expand {first}" in message
            assert "the disk array is full" in message
            with Resizer(kube, namespace) as resizer:
                eventually(lambda: _all_have_restarted(growing, before["pods"], GIBIBYTE // 4 * 3))
                growing.becomes_healthy()
    assert resizer.expanded[0] == first
    assert sorted(resizer.expanded) == sorted(ids)
    assert resizer.at_once == 1
    assert growing.identities() == ids
    assert growing.status()["largestVolume"] == "2Gi"
    assert [
        choice["value"] for choice in growing.status()["defaultedSettings"] if choice["setting"] == "etcd.quota"
    ] == ["768Mi"]
    has_exactly(growing, 3)
    all_members_have_the_same_data(growing)


def _claim_to_expand(growing: EtcdCluster) -> str:
    """Return the only claim that requests more than it has."""
    names = [claim["metadata"]["name"] for claim in growing.claims() if requested_bytes(claim) > capacity_bytes(claim)]
    if len(names) > 1:
        pytest.fail(f"{names} are expanded at the same time")
    assert names, f"no claim requests more: {growing.status()['plan']}"
    return str(names[0])


def _waits_for(growing: EtcdCluster, first: str) -> None:
    assert _claim_to_expand(growing) == first
    plan = growing.status()["plan"]
    assert plan["message"].startswith(f"waiting for the volume of {first} to have 2Gi"), plan


def _all_have_restarted(growing: EtcdCluster, before: dict[str, str], quota: int) -> None:
    """Check that every member has a new Pod with this quota in bytes."""
    pods = growing.pods()
    assert _uids(pods).keys() == before.keys(), growing.status()["plan"]
    assert not _uids(pods).items() & before.items(), growing.status()["plan"]
    assert {_quota(pod) for pod in pods} == {quota}


def _quotas(orders: EtcdCluster) -> set[int]:
    return {_quota(pod) for pod in orders.pods()}


def _quota(pod: Json) -> int:
    """Return the quota in bytes from the arguments of a member's etcd."""
    (argument,) = (each for each in pod["spec"]["containers"][0]["args"] if each.startswith("--quota-backend-bytes="))
    return int(argument.partition("=")[2])


def _state(orders: EtcdCluster) -> dict[str, dict[str, str]]:
    """Return what changes if a member is replaced, restarted or resized: UIDs of Pods and claims, and sizes."""
    claims = orders.claims()
    sizes = {claim["metadata"]["name"]: str(requested_bytes(claim)) for claim in claims}
    return {"pods": _uids(orders.pods()), "claims": _uids(claims), "sizes": sizes}


def _uids(bodies: list[Json]) -> dict[str, str]:
    return {body["metadata"]["name"]: body["metadata"]["uid"] for body in bodies}


def _nothing_has_changed(orders: EtcdCluster, before: dict[str, dict[str, str]]) -> None:
    assert _state(orders) == before
