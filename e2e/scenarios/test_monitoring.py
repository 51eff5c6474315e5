"""Two teams install their stacks. Real faults fire alerts, which arrive at a receiver.

The alerts wait 15 s here. tests/integration/monitoring checks how long they wait by default.
"""

import time
from contextlib import ExitStack
from dataclasses import dataclass
from functools import partial

import pytest

from e2e.support import dashboards
from e2e.support.backups import back_up, create_backup
from e2e.support.clusters import EtcdCluster
from e2e.support.damage import without_peers
from e2e.support.kube import Kind
from e2e.support.nodes import signal_container
from e2e.support.prometheus import install_operator
from e2e.support.receiver import NAME, PORT, Receiver
from e2e.support.service import service
from e2e.support.stack import Stack, alert_names
from e2e.support.store import Store
from e2e.support.waiting import eventually
from e2e.support.writer import Writer
from etcd_operator.etcd.errors import RefusedError

pytestmark = pytest.mark.serial

SOON = {"for": dict.fromkeys(alert_names(), "15s")}


@dataclass(frozen=True)
class Team:
    """What a team has in its namespace."""

    stack: Stack
    receiver: Receiver
    orders: EtcdCluster


@pytest.fixture(scope="module")
def shop(cluster, kube, namespaces, operator):
    """A team with a receiver, an exporter, a store, and a cluster that is older than its stack."""
    install_operator(cluster, kube)
    with namespaces.new("shop") as namespace:
        orders = EtcdCluster(kube, namespace).apply(backup={"storeName": "prod"})
        receiver = Receiver(kube, namespace)
        exporter = {"name": "hooks", "port": PORT, "selector": {"app": NAME}}
        stack = Stack(kube, namespace).install(receivers=[receiver.value], exporters=[exporter], alerts=SOON)
        receiver.start(operator.image())
        Store(kube, namespace).start(cluster)
        stack.scrapes(namespace, orders.becomes_healthy().name)
        yield Team(stack, receiver, orders)


def test_two_prometheus_scrape_members_and_exporters_and_know_three_alertmanagers(shop):
    def check(prometheus):
        assert prometheus.labels('up{job="EtcdCluster"} == 1', "pod") == set(shop.orders.members())
        assert prometheus.value('max(count by (pod) ({job="EtcdCluster"}))') <= 400
        assert prometheus.labels("webhooks_total", "job") == {"hooks"}
        assert prometheus.value("min(prometheus_notifications_alertmanagers_discovered)") == 3
        assert prometheus.value("min(alertmanager_cluster_members)") == 3
        assert prometheus.value('etcd_cluster:voters:count{etcd_cluster="orders"}') == 3
        assert prometheus.labels('{cluster="orders"}', "etcd_cluster") == {"orders"}
        assert prometheus.labels("etcd_operator_cluster_phase", "namespace") == {shop.orders.namespace}

    for number in range(2):
        eventually(partial(check, shop.stack.replica(number)), every=1)


def test_no_panel_of_a_dashboard_is_empty(shop):
    variables = {"namespace": shop.orders.namespace, "cluster": shop.orders.name}

    def check():
        now = time.time()
        answer = partial(dashboards.answer, shop.stack.replica(0), variables=variables, start=now - 60, end=now)
        panels = [(board["title"], panel) for board in dashboards.DASHBOARDS for panel in board["panels"]]
        assert panels
        assert [(title, panel["title"]) for title, panel in panels if not answer(panel)] == []

    shop.orders.change(backup={"continuous": {}})
    with Writer(service(shop.orders)):
        back_up(shop.orders, "first")
        eventually(check, every=3)
    shop.orders.change(backup={"continuous": None})


def test_another_teams_bad_rule_and_target_affect_no_one_and_its_shards_keep_clusters_whole(shop, kube, namespace):
    groups = [
        {"name": "bad", "rules": [{"alert": "Bad", "expr": "sum(("}]},
        {"name": "good", "rules": [{"record": "good", "expr": "vector(1)"}]},
    ]
    closed = {"name": "closed", "port": 9, "selector": {"etcd-operator.dev/cluster": "accounts"}}
    bank = Stack(kube, namespace).install(
        namespaces=[f"{namespace[:-1]}*"], ruleGroups=groups, exporters=[closed], alerts=SOON,
        prometheus={"replicas": 1, "shards": 2}, alertmanager={"replicas": 1},
    )  # fmt: skip
    accounts = EtcdCluster(kube, namespace, "accounts").apply().becomes_healthy()

    def check():
        shards = [bank.prometheus(0), bank.prometheus(1)]
        members = [shard.labels('up{job="EtcdCluster"} == 1', "pod") for shard in shards]
        assert sorted(members, key=len) == [set(), set(accounts.members())]
        for shard in shards:
            assert shard.labels("etcd_cluster:phase:max", "cluster") == {"accounts"}
            assert shard.value("good") == 1
        assert any(shard.query('ALERTS{alertname="MonitoringTargetDown", job="closed"}') for shard in shards)

    try:
        eventually(check, every=1)
    finally:
        kube.kubectl("delete", "clusterrole,clusterrolebinding", f"etcd-monitoring:{namespace}:monitoring")
    ours = shop.stack.prometheus()
    assert ours.query(f'{{namespace="{namespace}"}} or good') == []
    assert ours.value('etcd_cluster:voters:count{cluster="orders"}') == 3


