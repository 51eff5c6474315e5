"""A running etcd moves to the operator with the commands that the plugin prints, while an application uses it."""

import json
import re
import shlex
import subprocess
from contextlib import contextmanager

import pytest
import yaml

from e2e.cluster import binaries
from e2e.support.adoptions import adopt, awaits, finish, follow_advice
from e2e.support.backups import back_up
from e2e.support.clusters import VERSION, EtcdCluster
from e2e.support.guarantees import wait_for_writes
from e2e.support.invariants import all_members_have_the_same_data
from e2e.support.kube import Kind
from e2e.support.plugin import Plugin
from e2e.support.restores import EtcdRestore
from e2e.support.sources import NAME, Source
from e2e.support.store import Store
from e2e.support.subscriber import subscribed
from e2e.support.waiting import eventually
from e2e.support.writer import Writer
from etcd_operator.api.adoption import CONSENT_KEY

NEXT_VERSION = "3.7.5"


@contextmanager
def _in_use(source, folder):
    """Check that an application loses no write, no event and no lease during the block."""
    with subscribed(source.etcdctl(folder), "order", folder) as application:
        with Writer({NAME: source.service()}, prefix="order", interval=0.05) as writer:
            wait_for_writes(writer)
            yield application
            wait_for_writes(writer)
        assert set(writer.acknowledged) <= set(application.run("get", "--prefix", "order", "--keys-only").split())
        assert application.lost_events(writer.acknowledged) == []
        assert application.has_lease()


def _listed(application):
    """Return the cluster's ID, and whether each member votes."""
    found = json.loads(application.run("member", "list", "--write-out=json"))
    return found["header"]["cluster_id"], {each.get("name"): not each.get("isLearner") for each in found["members"]}


def _holding(source):
    shop = source.apply(source.manifest())
    follow_advice(shop, "Consent")
    awaits(shop, "Finish")
    return shop


def _adopted(source, folder):
    with _in_use(source, folder) as application:
        cluster_id, old = _listed(application)
        shop = _holding(source)
        ours = [votes for name, votes in _listed(application)[1].items() if name not in old]
        assert sorted(ours) == [False, True, True]
        source.move_applications(shop)
        finish(shop)
        assert _listed(application) == (cluster_id, dict.fromkeys(shop.members(), True))
    follow_advice(shop, "RemoveField")
    shop.change(bootstrap=None, tls={"peer": "Mutual"})
    all_members_have_the_same_data(shop.becomes_healthy())
    assert all(url.startswith("https:") for url in _peer_urls(shop))
    with shop.etcd() as etcd:
        assert etcd.get(CONSENT_KEY) is None
    return shop


def _peer_urls(shop):
    with shop.etcd() as etcd:
        return [url for member in etcd.member_list().members for url in member.peer_urls]


def _is_restored_and_upgraded(shop, cluster):
    cluster.have_etcd(NEXT_VERSION)
    Store(shop.kube, shop.namespace).start(cluster)
    shop.change(backup={"storeName": "prod", "beforeUpgrade": False})
    path = back_up(shop, "adopted")["path"]
    with shop.etcd() as etcd:
        etcd.put("order/000005", "a mistake")
    EtcdRestore(shop, "back").apply(backup={"storeName": "prod", "path": path}).completes()
    shop.change(version=NEXT_VERSION)
    eventually(lambda: shop.runs(NEXT_VERSION))
    with shop.etcd() as etcd:
        assert etcd.get("order/000005") == "order/000005"


def test_three_commands_adopt_a_stateful_set_and_can_be_interrupted(kube, namespace, tmp_path):
    source, shop = Source(kube, namespace).start(TLS_MIN_VERSION="TLS1.3"), EtcdCluster(kube, namespace, "shop")
    with _in_use(source, tmp_path) as application:
        cluster_id = _listed(application)[0]
        assert "--start" in source.plugin().stderr
        assert "timed out" in source.plugin("--start", "--timeout=1s", stdin="shop\n", code=1).stderr
        assert "Move your applications" in source.plugin("--start", "--yes").stdout
        source.move_applications(shop)
        assert "timed out" in source.plugin("--finish", "--timeout=5s", stdin="shop\n", code=1).stderr
        final = source.plugin("--finish", "--yes").stdout
        assert _listed(application) == (cluster_id, dict.fromkeys(shop.members(), True))
        assert not application.run("get", CONSENT_KEY).strip()
    assert "bootstrap" not in yaml.safe_load(final)["spec"]
    assert source.plugin("--finish").stdout == final
    kube.apply(final, namespace=namespace)
    all_members_have_the_same_data(shop.becomes_healthy())


