"""Changes of the spec restart members one at a time while an application writes. A bad one stops at the first."""

from collections.abc import Iterator

import pytest

from e2e.support.clusters import EtcdCluster
from e2e.support.guarantees import writing
from e2e.support.invariants import all_members_have_the_same_data, has_exactly
from e2e.support.kube import Json, Kube
from e2e.support.namespaces import Namespaces
from e2e.support.waiting import eventually, throughout


@pytest.fixture(scope="module")
def orders(kube: Kube, namespaces: Namespaces) -> Iterator[EtcdCluster]:
    """A cluster of three members. No scenario here replaces one."""
    with namespaces.new("rollout") as namespace:
        yield EtcdCluster(kube, namespace).apply().becomes_healthy()


def uids(orders: EtcdCluster) -> dict[str, str]:
    """Return the UID of each member's Pod."""
    return {pod["metadata"]["name"]: pod["metadata"]["uid"] for pod in orders.pods()}


def arguments(pod: Json) -> list[str]:
    """Return the command-line arguments of the Pod's etcd."""
    found: list[str] = pod["spec"]["containers"][0]["args"]
    return found


def test_a_change_restarts_every_member_with_the_leader_last(orders: EtcdCluster) -> None:
    before, ids = uids(orders), orders.identities()
    with orders.etcd() as etcd:
        leader = etcd.leader()
    with writing(orders):
        orders.change(etcd={"snapshotCount": 5000})
        restarted: list[str] = []

        def all_pods_are_recreated() -> None:
            now = uids(orders)
            restarted.extend(name for name in now if now[name] != before[name] and name not in restarted)
            assert len(restarted) == len(before), f"{restarted} of {list(before)}: {orders.status()['plan']}"

        eventually(all_pods_are_recreated, every=0.1)
        orders.becomes_healthy()
    assert restarted[-1] == leader
    assert orders.identities() == ids
    assert all("--snapshot-count=5000" in arguments(pod) for pod in orders.pods())
    has_exactly(orders, 3)
    all_members_have_the_same_data(orders)


def test_a_change_that_does_not_affect_pods_restarts_no_member(orders: EtcdCluster) -> None:
    before = uids(orders)
    orders.change(recovery={"replaceAfter": "7m"}, storage={"whenScaled": "Retain"})
    orders.becomes_healthy()
    throughout(lambda: _no_pod_is_recreated(orders, before), seconds=6)


def _no_pod_is_recreated(orders: EtcdCluster, before: dict[str, str]) -> None:
    assert uids(orders) == before


@pytest.mark.parametrize(
    ("bad", "reason"),
    [
        ({"image": {"repository": "localhost/no-such-etcd"}}, "ImageUnavailable"),
        ({"etcd": {"extraArgs": {"no-such-flag": "1"}}}, "Crashing"),
        ({"pod": {"nodeSelector": {"disk": "of-gold"}}}, "Unschedulable"),
    ],
    ids=["a missing image", "an unknown flag", "a node selector that matches no node"],
)
def test_a_bad_change_stops_at_the_first_member_and_can_be_reverted(
    orders: EtcdCluster, bad: Json, reason: str
) -> None:
    before, ids, spec = uids(orders), orders.identities(), orders.object()["spec"]
    with writing(orders):
        orders.change(**bad)
        orders.becomes_blocked(reason)
        orders.becomes("HasQuorum", "True")

        def only_one_pod_has_changed() -> None:
            now = uids(orders)
            assert sum(now.get(name) == uid for name, uid in before.items()) == 2

        throughout(only_one_pod_has_changed, seconds=8, every=1)
        # The merge patch removes what the bad change added, and restores the other values.
        orders.change(**{part: _previous_values(spec[part], values) for part, values in bad.items()})
        orders.becomes_healthy()
    assert orders.identities() == ids
    assert sum(uids(orders)[name] == uid for name, uid in before.items()) == 2
    has_exactly(orders, 3)
    all_members_have_the_same_data(orders)


def _previous_values(former: Json, changed: Json) -> Json:
    return {key: former.get(key) for key in changed}


def test_a_change_during_a_rollout_reaches_all_members(orders: EtcdCluster) -> None:
    before = uids(orders)

    def one_pod_is_recreated() -> None:
        assert sum(uids(orders).get(name) != uid for name, uid in before.items()) >= 1

    with writing(orders):
        orders.change(etcd={"snapshotCount": 6000})
        eventually(one_pod_is_recreated, every=0.1)
        orders.change(etcd={"snapshotCount": 7000})
        eventually(lambda: _all_have(orders, "--snapshot-count=7000"))
        orders.becomes_healthy()
    has_exactly(orders, 3)
    all_members_have_the_same_data(orders)


def _all_have(orders: EtcdCluster, argument: str) -> None:
    pods = orders.pods()
    assert len(pods) == 3
    assert all(argument in arguments(pod) for pod in pods), orders.status()["plan"]


def test_a_single_member_keeps_its_data_when_it_restarts(kube: Kube, namespace: str) -> None:
    single = EtcdCluster(kube, namespace, "single").apply(replicas=1).becomes_healthy()
    with single.etcd() as etcd:
        etcd.put("before", "the change")
    before = uids(single)
    single.change(etcd={"snapshotCount": 5000})

    def the_pod_is_recreated() -> None:
        assert set(before) == set(uids(single))
        assert not set(before.values()) & set(uids(single).values())

    eventually(the_pod_is_recreated)
    single.becomes_healthy()
    with single.etcd() as etcd:
        assert etcd.get("before") == "the change"
