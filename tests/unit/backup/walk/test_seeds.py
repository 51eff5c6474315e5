"""The fixed seeds of the agent's random test. `make agent-walk` tries new ones."""

import pytest

from etcd_backup.catalog.windows import Obstacles
from tests.unit.backup.walk.history import ACTIONS, failure, play, shrunk, steps_of

SEEDS = range(80)


@pytest.mark.parametrize("seed", SEEDS)
def test_what_is_offered_restores_exactly(seed):
    assert not failure(steps := steps_of(seed)), f"play({shrunk(steps)})"


def test_the_seeds_have_every_action():
    assert {step[0] for seed in SEEDS for step in steps_of(seed)} == set(ACTIONS)


def test_a_bug_is_found_and_its_history_shrunk(monkeypatch):
    steps = [("save",), ("lose_responses", 1), ("run", "www"), ("damage_one", 0, "empty"), ("wait", 1)]
    assert play(steps) > 0
    monkeypatch.setattr(Obstacles, "spoil", lambda *_: False)
    assert failure(short := shrunk(steps)).startswith("A3")
    assert len(short) < len(steps)
