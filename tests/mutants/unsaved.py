"""Guards without which a step would run whose reason is lost if the operator crashes before it saves the status."""

from __future__ import annotations

from tests.mutants.mutation import mutations

ALL = mutations(
    "plan/unsaved.py",
    (
        "nothing runs for a cluster that isn't recorded as bootstrapped",
        "if not state.record.accepts_clients or state",
        "if state",
    ),
    ("nothing runs for a hibernated cluster", "or state.spec.replicas == 0 ", ""),
    (
        "nothing runs if the preconditions fail",
        " or check_preconditions(state) is not None:",
        ":",
    ),
    (
        "only a Pod that has ended is deleted",
        "return state.observed.pods[step.name].finished",
        "return True",
    ),
    (
        "no Secret lets a member start with an empty volume",
        "return not may_bootstrap(state, step.name)",
        "return True",
    ),
    (
        "changes of claims and all other objects wait",
        "        case _:\n            return False\n",
        "        case _:\n            return True\n",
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
)
