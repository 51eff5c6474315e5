"""The documentation matches the repository."""

from __future__ import annotations

import re
from importlib import import_module
from pathlib import Path

import pytest

from deploy import status_page
from etcd_operator.api.conditions import BlockReason, WarningReason
from etcd_operator.plan import planner
from tests.simulation.scenario import Scenario

ROOT = Path(__file__).parents[2]
RUNBOOKS = ROOT / "docs" / "runbooks"


def test_the_readme_shows_the_manifest_of_the_demo() -> None:
    readme = (ROOT / "README.md").read_text()
    shown = readme.split("```yaml\n", 1)[1].split("```", 1)[0]
    applied = (ROOT / "e2e" / "demo" / "orders.yaml").read_text()
    assert shown == "".join(line for line in applied.splitlines(keepends=True) if not line.startswith("#"))


def test_the_status_reference_is_up_to_date() -> None:
    assert status_page.PAGE.read_text() == status_page.rendered(), "run python -m deploy.render"


@pytest.mark.parametrize("reason", [*BlockReason, *WarningReason])
def test_each_reason_has_a_runbook_that_is_in_the_index(reason: BlockReason | WarningReason) -> None:
    assert (RUNBOOKS / f"{reason}.md").read_text().startswith(f"# {reason}\n")
    assert f"]({reason}.md)" in (RUNBOOKS / "README.md").read_text()


def test_each_runbook_is_for_an_existing_reason() -> None:
    assert {runbook.stem for runbook in RUNBOOKS.glob("*.md")} == {
        "README",
        "ClusterLost",
        *BlockReason,
        *WarningReason,
    }


DOCUMENTS = sorted([*ROOT.glob("*.md"), *ROOT.glob("docs/**/*.md")])


@pytest.mark.parametrize("document", DOCUMENTS, ids=lambda path: str(path.relative_to(ROOT)))
def test_each_local_link_points_to_an_existing_file(document: Path) -> None:
    links = re.findall(r"\]\(([^)#]+)", document.read_text())
    local = [link for link in links if "://" not in link]
    assert [link for link in local if not (document.parent / link).exists()] == []


@pytest.mark.parametrize("adr", sorted((ROOT / "docs" / "adr").glob("0*.md")), ids=lambda path: path.stem)
def test_each_adr_is_in_the_index(adr: Path) -> None:
    assert f"({adr.name})" in (ROOT / "docs" / "adr" / "README.md").read_text()


def test_the_table_of_rules_is_complete() -> None:
    """The planner's docstring has a numbered row for each rule."""
    rows = re.findall(r"^\| (\d+) \| (\w+) \|", planner.__doc__ or "", re.MULTILINE)
    assert rows == [(str(number), rule.__name__) for number, rule in enumerate(planner.ALONE + planner.TOGETHER, 1)]


TRACK_RECORD = (ROOT / "docs" / "track-record.md").read_text()
TEST, SCENARIO = r"`([\w/]+\.py)::(test_\w+)`", r"`([\w/]+\.py): \"([^\"`]+)\"`"


@pytest.mark.parametrize(("path", "name"), sorted(set(re.findall(TEST, TRACK_RECORD))))
def test_each_test_in_the_track_record_exists(path: str, name: str) -> None:
    assert re.search(rf"^(async )?def {name}\(", (ROOT / path).read_text(), re.MULTILINE)


@pytest.mark.parametrize(("path", "name"), sorted(set(re.findall(SCENARIO, TRACK_RECORD))))
def test_each_scenario_in_the_track_record_exists(path: str, name: str) -> None:
    # Some names are computed, so they aren't in the text of the file.
    module = vars(import_module(path.removesuffix(".py").replace("/", "."))).values()
    values = [found for value in module for found in (value if isinstance(value, tuple) else (value,))]
    assert name in {found.name for found in values if isinstance(found, Scenario)}


def test_each_row_of_the_track_record_ends_with_a_list_of_tests() -> None:
    rows = re.findall(r"^\| (?!Reported \||---).*", TRACK_RECORD, re.MULTILINE)
    assert rows
    one = f"({TEST}|{SCENARIO})"
    assert [row for row in rows if not re.search(rf" \| {one}(, {one})* \|$", row)] == []
