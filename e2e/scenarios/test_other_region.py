"""Refusals and the undo of a move, and the rehearsal of a disaster. A second namespace stands for the other region."""

import pyrage
import pytest
import yaml

from e2e.cluster import ExistingClusterError, binaries, images, loading
from e2e.cluster.local import LocalCluster
from e2e.support.clusters import EtcdCluster
from e2e.support.etcd import Etcd
from e2e.support.kube import Kind
from e2e.support.plugin import ROOT, Plugin
from e2e.support.store import Store, secret
from e2e.support.streams import BACKUP, folder_of, has_uploaded, streams
from e2e.support.users import EtcdUser
from e2e.support.waiting import eventually

KEY = pyrage.x25519.Identity.generate()
ENCRYPTED = {"recipients": [str(KEY.to_public())]}


@pytest.fixture(scope="module")
def source(cluster, kube, namespaces):
    with namespaces.new("region") as namespace:
        Store(kube, namespace).start(cluster, encryption=ENCRYPTED)
        orders = EtcdCluster(kube, namespace).apply(replicas=1, backup=BACKUP, auth={"enabled": True})
        EtcdUser(orders, "cart").apply().becomes()
        with streams(orders).etcd() as etcd:
            has_uploaded(orders, etcd.put("/cart/a", "kept"))
        yield orders


@pytest.fixture
def plugin(source, kube, namespace):
    """The plugin at the source. The test's own namespace has the store and the key."""
    Store(kube, source.namespace).offer(namespace, encryption=ENCRYPTED)
    kube.apply(secret("backup-key", {"identity.txt": str(KEY)}), namespace=namespace)
    streams(source).becomes_healthy()
    return Plugin(kube.kubeconfig, source.namespace)


@pytest.fixture
def there(kube, namespace):
    return f"--to-context={kube.kubectl('config', 'current-context').strip()}", f"--to-namespace={namespace}", "--yes"


def test_the_trial_finds_a_wrong_key_an_unreachable_bucket_and_a_quota(source, plugin, there, kube, namespace):
    def refusal(*flags):
        return plugin.text("move", "orders", *there, *flags, code=1).partition("error: ")[2]

    kube.apply(secret("wrong", {"identity.txt": str(pyrage.x25519.Identity.generate())}), namespace=namespace)
    assert "the right private key" in refusal("--identity-secret=wrong")
    Store(kube, source.namespace, "closed").offer(namespace, s3={"bucket": "backups", "endpoint": "http://127.0.0.1:9"})
    assert "127.0.0.1:9" in refusal("--to-store=closed")
    kube.create(Kind.QUOTA, namespace, {"metadata": {"name": "small"}, "spec": {"hard": {"requests.storage": "1Gi"}}})
    eventually(lambda: kube.get(Kind.QUOTA, namespace, "small")["status"]["used"])
    assert "exceeded quota" in refusal("--identity-secret=backup-key")
    source.becomes_healthy(within=0)
    assert (kube.list(Kind.CLUSTER, namespace), kube.find(Kind.SECRET, namespace, "orders-client-ca")) == ([], None)


def test_a_move_with_manifests_is_undone_while_its_restore_is_stuck(source, plugin, there, kube, orders):
    def move(*flags):
        return plugin.run("move", "orders", *there, "--identity-secret=backup-key", *flags).stdout

    kube.apply(move("--manifest=seal"), namespace=source.namespace)
    target = yaml.safe_load(plugin.run("seal", "orders").stdout)["target"]
    stuck = move("--manifest=restore", "--patch={spec: {pod: {nodeSelector: {zone: nowhere}}}}")
    move("--copy-secrets")
    kube.apply(stuck, namespace=orders.namespace)
    assert orders.object()["spec"]["bootstrap"]["restore"]["target"] == target
    orders.becomes_blocked("Unschedulable")
    assert "Undone." in plugin.text("seal", "orders", "--undo", *there)
    assert kube.list(Kind.CLUSTER, orders.namespace) == []
    with source.etcd() as etcd:
        assert etcd.put("/cart/b", "later") == target["revision"] + 1


