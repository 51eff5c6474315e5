"""A cluster defragments itself, repairs a full database, and replaces a member with damaged data."""

import base64

import pytest

from e2e.support.damage import Volume
from e2e.support.etcd import Etcd
from e2e.support.guarantees import writing
from e2e.support.invariants import all_members_have_the_same_data
from e2e.support.kube import Kind
from e2e.support.service import service
from e2e.support.waiting import eventually
from etcd_operator.etcd.errors import Refusal, RefusedError
from etcd_operator.resources.ownership import DEFRAGMENT
from etcd_operator.resources.secret import MINIMUM_REVISION
from etcd_operator.resources.start_options import USUAL
from tests.integration.apiserver import ApiServer
from tests.integration.apiserver import RefusedError as RefusedByApiServer

MI = 2**20
VALUE = "x" * (MI // 2)


def _sizes(orders):
    with orders.etcd() as etcd:
        return [status.db_size for status in etcd.statuses().values()]


def _has_finished(orders, cause):
    def check():
        said = orders.status()["maintenance"]["defragmentation"]
        assert (said["cause"], "finishedAt" in said) == (cause, True), orders.status()["plan"]
        return said

    said = eventually(check)
    assert "failure" not in said, said
    orders.becomes_healthy()
    return said


def _fill(orders, key):
    """Write until etcd raises NOSPACE. `key` returns the key of each write."""
    with orders.etcd() as etcd, pytest.raises(RefusedError) as refusal:  # noqa: PT012 - one of the writes
        for number in range(200):
            etcd.put(key(number), VALUE)
    assert refusal.value.reason is Refusal.NO_SPACE


@pytest.mark.parametrize("version", ["3.5.35", "3.7.3"])
def test_an_annotation_defragments_each_member_while_clients_write(cluster, orders, version):
    cluster.have_etcd(version)
    orders.apply(version=version).becomes_healthy()
    members = orders.members()
    with orders.etcd() as etcd:
        revisions = [etcd.put("large", VALUE) for _ in range(20)]
        etcd.compact(revisions[-1])
    assert min(_sizes(orders)) > 10 * MI
    with writing(orders):
        orders.kube.patch(Kind.CLUSTER, orders.namespace, orders.name, {"metadata": {"annotations": {DEFRAGMENT: "1"}}})
        assert _has_finished(orders, "Requested")["freedBytes"] > 3 * 8 * MI
    assert max(_sizes(orders)) < 2 * MI
    assert orders.members() == members
    assert all(USUAL.items() <= pod["metadata"]["annotations"].items() for pod in orders.pods())


def test_a_full_database_is_repaired_and_live_data_needs_a_larger_quota(orders):
    orders.apply(maintenance={}, etcd={"quota": "16Mi"}).becomes_healthy()
    _fill(orders, lambda _: "again")
    _has_finished(orders, "NoSpace")
    _fill(orders, lambda number: f"live-{number}")
    orders.becomes_blocked("NoSpace", "live data fills it: delete keys, or set etcd.quota to 32Mi")
    orders.change(etcd={"quota": "32Mi"})
    orders.becomes_healthy()
    with orders.etcd() as etcd:
        assert (etcd.get("again"), etcd.get("live-0")) == (VALUE, VALUE)
    all_members_have_the_same_data(orders)


def test_a_kubernetes_api_server_on_a_full_database_works_again(orders, tmp_path):
    orders.apply(replicas=1, maintenance={}, etcd={"quota": "16Mi"}, tls={"client": "Disabled"}).becomes_healthy()
    with Etcd(service(orders)) as etcd:
        eventually(lambda: etcd.get("any"))
        (endpoint,) = etcd.endpoints.values()
    maps = "/api/v1/namespaces/default/configmaps"
    with ApiServer.built(tmp_path, external_etcd=f"http://{endpoint.address}") as server:
        server.request("POST", maps, {"metadata": {"name": "large"}})
        with pytest.raises(RefusedByApiServer, match="database space exceeded"):  # noqa: PT012 - one of the writes
            for number in range(200):
                server.request("PUT", f"{maps}/large", {"metadata": {"name": "large"}, "data": {f"k{number}": VALUE}})
        _has_finished(orders, "NoSpace")
        eventually(lambda: server.request("PUT", f"{maps}/large", {"metadata": {"name": "large"}, "data": {"a": "b"}}))
        assert server.request("GET", f"{maps}/large")["data"] == {"a": "b"}


def test_a_damaged_leader_is_replaced_and_its_claim_is_kept(cluster, orders):
    orders.apply(maintenance={}, etcd={"extraArgs": {"compact-hash-check-time": "1s"}}).becomes_healthy()
    eventually(lambda: orders.status()["maintenance"]["hashCheck"]["agreedAt"])
    with orders.etcd() as etcd:
        damaged = etcd.leader()
        etcd.compact(etcd.put("first", "compaction"))
        etcd.put("precious", "precious-value")
        volume = Volume.of(cluster, orders.kube, orders.claim(damaged))
        eventually(lambda: volume.damage_database("precious-value"))
        etcd.compact(etcd.put("second", "compaction"))

    def is_replaced():
        assert damaged not in orders.members(), orders.status()["plan"]

    eventually(is_replaced)
    orders.becomes_healthy()
    assert "deletionTimestamp" not in orders.claim(damaged)["metadata"]
    with orders.etcd() as etcd:
        assert {etcd.get("precious", member=member) for member in etcd.members()} == {"precious-value"}


def test_a_volume_from_an_earlier_time_does_not_vote(cluster, orders):
    orders.apply(maintenance={}).becomes_healthy()
    old = orders.members()[0]
    volume = Volume.of(cluster, orders.kube, orders.claim(old))
    volume.save_copy()
    with orders.etcd() as etcd:
        revision = max(etcd.put(f"new-{number}", "value") for number in range(5))
    # The operator saves a revision after a minute, and raises it only after an hour.
    eventually(lambda: orders.kube.get(Kind.SECRET, orders.namespace, old)["data"][MINIMUM_REVISION])
    raised = {"data": {MINIMUM_REVISION: base64.b64encode(str(revision).encode()).decode()}}
    orders.kube.patch(Kind.SECRET, orders.namespace, old, raised)
    volume.put_back()
    orders.kube.delete(Kind.POD, orders.namespace, old)

    def is_replaced():
        assert old not in orders.members(), orders.status()["plan"]

    eventually(is_replaced)
    orders.becomes_healthy()
    assert "deletionTimestamp" not in orders.claim(old)["metadata"]
