"""The list of everything that can happen in a history. The other modules of the walk add to it."""

from collections.abc import Callable
from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Action:
    """`do` gets the cluster and one of the `arguments`, if there are any. It returns False if it can't happen now."""

    do: Callable
    arguments: tuple
    weight: int


ACTIONS: dict[str, Action] = {}


def action(*arguments, weight=1):
    """Return a decorator that adds a function under its name, with spaces for underscores."""

    def add(function):
        ACTIONS[function.__name__.replace("_", " ")] = Action(function, arguments, weight)
        return function

    return add
