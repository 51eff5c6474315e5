"""Guards without which a restart or a defragmentation could cost the quorum."""

from tests.mutants.mutation import mutations

ALL = (
    *mutations("observe/parse.py", ("a Pod that defragments counts as using its data", " or _has_run(defragment)", "")),
    *mutations("resources/pod.py", ("only the member's own volume is defragmented", " or start.defragment", "")),
    *mutations(
        "plan/rules/pods.py",
        (
            "a failed defragmentation releases no deleted claim",
            "failure or claim_terminating(state, pod.member)",
            "failure",
        ),
    ),
    *mutations(
        "act/dry_runs.py",
        ("a rejected dry run stops no member", "if not fits_instead_of(refusal, old.admitted):", "if not refusal:"),
    ),
    *mutations(
        "plan/facts/rollout.py",
        (
            "members don't all restart at once while a quorum responds",
            "return state.membership is None and all(",
            "return all(",
        ),
        ("members don't all restart at once while one is ready", "        and not pod.etcd_ready\n", ""),
        ("an image with another version reaches only one member", " if name in wrong}", " if wrong}"),
        (
            "no member restarts while a learner catches up",
            "if membership.unmanaged or membership.learners or",
            "if membership.unmanaged or",
        ),
        ("no member restarts while another one is being removed", " or state.record.removing is not None:", ":"),
        (
            "settings with which another member fails are not used at once",
            "return failed_often or not _fails_elsewhere(state, pod.member)",
            "return True",
        ),
        (
            "a member that doesn't respond restarts only with a healthy quorum",
            "return len(membership.in_quorum) >= quorum(membership.size)",
            "return bool(membership.in_quorum)",
        ),
        (
            "the next restart waits until the previous member has caught up",
            "name in membership.remaining and membership.caught_up(name)",
            "name in membership.remaining",
        ),
        (
            "the next restart waits until the previous member is healthy",
            "name in membership.remaining and membership.caught_up(name)",
            "membership.caught_up(name)",
        ),
        (
            "a healthy member restarts only if a quorum remains",
            "or may_stop(membership.size, len(membership.remaining | {member}))",
            "or bool(membership.size)",
        ),
    ),
    *mutations(
        "plan/rules/defragmentation.py",
        ("a defragmentation waits for unhealthy members", "{*record.voters} - ready,", "False,"),
        (
            "a defragmentation waits for a membership change",
            "record.joining or len(record.voters) != state.spec.replicas,",
            "False,",
        ),
        ("a defragmentation stops after a failure", "if freed <= 0:", "if False:"),
    ),
    *mutations(
        "plan/rules/pods.py",
        (
            "members on nodes that may be cut off don't restart at once",
            "all_fail(state) and all(node_is_back(state, name) for name in state.record.voters)",
            "all_fail(state)",
        ),
    ),
    *mutations(
        "plan/rules/rollout.py",
        (
            "a member restarts only when all others serve",
            "    if following.awaited:\n",
            "    if not following.awaited:\n",
        ),
    ),
)
