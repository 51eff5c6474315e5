"""Turns off the time limits of Hypothesis, which any example can exceed on a busy machine."""

from hypothesis import HealthCheck, settings

settings.register_profile("unit", settings.default, deadline=None, suppress_health_check=[HealthCheck.too_slow])
settings.load_profile("unit")
