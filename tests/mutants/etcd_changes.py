"""Guards without which etcd's members would change at the wrong moment: quorum, order and execution."""

from __future__ import annotations

from tests.mutants.mutation import mutations

ARITHMETIC = mutations(
    "etcd/quorum.py",
    ("a quorum is more than half of the voters", "return voters // 2 + 1", "return (voters + 1) // 2"),
    (
        "a voter stops only if the others are a quorum",
        "return healthy - 1 >= quorum(voters)",
        "return healthy >= quorum(voters)",
    ),
    (
        "an unhealthy voter is removed only while a quorum is healthy",
        "return healthy >= quorum(voters)",
        "return healthy > 0",
    ),
    ("a healthy voter is removed only if a quorum remains", " and healthy - 1 >= quorum(voters - 1)", ""),
    (
        "a learner is added only if etcd could promote it",
        "return 1 if voters == 1 else quorum(voters + 1)",
        "return quorum(voters)",
    ),
    (
        "a single member is enough to add a second one",
        "return 1 if voters == 1 else quorum(voters + 1)",
        "return quorum(voters + 1)",
    ),
    (
        "a learner is promoted only if the new quorum would be healthy",
        "return healthy + 1 >= quorum(voters + 1)",
        "return healthy > 0",
    ),
)

CHANGES = (
    *mutations(
        "plan/rules/reconfiguration.py",
        (
            "members are not changed while etcd lists an unmanaged one",
            "if membership is None or membership.unmanaged:",
            "if membership is None:",
        ),
        (
            "there is one learner at a time",
            "    if membership.learners:\n",
            "    if membership.learners and not record.joining:\n",
        ),
        (
            "a lost member is removed before another one is added",
            "if record.removing is not None and record.removing.member in membership.voters:",
            "if record.removing is not None and not record.joining and record.removing.member in membership.voters:",
        ),
        ("a learner that is not needed is removed", "    if unwanted:\n", "    if not membership.learners:\n"),
        (
            "the disruption budget is raised before a promotion",
            "if budget is None or budget.min_available < quorum(membership.size + 1):",
            "if budget is None:",
        ),
        (
            "a learner without a working Pod is checked less often",
            "return pod is not None and pod.problem is None",
            "return pod is not None",
        ),
        (
            "a stopped member is removed only while a quorum is healthy",
            "SCALE_DOWN, removal) if may_remove_dead(membership.size, len(membership.in_quorum)) else None",
            "SCALE_DOWN, removal)",
        ),
        (
            "a healthy member is removed only if a quorum remains",
            "    if not may_remove_healthy(membership.size, remaining):\n        return None\n",
            "",
        ),
        (
            "a member that is being drained counts before another one stops",
            "len(membership.remaining | {name})",
            "len(membership.in_quorum)",
        ),
        (
            "a leader transfers leadership before it is removed",
            "    if name == membership.leader:\n",
            "    if name == membership.size:\n",
        ),
        (
            "a leader is not removed while no other voter can take over",
            "        if target is None:\n            return wait(state, Action.SCALE_DOWN",
            "        if target is None and membership.size < 0:\n            return wait(state, Action.SCALE_DOWN",
        ),
        (
            "a member is stopped only if the others are a quorum",
            "if pod is not None and may_stop(membership.size, remaining):",
            "if pod is not None and remaining:",
        ),
        (
            "a member stops before its removal, so that clients reconnect",
            "if pod is not None and may_stop(membership.size, remaining):",
            "if pod is not None and not remaining:",
        ),
        (
            "a Pod that is already stopping is not deleted again",
            "if pod is not None and pod.meta.deleting:\n        return wait_for_stop(state",
            "if pod is not None and pod.finished:\n        return wait_for_stop(state",
        ),
        (
            "traffic to a member stops before the member does",
            "if pod is not None and (stopping := stop_traffic(state, Action.SCALE_DOWN, pod, lasting=lasting)):",
            "if pod is not None and (stopping := None):",
        ),
        (
            "a traffic stop takes longer if the Service has just changed",
            "return len(state.record.voters) % 2 == 0 or bool(state.record.pending_cleanup)",
            "return False",
        ),
        (
            "a traffic stop takes longer after another member has left",
            "return len(state.record.voters) % 2 == 0 or bool(state.record.pending_cleanup)",
            "return bool(state.record.pending_cleanup)",
        ),
        (
            "a traffic stop takes longer during another member's cleanup",
            "return len(state.record.voters) % 2 == 0 or bool(state.record.pending_cleanup)",
            "return len(state.record.voters) % 2 == 0",
        ),
        (
            "a healthy member is not replaced",
            "if name in membership.in_quorum or not may_remove_dead",
            "if not may_remove_dead",
        ),
        (
            "a lost member is removed only while a quorum is healthy",
            "if name in membership.in_quorum or not may_remove_dead(membership.size, len(membership.in_quorum)):",
            "if name in membership.in_quorum:",
        ),
        (
            "a lost member is removed only when a replacement is ready",
            "any(is_ready_to_join(state, joining) for joining in record.joining)",
            "bool(record.joining)",
        ),
        (
            "only lost data lets a member make room for its replacement",
            "leaving.cause is RemovalCause.DATA_LOST and all(",
            "all(",
        ),
        (
            "a lost member makes room only if no replacement finds a place",
            "leaving.cause is RemovalCause.DATA_LOST and all(",
            "leaving.cause is RemovalCause.DATA_LOST and any(",
        ),
        (
            "a lost member's Pod is deleted before the member is removed",
            "        if pod is None:\n            return act(state, Action.REPLACE_MEMBER, removal)",
            "        if pod is not None:\n            return act(state, Action.REPLACE_MEMBER, removal)",
        ),
        ("only a member that is ready to join is added", "if is_ready_to_join(state, name)]", "]"),
        (
            "no member is added while too few voters are healthy",
            "    if len(membership.remaining) < needed_to_add(membership.size):\n        return None\n",
            "",
        ),
        (
            "a member that is being drained counts before another one joins",
            "    if len(membership.remaining) < needed_to_add(membership.size):",
            "    if len(membership.in_quorum) < needed_to_add(membership.size):",
        ),
        (
            "a member's Secret lists all others before it is added",
            "if secret is None or secret.data.get(INITIAL_CLUSTER) != initial_cluster_value(state, name).encode():",
            "if secret is None:",
        ),
        (
            "a leader keeps leadership unless its node is cordoned",
            " or not on_cordoned_node(state, membership.leader):",
            ":",
        ),
        ("leadership does not move to another cordoned node", " or on_cordoned_node(state, target):", ":"),
        (
            "a member that is not ready to join does not delay the leader",
            "if addition is not None and addition.steps:",
            "if addition is not None:",
        ),
    ),
    *mutations(
        "plan/facts/joining.py",
        (
            "a learner that is not needed is not promoted",
            "        name in state.record.joining\n        and",
            "       ",
        ),
        ("a learner that never started is not promoted", "        and membership.learners[name].started\n", ""),
        (
            "a learner is promoted only when it has caught up",
            "        and membership.caught_up(name)\n        and pod",
            "        and pod",
        ),
        (
            "a learner whose Pod is terminating is not promoted",
            "        and not pod.meta.deleting\n        and bootstrap_disabled",
            "        and bootstrap_disabled",
        ),
        (
            "a learner is promoted only after its bootstrap is disabled",
            "        and bootstrap_disabled(state, name)\n        and may",
            "        and may",
        ),
        (
            "a learner is promoted only if the new quorum would be healthy",
            "        and may_promote(membership.size, len(membership.remaining))\n",
            "",
        ),
        (
            "no learner is promotable while etcd lists an unmanaged member",
            "        and not membership.unmanaged\n",
            "",
        ),
        (
            "a member is added only if its node has etcd's image",
            "    if not (pod.pulls_image_first or has_image(state, joining)) or state.changed_settings(pod):\n",
            "    if state.changed_settings(pod):\n",
        ),
        ("a member with an outdated Pod is not ready to join", " or state.changed_settings(pod):\n", ":\n"),
        (
            "a member is ready to join only while its start check runs",
            "if pod is None or not pod.start_check_running or",
            "if pod is None or",
        ),
        (
            "a member whose Pod is terminating is not ready to join",
            "pod.problem is not None or pod.meta.deleting:",
            "pod.problem is not None:",
        ),
        (
            "a member whose Pod was evicted is not ready to join",
            "not pod.start_check_running or pod.problem is not None or",
            "not pod.start_check_running or",
        ),
        (
            "a member without a claim is not ready to join",
            "if claim is None or claim.meta.deleting or claim.lost or membership",
            "if (claim is not None and (claim.meta.deleting or claim.lost)) or membership",
        ),
        (
            "a member whose claim is being deleted is not ready to join",
            "if claim is None or claim.meta.deleting or claim.lost or membership",
            "if claim is None or claim.lost or membership",
        ),
        (
            "a member that lost its volume is not ready to join",
            "if claim is None or claim.meta.deleting or claim.lost or membership",
            "if claim is None or claim.meta.deleting or membership",
        ),
        ("a member on a lost node is not ready to join", " and (node is None or node.ready)", ""),
        (
            "a joining member asks at least one healthy member",
            "return not alive.isdisjoint(pod.start_check_peers) and",
            "return",
        ),
        (
            "a joining member that asks only unhealthy members isn't ready",
            "for name in membership.in_quorum for url in membership.voters[name].peer_urls",
            "for name in membership.voters for url in membership.voters[name].peer_urls",
        ),
        (
            "only a missing node or volume counts as finding no place",
            "problem.cause in {Cause.UNSCHEDULABLE, Cause.STORAGE}",
            "problem.cause",
        ),
        ("a joining member whose objects are rejected finds no place", "return refused or any(", "return any("),
        (
            "only a joining member's own objects count as missing",
            """block.get("missingObject", {}).get("name") == joining""",
            """"missingObject" in block""",
        ),
    ),
)

