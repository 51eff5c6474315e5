"""Copies, empties and detaches the members' volumes, directly on the nodes."""

import secrets
from collections.abc import Iterable

from e2e.drill.site import Site
from e2e.support.kube import Json, Kind

_COPY = "cp --archive --sparse=always"
_HOSTNAME = "kubernetes.io/hostname"


class Volumes:
    """The volumes of one drill, by the names of their claims. Copies are on the disk that all nodes share."""

    def __init__(self, site: Site) -> None:
        self._site = site
        self._folder = f"/disks/copies-{site.namespace}"
        self._copied: dict[str, Json] = {}
        self._labels: dict[str, str] = {}

    def copy(self, claim: str) -> None:
        """Take a snapshot of an idle member's disk."""
        self._copied[claim] = self._volume(claim)
        self._run(self._copied[claim], f"mkdir -p {self._folder}; {_COPY} . {self._folder}/{claim}")

    def empty(self, claim: str) -> None:
        """Delete all files."""
        self._run(self._volume(claim), "find . -mindepth 1 -delete")

    def put_back(self, claim: str) -> None:
        """Replace all files with those of the copy."""
        self._run(self._volume(claim), f"find . -mindepth 1 -delete; {_COPY} {self._folder}/{claim}/. .")

    def create_from_copy(self, claim: str) -> str:
        """Create a PersistentVolume with the copy, reserved for a claim of this name, and return its name."""
        old, name = self._copied[claim], f"restored-{secrets.token_hex(8)}"
        path = f"{old['spec']['hostPath']['path']}-{name}"
        own = {"hostPath": {"path": path}, "claimRef": {"namespace": self._site.namespace, "name": claim}}
        metadata = {"name": name, "labels": old["metadata"]["labels"], "annotations": old["metadata"]["annotations"]}
        volume = {"metadata": metadata, "spec": old["spec"] | own}
        self._run(volume, f"{_COPY} {self._folder}/{claim}/. .")
        self._site.kube.create(Kind.VOLUME, None, volume)
        return name

    def detach(self, claim: str) -> None:
        """Let no node mount a network disk for a new Pod."""
        self._labels[claim] = f"detached.etcd-operator.dev/{self._volume(claim)['metadata']['name']}"
        self._label_nodes(self._labels[claim], "true")

    def lose_node(self, claim: str) -> None:
        """Make a network disk look as if the only node of its zone had been deleted. Other drills keep their nodes."""
        self.detach(claim)
        node = {"volume.kubernetes.io/selected-node": f"deleted-{secrets.token_hex(3)}"}
        self._site.kube.patch(Kind.CLAIM, self._site.namespace, claim, {"metadata": {"annotations": node}})

    def attach(self, claims: Iterable[str]) -> None:
        """Let all nodes mount these disks again."""
        for claim in sorted(self._labels.keys() & claims):
            self._site.note(f"a node can mount {claim} again")
            self._label_nodes(self._labels.pop(claim), None)

    def close(self) -> None:
        """Remove the copies, and the labels of the nodes."""
        for label in self._labels.values():
            self._label_nodes(label, None)
        self._site.cluster.exec_on_node(self._site.cluster.nodes[0], ["rm", "-rf", self._folder])

    def _label_nodes(self, key: str, value: str | None) -> None:
        for node in self._site.cluster.nodes:
            self._site.kube.patch(Kind.NODE, None, node, {"metadata": {"labels": {key: value}}})

    def _volume(self, claim: str) -> Json:
        kube = self._site.kube
        return kube.get(Kind.VOLUME, None, kube.get(Kind.CLAIM, self._site.namespace, claim)["spec"]["volumeName"])

    def _run(self, volume: Json, script: str) -> None:
        command = ["sh", "-ec", f'mkdir -p "$0"; cd "$0"; {script}', volume["spec"]["hostPath"]["path"]]
        self._site.cluster.exec_on_node(volume["metadata"]["labels"][_HOSTNAME], command)
