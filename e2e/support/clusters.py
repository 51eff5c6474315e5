"""Creates and changes EtcdClusters, and waits for their status."""

from dataclasses import dataclass
from typing import Any, Self

from e2e.support.etcd import Etcd
from e2e.support.kube import Json, Kind, Kube, NotFoundError
from e2e.support.waiting import DEADLINE, eventually
from etcd_operator.api import API_VERSION
from etcd_operator.resources.ownership import CLUSTER, KEPT_CA, KIND

VERSION = "3.6.18"

NO_SUCH_VERSION = "3.6.13"
"""A version that the API accepts, but whose image neither a registry nor a node has."""

SMALL: Json = {"requests": {"cpu": "20m", "memory": "32Mi"}}
"""Resources of members that share two cores with everything else. The four-line manifest keeps the defaults."""


def manifest(name: str = "orders", *, replicas: int = 3, version: str = VERSION, **spec: Any) -> Json:
    """Return an EtcdCluster with small Pods, whose claims are deleted with it. `spec` adds or replaces fields."""
    small = {"resources": SMALL, "storage": {"whenDeleted": "Delete"}}
    return {
        "apiVersion": API_VERSION,
        "kind": KIND,
        "metadata": {"name": name},
        "spec": {"replicas": replicas, "version": version, **small, **spec},
    }


def one_pod_per(label: str, *, of: str = "orders") -> Json:
    """Return a `spec.pod` with which nodes that have the same value of `label` run only one Pod of a cluster."""
    apart = {"labelSelector": {"matchLabels": {CLUSTER: of}}, "topologyKey": label}
    return {"affinity": {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [apart]}}}


