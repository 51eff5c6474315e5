"""The operator's process with several stable clusters, while watches, the API server or members misbehave.

The API server is real. The members are those of the benchmark `fleet`, and each test has its own clusters.
"""

import itertools
import time
from contextlib import contextmanager
from dataclasses import dataclass

import pytest
import yaml

from e2e.bench.fleet.setup import ROOT, Fleet, generated, running
from e2e.support.operator_process import OperatorProcess, eventually, operator
from etcd_operator.api.certificates import ROTATE_CA
from etcd_operator.runtime.intervals import SHORTEST_RESYNC
from tests.integration.apiserver_proxy import Proxy, proxied

CLUSTERS, FOREIGN_PODS = 12, 10_000


@pytest.fixture(scope="module")
def fleet(tmp_path_factory):
    directory = tmp_path_factory.mktemp("fleet")
    with running(generated(directory / "source", CLUSTERS), CLUSTERS, directory, foreign_pods=FOREIGN_PODS) as fleet:
        yield fleet


@dataclass
class Stand:
    """The clusters, and an operator that reaches the API server through a proxy."""

    fleet: Fleet
    proxy: Proxy
    replica: OperatorProcess

    def status(self, number):
        """Return the status of a cluster."""
        return self.fleet.status(self.fleet.clusters[number])

    def change(self, path, patch):
        """Apply a merge patch."""
        self.fleet.server.request("PATCH", path, patch, content_type="application/merge-patch+json")

    def set_members(self, number, state, count=1):
        """Change how the first members of a cluster respond."""
        for member in self.fleet.clusters[number].members[:count]:
            self.fleet.set_member(member, state)

    def becomes(self, number, phase):
        """Wait for the phase of a cluster."""
        eventually(lambda: self.status(number)["phase"] == phase, what=f"cluster {number} is {phase}")

    def reports_a_failure(self, number):
        """Let a member fail and recover, and wait for the status each time."""
        for state, phase in (("failing", "Degraded"), ("", "Running")):
            self.set_members(number, state)
            self.becomes(number, phase)

    def probes_go_on(self):
        """Wait for as many probes as three of each cluster."""
        probes = 'etcd_operator_probes_total{outcome="unchanged"}'
        wanted = self.replica.metric(probes) + 3 * CLUSTERS
        eventually(lambda: self.replica.metric(probes) >= wanted, what="the clusters are probed")

    def is_watched(self, path, number):
        """Change an object until a cluster has read its claims more often than routine reconciles do."""
        claims = f"/api/v1/namespaces/{self.fleet.clusters[number].namespace}/persistentvolumeclaims"
        first, began, values = len(self.proxy.passed), time.monotonic(), itertools.count()

        def is_noticed():
            self.change(path, {"metadata": {"labels": {"changed": str(next(values))}}})
            reconciles = sum(url.startswith(claims) for url, _ in self.proxy.passed[first:])
            return reconciles > (time.monotonic() - began) / SHORTEST_RESYNC + 10

        eventually(is_noticed, what=f"changes of {path} are noticed")


@pytest.fixture
def stand(fleet, tmp_path):
    with (
        proxied(fleet.server, tmp_path) as proxy,
        operator(proxy, tmp_path, flags=("--max-concurrent-maintenance=1",)) as replica,
    ):
        found = Stand(fleet, proxy, replica)
        found.probes_go_on()
        yield found
        assert replica.terminate() == 0
        assert not replica.logged("probe crashed")


def test_neither_foreign_pods_nor_the_finished_backups_of_all_clusters_are_loaded(stand):
    stand.reports_a_failure(0)
    assert not any(b'"web-' in body for _, body in stand.proxy.passed)
    of_all = [(url, body) for url, body in stand.proxy.passed if "v1alpha1/etcdbackups" in url]
    assert of_all
    # At its start, the operator asks for one backup to find out whether the CRD is installed.
    assert all(url.endswith("limit=1") for url, body in of_all if b"Complete" in body)


def test_changes_and_failures_are_noticed_while_watches_are_silent(stand):
    stand.proxy.silent = True
    stand.change(stand.fleet.clusters[1].path, {"spec": {"paused": True}})
    stand.reports_a_failure(2)
    stand.becomes(1, "Paused")


