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
        ("no backup starts during a rollback", "if emergency := _emergency(cluster):", "if emergency := None:"),
        ("no backup is pruned during a rollback", "if is_wrong and not job.ended", "if False"),
    ),
    *mutations(
        "controllers/probe.py",
        ("a probe notices a rollback", "any(each.revision < at_least for each in statuses) or ", ""),
        ("a probe notices other members", " and {*listed.members} == {*before.members}", ""),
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
        "plan/facts/corruption.py",
        ("only trusted members count toward the majority", "len(trusted & {*group})", "len(group)"),
        ("a trusted minority outvotes no majority", " and 2 * votes >= len(voters)", ""),
        ("a tie of trusted members decides nothing", " and 2 * votes > len(trusted)", ""),
        ("a damaged member is replaced only if the spec allows it", " and state.spec.maintenance.replace_corrupt", ""),
        ("a claim remembers that its member is damaged", "}) | _saved_as(state, DataState.DAMAGED)", "})"),
        ("a member that may have the only right data isn't removed", " and not may_be_needed", ""),
        ("an earlier repair clears no member that is disputed now", " - _saved_as(state, DataState.DISPUTED)", ""),
    ),
    *mutations(
        "plan/facts/hashes.py",
        ("a proof expires", " and is_recent(state, hashes.agreed_at, PROOF_LASTS)", ""),
        (
            "a healthy member leaves only after a comparison",
            "leaving.member if can_answer and is_due else None",
            "None",
        ),
    ),
    *mutations(
        "plan/facts/minimum_revision.py",
        ("a revision that a user has given up doesn't count", " or (accepted and after != accepted.encode())", ""),
    ),
    *mutations(
        "plan/state.py",
        (
            "a member with a quorum of its own doesn't count",
            "        if not state.observed.etcd.is_left_behind(name)\n",
            "",
        ),
    ),
    *mutations(
        "plan/facts/rollback.py",
        ("only the right annotation accepts a rollback", "== timestamp(rollback.since)", "is not None"),
        ("new writes withdraw no rollback", " and {*rollback.behind} <= behind(state).keys()", ""),
        ("a rollback stays when the revision catches up", "rollback or _detected(state)", "_detected(state)"),
    ),
    *mutations(
        "plan/planner.py",
        ("nothing is decided during a rollback", "    contain_rollback,  #", "    #"),
        ("a claim that an emergency has protected stays", "    keep_claims,  #", "    #"),
        ("what is known about a volume is saved", "    with_data_states,  #", "    #"),
    ),
    *mutations(
        "plan/rules/data_state.py",
        ("the last copy stays although its member was removed", " or _voters_lose_their_data(state)", ""),
        ("a rollback keeps every bound claim", "if record.has_old_data:", "if False:"),
    ),
    *mutations(
        "plan/rules/objects.py",
        ("a learner's claim is given up with the lost writes", "given_up += hidden_learners(state)", "pass"),
    ),
    *mutations(
        "plan/facts/rollback.py",
        ("former members' claims are marked before an acceptance", " and _are_claims_marked(state)", ""),
    ),
    *mutations(
        "plan/rollback.py",
        ("a rollback stops traffic", "(record.has_old_data or name in (*record.held, *lacking))", "False"),
        ("a rollback stops the newer member", "name in record.held and may_run", "False and may_run"),
        ("a superseded claim is marked before its member is replaced", "stops or mark_superseded(state)", "stops"),
    ),
    *mutations(
        "plan/rules/hashes.py",
        ("a member that lagged is not trusted", " if name not in state.observed.findings.lagging", ""),
        (
            "members are trusted only if all voters agree",
            "if not {*compared} >= membership.voters.keys():",
            "if False:",
        ),
    ),
    *mutations(
        "plan/rules/corruption.py",
        ("a damaged member loses its clients", "state.membership, _stop_traffic(state)", "state.membership, None"),
        ("a damaged member loses leadership", "membership.leader in outvoted(state)", "False"),
        ("the repair of a damaged member keeps a quorum", " if can_remove(membership, name) else None", ""),
    ),
    *mutations(
        "plan/rules/defragmentation.py",
        ("the repair of NOSPACE leaves CORRUPT raised", ", only=NO_SPACE", ""),
    ),
    *mutations(
        "plan/rules/desired_members.py",
        (
            "each claim is kept while the data is in doubt",
            "    if blocking_emergency(state, Operation.DELETE_CLAIM):",
            "    if False:",
        ),
        ("a volume from an earlier time is kept", "member in outdated(state) or member in state.saved_states", "False"),
        (
            "a claim is kept until a comparison",
            "state.record.accepts_clients and may_have_data(state, name)",
            "False",
        ),
    ),
    *mutations(
        "plan/rules/objects.py",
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
