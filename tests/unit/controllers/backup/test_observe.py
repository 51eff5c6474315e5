"""What the Job of a backup reports, with the messages of Kubernetes and of the agent."""

from __future__ import annotations

import json
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Any

import pytest

from etcd_backup.errors import InputError
from etcd_operator.agent_api.errors import ErrorCode
from etcd_operator.agent_api.reports import RestoreTest, SavedBackup
from etcd_operator.controllers.backup.observe import observe_backup, parse_job
from etcd_operator.resources.backup import scheduled_backup
from etcd_operator.resources.backup_job import BACKUP, STORE, job_name
from etcd_operator.resources.client_pod import BACKUP_OF
from etcd_operator.resources.kinds import Kind
from tests.builders import IDENTITY, NOW
from tests.unit.fakes import FakeKube, apply_merge_patch

if TYPE_CHECKING:
    from etcd_operator.kube.port import Json

MANIFEST = {
    "cluster": "shop/orders",
    "clusterUID": "uid",
    "name": "nightly",
    "createdAt": "2026-12-17T12:00:00Z",
    "durationSeconds": 1.5,
    "snapshot": {"sizeBytes": 2000, "revision": 7},
    "data": {"sizeBytes": 1000},
    "etcd": {"version": "3.6.18"},
}
BACKUP_SAVED = SavedBackup("shop/orders/uid/nightly", "2026-12-17T12:00:00Z", 1.5, 2000, 1000, 7, "3.6.18")
TEST = {"passed": True, "keys": 3}

KILLED = "save: it was killed, for example after a failed liveness probe; kubectl describe pod has the events"


def job(**condition: str) -> Json:
    """Return a Job that is running, or has ended with this condition."""
    about = {
        "name": "job",
        "uid": "u",
        "resourceVersion": "1",
        "labels": {BACKUP_OF: "c"},
        "annotations": {STORE: "prod"},
    }
    return {"metadata": about, "status": {"conditions": [{**condition, "status": "True"}] if condition else []}}


def pod(*containers: Json, created: str = "2026-12-17T12:00:00Z", **status: Any) -> Json:
    """Return a Pod of the Job. The last container is its main one."""
    parts = {"initContainerStatuses": list(containers[:-1]), "containerStatuses": list(containers[-1:])}
    return {"metadata": {"creationTimestamp": created}, "status": {**parts, **status}}


def ended(name: str, code: int = 0, **report: Any) -> Json:
    """Return a container of the agent that has exited with this report."""
    return {"name": name, "state": {"terminated": {"exitCode": code, "reason": "Error", "message": json.dumps(report)}}}


def waiting(name: str, reason: str = "PodInitializing", message: str = "") -> Json:
    """Return a container that has not started."""
    return {"name": name, "state": {"waiting": {"reason": reason, "message": message}}}


RUNNING = {"name": "proxy", "state": {"running": {}}}
SAVED, CHECKED = ended("save", manifest=MANIFEST), ended("check", restoreTest=TEST)
PRUNED = ended("prune", kept="a set of names")


def test_a_backup_is_known_as_soon_as_it_is_saved() -> None:
    found = parse_job(job(), [pod(SAVED, waiting("restore"), waiting("prune"))])
    assert (found.manifest, found.test, found.ended, found.error) == (BACKUP_SAVED, None, False, "")
    assert (found.store, found.cluster_uid) == ("prod", "c")


def test_a_backup_has_ended_with_its_last_container_even_if_injected_ones_still_run() -> None:
    killed = {"name": "etcd", "state": {"terminated": {"exitCode": 137, "reason": "Error"}}}
    found = parse_job(job(), [pod(SAVED, killed, CHECKED, PRUNED, RUNNING)])
    assert (found.ended, found.test, found.kept, found.error) == (
        True,
        RestoreTest(passed=True, keys=3),
        "a set of names",
        "",
    )


