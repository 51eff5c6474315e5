"""Versions of etcd: how users write them, how they can change, and which flags they have."""

import re
from pathlib import Path

import pytest
import yaml

from etcd_operator.etcd.versions import (
    FLAG_NAMES,
    NEWEST,
    PREFIX,
    REQUIRED_BEFORE_UPGRADE,
    Version,
    defects_of,
    defragmentation_defect,
    flags_for,
    flags_of,
    known_issue,
    knows_flag,
    needs_snapshot,
    parse_version,
    running_version,
    upgrade_path_problem,
)


@pytest.mark.parametrize("text", ["3.5.37", "3.6.0", "3.7.5", "3.6.100"])
def test_a_supported_version_is_printed_as_it_was_written(text: str) -> None:
    assert str(parse_version(text)) == text


@pytest.mark.parametrize(
    "text", ["", "3.6", "v3.6.18", "3.6.18-rc.1", "3.6.016", " 3.6.18", "3.6.18\n", "latest", "3.6.1\u0663"]
)
def test_an_invalid_version_is_rejected_with_an_example(text: str) -> None:
    with pytest.raises(ValueError, match=r"use three numbers, for example 3\.6\.18"):
        parse_version(text)


@pytest.mark.parametrize("text", ["3.4.34", "3.8.0", "2.3.8", "4.0.0"])
def test_an_unsupported_minor_version_is_rejected_with_the_supported_ones(text: str) -> None:
    with pytest.raises(ValueError, match=rf"etcd {text} is not supported: use a version of 3\.5, 3\.6, 3\.7"):
        parse_version(text)


def test_versions_are_ordered_by_number_not_by_text() -> None:
    written = ["3.5.37", "3.6.4", "3.6.18", "3.7.0"]
    assert sorted(map(parse_version, reversed(written))) == [parse_version(text) for text in written]
    assert parse_version("3.6.4") < Version(3, 6, 16)


@pytest.mark.parametrize(("text", "release"), [("3.7.0-rc.1", "3.7.0"), ("3.6.18", "3.6.18"), ("3.8.1+gke", "3.8.1")])
def test_the_version_that_a_member_reports_is_read_without_its_suffix(text: str, release: str) -> None:
    assert str(running_version(text)) == release


def test_an_error_says_that_a_member_reports_an_invalid_version() -> None:
    with pytest.raises(ValueError, match='says that it runs "dev"'):
        running_version("dev")


@pytest.mark.parametrize("text", ["3.6.0", "3.7.5"])
def test_no_experimental_flag_is_used_after_3_5(text: str) -> None:
    flags = flags_of(parse_version(text))
    assert not any("experimental" in flag for flag in (flags.skip_peer_client_san, *flags.corruption_checks))


def test_3_5_has_experimental_flags_only() -> None:
    flags = flags_of(parse_version("3.5.37"))
    assert all(flag.startswith("--experimental-") for flag in (flags.skip_peer_client_san, *flags.corruption_checks))


V = parse_version
RELEASES = ("3.5.28", "3.5.31", "3.5.32", "3.6.9", "3.6.10", "3.6.11", "3.7.0", "3.5.37", "3.6.18", "3.7.5")


@pytest.mark.parametrize("text", RELEASES)
def test_every_change_within_a_minor_version_is_possible(text: str) -> None:
    for newest in NEWEST.values():
        if newest.minor == V(text).minor:
            assert upgrade_path_problem([V(text)], newest) is None
            assert upgrade_path_problem([newest], V(text)) is None


@pytest.mark.parametrize(
    ("running", "target", "problem"),
    [
        (["3.5.31"], "3.6.18", "use 3.5.37 first"),
        (["3.5.32"], "3.6.18", None),
        (["3.6.10"], "3.7.5", "use 3.6.18 first"),
        (["3.6.11"], "3.7.5", None),
        (["3.5.37"], "3.7.5", "use 3.6.18 first, then 3.7.5"),
        (["3.6.18"], "3.5.37", None),
        (["3.6.18"], "3.5.31", "etcd 3.5.31 can't be upgraded to 3.6 again: use 3.5.37"),
        (["3.7.5"], "3.6.11", None),
        (["3.7.5"], "3.6.10", "etcd 3.6.10 can't be upgraded to 3.7 again: use 3.6.18"),
        (
            ["3.7.5"],
            "3.5.37",
            "is downgraded one minor version at a time, and 3.7.5 runs: use 3.6.18 first, then 3.5.37",
        ),
        (["3.6.18", "3.7.5"], "3.5.37", "use 3.6.18 first, then 3.5.37"),
        (["3.5.37", "3.6.18"], "3.5.37", None),
        (["3.5.37", "3.6.18"], "3.6.18", None),
        (["3.5.37", "3.6.18"], "3.7.5", "use 3.6.18 first, then 3.7.5"),
        (["3.5.31", "3.6.18"], "3.6.18", "use 3.5.37 first"),
        (["3.9.0"], "3.7.5", "a member runs etcd 3.9.0, which this operator can't upgrade"),
        (["3.3.0", "3.5.37"], "3.5.37", "a member runs etcd 3.3.0, which this operator can't upgrade"),
    ],
)
def test_changes_between_minor_versions_follow_etcds_upgrade_path(
    running: list[str], target: str, problem: str | None
) -> None:
    found = upgrade_path_problem([running_version(text) for text in running], V(target))
    assert found is None if problem is None else found is not None and problem in found


