"""Admission webhooks and policies as other users of a cluster install them, limited to one namespace."""

import base64
import copy
import json
import ssl
import tempfile
import threading
from abc import ABC, abstractmethod
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from datetime import UTC, datetime
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from ipaddress import IPv4Address
from types import TracebackType
from typing import Self

from e2e.cluster import Cluster, ExistingClusterError
from e2e.cluster.local import LocalCluster
from e2e.cluster.pki import CA
from e2e.cluster.waiting import until
from e2e.support.clusters import EtcdCluster
from e2e.support.kube import Json, Kind, Kube, KubeError
from e2e.support.waiting import eventually

ACTIVE_WITHIN = 20.0
"""Timeout in seconds until the API server applies a new webhook or policy. It takes about 1 s."""

REMOVED_WITHIN = 60.0
"""Seconds for which the removal is retried while the API server doesn't respond."""

LONGEST_TIMEOUT = 30
"""The longest `timeoutSeconds` that Kubernetes allows for a webhook."""

_ANY: Json = {"apiGroups": ["*"], "apiVersions": ["*"], "scope": "Namespaced"}
"""Part of each rule. The scope is needed because a namespace selector doesn't exclude cluster-scoped objects."""

_SIDECAR = """
import signal, sys, time
signal.signal(signal.SIGTERM, lambda *_: sys.exit())
if time.time() < float(sys.argv[1]):
    sys.exit("no configuration")
signal.pause()
"""

Change = Callable[[Json], object]
"""Changes the spec of a Pod in place."""


@dataclass(frozen=True, slots=True)
class Response:
    """A webhook's response: after `seconds`, with a changed Pod spec, or a `refusal` with HTTP status and message.

    Dry runs are allowed at once and unchanged, unless it applies `in_dry_runs`.
    """

    change: Change | None = None
    seconds: float = 0.0
    refusal: tuple[int, str] | None = None
    in_dry_runs: bool = False


def container(name: str, image: str, command: Sequence[str]) -> Json:
    """Return a small container that restricted Pod security allows."""
    return {
        "name": name,
        "image": image,
        "command": list(command),
        "resources": {"requests": {"cpu": "5m", "memory": "8Mi"}},
        "securityContext": {"allowPrivilegeEscalation": False, "capabilities": {"drop": ["ALL"]}},
    }


def sidecar(image: str, *, fails_until: float = 0.0) -> Json:
    """Return a container that exits with 1 until a Unix time and keeps running afterwards. `image` must have Python."""
    return container("proxy", image, ["python3", "-I", "-c", _SIDECAR, str(fails_until)])


def with_container(added: Json) -> Change:
    """Return a change that adds a container to the Pod."""
    return lambda spec: spec["containers"].append(added)


def with_native_sidecar(added: Json) -> Change:
    """Return a change that adds a native sidecar: an init container that keeps running, before all others."""
    return lambda spec: spec.setdefault("initContainers", []).insert(0, {**added, "restartPolicy": "Always"})


def with_readiness_gate(condition: str) -> Change:
    """Return a change that makes the Pod ready only if its status has this condition."""
    return lambda spec: spec.setdefault("readinessGates", []).append({"conditionType": condition})


class Admission(ABC):
    """A webhook or policy that is active while the context is open.

    `install` raises KubeError or LocalClusterError. `remove` raises KubeError if the API server doesn't respond, and
    can be called again. The namespace owns every object, so Kubernetes deletes them with it if this process is killed.
    """

    def __init__(self, kube: Kube, namespace: str, name: str) -> None:
        self._kube = kube
        self._namespace = namespace
        self._name = f"{name}.{namespace}.example.com"

    @abstractmethod
    def install(self) -> None:
        """Create the objects and wait until the API server applies them."""

    @abstractmethod
    def remove(self) -> None:
        """Delete the objects if they exist."""

    def __enter__(self) -> Self:
        try:
            self.install()
        except BaseException:
            self._retry_removal()
            raise
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, at: TracebackType | None) -> None:
        self._retry_removal()

    def _retry_removal(self) -> None:
        eventually(self.remove, within=REMOVED_WITHIN, every=1)

    def _create(self, kind: Kind, body: Json) -> None:
        uid = self._kube.get(Kind.NAMESPACE, None, self._namespace)["metadata"]["uid"]
        owner = {"apiVersion": "v1", "kind": "Namespace", "name": self._namespace, "uid": uid}
        self._kube.create(kind, None, {"metadata": {"name": self._name, "ownerReferences": [owner]}, **body})

    def _delete(self, kind: Kind) -> None:
        self._kube.delete(kind, None, self._name)

    @property
    def _selector(self) -> Json:
        return {"matchLabels": {"kubernetes.io/metadata.name": self._namespace}}


