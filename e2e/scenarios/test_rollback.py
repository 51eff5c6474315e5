"""Two of three volumes are put back from earlier copies, and their members start first."""

import json

import pytest

from deploy.render import NAMESPACE
from e2e.support.damage import Volume
from e2e.support.etcd import Etcd
from e2e.support.invariants import all_members_have_the_same_data
from e2e.support.kube import Kind
from e2e.support.operator import LEASE
from e2e.support.restores import EtcdRestore
from e2e.support.service import service
from e2e.support.waiting import eventually
from etcd_operator.resources.ownership import HELD, SERVING
from etcd_operator.runtime.lease import LAST_KNOWN_REVISIONS

KEYS = [f"new-{number}" for number in range(5)]


@pytest.fixture
def newer(cluster, orders):
    """The member that still has KEYS, after the operator has reported that the two others lack them."""
    orders.apply().becomes_healthy()
    *old, newest = orders.members()
    placeholder = orders.pod(newest)["spec"]
    volumes = [Volume.of(cluster, orders.kube, orders.claim(name)) for name in old]
    for volume in volumes:
        volume.save_copy()
    with orders.etcd() as etcd:
        for key in KEYS:
            etcd.put(key, key)
        assert etcd.get(KEYS[-1], member=newest) == KEYS[-1]

    def the_operator_has_seen_them():
        saved = orders.kube.get(Kind.LEASE, NAMESPACE, LEASE)["metadata"]["annotations"][LAST_KNOWN_REVISIONS]
        assert json.loads(saved)[orders.uid()][0] > len(KEYS)

    def all_have_stopped():
        assert orders.pods() == []

    eventually(the_operator_has_seen_them)
    orders.scale(0)
    eventually(all_have_stopped)
    for volume in volumes:
        volume.put_back()
    # With the name of its Pod taken, the member can't win the election.
    placeholder |= {"nodeName": None, "schedulingGates": [{"name": "example.com/wait"}]}
    body = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": newest}, "spec": placeholder}
    orders.kube.apply(body, namespace=orders.namespace)
    orders.scale(3)
    orders.becomes("DataRolledBack", "True")

    def it_is_held():
        assert orders.status()["membership"]["rollback"]["held"] == [newest]

    def it_does_not_start():
        assert orders.pod(newest)["spec"]["schedulingGates"] == [{"name": HELD}]

    eventually(it_is_held)
    orders.kube.delete(Kind.POD, orders.namespace, newest)
    eventually(it_does_not_start)
    orders.becomes_blocked("DataRolledBack", f"{newest} may still have them")
    assert orders.condition("Available")["status"] == "False"
    assert not [pod for pod in orders.pods() if SERVING in pod["metadata"]["labels"]]
    return newest


def test_the_printed_restore_brings_the_writes_back(orders, newer):
    assert EtcdRestore.proposed(orders).completes()["source"]["claimName"] == newer
    with Etcd(service(orders)) as etcd:
        assert eventually(lambda: etcd.missing(KEYS)) == []
    assert orders.condition("DataRolledBack")["status"] == "False"


def test_the_printed_command_accepts_the_loss_and_the_newer_volume_is_kept(orders, newer):
    command = orders.status()["recovery"]["plan"].rpartition(": kubectl ")[2]
    orders.kube.kubectl(*command.split())
    orders.becomes("DataRolledBack", "False", reason="RollbackAccepted")
    orders.becomes_healthy()
    assert newer not in orders.members()
    assert "deletionTimestamp" not in orders.claim(newer)["metadata"]
    all_members_have_the_same_data(orders)
