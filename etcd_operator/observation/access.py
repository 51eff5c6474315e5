"""Who may connect to a cluster: its EtcdUsers and its NetworkPolicies."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from etcd_operator.api.cluster import Json
    from etcd_operator.api.user import UserSpec
    from etcd_operator.observation.pod import Meta


@dataclass(frozen=True, slots=True)
class User:
    """An EtcdUser."""

    meta: Meta
    generation: int
    spec: UserSpec


@dataclass(frozen=True, slots=True)
class Policy:
    """A NetworkPolicy of the cluster."""

    meta: Meta
    spec: Json
