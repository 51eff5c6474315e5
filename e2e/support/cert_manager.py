"""The real controllers of cert-manager, as a process beside the local Kubernetes. Its webhook isn't among them."""

import json
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass

from e2e.cluster import builds, cache
from e2e.support.kube import Json, Kube
from e2e.support.waiting import eventually

API_VERSION = "cert-manager.io/v1"


@dataclass(frozen=True, slots=True)
class CertManager:
    """A running cert-manager. `namespace` has the Secrets of its ClusterIssuers."""

    kube: Kube
    namespace: str

    def issued(self, namespace: str, name: str, *, after: int = -1) -> int:
        """Wait until a Certificate is ready with a revision above `after`, and return that revision.

        It is 0 if cert-manager has only adopted an existing Secret.
        """

        def check() -> int:
            status = self._status(namespace, name)
            conditions = {each["type"]: each["status"] for each in status.get("conditions", ())}
            assert (conditions, status.get("revision", 0) > after) == ({"Ready": "True"}, True), status
            return int(status.get("revision", 0))

        return eventually(check)

    def renew(self, namespace: str, name: str) -> None:
        """Renew a Certificate now, with the condition that `cmctl renew` sets, and wait for the result."""
        revision = self.issued(namespace, name)
        condition = {"type": "Issuing", "status": "True", "reason": "ManuallyTriggered"}
        patch = json.dumps([{"op": "add", "path": "/status/conditions/-", "value": condition}])
        where = (f"--namespace={namespace}", "certificate", name, "--subresource=status")
        self.kube.kubectl("patch", *where, "--type=json", f"--patch={patch}")
        self.issued(namespace, name, after=revision)

    def _status(self, namespace: str, name: str) -> Json:
        found = json.loads(self.kube.kubectl("get", f"--namespace={namespace}", "certificate", name, "--output=json"))
        return dict(found.get("status", {}))


@contextmanager
def running(kube: Kube, namespace: str) -> Iterator[CertManager]:
    """Install the CRDs, and run the controllers during the block. They are built on first use."""
    program = builds.CERT_MANAGER.build() / "cert-manager"
    definitions = f"--filename={builds.CERT_MANAGER.source(builds.CERT_MANAGER_MODULE) / 'deploy' / 'crds'}"
    kube.kubectl("apply", "--server-side", definitions, timeout=180)
    kube.kubectl("wait", "--for=condition=Established", definitions, "--timeout=170s", timeout=180)
    with (
        cache.log_file("cert-manager").open("w") as log,
        subprocess.Popen([program, kube.kubeconfig, namespace], stdout=log, stderr=log) as process,
    ):
        try:
            yield CertManager(kube, namespace)
        finally:
            process.kill()
