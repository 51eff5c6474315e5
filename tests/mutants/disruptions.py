"""Guards without which two disruptions could happen at once, or a decision could be lost."""

from tests.mutants.mutation import mutations

ALL = (
    *mutations(
        "plan/disruptions.py",
        ("no member restarts while etcd's members change", "proposal.steps or ", ""),
        ("no member restarts while etcd converts its data", " or proposal.under_way", ""),
        ("a rule that only waits holds up no other", "if proposal.steps or proposal.under_way:", "if proposal:"),
        (
            "changes of etcd's members come before restarts",
            "    reconfigure,\n    prepare_downgrade,\n    repair_no_space,\n    restart_next,\n",
            "    restart_next,\n    reconfigure,\n    prepare_downgrade,\n    repair_no_space,\n",
        ),
    ),
    *mutations(
        "plan/check.py",
        ("a change of the record is not lost among other plans", "changes[0].record if changes else ", ""),
        ("the shortest requeue time counts", "requeue_after=min(", "requeue_after=max("),
        ("a second change of the record is rejected", "len(changes) > 1", "False"),
        ("a second disruption is rejected", "len(found) > 1", "False"),
        ("stopping traffic is a disruption", "return stops_traffic(step.patch)", "return False"),
        ("stopping a healthy voter is a disruption", "step.name in state.membership.in_quorum", "False"),
        ("hibernation is one disruption", "found[:1] if plan.action in STOPS_THE_CLUSTER else found", "found"),
    ),
    *mutations(
        "resources/settings.py",
        ("a setting that a Pod's annotation lacks rolls out", "then = _defaults(spec) | then", "pass"),
    ),
)
