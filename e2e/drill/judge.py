"""Compares what the product said and recovered with what the drill knows."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from enum import StrEnum

from e2e.drill.reading import Certainty, Loss


class Fault(StrEnum):
    """A reason why a drill fails."""

    UNDERSTATED = "the stated loss is smaller than the real one"
    OVERSTATED = "the stated loss is larger than the real one"
    UNSTATED = "writes are lost, and no loss was stated"
    PASSED_OVER = "an intact copy had more"
    REVIVED = "writes of a replaced history are back"
    UNPROVED = "a provably complete copy wasn't called complete"
    COMMAND_FAILED = "a command failed"
    NO_WAY_OUT = "there is no way out"
    NOT_STAGED = "the drill couldn't be carried out"


class Limit(StrEnum):
    """A limit in the manual that excuses a fault. docs/drill.md links to each."""

    BOOTSTRAP = "restore at bootstrap"


@dataclass(frozen=True, slots=True)
class Finding:
    """A fault with its evidence, and the limit that excuses it, if any."""

    fault: Fault
    evidence: str
    excuse: Limit | None = None

    def __str__(self) -> str:
        return f"{self.fault}: {self.evidence}" + (f' (excused by the limit "{self.excuse}")' if self.excuse else "")


@dataclass(frozen=True, slots=True)
class Write:
    """A key that was written once, and when etcd acknowledged it."""

    key: str
    revision: int
    at: datetime


@dataclass(frozen=True, slots=True)
class Truth:
    """What the drill knows after the disaster.

    `copies` says how many of the first `writes` each intact copy has at least. `revision` is the last one before the
    disaster. `bootstraps` is whether the manifest itself asks for a restore.
    """

    writes: Sequence[Write]
    copies: Mapping[str, int]
    revision: int
    is_provable: bool = False
    bootstraps: bool = False


def judge(truth: Truth, keys: frozenset[str], stated: Sequence[Loss]) -> list[Finding]:
    """Return the faults of a recovery that ended with these keys. The last of `stated` is its result."""
    lost = [write for write in truth.writes if write.key not in keys]
    return [*_of_data(truth, keys), *_of_promises(truth, lost, stated), *_of_result(truth, lost, stated)]


def _of_data(truth: Truth, keys: frozenset[str]) -> Iterator[Finding]:
    best = max(truth.copies, key=truth.copies.__getitem__)
    if missing := [write for write in truth.writes[: truth.copies[best]] if write.key not in keys]:
        yield Finding(Fault.PASSED_OVER, f"{best} had {_counted(missing)} that the cluster lacks")
    if revived := keys - {write.key for write in truth.writes}:
        yield Finding(Fault.REVIVED, ", ".join(sorted(revived)))


def _of_promises(truth: Truth, lost: list[Write], stated: Sequence[Loss]) -> Iterator[Finding]:
    if lost and not stated:
        yield Finding(Fault.UNSTATED, _counted(lost), Limit.BOOTSTRAP if truth.bootstraps else None)
    for loss in dict.fromkeys(stated):
        if broken := [write for write in lost if _promises(loss, write)]:
            yield Finding(Fault.UNDERSTATED, f'"{loss.text}", but the cluster lacks {_counted(broken)}')


def _promises(loss: Loss, write: Write) -> bool:
    is_earlier = loss.after_time is not None and write.at < loss.after_time
    return loss.certainty is Certainty.NONE or write.revision <= loss.after_revision or is_earlier


def _of_result(truth: Truth, lost: list[Write], stated: Sequence[Loss]) -> Iterator[Finding]:
    if not stated:
        return
    result = stated[-1]
    if truth.is_provable and not lost and result.certainty is not Certainty.NONE:
        yield Finding(Fault.UNPROVED, f'"{result.text}"')
    missing = truth.revision - max((write.revision for write in truth.writes if write not in lost), default=0)
    if result.min_revisions > missing:
        yield Finding(Fault.OVERSTATED, f'"{result.text}", but {missing} are missing')


def _counted(writes: Sequence[Write]) -> str:
    return f"{len(writes)} writes (revisions {writes[0].revision} to {writes[-1].revision})"
