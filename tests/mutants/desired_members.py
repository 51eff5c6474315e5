"""Guards without which the wrong member would count as lost, be removed, or join."""

from __future__ import annotations

from tests.mutants.mutation import mutations

MEMBERSHIP = mutations(
    "plan/state.py",
    ("unmanaged voters count as voters", " + sum(1 for entry in self.unmanaged if not entry.is_learner)", ""),
    ("a member has caught up with nine tenths of the leader's log", "CAUGHT_UP = 0.9", "CAUGHT_UP = 0.5"),
    (
        "no member has caught up while the leader is unknown",
        "nearly = self.leader is not None and self.applied(member) >= CAUGHT_UP * self.applied(self.leader)",
        "nearly = self.applied(member) >= CAUGHT_UP * self.applied(self.leader or member)",
    ),
    ("a member whose reads work has caught up", "return nearly or member in self.reads_ok", "return nearly"),
    (
        "a voter whose reads work is healthy before it serves clients",
        "        or (name not in statuses and name in current)\n",
        "",
    ),
    (
        "the metrics port does not count if a member responds to clients",
        "or (name not in statuses and name in current)",
        "or name in current",
    ),
    (
        "a member that never started is not healthy",
        "if entry.started and _reads_ok(state, name))",
        "if _reads_ok(state, name))",
    ),
    (
        "there is no membership before bootstrap",
        "if not state.record.bootstrapped or isinstance(agreed, Unknown):",
        "if isinstance(agreed, Unknown):",
    ),
    ("an unrecorded voter is unmanaged", " or (not entry.is_learner and name not in named)", ""),
    (
        "a member that reaches no quorum is not healthy",
        "if (name in statuses and views[name].healthy and",
        "if (name in statuses and",
    ),
    ("a member that reports another member's ID is not healthy", " and statuses[name].member_id == entry.id)", ")"),
    (
        "the leader is the voter that reports itself as leader",
        " if state.observed.etcd.leads(name)), None)",
        "), None)",
    ),
    (
        "a voter whose cleanup is pending is managed",
        "{*state.record.all_members, *(leaving.member for leaving in state.record.pending_cleanup)}",
        "{*state.record.all_members}",
    ),
    (
        "a member that is being drained does not count as remaining",
        "frozenset(name for name in healthy if not is_stopping(state, name))",
        "healthy",
    ),
)

LOSS = mutations(
    "plan/facts/loss.py",
    ("a member on a lost node is not replaced at once", "return self.replaceable <= now", "return True"),
    (
        "a member that responds is not lost",
        "if view is not None and (view.healthy or view.reads_ok) and not _wrong_member_data(state, member):",
        "if view is None and not _wrong_member_data(state, member):",
    ),
    ("a member whose reads work is not lost", "(view.healthy or view.reads_ok)", "view.healthy"),
    (
        "a member that reports another member's ID is lost",
        "view.reads_ok) and not _wrong_member_data(state, member):",
        "view.reads_ok):",
    ),
    (
        "a member that may still bootstrap has no data to lose",
        "    if may_bootstrap(state, member) and not _is_corrupted_before_joining(state, pod):\n        return None\n",
        "",
    ),
    (
        "a joining member with corrupt data is lost",
        "    if may_bootstrap(state, member) and not _is_corrupted_before_joining(state, pod):",
        "    if may_bootstrap(state, member):",
    ),
    (
        "before bootstrap, corrupt data does not make a member lost",
        "return state.record.bootstrapped and damaged",
        "return damaged",
    ),
    (
        "a member without a claim is lost",
        "    if claim is None:\n        words =",
        "    if claim is None and pod is None:\n        words =",
    ),
    (
        "for a missing Pod, the outage starts when the node failed",
        "since = node.since if state.observed.node_of_missing_pod(member) else _away_since(node, pod)",
        "since = _away_since(node, pod)",
    ),
    (
        "the node of a missing Pod is the one where it ran last",
        "(pod.node if pod is not None else None) or observed.cluster.last_nodes.get(member)",
        "pod.node if pod is not None else None",
    ),
    ("a member whose volume is gone is lost", "    elif claim.lost:", "    elif claim.lost and claim.problem:"),
    (
        "a Pod's problem makes a member lost only if it is about data",
        "pod.problem is not None and pod.problem.cause in _DATA:",
        "pod.problem is not None:",
    ),
    (
        "a member with corrupt data is lost",
        "_DATA = frozenset({Cause.DATA_LOST, Cause.DATA_CORRUPTED})",
        "_DATA = frozenset({Cause.DATA_LOST})",
    ),
    (
        "a member without its data is lost",
        "_DATA = frozenset({Cause.DATA_LOST, Cause.DATA_CORRUPTED})",
        "_DATA = frozenset({Cause.DATA_CORRUPTED})",
    ),
    (
        "a member that reports its own ID has its own data",
        ("if view is None or entry is None or isinstance(view.status, Unknown) or view.status.member_id == entry.id:"),
        "if view is None or entry is None or isinstance(view.status, Unknown):",
    ),
    (
        "no node is lost if nodes can't be read",
        " or isinstance(observed.nodes, Unknown) else observed.nodes.get(name)",
        " else observed.nodes.get(name)",
    ),
    ("a ready node is not lost", "if node is None or node.ready:", "if node is None:"),
    (
        "a node that failed at an unknown time is not lost",
        "    if since is None:\n        return None\n",
        "    since = since or state.observed.at - state.spec.recovery.replace_after\n",
    ),
    ("a member on a lost node is replaced after recovery.replaceAfter", " + state.spec.recovery.replace_after)", ")"),
    (
        "a deleted node counts only if the Pod can't be scheduled",
        "    if pod is None or pod.pending_since is None:\n        return None\n",
        "    if pod is None or pod.pending_since is None:\n        return node.since\n",
    ),
    (
        "an outage starts no earlier than the Pod became unschedulable",
        "pod.pending_since if node.since is None else max(node.since, pod.pending_since)",
        "pod.pending_since if node.since is None else node.since",
    ),
    (
        "a node is back only if it is known to be ready",
        "return node is not None and node.ready\n\n\ndef _node(",
        "return node is None or node.ready\n\n\ndef _node(",
    ),
)