class Webhook(Admission):
    """A webhook that the API server must call before it creates an object of `resources`.

    It runs in this process. Raises ExistingClusterError on an existing cluster, whose API server may not reach this
    machine.
    """

    def __init__(
        self,
        cluster: Cluster,
        kube: Kube,
        namespace: str,
        answer: Response,
        *,
        resources: Sequence[str] = ("pods",),
        timeout: int = LONGEST_TIMEOUT,
    ) -> None:
        super().__init__(kube, namespace, "webhook")
        self._cluster = cluster
        self._resources = resources
        self._timeout = timeout
        self._answer = answer
        self._server: ReviewServer | None = None

    def install(self) -> None:
        """Start the server and register the webhook."""
        address = gateway(self._cluster)
        self._server = server = ReviewServer(address, self._answer)
        webhook = {
            "name": self._name,
            "clientConfig": {
                "url": f"https://{address}:{server.port}/",
                "caBundle": base64.b64encode(server.ca.encode()).decode(),
            },
            "rules": [{**_ANY, "operations": ["CREATE"], "resources": self._resources}],
            "namespaceSelector": self._selector,
            "timeoutSeconds": self._timeout,
            "failurePolicy": "Fail",
            "sideEffects": "None",
            "admissionReviewVersions": ["v1"],
        }
        self._create(Kind.WEBHOOK, {"webhooks": [webhook]})
        until(self._is_called, f"the API server calls {address}:{server.port}", seconds=ACTIVE_WITHIN)

    def remove(self) -> None:
        """Delete the webhook's configuration, then stop the server."""
        self._delete(Kind.WEBHOOK)
        self.stop()

    def stop(self) -> None:
        """Stop only the server, so that the API server's connections are refused."""
        if self._server is not None:
            self._server.close()

    def _is_called(self) -> bool:
        with suppress(KubeError):
            self._kube.create(Kind.POD, self._namespace, POD, dry_run=True)
        return self._server is not None and self._server.asked


class Policy(Admission):
    """A ValidatingAdmissionPolicy that rejects what `rule` matches, with `message`, unless `expression` (CEL) is true.

    `attempt` is a dry run that the policy rejects. Once it fails, the policy is active.
    """

    def __init__(
        self,
        kube: Kube,
        namespace: str,
        *,
        rule: Json,
        message: str,
        attempt: Callable[[], object],
        expression: str = "false",
    ) -> None:
        super().__init__(kube, namespace, "policy")
        self._rule = rule
        self._message = message
        self._attempt = attempt
        self._expression = expression

    def install(self) -> None:
        """Create the policy and bind it to the namespace."""
        validation = {"expression": self._expression, "message": self._message}
        constraints = {"resourceRules": [{**_ANY, **self._rule}]}
        self._create(Kind.POLICY, {"spec": {"matchConstraints": constraints, "validations": [validation]}})
        matched = {"namespaceSelector": self._selector}
        binding = {"policyName": self._name, "validationActions": ["Deny"], "matchResources": matched}
        self._create(Kind.POLICY_BINDING, {"spec": binding})
        until(self._rejects, f'the API server rejects with "{self._message}"', seconds=ACTIVE_WITHIN)

    def remove(self) -> None:
        """Delete the binding and the policy."""
        self._delete(Kind.POLICY_BINDING)
        self._delete(Kind.POLICY)

    def _rejects(self) -> bool:
        try:
            self._attempt()
        except KubeError as error:
            return self._message in str(error)
        return False


def no_updates(orders: EtcdCluster, message: str) -> Policy:
    """Return a policy that rejects every update of an EtcdCluster and of its status, by any user."""

    def attempt() -> None:
        label = {"metadata": {"labels": {"attempt": "refused"}}}
        orders.kube.patch(Kind.CLUSTER, orders.namespace, orders.name, label, dry_run=True)

    rule = {"operations": ["UPDATE"], "resources": ["etcdclusters", "etcdclusters/status"]}
    return Policy(orders.kube, orders.namespace, rule=rule, message=message, attempt=attempt)


