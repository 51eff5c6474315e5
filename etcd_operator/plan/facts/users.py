"""What must change in etcd, so that its users match `spec.auth` and the EtcdUsers (docs/adr/0019-users.md).

A user is the operator's if it has the operator's role for its name. One without any role counts while a Secret names
it: etcd needs two calls to create a user with a role.
"""

from __future__ import annotations

from itertools import pairwise
from typing import TYPE_CHECKING

from etcd_operator.api.conditions import BlockReason
from etcd_operator.api.user import DefaultClient
from etcd_operator.etcd import auth
from etcd_operator.etcd.auth import ROOT, AuthStore, on_prefix
from etcd_operator.observation import Unknown
from etcd_operator.plan.facts.user_secrets import saved_credentials, wanted_roles
from etcd_operator.plan.model import Blocker
from etcd_operator.resources.names import Identity
from etcd_operator.resources.users import CLIENT_ROLE, role_of, user_of

if TYPE_CHECKING:
    from collections.abc import Iterator

    from etcd_operator.etcd.auth import AuthChange
    from etcd_operator.observation import Observation, User


def is_marked(store: AuthStore, username: str) -> bool:
    """Return whether the operator has created this user for an EtcdUser."""
    user = user_of(username)
    return user is not None and role_of(user) in (store.users.get(username) or ())


def is_foreign(store: AuthStore, username: str, mark: str) -> bool:
    """Return whether etcd has this user, and it isn't the operator's. `mark` is the role that would mark it."""
    if username not in store.users:
        return False
    roles = store.users[username]
    if mark not in store.roles or roles is None:
        return True
    # Someone may have deleted the mark of a root user. But only the name of the client is one that people choose.
    others = roles if mark == CLIENT_ROLE else roles - {ROOT}
    return bool(others) and mark not in roles


def client_user(observed: Observation) -> str:
    """Return the common name of the certificate in the cluster's client Secret."""
    meta = observed.cluster.meta
    return Identity(meta.name, observed.cluster.namespace, meta.uid).client_secret


def unnamed_users(observed: Observation, store: AuthStore, users: tuple[User, ...]) -> tuple[str, ...]:
    """Return the operator's users that no Secret names."""
    named = {name for user in users for name in saved_credentials(observed, user).usernames}
    return tuple(sorted(name for name in store.users if is_marked(store, name) and name not in named))


def deleted_users(observed: Observation, store: AuthStore, users: tuple[User, ...]) -> tuple[str, ...]:
    """Return the users to delete now: those that the previous observation has found unnamed, too."""
    announced = observed.cluster.auth.removing
    return tuple(name for name in unnamed_users(observed, store, users) if name in announced)


def changes_for(observed: Observation, store: AuthStore, user: User) -> tuple[AuthChange, ...]:
    """Return the changes after which the role and the users of an EtcdUser are right."""
    saved, role = saved_credentials(observed, user), role_of(user.meta.name)
    if role not in store.roles:
        # Its users are unknown until the role exists. Someone may have deleted only the role.
        return (auth.AddRole(role),)
    changes = list(_permissions(store, user))
    changes += (auth.AddUser(each.username, each.password) for each in saved.logins if each.username not in store.users)
    present = (name for name in saved.usernames if name in store.users or name not in saved.previous)
    for name in sorted(name for name in present if not is_foreign(store, name, role)):
        changes += _roles(store, name, wanted_roles(user))
    return tuple(changes)


def _permissions(store: AuthStore, user: User) -> Iterator[AuthChange]:
    """Grant before revoking, so that keys that stay allowed are allowed all the time."""
    role = role_of(user.meta.name)
    wanted = {on_prefix(access.prefix, write=access.write) for access in user.spec.permissions}
    wanted |= {auth.READ_ALL} if user.spec.read_all_keys else set()
    present, ranges = store.roles[role] or frozenset(), {each.keys for each in wanted}
    if twice := [one for one, other in pairwise(sorted(present)) if one.keys == other.keys]:
        # After grants by hand, etcd may have two for the same keys. A revocation removes both.
        yield auth.SetPermission(role, twice[0], granted=False)
        return
    yield from (auth.SetPermission(role, each, granted=True) for each in sorted(wanted - present))
    yield from (auth.SetPermission(role, each, granted=False) for each in sorted(present) if each.keys not in ranges)


