"""What the Secrets of EtcdUsers must contain next (docs/adr/0019-users.md).

A login is saved to the Secret before etcd gets it. In a rotation, applications get it only after that.
"""

from __future__ import annotations

from dataclasses import replace
from datetime import timedelta
from typing import TYPE_CHECKING

from etcd_operator.caching import cached_by_identity
from etcd_operator.etcd.auth import ROOT, AuthStore
from etcd_operator.observation import Unknown
from etcd_operator.plan.facts.ca import unusable_cas
from etcd_operator.resources.ownership import ROTATE
from etcd_operator.resources.users import Credentials, new_login, role_of, secret_of

if TYPE_CHECKING:
    from collections.abc import Iterator

    from etcd_operator.observation import Observation, User
    from etcd_operator.plan.state import ClusterState

OVERLAP = timedelta(hours=24)
"""How long credentials keep working after their Secret has got new ones."""


def has_own_secret(observed: Observation, user: User) -> bool:
    """Return whether the operator may write the user's Secret: it is the user's, or there is none."""
    secret = observed.secrets.get(secret_of(user.meta.name))
    return secret is None or (secret.meta.owner == user.meta.uid and not secret.meta.deleting)


@cached_by_identity
def saved_credentials(observed: Observation, user: User) -> Credentials:
    """Return the credentials of a user, except those that were revoked: the Secret may be an old copy.

    A Secret that is about to be deleted has none. One without an owner keeps its users, but none is created for it.
    """
    secret = observed.secrets.get(secret_of(user.meta.name))
    if secret is None or secret.meta.deleting or secret.meta.owner not in {None, user.meta.uid}:
        return Credentials()
    revoked = observed.cluster.auth.revoked
    saved = Credentials.parse(user.meta.name, secret.data).without(revoked)
    if secret.meta.owner is not None:
        return saved
    valid = {name: until for name, until in saved.previous.items() if observed.at < until}
    return Credentials(previous=valid | {login.username: observed.at + OVERLAP for login in saved.logins})


def wanted_roles(user: User) -> frozenset[str]:
    """Return the roles that each etcd user of this EtcdUser has."""
    return frozenset({role_of(user.meta.name), *([ROOT] if user.spec.root else [])})


def lacks_password(user: User) -> bool:
    """Return whether the spec names a Secret with a password, but that can't be used."""
    return user.spec.password_secret_name is not None and not isinstance(user.password, str)


def needs_rotation(user: User, saved: Credentials) -> bool:
    """Return whether the annotation asks for new credentials, or the current ones aren't what the spec says."""
    login = saved.current
    if login is None or login.method is not user.spec.method:
        return True
    has_other_password = (login.password if login.chosen else None) != user.password
    return has_other_password or user.meta.annotations.get(ROTATE, "") not in {"", saved.rotated}


def next_credentials(state: ClusterState) -> Iterator[tuple[User, Credentials]]:
    """Yield each EtcdUser with what its Secret must say now.

    Nothing changes while the CA can't sign: the Secret would name another user than its certificate.
    """
    observed, ca = state.observed, state.identity.client_ca_secret
    if observed.users is None or isinstance(observed.users, Unknown):
        return
    if ca not in observed.secrets or ca in unusable_cas(state):
        return
    for user in observed.users:
        can_begin = not lacks_password(user) or secret_of(user.meta.name) in observed.secrets
        if can_begin and has_own_secret(observed, user):
            yield user, _advanced(state, user, saved_credentials(observed, user))


def _advanced(state: ClusterState, user: User, saved: Credentials) -> Credentials:
    now, store = state.observed.at, state.observed.auth
    asked, chosen = user.meta.annotations.get(ROTATE, ""), user.password if isinstance(user.password, str) else None
    new = None if lacks_password(user) else new_login(user.meta.name, user.spec.method, state.entropy, chosen)
    previous = {name: min(until, now + OVERLAP) for name, until in saved.previous.items() if now < until}
    if saved.current is None:
        return Credentials(new, None, previous, asked)
    if saved.upcoming is None:
        if new is not None and needs_rotation(user, saved):
            return Credentials(saved.current, new, previous, asked or saved.rotated)
    elif isinstance(store, AuthStore) and store.users.get(saved.upcoming.username) == wanted_roles(user):
        return Credentials(saved.upcoming, None, previous | {saved.current.username: now + OVERLAP}, saved.rotated)
    return replace(saved, previous=previous)