def test_later_clusters_are_found_and_their_faults_reported(shop, kube):
    namespace = shop.orders.namespace
    config = shop.stack.replica(0).api("status/config")
    Store(kube, namespace, "wrong").offer(namespace, s3={"bucket": "none", "endpoint": "http://s3:8333"})
    small = {"storage": {"size": "148Mi"}, "bootstrap": {"replaces": ["none"]}}  # or else the size is rejected
    full = EtcdCluster(kube, namespace, "full").apply(replicas=1, etcd={"quota": "16Mi"}, **small)
    failing = EtcdCluster(kube, namespace, "failing")
    failing.apply(replicas=1, backup={"storeName": "wrong", "timeout": "20s"})  # ends the retries
    untested = EtcdCluster(kube, namespace, "untested").apply(replicas=1, backup={"storeName": "prod"})
    create_backup(failing.becomes_healthy(), "fails")
    create_backup(untested.becomes_healthy(), "untested", restoreTest=False)
    with full.becomes_healthy().etcd() as etcd, pytest.raises(RefusedError, match="database space exceeded"):
        _fill(etcd)

    shop.receiver.gets("EtcdAlarm", cluster="full", alarm="NOSPACE")
    shop.receiver.gets("EtcdBlocked", cluster="full", reason="NoSpace")
    for alert in ("EtcdQuotaSoon", "EtcdVolumeFull", "EtcdBackupNeverTaken"):
        shop.receiver.gets(alert, cluster="full")
    shop.receiver.gets("EtcdBackupFailed", cluster="failing", reason="BackupFailed")
    shop.receiver.gets("EtcdBackupUntested", cluster="untested")
    assert shop.stack.replica(0).api("status/config") == config
    for each in (full, failing, untested):
        each.delete()


def _fill(etcd):
    for number in range(200):
        etcd.put(str(number), "x" * 2**18)


def test_a_leader_that_keeps_hanging_is_reported(shop, cluster):
    def another_leads(former):
        assert shop.orders.status()["leader"] != former

    for _ in range(4):
        leader = shop.orders.becomes_healthy().status()["leader"]
        pod = shop.orders.pod(leader)
        signal_container(cluster, pod, "etcd", "SIGSTOP")
        try:
            eventually(partial(another_leads, leader))
        finally:
            signal_container(cluster, pod, "etcd", "SIGCONT")
    shop.receiver.gets("EtcdLeaderFlapping", cluster="orders")


def test_alerts_arrive_without_the_operator_one_prometheus_and_one_alertmanager(shop, cluster, kube, operator):
    def all_is_well():
        firing = shop.stack.replica(1).labels('ALERTS{cluster=~"orders|"}', "alertname")
        assert not firing & {"EtcdMemberDown", "EtcdNoFailureTolerance", "EtcdQuorumLost", "EtcdOperatorDown"}

    def signal(program, name):
        signal_container(cluster, kube.get(Kind.POD, shop.stack.namespace, f"{program}-monitoring-0"), program, name)

    first, second, _ = shop.orders.becomes_healthy().pods()
    eventually(all_is_well, every=1)
    since = time.time()
    with ExitStack() as faults:
        # A killed process would be back in seconds, and could deliver the alert itself. A stopped one stays away.
        for program in ("prometheus", "alertmanager"):
            signal(program, "SIGSTOP")
            faults.callback(signal, program, "SIGCONT")
        faults.enter_context(operator.down())
        faults.enter_context(without_peers(cluster, first))
        shop.receiver.gets("EtcdMemberDown", since=since, pod=first["metadata"]["name"])
        shop.receiver.gets("EtcdNoFailureTolerance", since=since, cluster="orders")
        faults.enter_context(without_peers(cluster, second))
        alert = shop.receiver.gets("EtcdQuorumLost", since=since, cluster="orders", etcd_cluster="orders")
        assert f"kubectl etcd why orders -n {shop.orders.namespace}" in alert["annotations"]["description"]
        shop.receiver.gets("EtcdOperatorDown", since=since)
