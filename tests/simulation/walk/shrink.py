"""Shrinks a history that fails to a short one that fails in the same way."""

from dataclasses import asdict

from tests.simulation.walk.cluster import Setup
from tests.simulation.walk.histories import History


def shrink(history, fails):
    """Return a history from which no step can be left out, and no setting reset, while `fails(history)` is true."""
    before = None
    while history != before:
        before = history
        for place in reversed(range(len(history.steps))):
            shorter = History(history.settings, history.steps[:place] + history.steps[place + 1 :])
            history = shorter if fails(shorter) else history
        for key, default in asdict(Setup()).items():
            plainer = History(history.settings | {key: default}, history.steps)
            history = plainer if history.settings.get(key, default) != default and fails(plainer) else history
    return history
