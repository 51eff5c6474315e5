"""What a Pod reports is limited in size, nesting, range and characters."""

import json

import pytest

from etcd_operator.agent_api.reports import Failure, FoundBackup, RestoreTest, read
from etcd_operator.agent_api.untrusted import Limits, load_json, printable
from etcd_operator.observe.containers import report_of
from etcd_operator.observe.damage_messages import corruption_reason
from etcd_operator.observe.termination_message import exit_reason
from etcd_operator.startcheck.check import verdict_of

SMALL = Limits(size=1024, depth=3, tokens=20)


@pytest.mark.parametrize("value", [[[[1]]], {"a": "[[[[,,,," * 20}, ['\\"[[[['], "ü"])
@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_a_document_within_the_limits_is_parsed(value, encoding):
    assert load_json(json.dumps(value, ensure_ascii=False).encode(encoding), SMALL) == value


@pytest.mark.parametrize(
    ("content", "words"),
    [
        (" " * 1024 + "1", "is larger than 1 KiB"),
        ("[[[[1]]]]", "has more than 3 levels"),
        (json.dumps([0] * 30), "has more than 20 strings"),
        ('"\\' * 100, "is not valid JSON"),
        (b'"\xff"', "it isn't text"),
    ],
    ids=range(5),
)
def test_a_document_beyond_a_limit_is_refused(content, words):
    with pytest.raises(ValueError, match=words):
        load_json(content, SMALL)


def test_a_text_is_escaped_and_shortened():
    assert printable("ü\x1b\n\x9b\u202e") == "ü\\u001b\\u000a\\u009b\\u202e"
    assert (printable("abcd", 4), printable("abcde", 4)) == ("abcd", "abc…")


@pytest.mark.parametrize("message", ['{"a":' + "[" * 4000, '{"level": []}', '{"level": {}}'], ids=range(3))
def test_a_strange_termination_message_says_nothing(message):
    assert read(Failure.parse, report_of({"message": message})) is None
    assert (exit_reason(message), corruption_reason(message), verdict_of(message)) == ("", None, None)


def test_no_text_of_a_pod_controls_a_terminal():
    assert exit_reason("a\x1b[2J") == "a\\u001b[2J"
    assert exit_reason(json.dumps({"level": "fatal", "msg": "\x1b\ud800"})) == "\\u001b\\ud800"
    assert read(Failure.parse, {"error": {"message": "\x1b[2J"}}).message == "\\u001b[2J"


def found(created="2026-12-17T12:00:00Z", revision=7, version="3.6.18"):
    manifest = {"createdAt": created, "snapshot": {"sizeBytes": 1, "revision": revision}, "etcd": {"version": version}}
    return read(FoundBackup.parse, {"path": "a/b/c", "state": "Untested", "manifest": manifest})


@pytest.mark.parametrize(
    "change",
    [
        *({"revision": each} for each in (-1, 2**63, True)),
        *({"created": each} for each in ("2026-12-17", "2026-12-17T12:00:00", "0001-01-01T00:00:00+01:00")),
        {"version": "new"},
    ],
    ids=str,
)
def test_a_report_with_a_value_that_the_status_cannot_hold_is_ignored(change):
    assert (found().revision, found(**change)) == (7, None)


@pytest.mark.parametrize("change", [{"restoreSeconds": float("nan")}, {"testedAt": "today"}], ids=str)
def test_a_restore_test_with_such_a_value_is_ignored(change):
    assert read(RestoreTest.parse, {"restoreTest": {"passed": True, **change}}) is None
