"""The status fields and conditions of format 1, which are copies of today's."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_operator.api.conditions import ConditionType, Reason, WarningReason
from etcd_operator.format1.read import CLEANUP, MEMBERSHIP, MESSAGE, QUORATE, SETTINGS, renamed

if TYPE_CHECKING:
    from collections.abc import Mapping

    from etcd_operator.api.cluster import Json

# Each table maps names of format 1 to today's.
_REVISION = {"lastSeen": "lastKnownRevision"}
_FIELDS = {"onDelete": "whenDeleted", "storage": "largestVolume", **_REVISION}
_CONDITIONS = {QUORATE: str(ConditionType.HAS_QUORUM), "NodeRepair": str(ConditionType.NODE_LOSS_RECOVERY)}

_OLD_SETTINGS = {new: old for old, new in SETTINGS.items()}
_OLD_REASONS: dict[str, str] = {
    Reason.BOOTSTRAPPING: "NotFormed",
    Reason.RESTORING: "NotFormed",
    Reason.NO_QUORUM: "QuorumLost",
    Reason.MEMBERS_UNREACHABLE: "CannotAsk",
    Reason.ENABLED: "NodesWatched",
}


def translated(saved: Json) -> Json:
    """Return the saved status with what the next one carries over: known revisions, and the times of conditions."""
    conditions = {_CONDITIONS.get(each["type"], each["type"]): each for each in reversed(saved.get("conditions", ()))}
    return {
        **renamed(saved, _REVISION),
        "members": [renamed(member, _REVISION) for member in saved.get("members", ())],
        "conditions": [{**condition, "type": kind} for kind, condition in conditions.items()],
    }


def in_both_formats(status: Json) -> Json:
    """Return today's `status` with the fields of format 1 added.

    They include the membership: during a rolling update, an old replica of the operator may get the Lease back. Without
    its own fields, it would save an empty membership in place of the real one.
    """
    both = _with_copies(status, _FIELDS)
    both["membership"] = _membership(status["membership"])
    both["members"] = [_with_copies(member, MESSAGE | _REVISION) for member in status["members"]]
    both["plan"] = _with_copies(status["plan"], MESSAGE)
    both["tuning"] = [
        {
            "setting": _OLD_SETTINGS.get(each["setting"], each["setting"]),
            "value": each["value"],
            "reason": each["message"],
        }
        for each in status["defaultedSettings"]
    ]
    for warning in status.get("warnings", ()):
        if warning["reason"] == WarningReason.MEMORY_LIMIT_TOO_LOW:
            both["warning"] = warning["message"]
    both["conditions"] = status["conditions"] + [
        {**condition, "type": old, "reason": _OLD_REASONS.get(condition["reason"], condition["reason"])}
        for old, new in _CONDITIONS.items()
        for condition in status["conditions"]
        if condition["type"] == new
    ]
    return both


def _membership(membership: Json) -> Json:
    both = _with_copies(membership, MEMBERSHIP)
    if "left" in both:
        both["left"] = [renamed(each, {new: old for old, new in CLEANUP.items()}) for each in both["left"]]
    if "removing" in both:
        both["removing"] = _with_copies(both["removing"], MESSAGE)
    return both


def _with_copies(fields: Json, names: Mapping[str, str]) -> Json:
    return fields | {old: fields[new] for old, new in names.items() if new in fields}
