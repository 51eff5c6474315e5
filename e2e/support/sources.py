"""A StatefulSet of etcd as people run it without the operator."""

import json
from base64 import b64decode
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path
from subprocess import CompletedProcess
from typing import Self

import yaml

from e2e.cluster import binaries
from e2e.cluster.addresses import host_port
from e2e.support.adoptions import adopt
from e2e.support.application import REPOSITORY
from e2e.support.certificates import foreign
from e2e.support.clusters import SMALL, VERSION, EtcdCluster
from e2e.support.kube import Json, Kind, Kube
from e2e.support.plugin import Plugin
from e2e.support.store import secret
from e2e.support.waiting import eventually
from etcd_operator import pki
from etcd_operator.etcd.client import Endpoint, Login, Tls

NAME, PASSWORD = "shop-etcd", "not-a-secret"
APPLICATIONS = "shop-etcd-client"
"""The Service that applications use, first for the old members and then for the new ones."""

_FILES = "/etc/etcd"


@dataclass(frozen=True, slots=True)
class Source:
    """Members with the variables that the Bitnami chart sets.

    `peers` is a value of `bootstrap.adopt.peerTLS`. With "Mutual", one CA of the source signs the certificates of both
    ports. With `tokens`, which is "simple" or "jwt", clients need root's password.
    """

    kube: Kube
    namespace: str
    peers: str = "Disabled"
    tokens: str = ""
    version: str = VERSION
    replicas: int = 3

    def start(self, **variables: str) -> Self:
        """Create the StatefulSet with further `variables`, and wait until all members serve."""
        self.kube.apply([*self._secrets(), *_services(), self._stateful_set(variables)], namespace=self.namespace)
        self.becomes_ready()
        eventually(self._all_have_announced_themselves)
        if self.tokens:
            self.ctl("user", "add", f"root:{PASSWORD}")
            self.ctl("auth", "enable")
        return self

    def _all_have_announced_themselves(self) -> None:
        """A member is ready before the member list has its client URL."""
        members = json.loads(self.ctl("member", "list", "--write-out=json"))["members"]
        assert all(each.get("clientURLs") for each in members), members

    def becomes_ready(self) -> None:
        """Wait until as many Pods are ready as the StatefulSet asks for."""

        def check() -> None:
            found = self.kube.get(Kind.STATEFUL_SET, self.namespace, NAME)
            assert found["status"]["observedGeneration"] == found["metadata"]["generation"]
            assert found["status"].get("readyReplicas", 0) == found["spec"]["replicas"], found["status"]

        eventually(check)

    def service(self) -> Endpoint:
        """Return how applications connect. The certificates of both sides have the name of this Service."""
        address = self.kube.get(Kind.SERVICE, self.namespace, APPLICATIONS)["spec"]["clusterIP"]
        tls = None
        if self.peers == "Mutual":
            files = self._files()
            tls = Tls(files["ca.crt"], files["tls.crt"], files["tls.key"], APPLICATIONS)
        return Endpoint(NAME, host_port(address, 2379), tls, login=Login("root", PASSWORD) if self.tokens else None)

    def etcdctl(self, folder: Path) -> list[str]:
        """Return the command line of an etcdctl on this machine that connects like an application."""
        at = self.service()
        line = [str(binaries.ensure("etcdctl")), "--dial-timeout=20s", "--command-timeout=20s"]
        line += [f"--user=root:{PASSWORD}"] if self.tokens else []
        if at.tls is None:
            return [*line, f"--endpoints=http://{at.address}"]
        for name, content in self._files().items():
            (folder / name).write_bytes(content)
        line += [f"--cert={folder}/tls.crt", f"--key={folder}/tls.key", "--insecure-skip-tls-verify"]
        return [*line, f"--endpoints=https://{at.address}"]

    def ctl(self, *arguments: str) -> str:
        """Run etcdctl in the first old member, and return its output."""
        line = ["etcdctl", *([f"--user=root:{PASSWORD}"] if self.tokens else [])]
        if self.peers == "Mutual":
            line += [f"--cacert={_FILES}/ca.crt", f"--cert={_FILES}/tls.crt", f"--key={_FILES}/tls.key"]
            line += ["--endpoints=https://127.0.0.1:2379"]
        return self.kube.kubectl(f"--namespace={self.namespace}", "exec", f"{NAME}-0", "--", *line, *arguments)

    def manifest(self) -> Json:
        """Return what `kubectl etcd adopt` prints, with small volumes, and create the Secrets that it names."""
        found: Json = yaml.safe_load(self._adopt())
        self._adopt("--create-secrets", *(["--peer-ca=shop-ca"] if self.peers == "Mutual" else []))
        found["spec"]["storage"]["whenDeleted"] = "Delete"
        if self.peers == "Mutual":
            found["spec"]["tls"] |= {"clientCASecretName": "shop-ca", "extraNames": [APPLICATIONS]}
        return found

    def apply(self, manifest: Json) -> EtcdCluster:
        """Create the EtcdCluster."""
        self.kube.apply(manifest, namespace=self.namespace)
        return EtcdCluster(self.kube, self.namespace, manifest["metadata"]["name"])

    def move_applications(self, cluster: EtcdCluster) -> None:
        """Let the applications' Service select the new members. Open connections stay."""
        selector = self.kube.get(Kind.SERVICE, self.namespace, cluster.name)["spec"]["selector"]
        self.kube.patch(Kind.SERVICE, self.namespace, APPLICATIONS, {"spec": {"selector": {"app": None, **selector}}})

    def plugin(self, *flags: str, code: int = 0, stdin: str = "") -> CompletedProcess[str]:
        """Run `kubectl etcd adopt` for this source. Raises AssertionError unless it exits with `code`."""
        plugin = Plugin(self.kube.kubeconfig, self.namespace)
        path = f"{plugin.environment()['PATH']}:{binaries.ensure('etcdctl').parent}"
        return plugin.run("adopt", f"statefulset/{NAME}", *flags, code=code, stdin=stdin, PATH=path)

    def clean_up(self, *flags: str) -> None:
        """Remove the members of a deleted EtcdCluster, and the consent."""
        self._adopt("--clean-up", "--yes", *flags)

    def _adopt(self, *flags: str) -> str:
        return adopt(self.kube, self.namespace, f"statefulset/{NAME}", *flags)

    def _files(self) -> dict[str, bytes]:
        return decoded(self.kube.get(Kind.SECRET, self.namespace, NAME))

    def _secrets(self) -> list[Json]:
        now = datetime.now(UTC)
        ca = pki.new_ca("shop", fresh=pki.fresh(), now=now)
        names = [f"*.{NAME}.{self.namespace}.svc", f"*.{NAME}.{self.namespace}.svc.cluster.local"]
        names += [APPLICATIONS, "127.0.0.1"]
        member = pki.issue(ca, pki.Profile.PEER, common_name="root", names=names, fresh=pki.fresh(), now=now)
        files = {"ca.crt": ca.certificate, "tls.crt": member.certificate, "tls.key": member.key}
        files |= {"jwt.key": foreign("jwt", use_rsa=True).key, "password": f"{PASSWORD}\n".encode()}
        authority = {"tls.crt": ca.certificate.decode(), "tls.key": ca.key.decode()}
        return [
            secret(NAME, {key: value.decode() for key, value in files.items()}),
            secret("shop-ca", authority) | {"type": "kubernetes.io/tls"},
        ]

    def _variables(self) -> dict[str, str]:
        peer, client = ("http" if plain else "https" for plain in (self.peers == "Disabled", self.peers != "Mutual"))
        domain = f"{NAME}.{self.namespace}.svc.cluster.local"
        found = {
            "NAME": "$(POD_NAME)",
            "DATA_DIR": "/data/etcd",
            "LISTEN_PEER_URLS": f"{peer}://0.0.0.0:2380",
            "INITIAL_ADVERTISE_PEER_URLS": f"{peer}://$(POD_NAME).{domain}:2380",
            "LISTEN_CLIENT_URLS": f"{client}://0.0.0.0:2379",
            "ADVERTISE_CLIENT_URLS": f"{client}://$(POD_NAME).{domain}:2379",
            "LISTEN_METRICS_URLS": "http://0.0.0.0:2381",
            "INITIAL_CLUSTER": ",".join(f"{NAME}-{n}={peer}://{NAME}-{n}.{domain}:2380" for n in range(self.replicas)),
            "AUTO_COMPACTION_RETENTION": "1h",
            "QUOTA_BACKEND_BYTES": str(256 * 2**20),
            "BCRYPT_COST": "4",
        }
        if self.peers == "Auto":
            found["PEER_AUTO_TLS"] = "true"
        for port in ("", "PEER_") if self.peers == "Mutual" else ():
            files = {"TRUSTED_CA_FILE": "ca.crt", "CERT_FILE": "tls.crt", "KEY_FILE": "tls.key"}
            found |= {f"{port}{key}": f"{_FILES}/{file}" for key, file in files.items()}
            found[f"{port}CLIENT_CERT_AUTH"] = "true"
        if self.tokens == "jwt":
            found["AUTH_TOKEN"] = f"jwt,priv-key={_FILES}/jwt.key,sign-method=RS256,ttl=10m"
        return found

    def _stateful_set(self, variables: dict[str, str]) -> Json:
        environment: list[Json] = [{"name": "POD_NAME", "valueFrom": {"fieldRef": {"fieldPath": "metadata.name"}}}]
        environment += [{"name": f"ETCD_{key}", "value": it} for key, it in (self._variables() | variables).items()]
        if self.tokens:
            password = {"secretKeyRef": {"name": NAME, "key": "password"}}
            environment.append({"name": "ETCD_ROOT_PASSWORD", "valueFrom": password})
        container = {
            "name": "etcd",
            "image": f"{REPOSITORY}:v{self.version}",
            "command": ["/usr/local/bin/etcd"],
            "env": environment,
            "resources": SMALL | {"requests": SMALL["requests"] | {"ephemeral-storage": "50Mi"}},
            "readinessProbe": {"httpGet": {"path": "/readyz", "port": 2381}, "periodSeconds": 1},
            "securityContext": {"allowPrivilegeEscalation": False, "capabilities": {"drop": ["ALL"]}},
            "volumeMounts": [{"name": "data", "mountPath": "/data"}, {"name": "files", "mountPath": _FILES}],
        }
        user = {"runAsNonRoot": True, "runAsUser": 1001, "fsGroup": 1001, "seccompProfile": {"type": "RuntimeDefault"}}
        pod = {
            "containers": [container],
            "enableServiceLinks": False,
            "securityContext": user,
            "volumes": [{"name": "files", "secret": {"secretName": NAME}}],
        }
        claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
        spec = {
            "replicas": self.replicas,
            "serviceName": NAME,
            "podManagementPolicy": "Parallel",
            "selector": {"matchLabels": {"app": NAME}},
            "template": {"metadata": {"labels": {"app": NAME}}, "spec": pod},
            "volumeClaimTemplates": [{"metadata": {"name": "data"}, "spec": claim}],
        }
        return {"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": NAME}, "spec": spec}


def _services() -> list[Json]:
    ports = [{"name": "client", "port": 2379}, {"name": "peer", "port": 2380}]
    specs: dict[str, Json] = {
        NAME: {"clusterIP": "None", "publishNotReadyAddresses": True, "ports": ports},
        APPLICATIONS: {"ports": ports[:1]},
    }
    return [
        {"apiVersion": "v1", "kind": "Service", "metadata": {"name": name}, "spec": {"selector": {"app": NAME}, **spec}}
        for name, spec in specs.items()
    ]


def decoded(body: Json) -> dict[str, bytes]:
    """Return the content of a Secret."""
    return {key: b64decode(value) for key, value in body["data"].items()}
