"""The API server accepts the manifests of each release, and validates deprecated fields (tests/releases/README.md)."""

import pytest

from e2e.support.apiserver import RefusedError
from e2e.support.releases import RELEASES, ROOT
from tests.integration.api.objects import Clusters, cluster
from tests.releases.interface import leaves

each_release = pytest.mark.parametrize("release", RELEASES, ids=str)


@pytest.fixture(scope="module")
def clusters(apiserver):
    apiserver.install(ROOT / "crds" / "etcdcluster.yaml")
    return Clusters(apiserver)


def create(clusters, spec):
    return clusters.name_of(clusters.create(cluster(spec)))


def save(clusters, name, status):
    return clusters.patch(name, {"status": status}, subresource="status")


@each_release
def test_the_manifest_applies(clusters, release):
    spec = release.manifest()["spec"]
    stored = clusters.get(create(clusters, spec))["spec"]
    assert [field for field in leaves(spec) if field not in list(leaves(stored))] == []


def test_a_new_cluster_gets_no_deprecated_field(clusters):
    storage = clusters.get(create(clusters, {}))["spec"]["storage"]
    assert not {"onDelete", "onScaleIn"} & storage.keys()


@pytest.mark.parametrize("cores", [2, 0.5, "2", "0.5", "500m", ".5", "1.", "+1", "1e-1", "0.0005", "1.5m", "500000u"])
def test_cpu_is_accepted_in_each_notation(clusters, cores):
    create(clusters, {"resources": {"requests": {"cpu": cores}, "limits": {"cpu": cores}}})


@pytest.mark.parametrize(
    ("spec", "words"),
    [
        ({"storage": {"className": "a", "storageClassName": "b"}}, "deprecated name of storage.storageClassName"),
        ({"etcd": {"heartbeatMs": 50, "heartbeatIntervalMs": 60}}, "deprecated name of etcd.heartbeatIntervalMs"),
        ({"etcd": {"electionMs": 900, "electionTimeoutMs": 800}}, "deprecated name of etcd.electionTimeoutMs"),
        ({"etcd": {"heartbeatMs": 300}}, "less than five heartbeat intervals"),
        ({"etcd": {"electionMs": 400}}, "less than five heartbeat intervals"),
        ({"etcd": {"heartbeatIntervalMs": 300, "electionMs": 1400}}, "less than five heartbeat intervals"),
    ],
)
def test_deprecated_fields_are_validated(clusters, spec, words):
    with pytest.raises(RefusedError, match=words):
        create(clusters, spec)


def test_volumes_cannot_shrink_while_the_status_has_the_old_format(clusters):
    name = create(clusters, {})
    save(clusters, name, {"storage": "8Gi"})
    with pytest.raises(RefusedError, match="volumes can't shrink"):
        clusters.patch(name, {"spec": {"storage": {"size": "4Gi"}}})


def test_a_membership_needs_its_voters_under_one_name(clusters):
    with pytest.raises(RefusedError, match="Required value"):
        save(clusters, create(clusters, {}), {"membership": {"joining": ["a"]}})
