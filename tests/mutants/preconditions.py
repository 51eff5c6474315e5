"""Guards without which a step would run that must not, or a blocked cluster would not say why."""

from __future__ import annotations

from tests.mutants.mutation import mutations

PRECONDITIONS = mutations(
    "plan/rules/preconditions.py",
    (
        "nothing is done while the cluster is being deleted",
        "    if cluster.meta.deleting:\n",
        "    if cluster.meta.deleting and state.spec.paused:\n",
    ),
    (
        "nothing is done while the cluster is paused",
        "    if state.spec.paused:\n",
        "    if state.spec.paused and cluster.meta.deleting:\n",
    ),
    (
        "no cluster bootstraps with an unsafe version",
        "if not record.bootstrapped and record.target_version != asked and (why := unsafe_version_reason(state)):",
        "if record.bootstrapped and record.target_version != asked and (why := unsafe_version_reason(state)):",
    ),
    (
        "a cluster that already starts with an unsafe version goes on",
        "if not record.bootstrapped and record.target_version != asked and",
        "if not record.bootstrapped and",
    ),
    ("nothing is done while an unowned object has a needed name", "    if in_the_way:\n", "    if not in_the_way:\n"),
    (
        "an unowned object with another name does not block",
        "if (unowned.kind, unowned.name) in _own(state)",
        "if unowned.kind",
    ),
    (
        "a lost record is not replaced while objects exist",
        "if not (state.record.voters or state.record.pending_cleanup) and remains:",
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
    (
        "a Pod that receives traffic proves the bootstrap",
        'for pod in observed.pods.values() if pod.receives_traffic), "")',
        'for pod in () if pod.receives_traffic), "")',
    ),
)

BOOTSTRAP = mutations(
    "plan/rules/lifecycle.py",
    (
        "after bootstrap no names are replaced",
        "if record.bootstrapped or record.restore is not None or (len(record.voters) == size and not outdated_claim):",
        "if record.restore is not None or (len(record.voters) == size and not outdated_claim):",
    ),
    (
        "recorded names are kept if their number is right",
        "if record.bootstrapped or record.restore is not None or (len(record.voters) == size and not outdated_claim):",
        "if record.bootstrapped:",
    ),
    ("a cluster with a leader is not bootstrapped again", "    if state.has_leader():\n", "    if not size:\n"),
    ("a bootstrap does not wait for an outdated claim", " and not outdated_claim):", "):"),
    (
        "members of a bootstrap that was given up are cleaned up",
        "pending_cleanup=(*record.pending_cleanup, *given_up),\n        target",
        "pending_cleanup=record.pending_cleanup,\n        target",
    ),
    (
        "the cluster ID is recorded only once",
        "    if record.bootstrapped or isinstance(agreed, Unknown) or",
        "    if isinstance(agreed, Unknown) or",
    ),
    (
        "the version that bootstrapped the cluster is recorded",
        "return str(min(running)) if running else state.record.target_version",
        "return state.record.target_version",
    ),
    (
        "only the recorded members can bootstrap the cluster",
        " or not state.first_members_agree(agreed):",
        ":",
    ),
)

STATE = mutations(
    "plan/state.py",
    ("no member gets a flag that its version does not know", " if knows_flag(version, name)}", "}"),
    (
        "a member's quota depends on its own volume",
        "replace(self.spec.storage, volume_bytes=holds)",
        "self.spec.storage",
    ),
    ("an image that a webhook set at creation is no change", "exchanged = pod.edited and tag", "exchanged = tag"),
    (
        "a Pod with an image of another version is outdated",
        'tag(pod.image) not in ("", ',
        "tag(pod.image) in (None, ",
    ),
    (
        "an image without a tag is no other version",
        'tag(pod.image) not in ("", ',
        "tag(pod.image) not in (None, ",
    ),
    ("a name in use is not reused", "            if name not in used:\n", "            if name:\n"),
    ("two new members have different names", "            used.add(name)\n", ""),
    (
        "a name whose cleanup is pending is not reused",
        "            *(leaving.member for leaving in record.pending_cleanup),\n",
        "",
    ),
    (
        "a name in etcd's member list is not reused",
        "            *(name for name in in_list if name is not None),\n",
        "",
    ),
    ("a name with a claim is not reused", "            *observed.claims,\n", ""),
)

PLANNER = mutations(
    "plan/planner.py",
    (
        "preconditions are checked before all other rules",
        "    check_preconditions,\n    record_cluster_id,\n",
        "    record_cluster_id,\n    check_preconditions,\n",
    ),
    ("members of a hibernated cluster stop", "    hibernate,\n", ""),
    ("the cluster ID is recorded", "    record_cluster_id,\n", ""),
    (
        "the cluster ID is recorded before members get other names",
        "    record_cluster_id,\n    hibernate,\n",
        "    hibernate,\n",
    ),
    (
        "the record follows etcd's list before members are selected",
        "    sync_membership,\n    complete_restore,\n    select_members,\n",
        "    complete_restore,\n    select_members,\n    sync_membership,\n",
    ),
    (
        "a decision is saved before any step runs",
        "            return replace(checked(state, [decision]), blocked=decision.blocked + against)\n",
        "            break\n",
    ),
)

BLOCKERS = mutations(
    "plan/blockers.py",
    (
        "an unusable CA is reported",
        "        *_of_cas(state),\n",
        "",
    ),
    (
        "a lost quorum is reported",
        '        yield Blocker("change the members", reason, message)\n',
        "",
    ),
    ("a full database is reported", "        yield from space_blockers(state, membership)\n", ""),
    ("members with different data are reported", "        yield from hash_blockers(state, membership)\n", ""),
    (
        "an unmanaged member is reported",
        "        yield _outdated_record(state, membership) or _unmanaged_member(membership)\n        return\n",
        "        return\n",
    ),
    ("members with volumes of this cluster don't count as unmanaged", "_outdated_record(state, membership) or ", ""),
    (
        "a removal that waits for a quorum is reported",
        "if leaving is not None and not can_remove(membership, leaving):",
        "if leaving is None and not membership.voters:",
    ),
    (
        "an addition that waits for healthy voters is reported",
        "        and len(membership.remaining) < needed_to_add(membership.size)\n",
        "        and not membership.voters\n",
    ),
    (
        "missing permission to read nodes is reported",
        "    if isinstance(state.observed.nodes, Unknown):\n        yield from",
        "    if isinstance(state.observed.nodes, Unknown) and not membership.voters:\n        yield from",
    ),
    (
        "settings that wait for the permission to read nodes are reported",
        "if isinstance(state.observed.nodes, Unknown) and all_fail(state):",
        "if isinstance(state.observed.nodes, Unknown) and not state.record.voters:",
    ),
    (
        "an injected container that keeps clients from a member is reported",
        "elif pod is not None and (words := not_ready_reason(state, pod)):",
        "elif pod is None and (words := state.identity.name):",
    ),
    (
        "a claim that is being deleted is reported",
        "claim.meta.deleting and state.record.bootstrapped:",
        "claim.meta.deleting and not state.record.bootstrapped:",
    ),
    (
        "lost data is reported",
        "if claim is None and not joining and not may_bootstrap(state, member) and not state.record.restoring:",
        "if claim is None and joining:",
    ),
)

HIBERNATION = (
    *mutations(
        "plan/planner.py",
        (
            "members stop only if replicas is 0",
            "    if state.observed.cluster.spec.replicas > 0:\n",
            "    if False:\n",
        ),
        (
            "storage.whenDeleted applies to hibernated clusters",
            "or set_claim_owner(state) or _update_hibernated_cas(state)",
            "or _update_hibernated_cas(state)",
        ),
    ),
    *mutations(
        "plan/rules/lifecycle.py",
        ("a Pod that is already stopping is not deleted again", " if not pod.meta.deleting\n", "\n"),
        ("hibernation waits for the last Pod to end", "    if not names:\n", "    if names:\n"),
        (
            "no member stops if its volume would be deleted",
            "    if at_risk:\n        return _keep_running(state, at_risk)\n",
            "",
        ),
        (
            "a Pod that can't end is reported",
            "Plan(Action.HIBERNATE, f\"waiting for {', '.join(names)} to stop\", state.record, blocked=blocked)",
            "Plan(Action.HIBERNATE, f\"waiting for {', '.join(names)} to stop\", state.record)",
        ),
    ),
)

ALL = (
    *HIBERNATION,
    *PRECONDITIONS,
    *BOOTSTRAP,
    *STATE,
    *PLANNER,
    *BLOCKERS,
)
