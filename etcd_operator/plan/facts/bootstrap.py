"""Which members may start with an empty data directory."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_operator.etcd.errors import hex_id
from etcd_operator.observation import Unknown
from etcd_operator.resources import secret as keys
from etcd_operator.resources.names import BOOTSTRAP_DISABLED, initial_cluster, member_of
from etcd_operator.resources.secret import INITIAL_CLUSTER

if TYPE_CHECKING:
    from etcd_operator.plan.state import ClusterState


def may_bootstrap(state: ClusterState, member: str) -> bool:
    """Return whether `member` may start with an empty data directory.

    Before bootstrap, every initial member may, unless the cluster is restored: then the first one starts on the
    restored data or not at all. Afterwards only members that etcd lists as never started may, and joining members that
    it doesn't list yet; no one while etcd can't be reached. Once disabled for a member, this is never enabled again.
    """
    record = state.record
    restored = record.restore is not None and not record.accepts_clients and member in record.voters
    if restored or bootstrap_disabled(state, member):
        return False
    if not state.record.bootstrapped:
        return True
    if isinstance(state.observed.etcd.members, Unknown):
        return False
    entry = state.etcd_member(member)
    return member in state.record.joining if entry is None else not entry.started


def initial_cluster_value(state: ClusterState, member: str) -> str:
    """Return `initial-cluster` for the member's Secret. While etcd can't be reached, it stays as it is.

    After bootstrap it is etcd's own member list with the member added, because a joining member starts with no other.
    """
    identity, tls, agreed = state.identity, state.spec.tls_of(member), state.observed.etcd.members
    if may_bootstrap(state, member):
        if isinstance(agreed, Unknown) or not state.record.bootstrapped:
            return initial_cluster(identity, {*state.record.voters, member}, tls)
        named = [(member_of(identity, entry.peer_urls) or hex_id(entry.id), entry) for entry in agreed.members]
        others = [(name, url) for name, entry in named if name != member for url in entry.peer_urls]
        return initial_cluster(identity, {member}, tls, others=others)
    found = state.observed.secrets.get(member)
    if found is not None and isinstance(agreed, Unknown):
        return found.data.get(keys.INITIAL_CLUSTER, b"").decode() or BOOTSTRAP_DISABLED
    return BOOTSTRAP_DISABLED


def bootstrap_disabled(state: ClusterState, member: str) -> bool:
    """Return whether `member` has started before, so that it may never start with an empty data directory again."""
    secret = state.observed.secrets.get(member)
    return secret is not None and secret.data.get(INITIAL_CLUSTER) == BOOTSTRAP_DISABLED.encode()
