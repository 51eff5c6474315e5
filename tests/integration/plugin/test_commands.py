"""`kubectl etcd` with the real kubectl and a real API server, while the operator is down."""

import json
import re
import signal
import subprocess
import tarfile

import pytest
import yaml

from e2e.support.plugin import Plugin
from e2e.support.ports import free_ports
from e2e.support.waiting import eventually
from tests.unit.plugin.recorded import CLUSTER_ID, FIRST, objects

OLD = "status may be stale"


@pytest.mark.parametrize(
    ("arguments", "words"),
    [
        ("status orders", "Unknown"),
        ("status", "NEEDS YOU"),
        ("why orders", "OperatorDown"),
        ("events orders", "HasQuorum=True"),
        ("backups orders", "Restoring night would lose possibly all writes after 2026-12-26T02:00:00Z"),
        ("backup orders --ttl 24h", "created"),
        ("restore orders", "restore orders --from-backup -n"),
        ("defragment orders", "requested"),
        ("certificates orders", "has no certificates"),
        ("rotate-ca orders", "requested"),
        ("pause orders", "paused"),
        ("resume orders", "not paused"),
    ],
)
def test_each_command_works_and_says_that_the_status_may_be_old(plugin, arguments, words):
    done = plugin.run(*arguments.split())
    assert words in done.stdout
    assert OLD in done.stderr


def test_changes_are_the_usual_fields_and_annotations(plugin, shop):
    plugin.run("pause", "orders")
    plugin.run("defragment", "orders")
    first = shop.get("etcdclusters/orders")
    plugin.run("resume", "etcd/orders")
    plugin.run("defragment", "orders")
    second = shop.get("etcdclusters/orders")
    assert (first["spec"]["paused"], second["spec"]["paused"]) == (True, False)
    assert len({each["metadata"]["annotations"]["etcd-operator.dev/defragment"] for each in (first, second)}) == 2


def test_a_restore_needs_the_clusters_name_and_a_dry_run_prints_the_same_object(plugin, shop):
    printed = yaml.safe_load(plugin.run("restore", "orders", "--from-backup", "--dry-run", "-o", "yaml").stdout)
    for answer in ("", "yes\n"):
        assert "nothing was changed" in plugin.text("restore", "orders", "--from-backup", stdin=answer, code=1)
    assert shop.get("etcdrestores")["items"] == []
    plugin.run("restore", "orders", "--from-backup", "night", "--no-wait", stdin="orders\n")
    (created,) = shop.get("etcdrestores")["items"]
    assert printed["spec"].items() <= created["spec"].items()
    assert (created["metadata"]["name"], created["spec"]["clusterID"]) == (printed["metadata"]["name"], CLUSTER_ID)
    assert "hasn't finished" in plugin.text("restore", "orders", "--from-backup", "--yes", code=1)


def test_a_wait_ends_at_its_timeout_and_the_request_stays(plugin, shop):
    printed = plugin.text("backup", "orders", "--name=now", "--wait", "--timeout=1s", code=1)
    assert "timed out after 1s: Waiting: waiting for the operator" in printed
    assert shop.get("etcdbackups/now")["spec"] == {"clusterName": "orders", "restoreTest": True}


def test_a_wrong_name_gets_the_nearest_one(plugin, apiserver, shop):
    assert 'Did you mean "orders"?' in plugin.text("status", "ordres", code=1)
    shop.create("etcdclusters", objects()["EtcdCluster"] | {"metadata": {"name": "elsewhere"}})
    assert f"add -n {shop.namespace}" in Plugin(apiserver.kubeconfig).text("why", "elsewhere", code=1)


def test_a_missing_permission_is_named_and_the_rest_still_works(plugin, shop):
    shop.allow("reader", "etcdclusters")
    done = eventually(lambda: plugin.run("status", "orders", "--as=reader"))
    assert "3 of 3 voters healthy" in done.stdout
    assert f"you don't have permission to list pods in namespace {shop.namespace}" in done.stderr
    assert "can't tell whether the operator is running" in done.stderr
    assert "you don't have permission to patch etcdclusters" in plugin.text("pause", "orders", "--as=reader", code=1)
    assert "permission to list etcdbackups" in plugin.text("backups", "orders", "--as=reader", code=1)


def test_contexts_and_exec_credentials_work(apiserver, shop, tmp_path):
    config = yaml.safe_load(apiserver.kubeconfig.read_text())
    version = "client.authentication.k8s.io/v1"
    credential = json.dumps({"apiVersion": version, "kind": "ExecCredential", "status": {"token": apiserver.token}})
    script = f"echo 'open the browser' >&2; echo '{credential}'"
    login = {"apiVersion": version, "command": "sh", "args": ["-c", script], "interactiveMode": "Never"}
    config["users"].append({"name": "sso", "user": {"exec": login}})
    context = {"cluster": config["clusters"][0]["name"], "user": "sso", "namespace": shop.namespace}
    config["contexts"].append({"name": "shop", "context": context})
    (file := tmp_path / "kubeconfig").write_text(yaml.safe_dump(config))
    done = Plugin(file).run("status", "orders", "--context", "shop")
    assert done.stdout.startswith(f"{shop.namespace}/orders")
    assert done.stderr.count("open the browser") == 1
    assert Plugin(file).run("__complete", "--", "why", "--context=shop", "or").stdout == "orders\n:4\n"
    assert 'context "shpo" does not exist' in Plugin(file).text("status", "--context=shpo", code=1)


