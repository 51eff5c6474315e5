"""The examples of each release apply, and the answers of `kubectl etcd` only grow (tests/releases/README.md)."""

import pytest

from e2e.support.releases import ROOT, having
from tests.releases import manifests, plugin
from tests.releases.interface import leaves

EMPTY = {"NoneType", "list", "dict"}
"""The types of fields without content. Such a field may get any content later."""


@pytest.fixture(scope="module")
def server(apiserver):
    manifests.install_definitions(apiserver, ROOT)
    return apiserver


@pytest.mark.parametrize("release", having("examples.json"), ids=str)
def test_the_examples_of_its_documentation_apply(server, release):
    for example in release.read("examples.json"):
        stored = list(leaves(manifests.accepted(server, example)["spec"]))
        assert [field for field in leaves(example["spec"]) if field[1] != {} and field not in stored] == []


@pytest.mark.parametrize("release", having("plugin.json"), ids=str)
def test_each_command_of_the_plugin_has_its_exit_code_and_its_fields(server, release):
    now = plugin.answers(server, ROOT, release)
    for command, then in release.read("plugin.json").items():
        assert now[command]["exitCode"] == then["exitCode"], command
        assert [field for field in then["fields"] if not _is_among(field, now[command]["fields"])] == [], command


def _is_among(field, fields):
    path, _, kind = field.rpartition(" ")
    if kind in EMPTY:
        return any(each.startswith((f"{path} ", f"{path}.", f"{path}[]")) for each in fields)
    return field in fields
