"""The guards of maintenance (docs/adr/0017-maintenance.md)."""

from tests.mutants.mutation import mutations

ALL = (
    *mutations(
        "plan/rules/defragmentation.py",
        ("maintenance waits for unhealthy members", "{*record.voters} - ready,", "False,"),
        (
            "maintenance waits for a membership change",
            "record.joining or len(record.voters) != state.spec.replicas,",
            "False,",
        ),
        ("maintenance waits for a backup", ": saves,", ": False,"),
        ("maintenance waits for a comparison", ": awaits_comparison(state, membership),", ": False,"),
        ("maintenance waits for a rollout", ": next_restart(state, membership),", ": False,"),
        ("maintenance waits while members differ", ": is_in_doubt(state),", ": False,"),
        (
            "maintenance keeps the Pod of a claim",
            "any(claim_terminating(state, name) for name in record.voters),",
            "False,",
        ),
        ("maintenance begins only without an obstacle", " or space.obstacle(state, membership, need.members)", ""),
        ("maintenance restarts the leader last", "(name == membership.leader, name)", "name"),
        ("maintenance stops after a failure", "if freed <= 0:", "if False:"),
        ("maintenance of space leaves CORRUPT raised", ", only=NO_SPACE", ""),
    ),
    *mutations(
        "plan/facts/space.py",
        (
            "maintenance of one member needs a window",
            " or (len(state.record.voters) == 1 and settings.window is None)",
            "",
        ),
        (
            "maintenance avoids releases with defects",
            "if defect := defragmentation_defect(running_version(version)):",
            "if defect := None:",
        ),
        ("maintenance needs room for the copy", "claim is not None and both >", "False and both >"),
        (
            "maintenance disarms only if all members respond",
            "if absent := sorted(membership.voters.keys() - found.keys()):",
            "if absent := ():",
        ),
        ("maintenance repairs three times a day", "len(recent_repairs(state)) >= REPAIRS_A_DAY", "False"),
        ("maintenance compacts only if allowed", "if compacts and (", "if ("),
    ),
    *mutations(
        "plan/facts/window.py",
        ("maintenance stays in its window", "return now(state) < latest_slot(", "return now(state) > latest_slot("),
    ),
    *mutations(
        "plan/facts/hashes.py",
        ("maintenance counts only trusted members", " & {*hashes.trusted} & ", " & "),
        ("maintenance replaces only if allowed", " or not settings.replace_corrupt", ""),
        ("maintenance replaces one member a week", "_is_recent(state, hashes.repaired_at, ONE_REPAIR_IN)", "False"),
    ),
    *mutations(
        "plan/rules/corruption.py",
        ("maintenance ignores an earlier comparison", " and comparison.after == before", ""),
        ("maintenance distrusts a member that lagged", " if name not in state.observed.findings.lagging", ""),
        ("maintenance trusts only if all voters agree", "if {*compared} >= membership.voters.keys():", "if True:"),
        ("maintenance lets no member join while they differ", "under_way=True", "under_way=False"),
        ("maintenance moves leadership from a damaged member", "if membership.leader in damaged:", "if False:"),
        ("maintenance waits for a lost node while they differ", "set() if record.maintenance.hashes.groups else ", ""),
        ("maintenance keeps a quorum", " if can_remove(membership, name) else None", ""),
        ("maintenance of damage leaves NOSPACE raised", ", only=CORRUPT", ""),
    ),
    *mutations(
        "plan/rules/objects.py",
        (
            "maintenance keeps clients from suspects",
            "        and not state.record.maintenance.hashes.suspects(member)\n",
            "",
        ),
    ),
    *mutations(
        "plan/rules/pods.py",
        ("maintenance doesn't repeat a failed start", " and not turn.started", ""),
        ("maintenance checks each volume", " or state.spec.maintenance is not None", ""),
    ),
    *mutations(
        "act/maintenance.py",
        ("maintenance needs a difference twice", " or groups == before:", " or True:"),
        ("maintenance compares equal compactions", "in hashes.values()}) > 1:", "in hashes.values()}) > 9:"),
    ),
    *mutations(
        "plan/facts/minimum_revision.py",
        ("maintenance gives up a minimum after an acceptance", " or (accepted is not None and at <= accepted)", ""),
    ),
    *mutations(
        "plan/rules/desired_members.py",
        ("maintenance keeps each claim while in doubt", "may_be_needed = is_in_doubt(state) or ", "may_be_needed = "),
        (
            "maintenance gives up a learner while in doubt",
            "joining in membership.learners and is_in_doubt(state):",
            "False:",
        ),
        ("maintenance keeps a volume from an earlier time", ", retain_volume=name in outdated(state)", ""),
    ),
    *mutations(
        "observe/history.py",
        ("maintenance saves only revisions that are on disk", "observed.at - sample[0] >= ON_DISK_AFTER", "True"),
        ("maintenance forgets revisions after a rollback", "        if record.rolled_back:", "        if False:"),
    ),
)
