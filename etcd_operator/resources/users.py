"""The names of an EtcdUser's role, users and Secret, and the credentials that the Secret holds.

etcd has one password for each user. So each set of credentials is an etcd user of its own, and a rotation adds one.
"""

from __future__ import annotations

import base64
import hashlib
import re
from dataclasses import dataclass, field, replace
from datetime import datetime
from typing import TYPE_CHECKING, Self

from etcd_operator.api import GROUP
from etcd_operator.api.times import timestamp
from etcd_operator.api.user import Method
from etcd_operator.resources.names import SUFFIX_ALPHABET
from etcd_operator.resources.password import password_problem

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping

ROLE_PREFIX = f"{GROUP}/"
"""Roles with this prefix are the operator's. They mark its users, also inside backups."""

CLIENT_ROLE = f"{ROLE_PREFIX}_default-client"
"""Marks the user of the cluster's client Secret. No EtcdUser can have this name."""

USERNAME, PASSWORD, CHECKSUM = "username", "password", "checksum"
NEXT, PREVIOUS, ROTATED = "next-", "previous-usernames", "rotated"

_SUFFIX_LENGTH = 8
_USERNAME = re.compile(rf"(.+)-[{SUFFIX_ALPHABET}]{{{_SUFFIX_LENGTH}}}")
_PASSWORD = re.compile(r"[a-z2-7]{32}")
_UNTIL = re.compile(r"(\S+) until ([0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9:]{8}Z)")


def role_of(user: str) -> str:
    """Return the role of the EtcdUser with this name."""
    return ROLE_PREFIX + user


def secret_of(user: str) -> str:
    """Return the name of the Secret of the EtcdUser with this name."""
    return f"{user}-etcd-user"


def user_of(username: str) -> str | None:
    """Return the name of the EtcdUser for which the operator could have made this etcd user; None if there is none."""
    found = _USERNAME.fullmatch(username)
    return None if found is None else found[1]


@dataclass(frozen=True, slots=True)
class Login:
    """An etcd user. Without a password, it logs in with a certificate. A `chosen` password is from a user."""

    username: str
    password: str | None = field(default=None, repr=False)
    chosen: bool = False

    @property
    def checksum(self) -> str | None:
        """What shows that a chosen password was edited, as the name does for others. It stays inside the Secret."""
        return hashlib.sha256(f"{self.username}\0{self.password}".encode()).hexdigest() if self.chosen else None

    @property
    def method(self) -> Method:
        """How it logs in."""
        return Method.CERTIFICATE if self.password is None else Method.PASSWORD


def new_login(user: str, method: Method, entropy: bytes, chosen: str | None = None) -> Login:
    """Return new credentials for the EtcdUser `user`, derived from at least 16 random bytes.

    The name never depends on a `chosen` password. Names are public, so they would let anyone test guesses.
    """
    digest = hashlib.sha256(b"password\0" + entropy + user.encode()).digest()
    password = base64.b32encode(digest[:20]).decode().lower()
    if chosen is not None:
        return Login(_username(user, password), chosen, chosen=True)
    return Login(_username(user, password), password if method is Method.PASSWORD else None)


def _username(user: str, password: str) -> str:
    """Return the name that belongs to a random password. etcd never returns one, so only this shows an edit."""
    digest = hashlib.sha256(b"username\0" + password.encode()).digest()
    return f"{user}-{''.join(SUFFIX_ALPHABET[byte % len(SUFFIX_ALPHABET)] for byte in digest[:_SUFFIX_LENGTH])}"


@dataclass(frozen=True, slots=True)
class Credentials:
    """What an EtcdUser's Secret says.

    Applications use `current`. `upcoming` takes its place once etcd has it. `previous` are earlier users, each with the
    time until which it works. `rotated` is the last value of the annotation that has started a rotation.
    """

    current: Login | None = None
    upcoming: Login | None = None
    previous: Mapping[str, datetime] = field(default_factory=dict)
    rotated: str = ""

    @property
    def logins(self) -> tuple[Login, ...]:
        """The users that etcd must have."""
        return tuple(login for login in (self.current, self.upcoming) if login is not None)

    @property
    def usernames(self) -> frozenset[str]:
        """The users that etcd may have."""
        return frozenset((*(login.username for login in self.logins), *self.previous))

    def without(self, usernames: Collection[str]) -> Self:
        """Return the credentials without these users."""
        current, upcoming = (
            None if each and each.username in usernames else each for each in (self.current, self.upcoming)
        )
        previous = {name: until for name, until in self.previous.items() if name not in usernames}
        return replace(self, current=current, upcoming=upcoming, previous=previous)

    @classmethod
    def parse(cls, user: str, data: Mapping[str, bytes]) -> Self:
        """Read the Secret of the EtcdUser `user`. What the operator can't have written for it is left out.

        Whoever may edit only this Secret must not get a certificate or a role for another name, such as root.
        """
        texts = {key: value.decode(errors="replace") for key, value in data.items()}
        lines = (_UNTIL.fullmatch(line) for line in texts.get(PREVIOUS, "").splitlines())
        previous = {
            found[1]: until for found in lines if found and user_of(found[1]) == user and (until := _time(found[2]))
        }
        return cls(_login(user, texts, ""), _login(user, texts, NEXT), previous, texts.get(ROTATED, ""))

    def texts(self) -> dict[str, str | None]:
        """Return the keys of the Secret; None for those that it must not have."""
        lines = (f"{name} until {timestamp(until)}" for name, until in sorted(self.previous.items()))
        texts = {PREVIOUS: "\n".join(lines) or None, ROTATED: self.rotated or None}
        for prefix, login in (("", self.current), (NEXT, self.upcoming)):
            texts[prefix + USERNAME] = None if login is None else login.username
            texts[prefix + PASSWORD] = None if login is None else login.password
            texts[prefix + CHECKSUM] = None if login is None else login.checksum
        return texts


def _login(user: str, texts: Mapping[str, str], prefix: str) -> Login | None:
    username, password = texts.get(prefix + USERNAME, ""), texts.get(prefix + PASSWORD)
    username_is_own = user_of(username) == user
    if password is None:
        return Login(username) if username_is_own else None
    # A password that etcd rejects, such as a long one, would hold up all other users.
    chosen = Login(username, password, chosen=True)
    if texts.get(prefix + CHECKSUM) == chosen.checksum:
        return chosen if username_is_own and not password_problem(password) else None
    is_own = _PASSWORD.fullmatch(password) and username == _username(user, password)
    return Login(username, password) if is_own else None


def _time(text: str) -> datetime | None:
    try:
        return datetime.fromisoformat(text)
    except ValueError:
        return None
