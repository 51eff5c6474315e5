"""The webhooks and policies that faults install: their responses, and their removal."""

import base64
import json
import ssl
import urllib.request
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from ipaddress import IPv4Address
from typing import TYPE_CHECKING, cast

import pytest

from e2e.chaos.faults import Fault, Target, rejection_message
from e2e.chaos.faults import Kind as FaultKind
from e2e.chaos.tools import Tools
from e2e.support.admission import (
    Response,
    ReviewServer,
    sidecar,
    with_container,
    with_native_sidecar,
    with_readiness_gate,
)
from e2e.support.clusters import EtcdCluster
from e2e.support.kube import Json, Kind, Kube, KubeError

if TYPE_CHECKING:
    from e2e.cluster import Cluster
    from e2e.support.operator import Operator

LOOPBACK = IPv4Address("127.0.0.1")
SPEC: Json = {"containers": [{"name": "etcd"}]}
REFUSE_STATUS = Target(Fault(1, FaultKind.REJECT_STATUS, 10.0, 1.0, 0.5), pod="orders-a")


@contextmanager
def serving(answer: Response) -> Iterator[ReviewServer]:
    server = ReviewServer(LOOPBACK, answer)
    try:
        yield server
    finally:
        server.close()


def ask(server: ReviewServer, *, dry_run: bool = False) -> Json:
    """Send a review of a new Pod. Returns the response with the decoded patch."""
    request = {"uid": "1", "dryRun": dry_run, "object": {"spec": SPEC}}
    review = {"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "request": request}
    trusted = ssl.create_default_context(cadata=server.ca)
    url = f"https://{LOOPBACK}:{server.port}/"
    with urllib.request.urlopen(url, json.dumps(review).encode(), timeout=10, context=trusted) as answer:
        response: Json = json.load(answer)["response"]
    if "patch" in response:
        response["patch"] = json.loads(base64.b64decode(response["patch"]))
    return response


def changed_spec(answer: Response) -> Json:
    with serving(answer) as server:
        response = ask(server)
    (operation,) = response["patch"]
    assert (response["allowed"], operation["op"], operation["path"]) == (True, "replace", "/spec")
    spec: Json = operation["value"]
    return spec


def test_a_webhook_adds_a_container_a_native_sidecar_or_a_readiness_gate() -> None:
    proxy = sidecar("python")
    assert changed_spec(Response(with_container(proxy)))["containers"] == [*SPEC["containers"], proxy]
    native = changed_spec(Response(with_native_sidecar(proxy)))["initContainers"]
    assert native == [{**proxy, "restartPolicy": "Always"}]
    assert changed_spec(Response(with_readiness_gate("example.com/in")))["readinessGates"] == [
        {"conditionType": "example.com/in"}
    ]
    assert SPEC == {"containers": [{"name": "etcd"}]}


def test_a_webhook_rejects_requests_with_its_status_code_except_dry_runs() -> None:
    with serving(Response(refusal=(429, "later"))) as server:
        assert ask(server, dry_run=True) == {"uid": "1", "allowed": True}
        assert ask(server) == {"uid": "1", "allowed": False, "status": {"code": 429, "message": "later"}}


def test_a_closed_webhook_refuses_connections() -> None:
    with serving(Response()) as server:
        assert not server.asked
        ask(server)
        assert server.asked
        server.close()
        with pytest.raises(OSError, match="refused"):
            ask(server)


@dataclass
class Objects:
    """A Kubernetes that applies a policy as soon as it is bound. One call of each verb in `silent` fails."""

    names: dict[Kind, str] = field(default_factory=dict)
    silent: set[str] = field(default_factory=set)

    def _answer(self, verb: str) -> None:
        if verb in self.silent:
            self.silent.remove(verb)
            raise KubeError("silence")

    def get(self, kind: Kind, _: None, name: str) -> Json:
        """Return the namespace."""
        assert (kind, name) == (Kind.NAMESPACE, "shop")
        return {"metadata": {"uid": "u"}}

    def create(self, kind: Kind, namespace: None, body: Json) -> None:
        """Store a policy or a binding."""
        assert namespace is None
        self.names[kind] = body["metadata"]["name"]

    def patch(self, kind: Kind, _: str, __: str, ___: Json, *, dry_run: bool) -> None:
        """Reject the update of the EtcdCluster if the policy is bound."""
        assert (kind, dry_run) == (Kind.CLUSTER, True)
        if Kind.POLICY_BINDING in self.names:
            raise KubeError(f"denied: {rejection_message(REFUSE_STATUS.fault)}")

    def delete(self, kind: Kind, namespace: str | None, name: str) -> None:
        """Delete an object of the policy, or a Pod."""
        if namespace is not None:
            return self._answer("delete Pod")
        self._answer("delete policy")
        assert self.names.pop(kind, name) == name
        return None


def tools(objects: Objects) -> Tools:
    target = EtcdCluster(cast("Kube", objects), "shop")
    return Tools(cast("Cluster", None), cast("Operator", None), target, restores=None)


def test_a_policy_is_removed_when_the_fault_is_undone() -> None:
    objects = Objects()
    fault_tools = tools(objects)
    fault_tools.do(REFUSE_STATUS)
    assert objects.names.keys() == {Kind.POLICY, Kind.POLICY_BINDING}
    fault_tools.undo(REFUSE_STATUS)
    assert objects.names == {}


def test_a_policy_that_could_not_be_removed_is_removed_by_the_next_attempt() -> None:
    objects = Objects()
    fault_tools = tools(objects)
    fault_tools.do(REFUSE_STATUS)
    objects.silent.add("delete policy")
    with pytest.raises(KubeError):
        fault_tools.undo(REFUSE_STATUS)
    assert objects.names
    fault_tools.undo(REFUSE_STATUS)
    assert objects.names == {}


def test_no_policy_is_left_if_the_fault_could_not_be_injected() -> None:
    objects = Objects(silent={"delete Pod"})
    with pytest.raises(KubeError):
        tools(objects).do(REFUSE_STATUS)
    assert objects.names == {}
