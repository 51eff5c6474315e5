"""A typed view of `status.storeCheck` of an EtcdBackup: what its Job found in the store afterwards."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Self

if TYPE_CHECKING:
    from collections.abc import Mapping


@dataclass(frozen=True, slots=True)
class StoreCheck:
    """docs/reference/backups.md describes the fields. With an `error`, only `retention` is known."""

    error: str = ""
    restore_problem: str = ""
    earlier: tuple[Mapping[str, Any], ...] = ()
    earlier_count: int = 0
    lost: tuple[str, ...] = ()
    outdated_test: str = ""
    other_keys: int = 0
    prune_warnings: tuple[str, ...] = ()
    expiring: int = 0
    retention: Mapping[str, int] | None = None
    locked_until: str = ""

    @classmethod
    def parse(cls, status: Mapping[str, Any]) -> Self:
        """Parse the field as the API server returns it."""
        return cls(
            error=status.get("error", ""),
            restore_problem=status.get("restoreProblem", ""),
            earlier=tuple(status.get("earlierClusters", ())),
            earlier_count=status.get("earlierClusterCount", 0),
            lost=tuple(status.get("lost", ())),
            outdated_test=status.get("outdatedTest", ""),
            other_keys=status.get("otherKeys", 0),
            prune_warnings=tuple(status.get("pruneWarnings", ())),
            expiring=status.get("expiring", 0),
            locked_until=status.get("lockedUntil", ""),
            retention=status.get("retention"),
        )