PLACEMENT = mutations(
    "plan/facts/placement.py",
    (
        "a member that is replaced for its volume counts as leaving",
        " or volume_replacement_reason(state, name) is not None\n",
        "\n",
    ),
    ("a member that is being removed counts as leaving", "(removing is not None and removing.member == name) or ", ""),
    (
        "no node has the image if it is always pulled",
        "isinstance(observed.nodes, Unknown) or spec.image.pull_policy ==",
        "isinstance(observed.nodes, Unknown) or not spec.image.pull_policy ==",
    ),
    (
        "a volume's unknown node does not have the image",
        "    if name is None and claim is not None and claim.bound:\n        return False\n",
        "",
    ),
    ("if no node is known, none has the image", "return bool(likely) and all(", "return all("),
    ("all possible nodes must have the image", "and all(image(spec)", "and any(image(spec)"),
    (
        "an unhealthy member is removed first",
        "return not lost, lasts, name in membership.in_quorum, fit",
        "return not lost, lasts, False, fit",
    ),
    (
        "a member whose claim is being deleted is removed before others",
        "return not lost, lasts, name in membership.in_quorum, fit",
        "return not lost, False, name in membership.in_quorum, fit",
    ),
    (
        "a member with an outdated volume is removed before others",
        "in membership.in_quorum, fit, last",
        "in membership.in_quorum, True, last",
    ),
    ("members stay spread over zones", "-zones[place[0]], -nodes[place]", "0, -nodes[place]"),
    ("members stay spread over nodes", "-zones[place[0]], -nodes[place], leads", "-zones[place[0]], 0, leads"),
    ("the leader is removed last", "-nodes[place], leads, name", "-nodes[place], False, name"),
    (
        "a member is removed only if a quorum remains",
        "return may_remove_healthy(membership.size, len(membership.remaining | {member}))",
        "return True",
    ),
    (
        "a removed healthy member does not count toward the quorum",
        "return may_remove_healthy(membership.size, len(membership.remaining | {member}))",
        "return may_remove_dead(membership.size, len(membership.remaining | {member}))",
    ),
    ("leadership is not transferred to the leader itself", "        and name != membership.leader\n", ""),
    (
        "of members with outdated volumes the leader is removed last",
        "last = not claim_terminating(state, name), leads and not fit\n",
        "last = not claim_terminating(state, name), False\n",
    ),
    (
        "the new leader keeps its volume, so leadership moves only once",
        "volume_replacement_reason(state, name) is None,\n            membership.applied",
        "True,\n            membership.applied",
    ),
    (
        "the new leader serves clients",
        "if name in membership.statuses\n        and not membership.statuses[name].is_learner\n",
        "if True\n",
    ),
    (
        "the new leader is healthy",
        "for name in sorted(membership.remaining)\n        if name in membership.statuses",
        "for name in sorted(membership.voters)\n        if name in membership.statuses",
    ),
    ("the new leader knows that it is a voter", "        and not membership.statuses[name].is_learner\n", ""),
    ("the new leader has caught up", "        and membership.caught_up(name)\n", ""),
    ("the new leader is not being removed", "        and (leaving is None or name != leaving.member)\n", ""),
    (
        "the new leader is not on a cordoned node",
        "not on_cordoned_node(state, name),\n",
        "True,\n",
    ),
    (
        "the new leader has the highest applied index",
        "            membership.applied(name),\n",
        "            0,\n",
    ),
    ("a lost member is removed before one that may come back", "return not lost, lasts", "return False, lasts"),
    (
        "an unhealthy member is removed only while a quorum is healthy",
        "        return may_remove_dead(membership.size, len(membership.in_quorum))\n",
        "        return True\n",
    ),
)

