"""Destroys the volumes of the demo's cluster."""

from collections.abc import Sequence

from e2e.support.clusters import EtcdCluster
from e2e.support.kube import Json
from e2e.support.waiting import eventually


def lose_majority(orders: EtcdCluster) -> dict[str, str]:
    """Delete the claims and Pods of all members but the leader, and return the output of each command."""
    leader = orders.status()["leader"]
    return lose(orders, [name for name in orders.members() if name != leader])


def lose(orders: EtcdCluster, lost: Sequence[str]) -> dict[str, str]:
    """Delete the claims and Pods of these members, and return the output of each command."""
    commands = (("delete", "pvc", *lost, "--wait=false"), ("delete", "pod", *lost, "--now"))
    option = f"--namespace={orders.namespace}"
    return {f"kubectl {' '.join(command)}": orders.kube.kubectl(*command, option).strip() for command in commands}


def recovery(orders: EtcdCluster, *, left: int = 1) -> Json:
    """Wait until `status.recovery` reports that only `left` members have their data, and return it."""

    def reported() -> Json:
        found: Json = orders.status()["recovery"]
        assert found["plan"].count("claim gone") == len(orders.members()) - left, found["plan"]
        return found

    return eventually(reported)
