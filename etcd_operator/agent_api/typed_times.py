"""Checks a time that a person has typed, for the plugin and the backup agent."""

from __future__ import annotations

import re

_DATE = r"\d{4}-?(\d\d-?\d\d|W\d\d-?\d)[Tt _]"
_CLOCK = r"\d\d(:?\d\d(:?\d\d([.,]\d+)?)?)?"
_OFFSET = r" ?(Z|(\+(0\d|1[0-4])|-(0\d|1[0-2]))(:?(00|30|45))?)"
_PLAIN = re.compile(rf"({_DATE}|(?=\d\d:)){_CLOCK}({_OFFSET})?", re.ASCII)


def plain(text: str) -> str:
    """Return `text` if `fromisoformat` would read it as a person does; raises ValueError otherwise.

    Python takes "14.30" for 0.3 seconds after 14:00, "2026-12-17+01:00" for one o'clock, and the end of "14:02-14:05"
    for a time zone. A date alone may mean the beginning or the end of that day.
    """
    if not _PLAIN.fullmatch(text):
        raise ValueError(text)
    return text
