"""The whole operator as a process with a real API server: kopf, the Lease and the reconcile loops together."""

from __future__ import annotations

import itertools
import json
import secrets
import signal
import time
from contextlib import closing, contextmanager
from dataclasses import dataclass
from http.client import HTTPConnection
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pytest

from e2e.support.apiserver import ApiServer, Json, RefusedError
from e2e.support.operator_process import OperatorProcess, eventually, operator
from etcd_operator.plan.model import REQUEUE_STABLE
from etcd_operator.runtime.lease import LAST_KNOWN_REVISIONS
from etcd_operator.status.last_known import DELETED_KEPT
from tests.integration.apiserver_proxy import proxied

if TYPE_CHECKING:
    from collections.abc import Iterator
    from contextlib import AbstractContextManager

DEFINITION = Path(__file__).parents[2] / "crds" / "etcdcluster.yaml"
COORDINATION = "/apis/coordination.k8s.io/v1"
LEADING, CALLS = "etcd_operator_leader", "etcd_operator_api_requests_total"
AWAY_SECONDS = 65.0
"""Longer than kopf's own timeouts, and much longer than the Lease."""

MAX_ANNOTATION_BYTES = 256 * 1024
"""Bytes that Kubernetes allows for all annotations of an object together, including their names."""

API_SERVICES = "/apis/apiregistration.k8s.io/v1/apiservices"
BROKEN_API: Json = {
    "apiVersion": "apiregistration.k8s.io/v1",
    "kind": "APIService",
    "metadata": {"name": "v1beta1.metrics.k8s.io"},
    "spec": {
        "group": "metrics.k8s.io",
        "version": "v1beta1",
        "groupPriorityMinimum": 100,
        "versionPriority": 100,
        "insecureSkipTLSVerify": True,
        "service": {"name": "nowhere", "namespace": "default"},
    },
}
"""An aggregated API whose server doesn't respond, like metrics-server while it is down."""


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ApiServer]:
    """An API server for this module only, which tests may stop and start again."""
    with ApiServer.built(tmp_path_factory.mktemp("apiserver")) as server:
        server.install(DEFINITION)
        yield server


@dataclass(frozen=True, slots=True)
class OwnNamespace:
    """A namespace for one test, and the objects in it."""

    server: ApiServer
    namespace: str
    directory: Path

    def operator(self, **options: Any) -> AbstractContextManager[OperatorProcess]:
        """Run a replica whose Lease is in this namespace."""
        return operator(self.server, self.directory, lease_namespace=self.namespace, **options)

    def create(self, name: str = "orders", *, namespace: str = "") -> Json:
        """Create a minimal EtcdCluster."""
        body = {
            "apiVersion": "etcd-operator.dev/v1alpha1",
            "kind": "EtcdCluster",
            "metadata": {"name": name},
            "spec": {"replicas": 3, "version": "3.6.18"},
        }
        return self.server.request("POST", self.cluster("", namespace=namespace), body)

    def cluster(self, name: str = "orders", *, namespace: str = "") -> str:
        """Return the path of an EtcdCluster, or of all if `name` is empty."""
        group = "/apis/etcd-operator.dev/v1alpha1"
        return f"{group}/namespaces/{namespace or self.namespace}/etcdclusters{name and f'/{name}'}"

    def path(self, plural: str, name: str = "", *, api: str = "/api/v1") -> str:
        """Return the path of all objects of a kind, or of one of them."""
        return f"{api}/namespaces/{self.namespace}/{plural}{name and f'/{name}'}"

    def status(self, name: str = "orders") -> Json:
        """Return the status of an EtcdCluster."""
        found: Json = self.server.request("GET", self.cluster(name)).get("status", {})
        return found

    def names(self, plural: str, *, api: str = "/api/v1") -> set[str]:
        """Return the names of all objects of a kind that belong to an EtcdCluster."""
        path = f"{self.path(plural, api=api)}?labelSelector=etcd-operator.dev/cluster"
        return {item["metadata"]["name"] for item in self.server.request("GET", path)["items"]}

    def holder(self) -> str:
        """Return the holder of the Lease, or an empty string."""
        leases = self.server.request("GET", self.path("leases", api=COORDINATION))["items"]
        return next((lease["spec"].get("holderIdentity") or "" for lease in leases), "")

    def make_lease(self, annotations: Json) -> None:
        """Create a Lease without a holder, with these annotations."""
        body = {"apiVersion": COORDINATION.removeprefix("/apis/"), "kind": "Lease"}
        metadata = {"name": "etcd-operator", "annotations": annotations}
        self.server.request("POST", self.path("leases", api=COORDINATION), {**body, "metadata": metadata, "spec": {}})

    def left(self) -> str | None:
        """Return the revisions that the Lease contains for the next leader."""
        lease = self.server.request("GET", self.path("leases", "etcd-operator", api=COORDINATION))
        found: str | None = lease["metadata"].get("annotations", {}).get(LAST_KNOWN_REVISIONS)
        return found

    def waits_for_bootstrap(self) -> bool:
        """Return whether the operator has done all that is possible without a kubelet.

        Then there are three Pods, and it waits for the bootstrap.
        """
        return self.status().get("plan", {}).get("action") == "Bootstrap" and len(self.names("pods")) == 3

    def settle(self) -> None:
        """Create an EtcdCluster and wait for its Pods."""
        self.create()
        eventually(self.waits_for_bootstrap, what="the members' Pods exist")

    def change(self, path: str, patch: Json) -> None:
        """Apply a merge patch to the object at `path`."""
        self.server.request("PATCH", path, patch, content_type="application/merge-patch+json")

    def is_recreated(self, path: str) -> None:
        """Delete the object at `path`, and wait until it has been recreated."""
        uid = self.server.request("GET", path)["metadata"]["uid"]
        self.server.request("DELETE", path)
        eventually(lambda: self._is_another(path, uid), what=f"{path} has been recreated")

    def is_watched(self, path: str, *, by: OperatorProcess) -> None:
        """Pause the cluster, and wait until changes of the object at `path` cause additional reconciles."""
        self.change(self.cluster(), {"spec": {"paused": True}})
        eventually(lambda: self.status()["plan"]["action"] == "Paused", what="the cluster is paused")
        reconciles = f'etcd_operator_reconciles_total{{cluster="orders",namespace="{self.namespace}"'
        number = itertools.count()
        before, began = by.metric(reconciles), time.monotonic()

        def is_noticed() -> bool:
            self.change(path, {"metadata": {"annotations": {"example.com/changed": str(next(number))}}})
            routine = (time.monotonic() - began) / REQUEUE_STABLE
            return by.metric(reconciles) - before > routine + 3

        eventually(is_noticed, what=f"changes of {path} are noticed")

    def _is_another(self, path: str, uid: str) -> bool:
        try:
            return bool(self.server.request("GET", path)["metadata"]["uid"] != uid)
        except RefusedError:
            return False


