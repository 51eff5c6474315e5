"""Caches pure functions of an observation, which the planner and the status call many times in one reconcile."""

from __future__ import annotations

from functools import wraps
from typing import TYPE_CHECKING, Any, TypeVar, cast

if TYPE_CHECKING:
    from collections.abc import Callable

Function = TypeVar("Function", bound="Callable[..., Any]")


def cached_by_identity(function: Function) -> Function:
    """Keep the results of `function` for as long as it is called with the same object as its first argument.

    Observations can't be hashed, so arguments are compared by identity. They must be positional, and neither they nor
    the results may be changed afterwards.
    """
    subject: object = None
    results: dict[tuple[int, ...], tuple[object, Any]] = {}

    @wraps(function)
    def cached(first: object, /, *rest: object) -> Any:
        nonlocal subject, results
        if first is not subject:
            subject, results = first, {}
        known, key = results, tuple(map(id, rest))
        if key not in known:
            known[key] = rest, function(first, *rest)  # keeps the arguments alive, so that no others get their IDs
        return known[key][1]

    return cast("Function", cached)
