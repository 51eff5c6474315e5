"""What the operator has settled about the size of a cluster: `status.sizing`."""

from __future__ import annotations

import json
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Self

if TYPE_CHECKING:
    from collections.abc import Mapping


@dataclass(frozen=True, slots=True)
class Sizing:
    """Sizes in bytes. The defaults apply to clusters that an earlier release created.

    `log_reserve` is the part of each volume that the automatic quota leaves to the log. `memory_limit` is the limit
    that Kubernetes gave the first Pods although the spec had none. Both are fixed once clients can connect, because a
    lower quota could stop their writes. `database` is the size of the largest database, rounded up; 0 if unknown.
    """

    log_reserve: int = 0
    memory_limit: int | None = None
    database: int = 0

    @classmethod
    def parse(cls, saved: Mapping[str, int]) -> Self:
        """Parse `status.sizing`."""
        return cls(saved.get("logReserveBytes", 0), saved.get("memoryLimitBytes"), saved.get("databaseBytes", 0))

    def to_json(self) -> dict[str, int]:
        """Return `status.sizing`."""
        known = {"memoryLimitBytes": self.memory_limit, "databaseBytes": self.database}
        return {"logReserveBytes": self.log_reserve, **{name: size for name, size in known.items() if size}}

    @classmethod
    def from_annotation(cls, text: str) -> Self | None:
        """Parse the annotation of a claim; None if it is invalid."""
        try:
            return cls.parse({name: int(size) for name, size in json.loads(text).items()})
        except (AttributeError, OverflowError, TypeError, ValueError):
            return None

    def to_annotation(self) -> str:
        """Return the sizes that are fixed, for the annotation of a claim."""
        return json.dumps(replace(self, database=0).to_json(), separators=(",", ":"))
