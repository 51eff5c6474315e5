"""Fixtures of the simulation: an event loop, a pool of processes, and a count of what was tried."""

from __future__ import annotations

import asyncio
import time
from typing import TYPE_CHECKING

import pytest
import structlog

from etcd_operator import pki
from tests.simulation.explore import Tally
from tests.simulation.prepare import prepare_process
from tests.simulation.process_pool import Job, JobPool

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

TALLY = pytest.StashKey[Tally]()


def pytest_addoption(parser: pytest.Parser) -> None:
    """Add `--disturb`, `--moments` and `--rotation`."""
    parser.addoption(
        "--disturb",
        choices=("all", "sample", "main"),
        default="all",
        help="which disturbances the scenarios outside MAIN get: all, a sample, or none",
    )
    parser.addoption("--moments", type=int, help="try each accident of test_every_moment.py at only so many moments")
    today = int(time.time() // (24 * 60 * 60))
    parser.addoption("--rotation", type=int, default=today, help="which sample to try; by default, another each day")


@pytest.fixture(scope="session", autouse=True)
def _prepared_process() -> Iterator[None]:
    """Prepare this process like those of the pool, and restore it for the tests that follow."""
    before = structlog.get_config()
    with pytest.MonkeyPatch.context() as patches:
        patches.setattr(pki, "issue", pki.issue)
        prepare_process()
        yield
    structlog.configure(**before)


@pytest.fixture(scope="session")
def loop() -> Iterator[asyncio.AbstractEventLoop]:
    """The event loop in which the operator reconciles. Nothing in a simulation waits."""
    loop = asyncio.new_event_loop()
    yield loop
    loop.close()


@pytest.fixture(scope="session")
def pool(request: pytest.FixtureRequest) -> Iterator[JobPool]:
    """The pool, which runs the jobs of all selected tests."""
    params = (item.callspec.params for item in request.session.items if hasattr(item, "callspec"))
    option = request.config.option
    pool = JobPool([param["job"] for param in params if "job" in param], option.moments, option.rotation)
    yield pool
    pool.shutdown()


@pytest.fixture
def explored(pool: JobPool, request: pytest.FixtureRequest) -> Callable[[Job], None]:
    """Return a function that waits for the result of a job, and adds it to the count of the session."""
    tally = request.config.stash.setdefault(TALLY, Tally())

    def wait(job: Job) -> None:
        tally.add(result := pool.result(job))
        request.node.user_properties.append(("seconds", result.seconds))

    return wait


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter, config: pytest.Config) -> None:
    """Report how much was tried."""
    tally = config.stash.get(TALLY, None)
    if tally is not None:
        terminalreporter.section("simulation")
        terminalreporter.line(
            f"{tally.scenarios} scenarios, {tally.perturbations} disturbed runs, {tally.ticks} ticks, "
            f"{len(tally.states)} distinct states"
        )
        if config.option.disturb == "sample" or config.option.moments:
            terminalreporter.line(f"To try the same sample again, use --rotation={config.option.rotation}")