@pytest.mark.parametrize("name", ["save", "check"])
def test_a_failed_restore_test_is_read_from_the_container_that_reports_it(name: str) -> None:
    failed = ended(name, 6, restoreTest={"passed": False}, error={"message": "damaged"})
    found = parse_job(job(), [pod(failed, waiting("prune"))])
    assert (found.test, found.error) == (RestoreTest(passed=False), "damaged")


def test_the_results_of_an_earlier_pod_are_kept() -> None:
    first = pod(SAVED, ended("check", 137), waiting("prune"))
    second = pod(
        ended("save", 9, manifest=MANIFEST, error={"message": "exists already"}), created="2026-12-17T12:01:00Z"
    )
    found = parse_job(job(type="Failed", reason="PodFailurePolicy", message="…"), [second, first])
    assert (found.manifest, found.test, found.ended, found.error) == (BACKUP_SAVED, None, True, "exists already")


@pytest.mark.parametrize(
    ("pods", "condition", "error"),
    [
        ([pod(ended("save", 4, error={"message": "no such bucket"}))], {}, "no such bucket"),
        ([pod(waiting("save", "ImagePullBackOff", "not found"))], {}, "save: ImagePullBackOff: not found"),
        (
            [pod(waiting("save", "CreateContainerConfigError", "no Secret"))],
            {},
            "save: CreateContainerConfigError: no Secret",
        ),
        ([pod(ended("save", 137))], {}, KILLED),
        (
            [pod(waiting("save"), conditions=[{"type": "PodScheduled", "status": "False", "message": "0/3 nodes"}])],
            {},
            "0/3 nodes",
        ),
        (
            [],
            {"type": "Failed", "reason": "DeadlineExceeded", "message": "too long"},
            "it took longer than backup.timeout allows",
        ),
    ],
    ids=["agent", "image", "Secret", "killed", "no node", "timeout"],
)
def test_the_reason_of_a_failure_is_reported(pods: list[Json], condition: dict[str, str], error: str) -> None:
    found = parse_job(job(**condition), pods)
    assert (found.manifest, found.error, found.ended) == (None, error, bool(condition))


@pytest.mark.parametrize("code", ErrorCode)
def test_errors_name_fields_instead_of_options_of_the_agent(code):
    error = parse_job(job(), [pod(ended("save", 4, error=InputError("the cause", "set --it", code).to_json()))]).error
    assert error.startswith("the cause: ")
    assert "--" not in error


@pytest.mark.parametrize("more", [{}, {"code": "OfANewerAgent", "cause": "the cause"}])
def test_an_error_without_a_known_code_is_shown_as_it_is(more):
    failed = ended("save", 4, error={"message": "the cause: set --it", **more})
    assert parse_job(job(), [pod(failed)]).error == "the cause: set --it"


@pytest.mark.parametrize("name", MANIFEST)
@pytest.mark.parametrize("value", [None, [], {"sizeBytes": "many"}])
def test_a_report_with_a_missing_or_wrong_field_counts_as_none(name, value):
    assert parse_job(job(), [pod(ended("save", manifest={**MANIFEST, name: value}))]).manifest is None


EVENTS = [
    {"reason": "FailedScheduling", "message": "no node", "lastTimestamp": "2026-12-17T12:00:03Z"},
    {"reason": "FailedMount", "message": 'secret "ca" not found', "lastTimestamp": "2026-12-17T12:00:02Z"},
    {"reason": "FailedMount", "message": "not yet", "lastTimestamp": "2026-12-17T12:00:01Z"},
]


