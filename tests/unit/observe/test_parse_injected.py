"""Containers and readiness gates that webhooks inject. Their problems are those of the Pod, and not of etcd."""

from __future__ import annotations

from datetime import UTC, datetime
from typing import TYPE_CHECKING

import pytest

from etcd_operator.observation import Cause, Problem
from etcd_operator.observe import parse
from tests.unit.observe.pods import INITIALIZING, PASSED, RUNNING, pod, terminated, waiting, without_remedy

if TYPE_CHECKING:
    from etcd_operator.api.cluster import Json

BACK_OFF = waiting("CrashLoopBackOff", "back-off 5m0s restarting failed container=proxy")
FAILED = terminated(1, message="cannot reach the control plane")
PULL = waiting("ImagePullBackOff", 'Back-off pulling image "example.com/proxy:1"')
LAST = {"proxy": FAILED, "sidecar": FAILED, "etcd": terminated(1, message="bad flag")}
SINCE = {"lastTransitionTime": "2026-11-22T11:57:00Z"}
NOT_READY = {"status": "False", "reason": "ContainersNotReady", "message": "containers with unready status: [proxy]"}
GATE = 'corresponding condition of pod readiness gate "example.com/balanced" does not exist.'
INITIALIZED = [{"type": "Initialized", "status": "True"}]


def starting(**before: Json) -> Json:
    """Return a new Pod in which only these injected init containers have started."""
    last = {name: FAILED for name, state in before.items() if state is BACK_OFF}
    return pod(before=before, last=last, version=INITIALIZING, check=INITIALIZING, etcd=INITIALIZING, phase="Pending")


NOT_READY_PODS: dict[str, tuple[Json, str]] = {
    "a container has just exited": (
        pod(beside={"proxy": FAILED}, ready=NOT_READY),
        "proxy exited with 1: cannot reach the",
    ),
    "a container is in CrashLoopBackOff": (
        pod(beside={"proxy": BACK_OFF}, last=LAST, ready=NOT_READY),
        "proxy exited with 1: cannot reach the control plane",
    ),
    "the image of a container can't be pulled": (
        pod(beside={"proxy": PULL}, ready=NOT_READY, phase="Pending"),
        "proxy: example.com/etcd:v3.6.18: Back-off pulling image",
    ),
    "a native sidecar has exited": (
        pod(before={"sidecar": BACK_OFF}, last=LAST, ready=NOT_READY),
        "sidecar exited with 1: cannot reach the control plane",
    ),
    "the probe of a container fails": (
        pod(beside={"proxy": RUNNING}, ready=NOT_READY),
        "containers with unready status: [proxy]",
    ),
    "the condition of a readiness gate is missing": (
        pod(ready={"status": "False", "reason": "ReadinessGatesNotReady", "message": GATE}),
        GATE,
    ),
}


@pytest.mark.parametrize(("body", "words"), NOT_READY_PODS.values(), ids=NOT_READY_PODS)
def test_a_pod_has_the_reason_why_it_is_not_ready_although_etcd_is(body: Json, words: str) -> None:
    observed = parse.pod(body)
    assert (observed.running, observed.etcd_ready, observed.ready, observed.problem) == (True, True, False, None)
    assert observed.not_ready_reason.startswith(words)


def test_a_pod_has_the_time_since_when_it_is_not_ready() -> None:
    observed = parse.pod(pod(beside={"proxy": FAILED}, ready=NOT_READY | SINCE))
    assert observed.not_ready_since == datetime(2026, 11, 22, 11, 57, tzinfo=UTC)


OTHER_PODS: dict[str, Json] = {
    "the Pod is ready": pod(beside={"proxy": RUNNING}, ready=SINCE),
    "the node controller has marked the Pod as not ready": pod(ready={"status": "False"} | SINCE),
    "etcd is not ready either": pod(etcd=terminated(1), beside={"proxy": FAILED}, ready=NOT_READY | SINCE),
}


@pytest.mark.parametrize("body", OTHER_PODS.values(), ids=OTHER_PODS)
def test_only_an_unready_pod_with_ready_etcd_has_such_a_reason(body: Json) -> None:
    observed = parse.pod(body)
    assert (observed.not_ready_reason, observed.not_ready_since) == ("", None)


def test_etcd_counts_as_ready_if_only_the_node_controller_has_changed_the_pod() -> None:
    observed = parse.pod(pod(ready={"status": "False"}))
    assert (observed.ready, observed.etcd_ready) == (False, True)


PROBLEMS: dict[str, tuple[Json, Problem | None]] = {
    "an injected init container fails": (
        starting(proxy=BACK_OFF),
        Problem(Cause.INJECTED, "proxy exited with 1: cannot reach the control plane"),
    ),
    "the image of an injected init container can't be pulled": (
        starting(proxy=PULL),
        Problem(
            Cause.INJECTED,
            'proxy: example.com/etcd:v3.6.18: Back-off pulling image "example.com/proxy:1"',
        ),
    ),
    "the image of a native sidecar can't be pulled": (
        starting(sidecar=PULL),
        Problem(
            Cause.INJECTED,
            'sidecar: example.com/etcd:v3.6.18: Back-off pulling image "example.com/proxy:1"',
        ),
    ),
    "the node restarted, and an injected init container fails": (
        pod(before={"proxy": FAILED}, version=INITIALIZING, check=INITIALIZING, etcd=terminated(137)),
        Problem(Cause.INJECTED, "proxy exited with 1: cannot reach the control plane"),
    ),
    "etcd and a sidecar fail": (
        pod(before={"sidecar": BACK_OFF}, etcd=BACK_OFF, last=LAST, conditions=INITIALIZED),
        Problem(Cause.CRASHING, "etcd exited with 1: bad flag"),
    ),
    "etcd and an injected container fail": (
        pod(beside={"proxy": BACK_OFF}, etcd=BACK_OFF, last=LAST),
        Problem(Cause.CRASHING, "etcd exited with 1: bad flag"),
    ),
    "etcd is starting, and an injected container fails": (
        pod(beside={"proxy": BACK_OFF}, etcd=INITIALIZING, last={"proxy": FAILED}),
        None,
    ),
    "the start check runs, and a sidecar fails": (
        pod(before={"sidecar": BACK_OFF}, last={"sidecar": FAILED}, check=RUNNING, etcd=INITIALIZING, phase="Pending"),
        None,
    ),
    "an injected container exits with a code of the start check": (
        starting(proxy=terminated(65)),
        Problem(Cause.INJECTED, "proxy exited with 65"),
    ),
    "an injected init container has passed": (pod(before={"proxy": PASSED}), None),
}


@pytest.mark.parametrize(("body", "problem"), PROBLEMS.values(), ids=PROBLEMS)
def test_a_pod_has_the_problem_that_keeps_etcd_from_running(body: Json, problem: Problem | None) -> None:
    assert without_remedy(parse.pod(body).problem) == problem
