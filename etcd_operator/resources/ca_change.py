"""Computes the next content of a CA's Secret. The planner decides on a change, and the executor adds the randomness."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from etcd_operator import pki
from etcd_operator.api.certificates import RotationStage
from etcd_operator.observation.certificates import Authority, Credential, KeySet, Rotation

if TYPE_CHECKING:
    from datetime import datetime

_LONGEST_NAME = 55
"""A common name has at most 64 characters, including the suffix that distinguishes a new CA from the old one."""


@dataclass(frozen=True, slots=True)
class Start:
    """Start a rotation to `ca` and `server`. Without `ca`, it is a generated one."""

    ca: Credential | None
    server: Credential | None
    request: str


@dataclass(frozen=True, slots=True)
class Move:
    """Go to another stage of the rotation, or end it with None."""

    stage: RotationStage | None


@dataclass(frozen=True, slots=True)
class Renew:
    """Give the generated CA a new lifetime."""


@dataclass(frozen=True, slots=True)
class Copy:
    """Use these renewed certificates in place of those that need the same trust."""

    ca: Credential | None
    server: Credential | None


Change = Start | Move | Renew | Copy


def first_ca(name: str, start: Start, *, fresh: pki.Fresh, now: datetime) -> Authority:
    """Return the CA of a new cluster."""
    ca = start.ca or Credential(pki.new_ca(name, fresh=fresh, now=now))
    return Authority(KeySet(ca, start.server), ca.certificate, request=start.request, gateway=start.server is not None)


def changed_ca(name: str, ca: Authority, change: Change, *, fresh: pki.Fresh, now: datetime) -> Authority:
    """Return the next generation of the CA in the Secret `name`."""
    match change:
        case Start():
            subject = f"{name[:_LONGEST_NAME]}-{fresh.serial % 16**8:08x}"
            keys = KeySet(change.ca or Credential(pki.new_ca(subject, fresh=fresh, now=now)), change.server)
            rotation = Rotation(ca.in_use(pki.Profile.SERVER), RotationStage.TRUSTING, now)
            gateway = ca.gateway or change.server is not None
            new = replace(ca, keys=keys, rotation=rotation, request=change.request, gateway=gateway)
        case Move(stage):
            new = replace(ca, rotation=None if stage is None else ca.rotation and Rotation(ca.rotation.old, stage, now))
        case Renew():
            new = with_copies(ca, Copy(Credential(pki.renewed(ca.keys.ca.pair, fresh=fresh, now=now)), None))
        case Copy():
            new = with_copies(ca, change)
    bundle, generation = _bundle(ca, new), ca.generation + 1
    restarts = set(pki.certificates(bundle)) != set(pki.certificates(ca.bundle)) or new.gateway != ca.gateway
    return replace(new, bundle=bundle, generation=generation, trust=generation if restarts else ca.trust)


def with_copies(ca: Authority, copy: Copy) -> Authority:
    """Return the CA with the certificates of `copy`, among both its old and its new keys."""

    def refreshed(keys: KeySet) -> KeySet:
        if copy.ca is not None and KeySet(copy.ca).ca_id == keys.ca_id:
            keys = replace(keys, ca=copy.ca)
        offered = replace(keys, server=copy.server)
        return offered if copy.server is not None and offered.server_id == keys.server_id else keys

    rotation = ca.rotation and replace(ca.rotation, old=refreshed(ca.rotation.old))
    return replace(ca, keys=refreshed(ca.keys), rotation=rotation)


def _bundle(before: Authority, after: Authority) -> bytes:
    """Return what members trust: never the root of a user's CA, whose other CAs could issue the name root.

    CAs that a user has added to the bundle stay until the old CA is retired.
    """
    ours = [each.ca.certificate for each in after.trusted]
    if after.rotation and after.stage is RotationStage.RETIRING and after.rotation.old.ca_id != after.keys.ca_id:
        return pki.bundle(*ours)
    replaced = {each.ca.certificate for each in before.trusted}
    return pki.bundle(*ours, *(each for each in pki.certificates(before.bundle) if each not in replaced))