def _roles(store: AuthStore, username: str, wanted: frozenset[str]) -> Iterator[AuthChange]:
    """Grant the mark first, which sorts before root: a crash must not leave an unmarked user with permissions."""
    present = store.users.get(username) or frozenset()
    yield from (auth.SetRole(username, role, granted=True) for role in sorted(wanted - present))
    yield from (auth.SetRole(username, role, granted=False) for role in sorted(present - wanted))


def _of_cluster(observed: Observation, store: AuthStore) -> Iterator[AuthChange]:
    """Yield the changes for the operator's own user, and for the client Secret's user."""
    settings, client = observed.cluster.spec.auth, client_user(observed)
    if settings is None or not settings.enabled:
        return
    if ROOT not in store.users:
        yield auth.AddUser(ROOT)
    if ROOT not in (store.users.get(ROOT) or ()):
        yield auth.SetRole(ROOT, ROOT, granted=True)
    if is_foreign(store, client, CLIENT_ROLE):
        return
    if settings.default_client is DefaultClient.ROOT:
        yield from [auth.AddRole(CLIENT_ROLE)] if CLIENT_ROLE not in store.roles else []
        yield from [auth.AddUser(client)] if client not in store.users else []
        yield from _roles(store, client, frozenset({CLIENT_ROLE, ROOT}))
    elif client in store.users:
        yield auth.DeleteUser(client)
    elif CLIENT_ROLE in store.roles:
        yield auth.DeleteRole(CLIENT_ROLE)


def _revocations(observed: Observation, store: AuthStore, users: tuple[User, ...]) -> Iterator[AuthChange]:
    """Delete users that no Secret names, roles without users, and another cluster's client."""
    yield from map(auth.DeleteUser, deleted_users(observed, store, users))
    for name, roles in sorted(store.users.items()):
        if name != client_user(observed) and name.endswith("-client") and CLIENT_ROLE in (roles or ()):
            yield auth.DeleteUser(name)
    used = {CLIENT_ROLE, *(role_of(user.meta.name) for user in users)}
    used |= {role_of(user_of(name) or "") for name in store.users if is_marked(store, name)}
    yield from (auth.DeleteRole(role) for role in sorted(store.roles.keys() - used) if store.roles[role] is not None)


def pending_changes(observed: Observation, store: AuthStore, users: tuple[User, ...]) -> tuple[AuthChange, ...]:
    """Return the next changes. Authentication is enabled only when etcd has confirmed all others."""
    settings, unnamed = observed.cluster.spec.auth, unnamed_users(observed, store, users)
    # Users of an earlier EtcdUser with the same name must not get the permissions of this one.
    settled = (user for user in users if user.meta.name not in map(user_of, unnamed))
    changes = (
        *_revocations(observed, store, users),
        *_of_cluster(observed, store),
        *(change for user in settled for change in changes_for(observed, store, user)),
    )
    if settings is None or settings.enabled == store.status.enabled:
        return changes
    if settings.enabled and (changes or unnamed):
        return changes
    return (auth.SetEnabled(settings.enabled),)


def is_settled(observed: Observation) -> bool:
    """Return whether etcd is known to have the right users, or the operator manages none."""
    store, users = observed.auth, observed.users
    if users is None:
        return True
    if not isinstance(store, AuthStore) or isinstance(users, Unknown):
        return False
    return not unnamed_users(observed, store, users) and not pending_changes(observed, store, users)


def keeps_clients_out(observed: Observation) -> bool:
    """Return whether the first member must wait for its clients, because etcd has other users than it should.

    That is so in a new cluster and after a rollback. A cluster that had the right users doesn't wait for a failed read.
    """
    if is_settled(observed) or any(pod.receives_traffic for pod in observed.pods.values()):
        return False
    store, settings = observed.auth, observed.cluster.spec.auth
    if isinstance(store, AuthStore):
        is_open = settings is not None and settings.enabled and not store.status.enabled
        if is_open or not isinstance(observed.users, Unknown):
            return True
    return not observed.cluster.auth.synced


def auth_blockers(observed: Observation) -> Iterator[Blocker]:
    """Report that EtcdUsers can't be read."""
    if isinstance(observed.users, Unknown):
        message = (
            f"EtcdUsers can't be read: {observed.users.reason}. Update the CRDs and the operator's role to match the "
            "operator's release"
        )
        yield Blocker("change etcd's users", BlockReason.REJECTED_BY_KUBERNETES, message)
