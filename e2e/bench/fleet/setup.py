"""Runs an API server with many stable clusters, and the program that answers as their members."""

import itertools
import json
import os
import subprocess
import sys
import time
import urllib.request
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from urllib.parse import urlencode

from e2e.bench.fleet import objects
from e2e.cluster.builds import GoModule
from e2e.support.apiserver import ApiServer, Json
from e2e.support.ports import free_ports
from e2e.support.waiting import eventually
from etcd_operator.kube.client import path
from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.names import CLIENT_PORT

ROOT = Path(__file__).parents[3]
MEMBERS = GoModule(name="members", folder="members", version="1", programs={"members": "."}, usual_seconds=20)

REUSED_FOR = 3600.0
"""Seconds for which generated clusters are used again."""


@dataclass(frozen=True, slots=True)
class Cluster:
    """An EtcdCluster, with the server names of its members."""

    namespace: str
    name: str
    members: tuple[str, ...]

    @property
    def path(self) -> str:
        """Its path in the API server."""
        return path(Kind.CLUSTER, self.namespace, self.name)


@dataclass(frozen=True, slots=True)
class Fleet:
    """The running servers. All members have one `address`. `file` has a line for each of the `clusters`."""

    server: ApiServer
    clusters: tuple[Cluster, ...]
    file: Path
    address: str
    control_port: int

    def set_member(self, member: str, state: str) -> None:
        """Make a member "hanging" or "failing", or healthy again with an empty `state`."""
        self._control(f"/set?{urlencode({'member': member, 'state': state})}")

    def gaps(self) -> dict[str, float]:
        """Return for each member the longest time in seconds for which it wasn't asked, since the last call."""
        found: dict[str, float] = json.loads(self._control("/gaps"))
        return found

    def status(self, cluster: Cluster) -> Json:
        """Return the status of a cluster."""
        found: Json = self.server.request("GET", cluster.path)["status"]
        return found

    def _control(self, target: str) -> bytes:
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with direct.open(f"http://127.0.0.1:{self.control_port}{target}", timeout=30) as response:
            return bytes(response.read())


def generated(file: Path, count: int) -> Path:
    """Return `file` with at least `count` clusters, which are generated unless it has recent ones."""
    if file.exists() and time.time() - file.stat().st_mtime < REUSED_FOR:
        with file.open() as lines:
            if sum(1 for _ in lines) >= count:
                return file
    file.parent.mkdir(parents=True, exist_ok=True)
    partial = file.with_suffix(".partial")
    subprocess.run([sys.executable, "-m", "tests.simulation.fleet", partial, str(count)], cwd=ROOT, check=True)
    return partial.replace(file)


@contextmanager
def running(source: Path, count: int, directory: Path, *, foreign_pods: int) -> Iterator[Fleet]:
    """Run the first `count` clusters of `source`, on half as many nodes. `foreign_pods` share their namespaces."""
    # Members have a fixed port, so each process takes its own loopback address.
    ip = f"127.{100 + os.getpid() // 65536}.{os.getpid() // 256 % 256}.{os.getpid() % 256}"
    file, program, nodes = directory / "clusters.jsonl", MEMBERS.build() / "members", 3 * (count // 6 + 2)
    clusters = []
    with ApiServer.built(directory / "apiserver") as server:
        for definition in sorted((ROOT / "crds").glob("*.yaml")):
            server.install(definition)
        with source.open() as lines, file.open("w") as taken:
            for number, line in enumerate(itertools.islice(lines, count)):
                taken.write(line)
                found = json.loads(line)
                clusters.append(Cluster(found["namespace"], found["name"], tuple(found["members"])))
                objects.store(server, objects.of_cluster(line, number, ip=ip, nodes=nodes))
        objects.store(server, map(objects.node, range(nodes)))
        places = (clusters[number % count].namespace for number in range(foreign_pods))
        objects.store(server, itertools.starmap(objects.foreign_pod, enumerate(places)))
        fleet = Fleet(server, tuple(clusters), file, f"{ip}:{CLIENT_PORT}", *free_ports(1))
        with _members(program, fleet):
            yield fleet


@contextmanager
def _members(program: Path, fleet: Fleet) -> Iterator[None]:
    def answers() -> None:
        try:
            fleet.gaps()
        except OSError as error:
            raise AssertionError(f"the members don't answer: {error}") from error

    control = f"127.0.0.1:{fleet.control_port}"
    with subprocess.Popen([program, fleet.file, fleet.address, control], stdin=subprocess.DEVNULL) as process:
        try:
            eventually(answers, within=60)
            yield
        finally:
            process.kill()
