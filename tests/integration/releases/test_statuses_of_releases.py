"""The API server keeps the statuses that each release wrote (tests/releases/README.md)."""

import pytest

from e2e.support.releases import RELEASES, ROOT, Release
from etcd_operator.format1.status import in_both_formats
from tests.integration.api.objects import Clusters, cluster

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
@pytest.mark.parametrize("which", ["stable", "growing", "shrinking"])
def test_the_operator_of_the_release_can_save_its_status(clusters, release, which):
    then = release.read("clusters.json")[which]["EtcdCluster"]
    assert save(clusters, create(clusters, then["spec"]), then["status"])["status"] == then["status"]


def test_a_status_in_both_formats_is_saved_whole(clusters):
    status = Release("9c6c27b").read("clusters.json")["shrinking"]["EtcdCluster"]["status"]
    known = {"revision": 9, "at": "2026-01-01T00:00:00Z"}
    status["members"][0] |= {"message": "no Pod", "lastKnownRevision": known}
    status["lastKnownRevision"] = {**known, "member": "a"}
    status["warnings"] = [{"reason": "MemoryLimitTooLow", "message": "too low"}]
    status["membership"] |= {
        "pendingCleanup": [{"member": "a", "retainVolume": True}],
        "volumeChecks": [{"member": "b", "podUID": "uid"}],
        "previousVersion": "3.5.35",
        "oldestLogVersion": "3.5.35",
        "forceSnapshots": True,
    }
    both = in_both_formats(status)
    assert save(clusters, create(clusters, {}), both)["status"] == both
