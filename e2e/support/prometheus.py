"""Installs the Prometheus Operator, and asks a Prometheus."""

import json
from collections.abc import Callable
from dataclasses import dataclass
from urllib.parse import urlencode

import yaml

from e2e.cluster import Cluster, builds, cache
from e2e.support.kube import Json, Kube

NAMESPACE = "prometheus-operator"
_PARTS = ("service-account", "cluster-role", "cluster-role-binding", "deployment")


def install_operator(cluster: Cluster, kube: Kube) -> None:
    """Install the Prometheus Operator from the manifests in its Go module, unless the Kubernetes has another one."""
    with cache.lock("prometheus-operator"):
        cluster.have_monitoring()
        ours = kube.kubectl("get", "namespace", NAMESPACE, "--ignore-not-found")
        if not ours and kube.kubectl("get", "crd", "prometheuses.monitoring.coreos.com", "--ignore-not-found"):
            return
        examples = builds.PROMETHEUS_OPERATOR.source(builds.PROMETHEUS_OPERATOR_MODULE) / "example"
        kube.apply({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": NAMESPACE}}, namespace=NAMESPACE)
        # The CRDs are too large for the annotation of a client-side apply.
        definitions = f"--filename={examples / 'prometheus-operator-crd'}"
        kube.kubectl("apply", "--server-side", definitions, timeout=180)
        kube.kubectl("wait", "--for=condition=Established", definitions, "--timeout=170s", timeout=180)
        files = (examples / "rbac" / "prometheus-operator" / f"prometheus-operator-{part}.yaml" for part in _PARTS)
        texts = (file.read_text().replace("namespace: default", f"namespace: {NAMESPACE}") for file in files)
        *others, deployment = map(yaml.safe_load, texts)
        (container,) = deployment["spec"]["template"]["spec"]["containers"]
        container["args"] = [argument for argument in container["args"] if not argument.startswith("--kubelet")]
        del container["resources"]["limits"]
        kube.apply([*others, deployment], namespace=NAMESPACE)
        kube.kubectl(
            "rollout", "status", f"--namespace={NAMESPACE}", "deployment/prometheus-operator", "--timeout=170s",
            timeout=180,
        )  # fmt: skip


@dataclass(frozen=True, slots=True)
class Prometheus:
    """The HTTP API of a Prometheus. `get` returns the response for a path."""

    get: Callable[[str], str]

    def query(self, query: str) -> list[Json]:
        """Return the current result: series with `metric` and `value`."""
        return list(self.api("query", query=query)["result"])

    def value(self, query: str) -> float:
        """Return the value of a query. Raises AssertionError unless it has exactly one series."""
        found = self.query(query)
        assert len(found) == 1, f"{query} has {len(found)} series"
        return float(found[0]["value"][1])

    def labels(self, query: str, label: str) -> set[str]:
        """Return the values that `label` has in the result."""
        return {series["metric"].get(label, "") for series in self.query(query)}

    def history(self, query: str, start: float, end: float) -> list[Json]:
        """Return the result for every 15 s between two times: series with `metric` and `values`."""
        return list(self.api("query_range", query=query, start=start, end=end, step=15)["result"])

    def api(self, name: str, **parameters: object) -> Json:
        """Return the data of one call of the API."""
        return dict(json.loads(self.get(f"/api/v1/{name}?{urlencode(parameters)}"))["data"])
