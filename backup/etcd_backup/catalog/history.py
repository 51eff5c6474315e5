"""Finds out whether a cluster's data was ever replaced by other data between two of its backups."""

from __future__ import annotations

from datetime import datetime, timedelta
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterable

    from etcd_backup.formats.manifest import Manifest


def in_order(manifests: Iterable[Manifest]) -> list[Manifest]:
    """Return backups oldest first. Those of a replaced cluster come before all of the clusters that replaced it.

    A backup's time is the end of its upload, which may be after a restore.
    """
    by_time = sorted(manifests, key=lambda manifest: manifest.created)
    successors: dict[str, dict[str, datetime]] = {}  # by cluster ID, each with the time of its first backup
    for manifest in by_time:
        for replaced in replaced_ids([manifest]):
            successors.setdefault(replaced, {}).setdefault(manifest.source.cluster_id, manifest.created)

    def place(manifest: Manifest) -> tuple[datetime, int]:
        later = successors.get(manifest.source.cluster_id, {})
        return min([manifest.created, *later.values()]), -len(later)

    return sorted(by_time, key=place)


def replaced_ids(manifests: Iterable[Manifest]) -> set[str]:
    """Return the IDs of the clusters that a restore has replaced, according to these backups."""
    return {each for m in manifests for each in m.replaces_cluster_ids if each != m.source.cluster_id}


def histories(manifests: Iterable[Manifest]) -> list[list[Manifest]]:
    """Group the backups of one cluster, oldest first, into those that continue each other.

    If a cluster's revision has fallen, etcd was started again with an empty or older database. The UID doesn't always
    show that: a cluster that starts again with the same flags gets the same ID. The first backup with another
    `restored_from` continues the earlier ones, since a user has said so. So does one that replaces their cluster ID.
    """
    groups: list[list[Manifest]] = []
    for manifest in in_order(manifests):
        if not groups or _starts_over(groups[-1][-1], manifest):
            groups.append([])
        groups[-1].append(manifest)
    return groups


def _starts_over(before: Manifest, after: Manifest) -> bool:
    """Whether the revision fell, and not only because the two backups were taken at the same time."""
    if after.restored_from not in (None, before.restored_from) or before.source.cluster_id in replaced_ids([after]):
        return False
    began = after.created - timedelta(seconds=after.seconds)
    return after.snapshot.revision < before.snapshot.revision and began > before.created
