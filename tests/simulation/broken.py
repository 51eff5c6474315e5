"""Removes one safety check of the operator at a time, to show that the simulation detects it."""

from __future__ import annotations

import importlib
import inspect
from contextlib import contextmanager
from types import FunctionType, ModuleType
from typing import TYPE_CHECKING, Any

from tests.mutants.mutation import mutated

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from tests.mutants.mutation import Mutation


@contextmanager
def broken(mutation: Mutation) -> Iterator[None]:
    """Run the body of the `with` statement with the mutation, also in functions that were imported before.

    Raises ValueError if the mutation doesn't match the source.
    """
    module = importlib.import_module(f"etcd_operator.{mutation.module.removesuffix('.py').replace('/', '.')}")
    changed: dict[str, Any] = {"__name__": module.__name__}
    exec(compile(mutated(inspect.getsource(module), mutation), str(module.__file__), "exec"), changed)  # noqa: S102
    functions, others = _functions(vars(module), module), _functions(changed, module)
    before = {name: function.__code__ for name, function in functions.items()}
    try:
        for name, function in functions.items():
            function.__code__ = others[name].__code__
        yield
    finally:
        for name, function in functions.items():
            function.__code__ = before[name]


def _functions(names: Mapping[str, Any], module: ModuleType) -> dict[str, FunctionType]:
    """Return all functions and methods that the module itself defines, by qualified name."""
    found: dict[str, FunctionType] = {}
    for value in names.values():
        if getattr(value, "__module__", None) != module.__name__:
            continue
        members = vars(value).values() if isinstance(value, type) else (value,)
        found |= {entry.__qualname__: inspect.unwrap(entry) for entry in members if isinstance(entry, FunctionType)}
    return found
