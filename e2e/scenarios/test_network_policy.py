"""`spec.networkPolicy` in a namespace that denies all traffic by default, with a firewall that enforces policies."""

from collections import Counter

import pytest

from e2e.cluster import ExistingClusterError, images
from e2e.support.application import application, output
from e2e.support.backups import back_up
from e2e.support.clusters import VERSION, EtcdCluster
from e2e.support.invariants import all_members_have_the_same_data
from e2e.support.kube import Kind
from e2e.support.restores import EtcdRestore, destroy_volumes
from e2e.support.store import Store
from e2e.support.waiting import eventually

pytestmark = pytest.mark.serial

CLIENT, PEER, METRICS = PORTS = (2379, 2380, 2381)
CART, SCRAPER, VISITOR = {"app": "cart"}, {"app": "scraper"}, {"visitor": "yes"}


def policy(name, **spec):
    return {"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": {"name": name}, "spec": spec}


POLICIES = [
    policy("deny-all", podSelector={}, policyTypes=["Ingress", "Egress"]),
    # Only the members' policy stands between a visitor and etcd.
    policy("visitors", podSelector={"matchLabels": VISITOR}, policyTypes=["Egress"], egress=[{}]),
]


@pytest.fixture(scope="module")
def elsewhere(cluster, namespaces):
    """A namespace without policies. From here on, the nodes enforce policies."""
    try:
        cluster.set_network_policies("enforced")
    except ExistingClusterError as error:
        pytest.skip(str(error))
    with namespaces.new("elsewhere") as namespace:
        yield namespace
    cluster.set_network_policies("ignored")


@pytest.fixture(scope="module")
def spec(cluster, elsewhere):
    this_machine = {"ipBlock": {"cidr": f"{cluster.settings.gateway}/32"}}
    from_elsewhere = {"namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": elsewhere}}}
    return {
        "backup": {"storeName": "prod"},
        "bootstrap": {"restore": {"storeName": "prod", "ifMissing": "StartEmpty"}},
        "networkPolicy": {
            "clients": [{"podSelector": {"matchLabels": CART}}, this_machine],
            "metrics": [{"podSelector": {"matchLabels": SCRAPER}, **from_elsewhere}],
        },
    }


@pytest.fixture(scope="module")
def orders(cluster, kube, namespaces, elsewhere, spec):
    store = Store(kube, elsewhere)
    store.start(cluster)
    with namespaces.new("denies-all") as namespace:
        kube.apply(POLICIES, namespace=namespace)
        store.offer(namespace)
        yield EtcdCluster(kube, namespace).apply(**spec).becomes_healthy()


def start_visitor(kube, namespace, name, labels):
    """Start a Pod with a shell, and wait until it runs."""
    pod = application("orders", name=name, version=VERSION, key="", value="")
    secure = pod["spec"]["containers"][0]["securityContext"]
    shell = {"name": "shell", "image": images.busybox().ref, "command": ["sleep", "3600"], "securityContext": secure}
    spec = {
        "containers": [shell],
        "securityContext": pod["spec"]["securityContext"],
        "terminationGracePeriodSeconds": 0,
    }
    kube.create(Kind.POD, namespace, {"metadata": {"name": name, "labels": labels | VISITOR}, "spec": spec})
    eventually(lambda: kube.get(Kind.POD, namespace, name)["status"]["containerStatuses"][0]["state"]["running"])


def open_ports(orders, namespace, visitor):
    """Return the members' ports to which a Pod can connect, each with the number of members."""
    addresses = " ".join(pod["status"]["podIP"] for pod in orders.pods())
    ports = " ".join(map(str, PORTS))
    script = f"for a in {addresses}; do for p in {ports}; do nc -w 10 $a $p -e true && echo $p & done; done; wait"
    return Counter(map(int, orders.kube.kubectl(f"-n{namespace}", "exec", visitor, "--", "sh", "-c", script).split()))


def reaches(orders, namespace, visitor, *ports):
    """Wait until a Pod reaches exactly these ports, of all members."""

    def check():
        assert open_ports(orders, namespace, visitor) == dict.fromkeys(ports, 3), visitor

    eventually(check)


def test_each_port_is_open_only_to_those_who_need_it(orders, elsewhere, operator):
    operators_labels = operator.pods()[0]["metadata"]["labels"]
    del operators_labels["pod-template-hash"]
    others = {
        (orders.namespace, "neighbor"): {},
        (orders.namespace, "scraper"): SCRAPER,
        (elsewhere, "cart"): CART,
        (elsewhere, "operator"): operators_labels,
    }
    # The others come first: a Pod that the firewall doesn't know yet would be rejected under any policy.
    for place, labels in (others | {(orders.namespace, "cart"): CART, (elsewhere, "scraper"): SCRAPER}).items():
        start_visitor(orders.kube, *place, labels)
    reaches(orders, orders.namespace, "cart", CLIENT)
    reaches(orders, elsewhere, "scraper", METRICS)
    for place in others:
        assert open_ports(orders, *place) == {}, place

    # The policy is all that stopped it.
    orders.kube.patch(Kind.POD, orders.namespace, "neighbor", {"metadata": {"labels": CART}})
    reaches(orders, orders.namespace, "neighbor", CLIENT)


def test_an_empty_list_admits_no_one(orders, spec):
    start_visitor(orders.kube, orders.namespace, "former-client", CART)
    reaches(orders, orders.namespace, "former-client", CLIENT)
    orders.change(networkPolicy={"clients": [], "metrics": []})
    reaches(orders, orders.namespace, "former-client")
    orders.becomes_healthy()
    orders.change(networkPolicy=spec["networkPolicy"])
    reaches(orders, orders.namespace, "former-client", CLIENT)


def test_an_application_writes_through_the_service(orders):
    pod = application(orders.name, name="writer", version=VERSION, key="from a Pod", value="written")
    pod["metadata"]["labels"] = CART | VISITOR
    orders.kube.create(Kind.POD, orders.namespace, pod)
    assert output(orders.kube, orders.namespace, "writer") == "written"


def write(orders, value):
    with orders.etcd() as etcd:
        etcd.put("key", value)


def has(orders, value):
    with orders.etcd() as etcd:
        assert etcd.get("key") == value
    all_members_have_the_same_data(orders)


def test_a_backup_is_restored_in_place_and_to_a_new_cluster(orders, spec):
    write(orders, "saved")
    backup = back_up(orders, "behind-the-firewall")
    assert backup["restoreTest"]["result"] == "Passed"

    write(orders, "lost")
    EtcdRestore(orders, "back").apply(backup={"storeName": "prod", "path": backup["path"]}).completes()
    has(orders, "saved")

    orders.delete()
    orders.becomes_gone()
    for claim in orders.claims():  # the restore has kept the old ones
        orders.kube.delete(Kind.CLAIM, orders.namespace, claim["metadata"]["name"])

    def no_volume_is_left():
        assert orders.claims() == []

    eventually(no_volume_is_left)
    orders.apply(**spec).becomes_healthy()
    has(orders, "saved")


def test_a_lost_majority_is_restored_from_the_last_volume(orders):
    survivor, *lost = orders.members()
    write(orders, "kept")
    with orders.etcd() as etcd:
        assert etcd.get("key", member=survivor) == "kept"
    destroy_volumes(orders, *lost)
    EtcdRestore.proposed(orders).completes()
    has(orders, "kept")
