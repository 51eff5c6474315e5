"""The users of the simulated etcd. They are the value of one key, so that backups and rollbacks include them."""

from __future__ import annotations

import pickle
from dataclasses import dataclass, field, replace
from functools import lru_cache

from cryptography import x509
from cryptography.x509.oid import NameOID

from etcd_operator.etcd import auth
from etcd_operator.etcd.auth import ROOT
from tests.simulation.raft import Put
from tests.simulation.reconfiguration import Refused

KEY = b"\0auth"


@dataclass(frozen=True)
class Store:
    """Users with their roles and passwords, and roles with their permissions (etcd's auth/store.go)."""

    enabled: bool = False
    revision: int = 1
    users: dict = field(default_factory=dict)
    passwords: dict = field(default_factory=dict)
    roles: dict = field(default_factory=dict)

    def allows(self, user, key):
        """Return whether `user` may write `key`."""
        roles = self.users.get(user, ())
        granted = (each for role in roles for each in self.roles.get(role, ()))
        return not self.enabled or ROOT in roles or any(p.write and p.key <= key < p.range_end for p in granted)

    def after(self, change):
        """Return the store after `change`. Raises Refused."""
        users, passwords, roles = dict(self.users), dict(self.passwords), dict(self.roles)
        match change:
            case auth.SetEnabled(enabled):
                _require(not enabled or ROOT in users.get(ROOT, ()), "root user does not have root role")
                return replace(self, enabled=enabled, revision=self.revision + (self.enabled and not enabled))
            case auth.AddUser(user, password):
                _require(user not in users, "user name already exists")
                users[user], passwords[user] = frozenset(), password
            case auth.DeleteUser(user):
                _require(user in users, "user name not found")
                del users[user], passwords[user]
            case auth.SetRole(user, role, granted):
                _require(user in users, "user name not found")
                _require(role == ROOT or role in roles, "role name not found")
                users[user] = users[user] | {role} if granted else users[user] - {role}
            case auth.AddRole(role):
                _require(role not in roles, "role name already exists")
                roles[role] = frozenset()
            case auth.DeleteRole(role):
                _require(roles.pop(role, None) is not None, "role name not found")
                users = {name: own - {role} for name, own in users.items()}
            case auth.SetPermission(role, permission, granted):
                _require(role in roles, "role name not found")
                others = frozenset(each for each in roles[role] if each.keys != permission.keys)
                roles[role] = others | {permission} if granted else others
        return Store(self.enabled, self.revision + 1, users, passwords, roles)


def _require(holds, message):
    if not holds:
        raise Refused(message)


def store_in(log):
    """Return the users that a log has."""
    return _loaded(next((put.value for put in reversed(log.puts) if put.key == KEY), None))


def store_among(keys):
    """Return the users that a backup with these keys and values has."""
    return _loaded(dict(keys).get(KEY))


@lru_cache(maxsize=1024)
def _loaded(value):
    return Store() if value is None else pickle.loads(value)  # noqa: S301 - this process has written it


@lru_cache(maxsize=1024)
def common_name(certificate):
    """Return the user of a client certificate; empty without a common name."""
    names = x509.load_pem_x509_certificate(certificate).subject.get_attributes_for_oid(NameOID.COMMON_NAME)
    return names[0].value if names else ""


@dataclass(frozen=True, slots=True)
class AuthCall:
    """A call of the service Auth that changes something."""

    change: auth.AuthChange

    def __str__(self):
        return str(self.change)

    def apply(self, etcd, process):
        """Commit the change. Raises Refused or NoLeader."""
        leader = etcd.require_leader(process)
        log = leader.data.log
        return etcd.commit(leader, Put(log.term, KEY, pickle.dumps(store_in(log).after(self.change))))
