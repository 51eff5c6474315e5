"""The local cluster can cut power and connections of nodes as the scenarios need it.

The tests start a second local cluster beside the developer's.
"""

from __future__ import annotations

import re
import subprocess
from ipaddress import IPv4Network
from typing import TYPE_CHECKING, Literal

import pytest

from e2e.cluster import engine, images, versions
from e2e.cluster.errors import LocalClusterError
from e2e.cluster.local import LocalCluster
from e2e.cluster.settings import Settings
from e2e.cluster.waiting import until
from e2e.support.damage import Volume
from e2e.support.kube import Kind, Kube

if TYPE_CHECKING:
    from collections.abc import Iterator

    from e2e.cluster.addons import Volumes

BUSYBOX = f"localhost/busybox:{versions.BUSYBOX}"
SETTINGS = Settings(
    name="local-cluster-test",
    node_network=IPv4Network("10.205.0.0/24"),
    pods=IPv4Network("10.206.0.0/16"),
    services=IPv4Network("10.207.0.0/16"),
)


@pytest.fixture(scope="module")
def started() -> Iterator[LocalCluster]:
    cluster = LocalCluster(SETTINGS)
    cluster.start(etcd=[])
    yield cluster
    cluster.stop()
    assert left_behind() == []


@pytest.fixture
def cluster(started: LocalCluster) -> Iterator[LocalCluster]:
    """The running cluster. After each test, power and connections are restored."""
    yield started
    for node in started.nodes:
        started.power_on(node)
    started.heal()
    started.wait_ready()


def test_starting_a_running_cluster_changes_nothing(cluster: LocalCluster) -> None:
    before = cluster.kubectl("get", "nodes", "-ojsonpath={.items[*].metadata.uid}")
    cluster.start(etcd=[])
    assert cluster.kubectl("get", "nodes", "-ojsonpath={.items[*].metadata.uid}") == before


def test_the_nodes_run_the_selected_kubernetes(cluster):
    found = cluster.kubectl("get", "nodes", "-ojsonpath={.items[*].status.nodeInfo.kubeletVersion}")
    assert found.split() == [f"v{versions.kubernetes()}"] * 3


def test_a_cluster_with_another_kubernetes_is_neither_used_nor_deleted(cluster, monkeypatch):
    running = versions.kubernetes()
    other = next(release for release in versions.KUBERNETES.values() if release != running)
    with monkeypatch.context() as changed:
        changed.setenv("KUBERNETES", other)
        with pytest.raises(LocalClusterError, match=f"runs Kubernetes {running}, but {other} is selected: run `make"):
            cluster.start(etcd=[])
    assert cluster.running()


def test_each_node_has_its_own_zone_and_the_first_runs_the_control_plane(cluster: LocalCluster) -> None:
    shown = cluster.kubectl("get", "nodes", "-Ltopology.kubernetes.io/zone", "--no-headers").splitlines()
    assert [line.split()[-1] for line in shown] == ["a", "b", "c"]
    assert [("control-plane" in line) for line in shown] == [True, False, False]


def test_logs_exec_volumes_and_dns_work_for_a_pod(cluster: LocalCluster) -> None:
    run_pod(cluster, "writer", "echo hello; echo kept > /data/file; exec sleep 3600", zone="b")
    assert cluster.kubectl("logs", "writer") == "hello\n"
    assert cluster.kubectl("exec", "writer", "--", "cat", "/data/file") == "kept\n"
    assert "10.207.0.1" in cluster.kubectl("exec", "writer", "--", "nslookup", "kubernetes.default.svc.cluster.local")


@pytest.mark.parametrize("storage_class", ["local-path", "folders"])
def test_a_volume_is_a_folder_on_its_node_until_the_claim_is_deleted(
    cluster: LocalCluster, storage_class: Volumes
) -> None:
    cluster.set_volumes(storage_class)
    name, kube = f"on-{storage_class}", Kube(cluster.kubeconfig)
    run_pod(cluster, name, "exec sleep 3600", zone="c")
    claim = kube.get(Kind.CLAIM, "default", name)
    volume = Volume.of(cluster, kube, claim)
    assert claim["spec"]["storageClassName"] == storage_class
    assert volume.node == cluster.nodes[2]
    assert volume.exists()
    cluster.kubectl("delete", "pod,pvc", name)
    until(lambda: not volume.exists(), "the folder is deleted", seconds=120)


def test_a_disk_moves_to_another_node_with_its_files(cluster):
    run_pod(cluster, "mover", "exec sleep 3600", zone="b", storageClassName="disks")
    cluster.kubectl("exec", "mover", "--", "touch", "/data/from-b")
    cluster.kubectl("delete", "pod", "mover")
    run_pod(cluster, "mover", "exec sleep 3600", zone="c", storageClassName="disks")
    assert cluster.kubectl("exec", "mover", "--", "ls", "/data") == "from-b\n"


def test_a_pod_can_be_reached_from_this_machine(cluster: LocalCluster) -> None:
    run_pod(cluster, "server", "echo found > /tmp/page; exec busybox httpd -f -p 8080 -h /tmp", zone="c")
    address = cluster.kubectl("get", "pod", "server", "-ojsonpath={.status.podIP}")
    until(lambda: fetched(address) == "found\n", "the Pod answers", seconds=20)


