"""Members that lose their Pod, data or node are restarted or replaced.

An application writes all the time, and no acknowledged write is lost.
"""

import json
from collections.abc import Iterator
from contextlib import contextmanager, nullcontext, suppress

import pytest

from deploy.render import NAMESPACE
from e2e.cluster import Cluster, LocalClusterError
from e2e.support.clusters import VERSION, EtcdCluster
from e2e.support.damage import Volume, paused_then_killed, without_peers
from e2e.support.etcd import CALL_TIMEOUT, Etcd
from e2e.support.invariants import has_exactly
from e2e.support.kube import Kind, Kube
from e2e.support.namespaces import Namespaces
from e2e.support.nodes import signal_container
from e2e.support.operator import LEASE, Operator
from e2e.support.service import service
from e2e.support.waiting import DEADLINE, eventually, throughout
from e2e.support.writer import Writer
from etcd_operator.etcd.errors import EtcdError
from etcd_operator.resources.pod import ETCD_CONTAINER
from etcd_operator.runtime.lease import LAST_KNOWN_REVISIONS

REPLACE_AFTER = 15
"""`recovery.replaceAfter` of the clusters here, in seconds."""

NODE_GRACE = 16
"""Seconds until Kubernetes reports a lost node (e2e/cluster/README.md)."""

KEPT_FOR = REPLACE_AFTER + 10.0
"""Seconds after which the operator would have started to replace a member that it considers lost."""

RECOVERY = {"replaceAfter": f"{REPLACE_AFTER}s"}


@pytest.fixture(scope="module")
def orders(kube: Kube, namespaces: Namespaces) -> Iterator[EtcdCluster]:
    """A cluster of three members. All are healthy after each scenario."""
    with namespaces.new("heal") as namespace:
        yield EtcdCluster(kube, namespace).apply(recovery=RECOVERY).becomes_healthy()


@pytest.fixture(scope="module", autouse=True)
def first(orders: EtcdCluster) -> tuple[str, ...]:
    """The initial members of the cluster."""
    return orders.members()


@contextmanager
def writing(orders: EtcdCluster, *, prefix: str) -> Iterator[Writer]:
    """Write through the client Service during the block, then check that no acknowledged write is lost."""
    with Writer(service(orders), prefix=prefix) as written:
        eventually(lambda: _has_written(written, 50))
        yield written
        so_far = len(written.acknowledged)
        eventually(lambda: _has_written(written, so_far + 50))
    with orders.etcd() as etcd:
        assert etcd.missing(written.acknowledged) == []


def _has_written(written: Writer, number: int) -> None:
    assert len(written.acknowledged) >= number, f"{len(written.acknowledged)} writes: {written.failures[-1:]}"


def identities(orders: EtcdCluster) -> dict[str, int]:
    """Return the ID of each member in etcd's member list."""
    with orders.etcd() as etcd:
        return {member.name: member.id for member in etcd.member_list().members}


def a_follower(orders: EtcdCluster) -> str:
    with orders.etcd() as etcd:
        leader = etcd.leader()
    return next(member for member in orders.members() if member != leader)


def becomes_replaced(orders: EtcdCluster, victim: str, *, before: dict[str, int], within: float = DEADLINE) -> None:
    """Wait until a new member has replaced `victim` and its objects are gone. The others must keep their IDs."""

    def replaced() -> None:
        assert victim not in orders.members(), f"{victim} is still a member: {orders.status()['plan']}"
        orders.becomes_healthy(within=0)

    eventually(replaced, within=within)
    has_exactly(orders, 3)
    after = identities(orders)
    assert {name: after.get(name) for name in before if name != victim} == {
        name: before[name] for name in before if name != victim
    }
    assert before[victim] not in after.values()


def recovers_with_the_same_members(orders: EtcdCluster, *, before: dict[str, int]) -> None:
    """Wait until all members are healthy, and check that they have the same IDs as before."""
    orders.becomes_healthy()
    assert identities(orders) == before
    has_exactly(orders, 3)


