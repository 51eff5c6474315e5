"""No deployment tool deletes objects of a cluster or of the operator that it did not deploy."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING

import pytest
import yaml

from etcd_operator.resources.budget import disruption_budget
from etcd_operator.resources.claim import member_claim
from etcd_operator.resources.ownership import cluster_labels, member_labels
from etcd_operator.resources.secret import secret
from etcd_operator.resources.services import client_service, member_service
from tests.unit.resources.build import IDENTITY, MEMBER, pod, spec

if TYPE_CHECKING:
    from collections.abc import Callable

    from etcd_operator.api.cluster import Json

LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration"

COPIED = {
    "app.kubernetes.io/instance": "orders",
    "app.kubernetes.io/managed-by": "Helm",
    "applyset.kubernetes.io/part-of": "applyset-x",
    "argocd.argoproj.io/instance": "orders",
    "argocd.argoproj.io/tracking-id": f"orders:/Pod:shop/{MEMBER}",
    "kapp.k14s.io/app": "1",
    "kustomize.toolkit.fluxcd.io/name": "orders",
    "meta.helm.sh/release-name": "orders",
    "meta.helm.sh/release-namespace": "shop",
    "objectset.rio.cattle.io/hash": "x",
    LAST_APPLIED: "{}",
}
"""What a user copies into `spec.pod` from the metadata of an object that a tool deployed."""

OBJECTS = {
    "the client Service": client_service(IDENTITY),
    "a member's Service": member_service(IDENTITY, MEMBER),
    "the disruption budget": disruption_budget(IDENTITY, voters=3),
    "a Secret of the cluster, such as a CA's": secret(IDENTITY, "orders-ca", {}, labels=cluster_labels(IDENTITY)),
    "a member's Secret": secret(IDENTITY, MEMBER, {}, labels=member_labels(IDENTITY, MEMBER)),
    "a claim that is kept": member_claim(IDENTITY, MEMBER, spec(storage={"whenDeleted": "Retain"}).storage),
    "a claim that is deleted": member_claim(IDENTITY, MEMBER, spec(storage={"whenDeleted": "Delete"}).storage),
    "a Pod": pod(),
    "a Pod with copied metadata": pod(pod={"labels": COPIED, "annotations": COPIED}),
}
OPERATOR = {
    f"the operator's {body['kind']} {body['metadata']['name']}": body
    for body in yaml.safe_load_all((Path(__file__).parents[3] / "deploy" / "install.yaml").read_text())
}


def _labels(body: Json) -> Json:
    labels: Json = body["metadata"].get("labels", {})
    return labels


def _annotations(body: Json) -> Json:
    annotations: Json = body["metadata"].get("annotations", {})
    return annotations


DELETES: dict[str, Callable[[Json], bool]] = {
    "Argo CD, by label": lambda body: "app.kubernetes.io/instance" in _labels(body),
    "Argo CD, by annotation": lambda body: "argocd.argoproj.io/tracking-id" in _annotations(body),
    "Helm, and Flux's HelmRelease": lambda body: (
        _labels(body).get("app.kubernetes.io/managed-by") == "Helm"
        and "meta.helm.sh/release-name" in _annotations(body)
    ),
    "kubectl apply --prune": lambda body: LAST_APPLIED in _annotations(body),
    "kubectl apply --prune --applyset": lambda body: "applyset.kubernetes.io/part-of" in _labels(body),
    "kapp": lambda body: "kapp.k14s.io/app" in _labels(body),
    "Rancher Fleet": lambda body: "objectset.rio.cattle.io/hash" in _labels(body),
}
"""Whether a tool would delete an object without an owner that it doesn't find among its manifests.

docs/adr/0012-tracking-labels.md says where each rule comes from. Owner references don't count here although Argo CD
respects them: `kubectl delete --cascade=orphan` removes them, and Velero restores objects without them.
"""


@pytest.mark.parametrize("tool", DELETES)
@pytest.mark.parametrize("name", [*OBJECTS, *OPERATOR])
def test_no_tool_deletes_what_it_did_not_deploy(name: str, tool: str) -> None:
    assert not DELETES[tool]({**OBJECTS, **OPERATOR}[name])


def test_flux_never_prunes_a_crd() -> None:
    crds = [body for body in OPERATOR.values() if body["kind"] == "CustomResourceDefinition"]
    assert len(crds) == 6
    assert {_annotations(each)["kustomize.toolkit.fluxcd.io/prune"] for each in crds} == {"disabled"}


@pytest.mark.parametrize("tool", DELETES)
def test_each_rule_finds_what_the_tool_itself_deployed(tool: str) -> None:
    assert DELETES[tool]({"metadata": {"labels": COPIED, "annotations": COPIED}})
