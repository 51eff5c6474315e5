"""Why the operator doesn't do what the spec asks for, for the condition `Blocked` and its runbooks."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_operator.api.cluster import Resize
from etcd_operator.api.conditions import BlockReason
from etcd_operator.etcd.errors import hex_id
from etcd_operator.etcd.quorum import may_remove_dead, needed_to_add, quorum
from etcd_operator.observation import Unauthorized, Unknown
from etcd_operator.plan.facts.adoption import adoption_blockers, is_cancelled, may_add
from etcd_operator.plan.facts.ca_blockers import ca_blockers, earlier_cas
from etcd_operator.plan.facts.copied_keys import copy_blockers
from etcd_operator.plan.facts.corruption import hash_blockers
from etcd_operator.plan.facts.defragmentation import space_blockers
from etcd_operator.plan.facts.images import wrong_images
from etcd_operator.plan.facts.loss import loss
from etcd_operator.plan.facts.own_secrets import own_secret_blockers
from etcd_operator.plan.facts.placement import can_remove, removal_candidate
from etcd_operator.plan.facts.restore import restore_blockers
from etcd_operator.plan.facts.rollback import rollback_blockers
from etcd_operator.plan.facts.rollout import all_fail, too_large_database
from etcd_operator.plan.facts.service import service_blockers
from etcd_operator.plan.facts.tls import tls_blockers
from etcd_operator.plan.facts.upgrade_backup import failed_backup, needs_backup
from etcd_operator.plan.facts.users import auth_blockers
from etcd_operator.plan.facts.versions import version_blocker
from etcd_operator.plan.facts.volumes import volume_mismatch
from etcd_operator.plan.facts.window import window_blockers
from etcd_operator.plan.member_blockers import member_blockers
from etcd_operator.plan.model import Blocker
from etcd_operator.resources.data_state import NEVER_REJOINS, state_in
from etcd_operator.resources.names import member_of
from etcd_operator.resources.quantity import quantity
from etcd_operator.resources.tuning import too_small_for_quota, tuning

if TYPE_CHECKING:
    from collections.abc import Iterator

    from etcd_operator.etcd.client import MemberList
    from etcd_operator.plan.state import ClusterState, Membership

UNAUTHORIZED = (
    "etcd rejects the operator because authentication is enabled. Clients are still served, but the operator can't "
    "repair, resize, upgrade or back up the cluster. The operator needs a client certificate, which it only has if "
    "tls.client is Mutual. Run etcdctl auth disable, or restore a snapshot into a cluster with tls.client: Mutual"
)


def blockers(state: ClusterState) -> tuple[Blocker, ...]:
    """Return why the cluster doesn't match the spec: cluster-wide problems first, then each member's problems."""
    # The member list of a rolled back cluster may be outdated, and advice that follows from it wrong.
    of_members = _guest_blockers if state.record.is_guest else _membership_blockers
    of_membership = () if state.record.has_old_data else of_members(state)
    return (
        *(() if state.record.is_sealed else rollback_blockers(state)),
        *ca_blockers(state),
        *own_secret_blockers(state),
        *copy_blockers(state),
        *tls_blockers(state),
        *restore_blockers(state),
        *of_membership,
        *member_blockers(state),
        *window_blockers(state),
        *auth_blockers(state.observed),
        *service_blockers(state),
    )


def _membership_blockers(state: ClusterState) -> Iterator[Blocker]:
    if not state.record.voters or state.observed.cluster.is_stopped:
        return
    if not state.record.bootstrapped:
        yield from _bootstrap_blockers(state)
        return
    membership = state.membership
    if membership is None:
        message, reason = _no_quorum(state), BlockReason.NO_QUORUM
        if isinstance(state.observed.etcd.members, Unauthorized):
            message, reason = UNAUTHORIZED, BlockReason.REJECTED_BY_ETCD
        elif locked_out := earlier_cas(state):
            message, reason = locked_out, BlockReason.CA_UNUSABLE
        yield Blocker("change the members", reason, message)
        yield from _version_blockers(state, None)
        if isinstance(state.observed.nodes, Unknown) and all_fail(state):
            yield _restart_blocker(state.observed.nodes)
        return
    if membership.unmanaged:
        yield _former_member(state, membership) or _outdated_record(state, membership) or _unmanaged_member(membership)
        return
    if state.record.accepts_clients:
        yield from space_blockers(state, membership)
        yield from hash_blockers(state, membership)
    yield from _quorum_blockers(state, membership)
    yield from _version_blockers(state, membership)
    yield from wrong_images(state, membership).values()
    yield from _volume_blockers(state)
    yield from _quota_blockers(state, membership)
    if isinstance(state.observed.nodes, Unknown):
        yield from _node_blockers(state, membership, state.observed.nodes)


def _guest_blockers(state: ClusterState) -> Iterator[Blocker]:
    yield from adoption_blockers(state)
    if (membership := state.membership) is not None:
        yield from _quorum_blockers(state, membership)
        yield from wrong_images(state, membership).values()
        if isinstance(state.observed.nodes, Unknown) and not is_cancelled(state):
            yield from _node_blockers(state, membership, state.observed.nodes)


def _no_quorum(state: ClusterState) -> str:
    voters, pods = state.record.voters, state.observed.pods
    running = sum(name in pods and pods[name].running and not state.observed.lost_node_of(name) for name in voters)
    numbers = f"{running} of {len(voters)} members {'is' if running == 1 else 'are'} running{_lost_nodes(state)}"
    # With enough members running, the fault may be between the operator and them.
    what = "has lost its quorum:" if running < quorum(len(voters)) else "has no quorum that responds, although"
    options = f" To see your recovery options, run `kubectl etcd restore {state.identity.name}`."
    is_restoring = state.takeover.keeps_cas or not state.record.accepts_clients
    return f"The cluster {what} {numbers}. The operator won't change anything.{'' if is_restoring else options}"


def _lost_nodes(state: ClusterState) -> str:
    """Return the voters' nodes that are down, in parentheses; empty if none is known to be."""
    found = {node.name: node.outage for name in state.record.voters if (node := state.observed.lost_node_of(name))}
    return f" ({', '.join(message for _, message in sorted(found.items()))})" if found else ""


