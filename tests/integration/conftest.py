"""Options and fixtures for all integration tests."""

from __future__ import annotations

import os
from pathlib import Path
from typing import TYPE_CHECKING

import pytest

from e2e.support.apiserver import ApiServer

if TYPE_CHECKING:
    from collections.abc import Iterator


def pytest_addoption(parser: pytest.Parser) -> None:
    """Add `--soak`."""
    parser.addoption("--soak", action="store_true", help="also run tests that take long or need more programs")


def pytest_configure(config: pytest.Config) -> None:
    """Register the markers `soak` and `one_etcd`."""
    config.addinivalue_line("markers", "one_etcd: runs with versions other than 3.6 only with --soak or --etcd")
    config.addinivalue_line("markers", "soak: runs only with --soak")


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    """Leave out the repetitions without `--soak`."""
    left_out = [] if config.getoption("soak") else [item for item in items if _is_repetition(item)]
    config.hook.pytest_deselected(items=left_out)
    items[:] = [item for item in items if item not in left_out]


def _is_repetition(item: pytest.Item) -> bool:
    if item.get_closest_marker("soak"):
        return True
    has_other_version = any(marker.args[0] != "3.6" for marker in item.iter_markers("etcd"))
    return has_other_version and bool(item.get_closest_marker("one_etcd")) and not item.config.getoption("etcd")


@pytest.fixture(scope="session", autouse=True)
def _go_settings() -> None:
    """Save processor time in the Go programs that tests start, with the same settings as on the local nodes."""
    Path("/proc/self/timerslack_ns").write_text("500000")
    os.environ["GOGC"] = "400"


@pytest.fixture(scope="session")
def apiserver(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ApiServer]:
    """A kube-apiserver for the whole session. Tests use their own names or namespaces."""
    with ApiServer.built(tmp_path_factory.mktemp("apiserver")) as server:
        yield server
