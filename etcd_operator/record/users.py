"""What the operator has decided about etcd's users (docs/adr/0019-users.md)."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from etcd_operator.api.cluster import Json


@dataclass(frozen=True, slots=True)
class AuthRecord:
    """The decisions in `status.auth`, which exists while users are `managed`.

    `removing` are users that no Secret named in the last observation. `revoked` are deleted users, which an old copy of
    a Secret must not bring back. `synced` is whether the current data has ever had the right users.
    """

    managed: bool = False
    removing: tuple[str, ...] = ()
    revoked: tuple[str, ...] = ()
    synced: bool = False


def read_auth(status: Json) -> AuthRecord:
    """Return what was saved to `status.auth`."""
    saved = status.get("auth", {})
    return AuthRecord(
        managed="auth" in status,
        removing=tuple(saved.get("removing", ())),
        revoked=tuple(saved.get("revoked", ())),
        synced=saved.get("synced", False),
    )


def auth_fields(record: AuthRecord) -> Json:
    """Return the fields of `status.auth` in which `record` is saved."""
    lists = {"removing": list(record.removing), "revoked": list(record.revoked)}
    return {"synced": record.synced, **{name: users for name, users in lists.items() if users}}
