"""What the operator knows of a cluster from earlier reconciles, for its maintenance."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Mapping

    from etcd_operator.record.maintenance import HashCheck


@dataclass(frozen=True, slots=True)
class Comparison:
    """Members grouped by their hash, or the `failure` to compare them. It counts only while the record is `after`."""

    after: HashCheck
    groups: tuple[tuple[str, ...], ...] = ()
    failure: str = ""


@dataclass(frozen=True, slots=True)
class Findings:
    """`peak_in_use` is the largest database of the last day without its free pages, in bytes.

    `compacted` is the revision up to which all members have compacted during this alarm NOSPACE. `lagging` members may
    have received the leader's database. `on_disk` has a revision that each member's database certainly contains.
    """

    peak_in_use: int = 0
    compacted: int | None = None
    comparison: Comparison | None = None
    lagging: frozenset[str] = frozenset()
    on_disk: Mapping[str, int] = field(default_factory=dict)
