"""Starts, confirms and follows a rotation of the CAs, as a user does."""

from e2e.support.clusters import EtcdCluster
from e2e.support.kube import Json, Kind
from e2e.support.waiting import eventually
from etcd_operator.api.certificates import RETIRE_CA, ROTATE_CA

_EVERY = 0.1
"""Seconds between two looks at the status."""


def request_rotation(cluster: EtcdCluster, value: str) -> None:
    """Ask for new CAs."""
    _annotate(cluster, ROTATE_CA, value)


def awaits_confirmation(cluster: EtcdCluster) -> str:
    """Wait until applications must reload their Secret, and return the ID of the rotation."""

    def check() -> str:
        status = cluster.status()
        rotation: Json = status["certificates"].get("rotation", {})
        assert rotation.get("needsConfirmation"), f"{rotation}: {status['plan']}"
        return str(rotation["id"])

    return eventually(check, every=_EVERY)


def complete_rotation(cluster: EtcdCluster, rotation: str) -> None:
    """Confirm the rotation with this ID, and wait until it has ended."""
    _annotate(cluster, RETIRE_CA, rotation)

    def check() -> None:
        status = cluster.status()
        assert "rotation" not in status["certificates"], f"{status['certificates']}: {status['plan']}"

    eventually(check, every=_EVERY)


def _annotate(cluster: EtcdCluster, key: str, value: str) -> None:
    cluster.kube.patch(Kind.CLUSTER, cluster.namespace, cluster.name, {"metadata": {"annotations": {key: value}}})
