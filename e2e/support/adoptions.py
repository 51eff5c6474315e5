"""A user who takes an adoption from one phase to the next with the commands that the plugin prints."""

import shlex
import subprocess
from functools import partial

from e2e.cluster import binaries
from e2e.support.clusters import EtcdCluster
from e2e.support.kube import Kube
from e2e.support.plugin import TIMEOUT, Plugin
from e2e.support.waiting import eventually


def adopt(kube: Kube, namespace: str, *arguments: str) -> str:
    """Run `kubectl etcd adopt`, and return its standard output."""
    return _run(kube, ["kubectl", "etcd", "adopt", f"--namespace={namespace}", *arguments])


def awaits(cluster: EtcdCluster, action: str) -> None:
    """Wait until `action` is the user's next step."""

    def check() -> None:
        status = cluster.status()
        assert status["adoption"].get("next", {}).get("action") == action, (status["adoption"], status["plan"])

    eventually(check, every=0.1)


def follow_advice(cluster: EtcdCluster, action: str) -> None:
    """Wait until the status asks for `action`, and run the first command that `kubectl etcd why` prints."""
    awaits(cluster, action)
    why = _run(cluster.kube, ["kubectl", "etcd", "why", cluster.name, f"--namespace={cluster.namespace}"], check=False)
    advice = why.partition("Adoption: ")[2].partition("$ ")[2].partition("\n")[0]
    assert advice, why
    _run(cluster.kube, shlex.split(advice))


def finish(cluster: EtcdCluster) -> None:
    """Finish the adoption, and stop each of three old members when the status asks for it."""
    follow_advice(cluster, "Finish")
    stop_old_members(cluster)


def stop_old_members(cluster: EtcdCluster) -> None:
    """The same for an adoption that is already draining."""

    def are_listed(count: int) -> None:
        members = cluster.status()["adoption"]["members"]
        assert sum(each["state"] != "Removed" for each in members) == count, members

    for left in (3, 2, 1):
        eventually(partial(are_listed, left))
        follow_advice(cluster, "StopMember")
    awaits(cluster, "RemoveField")


def _run(kube: Kube, command: list[str], *, check: bool = True) -> str:
    environment = Plugin(kube.kubeconfig).environment()
    environment["PATH"] += f":{binaries.ensure('etcdctl').parent}"
    done = subprocess.run(command, env=environment, capture_output=True, text=True, timeout=TIMEOUT, check=False)
    assert not (check and done.returncode), f"{shlex.join(command)}:\n{done.stdout}{done.stderr}"
    return done.stdout
