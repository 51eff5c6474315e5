"""Damages a member's data or cuts its connections, directly on its node."""

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from itertools import product
from typing import Self

from e2e.cluster import Cluster
from e2e.cluster.addresses import iptables
from e2e.support.kube import Json, Kind, Kube
from e2e.support.nodes import signal_container
from etcd_operator.resources.names import PEER_PORT
from etcd_operator.resources.pod import ETCD_CONTAINER

_MAX_ARGUMENT_BYTES = 100_000
"""Fewer bytes than the kernel allows in one argument of a command."""


@dataclass(frozen=True, slots=True)
class Volume:
    """The folder on a node that holds the volume of a bound claim, with the member's data in it."""

    cluster: Cluster
    node: str
    folder: str

    @classmethod
    def of(cls, cluster: Cluster, kube: Kube, claim: Json) -> Self:
        """Return the volume of a claim. Raises KeyError if none is bound."""
        volume = kube.get(Kind.VOLUME, None, claim["spec"]["volumeName"])
        (term,) = volume["spec"]["nodeAffinity"]["required"]["nodeSelectorTerms"]
        (node,) = term["matchExpressions"][0]["values"]
        return cls(cluster, node, (volume["spec"].get("hostPath") or volume["spec"]["local"])["path"])

    def empty(self) -> None:
        """Delete everything in the volume, as if its disk had been replaced. The volume itself stays."""
        self._run("find . -mindepth 1 -delete")

    def truncate_log(self, text: str) -> None:
        """Truncate the write-ahead log in the middle of the last record that contains `text`."""
        self._in_log(text, "truncate --size=$at $log")

    def damage_log(self, text: str) -> None:
        """Change a byte in the last record of the write-ahead log that contains `text`."""
        self._in_log(text, "printf '~' | dd of=$log bs=1 seek=$at conv=notrunc status=none")

    def overwrite_in_database(self, text: str, other: str) -> None:
        """Replace `text` in the database with another one of the same length, while etcd may run."""
        self._run(
            "db=data/member/snap/db; "
            f"grep --only-matching --byte-offset --text --fixed-strings '{text}' $db | while IFS=: read -r at _; do "
            f"printf '{other}' | dd of=$db bs=1 seek=$at conv=notrunc status=none; done"
        )

    def _in_log(self, text: str, script: str) -> None:
        self._run(
            "log=$(ls data/member/wal/*.wal | tail -n 1); "
            f"at=$(grep --only-matching --byte-offset --text --fixed-strings '{text}' $log | tail -n 1 | cut -d: -f1); "
            f": ${{at:?the log does not hold it}}; {script}"
        )

    def database_holds(self, text: str) -> bool:
        """Return whether etcd has written `text` to the database file."""
        return "yes" in self._run(f"grep --quiet --fixed-strings '{text}' data/member/snap/db && echo yes || echo no")

    def damage_database(self, text: str) -> None:
        """Change the first byte of each `text` in the database, also under a running etcd.

        etcd may reuse a free page that still has the text. So it is paused while each place is checked and changed.
        """
        self._run(
            "db=data/member/snap/db; "
            "users=$(for fd in /proc/[0-9]*/fd/*; do [ ! $fd -ef $db ] || echo $fd; done | cut -d/ -f3); "
            f"places=$(grep --only-matching --byte-offset --text --fixed-strings '{text}' $db | cut -d: -f1); "
            """if [ "$users" ]; then trap 'kill -CONT $users' EXIT; kill -STOP $users; fi; """
            "for at in $places; do "
            f"""[ "$(dd if=$db bs=1 skip=$at count={len(text)} status=none)" = '{text}' ] || continue; """
            "printf '~' | dd of=$db bs=1 seek=$at conv=notrunc status=none; found=1; done; "
            ": ${found:?the database does not hold it}"
        )

    def take(self, other: Self) -> None:
        """Replace all files with a copy of those in `other`."""
        copy = other._run("tar --warning=no-file-changed --sparse --gzip --create . | base64 --wrap=0")
        self.empty()
        for begin in range(0, len(copy), _MAX_ARGUMENT_BYTES):
            self._run(f"printf %s {copy[begin : begin + _MAX_ARGUMENT_BYTES]} >> copy")
        self._run("base64 --decode copy | tar --gzip --extract; rm copy")

    def save_copy(self) -> None:
        """Copy etcd's data beside itself, like a snapshot of the volume."""
        self._run("cp --archive --sparse=always data earlier")

    def put_back(self) -> None:
        """Replace etcd's data with the copy. No member may run on the volume."""
        self._run("rm --recursive data; mv earlier data")

    @contextmanager
    def irreplaceable_database(self) -> Iterator[None]:
        """Make the database a mount point for new containers. They can write to it, but not rename a file over it."""
        self._run("mount --bind data/member/snap/db data/member/snap/db")
        try:
            yield
        finally:
            self._run("umount data/member/snap/db")

    def checksums(self) -> str:
        """Return the SHA-256 of each file of the log, the snapshots and the database."""
        return self._run("find data/member/ -type f | sort | xargs sha256sum")

    def exists(self) -> bool:
        """Return whether the folder still exists. Its node must be running."""
        return "yes" in self.cluster.exec_on_node(
            self.node, ["sh", "-c", f"test -d {self.folder} && echo yes || echo no"]
        )

    def _run(self, script: str) -> str:
        return self.cluster.exec_on_node(self.node, ["sh", "-e", "-c", f"cd {self.folder}; {script}"])


@contextmanager
def paused_then_killed(cluster: Cluster, pod: Json) -> Iterator[None]:
    """Pause etcd in this Pod during the block, then kill it. So it never writes what it still had in memory."""
    signal_container(cluster, pod, ETCD_CONTAINER, "SIGSTOP")
    yield
    signal_container(cluster, pod, ETCD_CONTAINER, "SIGKILL")


@contextmanager
def without_peers(cluster: Cluster, pod: Json) -> Iterator[None]:
    """Block traffic between this Pod's member and its peers on other nodes. Clients can still reach the member."""
    rules = [
        ["FORWARD", end, pod["status"]["podIP"], "--protocol", "tcp", port, str(PEER_PORT), "--jump", "DROP"]
        for end, port in product(("--source", "--destination"), ("--sport", "--dport"))
    ]
    node = pod["spec"]["nodeName"]
    for rule in rules:
        cluster.exec_on_node(node, [iptables(pod["status"]["podIP"]), "--insert", *rule])
    try:
        yield
    finally:
        for rule in rules:
            cluster.exec_on_node(node, [iptables(pod["status"]["podIP"]), "--delete", *rule])