def test_a_single_member_is_adopted_on_the_second_attempt_and_keeps_its_claim(kube, namespace, tmp_path):
    source, shop = Source(kube, namespace, tokens="jwt", replicas=1).start(), EtcdCluster(kube, namespace, "shop")
    kube.patch(
        Kind.STATEFUL_SET, namespace, NAME, {"spec": {"persistentVolumeClaimRetentionPolicy": {"whenScaled": "Delete"}}}
    )
    _corrects_a_local_peer_url(source)
    (file := tmp_path / "etcd.yaml").write_text(source.plugin().stdout)
    with _in_use(source, tmp_path):
        assert "Don't move" in source.plugin("--start", "--yes", f"-f{file}").stdout
        shop.change(bootstrap={"adopt": {"stage": "Cancel"}})
        kube.kubectl(
            f"-n={namespace}", "wait", "etcd/shop", "--for=jsonpath={.status.adoption.phase}=Cancelled", "--timeout=5m"
        )
        kube.kubectl(f"-n={namespace}", "delete", "etcd/shop", "--cascade=foreground")
        assert "delete pvc" in source.plugin("--clean-up").stdout
        source.plugin("--start", "--yes", f"-f{file}")
        remedy = source.plugin("--finish", "--yes", code=1).stderr.splitlines()[-1]
        kube.kubectl(*shlex.split(remedy)[1:])
        assert "--applications-moved" in source.plugin("--finish", "--yes", code=1).stderr
        assert f"{NAME}-0" in source.ctl("member", "list")
        source.move_applications(shop)
        assert "Keep Secret shop-token" in source.plugin("--finish", stdin="shop\nmoved\n").stderr
    all_members_have_the_same_data(shop.becomes_healthy())
    assert "deletionTimestamp" not in kube.get(Kind.CLAIM, namespace, f"data-{NAME}-0")["metadata"]


def _corrects_a_local_peer_url(source):
    source.ctl("member", "update", source.ctl("member", "list").partition(",")[0], "--peer-urls=http://localhost:2380")
    remedy = re.search(r"etcdctl (member update \S+ \S+)", source.plugin("--start", "--yes", code=1).stderr)[1]
    source.ctl(*remedy.replace("HOST", f"{NAME}-0.{NAME}.{source.namespace}.svc").split())


def test_a_source_without_a_password_joins_with_the_temporary_user_that_the_plugin_describes(kube, namespace, tmp_path):
    source = Source(kube, namespace, "Mutual", replicas=1).start()
    source.ctl("user", "add", "root", "--no-password")
    source.ctl("auth", "enable")
    advice = source.plugin(code=1).stderr.partition("NoPassword")[2].partition("\n\n")[0]
    etcdctl, environment = shlex.join(source.etcdctl(tmp_path)), Plugin(kube.kubeconfig).environment()
    for line in re.findall(r"\$ (.*)", advice):
        subprocess.run(["/bin/sh", "-c", re.sub("^etcdctl", etcdctl, line)], cwd=tmp_path, env=environment, check=True)
    assert "has all data" in source.plugin("--start", "--yes", "--credentials=shop-login", "--peer-ca=shop-ca").stdout


def test_a_stateful_set_with_its_own_ca_is_adopted_in_single_steps(kube, namespace, tmp_path):
    _adopted(Source(kube, namespace, "Mutual").start(), tmp_path)


def test_a_stateful_set_with_auto_tls_and_jwt_is_adopted_restored_and_upgraded(cluster, kube, namespace, tmp_path):
    shop = _adopted(Source(kube, namespace, "Auto", "jwt").start(), tmp_path)
    _is_restored_and_upgraded(shop, cluster)


