"""Reads how the source's members are run: etcd's settings, and the Secrets behind the files that these name."""

from __future__ import annotations

import base64
import re
from pathlib import PurePosixPath
from typing import TYPE_CHECKING, NamedTuple

from etcd_operator.resources.ownership import CLUSTER_UID, MEMBER
from kubectl_etcd import clusters
from kubectl_etcd.errors import NotFoundError, PluginError, nearest

if TYPE_CHECKING:
    from collections.abc import Iterator

    from kubectl_etcd.kube import Json, Kube

_KINDS = {
    **dict.fromkeys(("statefulset", "statefulsets", "sts", "statefulset.apps"), "statefulset"),
    **dict.fromkeys(("etcdcluster", "etcdclusters", "etcd"), "etcdcluster"),
}
_FLAG = re.compile(r"""(?<![\w-])--([a-z][a-z0-9-]*)(?:(?:=| +(?![-\\]))["']?([^\s"']*))?""")


class Workload(NamedTuple):
    """`pods` are the running ones, and `container` is etcd's in the first of them.

    `settings` has etcd's flags without dashes, and all variables that begin with ETCD_ in the same form. A value with a
    `$` depends on something that can't be read here. `secrets` has the Secret and key of variables that come from one.
    """

    kind: str
    body: Json
    pods: list[Json]
    container: Json
    settings: dict[str, str]
    secrets: dict[str, tuple[str, str]]

    @property
    def namespace(self) -> str:
        """The source's namespace."""
        return clusters.namespace_of(self.body)

    def __str__(self) -> str:
        return f"{self.kind}/{clusters.name_of(self.body)}"

    def is_on(self, setting: str) -> bool:
        """Return whether a boolean setting is true."""
        return self.settings.get(setting, "").lower() in {"true", "yes", "1"}

    def secret_of(self, path: str) -> tuple[str, str] | None:
        """Return the Secret and the key that are mounted at `path`; None if something else is."""
        volumes = {each["name"]: each for each in self.pods[0]["spec"].get("volumes", ())}
        for mount in self.container.get("volumeMounts", ()):
            if PurePosixPath(path).is_relative_to(mount["mountPath"]):
                inside = PurePosixPath(mount.get("subPath", "")) / PurePosixPath(path).relative_to(mount["mountPath"])
                if found := next(_files(volumes[mount["name"]], str(inside)), None):
                    return found
        return None


def _files(volume: Json, path: str) -> Iterator[tuple[str, str]]:
    parts = (volume, *volume.get("projected", {}).get("sources", ()))
    for secret in (each["secret"] for each in parts if "secret" in each):
        items = secret.get("items") or [{"key": path, "path": path}]
        yield from ((secret.get("secretName") or secret["name"], each["key"]) for each in items if each["path"] == path)


def read(kube: Kube, reference: str) -> Workload:
    """Read `statefulset/NAME` or `etcdcluster/NAME` in the user's namespace. Raises PluginError."""
    typed, _, name = reference.partition("/")
    if not name or (kind := _KINDS.get(typed.lower())) is None:
        raise PluginError(f'"{reference}" is not a source: write statefulset/NAME or etcdcluster/NAME')
    try:
        body = kube.get(f"{kind}s", kube.namespace, name)
    except NotFoundError:
        hint = nearest(name, map(clusters.name_of, kube.list(f"{kind}s", kube.namespace)))
        raise PluginError(f"there is no {kind}/{name} in namespace {kube.namespace}.{hint}") from None
    pods = sorted(
        _running_pods(kube, kind, body), key=lambda each: (not clusters.is_ready(each), clusters.name_of(each))
    )
    if not pods:
        raise PluginError(f"{kind}/{name} has no running Pod. Only a healthy cluster can be adopted")
    containers = pods[0]["spec"]["containers"]
    container = next((each for each in containers if each["name"] == "etcd"), containers[0])
    variables = _variables(kube, container)
    settings = {
        _setting(key): each["value"] for key, each in variables.items() if key.startswith("ETCD_") and "value" in each
    }
    line = " ".join((*container.get("command", ()), *container.get("args", ())))
    settings |= {flag: value or "true" for flag, value in _FLAG.findall(line)}
    sources = {_setting(key): each.get("valueFrom", {}).get("secretKeyRef") for key, each in variables.items()}
    secrets = {key: (source["name"], source["key"]) for key, source in sources.items() if source}
    return Workload(kind, body, pods, container, settings, secrets)


def _running_pods(kube: Kube, kind: str, body: Json) -> Iterator[Json]:
    uid = body["metadata"]["uid"]
    labels = body["spec"]["selector"].get("matchLabels", {}) if kind == "statefulset" else {CLUSTER_UID: uid}
    selector = ",".join(f"{key}={value}" for key, value in labels.items())
    for pod in kube.list("pods", kube.namespace, labels=selector):
        is_own = any(each["uid"] == uid for each in pod["metadata"].get("ownerReferences", ()))
        if is_own and pod["status"]["phase"] == "Running" and (kind == "statefulset" or clusters.label(pod, MEMBER)):
            yield pod


def _variables(kube: Kube, container: Json) -> dict[str, Json]:
    """Return the entries of `env`, and entries for the keys of `envFrom`. Values of Secrets stay where they are."""
    found: dict[str, Json] = {}
    for source in container.get("envFrom", ()):
        resource, about = (
            ("secrets", source["secretRef"]) if "secretRef" in source else ("configmaps", source["configMapRef"])
        )
        try:
            data = kube.get(resource, kube.namespace, about["name"]).get("data", {})
        except NotFoundError:
            continue
        for key, value in data.items():
            reference = {"valueFrom": {"secretKeyRef": {"name": about["name"], "key": key}}}
            found[source.get("prefix", "") + key] = reference if resource == "secrets" else {"value": value}
    return found | {each["name"]: each for each in container.get("env", ())}


def _setting(variable: str) -> str:
    return variable.removeprefix("ETCD_").lower().replace("_", "-")


def secret_data(kube: Kube, namespace: str, name: str) -> dict[str, bytes]:
    """Return the decoded content of a Secret."""
    return {key: base64.b64decode(value) for key, value in kube.get("secrets", namespace, name).get("data", {}).items()}


def content(kube: Kube, workload: Workload, where: tuple[str, str] | None) -> bytes | None:
    """Return the value of a Secret's key; None if there is none."""
    return None if where is None else secret_data(kube, workload.namespace, where[0]).get(where[1])
