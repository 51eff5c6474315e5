"""The simulation detects missing safety checks: each test removes one from the operator and expects a failure."""

import pytest

from tests.mutants.simulated import FAULTS, IN_THE_WALK
from tests.simulation import scenarios
from tests.simulation.broken import broken
from tests.simulation.explore import Explorer
from tests.simulation.invariants import Violated
from tests.simulation.walk.histories import History
from tests.simulation.walk.runner import run


@pytest.mark.parametrize("fault", FAULTS, ids=lambda fault: fault.says)
def test_the_simulation_detects_that(loop, fault):
    (scenario,) = (each for each in scenarios.ALL if each.name == fault.scenario)
    with broken(fault.mutation), pytest.raises(Violated, match=fault.expected_message):
        Explorer(loop).explore(scenario)


@pytest.mark.parametrize(("mutation", "steps", "rule"), IN_THE_WALK, ids=[each[0].guard for each in IN_THE_WALK])
def test_the_walk_detects_that(mutation, steps, rule):
    history = History({"pace": 3}, steps)
    assert not run(history).failure
    with broken(mutation):
        assert run(history).failure.startswith(rule)
