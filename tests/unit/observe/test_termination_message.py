"""The status says why a container exited, and contains nothing that users have written into etcd."""

from __future__ import annotations

import json

import pytest

from etcd_operator.observe.termination_message import KEPT, exit_reason

TRACE = json.dumps({"level": "info", "msg": "trace[1948616727] put", "detail": "{key:customers/alice; req_size:9; }"})
SLOW = json.dumps({"level": "warn", "msg": "apply request took too long", "request": "header key:customers/alice"})
FATAL = json.dumps({"level": "fatal", "msg": "discovery failed", "error": "wal: no space left on device"})


@pytest.mark.parametrize(
    ("message", "reason"),
    [
        (f"{TRACE}\n{FATAL}\n", "discovery failed: wal: no space left on device"),
        (f"{FATAL}\n{TRACE}\n{SLOW}\n", "discovery failed: wal: no space left on device"),
        (f"{TRACE}\n{SLOW}\n", ""),
        (
            "error verifying flags, unknown flag: --colour. See 'etcd --help'.",
            "error verifying flags, unknown flag: --colour. See 'etcd --help'.",
        ),
        (f"{TRACE}\npanic: cannot use none as id\n\n", "panic: cannot use none as id"),
        ("", ""),
        ('{"level":"fatal","msg":"cut o', ""),
    ],
)
def test_only_the_message_with_which_etcd_exited_is_reported(message: str, reason: str) -> None:
    assert exit_reason(message) == reason


def test_the_rest_of_a_truncated_line_is_not_reported() -> None:
    kept = "\n".join([TRACE[20:], *[TRACE] * (KEPT // len(TRACE) + 1)])
    assert "alice" not in exit_reason(kept)


FLAGS = json.dumps({"level": "warn", "msg": "failed to verify flags", "error": "unexpected TLS version"})
AT = "2026-12-26T05:04:39.595675Z"


@pytest.mark.parametrize(
    ("message", "reason"),
    [
        ("unknown: -colour\nUsage:\n\n  etcd [flags]\n    Start it.\nSee the manual.\n", "unknown: -colour"),
        ("Error: unknown flag: --x\nUsage:\n  etcdutl\n\nFlags:\n  -h\n\n", "Error: unknown flag: --x"),
        ("usage: check [-h]\n   [--wait]\ncheck: error: no --name\n", "check: error: no --name"),
        ("Usage: etcd-backup\nTry --help.\n\nError: No such option: --x\n", "Error: No such option: --x"),
        ("  -h, --help   help\n\nGlobal Flags:\n  -w string   format\n", ""),
        (f"{SLOW}\n{FLAGS}\n", "failed to verify flags: unexpected TLS version"),
        ("panic: nil map\n[signal SIGSEGV]\n\ngoroutine 1 [running]:\nmain.main()\n\tmain.go:3\n", "panic: nil map"),
        ('Traceback (most recent call last):\n  File "x"\nOSError: full\n', "OSError: full"),
        ('{"verdict": "VolumeUnreadable", "message": "it cannot be used"}', "it cannot be used"),
        (f'{AT}\tfatal\tetcd.go:1\tit failed\t{{"error": "full"}}\nmain.main\n\tmain.go:3\n', "it failed: full"),
        (f'{AT}\twarn\tutil.go:1\ttook too long\t{{"request": "key:customers/alice"}}\n', ""),
        (f'failed","error":"full","stacktrace":"{"x" * KEPT}"}}\n', "full"),
    ],
)
def test_the_cause_is_found_among_usage_texts_and_stack_traces(message, reason):
    assert exit_reason(message) == reason
