"""The commands in docs/tutorial.md work as they are written, and print what the page shows.

Only the first step isn't run, because it needs a registry. The scenario sets that step's variables instead.
"""

import os
import re
import secrets
import subprocess
from dataclasses import dataclass
from pathlib import Path

import pytest

from deploy.render import NAMESPACE, ROOT
from e2e.cluster import binaries
from e2e.support.clusters import VERSION
from e2e.support.kube import Kind
from e2e.support.operator import RELEASE, Operator

PAGE = ROOT / "docs/tutorial.md"
TIMEOUT = 600.0

STEPS = dict(re.findall(r"^## \d+\. (.*?)\n(.*?)(?=^## )", PAGE.read_text(), re.MULTILINE | re.DOTALL))
BLOCK = re.compile(r"^```sh\n(.*?)^```\n(?:```text\n(.*?)^```\n)?", re.MULTILINE | re.DOTALL)
"""Commands, and the end of their output if the page shows it."""


@dataclass
class Reader:
    """Follows the steps in order. Each block of commands inherits the variables that the previous block left."""

    variables: dict[str, str]
    saved: Path
    remaining: list[str]

    def follow(self, step):
        """Run the commands of the next step, and return their output."""
        assert step == self.remaining.pop(0)
        return "".join(self._run(commands, shown) for commands, shown in BLOCK.findall(STEPS[step]))

    def _run(self, commands, shown):
        done = subprocess.run(
            ["bash", "-a", "-e", "-o", "pipefail", "-c", f'{commands}env -0 >"$1"', "bash", self.saved],
            cwd=ROOT,
            env=self.variables,
            input="orders\n" if commands.startswith("kubectl etcd restore") else "",
            capture_output=True,
            text=True,
            timeout=TIMEOUT,
            check=False,
        )
        printed = f"{commands}exited with {done.returncode}:\n{done.stdout}{done.stderr}"
        assert done.returncode == 0, printed
        assert done.stdout.endswith(shown), printed
        self.variables = dict(each.split("=", 1) for each in self.saved.read_text().split("\0") if each)
        return done.stdout


@pytest.fixture
def namespace(kube, namespaces):
    """The name of a namespace that doesn't exist yet: the reader creates it."""
    name = f"e2e-tutorial-{secrets.token_hex(3)}"
    namespaces.live.append(name)
    yield name
    namespaces.live.remove(name)
    namespaces.left.append(name)
    kube.kubectl("delete", "namespace", name, "--ignore-not-found", "--wait=false")


@pytest.fixture
def image(cluster, kube, operator):
    """The operator's image. The scenario starts without a running operator, and the usual one returns afterwards."""
    name = operator.image()
    kube.kubectl("delete", "deployment", RELEASE, f"--namespace={NAMESPACE}", "--cascade=foreground", timeout=TIMEOUT)
    yield name
    Operator.install(cluster, kube)


@pytest.fixture
def reader(cluster, image, namespace, tmp_path):
    """A reader who has built the image, and whose nodes can get the public images of etcd and SeaweedFS."""
    cluster.have_etcd(VERSION)
    assert f"image: {cluster.have_store()}\n" in PAGE.read_text()
    first, *remaining = STEPS
    chosen = {"IMAGE": image, "NS": namespace}
    assert re.findall(r"^(\w+)=", STEPS[first], re.MULTILINE) == list(chosen)

    pins = tmp_path / "pins.txt"  # with hashes, pip would demand one for ./plugin as well
    pins.write_text(re.sub(r"\\\n +--hash=\S+ ?", "", (ROOT / "constraints/dev.txt").read_text()))
    machine = {
        "PATH": os.pathsep.join((str(binaries.ensure("kubectl").parent), os.environ["PATH"])),
        "KUBECONFIG": str(cluster.kubeconfig),
        "PIP_CONSTRAINT": str(pins),
    }
    return Reader(os.environ | machine | chosen, tmp_path / "variables", remaining)


def _keys(orders):
    """Return both keys, as an application with the client Secret reads them."""
    with orders.becomes_healthy().etcd() as etcd:
        return etcd.get("/shop/first"), etcd.get("/shop/second")


def _pod_uids(orders):
    return {orders.pod(member)["metadata"]["uid"] for member in orders.members()}


def _connection(orders):
    """Return what applications need to connect."""
    service = orders.kube.get(Kind.SERVICE, orders.namespace, "orders")
    return service["spec"]["clusterIP"], orders.kube.get(Kind.SECRET, orders.namespace, "orders-client")["data"]


@pytest.mark.serial
def test_a_reader_gets_from_the_installation_to_a_restored_cluster(kube, orders, reader):
    reader.follow("Install the operator")
    printed = reader.follow("Create a cluster")
    assert [member in printed for member in orders.members()] == [True] * 3

    reader.follow("Write a key")
    assert _keys(orders) == ("hello", None)
    identities, pods, connection = orders.identities(), _pod_uids(orders), _connection(orders)

    reader.follow("Kill the leader")
    assert _keys(orders) == ("hello", None)
    assert len(_pod_uids(orders) - pods) == 1
    assert orders.identities() == identities

    assert "Passed" in reader.follow("Take a backup")
    assert kube.get(Kind.BACKUP, orders.namespace, "first")["status"]["restoreTest"]["result"] == "Passed"

    printed = reader.follow("Lose the majority")
    assert orders.condition("HasQuorum")["status"] == "False"
    assert [claim["metadata"]["name"] for claim in orders.claims()] == [reader.variables["LEADER"]]
    assert set(re.findall(r"kubectl etcd restore .*(--from-\w+)", printed)) == {"--from-volumes", "--from-backup"}
    assert kube.list(Kind.RESTORE, orders.namespace) == []

    reader.follow("Restore from the surviving volume")
    assert _keys(orders) == ("hello", "world")
    assert _connection(orders) == connection

    reader.follow("Restore from the backup")
    assert _keys(orders) == ("hello", None)

    reader.follow("Undo the restore")
    assert _keys(orders) == (None, "world")

    reader.follow("Clean up")
    assert kube.find(Kind.NAMESPACE, None, orders.namespace) is None
    assert reader.remaining == []
