"""Each call of the Kubernetes client with a real API server: what it does, and what its preconditions prevent."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING

import pytest

from etcd_operator.kube import client
from etcd_operator.kube.errors import AlreadyExists, Conflict, NotFound, Refused
from etcd_operator.kube.port import Precondition
from etcd_operator.resources.kinds import Kind
from tests.integration.kube.objects import a_cluster, a_pod, a_secret, as_seen

if TYPE_CHECKING:
    from e2e.support.apiserver import ApiServer
    from etcd_operator.kube.client import KubeClient
    from tests.integration.kube.conftest import Connection

DEFINITION = Path(__file__).parents[3] / "crds" / "etcdcluster.yaml"


async def test_create_returns_the_object_as_stored(kube: KubeClient, namespace: str) -> None:
    stored = await kube.create(Kind.SECRET, namespace, a_secret())
    assert stored["metadata"]["uid"]
    assert await kube.get(Kind.SECRET, namespace, "orders-client") == stored


async def test_reading_a_missing_object_raises_not_found(kube: KubeClient, namespace: str) -> None:
    with pytest.raises(NotFound, match='secrets "orders-client" not found'):
        await kube.get(Kind.SECRET, namespace, "orders-client")


async def test_creating_an_existing_object_raises_already_exists(kube: KubeClient, namespace: str) -> None:
    await kube.create(Kind.SECRET, namespace, a_secret())
    with pytest.raises(AlreadyExists):
        await kube.create(Kind.SECRET, namespace, a_secret())


async def test_a_name_cannot_be_reused_while_its_object_is_being_deleted(
    kube: KubeClient, namespace: str, apiserver: ApiServer
) -> None:
    body = a_secret()
    body["metadata"]["finalizers"] = ["example.com/wait"]
    stored = await kube.create(Kind.SECRET, namespace, body)
    await kube.delete(Kind.SECRET, namespace, "orders-client", precondition=as_seen(stored))
    found = await kube.get(Kind.SECRET, namespace, "orders-client")
    assert "deletionTimestamp" in found["metadata"]
    with pytest.raises(AlreadyExists):
        await kube.create(Kind.SECRET, namespace, a_secret())
    apiserver.request(
        "PATCH",
        f"/api/v1/namespaces/{namespace}/secrets/orders-client",
        {"metadata": {"finalizers": None}},
        content_type="application/merge-patch+json",
    )


@pytest.mark.parametrize("labels", ["etcd=orders", "etcd"])
async def test_a_list_contains_only_objects_with_matching_labels(kube: KubeClient, namespace: str, labels: str) -> None:
    await kube.create(Kind.SECRET, namespace, a_secret("one", etcd="orders"))
    await kube.create(Kind.SECRET, namespace, a_secret("two"))
    found = await kube.list(Kind.SECRET, namespace, labels=labels)
    assert [body["metadata"]["name"] for body in found] == ["one"]


async def test_objects_in_all_namespaces_can_be_listed(kube: KubeClient, namespace: str) -> None:
    await kube.create(Kind.SECRET, namespace, a_secret("one", test=namespace))
    assert len(await kube.list(Kind.SECRET, None, labels=f"test={namespace}")) == 1


async def test_all_pages_of_a_long_list_are_read(
    connection: Connection, namespace: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(client, "PAGE_SIZE", 3)
    for number in range(7):
        await connection.kube.create(Kind.SECRET, namespace, a_secret(f"secret-{number}"))
    connection.calls.clear()
    found = await connection.kube.list(Kind.SECRET, namespace)
    assert {body["metadata"]["name"] for body in found} == {f"secret-{number}" for number in range(7)}
    assert connection.calls == [("list", "secrets", 200)] * 3


async def test_a_patch_changes_only_the_given_values_and_removes_null_ones(kube: KubeClient, namespace: str) -> None:
    stored = await kube.create(Kind.SECRET, namespace, a_secret(kept="yes", gone="soon"))
    patch = {"data": {"a": "Mw==", "b": None}, "metadata": {"labels": {"gone": None, "new": "yes"}}}
    found = await kube.patch(Kind.SECRET, namespace, "orders-client", patch, precondition=as_seen(stored))
    assert found["data"] == {"a": "Mw=="}
    assert found["metadata"]["labels"] == {"kept": "yes", "new": "yes"}


async def test_a_patch_of_a_recreated_object_is_a_conflict(kube: KubeClient, namespace: str) -> None:
    observed = await kube.create(Kind.SECRET, namespace, a_secret())
    await kube.delete(Kind.SECRET, namespace, "orders-client", precondition=as_seen(observed))
    recreated = await kube.create(Kind.SECRET, namespace, a_secret())
    with pytest.raises(Conflict):
        await kube.patch(
            Kind.SECRET, namespace, "orders-client", {"data": {"a": "Mw=="}}, precondition=as_seen(observed)
        )
    assert await kube.get(Kind.SECRET, namespace, "orders-client") == recreated


async def test_a_status_patch_of_a_recreated_cluster_is_a_conflict(
    kube: KubeClient, namespace: str, apiserver: ApiServer
) -> None:
    apiserver.install(DEFINITION)
    observed = await kube.create(Kind.CLUSTER, namespace, a_cluster())
    await kube.delete(Kind.CLUSTER, namespace, "orders", precondition=as_seen(observed))
    recreated = await kube.create(Kind.CLUSTER, namespace, a_cluster())
    patch = {"status": {"phase": "Running"}}
    with pytest.raises(Conflict):
        await kube.patch(Kind.CLUSTER, namespace, "orders", patch, precondition=as_seen(observed), status=True)
    assert await kube.get(Kind.CLUSTER, namespace, "orders") == recreated


async def test_a_patch_without_a_resource_version_is_not_sent(connection: Connection, namespace: str) -> None:
    observed = await connection.kube.create(Kind.SECRET, namespace, a_secret())
    connection.calls.clear()
    held = Precondition(observed["metadata"]["uid"])
    with pytest.raises(ValueError, match="resourceVersion"):
        await connection.kube.patch(Kind.SECRET, namespace, "orders-client", {"data": {}}, precondition=held)
    assert connection.calls == []


async def test_a_patch_of_a_changed_object_is_a_conflict(kube: KubeClient, namespace: str) -> None:
    observed = await kube.create(Kind.SECRET, namespace, a_secret())
    now = await kube.patch(
        Kind.SECRET, namespace, "orders-client", {"data": {"a": "Mw=="}}, precondition=as_seen(observed)
    )
    with pytest.raises(Conflict):
        await kube.patch(
            Kind.SECRET, namespace, "orders-client", {"data": {"a": "NA=="}}, precondition=as_seen(observed)
        )
    assert await kube.get(Kind.SECRET, namespace, "orders-client") == now


async def test_a_patch_that_changes_nothing_keeps_the_resource_version(kube: KubeClient, namespace: str) -> None:
    observed = await kube.create(Kind.SECRET, namespace, a_secret())
    found = await kube.patch(
        Kind.SECRET, namespace, "orders-client", {"data": {"a": "MQ=="}}, precondition=as_seen(observed)
    )
    assert found["metadata"]["resourceVersion"] == observed["metadata"]["resourceVersion"]


async def test_a_patch_of_a_deleted_object_raises_not_found(kube: KubeClient, namespace: str) -> None:
    held = Precondition("gone", "1")
    with pytest.raises(NotFound):
        await kube.patch(Kind.SECRET, namespace, "orders-client", {"data": {}}, precondition=held)


async def test_owners_can_be_added_and_removed(kube: KubeClient, namespace: str) -> None:
    observed = await kube.create(Kind.SECRET, namespace, a_secret())
    owner = {"apiVersion": "etcd-operator.dev/v1alpha1", "kind": "EtcdCluster", "name": "orders", "uid": "u-1"}
    for owners in ([owner], []):
        patch = {"metadata": {"ownerReferences": owners}}
        observed = await kube.patch(Kind.SECRET, namespace, "orders-client", patch, precondition=as_seen(observed))
        assert observed["metadata"].get("ownerReferences", []) == owners


async def test_an_object_is_only_deleted_if_its_uid_matches(kube: KubeClient, namespace: str) -> None:
    stored = await kube.create(Kind.SECRET, namespace, a_secret())
    with pytest.raises(Conflict):
        await kube.delete(Kind.SECRET, namespace, "orders-client", precondition=Precondition("another"))
    await kube.delete(Kind.SECRET, namespace, "orders-client", precondition=Precondition(stored["metadata"]["uid"]))
    with pytest.raises(NotFound):
        await kube.get(Kind.SECRET, namespace, "orders-client")


async def test_a_changed_object_is_not_deleted_if_a_resource_version_is_given(kube: KubeClient, namespace: str) -> None:
    observed = await kube.create(Kind.SECRET, namespace, a_secret())
    await kube.patch(Kind.SECRET, namespace, "orders-client", {"data": {"a": "Mw=="}}, precondition=as_seen(observed))
    with pytest.raises(Conflict):
        await kube.delete(Kind.SECRET, namespace, "orders-client", precondition=as_seen(observed))


async def test_deleting_a_missing_object_raises_not_found(kube: KubeClient, namespace: str) -> None:
    with pytest.raises(NotFound):
        await kube.delete(Kind.SECRET, namespace, "orders-client", precondition=Precondition("gone"))


async def test_a_pod_without_a_node_is_deleted_at_once(kube: KubeClient, namespace: str) -> None:
    stored = await kube.create(Kind.POD, namespace, a_pod("orders-bbbbb"))
    await kube.delete(Kind.POD, namespace, "orders-bbbbb", precondition=as_seen(stored))
    assert await kube.list(Kind.POD, namespace) == []


async def test_a_status_patch_never_changes_the_spec(kube: KubeClient, namespace: str, apiserver: ApiServer) -> None:
    apiserver.install(DEFINITION)
    stored = await kube.create(Kind.CLUSTER, namespace, a_cluster())
    patch = {"status": {"phase": "Creating"}, "spec": {"replicas": 5}}
    found = await kube.patch(Kind.CLUSTER, namespace, "orders", patch, precondition=as_seen(stored), status=True)
    assert (found["status"]["phase"], found["spec"]["replicas"]) == ("Creating", 3)
    assert found["metadata"]["generation"] == stored["metadata"]["generation"]
    with pytest.raises(Conflict):
        await kube.patch(Kind.CLUSTER, namespace, "orders", patch, precondition=as_seen(stored), status=True)


async def test_an_invalid_object_is_rejected_with_the_servers_message(kube: KubeClient, namespace: str) -> None:
    with pytest.raises(Refused, match="must be no more than 253 characters") as refused:
        await kube.create(Kind.SECRET, namespace, a_secret("x" * 300))
    assert (refused.value.code, refused.value.reason) == (422, "Invalid")


async def test_every_request_is_reported_with_its_status_code(connection: Connection, namespace: str) -> None:
    stored = await connection.kube.create(Kind.SECRET, namespace, a_secret())
    await connection.kube.delete(Kind.SECRET, namespace, "orders-client", precondition=as_seen(stored))
    with pytest.raises(NotFound):
        await connection.kube.get(Kind.SECRET, namespace, "orders-client")
    assert connection.calls == [("create", "secrets", 201), ("delete", "secrets", 200), ("get", "secrets", 404)]


async def test_a_dry_run_stores_nothing_and_checks_the_object_before_its_name(kube, namespace):
    assert (await kube.create(Kind.SECRET, namespace, a_secret(), dry_run=True))["type"] == "Opaque"
    assert await kube.list(Kind.SECRET, namespace) == []
    await kube.create(Kind.SECRET, namespace, a_secret())
    with pytest.raises(AlreadyExists):
        await kube.create(Kind.SECRET, namespace, a_secret(), dry_run=True)
    with pytest.raises(Refused):
        await kube.create(Kind.SECRET, namespace, a_secret(team="not a label"), dry_run=True)
