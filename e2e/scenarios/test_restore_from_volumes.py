"""An EtcdRestore brings a cluster back from the volumes that are left."""

from contextlib import contextmanager
from dataclasses import replace

import pytest

from deploy.render import NAMESPACE
from e2e.support.damage import Volume, paused_then_killed
from e2e.support.etcd import Etcd
from e2e.support.invariants import all_members_have_the_same_data
from e2e.support.kube import Kind
from e2e.support.restores import EtcdRestore, destroy_volumes
from e2e.support.service import service
from e2e.support.waiting import eventually
from e2e.support.watch import Watch
from etcd_operator.resources.ownership import KEPT_CA, MARKED

KEYS = [f"key-{number}" for number in range(20)]


def _write(orders):
    """Write KEYS, and wait until every member has them."""
    with orders.etcd() as etcd:
        for key in KEYS:
            etcd.put(key, key)
        for member in etcd.members():
            assert etcd.get(KEYS[-1], member=member) == KEYS[-1]


def _has_the_data(application):
    with Etcd(application) as etcd:
        assert eventually(lambda: etcd.missing(KEYS)) == []


@contextmanager
def _unchanged(cluster, orders, *claims):
    """Check that the log and the database on these volumes stay the same, also when the operator marks them."""
    volumes = [Volume.of(cluster, orders.kube, orders.claim(name)) for name in claims]
    before = [volume.checksums() for volume in volumes]
    assert all(".wal" in each and "snap/db" in each for each in before)
    yield
    for name in claims:
        eventually(lambda name=name: orders.claim(name)["metadata"]["annotations"][MARKED])
    assert [volume.checksums() for volume in volumes] == before


def _not_on(node):
    term = {"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "NotIn", "values": [node]}]}
    return {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": [term]}}}


def test_three_of_five_members_lose_their_data_one_of_them_by_a_damaged_log(cluster, orders):
    orders.apply(replicas=5).becomes_healthy()
    application = service(orders)
    _write(orders)
    damaged, *others = orders.members()
    destroyed, survivors = others[:2], others[2:]
    with paused_then_killed(cluster, orders.pod(damaged)):
        destroy_volumes(orders, *destroyed)
        Volume.of(cluster, orders.kube, orders.claim(damaged)).damage_log(KEYS[0])

    def the_plan_says_what_is_left():
        plan = orders.status()["recovery"]["plan"]
        assert all(f"{name}  claim gone" in plan for name in destroyed), plan
        assert all(f"{name}  running, revision" in plan for name in survivors), plan
        assert f"{damaged}  data damaged" in plan, plan

    eventually(the_plan_says_what_is_left)
    orders.scale(3)
    assert EtcdRestore.proposed(orders).completes()["source"]["claimName"] in survivors
    _has_the_data(application)
    all_members_have_the_same_data(orders)
    assert "recovery" not in orders.status()


def test_the_kept_volumes_of_a_deleted_cluster_come_back_unchanged_and_old_certificates_work(cluster, orders):
    orders.apply(replicas=1, storage={"whenDeleted": "Retain"}).becomes_healthy()
    (old,) = service(orders).values()
    (source,) = orders.members()
    node = orders.pod(source)["spec"]["nodeName"]
    _write(orders)

    def the_ca_is_kept():
        assert orders.kube.list(Kind.SECRET, orders.namespace, labels=KEPT_CA)

    def nothing_runs():
        assert orders.pods() == []
        assert orders.kube.find(Kind.SECRET, orders.namespace, "orders-client") is None

    eventually(the_ca_is_kept)
    orders.delete()
    eventually(nothing_runs)
    with _unchanged(cluster, orders, source):
        orders.apply(replicas=1, pod={"affinity": _not_on(node)}).becomes_blocked("EarlierVolumes")
        restore = EtcdRestore.proposed(orders)
        restore.becomes_blocked(
            "Unschedulable", "The source volume and the new volume must be mounted on the same node"
        )
        orders.change(pod={"affinity": None})
        assert restore.completes()["source"]["claimName"] == source
    _has_the_data({name: replace(new, tls=old.tls) for name, new in service(orders).items()})


def _move(operator, *, to):
    """Run all Pods of the operator on one node."""
    others = [node for node in operator.cluster.nodes if node != to]
    operator.kube.kubectl("cordon", *others)
    for pod in operator.pods():
        if pod["spec"]["nodeName"] != to:
            operator.kube.delete(Kind.POD, NAMESPACE, pod["metadata"]["name"])
    operator.becomes_ready()
    operator.kube.kubectl("uncordon", *others)


def _warnings(orders):
    return {each["reason"]: each["message"] for each in orders.status().get("warnings", ())}


@pytest.mark.serial
@pytest.mark.usefixtures("nodes", "powered")
def test_a_majority_on_lost_nodes_needs_stopped_nodes_and_never_serves_again(cluster, operator, orders):
    control, *lost = cluster.nodes
    _move(operator, to=control)
    orders.apply().becomes_healthy()
    application = service(orders)
    _write(orders)
    places = {pod["spec"]["nodeName"]: pod["metadata"]["name"] for pod in orders.pods()}
    assert places.keys() == set(cluster.nodes)
    for node in lost:
        cluster.power_off(node)

    def the_plan_names_the_nodes():
        plan = orders.status()["recovery"]["plan"]
        assert all(f"{places[node]}  node {node} not ready" in plan for node in lost), plan

    eventually(the_plan_names_the_nodes)
    restore = EtcdRestore.proposed(orders)
    restore.becomes_blocked("MembersMayRun", ", ".join(sorted(lost)))
    assert "deletionTimestamp" not in orders.pod(places[control])["metadata"]
    restore.change(stoppedNodes=lost)
    assert restore.completes()["source"]["claimName"] == places[control]
    _has_the_data(application)
    assert all(f"{places[node]} on node {node}" in _warnings(orders)["OldMembersMayRun"] for node in lost)

    def the_old_members_are_retired():
        assert "OldMembersMayRun" not in _warnings(orders)
        assert all(MARKED in orders.claim(name)["metadata"]["annotations"] for name in places.values())

    with Watch(orders.kube, orders.namespace, [Kind.POD]) as watch:
        for node in lost:
            cluster.power_on(node)
        eventually(the_old_members_are_retired)
    assert not {change.object["metadata"]["name"] for change in watch.changes()} & set(places.values())
    for node in lost:
        assert f"--name={places[node]}" not in cluster.exec_on_node(node, ["ps", "axww"])
    _has_the_data(application)
