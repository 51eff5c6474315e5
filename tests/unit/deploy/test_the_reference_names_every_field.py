"""docs/reference/etcdcluster.md describes exactly the fields that crds/etcdcluster.yaml defines."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Any

import pytest
import yaml

from deploy.render import ROOT
from etcd_operator.api.conditions import ConditionType

if TYPE_CHECKING:
    from collections.abc import Iterator

DEFINITION = yaml.safe_load((ROOT / "crds" / "etcdcluster.yaml").read_text())
SCHEMA = DEFINITION["spec"]["versions"][0]["schema"]["openAPIV3Schema"]["properties"]
REFERENCE = (ROOT / "docs" / "reference" / "etcdcluster.md").read_text()
STATUS_TABLE = REFERENCE.partition("## status")[2].partition("\n### ")[0]
DESCRIBED_BY_KUBERNETES = {"pod.affinity", "pod.securityContext"}
"""Objects whose fields the reference doesn't repeat."""


def _fields(schema: Any, path: str = "") -> Iterator[tuple[str, str]]:
    """Yield each field of `schema` that has no fields itself, with its default as the reference writes it."""
    for name, part in schema["properties"].items():
        if "properties" in part and path + name not in DESCRIBED_BY_KUBERNETES:
            yield from _fields(part, f"{path}{name}.")
        elif name in schema.get("required", ()):
            yield path + name, "required"
        else:
            yield path + name, _default(part.get("default"))


def _default(default: object) -> str:
    if default is None:
        return "none"
    return f"`{str(default).lower() if isinstance(default, bool) else default}`"


def test_every_field_of_the_spec_is_described_with_its_default() -> None:
    changes = "always|rolls|never"
    described = re.findall(rf"^\| `([\w.]+)` \| ([^|]+) \| (?:{changes}) \|", REFERENCE, re.MULTILINE)
    assert sorted(described) == sorted(_fields(SCHEMA["spec"]))


def test_every_field_of_the_status_is_described() -> None:
    rows = re.findall(r"^\| (`[^|]+`) \|", STATUS_TABLE, re.MULTILINE)
    described = [name for row in rows for name in re.findall(r"`(\w+)`", row)]
    assert sorted(described) == sorted(SCHEMA["status"]["properties"])


def test_every_condition_is_listed() -> None:
    (row,) = re.findall(r"^\| `conditions` \| (.+) \|$", REFERENCE, re.MULTILINE)
    assert re.findall(r"`(\w+)`", row) == list(ConditionType)


@pytest.mark.parametrize("field", ["adoption", "membership", "lastKnownRevision", "members", "plan"])
def test_every_field_of_a_status_object_is_described(field: str) -> None:
    """They are described in the row of the object, or in a section of their own."""
    (row,) = re.findall(rf"^\| `{field}` \| (.+) \|$", STATUS_TABLE, re.MULTILINE)
    described = row + REFERENCE.partition(f"### status.{field}\n")[2].partition("\n### ")[0]
    assert [name for name in _field_names(SCHEMA["status"]["properties"][field]) if f"`{name}`" not in described] == []


def _field_names(schema: Any) -> Iterator[str]:
    """Yield the names of all fields of `schema`, at any depth."""
    inner = schema.get("items", schema)
    for name, part in inner.get("properties", {}).items():
        yield name
        yield from _field_names(part)


def test_every_top_level_field_of_the_spec_has_a_description_for_kubectl_explain() -> None:
    undescribed = [name for name, part in SCHEMA["spec"]["properties"].items() if "description" not in part]
    assert undescribed == []
