"""Changes etcd's users and roles, and enables or disables authentication."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_operator.api.conditions import Action
from etcd_operator.etcd import auth
from etcd_operator.observation import Observation, Unknown
from etcd_operator.plan.facts.users import deleted_users, is_settled, pending_changes, unnamed_users
from etcd_operator.plan.model import ChangeAuth
from etcd_operator.plan.state import act, wait
from etcd_operator.record.users import AuthRecord
from etcd_operator.resources.names import Identity
from etcd_operator.resources.ownership import REVOKED_USERS

if TYPE_CHECKING:
    from etcd_operator.plan.model import Plan
    from etcd_operator.plan.state import ClusterState

CHANGES_AT_ONCE = 16
"""The reconcile waits for them, and etcd needs about 0.1 s to hash a password."""


REVOKED_KEPT = 100
"""How many deleted users an old copy of a Secret can't bring back."""

INHERITED_KEPT = 1000
"""The same for users that were deleted before a move."""


def next_auth_record(observed: Observation) -> AuthRecord:
    """Return what to save about etcd's users before the steps of this reconcile run."""
    store, users, cluster = observed.auth, observed.users, observed.cluster
    if users is None:
        return AuthRecord()
    saved = cluster.auth
    # A new cluster has other data than the saved value describes, and so has one that was rolled back.
    synced = saved.synced and cluster.record.accepts_clients and not cluster.record.rolled_back
    if not isinstance(store, auth.AuthStore) or isinstance(users, Unknown):
        return AuthRecord(managed=True, revoked=_revoked(observed, ()), synced=synced)
    settled = is_settled(observed)
    if cluster.spec.auth is None and not users and settled:
        return AuthRecord()
    revoked = _revoked(observed, deleted_users(observed, store, users))
    removing = unnamed_users(observed, store, users)
    return AuthRecord(managed=True, removing=removing, revoked=revoked, synced=settled or synced)


def _revoked(observed: Observation, deleted: tuple[str, ...]) -> tuple[str, ...]:
    """Include the users that the previous owner of the client CA has revoked: their certificates are valid here too."""
    cluster = observed.cluster
    ca = observed.secrets.get(Identity(cluster.meta.name, cluster.namespace, cluster.meta.uid).client_ca_secret)
    inherited = ca.meta.annotations.get(REVOKED_USERS, "").split()[-INHERITED_KEPT:] if ca else ()
    own = [name for name in dict.fromkeys((*cluster.auth.revoked, *deleted)) if name not in inherited]
    return (*inherited, *own[-REVOKED_KEPT:])


def sync_users(state: ClusterState) -> Plan | None:
    """Make etcd's users match `spec.auth` and the EtcdUsers. Nothing is decided from a read that failed."""
    observed = state.observed
    store, users = observed.auth, observed.users
    if store is None or users is None or isinstance(users, Unknown) or state.membership is None:
        return None
    if isinstance(store, Unknown):
        return wait(state, Action.SYNC_USERS, f"waiting for etcd's users: {store.reason}")
    if changes := pending_changes(observed, store, users)[:CHANGES_AT_ONCE]:
        return act(state, Action.SYNC_USERS, ChangeAuth(changes, ", ".join(dict.fromkeys(map(_words, changes)))))
    if unnamed := unnamed_users(observed, store, users):
        return wait(state, Action.SYNC_USERS, f"no Secret names the users {', '.join(unnamed)}", soon=True)
    return None


def _words(change: auth.AuthChange) -> str:
    match change:
        case auth.AddUser() | auth.SetRole():
            return f"setting up user {change.user}"
        case auth.AddRole() | auth.SetPermission():
            return f"setting up role {change.role}"
        case auth.DeleteUser():
            return f"deleting user {change.user}"
        case auth.DeleteRole():
            return f"deleting role {change.role}"
        case auth.SetEnabled():
            return f"{'enabling' if change.enabled else 'disabling'} authentication"