PATCHES = mutations(
    "act/execute.py",
    (
        "a patch that was reverted is not sent again at once",
        'if found["metadata"]["resourceVersion"] == held.resource_version:',
        'if not found["metadata"]["resourceVersion"]:',
    ),
)

EXECUTION = mutations(
    "act/membership.py",
    (
        "the member list is read again just before a change",
        "        await self._unchanged(at, leads=leads)\n",
        "",
    ),
    (
        "a change starts only if the Lease lasts long enough",
        '        check_lease(self.remaining, within=CHANGE_WITHIN, what=f"{type(step).__name__} {step.member}")\n',
        "",
    ),
    ("a new member is added as a learner", "step.peer_url, learner=True,", "step.peer_url, learner=False,"),
    (
        "the leader is the member that reports itself as leader",
        " if self.observed.etcd.leads(name)]",
        "]",
    ),
    (
        "a change is sent only to a healthy member",
        "in self.observed.etcd.views.items() if view.healthy]",
        "in self.observed.etcd.views.items()]",
    ),
    (
        "promotions and leadership transfers are sent to the leader only",
        "self._answering(or_any=any_member)",
        "self._answering(or_any=True)",
    ),
    (
        "another member is asked if the leader sees an unhealthy cluster",
        "if error.reason is not Refusal.UNHEALTHY_CLUSTER:",
        "if error.reason:",
    ),
    (
        "other rejections by etcd are final",
        "if error.reason is not Refusal.UNHEALTHY_CLUSTER:",
        "if not error.reason:",
    ),
    (
        "a former leader is not asked to promote a learner",
        "            if status.leader_id != status.member_id:",
        "            if not status.leader_id:",
    ),
    (
        "members are changed only if the observed list is still valid",
        "isinstance(known, Unknown) or _comparable(now) != _comparable(known)",
        "isinstance(known, Unknown)",
    ),
    (
        "members are not changed without an observed list",
        "isinstance(known, Unknown) or _comparable(now)",
        "not isinstance(known, Unknown) and _comparable(now)",
    ),
    (
        "a promotion since the observation makes the list outdated",
        "return member.id, member.peer_urls, member.is_learner, member.started",
        "return member.id, member.peer_urls, False, member.started",
    ),
    (
        "a start since the observation makes the list outdated",
        "return member.id, member.peer_urls, member.is_learner, member.started",
        "return member.id, member.peer_urls, member.is_learner, False",
    ),
)

ALL = (
    *ARITHMETIC,
    *CHANGES,
    *PATCHES,
    *EXECUTION,
)