def test_a_powered_off_node_becomes_not_ready_and_keeps_its_disk(cluster: LocalCluster) -> None:
    run_pod(cluster, "sleeper", "echo once >> /data/starts; exec sleep 3600", zone="b")
    node = cluster.nodes[1]
    cluster.power_off(node)
    until(lambda: ready(cluster, node) == "Unknown", f"{node} is not ready", seconds=60, every=1)
    cluster.power_on(node)
    cluster.wait_ready()

    def started_twice() -> bool:
        return cluster.exec_on_node(node, ["sh", "-c", "cat /var/lib/volumes/*sleeper*/starts"]) == "once\nonce\n"

    until(started_twice, "the Pod runs again on its old volume", seconds=60, every=1)


def test_a_frozen_node_becomes_not_ready_and_continues_after_thawing(cluster: LocalCluster) -> None:
    node = cluster.nodes[2]
    uptime = cluster.exec_on_node(node, ["stat", "-c", "%Y", "/proc/1"])
    cluster.freeze(node)
    with pytest.raises(LocalClusterError, match="paused"):
        cluster.exec_on_node(node, ["true"])
    until(lambda: ready(cluster, node) == "Unknown", f"{node} is not ready", seconds=60, every=1)
    cluster.thaw(node)
    until(lambda: ready(cluster, node) == "True", f"{node} is ready again", seconds=60, every=1)
    assert cluster.exec_on_node(node, ["stat", "-c", "%Y", "/proc/1"]) == uptime


def test_a_network_cut_affects_only_the_two_given_nodes(cluster: LocalCluster) -> None:
    first, second, third = cluster.nodes
    cluster.cut(second, third)
    assert not reaches(cluster, second, third)
    assert not reaches(cluster, third, second)
    assert reaches(cluster, first, second)
    assert reaches(cluster, third, first)
    cluster.heal()
    assert reaches(cluster, second, third)


@pytest.mark.parametrize(
    ("answer", "complaint"),
    [
        ("silence", "Client.Timeout|deadline exceeded"),  # while it waits for an answer or the connection
        ("refusal", "was refused"),
    ],
)
def test_the_apiserver_is_unreachable_while_it_is_cut_off(
    cluster: LocalCluster, answer: Literal["silence", "refusal"], complaint: str
) -> None:
    cluster.cut_apiserver(answer)
    with pytest.raises(LocalClusterError, match=complaint):
        cluster.kubectl("get", "--raw=/readyz", "--request-timeout=2s")
    cluster.heal()
    assert cluster.kubectl("get", "--raw=/readyz") == "ok"


@pytest.mark.parametrize("program", ["kube-apiserver", "etcd", "kube-controller"])
def test_a_control_plane_process_is_restarted_after_it_dies(cluster: LocalCluster, program: str) -> None:
    control = cluster.nodes[0]
    before = cluster.exec_on_node(control, ["pgrep", "-x", program])
    cluster.exec_on_node(control, ["pkill", "-KILL", "-x", program])

    def another_runs() -> bool:
        found = cluster.exec_on_node(control, ["sh", "-c", f"pgrep -x {program} || true"])
        return bool(found) and found != before

    until(another_runs, f"{program} runs again", seconds=30)
    until(cluster.running, "the apiserver answers", seconds=60, every=1)


def test_the_whole_cluster_survives_a_power_cut(cluster: LocalCluster) -> None:
    cluster.kubectl("create", "configmap", "proof", "--from-literal=kept=yes")
    for node in cluster.nodes:
        cluster.power_off(node)
    assert not cluster.running()
    for node in cluster.nodes:
        cluster.power_on(node)
    until(cluster.running, "the apiserver answers", seconds=60, every=1)
    cluster.wait_ready()
    assert cluster.kubectl("get", "configmap", "proof", "-ojsonpath={.data.kept}") == "yes"


def test_caching_dns_returns_outdated_answers(cluster: LocalCluster) -> None:
    run_pod(cluster, "asker", "exec sleep 3600", zone="a")
    cluster.set_dns("caching")
    assert "NXDOMAIN" in asked(cluster, "late-1")
    cluster.kubectl("create", "service", "clusterip", "late-1", "--tcp=80")
    assert "NXDOMAIN" in asked(cluster, "late-1")
    cluster.set_dns("plain")
    assert "NXDOMAIN" in asked(cluster, "late-2")
    cluster.kubectl("create", "service", "clusterip", "late-2", "--tcp=80")
    until(lambda: "NXDOMAIN" not in asked(cluster, "late-2"), "the new name is found", seconds=5)