def test_the_rehearsal_passes_until_the_export_is_outdated(source, plugin, cluster, kube, namespace):
    def rehearse(name):
        kube.kubectl("-n", namespace, "create", "job", name, "--from=cronjob/rehearsal")
        eventually(lambda: kube.get(Kind.JOB, namespace, name)["status"]["conditions"])
        return kube.kubectl("-n", namespace, "logs", f"job/{name}")

    if not isinstance(cluster, LocalCluster):
        raise ExistingClusterError("the image with kubectl can't be loaded into the nodes")
    loading.import_missing(cluster.settings, [image := images.with_shell(binaries.ensure("kubectl"))])
    exported = plugin.run("export-secrets", "orders").stdout
    kube.apply(secret("orders-export", {"secrets.yaml": exported}), namespace=namespace)
    example = (ROOT / "deploy/examples/rehearsal.yaml").read_text().replace("registry.example.com/kubectl:1", image.ref)
    example = example.replace("shop/", f"{source.namespace}/").replace("  schedule:", "  suspend: true\n  schedule:")
    kube.apply(example, namespace=namespace)
    assert "PASSED" in rehearse("first")
    EtcdUser(source, "cart").rotate("1")
    plugin.run("backup", "orders", "--no-test", "--wait")
    assert "FAILED: cart has credentials that the export lacks" in rehearse("second")
    assert kube.list(Kind.CLUSTER, namespace) == []


def test_a_copy_of_a_hibernated_cluster_has_its_credentials_and_warns(source, plugin, kube, orders):
    exported, before = plugin.run("export-secrets", "orders").stdout, EtcdUser(source, "cart").secret()
    restore = {"identitySecretName": "backup-key", "storeName": "prod", "path": folder_of(source)}
    bootstrap = {"restore": restore, "takeOver": ["orders-client-ca", "cart-etcd-user"]}
    orders.apply(replicas=1, auth={"enabled": True}, bootstrap=bootstrap).becomes_blocked("CredentialsMissing")
    source.scale(0)
    kube.kubectl(
        "-n",
        source.namespace,
        "wait",
        "etcd/orders",
        "--for=jsonpath={.status.phase}=Hibernated",
        "--timeout=3m",
        timeout=200,
    )
    kube.kubectl("-n", orders.namespace, "create", "-f", "-", stdin=exported)
    after = EtcdUser(orders, "cart").apply().becomes().secret()
    source.scale(1)
    assert after | {"endpoints": b""} == before | {"endpoints": b""}
    assert "StreamEnded" in [each["reason"] for each in orders.becomes_healthy().status()["warnings"]]


def test_a_rotated_ca_comes_back_after_a_failback_was_undone(source, plugin, there, kube, orders):
    away, back = Plugin(kube.kubeconfig, orders.namespace), (there[0], f"--to-namespace={source.namespace}", "--yes")
    move = ("move", "orders", "--identity-secret=backup-key")
    kube.apply(secret("backup-key", {"identity.txt": str(KEY)}), namespace=source.namespace)
    retired = EtcdUser(source, "cart").secret()
    plugin.run(*move, *there)
    orders.change(storage={"whenDeleted": "Retain"})
    away.run("rotate-ca", "orders", "--wait")
    away.run("rotate-ca", "orders", "--confirm", "--wait")
    current = EtcdUser(streams(orders.becomes_healthy()), "cart").secret()

    away.run("seal", "orders", "--yes")
    *_, failback = yaml.safe_load_all(away.run(*move, *back, "--manifest=restore").stdout)
    kube.apply(failback | {"spec": failback["spec"] | {"paused": True}}, namespace=source.namespace)
    eventually(lambda: source.status()["inPlace"])
    assert "still sealed" in away.text("seal", "orders", "--undo", *back)

    streams(orders.becomes_healthy())
    away.run(*move, *back)
    assert "rotation" not in source.becomes_healthy().status()["certificates"]
    cart = EtcdUser(source, "cart").becomes()
    assert cart.secret()["ca.crt"] == current["ca.crt"] != retired["ca.crt"]
    with Etcd(cart.endpoints(current)) as etcd:
        assert eventually(lambda: etcd.get("/cart/a")) == "kept"

    # The guide's last step, for the side that is sealed now.
    assert "Sealed" in kube.kubectl("get", "etcd", "orders", "-n", orders.namespace)
    kube.kubectl("delete", "etcd/orders", "etcduser/cart", "-n", orders.namespace)
    assert "deleted" in kube.kubectl("delete", "pvc", "-l", "etcd-operator.dev/cluster=orders", "-n", orders.namespace)
    assert not kube.kubectl("get", "pvc", "-o", "name", "-n", orders.namespace)
