"""Surrounds the planner for a cluster that uses format 1: hides its labels, and adds them to the steps.

The client Service and the disruption budget of format 1 select `role=voter`, and they keep that selector. Kubernetes
watches Services and Pods separately, so a change of the selector could leave the Service without endpoints even after
the Pods are labeled. Instead, each patch sets or removes `role=voter` and `serving=true` together.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from etcd_operator.api import GROUP
from etcd_operator.format1 import status
from etcd_operator.format1.read import DISMISSED
from etcd_operator.plan.model import Create, CreateCA, Delete, Patch, WriteSecret
from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.ownership import INSTANCE, SERVING, TRAFFIC_STOPPED_AT, TRUE, serving_label

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from etcd_operator.api.cluster import Json
    from etcd_operator.observation import Observation, Pod
    from etcd_operator.plan.model import Step

ROLE, VOTER = f"{GROUP}/role", "voter"


def is_used(stored: Observation) -> bool:
    """Return whether the cluster uses format 1. Its selectors show that even if its status was lost."""
    budgets = (budget.selector.get("matchLabels", {}) for budget in stored.budgets.values())
    return stored.cluster.uses_format1 or any(map(_has_role, (_client_selector(stored), *budgets)))


def translated(stored: Observation) -> Observation:
    """Return the cluster as the planner would see it if it had always had today's format."""
    if not is_used(stored):
        return stored
    services, budgets = dict(stored.services), dict(stored.budgets)
    if _has_role(selector := _client_selector(stored)):
        service = services[stored.cluster.meta.name]
        services[service.meta.name] = replace(service, spec={**service.spec, "selector": _marked(selector)})
    for name, budget in stored.budgets.items():
        if _has_role(labels := budget.selector.get("matchLabels", {})):
            budgets[name] = replace(budget, selector={**budget.selector, "matchLabels": _marked(labels)})
    pods = {
        name: replace(pod, meta=replace(pod.meta, labels=_marked(pod.meta.labels, serves=_serves(stored, pod))))
        for name, pod in stored.pods.items()
    }
    cluster = replace(stored.cluster, status=status.translated(stored.cluster.status))
    return replace(stored, cluster=cluster, pods=pods, services=services, budgets=budgets)


def steps(stored: Observation, planned: tuple[Step, ...]) -> tuple[Step, ...]:
    """Return the `planned` steps with the labels of both formats, and patches for Pods that lack one of them."""
    if not is_used(stored):
        return planned
    changed = {step.name for step in planned if isinstance(step, Patch | Delete) and step.kind is Kind.POD}
    instance = {INSTANCE: stored.cluster.meta.name}
    missing = (step for step in _missing_labels(stored) if step.name not in changed)
    return (*(_in_both_formats(step, instance) for step in planned), *missing)


def document(stored: Observation, new: Json) -> Json:
    """Return the status to save: `new`, in both formats if the cluster uses format 1."""
    return status.in_both_formats(new) if is_used(stored) else new


def _client_selector(stored: Observation) -> Mapping[str, str]:
    service = stored.services.get(stored.cluster.meta.name)
    return {} if service is None else service.spec.get("selector", {})


def _has_role(labels: Mapping[str, str]) -> bool:
    return labels.get(ROLE) == VOTER


def _marked(labels: Mapping[str, str], *, serves: bool = True) -> dict[str, str]:
    others = {key: value for key, value in labels.items() if key not in {ROLE, SERVING}}
    return others | serving_label() if serves else others


def _serves(stored: Observation, pod: Pod) -> bool:
    """Return whether the Pod has the label that the client Service selects. An older operator updates only one."""
    selector = _client_selector(stored)
    if _has_role(selector):
        return _has_role(pod.meta.labels)
    return pod.receives_traffic or (SERVING not in selector and _has_role(pod.meta.labels))


def _missing_labels(stored: Observation) -> Iterator[Patch]:
    cluster = stored.cluster
    if cluster.spec.paused or cluster.meta.deleting:
        return
    for name, pod in stored.pods.items():
        serves = _serves(stored, pod)
        right = {INSTANCE: cluster.meta.name, ROLE: VOTER if serves else None, SERVING: TRUE if serves else None}
        wrong = {key: value for key, value in right.items() if pod.meta.labels.get(key) != value}
        if wrong and not pod.meta.deleting:
            why = f"{name} needs both the current and the deprecated labels"
            yield Patch(Kind.POD, pod.meta, {"metadata": {"labels": wrong}}, why)


def _in_both_formats(step: Step, instance: dict[str, str]) -> Step:
    """Claims never get the instance label: they may have no owner, and Argo CD would delete them (ADR 12)."""
    match step:
        case Create(kind=Kind.POD | Kind.SERVICE | Kind.BUDGET):
            about = step.body["metadata"]
            return replace(step, body={**step.body, "metadata": {**about, "labels": about["labels"] | instance}})
        case CreateCA():
            return replace(step, labels=step.labels | instance)
        case WriteSecret():
            return replace(step, wanted=replace(step.wanted, labels=step.wanted.labels | instance))
        case Patch(kind=Kind.POD, patch={"metadata": about}):
            return replace(step, patch={**step.patch, "metadata": _traffic_patch(about)})
        case _:
            return step


def _traffic_patch(about: Json) -> Json:
    labels, annotations = about.get("labels", {}), about.get("annotations", {})
    if SERVING in labels:
        about = {**about, "labels": {**labels, ROLE: labels[SERVING] and VOTER}}
    if TRAFFIC_STOPPED_AT in annotations:
        about = {**about, "annotations": {**annotations, DISMISSED: annotations[TRAFFIC_STOPPED_AT]}}
    return about
