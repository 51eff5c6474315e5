"""Finds what the argument PATH means, and tells the user what was passed over."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_backup.catalog.listing import Backup, find, not_replaced
from etcd_backup.errors import (
    DamagedError,
    NotFoundError,
    RefusedError,
)
from etcd_backup.formats.layout import checked_key, checked_path

if TYPE_CHECKING:
    from etcd_backup.cli.console import Console
    from etcd_backup.commands.snapshot_file import SnapshotFile
    from etcd_backup.formats.manifest import Manifest
    from etcd_backup.store.s3 import Store


def folder_of(path: str) -> str:
    """Return a path of backups without the slashes around it; empty for the whole store."""
    path = path.strip("/")
    return checked_path(path, what="the path") if path else ""


def _key(path: str) -> str:
    path = path.strip("/")
    return checked_key(path) if path else ""


def chosen_backup(console: Console, store: Store, path: str) -> Backup:
    """The backup that a path means; a newer one that can't be restored is not skipped silently."""
    chosen, backups = find(store, _key(path))
    for other in not_replaced(backups):
        if other.manifest is None and other is not chosen:
            console.note(f"Warning: {other.problem}")
        elif other.manifest and chosen.manifest and other.manifest.created > chosen.manifest.created:
            console.note(f"Warning: {other.path} is newer, but {other.problem or 'its restore test failed'}")
    return chosen


def backup_or_file(console: Console, store: Store, path: str) -> Backup | SnapshotFile:
    """The backup that a path means, or the snapshot file there; raises NotFoundError if there is neither."""
    try:
        return chosen_backup(console, store, path)
    except (NotFoundError, RefusedError) as error:  # a file may lie next to the backups of a cluster
        from etcd_backup.commands.snapshot_file import SnapshotFile

        stored = store.stat(_key(path)) if _key(path) else None
        if stored is None or (isinstance(error, RefusedError) and not stored.size):  # some stores show folders
            raise
        return SnapshotFile(store, stored)


def readable(backup: Backup) -> Manifest:
    """Return the manifest of a backup whose objects are complete, or raise."""
    if backup.manifest is None and backup.unreadable is not None:
        raise backup.unreadable
    if backup.manifest is None or backup.problem is not None:
        raise DamagedError(f"{backup.path} can't be restored: {backup.problem}")
    return backup.manifest
