"""Gives the destination the EtcdUsers and the Secrets of the source."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from etcd_operator.resources.merge_patch import merge_patch
from etcd_operator.resources.ownership import ROTATE, TAKE_OVER
from kubectl_etcd.cluster import moves
from kubectl_etcd.cluster.clusters import label, name_of
from kubectl_etcd.commands.move import export, manifests
from kubectl_etcd.errors import PluginError

if TYPE_CHECKING:
    from kubectl_etcd.commands.move.side import Side
    from kubectl_etcd.kube.client import Json


@dataclass(frozen=True, slots=True)
class Credentials:
    """The source's `users` and `secrets`, each with the object that has its name at the destination.

    `revoked` are EtcdUsers that only the destination has, which would get access again. `differing` names the
    destination's own certificates, which stay because an issuer may manage them.
    """

    to: Side
    users: list[tuple[Json, Json | None]]
    secrets: list[tuple[Json, Json | None]] = field(repr=False)
    revoked: list[Json]
    differing: list[str]

    @property
    def offered(self) -> list[str]:
        """The Secrets that the operator takes over."""
        return export.offered(secret for secret, _ in self.secrets)

    def copy(self) -> None:
        """Write everything. The Secrets come last, and so replace what an operator has generated in between."""
        kube = self.to.kube
        for user in self.revoked:
            kube.delete("etcdusers", user)
        for user, found in self.users:
            rotated = moves.annotation(user, ROTATE)
            if found is None:
                kube.create("etcdusers", manifests.user(self.to, user))
            elif (spec := merge_patch(found["spec"], user["spec"])) or moves.annotation(found, ROTATE) != rotated:
                kube.patch("etcdusers", found, {"metadata": {"annotations": {ROTATE: rotated or None}}, "spec": spec})
        self.copy_secrets()

    def copy_secrets(self) -> None:
        """Create or replace the Secrets."""
        kube = self.to.kube
        for secret, _ in self.secrets:
            about, found = secret["metadata"], _replaceable(self.to, secret)
            if found is None:
                kube.create("secrets", secret | {"metadata": about | {"namespace": self.to.namespace}})
            elif label(secret, TAKE_OVER):
                data = dict.fromkeys(found.get("data", {})) | secret["data"]
                kube.patch("secrets", found, {"metadata": about | {"ownerReferences": None}, "data": data})
            elif not secret["data"].items() <= found.get("data", {}).items():
                kube.patch("secrets", found, {"data": secret["data"]})


def read(source: Side, cluster: Json, to: Side) -> Credentials:
    """Compare the two sides. Raises PluginError if an unrelated object has one of the names."""
    users = source.naming("etcdusers")
    present = {name_of(each): each for each in to.kube.list("etcdusers", to.namespace)}
    names = set(map(name_of, users))
    for name, user in present.items():
        if name in names and (other := user["spec"]["clusterName"]) != to.name:
            raise PluginError(f"EtcdUser {name} at {to.title} belongs to {other}. Choose another --to-namespace")
    secrets = [(each, _replaceable(to, each)) for each in export.secrets(source, cluster, users)]
    kept = [(each, found) for each, found in secrets if found and "labels" not in each["metadata"]]
    return Credentials(
        to,
        [(each, present.get(name_of(each))) for each in users],
        [each for each in secrets if each not in kept],
        [each for name, each in present.items() if each["spec"]["clusterName"] == to.name and name not in names],
        [name_of(each) for each, found in kept if found.get("data") != each["data"]],
    )


def _replaceable(to: Side, secret: Json) -> Json | None:
    """Return the destination's Secret with this name. Raises PluginError unless its labels show the same purpose."""
    found = to.find("secrets", name_of(secret))
    for key, value in secret["metadata"].get("labels", {}).items():
        if found is not None and key != TAKE_OVER and label(found, key) != value:
            raise PluginError(
                f"Secret {name_of(secret)} exists at {to.title} without the label {key}={value}. Delete it if nothing "
                "uses it, or choose another --to-namespace"
            )
    return found
