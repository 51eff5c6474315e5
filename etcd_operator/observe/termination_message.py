"""Extracts the reason from a container's last messages, without lines of its log that may contain user data."""

from __future__ import annotations

from etcd_operator.agent_api.untrusted import json_object, printable

KEPT = 2000
"""Bytes. Kubernetes keeps the last 2 KiB of a log, so the first line may be incomplete."""

LONGEST = 500

_TELLING = frozenset({"error", "fatal", "panic"})
"""The levels of etcd's log lines that are shown. Other lines contain requests and their keys."""


def exit_reason(message: str) -> str:
    """Return the last line of `message` that says why a container exited; empty if there is none."""
    lines = message.strip().splitlines()
    whole = lines[1:] if len(message.encode(errors="replace")) >= KEPT and len(lines) > 1 else lines
    said = (_fatal_message(line) for line in reversed(whole))
    return printable(next((words for words in said if words), "").replace("\t", " "))[:LONGEST]


def _fatal_message(line: str) -> str:
    """Return message and error of a log line, if its level ends a process."""
    if not line.startswith("{"):
        return line.strip()
    entry = json_object(line)
    if str(entry.get("level")) not in _TELLING:
        return ""
    return ": ".join(str(entry[field]) for field in ("msg", "error") if entry.get(field))
