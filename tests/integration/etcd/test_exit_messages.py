"""The status has the cause and the remedy for what the real etcd and etcdutl print when they exit."""

import subprocess

import pytest

from e2e.cluster import binaries
from etcd_operator.observe.container_problem import container_problem
from etcd_operator.observe.containers import container_error

KEPT_BY_KUBERNETES = 2048
LOOPBACK = ("--listen-client-urls=http://127.0.0.1:0", "--advertise-client-urls=http://127.0.0.1:0")


def exited(program, version, folder, *arguments):
    """Run a program that fails, and return the status that its container would have."""
    ended = subprocess.run(
        [binaries.ensure(program, version=str(version)), *arguments],
        cwd=folder,
        env={"GOTRACEBACK": "none"},
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        check=False,
        timeout=60,
    )
    message = ended.stdout[-KEPT_BY_KUBERNETES:].decode()
    return {"name": program, "state": {"terminated": {"exitCode": ended.returncode, "message": message}}}


@pytest.mark.parametrize(
    ("flags", "cause"),
    [
        ("--colour=red", "flag provided but not defined: -colour"),
        ("--max-txn-ops=many", 'invalid value "many" for flag -max-txn-ops'),
        ("--enable-pprof=perhaps", 'invalid boolean value "perhaps" for -enable-pprof'),
        ("--log-level=loud", 'unrecognized level: "loud"'),
        ("--tls-min-version=1", 'unexpected TLS version "1"'),
        ("--cipher-suites=none", 'unexpected TLS cipher suite "none"'),
    ],
)
def test_a_wrong_flag_of_etcd(version, tmp_path, flags, cause):
    container = exited("etcd", version, tmp_path, *LOOPBACK, "--listen-peer-urls=http://127.0.0.1:0", flags)
    message = container_problem(container).message
    assert cause in message
    assert message.endswith("correct or remove the flag in etcd.extraArgs")


@pytest.mark.parametrize(("argument", "cause"), [("--colour", "unknown flag: --colour"), ("none.db", "no such file")])
def test_an_error_of_etcdutl(version, tmp_path, argument, cause):
    assert cause in container_error(
        exited("etcdutl", version, tmp_path, "snapshot", "restore", "--data-dir=data", argument)
    )
