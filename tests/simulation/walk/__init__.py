"""The random walk: all user actions and accidents in any order. tests/README.md says how to use it."""

from tests.simulation.walk import accidents, adopting, requests  # noqa: F401 - they fill the list of actions
