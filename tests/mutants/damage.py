"""Guards without which damaged or outdated data could win over good data."""

from tests.mutants.mutation import mutations

ALL = (
    *mutations(
        "act/maintenance.py",
        ("a difference of hashes counts only if it repeats", " or groups == before:", " or True:"),
        ("only hashes of the same compaction are compared", "in hashes.values()}) > 1:", "in hashes.values()}) > 9:"),
    ),
    *mutations(
        "controllers/backup/plan.py",
        ("no backup starts during a rollback", "    if cluster.record.rolled_back:", "    if False:"),
        ("no backup is pruned during a rollback", "if is_wrong and not job.ended", "if False"),
    ),
    *mutations(
        "observe/etcd.py",
        ("a list that may be from a rollback doesn't count", "replace(view, agreed=_or_unknown(again))", "view"),
    ),
    *mutations(
        "observe/history.py",
        ("only revisions that are on disk are saved", "observed.at - sample[0] >= ON_DISK_AFTER", "True"),
    ),
    *mutations(
        "plan/facts/hashes.py",
        ("only trusted members count toward the majority", " & {*hashes.trusted} & ", " & "),
        ("a damaged member is replaced only if the spec allows it", " or not settings.replace_corrupt", ""),
    ),
    *mutations(
        "plan/facts/in_place.py",
        ("the history before an accepted rollback is no source", "        if name not in given_up\n", ""),
    ),
    *mutations(
        "plan/facts/rollback.py",
        ("only the right annotation accepts a rollback", "== timestamp(rollback.since)", "is not None"),
        ("new writes withdraw no rollback", " and {*rollback.behind} <= behind(state).keys()", ""),
        ("a rollback stays when the revision catches up", "rollback or _detected(state)", "_detected(state)"),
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
        "plan/planner.py",
        ("nothing is decided during a rollback", "    contain_rollback,\n", ""),
    ),
    *mutations(
        "plan/rollback.py",
        ("a rollback stops traffic", "(record.rolled_back or name in (*record.held, *lacking))", "False"),
        ("a rollback stops the newer member", "name in record.held and may_run", "False and may_run"),
        ("a rollback keeps the newer claim", "stops or _retain_held_claims(state)", "stops"),
    ),
    *mutations(
        "plan/rules/corruption.py",
        ("a member that lagged is not trusted", " if name not in state.observed.findings.lagging", ""),
        ("members are trusted only if all voters agree", "if {*compared} >= membership.voters.keys():", "if True:"),
        ("no member joins while hashes differ", "under_way=True", "under_way=False"),
        ("a damaged member loses leadership", "if membership.leader in damaged:", "if False:"),
        ("the repair of a damaged member keeps a quorum", " if can_remove(membership, name) else None", ""),
    ),
    *mutations(
        "plan/rules/defragmentation.py",
        ("no defragmentation starts while hashes differ", ": is_in_doubt(state),", ": False,"),
        ("the repair of NOSPACE leaves CORRUPT raised", ", only=NO_SPACE", ""),
    ),
    *mutations(
        "plan/rules/desired_members.py",
        ("each claim is kept while the data is in doubt", "may_be_needed = is_in_doubt(state) or ", "may_be_needed = "),
        ("a volume from an earlier time is kept", ", retain_volume=name in outdated(state)", ""),
    ),
    *mutations(
        "plan/rules/objects.py",
        (
            "a member that may be damaged gets no traffic",
            "        and not state.record.maintenance.hashes.suspects(member)\n",
            "",
        ),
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
)