def test_watches_start_again_after_410_gone(stand):
    first = len(stand.proxy.passed)
    stand.proxy.expired += 1
    eventually(
        lambda: any(url.startswith("/api/v1/pods") and "watch" not in url for url, _ in stand.proxy.passed[first:]),
        what="the Pods are listed again",
    )
    stand.is_watched(stand.fleet.clusters[3].path, 3)
    stand.probes_go_on()


def test_a_change_of_a_node_is_noticed(stand):
    stand.is_watched(f"/api/v1/nodes/{stand.status(4)['members'][0]['node']}", 4)


def test_a_cluster_whose_requests_are_throttled_delays_no_other(stand):
    stand.proxy.throttled = f"/namespaces/{stand.fleet.clusters[5].namespace}/"
    stand.set_members(5, "failing")
    eventually(lambda: stand.proxy.rejected, what="a request is throttled")
    stand.reports_a_failure(6)
    stand.proxy.throttled = ""
    stand.becomes(5, "Degraded")


def test_the_operator_catches_up_after_all_requests_were_throttled(stand):
    stand.proxy.throttled, stand.proxy.expired = "/", 1
    stand.set_members(7, "failing")
    eventually(lambda: stand.proxy.rejected > 100, what="many requests are throttled")
    stand.proxy.throttled = ""
    stand.becomes(7, "Degraded")
    stand.is_watched(stand.fleet.clusters[3].path, 3)
    stand.probes_go_on()


def test_a_cluster_whose_members_hang_delays_no_other(stand):
    stand.set_members(8, "hanging", 3)
    stand.becomes(8, "Unknown")
    stand.reports_a_failure(9)
    stand.probes_go_on()


def test_a_rotation_waits_until_that_of_another_cluster_no_longer_counts(stand):
    first, second = (stand.fleet.clusters[number].path for number in (10, 11))
    request = {"metadata": {"annotations": {ROTATE_CA: "1"}}}
    stand.change(first, request)
    eventually(lambda: "rotation" in stand.status(10)["certificates"], what="the first rotation starts")
    stand.change(second, request)
    eventually(lambda: "at most 1 at a time" in stand.status(11)["plan"]["message"], what="the second one waits")
    assert "rotation" not in stand.status(11)["certificates"]
    stand.change(first, {"spec": {"paused": True}})
    eventually(lambda: "rotation" in stand.status(11)["certificates"], what="the second rotation starts")


def test_users_are_not_ready_once_their_cluster_is_deleted_while_watches_are_silent(stand):
    server, cluster = stand.fleet.server, stand.fleet.clusters[0]
    users = f"{cluster.path.rpartition('/etcdclusters/')[0]}/etcdusers"

    def reasons():
        return {each["status"]["conditions"][0]["reason"] for each in server.request("GET", users)["items"]}

    assert reasons() == {"Ready"}
    stand.proxy.silent = True
    server.request("DELETE", cluster.path)
    eventually(lambda: reasons() == {"ClusterNotFound"}, what="the users report that their cluster is gone")


@contextmanager
def _definition(fleet, folder, name):
    """Yield the version in a CRD, and a function that installs the CRD with the changes until the block ends."""
    current, earlier = ROOT / "crds" / name, folder / name
    definition = yaml.safe_load(current.read_text())

    def install():
        earlier.write_text(yaml.safe_dump(definition))
        fleet.server.install(earlier)

    try:
        yield definition["spec"]["versions"][0], install
    finally:
        fleet.server.install(current)


def test_clusters_are_probed_with_earlier_definitions(fleet, tmp_path):
    with (
        _definition(fleet, tmp_path, "etcdbackup.yaml") as (backups, install_backups),
        _definition(fleet, tmp_path, "etcdcluster.yaml") as (clusters, install_clusters),
    ):
        backups["selectableFields"] = [{"jsonPath": ".spec.clusterName"}]
        del clusters["schema"]["openAPIV3Schema"]["properties"]["status"]["properties"]["operatorImage"]
        install_backups()
        install_clusters()
        with proxied(fleet.server, tmp_path) as proxy, operator(proxy, tmp_path) as replica:
            Stand(fleet, proxy, replica).probes_go_on()
            assert any("apply crds/etcdbackup.yaml" in line["event"] for line in replica.lines())