def test_a_deleted_pod_is_recreated_with_the_same_member_and_claim(orders: EtcdCluster, kube: Kube) -> None:
    """If a restart removed the member from etcd, it would come back with an ID that doesn't exist."""
    before = identities(orders)
    claims = {claim["metadata"]["uid"] for claim in orders.claims()}
    with orders.etcd() as etcd:
        victim = etcd.leader()
    pod = orders.pod(victim)["metadata"]["uid"]
    with writing(orders, prefix="pod"):
        kube.delete(Kind.POD, orders.namespace, victim)
        eventually(lambda: _is_recreated(orders, victim, pod))
        recovers_with_the_same_members(orders, before=before)
    assert {claim["metadata"]["uid"] for claim in orders.claims()} == claims


def test_all_pods_deleted_at_once_are_recreated_and_no_member_is_replaced(orders: EtcdCluster, kube: Kube) -> None:
    before = identities(orders)
    pods = {pod["metadata"]["name"]: pod["metadata"]["uid"] for pod in orders.pods()}
    with writing(orders, prefix="pods"):
        for member in pods:
            kube.delete(Kind.POD, orders.namespace, member)
        for member, pod in pods.items():
            eventually(lambda member=member, pod=pod: _is_recreated(orders, member, pod))  # type: ignore[misc]
        recovers_with_the_same_members(orders, before=before)


def test_a_member_whose_pod_and_claim_are_deleted_is_replaced(orders: EtcdCluster, kube: Kube) -> None:
    """A member can't return without its claim, so the cluster would stay degraded indefinitely."""
    before = identities(orders)
    with orders.etcd() as etcd:
        victim = etcd.leader()
    with writing(orders, prefix="claim"):
        kube.delete(Kind.CLAIM, orders.namespace, victim)
        kube.delete(Kind.POD, orders.namespace, victim)
        becomes_replaced(orders, victim, before=before)


def test_a_member_whose_volume_was_emptied_is_replaced(orders: EtcdCluster, cluster: Cluster, kube: Kube) -> None:
    before, victim = identities(orders), a_follower(orders)
    with writing(orders, prefix="emptied"):
        with paused_then_killed(cluster, orders.pod(victim)):
            Volume.of(cluster, kube, orders.claim(victim)).empty()
        becomes_replaced(orders, victim, before=before)


def test_a_member_whose_log_was_truncated_is_replaced(orders: EtcdCluster, cluster: Cluster, kube: Kube) -> None:
    """Restarts don't repair damaged data, so the member would crash indefinitely."""
    before, victim = identities(orders), a_follower(orders)
    with writing(orders, prefix="cut") as written:
        eventually(lambda: _has(orders, victim, written.acknowledged[40]))
        with paused_then_killed(cluster, orders.pod(victim)):
            Volume.of(cluster, kube, orders.claim(victim)).truncate_log(written.acknowledged[10])
        becomes_replaced(orders, victim, before=before)


def test_a_member_whose_volume_has_another_members_data_is_replaced(
    orders: EtcdCluster, cluster: Cluster, kube: Kube
) -> None:
    """A member can never start on a volume that already has other data."""
    before, victim = identities(orders), a_follower(orders)
    other = next(member for member in orders.members() if member != victim)
    mine, theirs = (Volume.of(cluster, kube, orders.claim(member)) for member in (victim, other))
    with writing(orders, prefix="swapped"):
        with paused_then_killed(cluster, orders.pod(victim)):
            mine.take(theirs)
        becomes_replaced(orders, victim, before=before)


