"""The examples in docs/guides/connect.md work as they are written, with the real clients."""

import json
import os
import secrets
from contextlib import ExitStack

import pytest
import yaml

from e2e.cluster import LocalClusterError, binaries, postgresql
from e2e.cluster.pki import token_key_pair
from e2e.support.clusters import VERSION, EtcdCluster
from e2e.support.examples import Application, compile_go, examples, install_python_clients
from e2e.support.kube import Kind
from e2e.support.ports import free_ports
from e2e.support.waiting import eventually

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="only root can reach Services, and mount files")


@pytest.fixture(scope="module")
def orders(cluster, kube, namespaces):
    cluster.have_etcd(VERSION)
    with namespaces.new("connect") as namespace:
        (manifest,) = examples("Create a user", "yaml")
        kube.apply(manifest, namespace=namespace)
        yield EtcdCluster(kube, namespace).becomes_healthy()


@pytest.fixture(scope="module")
def programs(tmp_path_factory):
    python = install_python_clients(tmp_path_factory.mktemp("clients"))
    return [python, binaries.ensure("etcdctl").parent, binaries.ensure("kube-apiserver").parent]


def secret_of(orders, user):
    wait = ("wait", f"etcduser/{user}", "--for=condition=Ready", "--timeout=170s")
    orders.kube.kubectl(f"--namespace={orders.namespace}", *wait, timeout=180)
    return orders.kube.get(Kind.SECRET, orders.namespace, f"{user}-etcd-user")


@pytest.fixture
def application(orders, programs, tmp_path):
    """Return a function that creates an application with the Secret of an EtcdUser."""

    def create(user, name="application", *more_programs):
        created = Application(tmp_path / name, [*programs, *more_programs])
        address = orders.kube.get(Kind.SERVICE, orders.namespace, orders.name)["spec"]["clusterIP"]
        created.mount(secret_of(orders, user), address)
        return created

    return create


def stored(orders, key):
    with orders.etcd() as etcd:
        return etcd.get(key)


def test_a_pod_writes_with_the_mounted_secret(orders):
    secret_of(orders, "shop")
    (manifest,) = examples("Mount the Secret", "yaml")
    orders.kube.apply(manifest, namespace=orders.namespace)

    def has_succeeded():
        assert orders.kube.get(Kind.POD, orders.namespace, "hello")["status"]["phase"] == "Succeeded"

    eventually(has_succeeded)
    assert stored(orders, "/shop/pod") == "hello"


def test_etcdctl_has_access_to_its_prefix_only(orders, application):
    (script,) = examples("etcdctl", "sh")
    shop = application("shop")
    assert shop.run("sh", "-ec", script).split() == ["OK", "hello"]
    assert stored(orders, "/shop/etcdctl") == "hello"
    with pytest.raises(LocalClusterError, match="etcdserver: permission denied"):
        shop.run("sh", "-ec", script.replace("/shop/", "/bank/"))


def test_the_go_client(orders, application, tmp_path):
    (source,) = examples("Go", "go")
    assert application("shop").run(compile_go(source, tmp_path)) == "hello\n"
    assert stored(orders, "/shop/go") == "hello"


def test_the_python_client(orders, application):
    (source,) = examples("Python", "python")
    assert application("shop").run("python", "-c", source) == "hello\n"
    assert stored(orders, "/shop/python") == "hello"


def postgres_settings(name, password):
    """Return the settings that Patroni needs besides those for etcd."""
    api, database = (f"127.0.0.1:{port}" for port in free_ports(2))
    users = {"superuser": "postgres", "replication": "replicator"}
    return {
        "name": name,
        "restapi": {"listen": api, "connect_address": api},
        "bootstrap": {"dcs": {"loop_wait": 2}, "initdb": ["no-sync"]},
        "postgresql": {
            "listen": database,
            "connect_address": database,
            "data_dir": "data",
            "authentication": {role: {"username": user, "password": password} for role, user in users.items()},
            "pg_hba": [f"host {what} all 127.0.0.1/32 md5" for what in ("all", "replication")],
            "parameters": {"unix_socket_directories": "", "fsync": "off"},
        },
    }


def test_patroni_elects_a_leader_and_fails_over(orders, application):
    user, settings = examples("Patroni", "yaml")
    (script,) = examples("Patroni", "sh")
    orders.kube.apply(user, namespace=orders.namespace)
    password = secrets.token_hex()
    one, two = (application("patroni", name, postgresql.programs()) for name in ("one", "two"))
    for each in (one, two):
        (each.folder / "patroni.yaml").write_text(
            settings + yaml.safe_dump(postgres_settings(each.folder.name, password))
        )

    def member(name, **expected):
        found = json.loads(stored(orders, f"/service/billing/members/{name}") or "{}")
        assert expected.items() <= found.items(), found

    with ExitStack() as first:
        first.enter_context(one.running("sh", "-ec", script))
        eventually(lambda: member("one", role="primary", state="running"))
        with two.running("sh", "-ec", script):
            eventually(lambda: member("two", role="replica", replication_state="streaming"))
            assert stored(orders, "/service/billing/leader") == "one"
            first.close()
            eventually(lambda: member("two", role="primary", state="running"))
            assert stored(orders, "/service/billing/leader") == "two"


def test_an_api_server_stores_objects_and_compacts(orders, application):
    (user,) = examples("A Kubernetes API server", "yaml")
    (script,) = examples("A Kubernetes API server", "sh")
    orders.kube.apply(user, namespace=orders.namespace)
    server, token, (port,) = application("apiserver"), secrets.token_hex(), free_ports(1)
    (server.folder / "tokens.csv").write_text(f"{token},admin,admin,system:masters\n")
    keys = token_key_pair()
    (server.folder / "accounts.key").write_text(keys.key)
    (server.folder / "accounts.pub").write_text(keys.certificate)
    flags = (
        "--bind-address=127.0.0.1", f"--secure-port={port}", "--cert-dir=.", "--token-auth-file=tokens.csv",
        "--service-account-issuer=https://kubernetes.default.svc", "--service-account-key-file=accounts.pub",
        "--service-account-signing-key-file=accounts.key", "--service-cluster-ip-range=10.96.0.0/16",
        "--storage-media-type=application/json", "--etcd-compaction-interval=2s",
    )  # fmt: skip
    kubectl = (
        "kubectl",
        f"--server=https://127.0.0.1:{port}",
        "--certificate-authority=apiserver.crt",
        f"--token={token}",
    )
    (etcdctl,) = examples("etcdctl", "sh")
    read_the_first_revision = etcdctl.split("\netcdctl ")[0] + "\netcdctl get any --rev=1 2>&1 || true"

    def is_ready():
        assert server.run("sh", "-c", '"$@" get --raw=/readyz 2>&1 || true', "sh", *kubectl) == "ok"

    def has_compacted():
        assert "has been compacted" in server.run("sh", "-c", read_the_first_revision)

    with server.running("sh", "-ec", script, "sh", *flags):
        eventually(is_ready, every=1)
        server.run(*kubectl, "create", "namespace", "tenant")
        assert json.loads(stored(orders, "/registry/namespaces/tenant"))["kind"] == "Namespace"
        eventually(has_compacted, every=1)
