"""Installs the operator with kubectl, as users do, and kills, pauses or stops it."""

import os
import time
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Self

import yaml
from prometheus_client import Metric
from prometheus_client.parser import text_string_to_metric_families

from e2e.cluster import Cluster, ExistingClusterError, operator_image
from e2e.support.kube import Json, Kind, Kube, path
from e2e.support.nodes import signal_container
from e2e.support.polling import DEADLINE, eventually

ROOT = operator_image.CHECKOUT
NAMESPACE = "etcd-operator-system"
RELEASE = LEASE = "etcd-operator"
SELECTOR = f"app.kubernetes.io/instance={RELEASE}"
REPLICAS = 2
CONTAINER = "operator"
PREVIOUS_IMAGE = "localhost/etcd-operator:former"
"""The image of another version of the operator, which temporarily replaces the current one."""

IDLE = 3.0
"""Seconds without a write after which the leader is idle: longer than any pause between two steps of a plan."""

IMAGE_ID = "image-id"
"""Annotation of the operator's Pods, so that they also restart for a new image with the same name."""

_WRITING = frozenset({"create", "patch", "delete"})


@dataclass(frozen=True, slots=True)
class Operator:
    """The operator that is installed in NAMESPACE."""

    cluster: Cluster
    kube: Kube

    @classmethod
    def install(cls, cluster: Cluster, kube: Kube) -> Self:
        """Build the image, load it into the nodes and apply install.yaml. This is fast if nothing has changed.

        On an existing cluster, $OPERATOR_IMAGE must name an image that its nodes have or can pull.
        """
        operator = cls(cluster, kube)
        operator._run(ROOT, *_image(cluster, loaded=operator._image_id()))
        return operator

    @contextmanager
    def replaced_by(self, checkout: Path) -> Iterator[None]:
        """Run the operator of another checkout during the block, then the current one again.

        The CustomResourceDefinitions change with it, as for a user who applies another install.yaml. EtcdClusters stay.
        Raises ExistingClusterError if the image can't be loaded into the nodes.
        """
        image_id = operator_image.build(PREVIOUS_IMAGE, checkout=checkout)
        self.cluster.load_image(PREVIOUS_IMAGE, image_id)
        present = self.image(), self._image_id()
        try:
            self._run(checkout, PREVIOUS_IMAGE, image_id)
            yield
        finally:
            self._run(ROOT, *present)

    def pods(self) -> list[Json]:
        """Return the operator's Pods."""
        return self.kube.list(Kind.POD, NAMESPACE, labels=SELECTOR)

    def image(self) -> str:
        """Return the image in the operator's Deployment."""
        (container,) = self.kube.get(Kind.DEPLOYMENT, NAMESPACE, RELEASE)["spec"]["template"]["spec"]["containers"]
        return str(container["image"])

    def leader(self) -> str:
        """Return the name of the Pod that holds the Lease. Raises LookupError if none does."""
        return _pod(self.holder())

    def holder(self) -> str:
        """Return the identity of the process that holds the Lease, or "" if none does. It changes with each start."""
        return str(self.kube.get(Kind.LEASE, NAMESPACE, LEASE)["spec"].get("holderIdentity", ""))

    def signal(self, pod: str, signal: str) -> None:
        """Send `signal` (`SIGKILL`, `SIGSTOP`, `SIGCONT`) to the operator's process in the Pod, from its node."""
        signal_container(self.cluster, self.kube.get(Kind.POD, NAMESPACE, pod), CONTAINER, signal)

    def kill_leader(self) -> str:
        """Kill the active operator, wait until another one takes over, and return the killed one's identity.

        Its Pod is deleted too: otherwise the kubelet would delay later restarts of the container.
        """
        killed = self.holder()
        self.signal(_pod(killed), "SIGKILL")
        self.kube.delete(Kind.POD, NAMESPACE, _pod(killed))

        def another_leads() -> None:
            assert self.holder() not in {"", killed}, f"{killed} was killed, and no other operator has taken the Lease"

        eventually(another_leads, every=0.1)
        return killed

    def scale(self, replicas: int) -> None:
        """Set the number of replicas, and wait until they are ready and all others are gone."""
        self.kube.patch(Kind.DEPLOYMENT, NAMESPACE, RELEASE, {"spec": {"replicas": replicas}})
        self._wait_for_replicas(replicas)

    @contextmanager
    def down(self) -> Iterator[None]:
        """Run no operator during the block."""
        self.scale(0)
        try:
            yield
        finally:
            self.scale(REPLICAS)

    def restarts(self) -> dict[str, int]:
        """Return how often the container of each Pod was restarted."""
        return {
            pod["metadata"]["name"]: sum(status["restartCount"] for status in pod["status"]["containerStatuses"])
            for pod in self.pods()
        }

    def writes(self, pod: str) -> float:
        """Return how many write requests this process has sent since its start, except those for its Lease.

        Requests that the API server rejected count, too.
        """
        samples = (sample for family in self._metrics(pod) for sample in family.samples)
        return sum(
            sample.value
            for sample in samples
            if sample.name == "etcd_operator_api_requests_total"
            and sample.labels["verb"] in _WRITING
            and sample.labels["resource"] != "leases"
        )

    def becomes_ready(self) -> None:
        """Wait until all replicas respond and one leads. After a power failure, their Pods' status may be outdated."""

        def one_leads() -> None:
            names = [pod["metadata"]["name"] for pod in self.pods()]
            assert [name for name in names if self._leads(name)] == [self.leader()]

        eventually(one_leads)
        self._wait_for_replicas(REPLICAS)

    def becomes_idle(self, *, within: float = DEADLINE) -> None:
        """Wait until the leader has written nothing for `IDLE` seconds.

        It first waits until no namespace is being deleted, because the operator writes events about clusters there.
        """
        eventually(self._no_namespace_is_terminating, within=within)
        deadline = time.monotonic() + within
        seen = (self.holder(), self.writes(self.leader()))
        since = time.monotonic()
        while time.monotonic() - since < IDLE:
            assert time.monotonic() < deadline, f"the operator doesn't become idle:\n{self.log(tail=5)}"
            now = (self.holder(), self.writes(self.leader()))
            if now != seen:
                seen, since = now, time.monotonic()
            time.sleep(0.2)

    def log(self, *, tail: int = 60) -> str:
        """Return the last lines of all operators' logs."""
        return "\n".join(
            f"--- {name} ---\n{self.kube.log(NAMESPACE, name, tail=tail)}"
            for name in (pod["metadata"]["name"] for pod in self.pods())
        )

    def _no_namespace_is_terminating(self) -> None:
        terminating = [found for found in self.kube.list(Kind.NAMESPACE) if "deletionTimestamp" in found["metadata"]]
        assert not terminating, [found["metadata"]["name"] for found in terminating]

    def _leads(self, pod: str) -> bool:
        return any(family.samples[0].value for family in self._metrics(pod) if family.name == "etcd_operator_leader")

    def _metrics(self, pod: str) -> Iterable[Metric]:
        text = self.kube.raw(f"{path(Kind.POD, NAMESPACE, pod)}:8080/proxy/metrics")
        return text_string_to_metric_families(text)

    def _run(self, checkout: Path, image: str, image_id: str) -> None:
        """Apply the install.yaml of `checkout` with this image, and wait until the new operator leads."""
        text = (checkout / "deploy" / "install.yaml").read_text()
        self.kube.apply(manifests(text, image=image, image_id=image_id), namespace=NAMESPACE)
        self._wait_for_replicas(REPLICAS)

    def _image_id(self) -> str:
        found = self.kube.find(Kind.DEPLOYMENT, NAMESPACE, RELEASE)
        if found is None:
            return ""
        return str(found["spec"]["template"]["metadata"].get("annotations", {}).get(IMAGE_ID, ""))

    def _wait_for_replicas(self, replicas: int) -> None:
        """Wait until exactly `replicas` Pods run, all up to date and ready, and one of them leads."""

        def check() -> None:
            deployment, pods = self.kube.get(Kind.DEPLOYMENT, NAMESPACE, RELEASE), self.pods()
            status = deployment["status"]
            seen = status.get("observedGeneration") == deployment["metadata"]["generation"]
            assert seen, "Kubernetes has not seen the last change of the operator's Deployment"
            for pod in pods:
                ready = [item["status"] for item in pod["status"]["conditions"] if item["type"] == "Ready"]
                assert ready == ["True"], f"operator {pod['metadata']['name']} is not ready: {_waiting_for(pod)}"
            assert len(pods) == replicas, f"{len(pods)} operators run, {replicas} are wanted"
            assert status.get("updatedReplicas", 0) == replicas, "operators of the previous template still run"
            assert not replicas or self.leader() in {pod["metadata"]["name"] for pod in pods}, "no operator leads"

        eventually(check)


