"""Guards without which a new cluster could start empty or with the wrong backup."""

from tests.mutants.mutation import mutations

ALL = (
    *mutations(
        "plan/facts/restore.py",
        ("a cluster with a path never starts empty", "if settings.path is not None:", "if False:"),
        (
            "no cluster starts empty while a backup is running",
            " or awaited_backup(state.observed, requested_path(state, settings))",
            "",
        ),
        (
            "only the answer that there is no backup allows an empty start",
            "return recent and found.error_reason == ErrorReason.NOT_FOUND and is_current(state, found)",
            "return recent and is_current(state, found)",
        ),
        (
            "an old answer allows no empty start",
            "recent = is_recent(state, found) and not in_the_future",
            "recent = not in_the_future",
        ),
        (
            "an answer about another bucket allows no empty start",
            "found.error_reason == ErrorReason.NOT_FOUND and is_current(state, found)",
            "found.error_reason == ErrorReason.NOT_FOUND",
        ),
        (
            "a cluster starts empty only if the spec allows it",
            "settings is None or settings.if_missing is not IfMissing.START_EMPTY or found is None",
            "settings is None or found is None",
        ),
        (
            "corrupt data needs the user's consent",
            "if CORRUPT in snapshot.alarms and not settings.accept_corrupt:",
            "if not snapshot and not settings.accept_corrupt:",
        ),
        (
            "an older etcd doesn't start on newer data",
            "replace(running_version(version), patch=0) <= parse_version(asked)",
            "parse_version(asked).minor",
        ),
    ),
    *mutations(
        "plan/rules/restore.py",
        (
            "a volume with all data is kept until the restore is complete",
            "(*state.record.copies, *restored)",
            "state.record.copies",
        ),
        (
            "etcd doesn't start on another backup than was selected",
            "if other := _other_backup(state, restore):",
            "if other := None:",
        ),
        (
            "etcd doesn't start on data of an earlier attempt",
            "if pod is not None and _has_earlier_data(pod):",
            "if False:",
        ),
        (
            "etcd starts only after the Pod has succeeded",
            "pod is None or not pod.succeeded or not is_current(state, pod):",
            "pod is None or not is_current(state, pod):",
        ),
        (
            "etcd starts only on the recorded backup",
            "or not pod.succeeded or not is_current(state, pod):",
            "or not pod.succeeded:",
        ),
        (
            "once clients can connect nothing is restored again",
            "    if record.accepts_clients or not record.voters or _has_completed(record):\n",
            "    if not record.voters:\n",
        ),
        (
            "clients connect only when each write is on two disks",
            "if len(membership.in_quorum) < min(2, state.spec.replicas) or",
            "if not membership.in_quorum or",
        ),
        (
            "the new revision is higher than that of the backup",
            "now if now > revision else revision + CLOCK_WAS_AHEAD",
            "now",
        ),
    ),
)
