"""Impossible requests and manual changes are repaired, or reported with the reason, and never destroy data.

Each member needs a node of its own, and there are three nodes.
"""

from collections.abc import Callable, Iterator
from itertools import cycle

import pytest

from e2e.support.clusters import VERSION, EtcdCluster, one_pod_per
from e2e.support.etcdctl import etcdctl
from e2e.support.invariants import has_exactly
from e2e.support.kube import Json, Kind, Kube
from e2e.support.namespaces import Namespaces, limit_pods
from e2e.support.waiting import eventually, throughout
from etcd_operator.resources.names import Identity
from etcd_operator.resources.ownership import CLUSTER, CLUSTER_UID, MEMBER, SERVING, TRUE
from etcd_operator.resources.pod import ETCD_CONTAINER

OTHER_VERSION = "3.7.5"
"""Another version whose image the nodes have."""

ELSEWHERE = "https://127.0.0.1:9"
"""The peer URL of a member that doesn't exist."""


@pytest.fixture(scope="module")
def orders(kube: Kube, namespaces: Namespaces) -> Iterator[EtcdCluster]:
    """A cluster of three members, each on a node of its own. All are healthy after each scenario."""
    with namespaces.new("bad-input") as namespace:
        orders = EtcdCluster(kube, namespace).apply(pod=one_pod_per("kubernetes.io/hostname")).becomes_healthy()
        with orders.etcd() as etcd:
            etcd.put("before", "everything")
        yield orders
        with orders.etcd() as etcd:
            assert etcd.get("before") == "everything"


def test_scaling_beyond_the_number_of_nodes_is_reported_and_can_be_reverted(orders: EtcdCluster) -> None:
    before = orders.members()
    orders.change(replicas=5)
    orders.becomes_blocked("Unschedulable", "didn't match pod anti-affinity rules")
    eventually(lambda: _previous_members_serve(orders, before))
    orders.change(replicas=3)
    orders.becomes_healthy()
    assert orders.members() == before
    has_exactly(orders, 3)


def test_scaling_beyond_the_quota_is_reported_and_can_be_reverted(orders: EtcdCluster, kube: Kube) -> None:
    before = orders.members()
    limit_pods(kube, orders.namespace, 3)
    try:
        orders.change(replicas=5)
        orders.becomes_blocked("RejectedByKubernetes", "exceeded quota: small")
        eventually(lambda: _previous_members_serve(orders, before))
        orders.change(replicas=3)
        orders.becomes_healthy()
    finally:
        kube.delete(Kind.QUOTA, orders.namespace, "small")
    assert orders.members() == before
    has_exactly(orders, 3)


def test_a_voter_added_with_etcdctl_is_reported_and_not_removed(orders: EtcdCluster, kube: Kube) -> None:
    """The operator changes no members until it is removed, but still repairs other objects."""
    before = orders.members()
    added = _add(orders, "intruder")
    message = orders.becomes_blocked("UnmanagedMember")
    assert ELSEWHERE in message
    assert f"etcdctl member remove {added}" in message
    kube.delete(Kind.SERVICE, orders.namespace, orders.name)
    eventually(lambda: kube.get(Kind.SERVICE, orders.namespace, orders.name))
    with orders.etcd() as etcd:
        assert len(etcd.member_list().members) == 4
        etcd.put("with", "an intruder")
    _remove(orders, added, member=before[0])
    orders.becomes_healthy()
    assert orders.members() == before


def test_a_member_removed_with_etcdctl_is_replaced_and_its_claim_is_kept(
    orders: EtcdCluster,
) -> None:
    """While etcd has an unmanaged member, the replacement waits."""
    before = set(orders.members())
    added = _add(orders, "mirror", "--learner")
    orders.becomes_blocked("UnmanagedMember")
    with orders.etcd() as etcd:
        leader = etcd.leader()
        victim = min(before - {leader})
        (removed,) = (member.id for member in etcd.member_list().members if member.name == victim)
    claim = orders.claim(victim)
    _remove(orders, f"{removed:x}", member=leader)

    def the_member_is_gone() -> None:
        assert victim not in orders.members()
        assert victim not in {pod["metadata"]["name"] for pod in orders.pods()}

    eventually(the_member_is_gone)

    def no_member_is_added() -> None:
        with orders.etcd() as etcd:
            listed = {f"{member.id:x}" for member in etcd.member_list(leader).members}
        assert len(listed) == 3
        assert added in listed

    throughout(no_member_is_added, seconds=6, every=1)
    _remove(orders, added, member=leader)
    orders.becomes_healthy()
    after = set(orders.members())
    assert before - after == {victim}
    assert len(after) == 3
    kept = orders.claim(victim)["metadata"]
    assert kept["uid"] == claim["metadata"]["uid"]
    assert "deletionTimestamp" not in kept
    orders.kube.delete(Kind.CLAIM, orders.namespace, victim)
    has_exactly(orders, 3)


