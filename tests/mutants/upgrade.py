"""Guards without which members would run a version to which there is no safe way."""

from __future__ import annotations

from tests.mutants.mutation import mutations

UPGRADE_PATHS = mutations(
    "etcd/versions.py",
    (
        "an upgrade skips no minor version",
        "    if target.minor > lowest.minor + 1:\n",
        "    if target.minor > lowest.minor + 2:\n",
    ),
    (
        "all members run the release that an upgrade requires",
        " and lowest < REQUIRED_BEFORE_UPGRADE[target.minor]:",
        " and highest < REQUIRED_BEFORE_UPGRADE[target.minor]:",
    ),
    (
        "a downgrade is possible only if members can be upgraded again",
        "    if target.minor < lowest.minor and target < REQUIRED_BEFORE_UPGRADE[highest.minor]:\n",
        "    if not running:\n",
    ),
    (
        "a downgrade skips no minor version for any member",
        "    if target.minor < highest.minor - 1:\n",
        "    if target.minor < lowest.minor - 1:\n",
    ),
)

UPGRADE = (
    *mutations(
        "plan/rules/upgrades.py",
        (
            "the previous version is kept while a member does not respond",
            "all_serve and running == {minor_version(record.target_version)}",
            "running == {minor_version(record.target_version)}",
        ),
        (
            "the previous version is kept while a member runs it",
            "all_serve and running == {minor_version(record.target_version)}",
            "all_serve",
        ),
        (
            "a previous release of the same minor version is kept",
            "        or minor_version(record.previous_version) == minor_version(record.target_version)\n",
            "",
        ),
        (
            "a rejected version is not recorded",
            "if record.bootstrapped and (version_blocker(state, membership) is not None or needs_backup(state)):",
            "if record.bootstrapped and needs_backup(state):",
        ),
        (
            "a new minor version waits for its backup",
            "if record.bootstrapped and (version_blocker(state, membership) is not None or needs_backup(state)):",
            "if record.bootstrapped and version_blocker(state, membership) is not None:",
        ),
    ),
    *mutations(
        "plan/facts/versions.py",
        ("without a quorum the way back is open", "return None if _is_rollback(state) else f", "return f"),
        (
            "without a quorum no other version is accepted",
            "return None if _is_rollback(state) else f",
            "return None if state else f",
        ),
        (
            "without a quorum the previous version can be requested",
            "return asked == record.previous_version or same",
            "return same",
        ),
        (
            "without a quorum another release can be requested",
            "return asked == record.previous_version or same",
            "return asked == record.previous_version",
        ),
        (
            "a release with which the first member fails can be changed at once",
            "[*running, parse_version(record.target_version)] if record.target_version is not None else running",
            "running",
        ),
        (
            "a version without an upgrade path is rejected",
            "why = upgrade_path_problem(running, target) or (",
            "why = (",
        ),
        (
            "an unsafe release is rejected",
            "(None if target in running else unsafe_version_reason(state))",
            "None",
        ),
        (
            "an unsafe release that a member still runs can be requested",
            "(None if target in running else unsafe_version_reason(state))",
            "unsafe_version_reason(state)",
        ),
        ("the user can allow an unsafe release", "return None if asked.allow_unsafe_version else", "return"),
        (
            "another minor version waits until the cluster is in order",
            "    return _unready(state, membership)\n\n\ndef",
            "    return None\n\n\ndef",
        ),
        (
            "another release and the way back don't wait for members",
            "    if min(begun).minor <= target.minor <= max(begun).minor:\n        return None\n",
            "",
        ),
        (
            "another minor version waits until all members serve",
            "    if missing:\n",
            "    if missing and not record.voters:\n",
        ),
        (
            "another minor version waits for joining and leaving members",
            "    if membership.learners or membership.unmanaged or record.joining or record.removing is not None:\n",
            "    if not record.voters:\n",
        ),
        ("another minor version waits until there is no alarm", " if alarms else None", " if not state else None"),
    ),
)