@pytest.fixture
def place(server: ApiServer, tmp_path: Path) -> Iterator[OwnNamespace]:
    """A namespace for one test. Its clusters are deleted afterwards, so that other tests' operators don't find them."""
    name = f"test-{secrets.token_hex(4)}"
    server.request("POST", "/api/v1/namespaces", {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name}})
    place = OwnNamespace(server, name, tmp_path)
    yield place
    server.request("DELETE", place.cluster(""))


def test_a_minimal_cluster_gets_all_its_objects(place: OwnNamespace) -> None:
    with place.operator():
        place.settle()
        members = set(place.status()["membership"]["voters"])
        assert len(members) == 3
        assert place.names("pods") == place.names("persistentvolumeclaims") == members
        assert place.names("services") == {"orders", *members}
        assert place.names("secrets") == {
            *(f"orders-{what}" for what in ("client", "operator", "peer-ca", "client-ca")),
            *members,
        }
        assert place.names("poddisruptionbudgets", api="/apis/policy/v1") == {"orders"}


def test_a_waiting_cluster_causes_no_writes(place: OwnNamespace) -> None:
    with place.operator() as replica:
        place.settle()
        before = settled_writes(replica)
        await_reconciles(replica, 6)
        assert writes(replica) == before


def await_reconciles(replica: OperatorProcess, count: int) -> None:
    """Wait until `count` more reconciles have ended."""
    wanted = replica.metric("etcd_operator_reconciles_total") + count
    eventually(lambda: replica.metric("etcd_operator_reconciles_total") >= wanted, what=f"{count} more reconciles")


def settled_writes(replica: OperatorProcess) -> float:
    """Return `writes` after the reconcile that created the Pods has ended, and the next one has reported them."""
    await_reconciles(replica, 2)
    return writes(replica)


def writes(replica: OperatorProcess) -> float:
    """Return the number of API requests that changed something, except those for the Lease."""
    samples = [line for line in replica.get("/metrics")[1].splitlines() if line.startswith(CALLS)]
    return sum(
        float(line.rpartition(" ")[2])
        for line in samples
        if 'resource="leases"' not in line and not any(f'verb="{verb}"' in line for verb in ("get", "list"))
    )


