"""Extracts the reason from a container's last messages, without lines of its log that may contain user data."""

from __future__ import annotations

import re

from etcd_operator.agent_api.untrusted import json_object, printable

KEPT = 2000
"""Bytes. Kubernetes keeps the last 2 KiB of a log, so the first line may be incomplete."""

LONGEST = 500

_TELLING = frozenset({"error", "fatal", "panic"})
"""The levels of etcd's log lines that are shown. Other lines contain requests and their keys."""

_LAST_WARNINGS = frozenset({"failed to verify flags", "failed to start etcd"})
"""etcd exits after these, although they are only warnings."""

_CONSOLE_LINE = re.compile(r"\d{4}-\d\d-\d\dT\S+\t(?P<level>\w+)\t(?:\S+\t)*?(?P<msg>[^\t]*)(?:\t(?P<fields>\{.*))?")
"""The log format of etcdutl, and of etcd with `--log-format=console`."""

_END_OF_LONG_ERROR = re.compile(r'"error":"((?:[^"\\]|\\.)*)","stacktrace":')
"""Only errors have a stack trace, which may push the beginning of their line out of the message."""

_USAGE = re.compile(r"usage( of \S+)?:", re.IGNORECASE)
_ERROR = re.compile(r"(\S+: )?error: |panic: |fatal error: ", re.IGNORECASE)
_NO_CAUSE = re.compile(r"\s|(Global )?Flags:|goroutine \d|\[signal |[\w./@-]+\.[\w.()*\[\]-]+(\(.*\))?$")
"""Lines of a usage text or of a stack trace."""


def exit_reason(message: str) -> str:
    """Return the line of `message` that says why a container exited; empty if there is none."""
    lines = message.rstrip().splitlines()
    is_cut = len(message.encode(errors="replace")) >= KEPT and len(lines) > 1
    text = _cause(lines[1:] if is_cut else lines)
    if lines and (not text or text == lines[0].strip()) and (end := _END_OF_LONG_ERROR.search(lines[0])):
        text = end[1]
    return printable(text.replace("\t", " "))[:LONGEST]


def _cause(lines: list[str]) -> str:
    """Return the last line that calls itself an error, or else the last one that isn't part of a usage text."""
    if errors := [line for line in lines if _ERROR.match(line)]:
        return errors[-1].strip()
    usage = next((number for number, line in enumerate(lines) if _USAGE.match(line)), len(lines))
    return next(filter(None, map(_fatal_message, reversed(lines[:usage]))), "")


def _fatal_message(line: str) -> str:
    """Return message and error of a log line if it ends a process, and the message of the start check."""
    if console := _CONSOLE_LINE.fullmatch(line):
        entry = json_object(console["fields"] or "") | {"level": console["level"], "msg": console["msg"]}
    elif line.startswith("{"):
        entry = json_object(line)
    else:
        return "" if _NO_CAUSE.match(line) else line.strip()
    if "verdict" in entry:
        return str(entry.get("message", ""))
    if str(entry.get("level")) not in _TELLING and str(entry.get("msg")) not in _LAST_WARNINGS:
        return ""
    return ": ".join(str(entry[field]) for field in ("msg", "error") if entry.get(field))