MEMBER_SELECTION = mutations(
    "plan/rules/desired_members.py",
    (
        "a joining member that votes is recorded as a voter",
        "for name in membership.voters if name not in record.voters)",
        "for name in membership.voters if name in record.voters)",
    ),
    (
        "only a member that etcd does not list was removed",
        "return member not in membership.entries and not elsewhere",
        "return not elsewhere",
    ),
    (
        "a joining member that started and isn't listed is dropped",
        "if name not in membership.entries and _has_started(state, name))",
        "if name in membership.entries and _has_started(state, name))",
    ),
    (
        "a joining member that never started is not dropped",
        "if name not in membership.entries and _has_started(state, name))",
        "if name not in membership.entries)",
    ),
    (
        "the data of a member that a user removed is kept",
        "retain_volume=keep or name != ours)",
        "retain_volume=keep)",
    ),
    ("whenScaled: Retain keeps the claim", "retain_volume=keep or name != ours)", "retain_volume=name != ours)"),
    (
        "a removed member is no longer recorded as being removed",
        "removing=None if ours in removed else record.removing",
        "removing=record.removing",
    ),
    (
        "a member that a user removed is cleaned up",
        "            *(PendingCleanup(name, retain_volume=keep or name != ours) for name in removed),\n",
        "",
    ),
    (
        "no member is selected while an unmanaged one votes",
        "if membership is None or any(not entry.is_learner for entry in membership.unmanaged):",
        "if membership is None:",
    ),
    (
        "one member at a time is being removed",
        "is not None and _still_holds(state, membership, record.removing):",
        "is not None and not _still_holds(state, membership, record.removing):",
    ),
    (
        "a member is kept if the reason for its removal is gone",
        "if record.removing is not None and _still_holds(state, membership, record.removing):",
        "if record.removing is not None:",
    ),
    (
        "a member is chosen for removal only if a quorum remains",
        "if leaving is None or not can_remove(membership, leaving) or",
        "if leaving is None or",
    ),
    (
        "a lost member is chosen only while a quorum is healthy",
        ("_lost_member(state, membership) if may_remove_dead(membership.size, len(membership.in_quorum)) else None"),
        "_lost_member(state, membership)",
    ),
    (
        "a member on a lost node is not replaced at once",
        "if lost is not None and lost.due(state.observed.at):\n            return Removal",
        "if lost is not None:\n            return Removal",
    ),
    (
        "a surplus member is removed only while there are too many",
        "return len(record.voters) > state.spec.replicas and stops",
        "return stops",
    ),
    (
        "a lost member that responds again is kept",
        "            return name not in membership.in_quorum\n",
        "            return True\n",
    ),
    (
        "a member whose node is back is kept",
        "return name not in membership.in_quorum and not node_is_back(state, name)",
        "return name not in membership.in_quorum",
    ),
    (
        "a replacement is named before the old member is removed",
        "remaining = len(record.voters) - (1 if record.removing is not None else 0)",
        "remaining = len(record.voters)",
    ),
    (
        "surplus joining members are given up",
        "(viable, key=by_progress)[:missing]",
        "(viable, key=by_progress)",
    ),
    (
        "a voter that has just joined is not chosen for removal",
        " or _is_new_replacement(state, membership, leaving):",
        ":",
    ),
    (
        "a voter that has just joined is chosen if it has a problem",
        " and progressing",
        "",
    ),
    (
        "when scaling down, a voter that has just joined can be chosen",
        " and others",
        "",
    ),
    (
        "a healthy member is not replaced like a lost one",
        "    if member in membership.in_quorum or pod is None or",
        "    if pod is None or",
    ),
    (
        "a member without a problem is not replaced like a lost one",
        " or pod is None or pod.problem is None:\n        return None\n    if waits_for_outdated_claim",
        ":\n        return None\n    if waits_for_outdated_claim",
    ),
    ("a lost joining member is given up", " or _is_lost(state, joining):", ":"),
    (
        "a joining member that waits for an outdated claim is given up",
        "waits_for_outdated_claim(state, joining) or ",
        "",
    ),
    (
        "a member with a new volume votes before an old one is removed",
        "+ _surge(state, record) - remaining",
        "- remaining",
    ),
    (
        "no extra member joins while a lost one is replaced",
        "    if leaving is not None and leaving.cause is not RemovalCause.SCALE_DOWN:\n        return 0\n",
        "",
    ),
    (
        "the volume of the member that is removed needs no extra member",
        "if leaving is None or name != leaving.member)",
        ")",
    ),
    (
        "joining members that are ready to join are kept first",
        "return name not in membership.learners, not _is_ready_to_join(state, name)",
        "return name not in membership.learners, False",
    ),
    (
        "a joining member that is given up is cleaned up",
        "pending_cleanup=(*record.pending_cleanup, *given_up))",
        "pending_cleanup=record.pending_cleanup)",
    ),
    (
        "a member that etcd lists with another address was not removed",
        "any(member == entry.name or own_id == entry.id for entry in membership.unmanaged)",
        "any(own_id == entry.id and not own_id for entry in membership.unmanaged)",
    ),
    (
        "a member with another address is recognized by its name",
        "any(member == entry.name or own_id == entry.id",
        "any(own_id == entry.id",
    ),
    (
        "a member with another address is recognized by its ID",
        "member == entry.name or own_id == entry.id",
        "member == entry.name",
    ),
    (
        "a chosen member is kept if no quorum would remain any more",
        "(can_remove(membership, name) and not worse)",
        "not worse",
    ),
    (
        "a healthy member is kept while another one is unhealthy",
        "(can_remove(membership, name) and not worse)",
        "can_remove(membership, name)",
    ),
    ("a member that is already stopping is still removed", "is_stopping(state, name) or (can_remove", "(can_remove"),
    (
        "a member that responds is not replaced for its node",
        "return name not in membership.in_quorum and not node_is_back(state, name)",
        "return not node_is_back(state, name)",
    ),
    (
        "a learner is kept before other joining members",
        "return name not in membership.learners, not _is_ready_to_join(state, name)",
        "return False, not _is_ready_to_join(state, name)",
    ),
    (
        "a joining member on a used volume is given up",
        "return problem.cause is Cause.DATA_LOST or (needed",
        "return (needed",
    ),
    (
        "a stuck learner is given up if a lost member must be replaced",
        " or (needed and joining in membership.learners)",
        "",
    ),
    (
        "a stuck learner is kept while no member is lost",
        "(needed and joining in membership.learners)",
        "joining in membership.learners",
    ),
    (
        "a joining member whose etcd has run counts as started",
        "return bootstrap_disabled(state, joining) or (pod is not None and pod.etcd_has_run)",
        "return bootstrap_disabled(state, joining)",
    ),
    (
        "a joining member with disabled bootstrap counts as started",
        "return bootstrap_disabled(state, joining) or (pod is not None and pod.etcd_has_run)",
        "return pod is not None and pod.etcd_has_run",
    ),
    (
        "a member that votes is not cleaned up",
        "*(leaving for leaving in record.pending_cleanup if leaving.member not in votes),",
        "*record.pending_cleanup,",
    ),
)

ALL = (
    *MEMBERSHIP,
    *LOSS,
    *PLACEMENT,
    *MEMBER_SELECTION,
)
