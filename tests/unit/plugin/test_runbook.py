"""`runbook` prints what each reason, alert and link leads to."""

import re

import pytest

from e2e.support.stack import alert_names
from etcd_operator.api.conditions import BlockReason, WarningReason
from kubectl_etcd import runbook, why
from kubectl_etcd.__main__ import run
from kubectl_etcd.findings import Finding
from tests.unit.plugin.recorded import FakeKube, a_health, objects


def test_each_reason_has_its_page():
    for reason in (*BlockReason, *WarningReason):
        assert runbook.text_of(reason).startswith(f"# {reason}\n")


def test_each_alert_has_its_section_and_no_other():
    for alert in alert_names():
        assert re.findall(r"^## (.+)", runbook.text_of(alert), re.MULTILINE) == [alert]


def test_each_link_to_a_runbook_becomes_a_command_that_works():
    everything = "".join(map(runbook.text_of, runbook.names()))
    linked = set(re.findall(r"kubectl etcd runbook ([\w#-]+)", everything)) - {"REASON"}
    assert {"NoQuorum", "EtcdMemberDown", "ClusterLost#restore-a-backup", "README#etcdctl-and-endpoints"} <= linked
    assert all(runbook.text_of(name).startswith("#") for name in linked)
    assert not re.search(r"\]\([\w./]*(\.md|#)", everything)


@pytest.mark.parametrize(
    ("given", "meant"),
    [
        ("noquorum", "NoQuorum"),
        (" NoQuorum.md\r", "NoQuorum"),
        ("docs/runbooks/NoQuorum.md", "NoQuorum"),
        ("https://docs.example.com/runbooks/NoQuorum/", "NoQuorum"),
        ("ETCDALARM", "EtcdAlarm"),
        ("docs/runbooks/Alerts.md#etcdalarm", "EtcdAlarm"),
        ("https://wiki.example.com/etcd#etcdalarm", "EtcdAlarm"),
        ("", "README"),
    ],
)
def test_a_name_may_be_in_any_case_or_a_link(given, meant):
    assert runbook.text_of(given) == runbook.text_of(meant)


@pytest.mark.parametrize(
    ("name", "sentence"),
    [
        ("NoQorum", 'Did you mean "NoQuorum"?'),
        ("BackupFailed", 'Did you mean "EtcdBackupFailed"?'),
        ("ClusterLost#restore-backup", 'Did you mean "restore-a-backup"?'),
        ("../install.md", "there is no runbook"),
    ],
)
def test_an_unknown_name_is_an_error_with_the_nearest_one(name, sentence, capsys):
    assert run(["runbook", name]) == 1
    assert sentence in capsys.readouterr().err


def test_the_command_that_why_prints_works_without_kubectl(monkeypatch, capsys):
    monkeypatch.setenv("PATH", "")
    finding = Finding("NoSpace", "the database is full", urgent=True, commands=(), runbook="NoSpace")
    entry = why._entry(FakeKube(), a_health(objects()), finding)  # noqa: SLF001
    assert entry["runbook"] == "docs/runbooks/NoSpace.md"
    assert run([*entry["runbookCommand"].removeprefix("kubectl etcd ").split(), "-n", "shop"]) == 0
    assert capsys.readouterr().out.startswith("# NoSpace\n")
