"""etcd's users and roles, and the changes that the operator makes to them."""

from collections.abc import Mapping
from dataclasses import dataclass, field

ROOT = "root"
"""The name of both the user and the role that may do everything."""


@dataclass(frozen=True, slots=True, order=True)
class Permission:
    """Access to the keys from `key` up to, but without `range_end`."""

    key: bytes
    range_end: bytes
    read: bool
    write: bool

    @property
    def keys(self) -> tuple[bytes, bytes]:
        """The range. A role has one permission for each."""
        return self.key, self.range_end


READ_ALL = Permission(b"\0", b"\0", read=True, write=False)
"""Reads of all keys. A zero byte is the lowest key, and as the end of a range it means that there is no end."""


def on_prefix(prefix: str, *, write: bool) -> Permission:
    """Return the permission for all keys that begin with `prefix`, which must not be empty."""
    key = prefix.encode()
    return Permission(key, key[:-1] + bytes([key[-1] + 1]), read=True, write=write)  # UTF-8 has no byte 0xff


@dataclass(frozen=True, slots=True)
class AuthStatus:
    """Whether authentication is enabled. `revision` grows with each change of a user or a role."""

    enabled: bool
    revision: int


@dataclass(frozen=True, slots=True)
class AuthStore:
    """All users with their roles, and all roles with their permissions, at one revision.

    Each read costs an entry in etcd's log. So the value is None for a user or a role that can't be the operator's.
    """

    status: AuthStatus
    users: Mapping[str, frozenset[str] | None]
    roles: Mapping[str, frozenset[Permission] | None]


@dataclass(frozen=True, slots=True)
class AddUser:
    """Create a user without roles. Without a password, only a certificate with its name can log in."""

    user: str
    password: str | None = field(default=None, repr=False)


@dataclass(frozen=True, slots=True)
class DeleteUser:
    """Delete a user. Its tokens and certificates stop working."""

    user: str


@dataclass(frozen=True, slots=True)
class SetRole:
    """Give a role to a user, or take it away."""

    user: str
    role: str
    granted: bool


@dataclass(frozen=True, slots=True)
class AddRole:
    """Create a role without permissions."""

    role: str


@dataclass(frozen=True, slots=True)
class DeleteRole:
    """Delete a role, and take it away from all users."""

    role: str


@dataclass(frozen=True, slots=True)
class SetPermission:
    """Give a permission to a role, in place of one for the same keys, or take it away."""

    role: str
    permission: Permission
    granted: bool


@dataclass(frozen=True, slots=True)
class SetEnabled:
    """Enable or disable authentication."""

    enabled: bool


AuthChange = AddUser | DeleteUser | SetRole | AddRole | DeleteRole | SetPermission | SetEnabled