@pytest.mark.parametrize("publish", [True, False])
def test_a_headless_service_names_an_unready_pod_only_if_it_publishes_unready_addresses(cluster, publish):
    name = "published" if publish else "hidden"
    spec = {"clusterIP": "None", "selector": {"app": name}, "publishNotReadyAddresses": publish}
    cluster.apply({"apiVersion": "v1", "kind": "Service", "metadata": {"name": name}, "spec": spec})
    # The unready Pod comes first: DNS that knows the ready one has seen both.
    unready, serving = (run_behind(cluster, name, host) for host in ("unready", "serving"))
    until(lambda: addresses(cluster, f"serving.{name}") == {serving}, "the ready Pod has a name", seconds=30)
    assert addresses(cluster, f"unready.{name}") == ({unready} if publish else set())
    assert addresses(cluster, name) == ({unready, serving} if publish else {serving})


def test_a_loaded_image_keeps_its_name(cluster: LocalCluster) -> None:
    etcd = images.etcd("3.7")
    images.load_into_engine(etcd)
    engine.client().images.get(etcd.ref).tag("localhost/user/etcd", "mine")
    cluster.load_image("localhost/user/etcd:mine")
    for node in cluster.nodes:
        assert "localhost/user/etcd:mine" in cluster.exec_on_node(node, ["ctr", "-n", "k8s.io", "images", "ls", "-q"])
    with pytest.raises(LocalClusterError, match="has no image localhost/missing:1"):
        cluster.load_image("localhost/missing:1")


def test_the_error_for_an_unknown_node_lists_the_existing_ones(cluster: LocalCluster) -> None:
    with pytest.raises(LocalClusterError, match="no node node-9 here: use one of local-cluster-test-1"):
        cluster.power_off("node-9")


def run_pod(cluster: LocalCluster, name: str, script: str, *, zone: str, **of_claim) -> None:
    """Start a Pod with a volume at /data, and wait until it is ready."""
    claim = {
        "apiVersion": "v1",
        "kind": "PersistentVolumeClaim",
        "metadata": {"name": name},
        "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Mi"}}, **of_claim},
    }
    pod = {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {"name": name},
        "spec": {
            "terminationGracePeriodSeconds": 1,
            "nodeSelector": {"topology.kubernetes.io/zone": zone},
            "containers": [
                {
                    "name": "main",
                    "image": BUSYBOX,
                    "command": ["sh", "-c", script],
                    "volumeMounts": [{"name": "data", "mountPath": "/data"}],
                }
            ],
            "volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": name}}],
        },
    }
    cluster.apply(claim, pod)
    cluster.kubectl("wait", f"pod/{name}", "--for=condition=Ready", "--timeout=60s", timeout=70)


def run_behind(cluster, service, host):
    """Start a Pod of a headless Service and return its address. The host `unready` never becomes ready."""
    name, container = f"{service}-{host}", {"name": "main", "image": BUSYBOX, "command": ["sleep", "3600"]}
    gates = [{"conditionType": "example.com/never"}] if host == "unready" else []
    spec = {"hostname": host, "subdomain": service, "readinessGates": gates, "containers": [container]}
    metadata = {"name": name, "labels": {"app": service}}
    cluster.apply({"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec})
    cluster.kubectl("wait", f"pod/{name}", "--for=condition=ContainersReady", "--timeout=60s", timeout=70)
    return cluster.kubectl("get", "pod", name, "-ojsonpath={.status.podIP}")


def addresses(cluster, name):
    lookup = f"busybox nslookup -type=a {name}.default.svc.cluster.local {cluster.settings.dns} || true"
    return set(
        re.findall(r"^Address: ([\d.]+)$", cluster.exec_on_node(cluster.nodes[1], ["sh", "-c", lookup]), re.MULTILINE)
    )


def ready(cluster: LocalCluster, node: str) -> str:
    return cluster.kubectl("get", "node", node, '-ojsonpath={.status.conditions[?(@.type=="Ready")].status}')


def reaches(cluster: LocalCluster, one: str, other: str) -> bool:
    address = cluster.kubectl("get", "node", other, '-ojsonpath={.status.addresses[?(@.type=="InternalIP")].address}')
    try:
        cluster.exec_on_node(one, ["busybox", "ping", "-c", "1", "-W", "1", address])
    except LocalClusterError:
        return False
    return True


def asked(cluster: LocalCluster, service: str) -> str:
    lookup = f"nslookup {service}.default.svc.cluster.local || true"
    return cluster.kubectl("exec", "asker", "--", "sh", "-c", lookup)


def fetched(address: str) -> str:
    done = subprocess.run(
        ["curl", "--silent", "--max-time", "2", f"http://{address}:8080/page"],
        capture_output=True, text=True, check=False,
    )  # fmt: skip
    return done.stdout


def left_behind() -> list[str]:
    """Return what the cluster has left on this machine: containers, networks, volumes and routes."""
    client = engine.client()
    wanted = {"label": f"etcd-operator.dev/local-cluster={SETTINGS.name}"}
    found = [
        *(str(container.name) for container in client.containers.list(all=True, filters=wanted)),
        *(str(network.name) for network in client.networks.list(filters=wanted)),
        *(str(volume.name) for volume in client.volumes.list(filters=wanted)),
    ]
    routes = subprocess.run(["ip", "route"], capture_output=True, text=True, check=True).stdout
    found += [line for line in routes.splitlines() if line.startswith(("10.205.", "10.206.", "10.207."))]
    return found
