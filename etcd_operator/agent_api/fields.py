"""Reads the fields of the agent's reports. Each function raises TypeError or ValueError for a wrong one."""

from __future__ import annotations

import re
from datetime import datetime
from typing import Any

from etcd_operator.agent_api.untrusted import printable

_LONGEST_TEXT = 2000
LONGEST_LIST = 16
_LARGEST_NUMBER = 2**62  # Kubernetes has 63 bits, and a restore adds to the revision
_TIME = re.compile(r"[12][0-9]{3}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}(\.[0-9]{1,9})?(Z|[+-][0-9]{2}:[0-9]{2})")


def field_at(document: Any, path: str, kind: Any, default: Any = None) -> Any:
    """Return the field at `path`, such as "a.b", or `default` if it is missing. Raises TypeError if it isn't `kind`."""
    value = document
    for name in path.split("."):
        value = value.get(name) if isinstance(value, dict) else None
    value = default if value is None else value
    if not isinstance(value, kind) or isinstance(value, bool) != (kind is bool):
        raise TypeError(path)
    if isinstance(value, int | float) and not 0 <= value <= _LARGEST_NUMBER:
        raise ValueError(path)
    return printable(value, _LONGEST_TEXT) if isinstance(value, str) else value


def texts_at(document: Any, path: str) -> tuple[str, ...]:
    """Return the first entries of a list as texts; none if it is missing."""
    return tuple(printable(str(each), _LONGEST_TEXT) for each in field_at(document, path, list, [])[:LONGEST_LIST])


def matching_at(document: Any, path: str, pattern: re.Pattern[str], default: str | None = None) -> str:
    """Return a text. Raises ValueError if it doesn't match `pattern`."""
    text: str = field_at(document, path, str, default)
    if not pattern.fullmatch(text):
        raise ValueError(path)
    return text


def time_at(document: Any, path: str) -> str:
    """Return a time in RFC 3339. Raises ValueError if it is none."""
    text = matching_at(document, path, _TIME)
    datetime.fromisoformat(text)
    return text


def optional_time_at(document: Any, path: str) -> str:
    """As `time_at`, but empty if the field is missing or empty."""
    return time_at(document, path) if field_at(document, path, str, "") else ""
