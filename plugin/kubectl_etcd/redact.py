"""Removes what may be secret from objects and logs. Of free-form content, only known parts are kept."""

from __future__ import annotations

import json
import re
from typing import Any

REDACTED = "REDACTED"

_OWN_CONTAINERS = frozenset({"etcd", "etcd-version", "start-check", "defragment"})
_FREE_FORM = frozenset(
    {
        ("env", "value"),
        ("terminated", "message"),
        ("httpHeaders", "value"),
        ("csi", "volumeAttributes"),
        ("flexVolume", "options"),
    }
)
_SENSITIVE = re.compile(r"token|password|secret|credential", re.IGNORECASE)
_URL_USER = re.compile(r"(?<=://)[^/\s]+@")
_URL_QUERY = re.compile(r"""(://[^\s?"]+\?)[^\s"\\]+""")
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
    return (key, name) in _FREE_FORM or (key == "extraArgs" and bool(_SENSITIVE.search(name)))


def _text(text: str, key: str) -> str:
    flag, equals, _ = text.partition("=")
    if key == "args" and equals and _SENSITIVE.search(flag) and flag != "--initial-cluster-token":
        return f"{flag}={REDACTED}"
    return _URL_QUERY.sub(rf"\1{REDACTED}", _URL_USER.sub(f"{REDACTED}@", text))


def etcd_log(text: str) -> str:
    """Return etcd's log with the known fields of each line. Lines that aren't JSON may hold anything."""
    return "".join(f"{_log_line(line)}\n" for line in text.splitlines())


def _log_line(line: str) -> str:
    try:
        fields = dict(json.loads(line))
    except (ValueError, TypeError):
        return f"{REDACTED}: a panic" if line.startswith("panic:") else REDACTED
    return json.dumps({name: redacted(value) for name, value in fields.items() if _LOG_FIELDS.fullmatch(name)})


def operator_log(text: str, namespace: str, cluster: str) -> str:
    """Return the operator's lines about one cluster. The others concern other users."""
    marks = (f'"namespace": "{namespace}"', f'"cluster": "{cluster}"')
    return "".join(f"{redacted(line)}\n" for line in text.splitlines() if all(mark in line for mark in marks))
