"""A running cluster turns TLS on and off again while an application writes."""

import pytest

from e2e.support.backups import back_up
from e2e.support.etcd import Etcd
from e2e.support.guarantees import writing
from e2e.support.kube import Kind, KubeError
from e2e.support.service import service
from e2e.support.store import Store
from e2e.support.waiting import eventually
from etcd_operator.etcd.errors import EtcdError

PLAIN = {"client": "Disabled", "peer": "Disabled"}


def _change(orders, tls, **stage):
    """Change `spec.tls`, and wait until the cluster is healthy in this stage."""
    orders.change(tls=tls)

    def arrived():
        saved = orders.status()["tls"]
        assert {key: saved.get(key) for key in stage} == stage

    eventually(arrived)
    orders.becomes_healthy()


def _peer_schemes(orders):
    with orders.etcd() as etcd:
        return {url.partition(":")[0] for member in etcd.member_list().members for url in member.peer_urls}


def _is_turned_away(endpoints):
    with Etcd(endpoints) as etcd, pytest.raises(EtcdError):
        etcd.status("orders")


def test_a_cluster_goes_from_plaintext_to_mutual_tls_and_back_without_losing_a_write(orders, cluster):
    Store(orders.kube, orders.namespace).start(cluster)
    orders.apply(tls=PLAIN, backup={"storeName": "prod"}).becomes_healthy()
    members, plain = orders.identities(), service(orders)
    with pytest.raises(KubeError, match="allowPlaintext"):
        orders.change(tls={"client": "Mutual"})

    with writing(orders, plain):
        both = {"client": "Mutual", "peer": "Mutual", "allowPlaintext": True}
        _change(orders, both, peer="Mutual", announced="Mutual")
    assert _peer_schemes(orders) == {"https"}
    assert orders.status()["endpoints"].startswith("https://")
    encrypted = service(orders)
    with writing(orders, encrypted):
        _change(orders, {"allowPlaintext": None}, plaintext=None)
    _is_turned_away(plain)
    first = back_up(orders, "encrypted")["revision"]

    with writing(orders, encrypted):
        _change(orders, {"allowPlaintext": True}, plaintext=True)
    with writing(orders, plain):
        _change(orders, PLAIN | {"allowPlaintext": None}, peer="Disabled", client="Disabled")
    assert _peer_schemes(orders) == {"http"}
    _is_turned_away(encrypted)
    assert orders.kube.get(Kind.SECRET, orders.namespace, "orders-client")["data"].keys() == {"endpoints"}
    assert orders.identities() == members
    assert back_up(orders, "plain")["revision"] > first
