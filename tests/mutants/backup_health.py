"""Guards without which BackupHealthy would be true, or a restore would go on, although data is missing."""

from __future__ import annotations

from tests.mutants.mutation import mutations

ALL = (
    *mutations(
        "plan/facts/running_backups.py",
        ("a restore doesn't wait for a backup that fails", "not each.message and ", ""),
        ("a restore doesn't wait for one backup after another", "(earlier and backup", "(backup"),
    ),
    *mutations(
        "plan/facts/restore.py",
        ("a cluster with a path never starts empty", "if settings.path is not None:", "if False:"),
        (
            "no cluster starts empty while a backup is running",
            " or awaited_backup(state.observed, requested_path(state, settings))",
            "",
        ),
        ("an answer from before a running backup doesn't count", "if pod.meta.deleting:", "if False:"),
    ),
    *mutations(
        "plan/rules/restore.py",
        ("a restore waits for a running backup", "awaited := awaited_backup(state.observed, path)", "awaited := None"),
    ),
)
