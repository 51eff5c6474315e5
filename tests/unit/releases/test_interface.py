"""The public interface only grows: it has everything that was recorded of each release (tests/releases/README.md)."""

import pytest

from e2e.support.releases import FORMAT_1, RELEASES, ROOT
from tests.releases import interface

each_release = pytest.mark.parametrize("release", RELEASES, ids=str)

SPEC = "EtcdCluster/v1alpha1.spec"
COMPATIBLE = {
    # The new names have these defaults. With one, every cluster would count as a user of format 1.
    (f"{SPEC}.storage.onDelete", "default"),
    (f"{SPEC}.storage.onScaleIn", "default"),
    # They require either the old name or the new one.
    ("EtcdCluster/v1alpha1.status.membership", "anyOf"),
    ("EtcdCluster/v1alpha1.status.membership.removing", "anyOf"),
}
"""Changes of a field's keyword that reject nothing that a release accepted."""

UNTYPED = {f"{SPEC}.resources.{kind}.cpu" for kind in ("requests", "limits")}
"""Fields that accept numbers and strings. tests/integration/releases/ tries values on an API server."""


@pytest.fixture(scope="module")
def current():
    return interface.of(ROOT)


@each_release
def test_no_resource_value_metric_alert_dashboard_command_flag_or_exit_code_is_gone(release, current):
    assert sorted(set(release.read("interface.json")["names"]) - set(current["names"])) == []


@each_release
def test_no_condition_phase_reason_or_step_is_gone(release, current):
    gone = {word.split()[1] for word in set(release.read("interface.json")["words"]) - set(current["words"])}
    if release == FORMAT_1:
        page = (ROOT / "docs" / "migrate-from-0.1.md").read_text()
        gone = {word for word in gone if f"`{word}` →" not in page}
        gone -= {"Quorate", "NodeRepair", "NodesWatched"}  # still written: test_cluster.py
    assert gone == set()


@each_release
def test_the_crds_and_the_charts_accept_every_field_with_the_same_default(release, current):
    then, now = release.read("interface.json")["schemas"], current["schemas"]
    assert sorted(then.keys() - now.keys()) == []
    stricter = [
        (field, keyword, then[field].get(keyword), now[field].get(keyword))
        for field in then.keys() - UNTYPED
        for keyword in then[field].keys() | now[field].keys()
        if (field, keyword) not in COMPATIBLE and _breaks(keyword, then[field].get(keyword), now[field].get(keyword))
    ]
    assert stricter == []
    assert [now[field].get("default") for field in UNTYPED] == [then[field].get("default") for field in UNTYPED]


@pytest.mark.parametrize(
    ("keyword", "then", "now"),
    [
        ("default", "Retain", "Delete"),
        ("default", "Retain", None),
        ("type", "string", "integer"),
        ("enum", ["A", "B"], ["A"]),
        ("enum", None, ["A"]),
        ("required", None, ["a"]),
        ("maxLength", 9, 8),
        ("minimum", 1, 2),
        ("pattern", None, "^a$"),
    ],
)
def test_a_stricter_schema_is_noticed(keyword, then, now):
    assert _breaks(keyword, then, now)


def _breaks(keyword, then, now):
    """Return whether a change of a keyword may reject an object, or give it another meaning. None is its absence."""
    if then == now or (now is None and keyword.startswith(("min", "max", "enum", "required", "pattern"))):
        return False
    if keyword == "required":
        return not set(now) <= set(then or ())
    if then is None:
        return True
    if keyword == "enum":
        return not set(then) <= set(now)
    if keyword.startswith(("min", "max")):
        return now > then if keyword.startswith("min") else now < then
    return True
