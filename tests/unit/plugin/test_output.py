"""Text from a cluster can't control the terminal, reports have no secrets, and mistakes get a hint."""

import json
import subprocess
import sys
from pathlib import Path

import pytest
import yaml

from kubectl_etcd import terminal
from kubectl_etcd.__main__ import run
from kubectl_etcd.redact import etcd_log, operator_log, redacted
from tests.unit.plugin.recorded import objects

ROOT = Path(__file__).parents[3]
HOSTILE = "a\x1b[2J\x1b]0;title\x07\r\n\x9b31m\u202e\x7fb"


@pytest.mark.parametrize(
    "show",
    [
        terminal.say,
        terminal.warn,
        terminal.complain,
        lambda text: terminal.table([(text, terminal.Styled(text, terminal.BAD))]),
        lambda text: terminal.document({text: text}, "json"),
        lambda text: terminal.document({text: text}, "yaml"),
    ],
)
def test_control_characters_are_escaped(show, capsys):
    show(HOSTILE)
    printed = "".join(capsys.readouterr())
    assert "title" in printed
    assert printed.replace("\n", "").isprintable()


def test_yaml_quotes_an_id_that_kubectl_would_read_as_a_number():
    text = terminal.serialized({"clusterID": "1234e567", "hostile": HOSTILE}, "yaml")
    assert 'clusterID: "1234e567"' in text
    assert yaml.safe_load(text)["hostile"] == HOSTILE


def test_a_report_has_no_annotations_variables_or_credentials():
    pod = objects()["Pod"][0]
    pod["metadata"]["annotations"] |= {"vault/token": "hunter2", "etcd-operator.dev/applied-settings": "hunter2"}
    pod["spec"]["containers"][0]["env"].append({"name": "A", "value": "hunter2"})
    pod["spec"]["containers"][0]["args"].append("--discovery-password=hunter2")
    pod["spec"]["containers"].append({"name": "sidecar", "command": ["run", "hunter2"]})
    pod["status"]["containerStatuses"][0]["lastState"] = {"terminated": {"message": "hunter2"}}
    others = [{"extraArgs": {"auth-token": "hunter2"}}, {"endpoint": "https://me:hunter2@s3.example.com"}]
    text = json.dumps(redacted([pod, *others]))
    assert "hunter2" not in text
    assert "--quota-backend-bytes=536870912" in text


def test_a_report_has_no_keys_from_etcds_log():
    slow = {"level": "warn", "msg": "apply request took too long", "took": "1s", "request": 'key:"/hunter2"'}
    lines = etcd_log(f"{json.dumps(slow)}\npanic: hunter2\n").splitlines()
    assert lines == ['{"level": "warn", "msg": "apply request took too long", "took": "1s"}', "REDACTED: a panic"]


@pytest.mark.parametrize(
    ("arguments", "words"),
    [
        ("staus", 'Did you mean "status"'),
        ("status orders -A", "-A without a name"),
        ("why shop/orders", "Use -n for its namespace"),
        ("ctl orders get --prefix /a", "etcdctl after --"),
        ("what-if orders", "ask one question"),
        ("what-if --replicas 5", "need the cluster's NAME"),
        ("restore orders --undo --from-volumes", "choose one source"),
        ("restore orders --before= --yes", "empty value"),
        ("restore orders --from-backup= --yes", "name a source|empty value"),
        ("restore orders --undo --yes --stopped-node --dry-run", "has no value"),
        ("restore orders --from-backup --yes --identity-secret --dry-run", "has no value"),
        ("restore orders --undo --yes --operator-lease --dry-run", "has no value"),
        ("restore orders --yes", "name a source"),
        ("backup orders --timeout 5", "write it with units"),
    ],
)
def test_a_wrong_command_line_says_what_to_write(arguments, words, capsys, monkeypatch):
    monkeypatch.setenv("PATH", "")
    assert run(arguments.split()) == 2
    printed = capsys.readouterr().err
    assert any(each in printed for each in words.split("|")), printed


def test_a_missing_kubectl_is_named(capsys, monkeypatch):
    monkeypatch.setenv("PATH", "")
    assert run(["status"]) == 1
    assert "kubectl is not in PATH" in capsys.readouterr().err


@pytest.mark.parametrize(
    ("words", "first"), [(["wha"], "what-if"), (["restore", "orders", "--from-v"], "--from-volumes")]
)
def test_commands_and_flags_are_completed(words, first, capsys):
    assert run(["__complete", "--", *words]) == 0
    assert capsys.readouterr().out == f"{first}\n:4\n"


def test_help_imports_nothing_that_is_slow():
    program = "import sys; from kubectl_etcd.__main__ import run; run(['--help']); print(*sys.modules)"
    done = subprocess.run(
        [sys.executable, "-c", program], cwd=ROOT / "plugin", capture_output=True, text=True, check=True
    )
    assert "what-if" in done.stdout
    assert {"etcd_operator", "yaml", "http.client", "cryptography", "subprocess"}.isdisjoint(done.stdout.split())


@pytest.mark.parametrize(
    "value",
    [
        "https://me:p@hunter2@s3.example.com/a",
        'Get "https://s3.example.com/a?X-Amz-Signature=hunter2": EOF',
        {"volumes": [{"csi": {"volumeAttributes": {"token": "hunter2"}}}]},
        {"volumes": [{"flexVolume": {"options": {"password": "hunter2"}}}]},
        {"httpGet": {"httpHeaders": [{"name": "Authorization", "value": "hunter2"}]}},
    ],
)
def test_a_report_has_no_credentials_in_addresses_volumes_or_headers(value):
    assert "hunter2" not in json.dumps(redacted(value)) + etcd_log(json.dumps({"error": value}))


def test_a_report_has_no_log_lines_of_other_clusters():
    pairs = (("shop", "shop"), ("shop", "orders"), ("bank", "shop"))
    lines = [json.dumps({"namespace": namespace, "cluster": name}) for namespace, name in pairs]
    assert operator_log("\n".join(lines), "shop", "shop") == f"{lines[0]}\n"