@pytest.mark.parametrize(("api", "plural"), [("/api/v1", "services"), ("/apis/policy/v1", "poddisruptionbudgets")])
def test_a_clusters_objects_are_watched_and_recreated_when_deleted(place: OwnNamespace, api: str, plural: str) -> None:
    with place.operator() as replica:
        place.settle()
        place.is_recreated(place.path(plural, "orders", api=api))
        place.is_watched(place.path(plural, "orders", api=api), by=replica)


def test_the_operator_changes_only_the_status_of_an_etcdcluster(place: OwnNamespace) -> None:
    with place.operator():
        written = place.create()
        eventually(place.waits_for_bootstrap, what="the members' Pods exist")
        found = place.server.request("GET", place.cluster())
        for gone in ("resourceVersion", "managedFields"):
            del found["metadata"][gone], written["metadata"][gone]
        assert found["metadata"] == written["metadata"]
        assert found["spec"] == written["spec"]


def test_sigterm_stops_the_operator_and_releases_the_lease(place: OwnNamespace) -> None:
    with place.operator() as replica, closing(HTTPConnection("127.0.0.1", replica.port)) as scraper:
        place.settle()
        scraper.request("GET", "/metrics")
        scraper.getresponse().read()
        assert place.holder()
        assert replica.terminate() == 0
        assert place.holder() == ""


def test_the_operator_exits_and_releases_the_lease_if_a_watch_crashes(place: OwnNamespace, tmp_path: Path) -> None:
    with (
        proxied(place.server, tmp_path) as proxy,
        operator(proxy, tmp_path, lease_namespace=place.namespace, namespaces=(place.namespace,)) as replica,
    ):
        eventually(place.holder, what="the replica leads")
        proxy.garbled = "/pods"

        def has_exited():
            proxy.expired += 1  # each watch that is open lists its objects again
            return not replica.running

        eventually(has_exited, what="the replica exits")
        assert (replica.process.returncode, place.holder()) == (1, "")


def test_the_other_replica_takes_over_when_the_leader_stops(place: OwnNamespace) -> None:
    with place.operator() as first:
        eventually(place.holder, what="the first replica leads")
        with place.operator() as second:
            assert second.metric(LEADING) == 0
            first.terminate()
            eventually(lambda: second.metric(LEADING) == 1, what="the other leads")
            place.settle()


def test_the_other_replica_takes_over_when_the_leader_is_killed(place: OwnNamespace) -> None:
    with place.operator() as first:
        eventually(lambda: first.metric(LEADING) == 1, what="the first replica leads")
        with place.operator() as second:
            first.process.kill()
            eventually(lambda: second.metric(LEADING) == 1, what="the other leads")


def test_the_lease_keeps_the_highest_revision_of_each_cluster_for_the_next_leader(
    place: OwnNamespace,
) -> None:
    uid = place.create()["metadata"]["uid"]
    deleted = {f"gone-{number}": [7, "gone-bbbbb", 1764331300 + number] for number in range(DELETED_KEPT)}
    kept = {uid: [300, "orders-bbbbb", 1764331200], **deleted}
    place.make_lease({LAST_KNOWN_REVISIONS: json.dumps({**kept, "long-gone": [7, "gone-bbbbb", 1764331250]})})
    with place.operator() as first:
        eventually(lambda: json.loads(place.left()) == kept, what="the oldest of the deleted clusters is removed")
        with place.operator() as second:
            first.process.kill()
            eventually(lambda: second.metric(LEADING) == 1, what="the other leads")
            assert json.loads(place.left()) == kept
            place.server.request("DELETE", place.cluster())
            second.terminate()
        with place.operator():
            eventually(lambda: json.loads(place.left()) == deleted, what="its entry is now the oldest, and is removed")


def test_an_invalid_annotation_of_the_lease_is_replaced(place: OwnNamespace) -> None:
    place.make_lease({LAST_KNOWN_REVISIONS: "not JSON"})
    with place.operator() as replica:
        eventually(lambda: replica.metric(LEADING) == 1, what="it leads")
        assert place.left() == "{}"
        assert replica.logged("an annotation of the Lease is ignored", annotation=LAST_KNOWN_REVISIONS)


def test_the_operator_can_hold_a_lease_that_has_no_room_for_its_annotation(place: OwnNamespace) -> None:
    key = "other.example/notes"
    place.make_lease({key: "x" * (MAX_ANNOTATION_BYTES - len(key))})
    with place.operator() as replica:
        eventually(lambda: replica.metric(LEADING) == 1, what="it leads")
        assert place.left() is None
        assert replica.logged("the Lease is written without its annotation", annotation=LAST_KNOWN_REVISIONS)
        place.settle()


