"""Who may connect to a cluster: its EtcdUsers and its NetworkPolicies."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from etcd_operator.api.cluster import Json
    from etcd_operator.api.user import UserSpec
    from etcd_operator.observation.pod import Meta
    from etcd_operator.observation.unknown import Unknown


@dataclass(frozen=True, slots=True)
class User:
    """An EtcdUser. `password` is that of `spec.passwordSecretName`, or why it can't be used."""

    meta: Meta
    generation: int
    spec: UserSpec
    password: str | Unknown | None = field(default=None, repr=False)


@dataclass(frozen=True, slots=True)
class Policy:
    """A NetworkPolicy of the cluster."""

    meta: Meta
    spec: Json
