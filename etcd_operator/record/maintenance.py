"""What the operator has decided about maintenance: `status.maintenance`, which it writes before it acts."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime
from enum import StrEnum
from typing import TYPE_CHECKING

from etcd_operator.api.times import timestamp

if TYPE_CHECKING:
    from etcd_operator.api.cluster import Json


class RoundCause(StrEnum):
    """Why members are defragmented."""

    FRAGMENTED = "Fragmented"
    REQUESTED = "Requested"
    NO_SPACE = "NoSpace"


@dataclass(frozen=True, slots=True)
class Turn:
    """The member that is being defragmented, with its Pod and the bytes of its file before the restart.

    `started` is whether its next Pod was seen. Any later one starts as usual, so a failure isn't repeated.
    """

    member: str
    pod_uid: str
    size: int
    since: datetime
    started: bool = False


@dataclass(frozen=True, slots=True)
class Round:
    """A defragmentation of the `pending` members, one `turn` at a time. `failure` is why it ended early."""

    cause: RoundCause
    started_at: datetime
    pending: tuple[str, ...]
    turn: Turn | None = None
    freed: int = 0
    finished_at: datetime | None = None
    failure: str = ""


@dataclass(frozen=True, slots=True)
class HashCheck:
    """What comparisons of the members' hashes have shown.

    The last attempt was at `tried_at`, during the alarm CORRUPT or not, and `failure` is why it had no result.
    `compared` are the members of the last result, and `groups` have them by hash if they differ. All voters last agreed
    at `agreed_at`: those are `trusted`, unless they may have received a snapshot since. `damaged` members are being
    removed, as decided at `repaired_at`. `unchecked` members start without etcd's own check of their data.
    """

    tried_at: datetime | None = None
    during_alarm: bool = False
    failure: str = ""
    compared: tuple[str, ...] = ()
    groups: tuple[tuple[str, ...], ...] = ()
    agreed_at: datetime | None = None
    trusted: tuple[str, ...] = ()
    damaged: tuple[str, ...] = ()
    repaired_at: datetime | None = None
    unchecked: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class Move:
    """An attempt to spread the voters better, in which `replacement` takes the place of `member`.

    `layout` is a digest of the nodes at its start, with which no second attempt is made. It is empty if the move was
    interrupted. `failure` is why it ended early.
    """

    member: str
    replacement: str
    started_at: datetime
    layout: str
    finished_at: datetime | None = None
    failure: str = ""


@dataclass(frozen=True, slots=True)
class Maintenance:
    """The last defragmentation and `request` for one, the repairs of NOSPACE, the hashes, and the last `move`."""

    round: Round | None = None
    request: str = ""
    repairs: tuple[datetime, ...] = ()
    hashes: HashCheck = HashCheck()
    move: Move | None = None

    @property
    def moving(self) -> Move | None:
        """The move that hasn't finished; None if there is none."""
        return self.move if self.move is not None and self.move.finished_at is None else None

    @property
    def running(self) -> Round | None:
        """The round that hasn't finished; None if there is none."""
        return self.round if self.round is not None and self.round.finished_at is None else None

    @property
    def turn(self) -> Turn | None:
        """The member that is being defragmented; None if there is none."""
        return None if self.running is None else self.running.turn


def read_maintenance(saved: Json) -> Maintenance:
    """Return what was saved to `status.maintenance`."""
    hashes = saved.get("hashCheck", {})
    return Maintenance(
        round=_round(saved["defragmentation"]) if "defragmentation" in saved else None,
        request=saved.get("lastRequest", ""),
        repairs=tuple(map(datetime.fromisoformat, saved.get("noSpaceRepairs", ()))),
        hashes=HashCheck(
            tried_at=_time(hashes, "triedAt"),
            during_alarm=hashes.get("duringAlarm", False),
            failure=hashes.get("failure", ""),
            compared=tuple(hashes.get("compared", ())),
            groups=tuple(map(tuple, hashes.get("groups", ()))),
            agreed_at=_time(hashes, "agreedAt"),
            trusted=tuple(hashes.get("trusted", ())),
            damaged=tuple(hashes.get("damaged", ())),
            repaired_at=_time(hashes, "repairedAt"),
            unchecked=tuple(hashes.get("unchecked", ())),
        ),
        move=_move(saved["rebalance"]) if "rebalance" in saved else None,
    )


def _move(saved: Json) -> Move:
    return Move(
        member=saved["member"],
        replacement=saved["replacement"],
        started_at=datetime.fromisoformat(saved["startedAt"]),
        layout=saved.get("layout", ""),
        finished_at=_time(saved, "finishedAt"),
        failure=saved.get("failure", ""),
    )


def _round(saved: Json) -> Round:
    turn = saved.get("current")
    return Round(
        cause=RoundCause(saved["cause"]),
        started_at=datetime.fromisoformat(saved["startedAt"]),
        pending=tuple(saved.get("pending", ())),
        turn=turn
        and Turn(
            turn["member"], turn["podUID"], turn["sizeBytes"], datetime.fromisoformat(turn["since"]), turn["started"]
        ),
        freed=saved["freedBytes"],
        finished_at=_time(saved, "finishedAt"),
        failure=saved.get("failure", ""),
    )


def _time(saved: Json, field: str) -> datetime | None:
    return datetime.fromisoformat(saved[field]) if field in saved else None


def maintenance_status(maintenance: Maintenance) -> Json:
    """Return `maintenance` as `status.maintenance`; empty if nothing has happened."""
    hashes = maintenance.hashes
    of_hashes = _present(
        triedAt=hashes.tried_at and timestamp(hashes.tried_at),
        duringAlarm=hashes.during_alarm,
        failure=hashes.failure,
        compared=list(hashes.compared),
        groups=list(map(list, hashes.groups)),
        agreedAt=hashes.agreed_at and timestamp(hashes.agreed_at),
        trusted=list(hashes.trusted),
        damaged=list(hashes.damaged),
        repairedAt=hashes.repaired_at and timestamp(hashes.repaired_at),
        unchecked=list(hashes.unchecked),
    )
    return _present(
        defragmentation=maintenance.round and _round_status(maintenance.round),
        lastRequest=maintenance.request,
        noSpaceRepairs=list(map(timestamp, maintenance.repairs)),
        hashCheck=of_hashes,
        rebalance=maintenance.move and _move_status(maintenance.move),
    )


def _move_status(move: Move) -> Json:
    return _present(
        member=move.member,
        replacement=move.replacement,
        startedAt=timestamp(move.started_at),
        layout=move.layout,
        finishedAt=move.finished_at and timestamp(move.finished_at),
        failure=move.failure,
    )


def _round_status(found: Round) -> Json:
    turn = found.turn
    current = turn and {
        "member": turn.member,
        "podUID": turn.pod_uid,
        "sizeBytes": turn.size,
        "since": timestamp(turn.since),
        "started": turn.started,
    }
    return {
        "cause": str(found.cause),
        "startedAt": timestamp(found.started_at),
        "freedBytes": found.freed,
        **_present(
            pending=list(found.pending),
            current=current,
            finishedAt=found.finished_at and timestamp(found.finished_at),
            failure=found.failure,
        ),
    }


def _present(**fields: object) -> Json:
    return {name: value for name, value in fields.items() if value}
