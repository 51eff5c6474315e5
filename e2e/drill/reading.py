"""Reads what the plugin prints for people: the commands to run next, and the data loss."""

import re
from dataclasses import dataclass
from datetime import datetime
from enum import Enum
from typing import Any

_OPTION = re.compile(r"^ *\$ (kubectl .*)\n((?: +[^$\s].*\n)*)", re.MULTILINE)
_LOSS = re.compile(r"Data loss:? +(.*?)\.?$", re.MULTILINE)
_ACCEPT = re.compile(r"continue from revision (\d+): (kubectl .*accept-rollback=\S+)")


class Certainty(Enum):
    """Whether writes are said to be lost."""

    NONE = "None"
    KNOWN = "Known"
    UNKNOWN = "Unknown"


@dataclass(frozen=True, slots=True)
class Loss:
    """A statement about data loss. It promises that the writes up to `after_revision` and `after_time` are kept."""

    text: str
    certainty: Certainty
    after_revision: int
    after_time: datetime | None
    min_revisions: int


@dataclass(frozen=True, slots=True)
class Option:
    """A command that recovers the cluster, and what is said to be lost with it."""

    command: str
    losses: tuple[Loss, ...] = ()


def loss(text: str) -> Loss:
    """Return the meaning of the words after "Data loss". "none if …" depends on something that isn't known."""
    is_unknown = text.startswith(("unknown", "possibly", "none if", "none, if"))
    revision = re.search(r"after revision (\d+)", text)
    time = re.search(r"after (\d{4}-[\d-]+T[\d:.]+Z)", text)
    count = re.search(r"at least ([\d,]+) revision", text)
    return Loss(
        text,
        Certainty.NONE if text == "nothing" else Certainty.UNKNOWN if is_unknown else Certainty.KNOWN,
        int(revision[1]) if revision else 0,
        datetime.fromisoformat(time[1]) if time else None,
        int(count[1].replace(",", "")) if count else 0,
    )


def losses(output: str) -> tuple[Loss, ...]:
    """Return all statements about data loss, in the order of the output."""
    return tuple(map(loss, _LOSS.findall(output)))


def loss_in_status(field: dict[str, Any]) -> Loss:
    """Return the meaning of an EtcdRestore's `status.dataLoss`."""
    numbers = field.get("afterRevision", 0), None, field.get("minRevisions", 0)
    return Loss(field["message"], Certainty(field["certainty"]), *numbers)


def created_restore(output: str) -> str | None:
    """Return the name of the EtcdRestore that a command has created."""
    found = re.search(r"etcdrestore\S*/(\S+) created", output)
    return found[1] if found else None


def advice(output: str) -> str | None:
    """Return the first command of `why` that leads to a recovery."""
    commands = (found[1] for found in _OPTION.finditer(output))
    return next((each for each in commands if re.search(r"\betcd (restore|recover)\b", each)), None)


def option(command: str, output: str) -> Option | None:
    """Return what to run after a command that lists options; None if it offers nothing.

    Without a recommendation, the user wants another history if there is one, and otherwise takes the first option.
    """
    for heading in ("Recommended:", "Other histories", ""):
        if heading in output and (found := _OPTION.search(output, output.index(heading))):
            if "--undo" not in found[1] or heading:
                return Option(found[1], losses(found[2]))
            break
    if found := _ACCEPT.search(output):
        return Option(found[2], (loss(f"the writes after revision {found[1]}"),))
    if "Dry run" in output:
        return Option(command.replace(" --dry-run", ""), losses(output))
    return None


def way_to_continue(output: str) -> str | None:
    """Return the command with which a waiting restore continues, if the last line of its progress has one."""
    found = re.search(r"kubectl (?:-n \S+ )?patch etcdrestore [^']*'[^']*'", output.rstrip().rpartition("\n")[2])
    return found[0] if found else None


def revert(output: str) -> str | None:
    """Return the command with which `history` offers to take back a deletion."""
    found = re.search(r"deleted.*:\n[ $]*(kubectl etcd revert .*)", output)
    return found[1] if found else None
