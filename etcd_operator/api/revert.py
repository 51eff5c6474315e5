"""The typed view of an EtcdRevert. The CRD (crds/etcdrevert.yaml) validates and sets defaults."""

from __future__ import annotations

from dataclasses import dataclass
from enum import StrEnum
from typing import TYPE_CHECKING, Any, Self

if TYPE_CHECKING:
    from collections.abc import Mapping

    from etcd_operator.api.cluster import Json


class RevertPhase(StrEnum):
    """How far a revert has come. Without a confirmation, it stays Planned."""

    WAITING = "Waiting"
    PLANNING = "Planning"
    PLANNED = "Planned"
    REVERTING = "Reverting"
    COMPLETE = "Complete"
    FAILED = "Failed"


def is_open(revert: Mapping[str, Any]) -> bool:
    """Return whether an EtcdRevert hasn't ended. One that has ended is never started again."""
    return (revert.get("status") or {}).get("phase") not in {RevertPhase.COMPLETE, RevertPhase.FAILED}


@dataclass(frozen=True, slots=True)
class RevertSpec:
    """The spec of an EtcdRevert. It has a `prefix` or a `key`, and `target` and `until` or `undo`.

    `cluster_id` and `after_rollback` name the history to which the revisions belong.
    """

    cluster_name: str
    cluster_id: int
    after_rollback: str = ""
    prefix: str | None = None
    key: str | None = None
    target: int | None = None
    until: int | None = None
    undo: str | None = None
    store_name: str | None = None
    identity_secret_name: str | None = None
    accept_gap_until: int | None = None
    confirmed: bool = False

    @classmethod
    def parse(cls, spec: Json) -> Self:
        """Parse the spec as the API server returns it."""
        backup = spec.get("backup", {})
        return cls(
            cluster_name=spec["clusterName"],
            cluster_id=int(spec["clusterID"], 16),
            after_rollback=spec.get("afterRollback", ""),
            prefix=spec.get("prefix"),
            key=spec.get("key"),
            target=spec.get("target", {}).get("revision"),
            until=spec.get("until", {}).get("revision"),
            undo=spec.get("undo"),
            store_name=backup.get("storeName"),
            identity_secret_name=backup.get("identitySecretName"),
            accept_gap_until=spec.get("acceptGapUntil"),
            confirmed=spec.get("confirmed", False),
        )
