"""Guards without which changed settings would reach members at the wrong moment or in the wrong order."""

from __future__ import annotations

from tests.mutants.mutation import mutations

STOPPING = mutations(
    "plan/graceful_stop.py",
    (
        "a member stops only after all proxies have stopped its traffic",
        "if not timedelta(0) <= passed < lasting:",
        "if not timedelta(0) <= passed < timedelta(0):",
    ),
    (
        "a lost node is reported if a Pod does not stop",
        'reason if outage is None else f"{reason}; {outage.message}"',
        "reason",
    ),
    (
        "a timestamp in the future does not delay a member's stop",
        "if not timedelta(0) <= passed < lasting:",
        "if not passed < lasting:",
    ),
)

ROLLOUT = (
    *mutations(
        "plan/facts/restarts.py",
        (
            "no member restarts while etcd lists an unmanaged one",
            "if membership.unmanaged or membership.learners or",
            "if membership.learners or",
        ),
        (
            "no member restarts while a learner catches up",
            "if membership.unmanaged or membership.learners or",
            "if membership.unmanaged or",
        ),
        ("no member restarts while another one is being removed", " or state.record.removing is not None:", ":"),
        (
            "a Pod that is starting again waits for its turn",
            "if pod.problem is None or pod.etcd_just_exited or claim_terminating",
            "if pod.etcd_just_exited or claim_terminating",
        ),
        (
            "a Pod whose etcd has just exited waits for its turn",
            "if pod.problem is None or pod.etcd_just_exited or claim_terminating",
            "if pod.problem is None or claim_terminating",
        ),
        (
            "a Pod whose claim is being deleted is not replaced",
            "or pod.etcd_just_exited or claim_terminating(state, pod.member):",
            "or pod.etcd_just_exited:",
        ),
        ("a Pod whose etcd never ran is replaced at once", "    if not pod.etcd_has_run:\n        return True\n", ""),
        (
            "a Pod whose etcd keeps exiting is replaced at once",
            "return failed_often or not _fails_elsewhere(state, pod.member)",
            "return failed_often",
        ),
        (
            "settings with which another member fails are not used at once",
            "return failed_often or not _fails_elsewhere(state, pod.member)",
            "return True",
        ),
        (
            "a member that has failed often gets the new settings",
            "return failed_often or not _fails_elsewhere(state, pod.member)",
            "return not _fails_elsewhere(state, pod.member)",
        ),
        (
            "failures of an injected container are no failed starts",
            "failed_often = pod.restarts >= MAX_FAILED_STARTS and pod.problem.cause is not Cause.INJECTED",
            "failed_often = pod.restarts >= MAX_FAILED_STARTS",
        ),
        (
            "new settings are doubted only if a member fails with them",
            "return any(not pod.etcd_ready and not state.changed_settings(pod) for pod in others)",
            "return any(not pod.etcd_ready for pod in others)",
        ),
        (
            "new settings are not doubted for an injected container",
            "return any(not pod.etcd_ready and not",
            "return any(not pod.ready and not",
        ),
        (
            "a Pod whose etcd runs waits for its turn",
            "if pod.running or node_outage(state, pod.member) is not None:",
            "if node_outage(state, pod.member) is not None:",
        ),
        (
            "a Pod on a node that is cut off waits for its turn",
            "if pod.running or node_outage(state, pod.member) is not None:",
            "if pod.running:",
        ),
        (
            "a member on a node that is cut off does not restart",
            " or node_outage(state, name) is None)\n    }",
            " or True)\n    }",
        ),
        (
            "an injected container has time to become ready",
            " and state.observed.at - since >= INJECTED_READY_WITHIN",
            "",
        ),
        (
            "members that clients can't reach restart although none is ready",
            " or (hidden and _is_back(membership, name))",
            "",
        ),
        (
            "a member that clients can't reach restarts before others",
            "        not not_ready_reason(state, pod),\n",
            "        False,\n",
        ),
        (
            "traffic does not stop early for a member that clients can't reach",
            "pod is None or bool(not_ready_reason(state, pod)) or node_outage",
            "pod is None or node_outage",
        ),
        (
            "traffic does not stop early for a member that is cut off",
            " or node_outage(state, name) is not None\n    return _is_back",
            "\n    return _is_back",
        ),
        (
            "a member does not restart while its claim is being deleted",
            "        and not claim_terminating(state, name)\n",
            "",
        ),
        (
            "no member gets a quota below the size of the database",
            "        and (too_large_database(state, membership, name) is None or names == _DEFRAGMENTS)\n",
            "",
        ),
        (
            "a member that doesn't respond restarts only with a healthy quorum",
            "return len(membership.in_quorum) >= quorum(membership.size)",
            "return bool(membership.in_quorum)",
        ),
        ("an unhealthy member restarts without waiting for others", " and member in membership.in_quorum)", ")"),
        (
            "an unhealthy member restarts first",
            "        name in membership.in_quorum,\n        not",
            "        name not in membership.in_quorum,\n        not",
        ),
        ("a lost member does not restart", "        and loss(state, name) is None\n", ""),
        (
            "the leader restarts last",
            "        name == membership.leader,\n",
            "        name != membership.leader,\n",
        ),
        (
            "a member without traffic restarts before others",
            "        pod.receives_traffic,\n",
            "        not pod.receives_traffic,\n",
        ),
        (
            "the next restart waits until the previous Pod is ready",
            "pod.ready and pod.receives_traffic and _is_back",
            "pod.receives_traffic and _is_back",
        ),
        (
            "the next restart waits until the previous member has traffic",
            "pod.ready and pod.receives_traffic and _is_back",
            "pod.ready and _is_back",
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
        (
            "a single member can restart",
            "return membership.size == 1 or may_stop",
            "return may_stop",
        ),
        (
            "traffic stops only to the member that restarts next",
            "if membership is None or upcoming is None or upcoming.member != member:",
            "if membership is None or upcoming is None:",
        ),
        (
            "a member whose traffic stopped too early gets it again",
            "return upcoming.may_stop_traffic and quorum_remains",
            "return quorum_remains",
        ),
        (
            "a voter that can't restart gets traffic",
            "may_stop_traffic and quorum_remains(membership, member)",
            "may_stop_traffic",
        ),
        ("no member waits indefinitely without traffic", " and not _waited_long(state, member)", ""),
        ("traffic to a member stops only if another one serves", "(bool(serving) and soon and", "(soon and"),
        (
            "traffic to a member stops only if etcd has the others back",
            "return _is_back(membership, name) and not held_up",
            "return not held_up",
        ),
    ),
    *mutations(
        "plan/rules/rollout.py",
        (
            "a ready member that doesn't respond loses its traffic first",
            "if (others_serve or pod.ready) and pod.receives_traffic",
            "if others_serve and pod.receives_traffic",
        ),
        (
            "an injected container that stops a restart is a blocker",
            " or not_ready_reason(state, pod) for pod in pods",
            " for pod in pods",
        ),
        (
            "a Pod that is already stopping is not deleted again",
            "    if state.observed.pods[member].meta.deleting:\n",
            "    if not member:\n",
        ),
        (
            "a member restarts only when all others serve",
            "    if following.awaited:\n",
            "    if not following.awaited:\n",
        ),
        (
            "a member with a problem is reported as a blocker",
            (
                "    if any(pod.problem is not None or not_ready_reason(state, pod) for pod in pods):\n"
                "        return None\n"
            ),
            "",
        ),
        (
            "a single member restarts without stopping its traffic",
            "others_serve = member in membership.in_quorum and membership.size > 1",
            "others_serve = member in membership.in_quorum",
        ),
        (
            "a leader transfers leadership before it restarts",
            " if pod.member == membership.leader else None",
            " if not pod else None",
        ),
        (
            "a member keeps its traffic until etcd has the others back",
            "    if not following.may_stop_traffic:\n        return _awaiting(state, following)\n",
            "",
        ),
        (
            "a member restarts only after the long traffic stop",
            "return stop_traffic(state, _ACTION, pod, lasting=LONG_TRAFFIC_STOP_DELAY)\n\n\ndef _numbers",
            "return None\n\n\ndef _numbers",
        ),
    ),
)

ALL = (*STOPPING, *ROLLOUT)