def _bootstrap_blockers(state: ClusterState) -> Iterator[Blocker]:
    agreed, size = state.observed.etcd.members, len(state.record.voters)
    if isinstance(agreed, Unknown):
        if size != state.spec.replicas and state.has_leader():
            message = f"{size} members have bootstrapped, but none responds to the operator: {agreed.reason}"
            yield Blocker(f"resize to {state.spec.replicas} members", BlockReason.NO_QUORUM, message)
        return
    if state.first_members_agree(agreed) or _is_given_up(state, agreed):
        return
    names = ", ".join(entry.name or hex_id(entry.id) for entry in agreed.members)
    first = ", ".join(state.record.voters)
    message = (
        f"etcd lists {names}, but the initial members are {first}. Remove the other members with etcdctl member remove"
    )
    yield Blocker("record the cluster ID", BlockReason.UNMANAGED_MEMBER, message)


def _is_given_up(state: ClusterState, agreed: MemberList) -> bool:
    """Return whether etcd's answer comes from a bootstrap that was given up, whose members still run."""
    given_up = {leaving.member for leaving in state.record.pending_cleanup}
    return any(member_of(state.identity, entry.peer_urls) in given_up for entry in agreed.members)


def _former_member(state: ClusterState, membership: Membership) -> Blocker | None:
    """Report a voter that the operator had removed, and that an accepted rollback has brought back to etcd's list."""
    for entry in membership.unmanaged:
        name = member_of(state.identity, entry.peer_urls)
        claim = state.observed.claims.get(name or "")
        is_marked = claim is not None and state_in(claim.meta.annotations) in NEVER_REJOINS
        if name is not None and name not in state.observed.pods and (is_marked or state.record.rollback is not None):
            message = (
                f"the rollback has brought {name} back to etcd's member list, although it had been removed. Don't "
                "start this member, because its data may be damaged or newer than the cluster's. Remove it again "
                f"with etcdctl member remove {hex_id(entry.id)}"
            )
            return Blocker("change the members", BlockReason.UNMANAGED_MEMBER, message)
    return None


def _outdated_record(state: ClusterState, membership: Membership) -> Blocker | None:
    """Report voters that aren't recorded but have this cluster's volumes; None if there are none."""
    names = (member_of(state.identity, entry.peer_urls) for entry in membership.unmanaged)
    ours = ", ".join(name for name in names if name is not None and name in state.observed.claims)
    if not ours:
        return None
    message = (
        f"etcd lists {ours} with volumes of this cluster, but status.membership doesn't. The status is outdated, "
        "perhaps because the EtcdCluster was restored from a manifest. Don't remove these members from etcd. "
        f"To add them to status.membership.voters, run `kubectl etcd recover {state.identity.name}`"
    )
    return Blocker("change the members", BlockReason.STATUS_LOST, message)


def _unmanaged_member(membership: Membership) -> Blocker:
    names = ", ".join(
        f"{entry.name or hex_id(entry.id)} at {' '.join(entry.peer_urls)}" for entry in membership.unmanaged
    )
    first = hex_id(membership.unmanaged[0].id)
    message = (
        f"etcd has a member that the operator didn't add: {names}. If it is one of this cluster's own members, "
        f"restore its peer URL with etcdctl member update {first}. Otherwise remove it with etcdctl member remove "
        f"{first}"
    )
    return Blocker("change the members", BlockReason.UNMANAGED_MEMBER, message)