def test_a_member_whose_peer_url_was_changed_with_etcdctl_keeps_running(orders: EtcdCluster) -> None:
    with orders.etcd() as etcd:
        at = etcd.leader()
        changed = next(member for member in etcd.member_list().members if member.name != at)
    pods = {pod["metadata"]["uid"] for pod in orders.pods()}
    _update(orders, f"{changed.id:x}", ELSEWHERE, member=at)
    orders.becomes_blocked("UnmanagedMember", ELSEWHERE)

    def all_members_keep_running() -> None:
        assert {pod["metadata"]["uid"] for pod in orders.pods()} == pods
        assert not [pod for pod in orders.pods() if "deletionTimestamp" in pod["metadata"]]
        assert changed.name in orders.members()

    throughout(all_members_keep_running, seconds=8)
    _update(orders, f"{changed.id:x}", *changed.peer_urls, member=at)
    orders.becomes_healthy()
    all_members_keep_running()


def test_the_operator_changes_nothing_while_status_membership_is_missing(orders: EtcdCluster, kube: Kube) -> None:
    record = orders.status()["membership"]
    pods = {pod["metadata"]["uid"] for pod in orders.pods()}
    kube.patch(Kind.CLUSTER, orders.namespace, orders.name, {"status": {"membership": None}}, subresource="status")
    orders.becomes_blocked("StatusLost", "status.membership is gone")

    def nothing_changes_and_only_the_missing_status_is_reported() -> None:
        assert {block["reason"] for block in orders.status()["plan"]["blocked"]} == {"StatusLost"}
        assert {pod["metadata"]["uid"] for pod in orders.pods()} == pods

    throughout(nothing_changes_and_only_the_missing_status_is_reported, seconds=6)
    kube.patch(Kind.CLUSTER, orders.namespace, orders.name, {"status": {"membership": record}}, subresource="status")
    orders.becomes_healthy()
    has_exactly(orders, 3)


def test_deleted_services_secrets_and_disruption_budgets_are_recreated(orders: EtcdCluster, kube: Kube) -> None:
    identity = Identity(orders.name, orders.namespace, orders.uid())
    member, pods = orders.members()[0], {pod["metadata"]["uid"] for pod in orders.pods()}
    deleted = [
        (Kind.BUDGET, identity.disruption_budget),
        (Kind.SERVICE, identity.client_service),
        (Kind.SERVICE, member),
        (Kind.SECRET, identity.client_secret),
        (Kind.SECRET, member),
    ]
    for kind, name in deleted:
        kube.delete(kind, orders.namespace, name)
    eventually(lambda: [kube.get(kind, orders.namespace, name) for kind, name in deleted])
    orders.becomes_healthy()
    has_exactly(orders, 3)
    assert {pod["metadata"]["uid"] for pod in orders.pods()} == pods


def test_edited_services_and_disruption_budgets_are_restored(orders: EtcdCluster, kube: Kube) -> None:
    theirs = {"app": "theirs"}
    edits = [
        (Kind.BUDGET, orders.name, {"minAvailable": None, "maxUnavailable": 3, "selector": {"matchLabels": theirs}}),
        (Kind.SERVICE, orders.name, {"selector": theirs, "publishNotReadyAddresses": True}),
        (Kind.SERVICE, orders.members()[0], {"ports": [{"name": "peer", "port": 2380, "targetPort": 9}]}),
    ]
    before = [kube.get(kind, orders.namespace, name)["spec"] for kind, name, _ in edits]
    for kind, name, spec in edits:
        edited = kube.patch(kind, orders.namespace, name, {"spec": spec})["spec"]
        assert edited not in before

    def all_are_restored() -> None:
        found = [kube.get(kind, orders.namespace, name)["spec"] for kind, name, _ in edits]
        assert [_without_defaults(spec) for spec in found] == [_without_defaults(spec) for spec in before]

    eventually(all_are_restored)
    orders.becomes_healthy()


