"""Errors that a user can act on."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterable


class PluginError(Exception):
    """The command can't continue. The message says why, and what to do."""


class ApiError(PluginError):
    """A request failed. That says nothing about whether the object exists. `code` is 0 without a response."""

    def __init__(self, message: str, code: int = 0) -> None:
        super().__init__(message)
        self.code = code


class NotFoundError(ApiError):
    """The API server says that the object doesn't exist."""


class ForbiddenError(ApiError):
    """The user lacks a permission, which the message names."""


def nearest(wrong: str, known: Iterable[str]) -> str:
    """Return a sentence with the known name that is most like `wrong`, or with some of them; empty without any."""
    from difflib import get_close_matches

    names = sorted(set(known))
    if close := get_close_matches(wrong, names, n=1) or [name for name in names if name.startswith(wrong)]:
        return f' Did you mean "{close[0]}"?'
    return f" Available: {', '.join(names[:10])}{', …' if names[10:] else ''}." if names else ""
