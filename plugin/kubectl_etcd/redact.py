"""Removes what may be secret from objects and logs. Of free-form content, only known parts are kept."""

from __future__ import annotations

import json
import re
from typing import Any

REDACTED = "REDACTED"

_OWN_CONTAINERS = frozenset({"etcd", "etcd-version", "start-check"})
_SENSITIVE = re.compile(r"token|password|secret|credential", re.IGNORECASE)
_URL_USER = re.compile(r"(?<=://)[^/\s@]+@")
_LOG_FIELDS = re.compile(
    r"level|ts|logger|caller|msg|error|took|duration|expected-duration|.*(member|peer|cluster|leader)-id"
    r"|.*(index|term|revision|version|size|size-bytes)"
)
"""etcd logs slow requests with their keys, in other fields."""


def redacted(value: Any, key: str = "") -> Any:
    """Return a Kubernetes object without the user's annotations, environment values and credentials in addresses."""
    if isinstance(value, list):
        return [redacted(each, key) for each in value]
    if isinstance(value, str):
        return _text(value, key)
    if not isinstance(value, dict):
        return value
    kept = {name: redacted(each, name) for name, each in value.items() if name != "managedFields"}
    return kept | dict.fromkeys((name for name in kept if _is_secret(value, key, name)), REDACTED)


def _is_secret(parent: dict[str, Any], key: str, name: str) -> bool:
    if key == "annotations":
        # The applied settings repeat the user's annotations and arguments.
        return not name.startswith(("etcd-operator.dev/", "volume.kubernetes.io/")) or name.endswith(
            ("/applied-settings", "/made-from")
        )
    if key in {"containers", "initContainers", "ephemeralContainers"} and parent.get("name") not in _OWN_CONTAINERS:
        return name not in {"name", "image", "resources", "restartPolicy"}
    return (key, name) in {("env", "value"), ("terminated", "message")} or (
        key == "extraArgs" and bool(_SENSITIVE.search(name))
    )


def _text(text: str, key: str) -> str:
    flag, equals, _ = text.partition("=")
    if key == "args" and equals and _SENSITIVE.search(flag) and flag != "--initial-cluster-token":
        return f"{flag}={REDACTED}"
    return _URL_USER.sub(f"{REDACTED}@", text)


def etcd_log(text: str) -> str:
    """Return etcd's log with the known fields of each line. Lines that aren't JSON may hold anything."""
    return "".join(f"{_log_line(line)}\n" for line in text.splitlines())


def _log_line(line: str) -> str:
    try:
        fields = dict(json.loads(line))
    except (ValueError, TypeError):
        return f"{REDACTED}: a panic" if line.startswith("panic:") else REDACTED
    return json.dumps({name: value for name, value in fields.items() if _LOG_FIELDS.fullmatch(name)})
