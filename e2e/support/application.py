"""An application Pod that needs only the Service of an etcd cluster and its Secret `<name>-client`."""

from e2e.support.etcd import QUORUM_TIMEOUT
from e2e.support.kube import Json, Kind, Kube
from e2e.support.waiting import DEADLINE, eventually
from etcd_operator.api.cluster import ClientTLS

REPOSITORY = "gcr.io/etcd-development/etcd"
"""etcd's image. Nodes that run a member have it already. It contains etcdctl, but no shell."""

_FILES = "/etc/etcd-client"
_VARIABLES = {
    ClientTLS.MUTUAL: {"ETCDCTL_CACERT": "ca.crt", "ETCDCTL_CERT": "tls.crt", "ETCDCTL_KEY": "tls.key"},
    ClientTLS.SERVER: {"ETCDCTL_CACERT": "ca.crt"},
    ClientTLS.OFF: {},
}


def application(
    cluster: str, *, name: str, version: str, key: str, value: str, tls: ClientTLS = ClientTLS.MUTUAL
) -> Json:
    """Return a Pod that writes `key`, reads it back and prints its value. Restricted Pod security allows it."""
    secret = f"{cluster}-client"
    environment: list[Json] = [
        {"name": variable, "value": f"{_FILES}/{file}"} for variable, file in _VARIABLES[tls].items()
    ]
    endpoints = {"secretKeyRef": {"name": secret, "key": "endpoints"}}
    environment.append({"name": "ETCDCTL_ENDPOINTS", "valueFrom": endpoints})
    # kube-proxy may learn the endpoints of a new Service only after the Pod has started.
    environment += [{"name": f"ETCDCTL_{of}_TIMEOUT", "value": f"{QUORUM_TIMEOUT}s"} for of in ("DIAL", "COMMAND")]
    common: Json = {
        "image": f"{REPOSITORY}:v{version}",
        "env": environment,
        "volumeMounts": [{"name": "client", "mountPath": _FILES, "readOnly": True}],
        "securityContext": {"allowPrivilegeEscalation": False, "capabilities": {"drop": ["ALL"]}},
    }
    return {
        "metadata": {"name": name},
        "spec": {
            "restartPolicy": "Never",
            "automountServiceAccountToken": False,
            "securityContext": {
                "runAsNonRoot": True,
                "runAsUser": 65532,
                "fsGroup": 65532,
                "seccompProfile": {"type": "RuntimeDefault"},
            },
            "initContainers": [{"name": "write", "command": ["/usr/local/bin/etcdctl", "put", key, value], **common}],
            "containers": [
                {"name": "read", "command": ["/usr/local/bin/etcdctl", "get", "--print-value-only", key], **common}
            ],
            "volumes": [{"name": "client", "secret": {"secretName": secret, "defaultMode": 0o440}}],
        },
    }


def watcher(cluster: str, *, name: str, version: str, key: str) -> Json:
    """Return a Pod that prints each change of `key` in a cluster without TLS. It reconnects until etcd cancels it."""
    pod = application(cluster, name=name, version=version, key=key, value="", tls=ClientTLS.OFF)
    del pod["spec"]["initContainers"]
    pod["spec"]["containers"][0]["command"] = ["/usr/local/bin/etcdctl", "watch", key]
    return pod


def output(kube: Kube, namespace: str, pod: str, *, within: float = DEADLINE) -> str:
    """Wait for an application's Pod to succeed, and return its output. Raises AssertionError at once if it fails."""

    def check() -> None:
        phase = kube.get(Kind.POD, namespace, pod)["status"]["phase"]
        assert phase in {"Succeeded", "Failed"}, f"Pod {pod} is {phase}"

    eventually(check, within=within)
    found = kube.get(Kind.POD, namespace, pod)["status"]
    assert found["phase"] == "Succeeded", f"Pod {pod} failed: {found}"
    return kube.log(namespace, pod).strip()