SNAPSHOTS = mutations(
    "plan/rules/upgrades.py",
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
        "a member without a Pod has written no snapshot",
        "(pod := state.observed.pods.get(name)) is not None and not state.changed_settings(pod)",
        "(pod := state.observed.pods.get(name)) is None or not state.changed_settings(pod)",
    ),
    (
        "the oldest log version is the lowest one that ever ran",
        "return min(parse_version(record.oldest_log_version), parse_version(asked))",
        "return parse_version(asked)",
    ),
    (
        "an unknown log version stays unknown after bootstrap",
        "return None if record.bootstrapped else parse_version(asked)",
        "return parse_version(asked)",
    ),
    (
        "members write no more snapshots if the new version needs none",
        "if record.force_snapshots and _needs_no_snapshots(state):",
        "if record.force_snapshots and not record.voters:",
    ),
    (
        "members write no more snapshots if the version is rejected",
        (
            "or upgrade_path_problem([parse_version(running)], target) is not None\n"
            "        or unsafe_version_reason(state) is not None"
        ),
        "",
    ),
)

DOWNGRADE = (
    *mutations(
        "plan/rules/upgrades.py",
        (
            "a record without a version gets the running one",
            "    if record.bootstrapped and record.target_version is None:\n",
            "    if not record:\n",
        ),
        (
            "a lower version that no member runs any more is dropped",
            "    if _is_obsolete(state, membership, accepted):\n",
            "    if not accepted:\n",
        ),
        (
            "a lower version is kept if a member without an answer may run it",
            "        all(_is_down(state, name) for name in unheard)\n        and is_lower",
            "        is_lower",
        ),
        (
            "a lower version with which a member fails is dropped",
            "        all(_is_down(state, name) for name in unheard)\n        and is_lower",
            "        not unheard\n        and is_lower",
        ),
        (
            "a version that no member runs yet is dropped for a third one",
            "    if _is_superseded(state, membership, accepted):\n",
            "    if not accepted:\n",
        ),
        (
            "a version is kept if a member without an answer may run it",
            (
                "membership.serving >= {*state.record.voters, *membership.voters} and minor_version(accepted) not in "
                "begun"
            ),
            "minor_version(accepted) not in begun",
        ),
        ("a version that a member runs is not dropped for a third one", "begun = {*running, ", "begun = {"),
        (
            "another release of the recorded version is no third version",
            "begun = {*running, minor_version(state.observed.cluster.spec.version)}",
            "running",
        ),
        (
            "a member that is about to start again may run the lower version",
            "pod.problem is not None and not (pod.running or pod.etcd_just_exited)",
            "pod.problem is not None and not pod.running",
        ),
        (
            "a version is not dropped for a failing injected container",
            "pod.problem.cause is Cause.INJECTED:\n        return False\n",
            "pod.problem.cause is Cause.INJECTED:\n        return True\n",
        ),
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
            "data is not converted for a version that is rejected",
            "if is_lower(membership, asked) and version_blocker(state, membership) is None:",
            "if is_lower(membership, asked):",
        ),
        (
            "a conversion that is under way is not started again",
            "    if leader is not None and not prepares:\n",
            "    if leader is not None:\n",
        ),
        (
            "a conversion for another version is cancelled first",
            "    if leader is not None and prepares and prepares != minor:\n",
            "    if leader is not None and prepares and not minor:\n",
        ),
        (
            "a conversion for a version without a safe way is cancelled",
            "*((minor_version(asked),) if possible else ())",
            "minor_version(asked)",
        ),
        (
            "another release does not replace the way back",
            "record.previous_version if within else record.target_version",
            "record.target_version",
        ),
        (
            "a conversion for the recorded version is not cancelled",
            "{minor_version(state.record.target_version or asked), *(",
            "{*(",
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
            "converted data counts only while etcd's downgrade is enabled",
            "            membership.statuses[membership.leader].downgrade_to,\n            *(",
            "            *(",
        ),
        (
            "a member that does not serve clients yet is not ready",
            "ready = membership.remaining & membership.serving",
            "ready = membership.remaining",
        ),
    ),
)

ALL = (*DOWNGRADE, *SNAPSHOTS, *UPGRADE_PATHS, *UPGRADE)
