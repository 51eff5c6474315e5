"""Logs as JSON and as text, without secrets."""

from __future__ import annotations

import json
import logging
from typing import TYPE_CHECKING

import pytest
import structlog

from etcd_operator.runtime import logs
from tests.builders import Stage, an_observation

if TYPE_CHECKING:
    from collections.abc import Iterator


@pytest.fixture(autouse=True)
def restore_logging() -> Iterator[None]:
    """Restore the logging of the process after each test."""
    root = logging.getLogger()
    handlers, level, kopf = root.handlers[:], root.level, logging.getLogger("kopf").level
    yield
    root.handlers[:] = handlers
    root.setLevel(level)
    logging.getLogger("kopf").setLevel(kopf)
    structlog.reset_defaults()
    structlog.contextvars.clear_contextvars()


def lines(capsys: pytest.CaptureFixture[str]) -> list[dict[str, object]]:
    """Return the log lines that were written, parsed as JSON."""
    return [json.loads(line) for line in capsys.readouterr().err.splitlines()]


def test_a_log_line_is_a_json_object_that_names_its_cluster(capsys: pytest.CaptureFixture[str]) -> None:
    logs.configure(level="info", form=logs.Format.JSON)
    structlog.contextvars.bind_contextvars(namespace="shop", cluster="orders")
    structlog.get_logger("test").info("step", step="Create Pod orders-bbbbb")
    (line,) = lines(capsys)
    assert line.items() >= {"event": "step", "level": "info", "namespace": "shop", "cluster": "orders"}.items()
    assert line["step"] == "Create Pod orders-bbbbb"
    assert "timestamp" in line


def test_libraries_log_in_the_same_format(capsys: pytest.CaptureFixture[str]) -> None:
    logs.configure(level="info", form=logs.Format.JSON)
    logging.getLogger("aiohttp").warning("connection of %s lost", "node-1")
    (line,) = lines(capsys)
    assert (line["event"], line["level"], line["logger"]) == ("connection of node-1 lost", "warning", "aiohttp")


def test_lines_below_the_log_level_are_not_written(capsys: pytest.CaptureFixture[str]) -> None:
    logs.configure(level="warning", form=logs.Format.JSON)
    structlog.get_logger("test").info("step")
    logging.getLogger("kopf.objects").info("Handler succeeded.")
    assert lines(capsys) == []


def test_kopf_logs_only_warnings_at_level_info(capsys: pytest.CaptureFixture[str]) -> None:
    logs.configure(level="info", form=logs.Format.JSON)
    logging.getLogger("kopf.objects").info("Handler succeeded.")
    logging.getLogger("kopf.objects").warning("trouble")
    assert [line["event"] for line in lines(capsys)] == ["trouble"]


@pytest.mark.parametrize("form", list(logs.Format))
def test_a_traceback_does_not_have_the_values_of_variables(
    form: logs.Format, capsys: pytest.CaptureFixture[str]
) -> None:
    logs.configure(level="info", form=form)
    try:
        _crash(dict(an_observation(Stage.STABLE).secrets["orders-peer-ca"].data))
    except KeyError:
        structlog.get_logger("test").exception("reconcile crashed")
    written = capsys.readouterr().err
    assert "reconcile crashed" in written
    assert "KeyError" in written
    assert "_crash" in written
    assert "PRIVATE KEY" not in written


def _crash(data: dict[str, bytes]) -> bytes:
    return data["missing"]


def test_logs_can_be_written_as_text(capsys: pytest.CaptureFixture[str]) -> None:
    logs.configure(level="info", form=logs.Format.TEXT)
    structlog.get_logger("test").info("leading")
    written = capsys.readouterr().err
    assert "leading" in written
    assert not written.startswith("{")
