"""The guards of restores: plan/facts/restore.py, plan/rules/restore.py and plan/state.py."""

from __future__ import annotations

from tests.mutants.mutation import mutations

CONDITIONS = mutations(
    "plan/facts/restore.py",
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
        "an answer from the future allows no empty start",
        "recent = is_recent(state, found) and not in_the_future",
        "recent = is_recent(state, found)",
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
        "etcd doesn't start on data that the operator could not manage",
        "if snapshot.authentication and state.spec.tls.client is not ClientTLS.MUTUAL:",
        "if snapshot.authentication and not recorded:",
    ),
    (
        "an older etcd doesn't start on newer data",
        "replace(running_version(version), patch=0) <= parse_version(asked)",
        "parse_version(asked).minor",
    ),
    (
        "an older backup is suggested only if etcdutl fails",
        "if pod.failed_container in {RESTORE, DEFRAGMENT}:",
        "if pod.failed_container:",
    ),
    ("a full database is reported before etcd starts", "    if size >= quota:\n", "    if not quota:\n"),
)

STEPS = mutations(
    "plan/rules/restore.py",
    (
        "a volume with all data is kept until the restore is complete",
        "(*state.record.copies, *restored)",
        "state.record.copies",
    ),
    (
        "a volume with all data is kept if another backup is restored",
        "replace(each, retain_volume=True) if each.member in copies else each for",
        "each for",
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
        "a Pod on a lost node isn't waited for",
        "if pod is not None and (is_silent(state, pod) or is_on_lost_node(state, pod)):",
        "if pod is not None and is_silent(state, pod):",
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
        "members are not given up while a quorum responds",
        "    if state.membership is not None:\n        return None\n    for member",
        "    for member",
    ),
    (
        "clients connect only when each write is on two disks",
        "if len(membership.in_quorum) < min(2, state.spec.replicas) or",
        "if not membership.in_quorum or",
    ),
    (
        "clients connect only when etcd accepts writes",
        "or membership is None or state.observed.etcd.alarms:",
        "or membership is None:",
    ),
    (
        "alarms of a running cluster are not cleared",
        "if record.restore is None or record.accepts_clients or membership is None or membership.leader is None:",
        "if record.restore is None or membership is None or membership.leader is None:",
    ),
    (
        "the new revision is higher than that of the backup",
        "now if now > revision else revision + CLOCK_WAS_AHEAD",
        "now",
    ),
)

OLD_STATUS = mutations(
    "plan/state.py",
    ("a restore continues from an old status", "- joining == recorded", "== recorded"),
    ("an old status allows no unrecorded members", "- joining == recorded", "- joining >= recorded"),
)

PODS = mutations(
    "plan/restore_pods.py",
    ("a Pod that may still run is not deleted by force", "grace=0 if pod.succeeded else None", "grace=0"),
)

ALL = (*PODS, *CONDITIONS, *STEPS, *OLD_STATUS)
