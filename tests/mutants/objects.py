"""Guards without which etcd would start wrongly, or objects would be deleted too early, too late or never."""

from __future__ import annotations

from tests.mutants.mutation import mutations

MEMBERS = (
    *mutations(
        "plan/rules/pods.py",
        ("a replacement may use the node of the member that it replaces", "leaving=leaving,", "leaving=(),"),
        (
            "a volume gets no Pod while its last process may still run",
            "state.record.bootstrapped and state.observed.node_of_missing_pod(member) and not may_bootstrap",
            "not state.record.bootstrapped and state.observed.node_of_missing_pod(member) and not may_bootstrap",
        ),
        (
            "a member that never started has no last process",
            "state.observed.node_of_missing_pod(member) and not may_bootstrap(state, member):",
            "state.observed.node_of_missing_pod(member):",
        ),
        ("a member that is being removed gets no new Pod", "if not _gets_no_pod(state, member))", ")"),
        (
            "other members get their Pods during a removal",
            "if leaving is None or leaving.member != member or member in state.observed.pods:",
            "if leaving is None or member in state.observed.pods:",
        ),
        (
            "a member that was stopped for its removal may complete a quorum",
            "return state.membership is not None",
            "return True",
        ),
        ("a member that was stopped for its removal stays down", "return state.membership is not None", "return False"),
        (
            "a member on a lost node may get a new Pod",
            "        case RemovalCause.NODE_LOST | RemovalCause.VOLUME_CHANGE:\n            return False",
            "        case RemovalCause.NODE_LOST | RemovalCause.VOLUME_CHANGE:\n            return True",
        ),
        ("a Pod that is already stopping is not deleted again", "if reason and not pod.meta.deleting:", "if reason:"),
        (
            "no Pod is created on a claim that is being deleted",
            "claim is not None and not claim.meta.deleting and",
            "claim is not None and",
        ),
        ("no Pod is created before its Secret", " and member in observed.secrets and", " and"),
        (
            "the first member doesn't start while it is restored",
            "record.joining if record.restoring else record.all_members",
            "record.all_members",
        ),
        ("a joining member never bootstraps a cluster", " and member not in record.joining:", ":"),
        (
            "a joining member only starts without a quorum if the first one is being restored",
            "return None if record.bootstrapped else FirstStart(",
            "return FirstStart(",
        ),
        (
            "no initial Pod is created before the Services of all members",
            "asked = (member,) if state.record.bootstrapped else (*state.record.voters, member)",
            "asked = (member,)",
        ),
        (
            "a finished Pod is replaced",
            "    if pod.finished and not _is_healthy(state, member):\n        return",
            "    if pod.finished and pod.running:\n        return",
        ),
        (
            "a finished Pod is kept while its etcd serves",
            "if pod.finished and not _is_healthy(state, member):",
            "if pod.finished:",
        ),
        (
            "a Pod that can't start empty is replaced if its member may",
            "may_bootstrap(state, member) and not pod.first_start:",
            "may_bootstrap(state, member) and pod.finished:",
        ),
        (
            "the Pod of a member that lost its data is kept",
            "cause is Cause.DATA_LOST and may_bootstrap(state, member) and not pod.first_start",
            "cause is Cause.DATA_LOST and not pod.first_start",
        ),
        (
            "after bootstrap a working outdated Pod waits for its turn",
            " and (can_restart_now(state, pod) or not state.record.bootstrapped or _may_restart_all(state)):",
            ":",
        ),
        (
            "a Pod whose start check asks a healthy member is kept",
            "if urls.isdisjoint(pod.start_check_peers) else None",
            "if pod.start_check_peers else None",
        ),
        (
            "a Pod whose start check does not run needs no peers",
            "        or not pod.start_check_running\n        or not pod.start_check_peers\n",
            "        or not pod.start_check_peers\n",
        ),
        (
            "a Pod without healthy peers is kept while there is no quorum",
            "        or len(membership.in_quorum) < quorum(membership.size)\n",
            "",
        ),
        (
            "a Pod without etcd's image is replaced by one that pulls it first",
            "if not joining or not pod.start_check_running or pod.pulls_image_first or has_image(state, pod.member):",
            "if joining or not pod.start_check_running or pod.pulls_image_first or has_image(state, pod.member):",
        ),
        (
            "a Pod pulls etcd's image first if its node may not have it",
            "pull = member not in record.joining or not has_image(state, member)",
            "pull = member not in record.joining",
        ),
        (
            "before bootstrap a volume check ends when etcd runs",
            "        return _running(state, member)\n",
            "        return False\n",
        ),
        (
            "a volume check ends only when the member is healthy",
            "return membership is not None and member in membership.in_quorum",
            "return True",
        ),
        (
            "after bootstrap no Pod starts with the initial state `new`",
            "if not record.bootstrapped and record.restore is None and member not in record.joining:",
            "if record.voters:",
        ),
        (
            "a joining member gets no Pod while no quorum responds",
            "if membership is None and member in record.joining and not",
            "if membership is None and member in record.pending_cleanup and not",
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
        (
            "a joining member asks only healthy members",
            "for name in sorted(membership.in_quorum) if name != member)",
            "for name in sorted(membership.voters) if name != member)",
        ),
        (
            "a joining member knows the cluster ID",
            "peers=peers, cluster_id=record.cluster_id, pull",
            "peers=peers, pull",
        ),
        (
            "a joining member gets no Pod without a healthy member to ask",
            "    if not peers:\n        return None\n",
            "",
        ),
        (
            "a joining member that has started gets a Pod without a quorum",
            "    if membership is None and member in record.joining and not bootstrap_disabled(state, member):",
            "    if membership is None and member in record.joining:",
        ),
        (
            "an outdated Pod that does not run is replaced",
            "if changed and (can_restart_now(state, pod) or not",
            "if changed and (not",
        ),
        (
            "if no member serves, all restart with the new settings",
            "not state.record.bootstrapped or _may_restart_all(state)):",
            "not state.record.bootstrapped):",
        ),
        (
            "members on nodes that may be cut off don't restart at once",
            "all_fail(state) and all(node_is_back(state, name) for name in state.record.voters)",
            "all_fail(state)",
        ),
        (
            "a first start on a used volume is not repeated",
            "may_bootstrap(state, member) and not pod.first_start",
            "may_bootstrap(state, member)",
        ),
        (
            "a volume is checked once",
            " or pod.running or not (wanted.pod_uid == pod.meta.uid or (refused and not pod.has_start_check)):",
            ":",
        ),
        (
            "a Pod whose etcd runs is not replaced for a volume check",
            "if wanted is None or pod.running or",
            "if wanted is None or",
        ),
        ("a later Pod without a start check is replaced too", " or (refused and not pod.has_start_check)", ""),
        (
            "a recorded volume check gives the next Pod a start check",
            "check_volume=record.volume_check(member) is not None or ",
            "check_volume=",
        ),
        ("a volume check ends when the member has recovered", " and not _has_recovered(state, old.member)", ""),
        (
            "a joining member's Pod is replaced if its claim is being deleted",
            "if waits and (claim is None or claim.meta.deleting) else None",
            "if waits and claim is None else None",
        ),
        (
            "a voter keeps its Pod while its claim is being deleted",
            "    waits = pod.member in state.record.joining and not pod.etcd_has_run\n",
            "    waits = not pod.etcd_has_run\n",
        ),
        (
            "a joining member that has started keeps its Pod without a claim",
            "    waits = pod.member in state.record.joining and not pod.etcd_has_run\n",
            "    waits = pod.member in state.record.joining\n",
        ),
        (
            "joining members make room for voters",
            'return f"there is no place for {voter}, which has to start first"',
            "return None",
        ),
        (
            "while a quorum responds, no member makes room",
            "if state.membership is not None or member not in record.joining or bootstrap_disabled(state, member):",
            "if member not in record.joining or bootstrap_disabled(state, member):",
        ),
        (
            "a member that may have data doesn't make room",
            "member not in record.joining or bootstrap_disabled(state, member):",
            "member not in record.joining:",
        ),
        (
            "once clients can connect, no claim is deleted to make room",
            "unused = not state.record.accepts_clients and claim is not None",
            "unused = claim is not None",
        ),
    ),
    *mutations(
        "plan/rules/objects.py",
        ("a Pod that already receives traffic is not patched again", "        and not pod.receives_traffic\n", ""),
        (
            "a Pod that is stopping gets no traffic",
            "        and not pod.meta.deleting\n        and _may_serve",
            "        and _may_serve",
        ),
        (
            "changed labels are restored",
            "if wrong and not found.meta.deleting:",
            "if wrong and found.meta.deleting:",
        ),
        (
            "Argo CD's tracking label is removed from claims",
            "                right[INSTANCE] = None\n",
            "                pass\n",
        ),
        (
            "no member gets traffic before bootstrap",
            "        state.record.accepts_clients\n        and not",
            "        not",
        ),
        (
            "a member that is being removed gets no traffic again",
            "        and (leaving is None or leaving.member != member)\n",
            "",
        ),
        ("a member that is about to restart gets no traffic again", "        and not is_next(state, member)\n", ""),
        ("a member that never started gets no traffic", " and entry.started and", " and"),
        ("a learner gets no traffic", " and not entry.is_learner and", " and"),
        (
            "a member that may still bootstrap gets no traffic",
            "        and bootstrap_disabled(state, member)\n        and not",
            "        and not",
        ),
        (
            "a member gets no traffic before its claim is marked",
            "        and not _is_unmarked(state, member)\n",
            "",
        ),
        (
            "the claim of a joining member that may still bootstrap is not marked",
            "has_started = name in state.record.voters or bootstrap_disabled(state, name)",
            "has_started = True",
        ),
        (
            "the claim of a learner is marked before it votes",
            "has_started = name in state.record.voters or bootstrap_disabled(state, name)",
            "has_started = name in state.record.voters",
        ),
        (
            "a member that is not ready waits while traffic to another one stops",
            "(pod.ready or not clients_move)",
            "pod",
        ),
        ("a member that is ready gets traffic at once", "pod.ready or not clients_move", "not clients_move"),
    ),
    *mutations(
        "plan/facts/restarts.py",
        (
            "members don't all restart at once while a quorum responds",
            "return state.membership is None and all(",
            "return all(",
        ),
        ("members don't all restart at once while one is ready", "        and not pod.etcd_ready\n", ""),
        (
            "a node controller that clears Ready says nothing about etcd",
            "        and not pod.etcd_ready\n",
            "        and not pod.ready\n",
        ),
        (
            "members don't all restart at once if one has the new settings",
            "        and bool(state.changed_settings(pod))\n",
            "        and bool(pod.meta.name)\n",
        ),
        ("members don't all restart at once while one is lost", "        and loss(state, pod.member) is None\n", ""),
        (
            "members don't all restart at once while a claim is being deleted",
            "        and not claim_terminating(state, pod.member)\n        for pod in pods\n",
            "        for pod in pods\n",
        ),
    ),
)

CLEANUP = mutations(
    "plan/rules/cleanup.py",
    (
        "objects are deleted only after the member was removed from etcd",
        "        if _removed_from_etcd(state, leaving.member)\n",
        "",
    ),
    (
        "no object is deleted while no quorum responds",
        "return membership is not None and state.etcd_member(member) is None",
        "return state.etcd_member(member) is None",
    ),
    (
        "no object is deleted of a member that etcd lists",
        "return membership is not None and state.etcd_member(member) is None",
        "return membership is not None",
    ),
    ("an unrecorded member with a bound claim is kept", "if claim.bound or claim.lost}", "if claim.lost}"),
    ("an unrecorded member with a lost volume is kept", "if claim.bound or claim.lost}", "if claim.bound}"),
    ("a recorded member is not cleaned up", "sorted(labelled - kept - named)", "sorted(labelled - kept)"),
    (
        "unrecorded data is kept while etcd lists an unmanaged member",
        "if membership is not None and not membership.unmanaged else",
        "if membership is not None else",
    ),
    (
        "a member with a pending cleanup does not count as unrecorded",
        "named = {*record.all_members, *(leaving.member for leaving in record.pending_cleanup)}",
        "named = {*record.all_members}",
    ),
    (
        "an unrecorded member is cleaned up only if etcd does not list it",
        "sorted(labelled - kept - named) if _removed_from_etcd(state, name)]",
        "sorted(labelled - kept - named)]",
    ),
    (
        "a cleanup does not wait for a claim that is retained",
        "claimed = member in observed.claims and not leaving.retain_volume",
        "claimed = member in observed.claims",
    ),
    (
        "a cleanup does not end while etcd lists the member",
        "claimed or in_etcd or any(",
        "claimed or any(",
    ),
    (
        "a cleanup does not end while etcd may list the member",
        "        isinstance(observed.etcd.members, Unknown) or state.etcd_member(member) is not None\n",
        "        state.etcd_member(member) is not None\n",
    ),
    (
        "a claim is deleted after its Pod has ended",
        "grace=0 if away else None)\n        return\n",
        "grace=0 if away else None)\n",
    ),
    (
        "a Pod that is already stopping is not deleted again",
        "if not pod.meta.deleting or (away and not pod.meta.ending):",
        "if not pod.meta.ending:",
    ),
    (
        "a claim that is retained is not deleted",
        "claims = {} if retain_volume else observed.claims",
        "claims = observed.claims",
    ),
    (
        "a Pod on a ready node is not deleted by force",
        "return node is not None and not node.ready",
        "return node is not None",
    ),
    (
        "a Pod is not deleted by force if nodes can't be read",
        "if pod.node is None or isinstance(nodes, Unknown):\n        return False",
        "if pod.node is None or isinstance(nodes, Unknown):\n        return True",
    ),
    (
        "a Pod that can't stop on a lost node is deleted by force",
        "if not pod.meta.deleting or (away and not pod.meta.ending):",
        "if not pod.meta.deleting:",
    ),
)

SUPPORTING_OBJECTS = (
    *mutations(
        "plan/rules/certificates.py",
        (
            "no CA is created once a process may trust another one",
            "if name not in state.observed.secrets and may_create_ca(state) and",
            "if name not in state.observed.secrets and",
        ),
    ),
    *mutations(
        "plan/rules/objects.py",
        (
            "no new claim hides lost data",
            "if member not in observed.claims and (may_bootstrap(state, member) or state.record.restoring):",
            "if member not in observed.claims:",
        ),
        ("a claim with another owner keeps it", " and claim.meta.owner in {None, identity.uid}", ""),
        (
            "a claim that is being deleted keeps its owner",
            "in {None, identity.uid} and not claim.meta.deleting",
            "in {None, identity.uid}",
        ),
        (
            "a correct disruption budget is not patched",
            "if voters is not None and budget.min_available != quorum(voters):",
            "if voters is not None:",
        ),
        ("the disruption budget selects only members", "if budget.selector != selector:", "if not budget.selector:"),
        (
            "a Service selects only Pods of this cluster",
            'if present.get("selector", {}) != wanted["selector"]:',
            'if not present.get("selector"):',
        ),
        (
            "labels that a user added to a selector are removed",
            'merge_patch(present.get("selector", {}), wanted["selector"])',
            'wanted["selector"]',
        ),
        (
            "a port that a user added is kept",
            "if not all(any(port.items() <= found.items() for found in present.get",
            'if present.get("ports") != wanted["ports"] or not all(any(True for found in present.get',
        ),
        (
            "the client Service selects only Pods that are ready",
            'if present.get("publishNotReadyAddresses", False) != unready:',
            'if unready and not present.get("publishNotReadyAddresses"):',
        ),
        (
            "the disruption budget is kept while etcd is unreachable",
            "    if membership is None:\n        return None\n    return membership.size",
            "    if membership is None:\n        return 1\n    return membership.size",
        ),
        (
            "the disruption budget counts a learner before its promotion",
            " + (1 if promotable(state, membership) is not None else 0)",
            "",
        ),
        (
            "the disruption budget counts only a learner that is promotable",
            "(1 if promotable(state, membership) is not None else 0)",
            "len(membership.learners)",
        ),
    ),
)

CREDENTIALS = (
    *mutations(
        "plan/rules/certificates.py",
        (
            "a joining member that has run gets a Secret without a quorum",
            " or (pod is not None and pod.etcd_has_run):",
            ":",
        ),
        (
            "a joining member's first Secret waits for etcd's member list",
            "return not isinstance(state.observed.etcd.members, Unknown)",
            "return True",
        ),
        ("a Secret is created only if it is complete", "        if signed != wanted:\n            return None\n", ""),
        ("a valid certificate is kept", "return None if reason is None else str(reason)", "return str(reason)"),
    ),
    *mutations(
        "plan/facts/credentials.py",
        (
            "no CA is created after bootstrap",
            "return not state.record.bootstrapped and not state.observed.pods",
            "return not state.observed.pods",
        ),
        (
            "no CA is created while a Pod may trust another one",
            "return not state.record.bootstrapped and not state.observed.pods",
            "return not state.record.bootstrapped",
        ),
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
        (
            "a joining member may start empty before etcd lists it",
            "return member in state.record.joining if entry is None else",
            "return False if entry is None else",
        ),
        ("the initial cluster includes unmanaged members", "others=others)", "others=())"),
        (
            "the initial cluster does not change while etcd is unreachable",
            "if found is not None and isinstance(agreed, Unknown):",
            "if found is None and isinstance(agreed, Unknown):",
        ),
    ),
)

ALL = (
    *MEMBERS,
    *CLEANUP,
    *SUPPORTING_OBJECTS,
    *CREDENTIALS,
)
