"""Tests of the demo's manifest, views, application and command line."""

from io import StringIO
from pathlib import Path
from typing import Any

import pytest
import yaml
from rich.console import Console
from typer.testing import CliRunner

from e2e.demo import application
from e2e.demo.__main__ import app, main
from e2e.demo.cluster import ORDERS, is_healthy, needs_user
from e2e.demo.view import PlainView, tables

CLIENT, IMAGE = "orders-client", "example.com/etcd:v3.6.18"
MEMBER = {"name": "orders-x7k2p", "phase": "Healthy", "role": "Voter", "node": "node-1", "version": "3.6.18"}
CONDITIONS = {"Available": "True", "HasQuorum": "True", "Progressing": "False", "Degraded": "False", "Blocked": "False"}


def condition(kind: str, status: str, reason: str = "Serving", message: str = "all members serve") -> dict[str, str]:
    return {"type": kind, "status": status, "reason": reason, "message": message}


def status(**changes: Any) -> dict[str, Any]:
    return {
        "phase": "Running",
        "members": [MEMBER],
        "plan": {"action": "Stable", "message": "the cluster matches its spec"},
        "conditions": [condition(kind, value) for kind, value in CONDITIONS.items()],
        **changes,
    }


def plain(*seen: dict[str, Any]) -> list[str]:
    screen = StringIO()
    view = PlainView(Console(width=200, file=screen))
    for number, each in enumerate(seen):
        view.show(each, seconds=float(number))
    return screen.getvalue().splitlines()


def drawn(seen: dict[str, Any], *, seconds: float) -> str:
    screen = StringIO()
    Console(width=120, file=screen).print(tables(seen, seconds=seconds))
    return screen.getvalue()


def test_the_demo_manifest_has_four_lines() -> None:
    assert len(ORDERS.read_text().splitlines()) == 4
    assert yaml.safe_load(ORDERS.read_text())["spec"] == {"replicas": 3, "version": "3.6.18", "maintenance": {}}


def test_a_log_has_one_line_for_each_change_of_the_plan():
    waiting = {"action": "WaitForMember", "message": "orders-x7k2p is starting"}
    assert plain(status(), status(plan=waiting), status(plan=waiting), status()) == [
        "  0.0 s  Plan: Stable, the cluster matches its spec",
        "  1.0 s  Plan: WaitForMember, orders-x7k2p is starting",
        "  3.0 s  Plan: Stable, the cluster matches its spec",
    ]


def test_a_log_omits_changes_of_members_and_conditions():
    changed = status(members=[{**MEMBER, "leader": True}], conditions=[condition("HasQuorum", "False")])
    assert plain(status(), changed) == plain(status())


def test_a_terminal_shows_members_plan_and_conditions() -> None:
    text = drawn(status(), seconds=8.25)
    for word in ("Running, 8.2 s", "orders-x7k2p", "node-1", "Plan: Stable", "Available"):
        assert word in text


def test_a_cluster_without_a_status_is_shown_as_waiting_for_the_operator() -> None:
    assert "Waiting for the operator" in drawn({}, seconds=0.0)
    assert plain({}) == []


@pytest.mark.parametrize("kind", CONDITIONS)
def test_a_cluster_is_ready_only_with_all_conditions(kind: str) -> None:
    assert is_healthy(status())
    assert not is_healthy(status(conditions=[each for each in status()["conditions"] if each["type"] != kind]))


def test_a_cluster_without_a_status_is_not_ready() -> None:
    assert not is_healthy({})


def test_the_demo_ends_only_for_blocks_that_a_user_must_resolve() -> None:
    foreign = condition("Blocked", "True", "NameConflict", "Service orders belongs to another application")
    assert needs_user(status(conditions=[foreign])) == "Service orders belongs to another application"
    assert not needs_user(status(conditions=[{**foreign, "reason": "Unschedulable"}]))
    assert not needs_user(status(conditions=[{**foreign, "status": "False"}]))


def test_the_application_uses_only_the_client_secret() -> None:
    pod = application.manifest(secret=CLIENT, image=IMAGE)
    text = yaml.safe_dump(pod).replace(CLIENT, "").replace(application.NAME, "").replace("/etc/orders", "")
    assert "orders" not in text
    assert "https" not in text


def test_the_application_writes_a_key_before_it_reads_it() -> None:
    pod = application.manifest(secret=CLIENT, image=IMAGE)
    (writer,), (reader,) = pod["spec"]["initContainers"], pod["spec"]["containers"]
    assert writer["command"][1:3] == ["put", "greeting"]
    assert reader["command"][1:] == ["get", "greeting"]


def test_an_existing_cluster_needs_an_image_that_its_nodes_can_pull(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str], tmp_path: Path
) -> None:
    monkeypatch.setenv("KUBECONFIG", str(tmp_path / "kubeconfig"))
    monkeypatch.delenv("OPERATOR_IMAGE", raising=False)
    monkeypatch.setattr("sys.argv", ["demo"])
    with pytest.raises(SystemExit) as ended:
        main()
    assert ended.value.code == 1
    printed = capsys.readouterr().err
    assert printed.startswith("error: KUBECONFIG names an existing cluster")
    assert "--image REGISTRY/etcd-operator:dev" in printed
    assert len(printed.splitlines()) == 1


def test_help_lists_the_options() -> None:
    text = CliRunner().invoke(app, ["--help"]).output
    assert "--image" in text
    assert "--namespace" in text
