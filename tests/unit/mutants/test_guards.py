"""The list of guards is up to date: each one occurs once in the source, and removing it changes the program."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.mutants import guards
from tests.mutants.mutation import Mutation, mutated

PACKAGE = Path(__file__).parents[3] / "etcd_operator"

WITHOUT_GUARDS = {"__init__.py", "model.py"}


@pytest.mark.parametrize("mutation", guards.ALL, ids=lambda mutation: f"{mutation.module}: {mutation.guard}")
def test_each_guard_occurs_once_in_its_module(mutation: Mutation) -> None:
    mutated((PACKAGE / mutation.module).read_text(), mutation)


def test_every_module_in_plan_has_guards_in_the_list() -> None:
    paths = (PACKAGE / "plan").rglob("*.py")
    modules = {path.relative_to(PACKAGE).as_posix() for path in paths if path.name not in WITHOUT_GUARDS}
    assert modules - {mutation.module for mutation in guards.ALL} == set()


def test_no_two_mutations_are_the_same() -> None:
    changes = [(mutation.module, mutation.right, mutation.wrong) for mutation in guards.ALL]
    assert len(changes) == len(set(changes))


def test_no_two_guards_of_a_module_have_the_same_title() -> None:
    names = [(mutation.module, mutation.guard) for mutation in guards.ALL]
    assert len(names) == len(set(names))
