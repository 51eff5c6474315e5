"""Guards without which etcd could start on data that its version can't read."""

from tests.mutants.mutation import mutations

ALL = (
    *mutations(
        "etcd/versions.py",
        (
            "an upgrade skips no minor version",
            "    if target.minor > lowest.minor + 1:\n",
            "    if target.minor > lowest.minor + 2:\n",
        ),
        (
            "a downgrade skips no minor version for any member",
            "    if target.minor < highest.minor - 1:\n",
            "    if target.minor < lowest.minor - 1:\n",
        ),
    ),
    *mutations(
        "plan/facts/upgrade_backup.py",
        ("an upgrade needs a new backup", "_is_new(each, now, fresh) and ", ""),
        (
            "an upgrade needs a backup that was restored successfully",
            "return backup.phase is BackupPhase.COMPLETE and tested",
            "return backup.finished",
        ),
    ),
    *mutations(
        "plan/facts/versions.py",
        (
            "a downgrade needs the converted data of every member",
            "            *(status.storage_version for status in membership.statuses.values()),\n",
            "",
        ),
        (
            "a version without an upgrade path is rejected",
            "why = upgrade_path_problem(running, target) or (",
            "why = (",
        ),
        ("an unsafe release is rejected", "(None if target in running else unsafe_version_reason(state))", "None"),
    ),
    *mutations(
        "plan/rules/versions.py",
        (
            "a version for which data was converted is not dropped",
            "        and not is_stored_for(membership, accepted)\n",
            "",
        ),
        (
            "a downgrade waits until all data is converted",
            "if membership is not None and is_lower(membership, asked) and not is_stored_for(membership, asked):",
            "if membership is not None and not record.voters:",
        ),
        (
            "3.7 reads no log with entries of 3.5",
            (
                "if membership is not None and is_higher(membership, asked) and needs_snapshot(oldest, "
                "parse_version(asked)):"
            ),
            "if membership is not None and not record.voters:",
        ),
        (
            "3.7 waits until every member has written a snapshot",
            "        if not _have_snapshots(state):\n            return None\n",
            "",
        ),
        (
            "a new minor version waits for its backup",
            "if record.bootstrapped and (version_blocker(state, membership) is not None or needs_backup(state)):",
            "if record.bootstrapped and version_blocker(state, membership) is not None:",
        ),
    ),
)
