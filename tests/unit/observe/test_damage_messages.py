"""Which termination messages of etcd prove that its data is damaged. They were recorded on real servers."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pytest
import yaml

from etcd_operator.observe.damage_messages import PATTERNS, CorruptionPattern, corruption_reason

RECORDED: dict[str, list[dict[str, Any]]] = yaml.safe_load(
    Path(__file__).with_name("termination_messages.yaml").read_text(encoding="utf-8")
)
PROVEN, UNPROVEN = RECORDED["proven"], RECORDED["unproven"]

CUT_OFF = '"error":"walpb: crc mismatch","stacktrace":"go.etcd.io/etcd/server/v3/etcdmain.startEtcdOrProxyV2"}\n'
TRACE = "\ngoroutine 25 [running]:\ngo.etcd.io/raft/v3.(*raftLog).commitTo(0x2404b6317540, 0xd0)\n\tlog.go:324 +0xef\n"


def title(case: dict[str, Any]) -> str:
    return f"{case['etcd']}: {case['happened']}"


def entry(level: str, said: str, **fields: str) -> str:
    """Return a line of etcd's log."""
    return json.dumps({"level": level, "ts": "2026-11-22T12:00:00Z", "msg": said, **fields}, ensure_ascii=False) + "\n"


@pytest.mark.parametrize("case", PROVEN, ids=title)
def test_a_message_that_only_damaged_data_causes_proves_damage(case: dict[str, Any]) -> None:
    assert corruption_reason(case["message"]) == case["sentence"]


@pytest.mark.parametrize("case", UNPROVEN, ids=title)
def test_a_message_that_can_have_other_causes_proves_no_damage(case: dict[str, Any]) -> None:
    assert corruption_reason(case["message"]) is None


@pytest.mark.parametrize("pattern", PATTERNS, ids=lambda pattern: pattern.error or pattern.said)
def test_each_pattern_matches_messages_of_the_versions_that_it_names(pattern: CorruptionPattern) -> None:
    def matches(case: dict[str, Any]) -> bool:
        lines = [json.loads(line) for line in case["message"].splitlines() if line.startswith("{")]
        panics = [line.removeprefix("panic: ") for line in case["message"].splitlines() if line.startswith("panic: ")]
        words = [(line["msg"], line.get("error", "")) for line in lines] + [(panic, "") for panic in panics]
        return any(pattern.read(*said) for said in words)

    assert {case["etcd"] for case in PROVEN if matches(case)} == set(pattern.versions)


@pytest.mark.parametrize("case", PROVEN, ids=title)
def test_stack_traces_and_other_lines_around_the_message_are_ignored(case: dict[str, Any]) -> None:
    before = f'emote-peer-id":"d4e0f96fb5a1160"}}\n{entry("info", "closed etcd server")}'
    assert (
        corruption_reason(f"{before}{case['message']}{TRACE}{entry('info', 'stopped remote peer')}") == case["sentence"]
    )


@pytest.mark.parametrize(
    "message",
    [
        "",
        "OOMKilled",
        CUT_OFF,
        "it is out of range [lastIndex(104)]. Was the raft log corrupted, truncated, or lost?\n",
        "panic: failed to open database\n",
        "panic: failed to recover v3 backend from snapshot\n",
        "{not JSON}\n",
        '{"level":"fatal"}\n',
    ],
    ids=[
        "empty",
        "not from etcd",
        "the beginning of the line is gone",
        "the beginning of the panic is gone",
        "the error of a panic is gone",
        "the error of another panic is gone",
        "a line that is not JSON",
        "a line without a message",
    ],
)
def test_an_incomplete_message_proves_no_damage(message: str) -> None:
    assert corruption_reason(message) is None


@pytest.mark.parametrize("case", PROVEN, ids=title)
def test_a_message_within_user_data_proves_no_damage(case: dict[str, Any]) -> None:
    slow = entry("warn", "apply request took too long", request=f'put:<key:"{case["message"]}" value_size:1>')
    assert corruption_reason(slow) is None
    assert corruption_reason(entry("fatal", "listener failed", error=f"open {case['message']}: no such file")) is None


@pytest.mark.parametrize("level", ["error", "warn", "info"])
def test_a_message_that_is_not_fatal_proves_no_damage(level: str) -> None:
    assert corruption_reason(entry(level, "discovery failed", error="walpb: crc mismatch")) is None


@pytest.mark.parametrize("space", [" ", "\N{NO-BREAK SPACE}"], ids=["space", "no-break space"])
def test_both_kinds_of_spaces_in_protobuf_errors_are_recognized(space: str) -> None:
    said = entry("fatal", "discovery failed", error=f"proto:{space}cannot parse invalid wire-format data")
    assert corruption_reason(said) == "its write-ahead log is damaged: a record cannot be decoded"


def test_keys_from_a_damaged_database_are_not_reported() -> None:
    words = (
        "freepages: failed to get all reachable pages (key[3]=(hex)736563726574 on leaf page(7) needs to be >= parent)"
    )
    assert corruption_reason(f"panic: {words}\n") == "its database is damaged: its pages do not form a tree"
