"""Backs up the cluster of the demo to an S3 server."""

import yaml

from e2e.cluster import Cluster
from e2e.demo.cluster import ORDERS
from e2e.support.clusters import EtcdCluster
from e2e.support.kube import Json, Kind, Kube
from e2e.support.store import Store
from e2e.support.waiting import eventually

SETTINGS: Json = {"backup": {"storeName": "prod", "schedule": "0 * * * *", "continuous": {"interval": "5s"}}}
COMPLETE_WITHIN = 120.0


def _apply(kube: Kube, namespace: str) -> None:
    """Apply the manifest with SETTINGS."""
    manifest = yaml.safe_load(ORDERS.read_text())
    manifest["spec"] |= SETTINGS
    kube.apply(manifest, namespace=namespace)


def take(cluster: Cluster, kube: Kube, namespace: str, name: str) -> None:
    """Turn on backups, and wait until one has passed its restore test. Raises AssertionError with the reason if not."""
    orders, store = EtcdCluster(kube, namespace, name), Store(kube, namespace)
    store.start(cluster)
    _apply(kube, namespace)

    def tested() -> None:
        backups = kube.list(Kind.BACKUP, namespace, fields=f"spec.clusterName={name}")
        results = [each.get("status", {}).get("restoreTest", {}).get("result") for each in backups]
        assert "Passed" in results, [each.get("status") for each in backups]

    eventually(tested, within=COMPLETE_WITHIN)
    orders.becomes("BackupHealthy", "True")
    orders.becomes("ContinuousBackupHealthy", "True", within=COMPLETE_WITHIN)
