"""A cluster defragments itself, repairs a full database, and replaces a member with damaged data."""

import base64

import pytest

from e2e.support.apiserver import ApiServer
from e2e.support.apiserver import RefusedError as RefusedByApiServer
from e2e.support.damage import Volume
from e2e.support.etcd import Etcd
from e2e.support.guarantees import writing
from e2e.support.invariants import all_members_have_the_same_data
from e2e.support.kube import Kind
from e2e.support.maintenance import (
    MI,
    QUICK_ALARM,
    VALUE,
    compact_all,
    damage_a_value,
    defragmented,
    fill,
    is_replaced,
    last_round,
    request_defragmentation,
)
from e2e.support.service import service
from e2e.support.waiting import eventually
from etcd_operator.resources.secret import MINIMUM_REVISION
from etcd_operator.resources.start_options import USUAL


def _sizes(orders):
    with orders.etcd() as etcd:
        return [status.db_size for status in etcd.statuses().values()]


@pytest.mark.parametrize("version", ["3.5.37", "3.7.5"])
def test_an_annotation_defragments_each_member_while_clients_write(cluster, orders, version):
    cluster.have_etcd(version)
    orders.apply(version=version).becomes_healthy()
    members = orders.members()
    fill(orders, keys=1, writes=20)
    compact_all(orders)
    assert min(_sizes(orders)) > 10 * MI
    with writing(orders):
        request_defragmentation(orders)
        assert defragmented(orders)["freedBytes"] > 3 * 8 * MI
    assert max(_sizes(orders)) < 2 * MI
    assert orders.members() == members
    assert all(USUAL.items() <= pod["metadata"]["annotations"].items() for pod in orders.pods())


def test_a_member_whose_defragmentation_fails_serves_its_data_again(cluster, orders):
    orders.apply(replicas=1).becomes_healthy()
    (member,) = orders.members()
    fill(orders, keys=1, writes=20)
    compact_all(orders)
    with Volume.of(cluster, orders.kube, orders.claim(member)).irreplaceable_database():
        request_defragmentation(orders)
        assert "resource busy" in eventually(lambda: last_round(orders)["failure"])
        orders.becomes_healthy()
        with orders.etcd() as etcd:
            assert etcd.get("large-0") == VALUE
    failed = last_round(orders)
    request_defragmentation(orders)
    assert defragmented(orders, after=failed)["freedBytes"] > 8 * MI


def test_a_full_database_is_repaired_and_live_data_needs_a_larger_quota(orders):
    orders.apply(maintenance={}, etcd={"quota": "64Mi"}).becomes_healthy()
    assert fill(orders, keys=1)
    defragmented(orders, cause="NoSpace")
    value = VALUE[: 2**16]  # larger ones leave so many free pages that a defragmentation makes room
    assert fill(orders, keys=10**4, value=value)
    orders.becomes_blocked("NoSpace", "Live data fills the database. Delete keys, or set etcd.quota to 128Mi")
    orders.change(etcd={"quota": "128Mi"})
    orders.becomes_healthy()
    with orders.etcd() as etcd:
        assert (etcd.get("large-0"), etcd.get("large-20")) == (value, value)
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
        defragmented(orders, cause="NoSpace")
        eventually(lambda: server.request("PUT", f"{maps}/large", {"metadata": {"name": "large"}, "data": {"a": "b"}}))
        assert server.request("GET", f"{maps}/large")["data"] == {"a": "b"}


def test_a_damaged_leader_is_replaced_and_its_claim_is_kept(cluster, orders):
    orders.apply(maintenance={}, etcd={"extraArgs": QUICK_ALARM}).becomes_healthy()
    with orders.etcd() as etcd:
        damaged = etcd.leader()
    value = damage_a_value(cluster, orders, damaged)
    compact_all(orders)
    is_replaced(orders, damaged)
    with orders.etcd() as etcd:
        assert {etcd.get(value[::-1], member=member) for member in etcd.members()} == {value}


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
    is_replaced(orders, old)
