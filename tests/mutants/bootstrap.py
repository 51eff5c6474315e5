"""Guards without which a member could start empty under its old ID, or a second cluster could bootstrap."""

from tests.mutants.mutation import mutations

ALL = (
    *mutations(
        "format1/read.py",
        ("an old claim counts as earlier data", "return is_old and", "return False and"),
    ),
    *mutations(
        "plan/facts/bootstrap.py",
        (
            "disabled bootstrap is never enabled again",
            "if restored or bootstrap_disabled(state, member):",
            "if restored:",
        ),
        (
            "no member may start empty while etcd is unreachable",
            "    if isinstance(state.observed.etcd.members, Unknown):\n        return False\n",
            "",
        ),
        (
            "a member that has started may not start empty",
            "if entry is None else not entry.started",
            "if entry is None else True",
        ),
        (
            "a member that was removed from etcd may not start empty",
            "return member in state.record.joining if entry is None else",
            "return True if entry is None else",
        ),
    ),
    *mutations(
        "plan/rules/lifecycle.py",
        ("a cluster with a leader is not bootstrapped again", "    if state.has_leader():\n", "    if not size:\n"),
        (
            "the cluster ID is recorded only once",
            "    if record.bootstrapped or isinstance(agreed, Unknown) or",
            "    if isinstance(agreed, Unknown) or",
        ),
        ("only the recorded members can bootstrap the cluster", " or not state.first_members_agree(agreed):", ":"),
    ),
    *mutations(
        "plan/rules/objects.py",
        (
            "no member gets traffic before bootstrap",
            "        state.record.accepts_clients\n        and not",
            "        not",
        ),
        (
            "a member that may still bootstrap gets no traffic",
            "        and bootstrap_disabled(state, member)\n        and not",
            "        and not",
        ),
        ("a member gets no traffic before its claim is marked", "        and not _is_unmarked(state, member)\n", ""),
        (
            "no new claim hides lost data",
            "if member not in observed.claims and (may_bootstrap(state, member) or state.record.restoring):",
            "if member not in observed.claims:",
        ),
    ),
    *mutations(
        "plan/rules/pods.py",
        (
            "a volume gets no Pod while its last process may still run",
            "state.record.bootstrapped and state.observed.node_of_missing_pod(member) and not may_bootstrap",
            "not state.record.bootstrapped and state.observed.node_of_missing_pod(member) and not may_bootstrap",
        ),
        ("a joining member never bootstraps a cluster", " and member not in record.joining:", ":"),
        (
            "after bootstrap no Pod starts with the initial state `new`",
            "if not record.bootstrapped and record.restore is None and member not in record.joining:",
            "if record.voters:",
        ),
        (
            "no member starts empty after its bootstrap was disabled",
            "if membership is None or not may_bootstrap(state, member):",
            "if membership is None:",
        ),
        (
            "no member starts empty while no quorum responds",
            "if membership is None or not may_bootstrap(state, member):",
            "if membership is not None and not may_bootstrap(state, member):",
        ),
    ),
    *mutations(
        "plan/rules/preconditions.py",
        (
            "a lost record is not replaced while objects exist",
            "if not (state.record.voters or state.record.pending_cleanup or state.record.is_guest) and remains:",
            "if not state.record.voters and not remains:",
        ),
        (
            "a cluster that lost its ID is not bootstrapped again",
            "if proof and not state.record.accepts_clients:",
            "if proof and state.record.accepts_clients:",
        ),
        (
            "volumes of an earlier cluster are looked for until bootstrap",
            "    if state.record.bootstrapped:\n        return None\n    known",
            "    if state.record.voters:\n        return None\n    known",
        ),
        (
            "a Secret with disabled bootstrap proves the bootstrap",
            "if state.record.restore is None and name not in given_up and bootstrap_disabled(state, name):",
            "if not name:",
        ),
    ),
    *mutations(
        "plan/state.py",
        ("a name in use is not reused", "            if name not in used:\n", "            if name:\n"),
    ),
    *mutations(
        "startcheck/peers.py",
        (
            "a slow start check waits for each peer's answer",
            "        answer = answers.get()\n        heard.add(answer.peer)",
            "        answer = answers.get(timeout=PEER_TIMEOUT)\n        heard.add(answer.peer)",
        ),
        ("a quorum confirms that a member hasn't started", " and self._has_quorum():", ":"),
    ),
)
