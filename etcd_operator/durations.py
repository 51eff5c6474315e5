"""Parses durations for the operator, the backup agent and the plugin."""

import re

SECONDS = {"w": 7 * 86400, "d": 86400, "h": 3600, "m": 60, "s": 1}


def seconds_in(text: str) -> int | None:
    """Return the seconds in a duration such as `90s`, `1h30m` or `4w`; None if `text` isn't a duration."""
    if not re.fullmatch(r"([0-9]{1,18}[wdhms])+", text):
        return None
    return sum(int(number) * SECONDS[unit] for number, unit in re.findall(r"([0-9]+)(.)", text))
