"""Creates EtcdUsers, and connects with their Secrets."""

import base64
import json
import ssl
import tempfile
from dataclasses import dataclass, replace
from typing import Any, Self

import urllib3

from e2e.support.clusters import EtcdCluster
from e2e.support.kube import Json, Kind
from e2e.support.service import service
from e2e.support.waiting import eventually
from etcd_operator.api import API_VERSION
from etcd_operator.etcd.client import Endpoint
from etcd_operator.resources.ownership import ROTATE


@dataclass(frozen=True, slots=True)
class EtcdUser:
    """An EtcdUser of `cluster`."""

    cluster: EtcdCluster
    name: str

    def apply(self, **spec: Any) -> Self:
        """Apply it with kubectl. By default, it may read and write `/NAME/`."""
        own = {} if spec.get("root") else {"permissions": [{"prefix": f"/{self.name}/", "access": "ReadWrite"}]}
        about = {"apiVersion": API_VERSION, "kind": Kind.USER.value.kind, "metadata": {"name": self.name}}
        body = {**about, "spec": {"clusterName": self.cluster.name, **own, **spec}}
        self.cluster.kube.apply(body, namespace=self.cluster.namespace)
        return self

    def rotate(self, value: str) -> Self:
        """Ask for new credentials, and wait until the Secret has them."""
        patch = {"metadata": {"annotations": {ROTATE: value}}}
        self.cluster.kube.patch(Kind.USER, self.cluster.namespace, self.name, patch)
        return self.becomes(rotated=value)

    def object(self) -> Json:
        """Return the EtcdUser."""
        return self.cluster.kube.get(Kind.USER, self.cluster.namespace, self.name)

    def becomes(self, reason: str = "Ready", **fields: str) -> Self:
        """Wait until its condition has `reason` for the current spec, and its status has `fields`."""

        def check() -> None:
            found = self.object()
            (ready,) = found["status"]["conditions"]
            assert (ready["reason"], ready["observedGeneration"]) == (reason, found["metadata"]["generation"]), ready
            assert fields.items() <= found["status"].items(), found["status"]

        eventually(check)
        return self

    def secret(self) -> dict[str, bytes]:
        """Return the data of its Secret."""
        found = self.cluster.kube.get(Kind.SECRET, self.cluster.namespace, f"{self.name}-etcd-user")
        return {key: base64.b64decode(value) for key, value in found["data"].items()}

    def endpoints(self, secret: dict[str, bytes] | None = None) -> dict[str, Endpoint]:
        """Return the client Service with the certificate in `secret`, by default the current one."""
        data, ((name, at),) = secret or self.secret(), service(self.cluster).items()
        assert at.tls is not None
        return {
            name: replace(at, tls=replace(at.tls, ca=data["ca.crt"], certificate=data["tls.crt"], key=data["tls.key"]))
        }

    def gateway(self, path: str, body: Json, secret: dict[str, bytes] | None = None) -> Json:
        """Log in at the HTTP gateway with the password in `secret`. Return the first answer to `body`, or the error."""
        data, (at,) = secret or self.secret(), service(self.cluster).values()
        context = ssl.create_default_context(cadata=data["ca.crt"].decode())
        with tempfile.NamedTemporaryFile() as file:
            file.write(data["tls.crt"] + data["tls.key"])
            file.flush()
            context.load_cert_chain(file.name)
        with urllib3.PoolManager(ssl_context=context, server_hostname=self.cluster.name, timeout=20) as pool:

            def post(path: str, body: Json, headers: dict[str, str]) -> Json:
                url = f"https://{at.address}/v3/{path}"
                with pool.request("POST", url, json=body, headers=headers, preload_content=False) as response:
                    chunk = next(response.read_chunked()) if response.chunked else response.read()
                    return dict(json.loads(chunk))

            login = post(
                "auth/authenticate", {"name": data["username"].decode(), "password": data["password"].decode()}, {}
            )
            return post(path, body, {"Authorization": login["token"]}) if "token" in login else login
