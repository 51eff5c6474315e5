"""Waits for the store's clock, which dates objects in seconds."""

from datetime import timedelta

from e2e.support.waiting import eventually


def await_next_second(store, key):
    """Return once new objects get a later time than the one at `key`."""
    later = store.stat(key).modified.replace(microsecond=0) + timedelta(seconds=1)

    def passed():
        assert store.list(key).time >= later

    eventually(passed, every=0.05)
