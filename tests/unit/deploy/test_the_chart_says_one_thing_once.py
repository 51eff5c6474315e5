"""What the chart has to repeat for Helm is the same in both places."""

from __future__ import annotations

import json
import tomllib
from typing import Any

import pytest
import yaml

from deploy.render import CHART, ROOT, definitions


@pytest.mark.parametrize(("source", "copy"), definitions().items(), ids=lambda path: path.name)
def test_the_chart_has_an_exact_copy_of_each_crd(source: Any, copy: Any) -> None:
    assert copy.read_text() == source.read_text(), "run python -m deploy.render"


def test_the_chart_has_no_other_crds() -> None:
    assert sorted((CHART / "files").iterdir()) == sorted(definitions().values())


def test_the_chart_has_the_same_version_as_the_operator() -> None:
    chart = yaml.safe_load((CHART / "Chart.yaml").read_text())
    project = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]
    assert chart["version"] == chart["appVersion"] == project["version"]


def test_the_schema_of_the_values_has_the_same_fields_as_values_yaml() -> None:
    schema = json.loads((CHART / "values.schema.json").read_text())
    assert schema["properties"].pop("global"), "Helm adds `global` to the values of a subchart"
    assert schema["properties"].pop("enabled"), "a parent chart sets `enabled` for its condition"
    assert _differences(schema, yaml.safe_load((CHART / "values.yaml").read_text())) == []


def _differences(schema: dict[str, Any], values: Any, path: str = "") -> list[str]:
    """Return the fields that only one of the two has. Objects that allow any field are skipped."""
    if schema.get("additionalProperties") is not False:
        return []
    found = [f"{path}{name}" for name in schema["properties"].keys() ^ values.keys()]
    for name in schema["properties"].keys() & values.keys():
        found += _differences(schema["properties"][name], values[name], f"{path}{name}.")
    return found
