"""Bootstraps clusters with other TLS settings, with caching DNS, after a pause, and after a change of the size."""

import pytest

from e2e.support.application import application, output
from e2e.support.clusters import NO_SUCH_VERSION, VERSION, EtcdCluster
from e2e.support.invariants import has_exactly
from e2e.support.kube import Kind, Kube
from e2e.support.waiting import eventually, throughout
from etcd_operator.api.cluster import ClientTLS


@pytest.mark.parametrize("client", [ClientTLS.SERVER, ClientTLS.OFF])
def test_an_application_can_connect_without_mutual_tls(orders: EtcdCluster, kube: Kube, client: ClientTLS) -> None:
    peer = "Off" if client is ClientTLS.OFF else "Mutual"
    orders.apply(replicas=1, tls={"client": str(client), "peer": peer}).becomes_healthy()
    scheme = "http" if client is ClientTLS.OFF else "https"
    assert orders.status()["endpoints"] == f"{scheme}://orders.{orders.namespace}.svc:2379"
    pod = application("orders", name="application", version=VERSION, key="greeting", value=client, tls=client)
    kube.create(Kind.POD, orders.namespace, pod)
    assert output(kube, orders.namespace, "application") == client


@pytest.mark.serial
@pytest.mark.usefixtures("caching_dns")
def test_three_members_bootstrap_with_caching_dns(orders: EtcdCluster) -> None:
    orders.apply().becomes_healthy()
    with orders.etcd() as etcd:
        assert len({status.cluster_id for status in etcd.statuses().values()}) == 1


def test_nothing_is_created_for_a_paused_cluster_until_it_is_resumed(orders: EtcdCluster) -> None:
    orders.apply(replicas=1, paused=True)
    orders.becomes_blocked("Paused", "spec.paused is true")
    assert orders.status()["phase"] == "Paused"

    def nothing_is_created() -> None:
        assert not [kind for kind in (Kind.POD, Kind.CLAIM, Kind.SECRET, Kind.SERVICE) if orders.owned(kind)]

    throughout(nothing_is_created, seconds=8)
    orders.change(paused=False)
    orders.becomes_healthy()


@pytest.mark.parametrize(("first", "then"), [(3, 5), (5, 3)])
def test_the_size_can_change_before_the_cluster_has_bootstrapped(orders: EtcdCluster, first: int, then: int) -> None:
    orders.apply(replicas=first, version=NO_SUCH_VERSION)
    orders.becomes_blocked("ImageUnavailable", NO_SUCH_VERSION)
    abandoned = orders.members()
    assert len(abandoned) == first

    orders.apply(replicas=then, version=NO_SUCH_VERSION)

    def has_other_members() -> None:
        assert len(orders.members()) == then
        assert not set(orders.members()) & set(abandoned)

    eventually(has_other_members)
    orders.apply(replicas=then).becomes_healthy()
    has_exactly(orders, then)
