"""Compares the flags in `versions.py` with those that real etcd accepts."""

from __future__ import annotations

import re
import subprocess
from functools import cache
from pathlib import Path
from typing import TYPE_CHECKING

import pytest

from e2e.cluster import binaries
from etcd_operator.etcd.versions import FLAG_NAMES, PREFIX, flags_for, knows_flag
from tests.integration.etcd_servers import VERSIONS

if TYPE_CHECKING:
    from etcd_operator.etcd.versions import Version

DEFINITION = Path(__file__).parents[3] / "crds" / "etcdcluster.yaml"
SECONDS = 30.0

OPERATOR_FLAGS = re.findall(r"!k\.matches\('([^']+)'\)", DEFINITION.read_text())
"""The CRD's patterns for flags that only the operator may set."""

HIDDEN = "experimental-snapshot-catchup-entries"


@cache
def output(version: Version, *arguments: str) -> str:
    """Return the output of this etcd with arguments that make it exit at once."""
    command = [str(binaries.ensure("etcd", version=str(version))), *arguments]
    ended = subprocess.run(command, check=False, text=True, capture_output=True, timeout=SECONDS)
    return ended.stdout + ended.stderr


def accepts(version: Version, flag: str) -> bool:
    """Return whether this etcd knows `flag`. It parses all flags before it prints its version and exits."""
    said = output(version, f"--{flag}=0", "--version")
    unknown = f"flag provided but not defined: -{flag}" in said
    assert unknown or "etcd Version:" in said or f"for flag -{flag}" in said, said
    return not unknown


def flags_in_help(version: Version) -> set[str]:
    """Return the flags in the output of `--help` that users may set."""
    flags = set(re.findall(r"^ +--([a-z0-9-]+)", output(version, "--help"), re.MULTILINE))
    return {flag for flag in flags if not any(re.search(own, flag) for own in OPERATOR_FLAGS)}


@pytest.mark.parametrize("flag", [name for setting in FLAG_NAMES for name in (setting, PREFIX + setting)])
def test_each_version_accepts_exactly_the_flags_in_the_table(version: Version, flag: str) -> None:
    assert accepts(version, flag) is knows_flag(version, flag)


@pytest.mark.parametrize("setting", FLAG_NAMES)
def test_the_suggested_replacement_for_an_unknown_flag_is_in_the_help(version: Version, setting: str) -> None:
    assert set(flags_for(setting, version)) - {HIDDEN} <= flags_in_help(version)


def test_the_table_accepts_every_flag_in_the_help(version: Version) -> None:
    assert [flag for flag in sorted(flags_in_help(version)) if not knows_flag(version, flag)] == []


def test_the_table_has_every_flag_that_only_some_versions_know() -> None:
    oldest, *others = (flags_in_help(version) for version in VERSIONS)
    differ = oldest.union(*others) - oldest.intersection(*others)
    names = {name for setting in FLAG_NAMES for name in (setting, PREFIX + setting)}
    assert differ <= names
    assert {flag.removeprefix(PREFIX) for flag in differ} == set(FLAG_NAMES)


def test_etcd_3_5_accepts_one_flag_that_is_not_in_its_help() -> None:
    shown = {version.minor: HIDDEN in output(version, "--help") for version in VERSIONS}
    assert shown == {5: False, 6: True, 7: False}
    assert accepts(VERSIONS[0], HIDDEN)


@pytest.mark.parametrize("flag", ["experimental-max-txn-ops", "experimental-no-such-flag"])
def test_no_version_accepts_an_experimental_flag_that_the_table_lacks(version: Version, flag: str) -> None:
    assert not accepts(version, flag)
    assert not knows_flag(version, flag)