@pytest.mark.parametrize(
    ("events", "pods", "error"),
    [
        (EVENTS, [], 'secret "ca" not found'),
        (EVENTS, [pod(waiting("save"), waiting("prune"))], 'secret "ca" not found'),
        (EVENTS, [pod({"name": "save", "state": {"running": {}}}, waiting("prune"))], ""),
        ([], [], ""),
    ],
    ids=["no Pod", "no volume", "running", "no events"],
)
async def test_reasons_that_only_events_have_are_reported(events: list[Json], pods: list[Json], error: str) -> None:
    kube = FakeKube()
    backup = scheduled_backup(IDENTITY, NOW, restore_test=True)
    backup["metadata"] |= {"uid": "b", "generation": 1, "creationTimestamp": "2026-12-17T12:00:00Z"}
    name = kube.put(Kind.BACKUP, backup)["metadata"]["name"]
    about = {"namespace": IDENTITY.namespace, "labels": {BACKUP: "b"}}
    kube.put(Kind.JOB, apply_merge_patch(job(), {"metadata": {**about, "name": job_name(name, "b"), "uid": "j"}}))
    for each in pods:
        kube.put(Kind.POD, apply_merge_patch(each, {"metadata": {**about, "name": "pod", "uid": "p"}}))
    for number, event in enumerate(events):
        involved = {"involvedObject": {"uid": "p" if pods else "j"}, "type": "Warning"}
        kube.put(Kind.CORE_EVENT, {**event, **involved, "metadata": {"name": f"{number}", "namespace": "shop"}})
    observed = await observe_backup(kube, namespace=IDENTITY.namespace, name=name, now=NOW)
    assert observed.job is not None
    assert observed.job.error == error


@pytest.mark.parametrize(
    ("job_uid", "phase", "ends_by"),
    [("u", "Running", datetime(2026, 12, 17, 12, 1, tzinfo=UTC)), ("u", "Failed", None), ("former", "Running", None)],
)
def test_only_a_terminating_pod_of_this_job_has_a_time_by_which_it_ends(
    job_uid: str, phase: str, ends_by: datetime | None
) -> None:
    about = {
        "name": "pod",
        "uid": "p",
        "resourceVersion": "1",
        "deletionTimestamp": "2026-12-17T12:01:00Z",
        "ownerReferences": [{"uid": job_uid, "controller": True}],
    }
    terminating = apply_merge_patch(pod(waiting("prune"), phase=phase), {"metadata": about})
    assert parse_job(job(), [terminating]).pod_ends_by == ends_by


def test_a_job_can_succeed_without_a_report() -> None:
    found = parse_job(job(type="Complete"), [])
    assert (found.ended, found.succeeded, found.manifest) == (True, True, None)


@pytest.mark.parametrize(
    ("code", "message", "failed"),
    [
        (2, "panic: page 3 already freed", True),
        (137, "", False),
        (1, "write: no space left on device", False),
        (1, "Error: mkdir /work/data: permission denied", False),
        (255, "exec format error", False),
        (2, "fatal error: runtime: out of memory\n\ngoroutine 1:", False),
        (1, "Error: unknown flag: --name", False),
    ],
)
def test_a_snapshot_that_etcdutl_cannot_restore_has_failed_its_test(code: int, message: str, *, failed: bool) -> None:
    over = {"exitCode": code, "message": message, "finishedAt": "2026-12-17T12:00:00Z"}
    found = parse_job(job(type="Failed"), [pod(SAVED, {"name": "restore", "state": {"terminated": over}})])
    assert (found.test is not None) is failed
    if found.test is not None:
        assert (found.test.passed, found.test.message) == (False, message)


@pytest.mark.parametrize(("restarts", "code", "failed"), [(3, 2, True), (2, 2, False), (3, 137, False)])
def test_a_snapshot_on_which_etcd_keeps_exiting_has_failed_its_test(restarts: int, code: int, *, failed: bool) -> None:
    over = {"exitCode": code, "message": "panic: damaged", "finishedAt": "2026-12-17T12:00:00Z"}
    etcd = {**waiting("etcd", "CrashLoopBackOff"), "restartCount": restarts, "lastState": {"terminated": over}}
    found = parse_job(job(), [pod(SAVED, ended("restore"), etcd, waiting("check"), waiting("prune"))])
    assert (found.ended, found.test is not None) == (failed, failed)
    if found.test is not None:
        assert (found.test.passed, found.test.message, found.error) == (False, "panic: damaged", "panic: damaged")
    later = parse_job(job(), [pod(SAVED, ended("restore"), etcd, CHECKED, RUNNING)])
    assert (later.ended, later.test) == (False, RestoreTest(passed=True, keys=3))
