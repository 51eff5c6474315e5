"""Copies a recorded cluster into a namespace."""

from dataclasses import dataclass

from e2e.support.apiserver import ApiServer
from etcd_operator.resources.ownership import CLUSTER_UID
from tests.unit.plugin.recorded import a_backup, objects

_GROUPS = {"leases": "apis/coordination.k8s.io/v1", "roles": "apis/rbac.authorization.k8s.io/v1"}
_GROUPS["rolebindings"] = _GROUPS["roles"]
_OURS = "etcd-operator.dev/v1alpha1"


@dataclass(frozen=True)
class Shop:
    """A namespace."""

    server: ApiServer
    namespace: str

    def path(self, resource):
        """Return the URL path of a resource, which may be followed by a name."""
        group = f"apis/{_OURS}" if resource.startswith("etcd") else _GROUPS.get(resource.split("/")[0], "api/v1")
        return f"/{group}/namespaces/{self.namespace}/{resource}"

    def get(self, resource):
        """Return an object or a list."""
        return self.server.request("GET", self.path(resource))

    def patch(self, resource, patch):
        """Apply a merge patch."""
        return self.server.request("PATCH", self.path(resource), patch, content_type="application/merge-patch+json")

    def create(self, resource, body):
        """Create an object with its status."""
        about = {key: body["metadata"][key] for key in ("name", "labels", "annotations") if key in body["metadata"]}
        created = self.server.request("POST", self.path(resource), {**body, "metadata": about})
        if "status" in body:
            self.patch(f"{resource}/{about['name']}/status", {"status": body["status"]})
        return created

    def fill(self):
        """Create the namespace, the cluster, a backup of it, and a Lease that has expired."""
        self.server.request("POST", "/api/v1/namespaces", {"metadata": {"name": self.namespace}})
        found = objects()
        found["EtcdCluster"]["spec"]["backup"] = {"storeName": "prod"}
        uid = self.create("etcdclusters", found["EtcdCluster"])["metadata"]["uid"]
        for resource, kind in (("pods", "Pod"), ("persistentvolumeclaims", "PersistentVolumeClaim")):
            for body in found[kind]:
                body["metadata"]["labels"][CLUSTER_UID] = uid
                # Without an address, the API server connects to nothing when the plugin asks a member.
                body["status"] = {key: value for key, value in body["status"].items() if "IP" not in key}
                self.create(resource, body)
        store = {
            "kind": "EtcdBackupStore",
            "metadata": {"name": "prod"},
            "spec": {"s3": {"bucket": "backups"}, "credentialsSecretName": "s3"},
        }
        self.create("etcdbackupstores", {"apiVersion": _OURS, **store})
        self.create("etcdbackups", {"apiVersion": _OURS, **a_backup("night", "02:00", clusterUID=uid)})
        held = {"holderIdentity": "gone", "leaseDurationSeconds": 10, "renewTime": "2020-01-01T00:00:00.000000Z"}
        self.create("leases", {"metadata": {"name": "etcd-operator"}, "spec": held})
        return self

    def allow(self, user, *resources):
        """Let a user read these resources of the operator."""
        rule = {"apiGroups": ["etcd-operator.dev"], "resources": resources, "verbs": ["get", "list"]}
        self.create("roles", {"metadata": {"name": user}, "rules": [rule]})
        binding = {"roleRef": {"kind": "Role", "name": user}, "subjects": [{"kind": "User", "name": user}]}
        self.create("rolebindings", {"metadata": {"name": user}, **binding})