def test_a_cluster_of_the_operator_moves_to_another_namespace(orders, namespaces):
    kube, cluster_id = orders.kube, orders.apply().becomes_healthy().status()["clusterID"]
    with orders.etcd() as etcd:
        revision = etcd.put("order", "kept")
    Plugin(kube.kubeconfig, orders.namespace).run("pause", "orders")
    with namespaces.new("payments") as namespace:
        words = (orders.namespace, "etcdcluster/orders", f"--to-namespace={namespace}")
        adopt(kube, *words, "--start", "--yes")
        adopt(kube, *words, "--finish", "--yes")
        moved = EtcdCluster(kube, namespace)
        orders.delete()
        assert moved.becomes_healthy().status()["clusterID"] == cluster_id
        with moved.etcd() as etcd:
            assert (etcd.get("order"), etcd.put("order", "new") > revision) == ("kept", True)


def test_a_cancelled_adoption_leaves_the_source_as_it_was(kube, namespace, tmp_path, monkeypatch):
    monkeypatch.setenv("PATH", str(binaries.ensure("etcdctl").parent), prepend=":")
    source = Source(kube, namespace, tokens="simple").start()
    with _in_use(source, tmp_path) as application:
        before = _listed(application), _objects(source)
        shop = _holding(source)
        _recovers_a_lost_status(shop)
        shop.change(bootstrap={"adopt": {"stage": "Cancel"}})
        awaits(shop, "Delete")
        assert (_listed(application), _objects(source)) == before


def _recovers_a_lost_status(shop):
    removal = '--patch={"status":{"adoption":null,"membership":null,"auth":null}}'
    shop.kube.kubectl(f"-n={shop.namespace}", "patch", "etcd/shop", "--subresource=status", "--type=merge", removal)
    shop.becomes_blocked("StatusLost")
    plugin = Plugin(shop.kube.kubeconfig, shop.namespace)
    shop.change(auth={"enabled": False})
    assert "set auth.enabled to true" in plugin.text("recover", "shop", "--yes", code=1)
    shop.change(auth={"enabled": True})
    assert f"{NAME}-2" in plugin.text("recover", "shop", "--yes")
    awaits(shop, "Finish")


def test_the_source_survives_the_deletion_of_the_etcd_cluster_and_the_plugin_removes_its_members(
    kube, namespace, tmp_path
):
    source = Source(kube, namespace).start()
    with _in_use(source, tmp_path) as application:
        before = _listed(application)
        shop = _holding(source)
        with pytest.raises(AssertionError, match="has the source's consent"):
            source.clean_up("--name=another")
        shop.delete()
        shop.becomes_gone()
        source.clean_up()
        assert _listed(application) == before


def test_a_source_that_can_not_be_adopted_gets_a_sentence_and_stays_unchanged(kube, namespace):
    source = Source(kube, namespace).start()
    before, manifest = source.ctl("member", "list"), source.manifest()
    settings, quota = manifest["spec"]["bootstrap"]["adopt"], manifest["spec"]["etcd"]["quota"]
    endpoints, settings["endpoints"] = settings["endpoints"], [f"http://nothing.{namespace}.svc:2379"]
    manifest["spec"]["etcd"]["quota"] = "128Mi"
    shop = source.apply(manifest)
    shop.becomes_blocked("SourceUnreachable", "nothing")
    shop.change(bootstrap={"adopt": {"endpoints": endpoints}})
    shop.becomes_blocked("ConsentMissing")
    follow_advice(shop, "Consent")
    shop.becomes_blocked("SourceMismatch", "quota")
    kube.kubectl(f"--namespace={namespace}", "scale", f"statefulset/{NAME}", "--replicas=2")
    eventually(lambda: _is_gone(source, f"{NAME}-2"))
    shop.change(etcd={"quota": quota}, version=VERSION)
    shop.becomes_blocked("SourceUnhealthy", f"{NAME}-2")
    assert (source.ctl("member", "list"), shop.pods()) == (before, [])


def _is_gone(source, pod):
    assert source.kube.find(Kind.POD, source.namespace, pod) is None


def _objects(source):
    """Return the version of each object of the source that users write."""
    pods = source.kube.list(Kind.POD, source.namespace, labels=f"app={NAME}")
    others = (source.kube.get(kind, source.namespace, NAME) for kind in (Kind.SERVICE, Kind.SECRET))
    generation = source.kube.get(Kind.STATEFUL_SET, source.namespace, NAME)["metadata"]["generation"]
    return [each["metadata"]["uid"] for each in pods], [it["metadata"]["resourceVersion"] for it in others], generation
