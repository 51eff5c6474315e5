"""Runs etcdctl in a member's Pod, as docs/runbooks/README.md describes."""

from e2e.support.clusters import EtcdCluster
from e2e.support.etcd import QUORUM_TIMEOUT

_FILES = "/etc/etcd-operator/member"
_COMMAND = (
    "etcdctl", "--endpoints=https://localhost:2379", f"--cacert={_FILES}/client-ca.crt",
    f"--cert={_FILES}/server.crt", f"--key={_FILES}/server.key",
    f"--dial-timeout={QUORUM_TIMEOUT}s", f"--command-timeout={QUORUM_TIMEOUT}s",
)  # fmt: skip


def etcdctl(cluster: EtcdCluster, *arguments: str, member: str) -> str:
    """Run etcdctl in the Pod of `member` and return its output. Raises KubeError with its error message."""
    return cluster.kube.kubectl(
        f"--namespace={cluster.namespace}", "exec", member, "--container=etcd", "--", *_COMMAND, *arguments
    )
