"""`kubectl etcd what-if` predicts, and then it really happens."""

import pytest
import yaml

from e2e.support.clusters import manifest
from e2e.support.kube import Kind, KubeError
from e2e.support.plugin import Plugin
from e2e.support.waiting import eventually
from etcd_operator.resources.ownership import CLUSTER_UID

ZONE = "topology.kubernetes.io/zone"


@pytest.fixture
def plugin(kube, namespace):
    """The plugin in the scenario's namespace."""
    return Plugin(kube.kubeconfig, namespace)


def _predict(plugin, *arguments, code=0):
    (prediction,) = plugin.json("what-if", *arguments, code=code)["items"]
    return prediction


def _pods(orders):
    return {pod["metadata"]["name"]: pod["metadata"] for pod in orders.pods()}


def test_a_resize_and_an_upgrade_go_as_predicted(cluster, orders, plugin, tmp_path):
    cluster.have_etcd("3.7.5")
    orders.apply(replicas=1).becomes_healthy()
    before = _pods(orders)
    growth = _predict(plugin, "orders", "--replicas=3")
    orders.scale(3)
    after = _pods(orders.becomes_healthy())
    assert (growth["adds"], growth["restarts"]) == (len(after) - len(before), [])
    assert all(after[name]["uid"] == pod["uid"] for name, pod in before.items())

    (file := tmp_path / "orders.yaml").write_text(yaml.safe_dump(manifest(version="3.7.5")))
    upgrade = _predict(plugin, "-f", str(file))
    orders.apply(version="3.7.5")
    eventually(lambda: orders.runs("3.7.5"))
    pods = _pods(orders)
    assert upgrade["restarts"] == sorted(orders.members(), key=lambda name: pods[name]["creationTimestamp"])

    shrinking = _predict(plugin, "orders", "--replicas=1")
    orders.scale(1)
    assert set(shrinking["removes"]) == pods.keys() - orders.becomes_healthy().members()

    larger = manifest(replicas=1, version="3.7.5", storage={"size": "9Gi", "whenDeleted": "Delete"})
    file.write_text(yaml.safe_dump(larger))
    (blocked,) = _predict(plugin, "-f", str(file), code=3)["blocked"]
    orders.kube.apply(larger, namespace=orders.namespace)
    orders.becomes_blocked("VolumeReplacementRequired", blocked["message"])


@pytest.mark.serial
@pytest.mark.usefixtures("nodes")
def test_one_drain_completes_and_a_second_one_waits_as_predicted(orders, plugin):
    orders.apply().becomes_healthy()
    (first, member), (second, _) = [(pod["spec"]["nodeName"], pod["metadata"]["name"]) for pod in orders.pods()][:2]

    def drain(node, seconds):
        ours = f"--pod-selector={CLUSTER_UID}={orders.uid()}"
        orders.kube.kubectl("drain", node, ours, f"--timeout={seconds}s", timeout=seconds + 60)

    assert _predict(plugin, f"--drain={first}", f"--drain={second}", code=3)["outcome"] == "DrainWaits"
    prediction = _predict(plugin, f"--drain={first}")
    assert (prediction["outcome"], prediction["members"]) == ("Drains", [member])
    assert f"{member} waits until its node is uncordoned" in prediction["steps"][-1]
    drain(first, 120)
    orders.becomes_blocked("Unschedulable")
    assert orders.status()["readyReplicas"] == prediction["healthyAfter"]

    assert _predict(plugin, f"--drain={second}", code=3)["outcome"] == "DrainWaits"
    with pytest.raises(KubeError, match="disruption budget"):
        drain(second, 6)


@pytest.mark.serial
@pytest.mark.usefixtures("powered")
def test_one_lost_zone_keeps_the_quorum_and_a_second_one_takes_it_as_predicted(cluster, orders, plugin):
    orders.apply().becomes_healthy()
    _, first, second = cluster.nodes
    zone = {node: orders.kube.get(Kind.NODE, None, node)["metadata"]["labels"][ZONE] for node in (first, second)}

    def status_is(phase, healthy):
        status = plugin.json("status", "orders")
        assert (status["phase"], status["healthy"]) == (phase, healthy)

    prediction = _predict(plugin, f"--lose-zone={zone[first]}")
    assert prediction["outcome"] == "KeepsQuorum"
    cluster.power_off(first)
    eventually(lambda: status_is("Degraded", prediction["healthyAfter"]))
    orders.becomes("Degraded", "True")
    orders.becomes("HasQuorum", "True")
    (lost,) = prediction["members"]
    # The wording depends on whether Kubernetes has already noticed that the node is gone.
    why = plugin.text("why", "orders")
    assert f"{lost} on {first}" in why or f"{lost}: node {first} is not ready" in why
    plugin.run("ctl", "orders", "--", "put", "still", "works")

    assert _predict(plugin, f"--lose-zone={zone[second]}", code=3)["outcome"] == "LosesQuorum"
    cluster.power_off(second)
    eventually(lambda: status_is("NoQuorum", 0))
    assert "deadline exceeded" in plugin.text("ctl", "orders", "--", "put", "no", "more", code=1).lower()
