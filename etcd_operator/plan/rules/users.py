"""Changes etcd's users and roles, and enables or disables authentication."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_operator.api.conditions import Action
from etcd_operator.etcd import auth
from etcd_operator.observation import Unknown
from etcd_operator.plan.facts.auth import pending_changes, unnamed_users
from etcd_operator.plan.model import ChangeAuth
from etcd_operator.plan.state import act, wait

if TYPE_CHECKING:
    from etcd_operator.plan.model import Plan
    from etcd_operator.plan.state import ClusterState

CHANGES_AT_ONCE = 16
"""The reconcile waits for them, and etcd needs about 0.1 s to hash a password."""


def sync_users(state: ClusterState) -> Plan | None:
    """Make etcd's users those of `spec.auth` and the EtcdUsers. Nothing is decided from a read that failed."""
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
