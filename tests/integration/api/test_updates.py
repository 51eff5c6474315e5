"""Which changes of an EtcdCluster are accepted before and after bootstrap, and how others are explained."""

from __future__ import annotations

from contextlib import nullcontext
from typing import TYPE_CHECKING, Any

import pytest

from e2e.support.apiserver import RefusedError
from etcd_operator.api.cluster import ClusterSpec
from tests.builders import JWT
from tests.integration.api.objects import COLLECTION, cluster, explanation

if TYPE_CHECKING:
    from tests.integration.api.objects import Clusters

REJECTED_CHANGES: list[tuple[dict[str, Any], str]] = [
    *(
        ({"tls": tls}, "once the cluster has started, and the operator has written status.tls")
        for tls in ({"client": "Server"}, {"peer": "Off"}, {"peer": "Disabled"}, {"allowPlaintext": True})
    ),
    ({"tls": {"client": "Disabled"}}, "first set tls.allowPlaintext: true"),
    ({"auth": JWT}, "can't be added, changed or removed"),
]

CHANGES_THAT_RESTART_MEMBERS: list[dict[str, Any]] = [
    {"version": "3.6.15"},
    {"version": "3.7.5"},
    {"version": "3.5.37"},
    {"image": {"repository": "quay.io/coreos/etcd"}},
    {"image": {"pullSecrets": [{"name": "a"}]}},
    {"resources": {"requests": {"cpu": "1"}}},
    {"resources": {"limits": {"memory": "4Gi"}}},
    {"pod": {"labels": {"team": "a"}}},
    {"pod": {"tolerations": [{"operator": "Exists"}]}},
    {"etcd": {"quota": "1Gi"}},
    {"etcd": {"autoCompaction": {"retention": "2h"}}},
    {"etcd": {"extraArgs": {"max-txn-ops": "9"}}},
]

ACCEPTED_CHANGES: list[dict[str, Any]] = [
    *CHANGES_THAT_RESTART_MEMBERS,
    *({"replicas": number} for number in (0, 1, 5, 7)),
    {"recovery": {"replaceAfter": "90s"}},
    {"storage": {"whenScaled": "Retain"}},
    {"paused": True},
    {"storage": {"whenDeleted": "Delete"}},
    {"storage": {"size": "8192Mi"}},
    {"storage": {"size": "16Gi"}},
    {"storage": {"size": "4Gi"}},
    {"storage": {"storageClassName": "fast"}},
    {"storage": {"resize": "Replace"}},
    {"storage": {"size": 8589934592}},
]


@pytest.mark.parametrize(("change", "sentence"), [pytest.param(*row, id=str(row[0])) for row in REJECTED_CHANGES])
def test_a_bootstrapped_cluster_rejects_unsupported_changes(
    clusters: Clusters, change: dict[str, Any], sentence: str
) -> None:
    name = clusters.bootstrapped()
    with pytest.raises(RefusedError) as refusal:
        clusters.patch(name, {"spec": change})
    assert sentence in explanation(refusal.value)


@pytest.mark.parametrize("change", CHANGES_THAT_RESTART_MEMBERS, ids=str)
def test_a_cluster_can_be_corrected_before_bootstrap(clusters: Clusters, change: dict[str, Any]) -> None:
    name = clusters.name_of(clusters.create(cluster()))
    clusters.patch(name, {"status": {"phase": "Forming"}}, subresource="status")
    before = clusters.get(name)["metadata"]["generation"]
    assert clusters.patch(name, {"spec": change})["metadata"]["generation"] == before + 1


@pytest.mark.parametrize(("change", "sentence"), [pytest.param(*row, id=str(row[0])) for row in REJECTED_CHANGES])
def test_tls_settings_cannot_change_even_before_bootstrap(
    clusters: Clusters, change: dict[str, Any], sentence: str
) -> None:
    name = clusters.name_of(clusters.create(cluster()))
    with pytest.raises(RefusedError) as refusal:
        clusters.patch(name, {"spec": change})
    assert sentence in explanation(refusal.value)


def test_the_storage_size_cannot_shrink_below_the_largest_volume(clusters: Clusters) -> None:
    name = clusters.bootstrapped()
    clusters.patch(name, {"status": {"largestVolume": "8Gi"}}, subresource="status")
    clusters.patch(name, {"spec": {"storage": {"size": "900Gi"}}})
    with pytest.raises(RefusedError, match="volumes can't shrink: use the previous size or a larger one"):
        clusters.patch(name, {"spec": {"storage": {"size": "7Gi"}}})
    clusters.patch(name, {"spec": {"storage": {"size": "9Gi"}}})
    clusters.patch(name, {"spec": {"storage": {"size": "8192Mi"}}})


