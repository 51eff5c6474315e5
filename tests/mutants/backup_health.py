"""Guards without which BackupHealthy would be true, or a restore would go on, although data is missing."""

from __future__ import annotations

from tests.mutants.mutation import mutations

_AGENT = "../backup/etcd_backup"

ALL = (
    *mutations(
        f"{_AGENT}/console.py",
        ("a long lineage doesn't cut off a report", "if len(_line(short)) > LARGEST:", "if False:"),
    ),
    *mutations(
        f"{_AGENT}/compare.py",
        ("a mismatch of hashes must repeat", "mismatches >= _MISMATCHES", "mismatches"),
        (
            "only hashes of one compaction are compared",
            "(theirs.revision, theirs.compacted) != (ours.revision, ours.compacted)",
            "False",
        ),
        ("a member with other hashes gives no backup", " and len(found.agreeing) >= len(found.differing)", ""),
        ("a member without hashes is the last choice", "bool(found.agreeing) and ", ""),
        ("a member without hashes doesn't settle a mismatch", "if not mismatches:", "if True:"),
        ("a source has the hashes of the majority", "2 * (len(agreeing) + 1) > len(others) + 1", "agreeing"),
    ),
    *mutations(
        f"{_AGENT}/lineage.py",
        ("a restore hides no cluster that was used", " - others - used", " - others"),
        (
            "a source with a high revision hides no cluster that was used",
            "_NEARLY_EMPTY = 1000",
            "_NEARLY_EMPTY = 2**62",
        ),
        ("a dismissed cluster that takes turns is reported", "replacing[-2:]", "replacing[-1:]"),
        ("a dismissed cluster that has stopped is passed over", "replacing[-2:]", "replacing"),
        (
            "a restore hides no cluster from before its source",
            "not began < each.created <= ended",
            "each.created > ended",
        ),
        ("a restore hides no cluster that was restored", " or each.restored_from or", " or"),
    ),
    *mutations(
        f"{_AGENT}/predecessors.py",
        ("a name of an earlier cluster isn't used again", "if each.name == path.name]", "if False]"),
        ("only the lineage is inherited", "(lineage(manifest.path.uid, manifests) & others)", "others"),
    ),
    *mutations(
        f"{_AGENT}/audit.py",
        ("a lost backup doesn't count as tested", " and each.path not in lost]", "]"),
        ("a test counts only for its recipients", " and _keys(each) == keys", ""),
        ("an overwritten backup is lost", "if is_newer else", "if False else"),
        ("nothing is pruned without an answer for the new backup", "(backup.path == path or may", "(may"),
        ("nothing is pruned without an answer for the last tested backup", " or may_be_last_tested)", ")"),
        ("backups aren't lost because the store fails", ">= MOST_UNANSWERED", "< 0"),
    ),
    *mutations(
        "controllers/backup/store_check.py",
        ("a missing audit isn't a clean one", 'found["error"] = job.error or LOST', "pass"),
        ("a pruned backup isn't lost", " and not may_have(audit.unneeded, name)", ""),
    ),
    *mutations(
        "plan/facts/store_check.py",
        ("a failed check of the store clears no finding", " if not check.error), StoreCheck())", "), StoreCheck())"),
    ),
    *mutations(
        "status/backups.py",
        ("backups in another store aren't healthy", "    backups = in_store(observed, backups)\n", ""),
        ("a missing store is reported", "if observed.backup_store is None:", "if False:"),
        ("backups aren't healthy in an unknown store", "if isinstance(observed.backup_store, Unknown):", "if False:"),
        ("backups are healthy only if a restore finds them", "        restore_problems(observed, backups),\n", ""),
        ("backups aren't healthy in an unchecked store", "        unchecked_store(backups),\n", ""),
        (
            "backups aren't healthy while one is stuck",
            "        blocked_backups(observed, backups, missed=ahead.missed),\n",
            "",
        ),
        ("backups aren't healthy by the test of a lost one", "outdated := outdated_test(backups)", "outdated := None"),
    ),
    *mutations(
        "plan/rules/backups.py",
        (
            "the backup after a lost one is tested",
            "if outdated_test(backups) or last_check(backups).lost:",
            "if False:",
        ),
        ("a dismissal causes one backup", "if attempts := [", "if attempts := [] and ["),
        (
            "a retry of a dismissal counts as an attempt",
            'f"{each.meta.name}-".startswith(f"{name}-")',
            "each.meta.name == name",
        ),
    ),
    *mutations(
        "plan/facts/running_backups.py",
        ("a restore in place waits for a running backup", "if each.spec.source == source", "if False"),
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
