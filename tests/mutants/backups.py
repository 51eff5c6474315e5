"""Guards without which a backup would be missed, taken twice, deleted too early, or started too early."""

from __future__ import annotations

from tests.mutants.mutation import mutations

SCHEDULED = mutations(
    "plan/rules/backups.py",
    ("a cluster that has not bootstrapped is not backed up", " or not state.record.accepts_clients:\n", ":\n"),
    ("each scheduled time has one backup", "if due > _slot(ours[-1])", "if ours"),
    ("two backups of a cluster never overlap", "each.phase is not BackupPhase.WAITING for", "each.phase is None for"),
    ("the latest failed backups are kept", "sorted(failed, key=_slot)[:-KEPT_FAILURES]", "failed"),
    (
        "a suspended schedule creates no backups",
        "settings.schedule is None or settings.suspend",
        "settings.schedule is None",
    ),
    ("a new cluster is backed up at once", "if not ours:  #", "if ours:  #"),
    ("a failed restore test is repeated on the same day", "newest is None or not newest[1] or", "newest is None or"),
    ("an upgrade creates one backup at a time", "not attempts[-1].finished or ", ""),
    (
        "a failed backup before an upgrade is not repeated at once",
        " or _is_recent(attempts[-1], now, RETRY_UPGRADE)",
        "",
    ),
    ("a failed scheduled backup is not repeated at once", " or _is_recent(last, now, RETRY_SCHEDULED)", ""),
    ("only a failed backup is repeated", "last.phase is not BackupPhase.FAILED or ", ""),
    ("a backup with a time in the future does not delay others", " and _slot(each) <= latest", ""),
    (
        "no backup is created for a version that is rejected",
        "return needs_backup(state) and version_blocker(state, state.membership) is None",
        "return needs_backup(state)",
    ),
)

SLOTS = mutations(
    "plan/schedule.py",
    ("clusters start at different times", "now >= latest + delay", "now >= latest"),
    ("a backup is due exactly at its scheduled time", "<= minute)", "< minute)"),
    (
        "no scheduled time is missed when clocks are set back",
        "(minute + CLOCK_CHANGE)",
        "(minute + timedelta(minutes=1))",
    ),
)

UPGRADES = mutations(
    "plan/facts/upgrade_backup.py",
    ("the user can disable backups before upgrades", " or not settings.before_upgrade", ""),
    (
        "a downgrade needs no backup",
        ".minor <= parse_version(accepted).minor",
        ".minor == parse_version(accepted).minor",
    ),
    ("an upgrade needs a new backup", "_is_new(each, now, fresh) and ", ""),
    (
        "an upgrade needs a backup that was restored successfully",
        "return backup.phase is BackupPhase.COMPLETE and tested",
        "return backup.finished",
    ),
    ("an upgrade needs a backup that was created for its version", "if each.version == asked", "if each.version"),
)

TAKEN = mutations(
    "controllers/backup/plan.py",
    (
        "a backup that has ended never starts again",
        "if observed.backup.phase is not None and observed.backup.finished:",
        "if not observed.backup:",
    ),
    (
        "a backup of a deleted cluster is not taken from the next one",
        "if uid is not None and (cluster is None or cluster.meta.uid != uid):",
        "if not observed:",
    ),
    ("two backups of a cluster never run together", "(*observed.running, *_ahead(observed))", "_ahead(observed)"),
    (
        "of several backups that are created together one starts",
        "(*observed.running, *_ahead(observed))",
        "observed.running",
    ),
    ("a paused cluster is not backed up", "    if cluster.spec.paused:\n", "    if not cluster:\n"),
    ("a backup whose result was lost is repeated", "lost = job.manifest is None and job.succeeded", "lost = False"),
    ("a backup does not wait for a lost node", "observed.at - job.pod_ends_by > POD_ENDS_WITHIN", "not job"),
    ("a saved backup is never reported as failed", ' or "path" in observed.status', ""),
    ("the EtcdBackup of a backup in another store is kept", "other.location == job.location and ", ""),
    ("the EtcdBackup of a backup that the store still has is kept", " and not may_have(job.kept, other.meta.name)", ""),
)

ALL = (*SCHEDULED, *SLOTS, *UPGRADES, *TAKEN)
