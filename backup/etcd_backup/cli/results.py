"""How several commands show a backup and its restore test."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from etcd_backup.catalog.listing import Backup
    from etcd_backup.formats.manifest import RestoreTest


def document_of(backup: Backup) -> dict[str, Any]:
    """A backup for machines: its manifest, and what is known about it."""
    return {
        "path": str(backup.path),
        "state": backup.state.value,
        "problem": backup.problem,
        "manifest": backup.manifest and backup.manifest.to_json(),
        "restoreTest": backup.test and backup.test.to_json(),
    }


def served(test: RestoreTest) -> str:
    """Return the sentence about a test that has passed."""
    return f"Restored in {test.restore_seconds:.1f} s: etcd {test.etcd_version} serves its {test.keys} keys"