@pytest.mark.parametrize(
    ("oldest", "target", "needed"),
    [
        ("3.5.37", "3.7.0", True),
        (None, "3.7.5", True),
        ("3.6.0", "3.7.5", False),
        ("3.5.37", "3.6.18", False),
        (None, "3.6.18", False),
    ],
)
def test_a_snapshot_is_needed_before_3_7_if_3_5_may_have_written_log_entries(
    oldest: str | None, target: str, *, needed: bool
) -> None:
    assert needs_snapshot(None if oldest is None else V(oldest), V(target)) is needed


@pytest.mark.parametrize(
    ("text", "words"),
    [
        ("3.5.2", "killed under load may end up with different data"),
        ("3.5.4", "a cluster with one member may lose acknowledged writes"),
        ("3.5.5", "killed during a defragmentation"),
        ("3.5.22", "receives a snapshot"),
        ("3.5.25", "removed members may reappear"),
        ("3.5.27", "process was paused"),
        ("3.6.3", "receives a snapshot"),
        (
            "3.6.8",
            "return old data, fixed in 3.6.9: use 3.6.18, or spec.allowUnsafeVersion: true",
        ),
    ],
)
def test_a_release_with_a_known_issue_is_reported_with_an_alternative(text: str, words: str) -> None:
    assert words in (known_issue(V(text)) or "")


@pytest.mark.parametrize("text", ["3.5.28", "3.6.9", "3.6.11", "3.6.16", "3.6.19", "3.7.0", "3.7.100"])
def test_other_releases_have_no_known_issue(text: str) -> None:
    assert known_issue(V(text)) is None


def test_the_newest_releases_and_those_required_before_upgrades_have_no_known_issue() -> None:
    assert all(known_issue(release) is None for release in (*REQUIRED_BEFORE_UPGRADE.values(), *NEWEST.values()))


def test_the_release_required_before_an_upgrade_is_one_minor_version_lower() -> None:
    for minor, required in REQUIRED_BEFORE_UPGRADE.items():
        assert required.minor == minor - 1
        assert required <= NEWEST[minor - 1]


@pytest.mark.parametrize(
    ("version", "flag", "known"),
    [
        ("3.5.37", "warning-apply-duration", False),
        ("3.5.37", "experimental-warning-apply-duration", True),
        ("3.6.18", "warning-apply-duration", True),
        ("3.6.18", "experimental-warning-apply-duration", True),
        ("3.7.5", "warning-apply-duration", True),
        ("3.7.5", "experimental-warning-apply-duration", False),
        ("3.5.37", "experimental-warning-unary-request-duration", False),
        ("3.6.18", "experimental-warning-unary-request-duration", True),
        ("3.6.18", "experimental-log-format", False),
        ("3.7.5", "stop-grpc-service-on-defrag", False),
        ("3.5.37", "max-txn-ops", True),
        ("3.7.5", "max-txn-ops", True),
        ("3.6.18", "experimental-max-txn-ops", False),
    ],
)
def test_each_minor_version_has_its_own_flags(version: str, flag: str, *, known: bool) -> None:
    assert knows_flag(parse_version(version), flag) is known


@pytest.mark.parametrize(
    ("version", "setting", "flags"),
    [
        ("3.5.37", "memory-mlock", ("experimental-memory-mlock",)),
        ("3.6.18", "memory-mlock", ("memory-mlock", "experimental-memory-mlock")),
        ("3.7.5", "memory-mlock", ("memory-mlock",)),
        ("3.7.5", "enable-lease-checkpoint", ()),
    ],
)
def test_the_flag_of_a_setting_depends_on_the_version(version: str, setting: str, flags: tuple[str, ...]) -> None:
    assert flags_for(setting, parse_version(version)) == flags


def settings_with_flags(minor: int, *, prefixed: bool, plain: bool) -> list[str]:
    """Return the settings that have, or don't have, a flag with the prefix and one without it in this minor version."""
    return [
        setting
        for setting, flag in sorted(FLAG_NAMES.items())
        if (minor in flag.prefixed, minor in flag.plain) == (prefixed, plain)
    ]


def possible_flags(settings: list[str]) -> list[str]:
    """Return all names that flags for these settings can have."""
    return sorted(name for setting in settings for name in (setting, PREFIX + setting))


OWN = ["compact-hash-check-enabled", "enable-v2v3", "initial-corrupt-check"]
"""The settings with the prefix that the operator uses itself. The CRD rejects them with another message."""


def test_the_crd_rejects_flags_that_the_version_does_not_have() -> None:
    crd = yaml.safe_load((Path(__file__).parents[3] / "crds" / "etcdcluster.yaml").read_text())
    schema = crd["spec"]["versions"][0]["schema"]["openAPIV3Schema"]["properties"]["spec"]
    rules = [rule for rule in schema["x-kubernetes-validations"] if rule.get("fieldPath") == ".etcd.extraArgs"]
    lists = [
        [settings_with_flags(5, prefixed=True, plain=False), settings_with_flags(6, prefixed=True, plain=False)],
        [settings_with_flags(7, prefixed=False, plain=True), settings_with_flags(6, prefixed=False, plain=True)],
        [possible_flags(settings_with_flags(7, prefixed=False, plain=False))],
        [possible_flags(settings_with_flags(5, prefixed=False, plain=False))],
        [OWN + sorted(FLAG_NAMES)],
    ]
    for expression in ("rule", "messageExpression"):
        written = [re.findall(r"\[( ?'[^]]+)\]", rule[expression]) for rule in rules]
        assert [[re.findall(r"'([^']+)'", names) for names in one] for one in written] == lists


@pytest.mark.parametrize("text", ["3.5.35", "3.6.16", "3.7.3"])
def test_a_defect_that_was_found_later_stops_neither_the_release_nor_its_defragmentation(text):
    assert defects_of(V(text))
    assert (known_issue(V(text)), defragmentation_defect(V(text))) == (None, None)