def manifests(text: str, *, image: str, image_id: str) -> list[Json]:
    """Return the objects of an install.yaml, with `image` for the operator and for its start checks.

    The annotation with `image_id` restarts the Pods for another image of the same name.
    """
    objects: list[Json] = list(yaml.safe_load_all(text))
    (deployment,) = (found["spec"] for found in objects if found["kind"] == "Deployment")
    (container,) = deployment["template"]["spec"]["containers"]
    published = container["image"]
    deployment["replicas"] = REPLICAS
    deployment["template"]["metadata"]["annotations"] = {IMAGE_ID: image_id}
    container["image"] = image
    container["args"] = [argument.replace(published, image) for argument in container["args"]]
    return objects


def _waiting_for(pod: Json) -> str:
    """Return why containers of `pod` don't run, as reported by Kubernetes."""
    states = (status["state"] for status in pod["status"].get("containerStatuses", ()))
    waiting = [state["waiting"] for state in states if "waiting" in state]
    return "; ".join(f"{found['reason']}: {found.get('message', '')}" for found in waiting) or "containers are starting"


def _pod(holder: str) -> str:
    if not holder:
        raise LookupError("no operator holds the Lease")
    return holder.rpartition("_")[0]


def _image(cluster: Cluster, *, loaded: str) -> tuple[str, str]:
    """Return the image's name and ID. Load it into the nodes unless they have it."""
    given = os.environ.get("OPERATOR_IMAGE")
    if given:
        return given, given
    reference, image_id = operator_image.REF, operator_image.build()
    if image_id != loaded:
        try:
            cluster.load_image(reference, image_id)
        except ExistingClusterError as error:
            raise ExistingClusterError(f"{error}; then set OPERATOR_IMAGE to its name") from error
    return reference, image_id
