"""Each mutant and each broken operator of the simulation still matches the source, and changes the program."""

from pathlib import Path

import pytest

from tests.mutants import guards
from tests.mutants.mutation import mutated
from tests.mutants.simulated import FAULTS, IN_THE_WALK
from tests.simulation import scenarios

PACKAGE = Path(__file__).parents[3] / "etcd_operator"

MUTATIONS = (*guards.ALL, *(fault.mutation for fault in FAULTS), *(each[0] for each in IN_THE_WALK))


@pytest.mark.parametrize("mutation", MUTATIONS, ids=lambda mutation: f"{mutation.module}: {mutation.guard}")
def test_each_guard_occurs_once_in_its_module(mutation):
    mutated((PACKAGE / mutation.module).read_text(), mutation)


def test_each_broken_operator_names_a_scenario_of_the_simulation():
    assert {fault.scenario for fault in FAULTS} - {scenario.name for scenario in scenarios.ALL} == set()


def test_no_two_mutations_are_the_same():
    changes = [(mutation.module, mutation.right, mutation.wrong) for mutation in guards.ALL]
    assert len(changes) == len(set(changes))


def test_no_two_guards_of_a_module_have_the_same_title():
    names = [(mutation.module, mutation.guard) for mutation in guards.ALL]
    assert len(names) == len(set(names))