def test_a_manually_expanded_volume_does_not_prevent_updates(clusters: Clusters) -> None:
    name = clusters.bootstrapped()
    clusters.patch(name, {"status": {"largestVolume": "900Gi"}}, subresource="status")
    clusters.patch(name, {"status": {"phase": "Running"}}, subresource="status")
    clusters.patch(name, {"spec": {"paused": True}})


def test_a_storage_class_can_be_removed_from_the_spec(clusters: Clusters) -> None:
    name = clusters.name_of(clusters.create(cluster({"storage": {"storageClassName": "fast"}})))
    assert (
        "storageClassName"
        not in clusters.patch(name, {"spec": {"storage": {"storageClassName": None}}})["spec"]["storage"]
    )


@pytest.mark.parametrize("change", ACCEPTED_CHANGES, ids=str)
def test_a_bootstrapped_cluster_accepts_supported_changes(clusters: Clusters, change: dict[str, Any]) -> None:
    name = clusters.bootstrapped()
    clusters.patch(name, {"spec": change})


@pytest.mark.parametrize(
    ("change", "sentence"),
    [
        *(({"replicas": number}, "keep their volumes: an even number adds no fault tolerance") for number in (2, 4, 8)),
        ({"version": "3.8.0"}, "this operator runs etcd 3.5, 3.6 and 3.7"),
        ({"recovery": {"replaceAfter": "soon"}}, "use hours, minutes and seconds, such as 5m or 1h30m"),
        ({"storage": {"whenScaled": "Keep"}}, 'Unsupported value: "Keep"'),
    ],
    ids=str,
)
def test_changes_are_validated_like_new_clusters(clusters: Clusters, change: dict[str, Any], sentence: str) -> None:
    name = clusters.bootstrapped()
    with pytest.raises(RefusedError) as refusal:
        clusters.patch(name, {"spec": change})
    assert sentence in explanation(refusal.value)


def test_a_valid_change_is_rejected_together_with_an_invalid_one(clusters: Clusters) -> None:
    name = clusters.bootstrapped()
    with pytest.raises(RefusedError, match="the TLS modes can change only"):
        clusters.patch(name, {"spec": {"paused": True, "tls": {"client": "Off"}}})


def test_removing_default_values_changes_nothing(clusters: Clusters) -> None:
    name = clusters.bootstrapped()
    before = clusters.get(name)["metadata"]["resourceVersion"]
    after = clusters.patch(name, {"spec": {"etcd": None, "tls": None, "storage": None, "pod": None, "image": None}})
    assert after["metadata"]["resourceVersion"] == before


def test_a_bootstrapped_cluster_can_be_scaled_with_kubectl(clusters: Clusters) -> None:
    name = clusters.bootstrapped()
    clusters.patch(name, {"spec": {"replicas": 5}}, subresource="scale")
    assert clusters.get(name)["spec"]["replicas"] == 5


def test_a_cluster_can_only_be_scaled_to_odd_sizes_before_bootstrap(clusters: Clusters) -> None:
    name = clusters.name_of(clusters.create(cluster()))
    with pytest.raises(RefusedError, match="an even number adds no fault tolerance"):
        clusters.patch(name, {"spec": {"replicas": 4}}, subresource="scale")
    clusters.patch(name, {"spec": {"replicas": 5}}, subresource="scale")
    assert clusters.get(name)["spec"]["replicas"] == 5


def test_an_invalid_value_is_also_rejected_in_an_update(clusters: Clusters) -> None:
    name = clusters.name_of(clusters.create(cluster()))
    with pytest.raises(RefusedError, match="use etcd's version in full and without v"):
        clusters.patch(name, {"spec": {"version": "v3.6.18"}})


@pytest.mark.parametrize(
    "change",
    [{"clusterID": "1"}, {"clusterID": None}, None],
    ids=["another ID", "no ID", "no status"],
)
def test_the_cluster_id_cannot_change_once_it_is_set(clusters: Clusters, change: dict[str, Any] | None) -> None:
    name = clusters.bootstrapped()
    with pytest.raises(RefusedError, match=r"status\.clusterID can't change once it is set"):
        clusters.patch(name, {"status": change}, subresource="status")


def test_other_status_fields_of_a_bootstrapped_cluster_can_change(clusters: Clusters) -> None:
    name = clusters.bootstrapped()
    clusters.patch(name, {"status": {"phase": "Degraded"}}, subresource="status")
    clusters.patch(name, {"status": {"phase": None, "leader": "orders-x7k2p"}}, subresource="status")
    assert clusters.get(name)["status"] == {"clusterID": "3a57933972cb5131", "leader": "orders-x7k2p"}