def pods_only_if(kube: Kube, namespace: str, expression: str, message: str) -> Policy:
    """Return a policy that rejects each new Pod for which `expression` (CEL) is false."""
    rule = {"operations": ["CREATE"], "resources": ["pods"]}
    return Policy(
        kube,
        namespace,
        rule=rule,
        expression=expression,
        message=message,
        attempt=lambda: kube.create(Kind.POD, namespace, POD, dry_run=True),
    )


POD: Json = {
    "metadata": {"name": "attempt"},
    "spec": {
        "securityContext": {"runAsNonRoot": True, "runAsUser": 65532, "seccompProfile": {"type": "RuntimeDefault"}},
        "containers": [container("none", "localhost/none", ["none"])],
    },
}
"""The Pod that dry runs create."""


def gateway(cluster: Cluster) -> IPv4Address:
    """Return this machine's address in the network of the nodes. Raises ExistingClusterError on an existing cluster."""
    if not isinstance(cluster, LocalCluster):
        raise ExistingClusterError("the API server of an existing cluster can't reach this machine")
    return cluster.settings.gateway


class ReviewServer:
    """Answers AdmissionReviews over HTTPS on a free port of `address` until it is closed.

    `asked` is true once there was a review. `ca` is the certificate (PEM) of the
    CA that signed the server's certificate.
    """

    def __init__(self, address: IPv4Address, answer: Response) -> None:
        ca = CA("admission CA", now=datetime.now(UTC))
        self.ca = ca.certificate
        self.asked = False
        self._answer = answer
        self._closing = threading.Event()
        self._server = ThreadingHTTPServer((str(address), 0), self._handler())
        self.port = self._server.server_port
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        with tempfile.NamedTemporaryFile("w") as file:
            identity = ca.issue("admission", addresses=[address])
            file.write(identity.certificate + identity.key)
            file.flush()
            context.load_cert_chain(file.name)
        # The handshake happens in the thread of each request, so that a silent client doesn't delay others.
        self._server.socket = context.wrap_socket(self._server.socket, server_side=True, do_handshake_on_connect=False)
        threading.Thread(target=self._server.serve_forever, name="admission", daemon=True).start()

    def close(self) -> None:
        """Stop the server and abort reviews in progress. Can be called again."""
        if not self._closing.is_set():
            self._closing.set()
            self._server.shutdown()
            self._server.server_close()

    def review(self, request: Json) -> Json:
        """Return the response to a request. Raises ConnectionAbortedError if the server is closed in the meantime."""
        self.asked = True
        if request.get("dryRun") and not self._answer.in_dry_runs:
            return {"uid": request["uid"], "allowed": True}
        if self._closing.wait(self._answer.seconds):
            raise ConnectionAbortedError
        if self._answer.refusal is not None:
            code, message = self._answer.refusal
            return {"uid": request["uid"], "allowed": False, "status": {"code": code, "message": message}}
        return {"uid": request["uid"], "allowed": True, **_patch(request["object"], self._answer.change)}

    def _handler(self) -> type[BaseHTTPRequestHandler]:
        reviewed = self.review

        class Handler(BaseHTTPRequestHandler):
            def do_POST(self) -> None:
                with suppress(OSError):  # the API server has given up, or this server is closed
                    review = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
                    body = json.dumps({**review, "response": reviewed(review["request"])}).encode()
                    self.send_response(200)
                    self.send_header("Content-Type", "application/json")
                    self.send_header("Content-Length", str(len(body)))
                    self.end_headers()
                    self.wfile.write(body)

            def log_message(self, *_: object) -> None:
                """Log nothing."""

        return Handler


def _patch(reviewed: Json, change: Change | None) -> Json:
    """Return the part of a response that holds the changed spec; empty if nothing changes."""
    if change is None:
        return {}
    spec = copy.deepcopy(reviewed["spec"])
    change(spec)
    patch = json.dumps([{"op": "replace", "path": "/spec", "value": spec}])
    return {"patchType": "JSONPatch", "patch": base64.b64encode(patch.encode()).decode()}
