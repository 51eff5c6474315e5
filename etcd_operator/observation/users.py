"""The EtcdUsers of a cluster."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from etcd_operator.api.user import UserSpec
    from etcd_operator.observation.pod import Meta
    from etcd_operator.observation.unknown import Unknown


@dataclass(frozen=True, slots=True)
class User:
    """An EtcdUser. `password` is the password from `spec.passwordSecretName`, or why it can't be used."""

    meta: Meta
    generation: int
    spec: UserSpec
    password: str | Unknown | None = field(default=None, repr=False)
