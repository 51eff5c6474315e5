"""Builders for manifests and backups."""

from __future__ import annotations

from datetime import UTC, datetime
from typing import Any

from etcd_backup.catalog.listing import Backup
from etcd_backup.formats.layout import BackupPath
from etcd_backup.formats.manifest import DataObject, Manifest, RestoreTest, Snapshot, Source


def manifest(
    name: str = "20261217-060000", *, cluster: str = "shop/orders", uid: str = "a1", revision: int = 42, **changes: Any
) -> Manifest:
    """Return a manifest. If `name` is a time, it is also the time of creation."""
    try:
        created = datetime.strptime(name, "%Y%m%d-%H%M%S").replace(tzinfo=UTC)
    except ValueError:
        created = datetime(2026, 12, 17, 6, tzinfo=UTC)
    fields: dict[str, Any] = {
        "path": BackupPath(cluster, uid, name),
        "created": created,
        "seconds": 1.5,
        "snapshot": Snapshot(size=20512, sha256="5a", revision=revision),
        "data": DataObject(file="snapshot-0a.db.zst", size=2000, sha256="da"),
        "source": Source("https://10.0.0.7:2379", "c1", "8e", "3.6.18"),
    }
    return Manifest(**{**fields, **changes})


def backup(name: str, test: str = "", *, problem: str | None = None, **changes: Any) -> Backup:
    """Return a backup whose restore test has "passed" or "failed", or that has none."""
    described = manifest(name, **changes)
    result = RestoreTest(sha256="da", passed=test == "passed", message="", tested=described.created) if test else None
    return Backup(described.path, described, result, problem)