def test_tls_settings_cannot_change_even_if_a_cluster_is_replaced_without_its_status(clusters: Clusters) -> None:
    name = clusters.bootstrapped()
    stored = clusters.get(name)
    del stored["status"]
    stored["spec"]["tls"]["client"] = "Off"
    with pytest.raises(RefusedError, match="the TLS modes can change only"):
        clusters.server.request("PUT", f"{COLLECTION}/{name}", stored)


def test_a_bootstrapped_cluster_accepts_labels_and_annotations(clusters: Clusters) -> None:
    name = clusters.bootstrapped()
    changed = clusters.patch(name, {"metadata": {"labels": {"team": "a"}, "annotations": {"note": "b"}}})
    assert changed["metadata"]["labels"] == {"team": "a"}


def test_off_can_be_spelled_disabled_later_and_means_the_same(clusters):
    before = clusters.create(cluster({"tls": {"client": "Off", "peer": "Off"}}))
    name = clusters.name_of(before)
    after = clusters.patch(name, {"spec": {"tls": {"client": "Disabled", "peer": "Disabled"}}})
    assert ClusterSpec.parse(after["spec"]) == ClusterSpec.parse(before["spec"])
    for change in ({"client": "Server"}, {"peer": "Mutual"}):
        with pytest.raises(RefusedError, match="the TLS modes can change only"):
            clusters.patch(name, {"spec": {"tls": change}})


@pytest.mark.parametrize("small", [{"storage": {"size": "256Mi"}}, {"etcd": {"quota": "8000Mi"}}])
def test_clusters_with_small_volumes_are_editable(clusters, small):
    name = clusters.bootstrapped()
    assert clusters.patch(name, {"spec": small | {"replicas": 5}})["spec"]["replicas"] == 5
    assert clusters.patch(name, {"spec": {"paused": True}})["spec"]["paused"]


OLD_DIGEST, NEW_DIGEST = f"sha256:{'a' * 64}", f"sha256:{'b' * 64}"


@pytest.mark.parametrize(
    ("before", "after"),
    [
        ({"digest": OLD_DIGEST}, {"digest": NEW_DIGEST}),
        ({"digest": OLD_DIGEST}, {"digest": None}),
        ({"tag": "3.6.18-r1", "digest": OLD_DIGEST}, {"tag": "3.7.5-r1", "digest": NEW_DIGEST}),
        ({"tag": "build-1.13.2.7"}, {"tag": "build-1.13.2.8"}),
    ],
)
def test_a_tag_or_digest_must_change_together_with_the_version(clusters, before, after):
    name = clusters.name_of(clusters.create(cluster({"image": before})))
    with pytest.raises(RefusedError, match="still names the image of the previous version"):
        clusters.patch(name, {"spec": {"version": "3.7.5"}})
    assert clusters.patch(name, {"spec": {"version": "3.7.5", "image": after}})["spec"]["version"] == "3.7.5"


def _started(clusters, spec):
    name = clusters.name_of(clusters.create(cluster(spec)))
    stage = {"peer": "Mutual", "client": "Mutual", "announced": "Mutual"}
    clusters.patch(name, {"status": {"clusterID": "3a57933972cb5131", "tls": stage}}, subresource="status")
    return name


def test_the_tls_modes_change_once_the_operator_has_saved_its_stage_and_plaintext_overlaps(clusters):
    name = _started(clusters, {})
    for tls, refusal in (
        ({"peer": "Disabled", "client": "Server"}, None),
        ({"client": "Disabled", "allowPlaintext": True}, "first set tls.allowPlaintext: true"),
        ({"allowPlaintext": True}, None),
        ({"client": "Disabled", "allowPlaintext": None}, None),
        ({"client": "Mutual"}, "also set tls.allowPlaintext: true"),
        ({"client": "Mutual", "peer": "Mutual", "allowPlaintext": True}, None),
    ):
        with pytest.raises(RefusedError, match=refusal) if refusal else nullcontext():
            clusters.patch(name, {"spec": {"tls": tls}})
    with pytest.raises(RefusedError, match="or remove allowPlaintext"):
        clusters.patch(name, {"spec": {"service": {"type": "NodePort"}}})


@pytest.mark.parametrize(
    "auth", [None, {"tokenTTL": "1h"}, {"tokenSignMethod": "ES256"}, {"tokenKeySecretName": "new"}]
)
def test_the_token_settings_never_change(clusters, auth):
    name = _started(clusters, {"version": "3.6.18", "auth": JWT})
    clusters.patch(name, {"spec": {"auth": {"enabled": False}}})
    with pytest.raises(RefusedError, match="can't be added, changed or removed"):
        clusters.patch(name, {"spec": {"auth": auth}})
