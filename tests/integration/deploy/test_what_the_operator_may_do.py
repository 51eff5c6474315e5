"""The permissions of the operator and its Pods, checked by a real API server."""

from __future__ import annotations

from copy import deepcopy
from typing import TYPE_CHECKING, Any

import pytest
import yaml

from deploy.render import NAMESPACE
from e2e.cluster.waiting import until
from e2e.support.apiserver import RefusedError
from tests.integration.deploy.helm import one

if TYPE_CHECKING:
    from e2e.support.apiserver import ApiServer
    from tests.integration.deploy.helm import Programs

GROUPS = {
    "etcdclusters": "etcd-operator.dev",
    "etcdreverts": "etcd-operator.dev",
    "etcdusers": "etcd-operator.dev",
    "networkpolicies": "networking.k8s.io",
    "endpointslices": "discovery.k8s.io",
    "poddisruptionbudgets": "policy",
    "leases": "coordination.k8s.io",
    "clusterroles": "rbac.authorization.k8s.io",
    "customresourcedefinitions": "apiextensions.k8s.io",
}
OWNED = ("pods", "persistentvolumeclaims", "secrets")

NEEDED = [
    *((verb, "etcdclusters", "shop") for verb in ("get", "list", "watch")),
    ("patch", "etcdclusters/status", "shop"),
    ("update", "etcdclusters/finalizers", "shop"),
    *((verb, "etcdusers", "shop") for verb in ("get", "list", "watch")),
    ("patch", "etcdusers/status", "shop"),
    *((verb, "etcdreverts", "shop") for verb in ("get", "list", "watch")),
    ("patch", "etcdreverts/status", "shop"),
    ("update", "etcdreverts/finalizers", "shop"),
    *((verb, "networkpolicies", "shop") for verb in ("list", "create", "patch", "delete")),
    *((verb, kind, "shop") for kind in OWNED for verb in ("list", "watch", "create", "patch", "delete")),
    ("get", "persistentvolumeclaims", "shop"),
    *((verb, "services", "shop") for verb in ("list", "watch", "create", "patch", "delete")),
    *((verb, "poddisruptionbudgets", "shop") for verb in ("list", "watch", "create", "patch")),
    ("list", "endpointslices", "shop"),
    ("list", "events", "shop"),
    ("create", "events.k8s.io/events", "shop"),
    *((verb, "nodes", "") for verb in ("get", "list", "watch")),
    ("get", "persistentvolumes", ""),
    ("create", "leases", NAMESPACE),
    *((verb, "leases/=etcd-operator", NAMESPACE) for verb in ("get", "patch")),
]

NEVER = [
    *((verb, "etcdreverts", "shop") for verb in ("create", "update", "patch", "delete")),
    *((verb, "etcdusers", "shop") for verb in ("create", "update", "patch", "delete")),
    *((verb, "etcdclusters", "shop") for verb in ("create", "update", "patch", "delete", "deletecollection")),
    *(("deletecollection", kind, "shop") for kind in (*OWNED, "services", "poddisruptionbudgets")),
    *((verb, "pods/exec", "shop") for verb in ("get", "create")),
    ("create", "pods/eviction", "shop"),
    *((verb, "leases", "shop") for verb in ("get", "create", "patch")),
    *((verb, "leases/=kube-scheduler", NAMESPACE) for verb in ("get", "patch")),
    *((verb, kind, "") for kind in ("namespaces", "clusterroles") for verb in (
        "get", "list", "create", "patch", "delete",
    )),
    *((verb, "persistentvolumes", "") for verb in ("list", "create", "patch", "delete")),
    *((verb, "nodes", "") for verb in ("create", "patch", "delete")),
    *((verb, "customresourcedefinitions", "") for verb in ("list", "patch", "delete")),
]  # fmt: skip


def allowed(server: ApiServer, verb: str, what: str, namespace: str) -> bool:
    """Return whether the operator may do this.

    `what` is resource, resource/subresource, resource/=name or group/resource.
    """
    resource, _, rest = what.partition("/")
    attributes = {"namespace": namespace, "verb": verb, "resource": resource, "group": GROUPS.get(resource, "")}
    match rest:
        case "":
            pass
        case "events":
            attributes |= {"group": resource, "resource": rest}
        case named if named.startswith("="):
            attributes["name"] = named[1:]
        case subresource:
            attributes["subresource"] = subresource
    review = {
        "apiVersion": "authorization.k8s.io/v1",
        "kind": "SubjectAccessReview",
        "spec": {"user": f"system:serviceaccount:{NAMESPACE}:etcd-operator", "resourceAttributes": attributes},
    }
    answer = server.request("POST", "/apis/authorization.k8s.io/v1/subjectaccessreviews", review)
    return bool(answer["status"]["allowed"])