@pytest.mark.serial
def test_a_member_on_a_cordoned_node_is_not_replaced(orders: EtcdCluster, kube: Kube) -> None:
    before, victim = identities(orders), a_follower(orders)
    node = orders.pod(victim)["spec"]["nodeName"]
    with writing(orders, prefix="cordoned"):
        kube.kubectl("cordon", node)
        try:
            kube.delete(Kind.POD, orders.namespace, victim)
            orders.becomes_blocked("Unschedulable")
            throughout(lambda: _no_member_is_replaced(orders, before), seconds=KEPT_FOR)
        finally:
            kube.kubectl("uncordon", node)
        recovers_with_the_same_members(orders, before=before)


@pytest.mark.serial
@pytest.mark.usefixtures("powered")
def test_a_member_on_a_lost_node_is_replaced_and_does_not_rejoin_when_the_node_returns(
    orders: EtcdCluster, cluster: Cluster, kube: Kube, operator: Operator
) -> None:
    """The Pod on a dead node keeps its last status.

    An operator that trusted it would report a healthy member, perhaps as the leader, and never replace it.
    """
    before = identities(orders)
    victim, node = next(
        (pod["metadata"]["name"], pod["spec"]["nodeName"])
        for pod in orders.pods()
        if pod["spec"]["nodeName"] != cluster.nodes[0]
    )
    volume, pod = Volume.of(cluster, kube, orders.claim(victim)), orders.pod(victim)["metadata"]["uid"]
    with writing(orders, prefix="node"):
        led, leader_was_there = operator.holder(), _active_operator_is_on(operator, node)
        cluster.power_off(node)
        if leader_was_there:
            eventually(lambda: _another_operator_leads(operator, led))
        eventually(lambda: _are_not_reported_as_healthy(orders, [victim]))
        becomes_replaced(orders, victim, before=before, within=NODE_GRACE + REPLACE_AFTER + DEADLINE)
        after = identities(orders)
        cluster.power_on(node)
        cluster.wait_ready()
        throughout(lambda: _does_not_rejoin(orders, victim, pod, after), seconds=10)
        eventually(lambda: _is_deleted(volume), every=1)
    recovers_with_the_same_members(orders, before=after)


@pytest.mark.serial
@pytest.mark.usefixtures("powered")
def test_a_cluster_without_its_initial_members_survives_a_power_failure_of_all_nodes(
    orders: EtcdCluster, cluster: Cluster, kube: Kube, first: tuple[str, ...]
) -> None:
    """The first members must be replaceable like any other. A test with a random victim could miss that."""
    with writing(orders, prefix="generations"):
        for victim in set(first) & set(orders.members()):
            before = identities(orders)
            kube.delete(Kind.CLAIM, orders.namespace, victim)
            kube.delete(Kind.POD, orders.namespace, victim)
            becomes_replaced(orders, victim, before=before)
        before = identities(orders)
        for node in cluster.nodes:
            cluster.power_off(node)
        for node in cluster.nodes:
            cluster.power_on(node)
        cluster.wait_ready()
        eventually(lambda: recovers_with_the_same_members(orders, before=before), every=1)


