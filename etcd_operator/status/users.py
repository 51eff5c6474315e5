"""Builds `status.auth` and the warnings about permissions."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_operator.api.conditions import WarningReason
from etcd_operator.api.user import DefaultClient, UserReason
from etcd_operator.etcd.auth import ROOT, AuthStore
from etcd_operator.etcd.versions import ENFORCES_PERMISSIONS, NEWEST
from etcd_operator.observation import Unknown
from etcd_operator.plan.facts.user_secrets import has_own_secret, needs_rotation, saved_credentials
from etcd_operator.plan.facts.users import (
    changes_for,
    client_user,
    is_foreign,
    is_marked,
)
from etcd_operator.record.users import AuthRecord, auth_fields
from etcd_operator.resources.secret import CA_BUNDLE
from etcd_operator.resources.users import CLIENT_ROLE, USERNAME, role_of, secret_of, user_of
from etcd_operator.status.versions import releases_in_use

if TYPE_CHECKING:
    from etcd_operator.api.cluster import Json
    from etcd_operator.observation import Observation, User

OTHERS_LISTED, LONGEST_NAME = 20, 100
"""Whoever may create users in etcd must not be able to fill the status."""


def auth_status(observed: Observation, record: AuthRecord) -> Json | None:
    """Return `status.auth` with the planner's `record`; None if the operator manages no users.

    After a failed read, it has the users that were known.
    """
    store, users, cluster = observed.auth, observed.users, observed.cluster
    if not record.managed:
        return None
    if not isinstance(store, AuthStore) or not isinstance(users, tuple):
        is_same_data = cluster.record.accepts_clients and not cluster.record.rolled_back
        saved: Json = cluster.status.get("auth", {}) if is_same_data else {}
        known: Json = {name: saved[name] for name in ("enabled", "otherUsers") if name in saved}
        still = [_last_known(observed, entry) for entry in saved.get("users", ())]
        return _filled({**known, "users": still, **auth_fields(record)})
    own = {ROOT, *(name for name in store.users if is_marked(store, name))}
    own |= set() if is_foreign(store, client_user(observed), CLIENT_ROLE) else {client_user(observed)}
    waiting = set(map(user_of, record.removing))
    status = {
        "enabled": store.status.enabled,
        "users": [_user(observed, store, user, waits=user.meta.name in waiting) for user in users],
        "otherUsers": [name[:LONGEST_NAME] for name in sorted(store.users.keys() - own)[:OTHERS_LISTED]],
    }
    return _filled(status) | auth_fields(record)


def _filled(status: Json) -> Json:
    return {key: value for key, value in status.items() if value != []}


def _last_known(observed: Observation, entry: Json) -> Json:
    """Return an entry of `users`, which is outdated if the Secret has got another user since."""
    secret = observed.secrets.get(secret_of(entry["name"]))
    is_current = secret is not None and secret.data.get(USERNAME) == entry.get("username", "").encode()
    return entry if is_current or entry["reason"] != UserReason.READY else entry | {"reason": UserReason.PENDING.value}


def _user(observed: Observation, store: AuthStore, user: User, *, waits: bool) -> Json:
    """Return an EtcdUser's progress. The EtcdUser's own controller derives its status from the result."""
    name, saved, role = user.meta.name, saved_credentials(observed, user), role_of(user.meta.name)
    entry: Json = {"name": name, "uid": user.meta.uid, "generation": user.generation}
    is_taken = role in store.roles and any(is_foreign(store, each, role) for each in saved.usernames)
    if is_taken or not has_own_secret(observed, user):
        return entry | {"reason": UserReason.NAME_CONFLICT.value, "message": _conflict(observed, user)}
    if isinstance(user.password, Unknown):
        entry |= {} if saved.current is None else {"username": saved.current.username}
        kept = "" if saved.current is None else f". Secret {secret_of(name)} keeps its credentials"
        return entry | {"reason": UserReason.PASSWORD_UNUSABLE.value, "message": user.password.reason + kept}
    if saved.current is None:
        return entry | {"reason": UserReason.PENDING.value}
    rotates = saved.upcoming is not None or needs_rotation(user, saved)
    pending = waits or rotates or changes_for(observed, store, user) or not _has_current_ca(observed, name)
    entry |= {"username": saved.current.username, "reason": (UserReason.PENDING if pending else UserReason.READY).value}
    return entry | ({"rotated": saved.rotated[:LONGEST_NAME]} if saved.rotated and not rotates else {})


def _conflict(observed: Observation, user: User) -> str:
    secret = observed.secrets[name := secret_of(user.meta.name)]
    if secret.meta.deleting:
        return f"Secret {name} is being deleted. The operator will create a new Secret once the finalizers are removed"
    if secret.meta.owner != user.meta.uid:
        return f"Secret {name} doesn't belong to this EtcdUser. Delete the Secret to get new credentials"
    return (
        f"Secret {name} names a user with roles that the operator doesn't manage. Delete the Secret to get new "
        "credentials, and revoke that user with etcdctl user delete"
    )


def _has_current_ca(observed: Observation, user: str) -> bool:
    """Return whether the user's Secret trusts what the client Secret does. It may be from an earlier cluster."""
    client = observed.secrets.get(client_user(observed))
    return client is not None and client.data.get(CA_BUNDLE) == observed.secrets[secret_of(user)].data.get(CA_BUNDLE)


def auth_warnings(observed: Observation) -> dict[WarningReason, str | None]:
    """Return the warnings about permissions that aren't what the spec says."""
    return {
        WarningReason.CLIENT_USER_UNMANAGED: _unmanaged_client(observed),
        WarningReason.PERMISSIONS_BYPASSABLE: _bypassable(observed),
    }


def _unmanaged_client(observed: Observation) -> str | None:
    settings, store, client = observed.cluster.spec.auth, observed.auth, client_user(observed)
    if settings is None or not settings.enabled or not isinstance(store, AuthStore):
        return None
    is_as_asked = settings.default_client is DefaultClient.ROOT and ROOT in (store.users.get(client) or ())
    if is_as_asked or not is_foreign(store, client, CLIENT_ROLE):
        return None
    return (
        f"auth.defaultClient is {settings.default_client}, but the operator didn't create etcd's user {client}, so "
        f"that user keeps its roles. To apply the setting, run etcdctl user delete {client}"
    )


def _bypassable(observed: Observation) -> str | None:
    settings = observed.cluster.spec.auth
    is_enabled = isinstance(observed.auth, AuthStore) and observed.auth.status.enabled
    if not (is_enabled or (settings is not None and settings.enabled)):
        return None
    running = releases_in_use(observed)
    oldest = min((each for each in running if each < ENFORCES_PERMISSIONS.get(each.minor, each)), default=None)
    if oldest is None:
        return None
    return (
        f"with etcd {oldest}, clients can bypass their permissions, fixed in {ENFORCES_PERMISSIONS[oldest.minor]}. "
        f"Set version to {NEWEST[oldest.minor]}"
    )
