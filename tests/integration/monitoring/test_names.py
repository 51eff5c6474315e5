"""Both charts work with any valid name and namespace, and as dependencies of another chart."""

import re
import shutil
from collections import Counter

import pytest
import yaml

from deploy.render import CHART, OLDEST_KUBERNETES, STACK
from tests.integration.deploy.helm import FailedError, one
from tests.releases.interface import leaves

EXPORTERS = [
    {"name": "true", "port": 9100, "selector": {"app": "api"}},
    {"name": "123", "port": 9100, "ec2": {"region": "eu-west-1", "tags": {"team": "shop"}}},
]
TEAM = {
    "exporters": EXPORTERS,
    "grafana": {"enabled": True},
    "federation": {"enabled": True},
    "networkPolicy": {"egress": True, "ingress": True},
    "prometheus": {"shards": 2},
}
OPERATOR = {"monitoring": {"enabled": True}, "crds": {"install": False}}
NAMES = re.compile(r"(\.name|\.namespace|Name|Names\[\]|Secret|/instance|/monitoring|metadata\.name)$")
"""The paths of fields that have a name."""


def render(helm, chart, values, name="team", namespace="shop"):
    file = helm.home / "values.yaml"
    file.write_text(yaml.safe_dump(values))
    options = (f"--namespace={namespace}", f"--kube-version={OLDEST_KUBERNETES}", f"--values={file}")
    return list(filter(None, yaml.load_all(helm.helm("template", name, str(chart), *options), yaml.CSafeLoader)))


def names(objects, kind):
    return [each["metadata"]["name"] for each in objects if each["kind"] == kind]


def parent(folder, *dependencies):
    """Return a chart that depends on each (name, alias), and has templates with common names."""
    entries = []
    for name, alias in dependencies:
        shutil.copytree(CHART if name == "etcd-operator" else STACK, folder / "charts" / name, dirs_exist_ok=True)
        entries.append({"name": name, "version": "*", "alias": alias, "condition": f"{alias}.enabled"})
    chart = {"apiVersion": "v2", "name": "parent", "version": "1.0.0", "dependencies": entries}
    (folder / "Chart.yaml").write_text(yaml.safe_dump(chart))
    (folder / "templates").mkdir()
    theirs = (f'{{{{ define "{name}" }}}}[{{{{ end }}}}' for name in ("stack.labels", "observability.groups"))
    (folder / "templates" / "_helpers.tpl").write_text("".join(theirs))
    return folder


@pytest.mark.parametrize("name", ["2026", "0x1f", "no", "null", "eu.shop", "a" * 20 + "-" + "b" * 32])
def test_a_name_stays_a_string_and_gives_valid_names(helm, name):
    namespace = name.replace(".", "-")
    settings = {"watch": {"namespaces": [namespace]}, "leaderElection": {"leaseName": namespace}}
    operator = render(helm, CHART, OPERATOR | settings | {"priorityClassName": name}, name, namespace)
    stack = render(helm, STACK, TEAM | {"operatorNamespace": namespace}, name, namespace)
    objects = [*operator, *stack]
    found = [(path, value) for path, value in leaves(objects) if NAMES.search(path) and value != []]
    assert [(path, value) for path, value in found if not isinstance(value, str)] == []
    assert {each["metadata"]["namespace"] for each in objects} == {namespace}

    services = names(stack, "Service")
    assert all(re.fullmatch(r"[a-z]([-a-z0-9]{0,61}[a-z0-9])?", service) for service in services)
    prometheus = one(stack, "Prometheus")
    assert len(prometheus["metadata"]["name"]) <= 30
    assert prometheus["spec"]["alerting"]["alertmanagers"][0]["name"] in services
    assert prometheus["spec"]["serviceAccountName"] in names(stack, "ServiceAccount")
    assert one(stack, "Alertmanager")["spec"]["configSecret"] in names(stack, "Secret")
    instances = {value for path, value in leaves(stack) if path.endswith("/instance")}
    assert instances == {prometheus["metadata"]["name"]}


def test_similar_names_stay_apart_and_a_usual_one_stays_as_it_is(helm):
    given = ["eu-shop", "eu.shop", "a" * 30, "a" * 31, "a" * 32]
    found = [names(render(helm, STACK, {}, name), "Prometheus")[0] for name in given]
    assert len(set(found)) == len(given)
    assert (found[0], found[2]) == (given[0], given[2])


def test_one_parent_can_have_the_operator_and_two_stacks(helm, tmp_path):
    chart = parent(tmp_path, ("etcd-operator", "operator"), ("etcd-monitoring", "shop"), ("etcd-monitoring", "bank"))
    team = TEAM | {"enabled": True, "operatorNamespace": "{{ .Release.Namespace }}"}
    values = {"operator": OPERATOR | {"enabled": True}, "shop": team, "bank": team | {"fullnameOverride": "bank"}}
    objects = render(helm, chart, values | {"global": {"region": "eu"}})
    assert max(Counter((each["kind"], each["metadata"]["name"]) for each in objects).values()) == 1
    assert sorted(names(objects, "Prometheus")) == ["bank", "team"]
    assert {each["metadata"].get("namespace", "shop") for each in objects} == {"shop"}
    assert render(helm, chart, {alias: {"enabled": False} for alias in values}) == []


@pytest.mark.parametrize("chart", [CHART, STACK], ids=lambda chart: chart.name)
def test_a_chart_that_is_installed_although_it_is_not_enabled_says_so(helm, chart):
    with pytest.raises(FailedError, match="Write `condition: etcd-"):
        render(helm, chart, {"enabled": False})
