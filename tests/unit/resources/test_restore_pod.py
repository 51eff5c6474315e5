"""The Pods that find and restore a backup."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import pytest

from etcd_operator.api.backup import StoreSpec
from etcd_operator.api.cluster import RestoreSettings
from etcd_operator.observe import parse
from etcd_operator.record import Restore
from etcd_operator.resources.ownership import MEMBER
from etcd_operator.resources.restore_pod import RESTORES, SPEC_HASH, find_pod, restore_pod
from tests.builders import cluster_json
from tests.spec import restore_settings
from tests.unit.resources.build import IDENTITY, START_CHECK, spec
from tests.unit.resources.build import MEMBER as NAME

if TYPE_CHECKING:
    from etcd_operator.api.cluster import Json

STORE = StoreSpec("backups", "eu", "https://s3.example.com", None, None, "keys", None, "store-ca", ("age1abc",))
KEY = "offline-key"
CHOSEN = Restore("prod", "shop/orders", "shop/orders/0d7c/1", "", 2**30, revision=700, new_revision=1_000_700)


def pod(settings: RestoreSettings | None = None, restore: Restore = CHOSEN, **changes: Any) -> Json:
    """Return the Pod that restores the first member."""
    settings = settings or RestoreSettings("prod", None)
    return restore_pod(IDENTITY, spec(**changes), NAME, restore, settings, STORE, START_CHECK)


def container(body: Json, name: str) -> Json:
    """Return a container of a Pod."""
    every = (*body["spec"].get("initContainers", ()), *body["spec"]["containers"])
    return next(each for each in every if each["name"] == name)


def test_the_search_only_reads_the_store() -> None:
    body = find_pod(IDENTITY, spec(), "shop/orders", RestoreSettings("prod", None), STORE, START_CHECK)
    arguments = body["spec"]["containers"][0]["args"]
    assert arguments[:3] == ["describe", "shop/orders", "--store=s3://backups/eu"]
    assert [volume["name"] for volume in body["spec"]["volumes"]] == ["store-ca"]


@pytest.mark.parametrize(
    "body", [pod(), find_pod(IDENTITY, spec(), "x", RestoreSettings("prod", None), STORE, START_CHECK)]
)
def test_no_service_or_budget_selects_the_pods(body: Json) -> None:
    labels = body["metadata"]["labels"]
    assert MEMBER not in labels
    assert RESTORES in labels


def test_etcdutl_creates_the_member_that_etcd_then_runs_as() -> None:
    arguments = container(pod(), "restore")["args"]
    url = f"https://{NAME}.shop.svc:2380"
    assert f"--name={NAME}" in arguments
    assert f"--initial-cluster={NAME}={url}" in arguments
    assert f"--initial-cluster-token={IDENTITY.uid}" in arguments
    assert {"--bump-revision=1000000", "--mark-compacted"} <= set(arguments)


def test_each_pod_restores_to_a_directory_of_its_own() -> None:
    body = pod()
    directory = "/var/lib/etcd/data/restore-$(POD_UID)"
    assert f"--data-dir={directory}" in container(body, "restore")["args"]
    assert f"--restored={directory}" in container(body, "publish")["args"]


def test_a_full_database_is_defragmented() -> None:
    full = Restore("prod", "", "path", "", size=2**32, revision=1, new_revision=2)
    names = [each["name"] for each in pod(restore=full)["spec"]["initContainers"]]
    assert names == ["fetch", "restore", "defragment"]


def test_the_private_key_is_mounted_and_not_on_the_command_line() -> None:
    body = pod(RestoreSettings("prod", None, identity_secret_name=KEY))
    assert "--identity=/etc/backup-identity/identity.txt" in container(body, "fetch")["args"]
    assert {"name": "identity", "secret": {"secretName": KEY, "defaultMode": 0o440}} in body["spec"]["volumes"]


def test_the_download_can_have_a_volume_of_its_own() -> None:
    body = pod(RestoreSettings("prod", None, storage_class_name="fast"))
    work = next(volume for volume in body["spec"]["volumes"] if volume["name"] == "work")
    claim = work["ephemeral"]["volumeClaimTemplate"]["spec"]
    assert (claim["storageClassName"], int(claim["resources"]["requests"]["storage"]) > CHOSEN.size) == ("fast", True)


@pytest.mark.parametrize(("limit", "expected"), [("64Mi", "512Mi"), ("4Gi", "4Gi")])
def test_a_low_memory_limit_of_etcd_does_not_kill_the_agent(limit: str, expected: str) -> None:
    resources = {"requests": {"cpu": "1", "memory": "64Mi"}, "limits": {"memory": limit}}
    assert container(pod(resources=resources), "fetch")["resources"]["limits"]["memory"] == expected


def test_another_backup_or_setting_makes_another_pod() -> None:
    other = Restore("prod", "", "another", "", 2**30, 700, 1_000_700)
    bodies = [pod(), pod(restore=other), pod(RestoreSettings("prod", None, identity_secret_name=KEY))]
    assert len({body["metadata"]["annotations"][SPEC_HASH] for body in bodies}) == 3


@pytest.mark.parametrize("skip", [True, False])
def test_a_file_without_a_hash_is_only_accepted_if_the_spec_says_so(skip):
    cluster = parse.cluster(cluster_json(bootstrap={"restore": restore_settings(skipHashCheck=skip)}))
    settings = cluster.spec.bootstrap.restore
    assert ("--skip-hash-check" in container(pod(settings), "fetch")["args"]) is skip
