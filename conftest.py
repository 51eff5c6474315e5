"""Selects a version of etcd, saves failures early, and replaces the shared fixtures of a file after a failure."""

from __future__ import annotations

import os
from pathlib import Path
from typing import TYPE_CHECKING, cast

import pytest

from e2e.cluster.versions import MINOR_VERSIONS

if TYPE_CHECKING:
    from collections.abc import Generator

FAILED = pytest.StashKey[bool]()


def pytest_addoption(parser: pytest.Parser) -> None:
    """Add `--etcd`."""
    parser.addoption("--etcd", choices=MINOR_VERSIONS, help="run tests for each version of etcd with this one only")


def pytest_configure(config: pytest.Config) -> None:
    """Register the marker `etcd`."""
    config.addinivalue_line("markers", "etcd(minor): is left out if --etcd names another version")


@pytest.fixture(scope="session")
def etcd_versions(pytestconfig: pytest.Config) -> tuple[str, ...]:
    """The minor versions of etcd that this run needs."""
    return _etcd_versions(pytestconfig)


def _etcd_versions(config: pytest.Config) -> tuple[str, ...]:
    return (config.getoption("etcd"),) if config.getoption("etcd") else MINOR_VERSIONS


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    """Apply `--etcd`."""
    others = set(MINOR_VERSIONS) - set(_etcd_versions(config))
    left_out = [item for item in items if any(marker.args[0] in others for marker in item.iter_markers("etcd"))]
    config.hook.pytest_deselected(items=left_out)
    items[:] = [item for item in items if item not in left_out]


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item: pytest.Item) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    """Remember that a test failed. Errors in its setup don't count: most would only come again."""
    report = yield
    if report.when == "call" and report.failed:
        item.stash[FAILED] = True
    return report


def pytest_runtest_logreport(report: pytest.TestReport) -> None:
    """Save a failure at once if tests/runner asks for it. pytest prints it only at the end, up to an hour later."""
    if report.failed and (path := os.environ.get("FAILURES_LOG")) and "PYTEST_XDIST_WORKER" not in os.environ:
        with Path(path).open("a") as log:
            log.write(f"--- {report.nodeid} ---\n{report.longreprtext}\n\n")


@pytest.hookimpl(wrapper=True, trylast=True)
def pytest_runtest_teardown(item: pytest.Item) -> Generator[None]:
    """Tear down the fixtures of the file as well if the test failed: it may have left a cluster or server broken."""
    module = item.getparent(pytest.Module)
    try:
        if item.stash.get(FAILED, False) and module is not None:
            # pytest does the same when the next test is in another file: it needs only the nodes above the module.
            item.session._setupstate.teardown_exact(cast("pytest.Item", module.parent))  # noqa: SLF001 - not public
    finally:
        yield