def test_users_may_change_the_type_of_a_service_and_add_ports(orders: EtcdCluster, kube: Kube) -> None:
    (port,) = kube.get(Kind.SERVICE, orders.namespace, orders.name)["spec"]["ports"]
    theirs = {"name": "metrics", "port": 2381, "protocol": "TCP", "targetPort": 2381}
    edit = {"type": "NodePort", "ports": [theirs, {**port, "targetPort": 9}], "selector": {"app": "theirs"}}
    exposed = kube.patch(Kind.SERVICE, orders.namespace, orders.name, {"spec": edit})["spec"]

    def the_selector_is_restored() -> Json:
        spec: Json = kube.get(Kind.SERVICE, orders.namespace, orders.name)["spec"]
        assert "app" not in spec["selector"]
        return spec

    spec = eventually(the_selector_is_restored)
    assert spec["type"] == "NodePort"
    node_ports = {found["name"]: found["nodePort"] for found in exposed["ports"]}
    assert spec["ports"] == [{**found, "nodePort": node_ports[found["name"]]} for found in (port, theirs)]
    kube.patch(Kind.SERVICE, orders.namespace, orders.name, {"spec": {"type": "ClusterIP", "ports": [port]}})
    orders.becomes_healthy()


def test_a_label_removed_from_a_member_pod_is_restored(orders: EtcdCluster, kube: Kube) -> None:
    member = orders.members()[0]
    kube.patch(Kind.POD, orders.namespace, member, {"metadata": {"labels": {SERVING: None}}})

    def the_label_is_restored() -> None:
        assert orders.pod(member)["metadata"]["labels"][SERVING] == TRUE

    eventually(the_label_is_restored)
    orders.becomes_healthy()


def test_an_unowned_pod_with_the_labels_of_a_member_is_not_changed(orders: EtcdCluster, kube: Kube) -> None:
    labels = {CLUSTER: orders.name, CLUSTER_UID: orders.uid(), MEMBER: orders.members()[0]}
    unowned = kube.create(Kind.POD, orders.namespace, _idle("unowned", labels))

    def the_pod_is_not_changed() -> None:
        found = kube.get(Kind.POD, orders.namespace, "unowned")
        assert found["metadata"]["uid"] == unowned["metadata"]["uid"]
        assert "deletionTimestamp" not in found["metadata"]
        assert found["metadata"]["labels"] == labels
        assert len(orders.members()) == 3

    throughout(the_pod_is_not_changed, seconds=6)

    def the_pod_is_reported() -> None:
        assert "Pod unowned" in orders.becomes("Blocked", "False", within=0)["message"]

    eventually(the_pod_is_reported)
    kube.delete(Kind.POD, orders.namespace, "unowned", grace_seconds=0)
    orders.becomes_healthy()


def test_a_pod_whose_etcd_image_was_changed_is_recreated_with_the_right_version(
    orders: EtcdCluster, kube: Kube
) -> None:
    before, victim = orders.identities(), orders.members()[0]
    pod = orders.pod(victim)
    right = _image(pod)
    wrong = right.replace(VERSION, OTHER_VERSION)
    kube.kubectl("set", "image", f"--namespace={orders.namespace}", f"pod/{victim}", f"{ETCD_CONTAINER}={wrong}")

    def the_pod_is_recreated() -> None:
        now = orders.pod(victim)
        assert now["metadata"]["uid"] != pod["metadata"]["uid"]
        assert _image(now) == right

    eventually(the_pod_is_recreated)
    orders.becomes_healthy()
    assert orders.identities() == before
    has_exactly(orders, 3)


