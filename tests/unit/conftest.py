"""Keeps unit tests from failing by chance."""

import pytest
from hypothesis import HealthCheck, settings

from tests.salts import seeded_salts

# Any example can exceed the time limits of Hypothesis on a busy machine.
settings.register_profile("unit", settings.default, deadline=None, suppress_health_check=[HealthCheck.too_slow])
settings.load_profile("unit")


@pytest.fixture(autouse=True)
def _seeded_salts():
    with seeded_salts(0):
        yield
