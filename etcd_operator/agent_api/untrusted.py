"""Reads JSON and text from a store or a Pod, within limits, and without characters that control a terminal."""

from __future__ import annotations

import json
import re
from typing import Any, NamedTuple

# Control characters, line separators, marks that change the direction of text, and surrogates, which UTF-8 lacks.
_UNPRINTABLE = re.compile(r"[\x00-\x1f\x7f-\x9f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069\ud800-\udfff]")
_TOKEN = re.compile(r'"(?:[^"\\]++|\\.)*+"?|[][{},]', re.DOTALL)


class Limits(NamedTuple):
    """The most that a JSON document may have: bytes, levels of nesting, and tokens (strings, brackets and commas)."""

    size: int
    depth: int
    tokens: int


MESSAGE = Limits(size=64 * 1024, depth=32, tokens=10_000)
"""For a termination message or a line of a log."""


def load_json(content: str | bytes, limits: Limits) -> Any:
    """Parse JSON. Raises ValueError with words that complete "It …", such as "is not valid JSON".

    The limits are checked first, because a parsed document can take thirty times its size in memory.
    """
    if len(content) > limits.size:
        raise ValueError(f"is larger than {limits.size // 1024} KiB")
    try:
        text = content if isinstance(content, str) else content.decode(json.detect_encoding(content))
    except UnicodeError:
        raise ValueError("is not valid JSON: it isn't text") from None
    depth = 0
    for count, token in enumerate(_TOKEN.finditer(text)):
        first = text[token.start()]
        depth += (first in "[{") - (first in "]}")
        if depth > limits.depth:
            raise ValueError(f"has more than {limits.depth} levels of nesting")
        if count >= limits.tokens:
            raise ValueError(f"has more than {limits.tokens} strings, brackets and commas")
    try:
        return json.loads(text)
    except ValueError as error:
        raise ValueError(f"is not valid JSON: {error}") from None


def json_object(text: str) -> dict[str, Any]:
    """Return the JSON object in a termination message or a line of a log; empty if there is none."""
    try:
        found = load_json(text, MESSAGE)
    except ValueError:
        return {}
    return found if isinstance(found, dict) else {}


def printable(text: str, longest: int | None = None) -> str:
    """Return `text` as one line of at most `longest` characters, with unprintable ones as JSON's escapes."""
    shown = _UNPRINTABLE.sub(lambda found: f"\\u{ord(found[0]):04x}", text if longest is None else text[: longest + 1])
    return shown if longest is None or len(shown) <= longest else f"{shown[: longest - 1]}…"
