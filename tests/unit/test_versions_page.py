"""Each cell in the table of versions in docs/ says what the operator does."""

from __future__ import annotations

import re
from dataclasses import replace
from itertools import product

import pytest

from deploy import versions_page
from e2e.cluster.versions import ETCD, KUBERNETES
from etcd_operator.etcd.versions import NEWEST, Version, known_issue, parse_version, upgrade_path_problem
from etcd_operator.plan.rules.versions import prepare_downgrade, set_version
from tests.builders import MEMBERS, Stage, an_observation, reporting, with_record, with_spec
from tests.unit.plan.decide import cluster_state


def table(heading):
    """Return the lines of the table below a heading of the page, without its separator."""
    section = versions_page.PAGE.read_text().split(f"## {heading}\n")[1].split("\n## ")[0]
    return re.findall(r"^\| (?!---).*", section, re.MULTILINE)


ROWS = [[cell.strip() for cell in line.strip("|").split("|")] for line in table("Upgrade paths")]
TARGETS = [parse_version(cell.removeprefix("to ")) for cell in ROWS[0][1:]]


def releases(cell: str) -> list[Version]:
    """Return all versions that a cell names, such as `3.5.28 to 3.5.31`."""
    first, _, last = cell.partition(" to ")
    start, end = parse_version(first), parse_version(last or first)
    return [replace(start, patch=patch) for patch in range(start.patch, end.patch + 1)]


CELLS = [
    (running, target, words)
    for row in ROWS[1:]
    for running, (target, words) in product(releases(row[0]), zip(TARGETS, row[1:], strict=True))
]


def test_the_page_is_up_to_date() -> None:
    assert versions_page.PAGE.read_text() == versions_page.rendered()


def test_the_page_names_the_releases_that_the_operator_accepts_and_that_tests_run():
    rows = [line.strip("| ").split(" | ") for line in table("etcd")[1:]]
    assert {minor: tested for minor, _, tested in rows} == ETCD
    for minor, accepted, _ in rows:
        candidates = (parse_version(f"{minor}.{patch}") for patch in range(100))
        assert releases(accepted.replace("and newer", f"to {minor}.99")) == [
            release for release in candidates if known_issue(release) is None
        ]


@pytest.mark.parametrize("page", ["README.md", "docs/install.md"])
def test_the_docs_promise_only_tested_versions_of_kubernetes(page):
    text = (versions_page.PAGE.parents[2] / page).read_text()
    assert set(re.findall(r"\b1\.3\d\.\d+", text)) == set(KUBERNETES.values())


def test_each_release_is_in_one_row_and_the_newest_ones_are_there() -> None:
    named = [release for row in ROWS[1:] for release in releases(row[0])]
    assert len(named) == len(set(named))
    assert set(NEWEST.values()) <= set(named)


@pytest.mark.parametrize(("running", "target", "words"), CELLS, ids=str)
def test_each_cell_says_what_the_operator_does(running: Version, target: Version, words: str) -> None:
    if running == target:
        assert words == "patch"
        return
    observed = with_spec(
        with_record(an_observation(Stage.STABLE), target_version=str(running), oldest_log_version="3.5.37"),
        version=str(target),
    )
    for member in MEMBERS[:3]:
        observed = reporting(observed, member, version=str(running))
    accepted, prepared = set_version(cluster_state(observed)), prepare_downgrade(cluster_state(observed))
    if words.endswith(" first") and (step := words.removesuffix(" first")) in map(str, NEWEST.values()):
        assert (accepted, prepared) == (None, None)
        assert f"use {step} first" in (upgrade_path_problem([running], target) or "")
        return
    done = {
        "patch": ("SetVersion", None),
        "minor": ("SetVersion", None),
        "minor, after a snapshot": ("PrepareUpgrade", None),
        "minor, after a conversion": (None, "PrepareDowngrade"),
    }
    assert done[words] == (accepted and accepted.action, prepared and prepared.action)