def test_a_member_whose_claim_lost_its_labels_is_not_replaced(orders: EtcdCluster, kube: Kube) -> None:
    before, victim = orders.identities(), orders.members()[0]
    claim, pod = orders.claim(victim)["metadata"], orders.pod(victim)["metadata"]
    gone = dict.fromkeys(claim["labels"])
    kube.patch(Kind.CLAIM, orders.namespace, victim, {"metadata": {"labels": gone}})
    kube.delete(Kind.POD, orders.namespace, victim)

    def the_labels_are_restored_and_the_pod_is_recreated() -> None:
        assert orders.claim(victim)["metadata"].get("labels") == claim["labels"]
        assert orders.pod(victim)["metadata"]["uid"] != pod["uid"]

    eventually(the_labels_are_restored_and_the_pod_is_recreated)
    orders.becomes_healthy()
    assert orders.identities() == before
    has_exactly(orders, 3)


def _without_defaults(spec: Json) -> Json:
    """Return a spec without empty and false values, which are the same as missing ones."""
    return {key: value for key, value in spec.items() if value}


def _image(pod: Json) -> str:
    (container,) = pod["spec"]["containers"]
    return str(container["image"])


def _previous_members_serve(orders: EtcdCluster, members: tuple[str, ...]) -> None:
    """Check that the previous members still serve, and that neither etcd nor the budget counts the joining ones."""
    status = orders.status()
    assert (status["readyReplicas"], status["ready"]) == (3, "3/5")
    for kind, wanted in {"Available": "True", "HasQuorum": "True", "Degraded": "False"}.items():
        assert orders.condition(kind)["status"] == wanted
    with orders.etcd() as etcd:
        assert {member.name for member in etcd.member_list(members[0]).members} == set(members)
        etcd.put("while", "blocked", member=members[0])
    assert orders.kube.get(Kind.BUDGET, orders.namespace, orders.name)["spec"]["minAvailable"] == 2


def _add(orders: EtcdCluster, name: str, *options: str) -> str:
    """Add a member with etcdctl and return its ID."""
    at = orders.members()[0]
    arguments = ("add", name, f"--peer-urls={ELSEWHERE}", *options)
    _change_members(orders, *arguments, done=lambda: ELSEWHERE in _listed(orders, at))
    return _listed(orders, at)[ELSEWHERE]


def _remove(orders: EtcdCluster, identifier: str, *, member: str) -> None:
    """Remove a member with etcdctl, and wait until `member` no longer lists it."""
    assert identifier in _listed(orders, member).values(), f"{identifier} was removed already"
    _change_members(orders, "remove", identifier, done=lambda: identifier not in _listed(orders, member).values())


def _change_members(orders: EtcdCluster, *arguments: str, done: Callable[[], bool]) -> None:
    """Run `etcdctl member` in one Pod after the other, until `done`.

    A member may reject all changes because it wrongly considers a peer disconnected (etcd-io/etcd#14523). A call that
    times out may still take effect, so its result doesn't tell whether to try again.
    """
    members = cycle(orders.members())

    def change() -> None:
        if not done():
            etcdctl(orders, "member", *arguments, member=next(members))
            assert done()

    eventually(change, every=1)


def _listed(orders: EtcdCluster, member: str) -> dict[str, str]:
    """Return the IDs in the member list of `member`, by peer URL."""
    with orders.etcd() as etcd:
        return {each.peer_urls[0]: f"{each.id:x}" for each in etcd.member_list(member).members}


def _update(orders: EtcdCluster, identifier: str, *urls: str, member: str) -> None:
    command = ("member", "update", identifier, f"--peer-urls={','.join(urls)}")
    eventually(lambda: etcdctl(orders, *command, member=member), every=1)


def _idle(name: str, labels: dict[str, str]) -> Json:
    """Return a Pod that fits no node. Restricted Pod security allows it."""
    container = {
        "name": "none",
        "image": "localhost/none",
        "securityContext": {"allowPrivilegeEscalation": False, "capabilities": {"drop": ["ALL"]}},
    }
    security = {"runAsNonRoot": True, "runAsUser": 65532, "seccompProfile": {"type": "RuntimeDefault"}}
    spec = {"nodeSelector": {"disk": "of-gold"}, "securityContext": security, "containers": [container]}
    return {"metadata": {"name": name, "labels": labels}, "spec": spec}
