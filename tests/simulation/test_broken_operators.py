"""The simulation detects missing safety checks: each test removes one from the operator and expects a failure."""

import pytest

from tests.mutants.simulated import FAULTS
from tests.simulation import scenarios
from tests.simulation.broken import broken
from tests.simulation.explore import Explorer
from tests.simulation.invariants import Violated


@pytest.mark.parametrize("fault", FAULTS, ids=lambda fault: fault.says)
def test_the_simulation_detects_that(loop, fault):
    (scenario,) = (each for each in scenarios.ALL if each.name == fault.scenario)
    with broken(fault.mutation), pytest.raises(Violated, match=fault.expected_message):
        Explorer(loop).explore(scenario)
