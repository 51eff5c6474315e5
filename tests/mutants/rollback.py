"""The guards against data from an earlier time (docs/adr/0016-rollbacks.md)."""

from tests.mutants.mutation import mutations

ALL = (
    *mutations(
        "observe/etcd.py",
        ("a member that was catching up is no rollback", " if again.revision < at_least else None", ""),
        ("a list that may be from a rollback doesn't count", "replace(view, agreed=_or_unknown(again))", "view"),
        ("a member without a quorum shows no rollback", "isinstance(agreed, EtcdError) or (0 if", "(0 if"),
    ),
    *mutations(
        "status/last_known.py",
        ("another cluster's revision shows no rollback", " and each.cluster_id == record.cluster_id", ""),
        ("an accepted rollback isn't found again", " if not _is_given_up(each, cluster))", ")"),
        ("a held member's revision shows no second rollback", " or name in record.superseded", ""),
    ),
    *mutations(
        "plan/facts/rollback.py",
        ("only the right annotation accepts a rollback", "== timestamp(rollback.since)", "is not None"),
        ("new writes withdraw no rollback", " and {*rollback.behind} <= behind(state).keys()", ""),
        ("an old member list makes no quorum in a rollback", "max(len(state.record.voters), 0 if", "max(0, 0 if"),
        ("a rollback stays when the revision catches up", "rollback or _detected(state)", "_detected(state)"),
        ("a rollback holds no member that the quorum needs", " if len(lacking) >= _quorum(state) else set()", ""),
        (
            "one damaged member is no rollback",
            " or _is_confirmed(state):",
            ":",
        ),
    ),
    *mutations(
        "plan/rollback.py",
        ("a rollback stops traffic", "(record.rolled_back or name in (*record.held, *lacking))", "False"),
        ("a rollback stops the newer member", "name in record.held and may_run", "False and may_run"),
        ("a rollback stops a member whose gate is gone", " or pod.node is not None", ""),
        ("a rollback keeps the Pod that keeps a claim", " and not claim_terminating(state, name)", ""),
        ("a rollback keeps the newer claim", "stops or _retain_held_claims(state)", "stops"),
    ),
    *mutations(
        "plan/planner.py",
        ("nothing is decided during a rollback", "    contain_rollback,\n", ""),
    ),
    *mutations(
        "plan/rules/objects.py",
        ("no member gets traffic during a rollback", "        and not state.record.rolled_back\n", ""),
        (
            "a member with a rollback of its own gets no traffic",
            "(*state.record.held, *behind(state))",
            "state.record.held",
        ),
    ),
    *mutations(
        "plan/rules/pods.py",
        (
            "the newer member doesn't start after a rollback",
            "_gated(body) if member in state.record.held else body",
            "body",
        ),
    ),
    *mutations(
        "plan/facts/in_place.py",
        ("the history before an accepted rollback is no source", "        if name not in given_up\n", ""),
        ("a rollback can be restored from its volumes", " and not state.record.rolled_back", ""),
    ),
    *mutations(
        "plan/in_place/volumes.py",
        (
            "after a rollback the newer volume beats a later term",
            "return log.revision * is_newer, log.term",
            "return log.term",
        ),
        ("after a rollback a majority of the volumes isn't enough", " and rollback is None and len(", " and len("),
    ),
    *mutations(
        "controllers/backup/plan.py",
        ("no backup starts during a rollback", "    if cluster.record.rolled_back:", "    if False:"),
        ("no backup is pruned during a rollback", "if is_wrong and not job.ended", "if False"),
    ),
)
