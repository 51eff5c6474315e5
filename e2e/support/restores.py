"""Creates EtcdRestores, and waits for their status."""

from dataclasses import dataclass
from typing import Any, Self

import yaml

from e2e.support.clusters import EtcdCluster
from e2e.support.kube import Json, Kind
from e2e.support.waiting import eventually
from etcd_operator.api import API_VERSION
from etcd_operator.api.restore import FINAL_PHASES


@dataclass(frozen=True, slots=True)
class EtcdRestore:
    """An EtcdRestore of `cluster`."""

    cluster: EtcdCluster
    name: str

    @classmethod
    def proposed(cls, cluster: EtcdCluster, way: str = "fromVolumes") -> Self:
        """Wait for the manifest `way` in the cluster's `status.recovery`, and apply it as it is."""
        text = eventually(lambda: cluster.status()["recovery"][way])
        cluster.kube.apply(text, namespace=cluster.namespace)
        return cls(cluster, yaml.safe_load(text)["metadata"]["name"])

    def apply(self, **spec: Any) -> Self:
        """Apply it with kubectl. `spec` has the source; `clusterID` is the cluster's current one by default."""
        spec = {"clusterName": self.cluster.name, "clusterID": self.cluster.status().get("clusterID"), **spec}
        about = {"apiVersion": API_VERSION, "kind": Kind.RESTORE.value.kind, "metadata": {"name": self.name}}
        self.cluster.kube.apply({**about, "spec": spec}, namespace=self.cluster.namespace)
        return self

    def change(self, **spec: Any) -> None:
        """Change fields of the spec with a merge patch."""
        self.cluster.kube.patch(Kind.RESTORE, self.cluster.namespace, self.name, {"spec": spec})

    def delete(self) -> None:
        """Delete it, and wait until the cluster's status has no restore in progress."""
        self.cluster.kube.delete(Kind.RESTORE, self.cluster.namespace, self.name)

        def is_forgotten() -> None:
            status = self.cluster.status()
            assert "inPlace" not in status, status["plan"]

        eventually(is_forgotten)

    def status(self) -> Json:
        """Return its status. Raises LookupError if it has none yet."""
        status: Json = self.cluster.kube.get(Kind.RESTORE, self.cluster.namespace, self.name)["status"]
        return status

    def reports(self, words: str = "", **fields: str) -> Json:
        """Wait until the status has these `fields`, and `words` in its message. Return the status.

        Raises AssertionError at once if the restore ends otherwise.
        """

        def matches(status: Json) -> bool:
            return fields.items() <= status.items() and words in status["message"]

        def settled() -> Json:
            status = self.status()
            assert matches(status) or status["phase"] in FINAL_PHASES, status
            return status

        status = eventually(settled)
        assert matches(status), status
        return status

    def becomes_blocked(self, reason: str, words: str = "") -> Json:
        """Wait until it is blocked for `reason` with `words` in its message, and return the status."""
        return self.reports(words, progress=f"blocked: {reason}")

    def completes(self) -> Json:
        """Wait until it is Complete and the cluster is healthy, and return the status."""
        status = self.reports(phase="Complete")
        slices = self.cluster.kube.list(
            Kind.SLICE, self.cluster.namespace, labels=f"kubernetes.io/service-name={self.cluster.name}"
        )
        assert any(each["conditions"]["ready"] for found in slices for each in found["endpoints"] or ()), slices
        self.cluster.becomes_healthy()
        return status


def destroy_volumes(cluster: EtcdCluster, *members: str) -> None:
    """Delete the claims and the Pods of `members`, and wait until the claims are gone."""

    def are_gone() -> None:
        left = [name for name in members if cluster.kube.find(Kind.CLAIM, cluster.namespace, name)]
        assert not left, f"still there: {left}"

    for kind in (Kind.CLAIM, Kind.POD):
        for member in members:
            cluster.kube.delete(kind, cluster.namespace, member, grace_seconds=1)
    eventually(are_gone)