@pytest.mark.parametrize(
    "operator_killed",
    [
        pytest.param(False, id="the operator observes the loss"),
        pytest.param(True, id="the operator is killed before the loss", marks=pytest.mark.serial),
    ],
)
def test_the_loss_of_a_majority_is_reported_and_an_outdated_survivor_accepts_no_writes(
    kube: Kube, cluster: Cluster, operator: Operator, namespace: str, *, operator_killed: bool
) -> None:
    """Two empty members with their old IDs could elect a leader that lacks acknowledged writes."""
    orders = EtcdCluster(kube, namespace).apply(recovery=RECOVERY).becomes_healthy()
    survivor = a_follower(orders)
    lost = [member for member in orders.members() if member != survivor]
    cluster_id = orders.status()["clusterID"]

    def the_loss_is_visible() -> None:
        _are_not_reported_as_healthy(orders, lost)
        for kind in ("HasQuorum", "Available"):
            assert orders.condition(kind)["status"] != "True", f"{kind} is still True"

    with orders.etcd() as etcd:
        etcd.put("behind", "so far")
        eventually(lambda: _has(orders, survivor, "behind"))
        behind = etcd.status(survivor).revision
        with without_peers(cluster, orders.pod(survivor)):
            highest = max(etcd.put(f"ahead/{number}", "acknowledged", member=lost[0]) for number in range(200))
            _wait_for_reconcile(orders)
            with _without_operator(kube, operator, orders, highest) if operator_killed else nullcontext():
                for member in lost:
                    kube.delete(Kind.CLAIM, orders.namespace, member)
                # Not with 0 seconds: etcd of a force-deleted Pod may keep running and replicate to the survivor.
                for member in lost:
                    kube.delete(Kind.POD, orders.namespace, member, grace_seconds=1)
                eventually(lambda: _is_the_only_pod(orders, survivor))
                eventually(lambda: _do_not_respond(etcd, lost))
            eventually(the_loss_is_visible)

    def the_loss_is_reported() -> None:
        status = orders.status()
        (reported,) = [member for member in status["members"] if member["name"] == survivor]
        assert reported["lastKnownRevision"]["revision"] == behind
        assert status["lastKnownRevision"]["revision"] == highest
        assert status["lastKnownRevision"]["member"] in lost
        assert status["clusterID"] == cluster_id
        orders.becomes("HasQuorum", "False", reason="NoQuorum", within=0)
        orders.becomes("Available", "False", reason="NoQuorum", within=0)

    def nothing_is_written_or_replaced() -> None:
        the_loss_is_reported()
        with orders.etcd() as etcd:
            for member in etcd.members():
                with pytest.raises(EtcdError):
                    etcd.put("after", "the loss", member=member, within=CALL_TIMEOUT)
            assert etcd.get("behind", member=survivor, serializable=True) == "so far"
        assert set(orders.members()) == {survivor, *lost}
        assert survivor in {claim["metadata"]["name"] for claim in orders.claims()}

    eventually(the_loss_is_reported)
    throughout(nothing_is_written_or_replaced, seconds=20, every=1)


@contextmanager
def _without_operator(kube: Kube, operator: Operator, orders: EtcdCluster, highest: int) -> Iterator[None]:
    """Run no operator during the block. The operator that has observed the `highest` revision is killed first."""

    def the_lease_has_the_highest_revision() -> None:
        kept = json.loads(kube.get(Kind.LEASE, NAMESPACE, LEASE)["metadata"]["annotations"][LAST_KNOWN_REVISIONS])
        assert kept[orders.uid()][0] == highest, f"the Lease says {kept}"

    eventually(the_lease_has_the_highest_revision)
    operator.signal(operator.leader(), "SIGKILL")
    with operator.down():
        yield


def test_a_member_that_keeps_crashing_or_has_no_image_is_not_replaced(
    kube: Kube, cluster: Cluster, namespace: str
) -> None:
    repository = f"localhost/{namespace}"
    for node in cluster.nodes:
        _images(cluster, node, "tag", f"localhost/etcd:v{VERSION}", f"{repository}:v{VERSION}")
    orders = EtcdCluster(kube, namespace)
    orders.apply(image={"repository": repository}, recovery=RECOVERY).becomes_healthy()
    before, victim = identities(orders), a_follower(orders)
    with writing(orders, prefix="killed"):
        eventually(lambda: _crash_is_reported(orders, cluster, victim), every=0.5)
        throughout(lambda: _no_member_is_replaced(orders, before), seconds=5)
        recovers_with_the_same_members(orders, before=before)

    with writing(orders, prefix="image"):
        node = orders.pod(victim)["spec"]["nodeName"]
        _images(cluster, node, "rm", f"{repository}:v{VERSION}")
        kube.delete(Kind.POD, orders.namespace, victim)
        orders.becomes_blocked("ImageUnavailable", f"{repository}:v{VERSION}")
        throughout(lambda: _no_member_is_replaced(orders, before), seconds=KEPT_FOR)
        _images(cluster, node, "tag", f"localhost/etcd:v{VERSION}", f"{repository}:v{VERSION}")
        recovers_with_the_same_members(orders, before=before)