def test_an_api_server_that_is_down_is_no_missing_cluster(apiserver, tmp_path):
    (port,) = free_ports(1)
    (file := tmp_path / "kubeconfig").write_text(
        apiserver.kubeconfig.read_text().replace(f":{apiserver.port}", f":{port}")
    )
    printed = Plugin(file).text("status", "orders", code=1)
    assert "connection refused" in printed
    assert "there is no" not in printed


def test_a_terminal_gets_colors_but_no_escapes_from_the_cluster(plugin, shop):
    hostile = "\x1b]0;title\x07\x1b[2J"
    blocked = [{"action": "start", "reason": "Crashing", "message": hostile}]
    shop.patch("etcdclusters/orders/status", {"status": {"plan": {"message": hostile, "blocked": blocked}}})
    for command in ("status", "why"):
        printed = plugin.on_terminal(command, "orders")
        assert r"\x1b]0;title\x07" in printed
        assert set(re.findall(r"\x1b(?:\[[\d;]*)?(.)", printed)) == {"m"}
        assert "\x1b" not in plugin.on_terminal(command, "orders", NO_COLOR="1")


def test_watch_prints_a_change_and_leaves_nothing_behind(plugin, shop, tmp_path):
    shop.patch("leases/etcd-operator", {"spec": {"renewTime": "2100-01-01T00:00:00.000000Z"}})
    settings = plugin.environment() | {"TMPDIR": str(tmp_path)}
    with subprocess.Popen(
        plugin.command("status", "--watch"), env=settings, stdout=subprocess.PIPE, text=True
    ) as watching:
        try:
            assert "3/3" in watching.stdout.readline() + watching.stdout.readline()
            shop.patch(f"pods/{FIRST}/status", {"status": {"conditions": [{"type": "Ready", "status": "False"}]}})
            assert "2/3" in "".join(watching.stdout.readline() for _ in range(3))
        finally:
            watching.send_signal(signal.SIGINT)
    assert (watching.returncode, list(tmp_path.iterdir())) == (130, [])


def test_what_if_reads_a_manifest_as_kubectl_does_and_changes_nothing(plugin, shop, tmp_path):
    held = {"renewTime": "2100-01-01T00:00:00.000000Z"}
    shop.patch("leases/etcd-operator", {"spec": held})
    before = shop.get("etcdclusters/orders")
    wanted = {key: before[key] for key in ("apiVersion", "kind", "spec")} | {"metadata": {"name": "orders"}}
    changed = wanted | {"spec": before["spec"] | {"replicas": 5}}
    (file := tmp_path / "orders.yaml").write_text(yaml.safe_dump_all([changed, wanted | {"metadata": {"name": "new"}}]))
    old, new = plugin.json("what-if", "-f", str(file))["items"]
    assert (old["changes"], old["adds"], new["outcome"]) == (["spec.replicas: 3 -> 5"], 2, "Creates")
    assert "Interrupts" in plugin.text("what-if", "orders", "--replicas=0", code=3)
    assert "spec.version" in plugin.text("what-if", "orders", "--version=latest", code=1)
    assert shop.get("etcdclusters")["items"] == [before]


def test_a_report_names_what_is_missing_and_replaces_no_file(plugin, shop, tmp_path):
    shop.allow("reporter", "etcdclusters")
    eventually(lambda: plugin.run("status", "orders", "--as=reporter"))
    file = tmp_path / "report.tar.gz"
    plugin.run("report", "orders", f"--file={file}", "--as=reporter")
    with tarfile.open(file) as archive:
        texts = {each.name.split("/", 1)[1]: archive.extractfile(each).read().decode() for each in archive}
    assert CLUSTER_ID in texts["etcdcluster.yaml"]
    assert "pods.yaml: you don't have permission to list pods" in texts["missing.txt"]
    assert "File exists" in plugin.text("report", "orders", f"--file={file}", "--as=reporter", code=1)


def test_status_of_200_clusters_makes_as_many_requests_as_of_one(plugin, apiserver, shop):
    def requests():
        """Count the reads that the API server has served, of the kinds that `status` could ask for."""
        command = ["kubectl", "get", "--raw=/metrics"]
        text = subprocess.run(command, env=plugin.environment(), capture_output=True, text=True, check=True).stdout
        kinds, verbs = r"etcd\w+|pods|nodes|leases", "GET|LIST|CONNECT"
        counted = rf'^apiserver_request_total{{.*resource="(?:{kinds})".*verb="(?:{verbs})".* (\d+)$'
        return sum(map(int, re.findall(counted, text, re.MULTILINE)))

    def cost():
        before = requests()
        return len(plugin.json("status", "-A")["items"]), requests() - before

    few = cost()
    cluster = objects()["EtcdCluster"]
    for number in range(200):
        shop.create("etcdclusters", cluster | {"metadata": {"name": f"many-{number}"}})
    many = cost()
    apiserver.request("DELETE", shop.path("etcdclusters"))
    assert (many[0] - few[0], few[1], many[1]) == (200, 3, 3)