@dataclass(frozen=True, slots=True)
class EtcdCluster:
    """An EtcdCluster: the object itself, the objects that belong to it, and access to etcd."""

    kube: Kube
    namespace: str
    name: str = "orders"

    def apply(self, *, replicas: int = 3, version: str = VERSION, **spec: Any) -> Self:
        """Apply `manifest` with kubectl. Raises KubeError with the API server's message if it is rejected."""
        wanted = manifest(self.name, replicas=replicas, version=version, **spec)
        self.kube.apply(wanted, namespace=self.namespace)
        return self

    def change(self, **spec: Any) -> None:
        """Change fields of the spec with a merge patch. Raises KubeError if the patch is rejected."""
        self.kube.patch(Kind.CLUSTER, self.namespace, self.name, {"spec": spec})

    def scale(self, replicas: int) -> None:
        """Set the number of members with `kubectl scale`, as users do."""
        self.kube.kubectl(f"--namespace={self.namespace}", "scale", "etcd", self.name, f"--replicas={replicas}")

    def delete(self) -> None:
        """Delete the EtcdCluster. `becomes_gone` waits until it is gone."""
        self.kube.delete(Kind.CLUSTER, self.namespace, self.name)

    def object(self) -> Json:
        """Return the EtcdCluster."""
        return self.kube.get(Kind.CLUSTER, self.namespace, self.name)

    def uid(self) -> str:
        """Return the EtcdCluster's UID."""
        return str(self.object()["metadata"]["uid"])

    def status(self) -> Json:
        """Return its status. Raises LookupError if it has none yet."""
        status: Json = self.object()["status"]
        return status

    def condition(self, kind: str) -> Json:
        """Return one condition. Raises LookupError if it isn't set yet."""
        return _condition(self.object(), kind)

    def members(self) -> tuple[str, ...]:
        """Return the names of the voters in `status.membership`. Raises LookupError if none are recorded yet."""
        return tuple(self.status()["membership"]["voters"])

    def owned(self, kind: Kind) -> list[Json]:
        """Return the objects of one kind with the cluster's label, also those of an earlier cluster of this name.

        The copy of the client CA is left out: it belongs to the claims.
        """
        return self.kube.list(kind, self.namespace, labels=f"{CLUSTER}={self.name},!{KEPT_CA}")

    def pods(self) -> list[Json]:
        """Return the member Pods."""
        return self.owned(Kind.POD)

    def pod(self, member: str) -> Json:
        """Return the Pod of a member. Raises NotFoundError."""
        return self.kube.get(Kind.POD, self.namespace, member)

    def claims(self) -> list[Json]:
        """Return the members' claims."""
        return self.owned(Kind.CLAIM)

    def claim(self, member: str) -> Json:
        """Return the claim of a member. Raises NotFoundError."""
        return self.kube.get(Kind.CLAIM, self.namespace, member)

    def identities(self) -> dict[str, tuple[int, str]]:
        """Return each member's ID in etcd and the UID of its claim. They change only if the member is replaced."""
        with self.etcd() as etcd:
            listed = {member.name: member.id for member in etcd.member_list().members}
        return {name: (listed[name], self.claim(name)["metadata"]["uid"]) for name in self.members()}

    def etcd(self) -> Etcd:
        """Return a client for the current members that uses the client Secret. Close it after use."""
        return Etcd.connect(self.kube, self.namespace, self.name)

    def becomes_healthy(self, *, within: float = DEADLINE) -> Self:
        """Wait until the status reports that the cluster is healthy and matches its current spec."""

        def check() -> None:
            found = self.object()
            status, replicas = found["status"], found["spec"]["replicas"]
            assert status["observedGeneration"] == found["metadata"]["generation"], "the status is for an older spec"
            for kind, wanted in HEALTHY.items():
                _expect(_condition(found, kind), wanted)
            assert status["ready"] == f"{replicas}/{replicas}", f"ready is {status['ready']}, not {replicas}/{replicas}"

        eventually(check, within=within)
        return self

    def runs(self, version: str) -> None:
        """Check that every member runs this version of etcd, and that the cluster is healthy."""
        status = self.status()
        assert {member.get("version") for member in status["members"]} == {version}, status["plan"]
        assert status["version"] == version
        self.becomes_healthy(within=0)

    def becomes(self, kind: str, status: str, *, reason: str | None = None, within: float = DEADLINE) -> Json:
        """Wait until the condition `kind` has `status` and, if given, `reason`. Return the condition."""

        def check() -> Json:
            condition = self.condition(kind)
            _expect(condition, status)
            assert reason is None or condition["reason"] == reason, _describe(condition)
            return condition

        return eventually(check, within=within)

    def becomes_blocked(self, reason: str, words: str = "", *, within: float = DEADLINE) -> str:
        """Wait until the condition Blocked is True for `reason` with `words` in its message, and return the message."""

        def check() -> str:
            message = str(self.becomes("Blocked", "True", reason=reason, within=0)["message"])
            assert words in message, message
            return message

        return eventually(check, within=within)

    def becomes_gone(self, *, within: float = DEADLINE) -> None:
        """Wait until the EtcdCluster and everything that Kubernetes deletes with it are gone."""

        def check() -> None:
            try:
                self.object()
            except NotFoundError:
                left = [kind.value.kind for kind in OWNED if self.owned(kind)]
            else:
                left = [KIND]
            assert not left, f"still there: {', '.join(left)}"

        eventually(check, within=within)


HEALTHY = {"Available": "True", "HasQuorum": "True", "Progressing": "False", "Degraded": "False", "Blocked": "False"}
OWNED = (Kind.POD, Kind.SERVICE, Kind.SECRET, Kind.BUDGET)


def _condition(found: Json, kind: str) -> Json:
    for condition in found["status"]["conditions"]:
        if condition["type"] == kind:
            return dict(condition)
    raise LookupError(f"no condition {kind}")


def _expect(condition: Json, status: str) -> None:
    assert condition["status"] == status, _describe(condition)


def _describe(condition: Json) -> str:
    return f"{condition['type']} is {condition['status']}, {condition['reason']}: {condition['message']}"