def _quorum_blockers(state: ClusterState, membership: Membership) -> Iterator[Blocker]:
    """Report changes that need more healthy voters."""
    record, healthy = state.record, membership.healthy
    numbers = f"{healthy} of {membership.size} voters healthy, quorum is {quorum(membership.size)}"
    waiting = (
        f"waiting for {', '.join(name for name in membership.voters if name not in membership.in_quorum) or 'others'}"
    )
    leaving = _leaving(state, membership)
    if leaving is not None and not can_remove(membership, leaving):
        yield Blocker(f"remove {leaving}", BlockReason.QUORUM, f"removing {leaving} isn't safe: {numbers}; {waiting}")
    elif (
        record.joining
        and not membership.learners
        and record.removing is None
        and may_add(state, membership)
        and membership.lasting() < needed_to_add(membership.size)
    ):
        message = (
            f"adding {record.joining[0]} needs {needed_to_add(membership.size)} healthy voters: {numbers}; {waiting}"
        )
        yield Blocker(f"add {record.joining[0]}", BlockReason.QUORUM, message)


def _version_blockers(state: ClusterState, membership: Membership | None) -> Iterator[Blocker]:
    asked, accepted = state.observed.cluster.spec.version, state.record.target_version
    if accepted is None or accepted == asked:
        return
    if why := version_blocker(state, membership):
        yield Blocker(f"run etcd {asked}", BlockReason.VERSION_REJECTED, f"still on etcd {accepted}: {why}")
    elif needs_backup(state) and isinstance(state.observed.backups, Unknown):
        message = f"still on etcd {accepted}: its EtcdBackups can't be read: {state.observed.backups.reason}"
        yield Blocker(f"run etcd {asked}", BlockReason.VERSION_REJECTED, message)
    elif needs_backup(state) and (backup := failed_backup(state)):
        message = (
            f"still on etcd {accepted}: the backup before the upgrade failed ({backup.meta.name}: {backup.message}). "
            "The operator retries every ten minutes. To upgrade without a backup, set backup.beforeUpgrade: false"
        )
        yield Blocker(f"run etcd {asked}", BlockReason.VERSION_REJECTED, message)


def _volume_blockers(state: ClusterState) -> Iterator[Blocker]:
    if state.spec.storage.resize is Resize.REPLACE:
        return
    for member in state.record.voters:
        if why := volume_mismatch(state, member):
            way = "To replace such members one at a time, set storage.resize: Replace. Otherwise revert the change"
            keeps = f"{member} keeps its volume"
            if too_small_for_quota(state.spec_of(member)):
                keeps += f" and its quota, because {state.spec.etcd.quota} doesn't fit there"
            yield Blocker(f"resize {member}", BlockReason.VOLUME_REPLACEMENT_REQUIRED, f"{keeps}: {why}. {way}")


def _quota_blockers(state: ClusterState, membership: Membership) -> Iterator[Blocker]:
    """Report members that would get a quota below the size of the database."""
    for member in state.record.voters:
        pod, size = state.observed.pods.get(member), too_large_database(state, membership, member)
        if size is not None and pod is not None and state.changed_settings(pod):
            asked = quantity(tuning(state.spec_of(member)).quota)
            why = (
                f"its quota would be {asked}, but the database size is {quantity(size)}, so the whole cluster would "
                "stop accepting writes"
            )
            way = "Set a larger etcd.quota. If the quota is auto, increase the memory limit or the volume size"
            yield Blocker(f"restart {member}", BlockReason.QUOTA, f"{why}. {way}")


def _leaving(state: ClusterState, membership: Membership) -> str | None:
    """Return the member that is being removed, or would be if there were a quorum."""
    record = state.record
    if record.removing is not None:
        return record.removing.member
    if len(record.voters) > state.spec.replicas:
        return removal_candidate(state, membership)
    if may_remove_dead(membership.size, membership.healthy):
        return None
    return next((name for name in record.voters if _is_due(state, name)), None)


def _is_due(state: ClusterState, member: str) -> bool:
    lost = loss(state, member)
    return lost is not None and lost.due(state.observed.at)


def _node_blockers(state: ClusterState, membership: Membership, nodes: Unknown) -> Iterator[Blocker]:
    silent = [name for name in state.record.voters if name not in membership.in_quorum and _runs(state, name)]
    if silent:
        message = f"{', '.join(silent)} may be on a lost node, but the operator can't read nodes: {nodes.reason}"
        yield Blocker(f"replace {silent[0]}", BlockReason.NODES_FORBIDDEN, message)


def _restart_blocker(nodes: Unknown) -> Blocker:
    """Report that changed settings can't reach members of which none is ready."""
    message = (
        f"no member is ready, and the changed settings may fix that. The operator can't read nodes ({nodes.reason}), "
        "so it can't rule out that members are still serving on unreachable nodes. If you are sure that no member is "
        "serving, delete the Pods"
    )
    return Blocker("restart the members", BlockReason.NODES_FORBIDDEN, message)


def _runs(state: ClusterState, member: str) -> bool:
    pod = state.observed.pods.get(member)
    return pod is not None and pod.running and pod.problem is None
