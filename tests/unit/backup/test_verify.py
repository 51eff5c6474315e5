"""A restore test fails only if the data is the cause."""

import math
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from etcd_backup.commands.verify import read_all, verify
from etcd_backup.errors import DamagedError, LocalError
from etcd_backup.etcd.restored_etcd import Programs
from tests.unit.backup.backups import manifest
from tests.unit.backup.test_fetch import saved
from tests.unit.backup.test_snapshot_file import SNAPSHOT


def program(folder, name, version, otherwise):
    """Write a program that reports a version, and runs the shell command `otherwise` for all other arguments."""
    file = folder / name
    file.write_text(f'#!/bin/sh\ncase "$1" in *version) echo "{name} version: {version}";; *) {otherwise};; esac\n')
    file.chmod(0o700)
    return str(file)


@pytest.mark.parametrize(
    ("version", "restore", "words"),
    [
        ("3.6.18", "echo panic: anything; exit 2", "even a new database can't be restored here"),
        ("3.7.5", "echo panic: anything; exit 2", "test it with --etcd and --etcdutl of version 3.6.18"),
        ("3.5.37", "exit 0", "is version 3.5.37, but the backup comes from 3.6.18"),
        ("3.6.18", "exit 0", "has restored nothing"),
        ("3.6.18", "kill -9 $$", "was killed"),
        ("3.6.18", "echo disk quota exceeded; exit 1", "lacked memory, space"),
        ("none", "exit 0", "isn't etcdutl"),
    ],
)
def test_a_wrong_program_or_machine_gives_no_result(version, restore, words, tmp_path):
    etcd, etcdutl = program(tmp_path, "etcd", "3.6.18", "exit 1"), program(tmp_path, "etcdutl", version, restore)
    with pytest.raises(LocalError, match=words):
        verify(*saved(SNAPSHOT), (), Programs(etcd, etcdutl, math.inf), folder=tmp_path, progress=lambda *_: None)


def test_a_failure_that_only_the_data_explains_is_the_result(tmp_path):
    programs = Mock(deadline=math.inf, **{"restore.side_effect": DamagedError("panic: page 3")})
    test = verify(*saved(SNAPSHOT), (), programs, folder=tmp_path, progress=lambda *_: None)
    assert (test.passed, test.message) == (False, "panic: page 3")


def test_an_etcd_that_started_empty_says_nothing_about_the_backup():
    with pytest.raises(LocalError, match="serves a new database"):
        read_all(None, SimpleNamespace(revision=1), manifest(), within=60)
