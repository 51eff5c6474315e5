"""A pytest plugin that selects, orders and records the units of one part. Only `make test-all` loads it."""

import json
import math
import os
import time
from collections import defaultdict
from pathlib import Path

import pytest

from tests.runner import inputs, record

OUT_OF_TIME = "the time of MINUTES is over"


def pytest_addoption(parser):
    """Add `--plan`."""
    parser.addoption("--plan", type=Path, help="the file in which tests.runner says what to run")


def pytest_configure(config):
    """With several workers, each selects the same tests, and only the main process records them."""
    file = config.getoption("plan").absolute()
    plan, listing = json.loads(file.read_text()), file.with_suffix(".units")
    config.pluginmanager.register(Selector(plan, listing))
    if not hasattr(config, "workerinput"):
        config.pluginmanager.register(Recorder(plan, listing))


class Selector:
    """Leaves out what needn't run, and starts the longest units first. `listing` gets all units of the shard."""

    def __init__(self, plan, listing):
        self._plan, self._listing, self._started = plan, listing, set()

    @pytest.hookimpl(wrapper=True, tryfirst=True)
    def pytest_collection_modifyitems(self, config, items):
        """Shards depend on names alone, because each machine has its own record."""
        yield
        units = defaultdict(list)
        for item in items:
            units[_unit(item)].append(item)
        if not units:
            return
        own = sorted(units)[self._plan["shard"] :: self._plan["shards"]]
        draft = self._listing.with_suffix(f".{os.getpid()}")
        draft.write_text(json.dumps({unit: [item.nodeid for item in units[unit]] for unit in own}))
        draft.replace(self._listing)

        def cost(unit):
            """Jobs stay together, because their pool starts all of them. Without a duration, the size is the guess."""
            return "::" in unit, self._plan["seconds"].get(unit, math.inf), units[unit][0].path.stat().st_size

        due = sorted((unit for unit in own if unit not in self._plan["done"]), key=cost, reverse=True)
        config.hook.pytest_deselected(items=[item for unit in units.keys() - due for item in units[unit]])
        items[:] = [item for unit in due for item in units[unit]]

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_setup(self, item):
        """Start no further unit after the deadline."""
        if _unit(item) not in self._started and time.time() > self._plan["deadline"]:
            pytest.skip(OUT_OF_TIME)
        self._started.add(_unit(item))


class Recorder:
    """Records a unit as soon as one of its tests has failed, and when all of them have finished."""

    def __init__(self, plan, listing):
        self._plan, self._listing = plan, listing
        self._units, self._left, self._hashes = {}, {}, {}
        self._seconds, self._failed, self._postponed = defaultdict(float), set(), set()

    def pytest_runtest_logreport(self, report):
        """A test whose work runs in another process gives its duration as the property `seconds`."""
        if not self._units:
            self._left = {unit: set(tests) for unit, tests in json.loads(self._listing.read_text()).items()}
            self._units = {test: unit for unit, tests in self._left.items() for test in tests}
            self._hashes = {unit: inputs.of_unit(unit) for unit in self._left}
        unit = self._units[report.nodeid]
        self._seconds[unit] += report.duration
        if report.failed:
            self._failed.add(unit)
        if report.skipped and OUT_OF_TIME in str(report.longrepr):
            self._postponed.add(unit)
        if report.when == "teardown":
            self._left[unit].discard(report.nodeid)
        if report.failed or not (self._left[unit] or unit in self._postponed):
            seconds, plan = round(dict(report.user_properties).get("seconds", self._seconds[unit]), 2), self._plan
            passed, own = unit not in self._failed, self._hashes[unit]
            record.add(record.Result(plan["part"], unit, passed, seconds, plan["shared"], own, plan["commit"]))

    def pytest_sessionfinish(self, session):
        """It is no error if all tests have passed before, or belong to other shards."""
        if session.exitstatus == pytest.ExitCode.NO_TESTS_COLLECTED and self._listing.exists():
            session.exitstatus = pytest.ExitCode.OK


def _unit(item):
    is_job = "explored" in item.fixturenames  # the fixture that waits for a job of the simulation
    return item.nodeid if is_job else item.nodeid.partition("::")[0]