@pytest.fixture(scope="module")
def all_namespaces(kubernetes: Programs) -> ApiServer:
    """An API server with the permissions of the default installation."""
    server = _with_permissions(kubernetes)
    _await_authorizer(server, "shop")
    return server


@pytest.fixture
def one_namespace(kubernetes: Programs, all_namespaces: ApiServer) -> ApiServer:
    """An API server with the permissions of an installation that watches only the namespace `bank`."""
    kubernetes.kubectl("delete", "clusterrolebinding", f"{NAMESPACE}:etcd-operator")
    _with_permissions(kubernetes, "--set", "watch.namespaces={bank}")
    until(lambda: not allowed(all_namespaces, "list", "pods", "shop"), "the old binding has no effect", seconds=60)
    _await_authorizer(all_namespaces, "bank")
    return all_namespaces


def _await_authorizer(server: ApiServer, namespace: str) -> None:
    """Wait until new roles and bindings have reached the cache of the authorizer."""
    until(
        lambda: allowed(server, "list", "pods", namespace) and allowed(server, "create", "leases", NAMESPACE),
        "the operator's roles take effect",
        seconds=60,
    )


def _with_permissions(kubernetes: Programs, *values: str) -> ApiServer:
    assert kubernetes.server is not None
    permissions = [
        manifest
        for manifest in kubernetes.template(*values)
        if manifest["apiVersion"].startswith("rbac") or manifest["kind"] == "ServiceAccount"
    ]
    namespaces = sorted({manifest["metadata"].get("namespace", NAMESPACE) for manifest in permissions})
    namespace_objects = [{"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name}} for name in namespaces]
    kubernetes.kubectl("apply", "--server-side", "-f", "-", stdin=yaml.safe_dump_all(namespace_objects + permissions))
    return kubernetes.server


@pytest.mark.parametrize(("verb", "what", "namespace"), NEEDED)
def test_the_operator_may_do_what_it_needs(all_namespaces: ApiServer, verb: str, what: str, namespace: str) -> None:
    assert allowed(all_namespaces, verb, what, namespace)


@pytest.mark.parametrize(("verb", "what", "namespace"), NEVER)
def test_the_operator_may_do_nothing_else(all_namespaces: ApiServer, verb: str, what: str, namespace: str) -> None:
    assert not allowed(all_namespaces, verb, what, namespace)


def test_an_operator_for_selected_namespaces_has_no_permissions_in_others(one_namespace: ApiServer) -> None:
    for verb, what, namespace in NEEDED:
        if namespace == NAMESPACE:
            assert allowed(one_namespace, verb, what, namespace)
        elif what in {"nodes", "persistentvolumes"}:
            assert not allowed(one_namespace, verb, what, namespace)
        else:
            assert allowed(one_namespace, verb, what, "bank")
            assert not allowed(one_namespace, verb, what, "shop")
            assert not allowed(one_namespace, verb, what, "")


def _restricted(server: ApiServer) -> str:
    name = "restricted"
    namespace = {
        "apiVersion": "v1",
        "kind": "Namespace",
        "metadata": {"name": name, "labels": {"pod-security.kubernetes.io/enforce": "restricted"}},
    }
    server.request(
        "PATCH",
        f"/api/v1/namespaces/{name}?fieldManager=tests",
        namespace,
        content_type="application/apply-patch+yaml",
    )
    return f"/api/v1/namespaces/{name}/pods?dryRun=All&fieldValidation=Strict"


def _pod(kubernetes: Programs) -> Any:
    template = one(kubernetes.template(), "Deployment")["spec"]["template"]
    return {"apiVersion": "v1", "kind": "Pod", **deepcopy(template), "metadata": {"name": "operator"}}


def test_the_operators_pods_meet_the_restricted_pod_security_standard(kubernetes: Programs) -> None:
    assert kubernetes.server is not None
    assert kubernetes.server.request("POST", _restricted(kubernetes.server), _pod(kubernetes))


@pytest.mark.parametrize("part", ["runAsNonRoot", "seccompProfile"])
def test_pods_without_these_security_settings_are_rejected(kubernetes: Programs, part: str) -> None:
    assert kubernetes.server is not None
    pod = _pod(kubernetes)
    del pod["spec"]["securityContext"][part]
    with pytest.raises(RefusedError, match="violates PodSecurity"):
        kubernetes.server.request("POST", _restricted(kubernetes.server), pod)


def test_the_operator_runs_without_root_and_with_a_read_only_root_filesystem(kubernetes: Programs) -> None:
    spec = _pod(kubernetes)["spec"]
    assert spec["securityContext"]["runAsNonRoot"]
    assert all(container["securityContext"]["readOnlyRootFilesystem"] for container in spec["containers"])