def test_a_leader_that_was_frozen_until_its_lease_expired_writes_nothing(place: OwnNamespace) -> None:
    with place.operator() as leader:
        place.settle()
        with place.operator() as other:
            before = settled_writes(leader)
            leader.process.send_signal(signal.SIGSTOP)
            eventually(lambda: other.metric(LEADING) == 1, what="the other leads")
            leader.process.send_signal(signal.SIGCONT)
            eventually(lambda: leader.metric(LEADING) == 0, what="the frozen replica no longer leads")
            assert writes(leader) == before


def test_the_operator_survives_an_api_server_outage_of_a_minute(place: OwnNamespace) -> None:
    with place.operator() as replica:
        place.settle()
        place.server.stop()
        gone = time.monotonic()
        eventually(
            lambda: time.monotonic() - gone > AWAY_SECONDS or not replica.running,
            within=AWAY_SECONDS + 10,
            what="the outage is over",
        )
        assert replica.running
        assert replica.get("/livez") == (200, "ok")
        place.server.start()
        eventually(lambda: place.holder() and replica.metric(LEADING), what="it leads again")
        place.create("users")
        eventually(lambda: place.status("users").get("membership"), what="a new cluster is reconciled")
        place.is_recreated(place.path("services", "orders"))
        place.is_watched(place.path("services", "orders"), by=replica)


def test_the_operator_recovers_after_its_credentials_were_rejected(place: OwnNamespace) -> None:
    with place.operator() as replica:
        place.settle()
        with refusing(place.server):
            eventually(lambda: replica.metric(f'{CALLS}{{code="401"') > 5, what="the operator's requests are rejected")
            assert replica.running
        eventually(lambda: place.holder() and replica.metric(LEADING), what="it leads again")
        place.is_recreated(place.path("services", "orders"))
        place.is_watched(place.path("services", "orders"), by=replica)


def test_a_broken_aggregated_api_does_not_prevent_watches(place: OwnNamespace) -> None:
    place.server.request("POST", API_SERVICES, BROKEN_API)
    try:
        eventually(lambda: answer_of(place.server) == 503, what="the aggregated API fails")
        with place.operator() as replica:
            place.settle()
            place.is_watched(place.cluster(), by=replica)
    finally:
        place.server.request("DELETE", f"{API_SERVICES}/{BROKEN_API['metadata']['name']}")


@contextmanager
def refusing(server: ApiServer) -> Iterator[None]:
    """Make the API server reject the operator's token for a while, as it does when its own etcd is down."""
    known = server.token
    replace_token(server, secrets.token_hex(16))
    try:
        yield
    finally:
        replace_token(server, known)


def replace_token(server: ApiServer, token: str) -> None:
    """Restart the API server with another token for its administrator."""
    server.stop()
    tokens = server.directory / "tokens.csv"
    tokens.write_text(tokens.read_text().replace(server.token, token))
    server.token = token
    server.start()


def answer_of(server: ApiServer) -> int:
    """Return the status code with which the broken API answers."""
    try:
        server.request("GET", "/apis/metrics.k8s.io/v1beta1")
    except RefusedError as error:
        return error.code
    return 200


def test_only_the_given_namespaces_are_served(place: OwnNamespace) -> None:
    with place.operator(namespaces=(place.namespace,)):
        eventually(place.holder, what="it leads")
        elsewhere = place.create("users", namespace="default")
        place.settle()
        found = place.server.request("GET", place.cluster("users", namespace="default"))
        place.server.request("DELETE", place.cluster("users", namespace="default"))
        assert found == elsewhere


def test_the_loop_and_metrics_of_a_deleted_cluster_end(place: OwnNamespace) -> None:
    with place.operator() as replica:
        place.settle()
        place.server.request("DELETE", place.cluster())
        eventually(
            lambda: replica.logged("the object is gone", namespace=place.namespace), what="the cluster's loop ends"
        )
        assert f'namespace="{place.namespace}"' not in replica.get("/metrics")[1]


def test_without_its_crd_the_operator_waits_and_logs_what_to_install(tmp_path: Path) -> None:
    with ApiServer.built(tmp_path / "apiserver") as server:
        replica = OperatorProcess.started(server, tmp_path, lease_namespace="default", namespaces=())
        try:
            eventually(
                lambda: any("crds/etcdcluster.yaml" in line["event"] for line in replica.lines()),
                what="the log says what is missing",
            )
            assert replica.get("/readyz")[0] == 503
            server.install(DEFINITION)
            eventually(replica.ready, what="the operator is ready")
        finally:
            replica.process.kill()
            replica.process.wait()
