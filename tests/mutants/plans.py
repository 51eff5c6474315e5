"""Guards without which two disruptions could happen at once, or a step could run before its decision is saved."""

from tests.mutants.mutation import mutations

ALL = (
    *mutations(
        "plan/check.py",
        ("a change of the record is not lost among other plans", "changes[0].record if changes else ", ""),
        ("a second disruption is rejected", "len(found) > 1", "False"),
        ("stopping traffic is a disruption", "return stops_traffic(step.patch)", "return False"),
        ("stopping a healthy voter is a disruption", "step.name in state.membership.in_quorum", "False"),
    ),
    *mutations(
        "plan/disruptions.py",
        ("no member restarts while etcd's members change", "proposal.steps or ", ""),
    ),
    *mutations(
        "plan/planner.py",
        (
            "preconditions are checked before all other rules",
            "    check_preconditions,\n    record_cluster_id,\n",
            "    record_cluster_id,\n    check_preconditions,\n",
        ),
        (
            "a decision is saved before any step runs",
            "            return replace(checked(state, [decision]), blocked=decision.blocked + against)\n",
            "            break\n",
        ),
    ),
    *mutations(
        "plan/unsaved.py",
        (
            "nothing runs for a cluster that isn't recorded as bootstrapped",
            "if not state.record.accepts_clients or state",
            "if state",
        ),
        ("nothing runs if the preconditions fail", " or check_preconditions(state) is not None:", ":"),
        ("only a Pod that has ended is deleted", "return state.observed.pods[step.name].finished", "return True"),
        (
            "no Secret lets a member start with an empty volume",
            "return not may_bootstrap(state, step.name)",
            "return True",
        ),
        (
            "a member that etcd has removed gets no Pod",
            "return not removed and not may_bootstrap(state, member)",
            "return not may_bootstrap(state, member)",
        ),
        (
            "no Pod starts with an empty volume",
            "return not removed and not may_bootstrap(state, member)",
            "return not removed",
        ),
    ),
)