def _is_recreated(orders: EtcdCluster, member: str, before: str) -> None:
    assert orders.pod(member)["metadata"]["uid"] != before, f"Pod {member} is still the same"


def _no_member_is_replaced(orders: EtcdCluster, before: dict[str, int]) -> None:
    membership = orders.status()["membership"]
    assert set(membership["voters"]) == set(before), f"the members are now {membership}"
    assert not membership.keys() & {"joining", "removing", "pendingCleanup"}, f"the membership changes: {membership}"
    assert {claim["metadata"]["name"] for claim in orders.claims()} == set(before)


def _does_not_rejoin(orders: EtcdCluster, victim: str, pod: str, members: dict[str, int]) -> None:
    assert identities(orders) == members
    assert pod not in {found["metadata"]["uid"] for found in orders.pods()}, f"the Pod of {victim} is back"


def _is_deleted(volume: Volume) -> None:
    assert not volume.exists(), f"{volume.folder} is still on {volume.node}"


def _has(orders: EtcdCluster, member: str, key: str) -> None:
    with orders.etcd() as etcd:
        assert etcd.get(key, member=member, serializable=True), f"{member} has no {key}"


def _is_the_only_pod(orders: EtcdCluster, member: str) -> None:
    assert [pod["metadata"]["name"] for pod in orders.pods()] == [member]


def _do_not_respond(etcd: Etcd, members: list[str]) -> None:
    for member in members:
        try:
            etcd.status(member)
        except EtcdError:
            continue
        raise AssertionError(f"{member} still answers")


def _active_operator_is_on(operator: Operator, node: str) -> bool:
    """Return whether the active operator runs on this node."""
    leader = operator.leader()
    return any(pod["metadata"]["name"] == leader and pod["spec"].get("nodeName") == node for pod in operator.pods())


def _another_operator_leads(operator: Operator, before: str) -> None:
    assert operator.holder() not in {"", before}, f"{before} is down, and no other operator leads"


def _are_not_reported_as_healthy(orders: EtcdCluster, dead: list[str]) -> None:
    status = orders.status()
    assert status["ready"] != "3/3"
    for member in status["members"]:
        if member["name"] in dead:
            assert member["phase"] != "Healthy", f"{member['name']} is reported as healthy"
            assert not member.get("leader"), f"{member['name']} is reported as the leader"
    assert status.get("leader") not in dead, f"{status['leader']} is reported as the leader"
    assert orders.condition("Degraded")["status"] != "False", "the cluster isn't reported as degraded"


def _wait_for_reconcile(orders: EtcdCluster) -> None:
    """Wait for a reconcile that began after this call and has asked every member."""
    orders.change(storage={"whenScaled": "Retain"})

    def reconciled() -> None:
        found = orders.object()
        assert found["status"]["observedGeneration"] == found["metadata"]["generation"], (
            "the operator hasn't reconciled yet"
        )

    eventually(reconciled)


def _crash_is_reported(orders: EtcdCluster, cluster: Cluster, victim: str) -> None:
    """Check that the status reports the victim's crash. If not, kill etcd again, as the kernel's OOM killer would."""
    blocked = orders.status()["plan"]["blocked"]
    if not any(block["reason"] == "Crashing" and "etcd exited with 137" in block["message"] for block in blocked):
        pod = orders.pod(victim)
        if any("running" in status["state"] for status in pod["status"]["containerStatuses"]):
            with suppress(LocalClusterError):  # it has just exited
                signal_container(cluster, pod, ETCD_CONTAINER, "SIGKILL")
        raise AssertionError(f"the crash isn't reported yet: {blocked}")


def _images(cluster: Cluster, node: str, *arguments: str) -> None:
    cluster.exec_on_node(node, ["ctr", "--namespace=k8s.io", "images", *arguments])
