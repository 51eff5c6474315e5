"""Destroys the volumes of a majority of the demo's cluster, and restores it from the one that is left."""

from e2e.support.clusters import EtcdCluster
from e2e.support.kube import Json
from e2e.support.waiting import eventually


def lose_majority(orders: EtcdCluster) -> dict[str, str]:
    """Delete the claims and Pods of all members but the leader, and return the output of each command."""
    leader = orders.status()["leader"]
    lost = [name for name in orders.members() if name != leader]
    commands = (("delete", "pvc", *lost, "--wait=false"), ("delete", "pod", *lost, "--now"))
    option = f"--namespace={orders.namespace}"
    return {f"kubectl {' '.join(command)}": orders.kube.kubectl(*command, option).strip() for command in commands}


def recovery(orders: EtcdCluster) -> Json:
    """Wait until `status.recovery` reports that only one member has its data, and return it."""

    def reported() -> Json:
        found: Json = orders.status()["recovery"]
        assert found["plan"].count("claim gone") == len(orders.members()) - 1, found["plan"]
        return found

    return eventually(reported)
