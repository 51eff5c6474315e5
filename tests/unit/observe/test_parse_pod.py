"""Parsing of Pods: each problem that keeps a member from starting, with the message of Kubernetes."""

from __future__ import annotations

from datetime import UTC, datetime
from typing import TYPE_CHECKING

import pytest

from etcd_operator.observation import Cause, Problem
from etcd_operator.observe import parse
from etcd_operator.resources.names import peer_url
from etcd_operator.resources.ownership import TRAFFIC_STOPPED_AT, traffic_stop
from etcd_operator.resources.pod import FirstStart, InitialClusterState, Restart, member_pod
from etcd_operator.startcheck.check import ExitCode, Verdict
from tests.builders import IDENTITY, MEMBERS, START_CHECK, a_spec
from tests.unit.observe.pods import INITIALIZING, MEMBER, PASSED, RUNNING, pod, terminated, waiting, without_remedy

if TYPE_CHECKING:
    from etcd_operator.api.cluster import Json
    from etcd_operator.observation import Pod

NO_NODE = "0/3 nodes are available: 3 Insufficient memory. preemption: 0/3 nodes are available."
UNSCHEDULABLE = {"type": "PodScheduled", "status": "False", "reason": "Unschedulable", "message": NO_NODE}
PULL = 'failed to resolve reference "example.com/etcd:v3.6.18": example.com/etcd:v3.6.18: not found'
MISSING = 'secret "orders-bbbbb" not found'
FATAL = '{"level":"fatal","msg":"discovery failed","error":"wal: max entry size limit exceeded"}'
BACK_OFF = "back-off 40s restarting failed container=etcd pod=orders-bbbbb_shop(0d7c)"
LOST = Verdict(ExitCode.DATA_LOST, "the data of orders-bbbbb is gone").to_json()
START = "/var/lib/etcd/data/member/start-orders-bbbbb"
RUNC = (
    "failed to create containerd task: failed to create shim task: OCI runtime create failed: runc create failed: "
    f'unable to start container process: exec: "{START}": stat {START}: no such file or directory: unknown'
)
CRUN = f"container create failed: executable file `{START}` not found: No such file or directory\n"
EMPTIED = "the link that starts etcd is missing on the volume"
NOT_NAMED = "couldn't find local name orders-bbbbb in the initial cluster configuration"

CASES: dict[str, tuple[Json, Problem | None]] = {
    "etcd runs": (pod(), None),
    "the Pod was just created": (
        {**pod(node=None), "status": {"phase": "Pending"}},
        None,
    ),
    "the image is being pulled": (
        pod(version=waiting("PodInitializing"), check=INITIALIZING, etcd=INITIALIZING, phase="Pending"),
        None,
    ),
    "the Pod can't be scheduled": (
        {**pod(node=None), "status": {"phase": "Pending", "conditions": [UNSCHEDULABLE]}},
        Problem(Cause.UNSCHEDULABLE, NO_NODE),
    ),
    "the image can't be pulled": (
        pod(version=waiting("ErrImagePull", PULL), check=INITIALIZING, etcd=INITIALIZING, phase="Pending"),
        Problem(Cause.IMAGE, f"example.com/etcd:v3.6.18: {PULL}"),
    ),
    "the image pull is in back-off": (
        pod(
            version=waiting(
                "ImagePullBackOff", f'Back-off pulling image "example.com/etcd:v3.6.18": ErrImagePull: {PULL}'
            ),
            check=INITIALIZING,
            etcd=INITIALIZING,
            phase="Pending",
        ),
        Problem(
            Cause.IMAGE,
            f'example.com/etcd:v3.6.18: Back-off pulling image "example.com/etcd:v3.6.18": ErrImagePull: {PULL}',
        ),
    ),
    "the name of the image is invalid": (
        pod(version=waiting("InvalidImageName"), check=INITIALIZING, etcd=INITIALIZING, phase="Pending"),
        Problem(Cause.IMAGE, "example.com/etcd:v3.6.18: InvalidImageName"),
    ),
    "the Secret is missing": (
        pod(check=waiting("CreateContainerConfigError", MISSING), etcd=INITIALIZING, phase="Pending"),
        Problem(Cause.CONTAINER_CONFIG, MISSING),
    ),
    "the image has no etcd": (
        pod(
            version=waiting("CrashLoopBackOff", "back-off 10s restarting failed container=etcd-version"),
            check=INITIALIZING,
            etcd=INITIALIZING,
            last={
                "etcd-version": terminated(128, reason="StartError", message='exec: "/usr/local/bin/etcd": not found')
            },
            phase="Pending",
        ),
        Problem(Cause.CRASHING, 'etcd-version exited with 128: exec: "/usr/local/bin/etcd": not found'),
    ),
    "etcd has just exited": (
        pod(etcd=terminated(1, message=f"started\n{FATAL}\n")),
        Problem(Cause.CRASHING, "etcd exited with 1: discovery failed: wal: max entry size limit exceeded"),
    ),
    "etcd is in CrashLoopBackOff": (
        pod(etcd=waiting("CrashLoopBackOff", BACK_OFF), last={"etcd": terminated(1, message=f"started\n{FATAL}\n")}),
        Problem(Cause.CRASHING, "etcd exited with 1: discovery failed: wal: max entry size limit exceeded"),
    ),
    "etcd was OOM-killed": (
        pod(etcd=waiting("CrashLoopBackOff", BACK_OFF), last={"etcd": terminated(137, reason="OOMKilled")}),
        Problem(Cause.CRASHING, "etcd exited with 137: OOMKilled"),
    ),
    "etcd crashed once and runs again": (pod(last={"etcd": terminated(2, message="panic")}), None),
    "the start check has found that the data is lost": (
        pod(check=terminated(65, message=LOST), etcd=INITIALIZING, phase="Pending"),
        Problem(Cause.DATA_LOST, "the data of orders-bbbbb is gone"),
    ),
    "the start check has found several times that the data is lost": (
        pod(
            check=waiting("CrashLoopBackOff", "back-off 5m0s restarting failed container=start-check"),
            etcd=INITIALIZING,
            last={"start-check": terminated(65, message=LOST), "etcd": terminated(0, reason="Completed")},
            phase="Pending",
        ),
        Problem(Cause.DATA_LOST, "the data of orders-bbbbb is gone"),
    ),
    "the start check left no message": (
        pod(check=terminated(65), etcd=INITIALIZING, phase="Pending"),
        Problem(Cause.DATA_LOST, "the start check found no data"),
    ),
    "the start check can't read the volume": (
        pod(check=terminated(74, message="the volume cannot be used"), etcd=INITIALIZING, phase="Pending"),
        Problem(Cause.CRASHING, "start-check exited with 74: the volume cannot be used"),
    ),
    "etcd exits with a code of the start check": (
        pod(etcd=terminated(65, message="bad flag")),
        Problem(Cause.CRASHING, "etcd exited with 65: bad flag"),
    ),
    "the volume was emptied, and the container can't be started": (
        pod(etcd=waiting("RunContainerError", RUNC), last={"etcd": terminated(137)}),
        Problem(Cause.VOLUME_CHECK_PENDING, EMPTIED),
    ),
    "the volume was emptied, and the start of the container has failed": (
        pod(etcd=terminated(128, reason="StartError", message=RUNC)),
        Problem(Cause.VOLUME_CHECK_PENDING, EMPTIED),
    ),
    "the volume was emptied, and the container is in CrashLoopBackOff": (
        pod(
            etcd=waiting("CrashLoopBackOff", BACK_OFF),
            last={"etcd": terminated(128, reason="StartError", message=RUNC)},
        ),
        Problem(Cause.VOLUME_CHECK_PENDING, EMPTIED),
    ),
    "the volume was emptied, on a node with CRI-O": (
        pod(etcd=waiting("CreateContainerError", CRUN), last={"etcd": terminated(137)}),
        Problem(Cause.VOLUME_CHECK_PENDING, EMPTIED),
    ),
    "etcd finds no write-ahead log and may not bootstrap": (
        pod(etcd=waiting("CrashLoopBackOff", BACK_OFF), last={"etcd": terminated(1, message=NOT_NAMED)}),
        Problem(Cause.VOLUME_CHECK_PENDING, "etcd finds no write-ahead log, and may not start without one"),
    ),
    "another container exits with the same message": (
        pod(version=terminated(1, message=NOT_NAMED), check=INITIALIZING, etcd=INITIALIZING, phase="Pending"),
        Problem(Cause.CRASHING, f"etcd-version exited with 1: {NOT_NAMED}"),
    ),
    "the Pod was evicted": (
        {
            **pod(),
            "status": {"phase": "Failed", "reason": "Evicted", "message": "The node was low on resource: memory."},
        },
        Problem(Cause.NODE, "Evicted: The node was low on resource: memory."),
    ),
    "the node restarted, and the start check runs": (
        pod(check=RUNNING, etcd=INITIALIZING, last={"etcd": terminated(255, reason="Unknown")}, phase="Running"),
        None,
    ),
    "the node restarted, and the volume is being mounted": (
        pod(
            version=waiting("PodInitializing"),
            check=INITIALIZING,
            etcd=INITIALIZING,
            last={
                "etcd": terminated(255, reason="Unknown"),
                "start-check": PASSED,
                "etcd-version": PASSED,
            },
        ),
        None,
    ),
}


@pytest.mark.parametrize(("body", "problem"), CASES.values(), ids=CASES)
def test_a_pod_has_the_problem_that_kubernetes_reports(body: Json, problem: Problem | None) -> None:
    assert without_remedy(parse.pod(body).problem) == problem


@pytest.mark.parametrize(
    ("body", "running"),
    [
        (pod(), True),
        (pod(etcd=INITIALIZING), False),
        (pod(etcd=terminated(0)), False),
        ({**pod(), "status": {"phase": "Pending"}}, False),
    ],
    ids=["running", "starting", "exited", "no status"],
)
def test_a_pod_runs_when_its_etcd_container_runs(body: Json, *, running: bool) -> None:
    assert parse.pod(body).running is running


def test_a_pod_on_a_lost_node_counts_as_running_but_not_as_ready() -> None:
    body = pod()
    body["status"]["conditions"] = [
        {"type": "PodScheduled", "status": "True"},
        {"type": "Ready", "status": "False", "reason": "NodeNotReady"},
    ]
    observed = parse.pod(body)
    assert (observed.running, observed.ready, observed.problem) == (True, False, None)


@pytest.mark.parametrize(
    ("phase", "finished"), [("Pending", False), ("Running", False), ("Failed", True), ("Succeeded", True)]
)
def test_a_pod_that_failed_or_succeeded_has_finished(phase: str, *, finished: bool) -> None:
    assert parse.pod({**pod(), "status": {"phase": phase}}).finished is finished


def test_a_pod_has_its_uid_resource_version_controller_and_member() -> None:
    body = pod()
    body["metadata"] |= {"uid": "u-1", "resourceVersion": "42"}
    body["metadata"]["ownerReferences"].append({"uid": "not-a-controller"})
    observed = parse.pod(body)
    assert (observed.meta.uid, observed.meta.resource_version, observed.meta.owner) == ("u-1", "42", IDENTITY.uid)
    assert (observed.member, observed.node, observed.ip) == (MEMBER, "node-1", "10.244.1.7")
    assert not observed.meta.deleting
    assert not observed.receives_traffic


def test_a_pod_with_a_deletion_timestamp_is_being_deleted() -> None:
    body = pod()
    body["metadata"]["deletionTimestamp"] = "2026-11-22T12:00:00Z"
    assert parse.pod(body).meta.deleting


def test_a_pod_receives_traffic_if_it_has_the_label_that_the_service_selects() -> None:
    body = pod()
    body["metadata"]["labels"]["etcd-operator.dev/serving"] = "true"
    assert parse.pod(body).receives_traffic


def test_a_long_message_is_cut() -> None:
    problem = parse.pod(pod(etcd=terminated(1, message="x" * 4096))).problem
    assert problem is not None
    assert len(problem.message) < 600


@pytest.mark.parametrize(
    ("body", "start_check_running"),
    [
        (pod(), False),
        (pod(check=RUNNING, etcd=INITIALIZING, phase="Pending"), True),
        (pod(check=INITIALIZING, etcd=INITIALIZING, phase="Pending"), False),
        (pod(version=RUNNING, check=INITIALIZING, etcd=INITIALIZING, phase="Pending"), False),
        ({**pod(), "status": {"phase": "Pending"}}, False),
    ],
    ids=["running", "start check", "starting", "pulling the image", "no status"],
)
def test_the_start_check_runs_while_its_container_runs(body: Json, *, start_check_running: bool) -> None:
    assert parse.pod(body).start_check_running is start_check_running


def created_pod(start: FirstStart | Restart) -> Pod:
    """Return the Pod of MEMBER that the operator creates for `start`, after parsing."""
    built = member_pod(IDENTITY, a_spec(), MEMBER, start=start, start_check=START_CHECK)
    body = pod()
    return parse.pod({**body, "spec": built["spec"]})


def test_the_pod_of_a_joining_member_has_the_peers_that_it_asks() -> None:
    observed = created_pod(FirstStart(InitialClusterState.EXISTING, peers=MEMBERS[1:3], cluster_id=7))
    assert observed.start_check_peers == tuple(peer_url(IDENTITY, name, a_spec().tls) for name in MEMBERS[1:3])
    assert observed.first_start


@pytest.mark.parametrize("start", [FirstStart(InitialClusterState.NEW), Restart(), Restart(check_volume=True)], ids=str)
def test_a_first_start_and_a_restart_without_peers_are_distinguished(start: FirstStart | Restart) -> None:
    observed = created_pod(start)
    assert observed.start_check_peers == ()
    assert observed.first_start is isinstance(start, FirstStart)


@pytest.mark.parametrize(
    ("body", "etcd_has_run"),
    [
        (pod(), True),
        (pod(etcd=INITIALIZING), False),
        (pod(etcd=waiting("CrashLoopBackOff", BACK_OFF), last={"etcd": terminated(1)}), True),
        ({**pod(), "status": {"phase": "Pending"}}, False),
    ],
    ids=["running", "starting", "exited", "no status"],
)
def test_etcd_has_run_if_its_container_is_running_or_has_exited(body: Json, *, etcd_has_run: bool) -> None:
    assert parse.pod(body).etcd_has_run is etcd_has_run


def test_the_time_since_when_a_pod_is_unschedulable_is_read() -> None:
    since = {"lastTransitionTime": "2026-11-22T11:57:00Z"}
    body = {**pod(node=None), "status": {"phase": "Pending", "conditions": [UNSCHEDULABLE | since]}}
    assert parse.pod(body).pending_since == datetime(2026, 11, 22, 11, 57, tzinfo=UTC)
    taken = {"type": "PodScheduled", "status": "True"} | since
    assert parse.pod({**pod(), "status": {"conditions": [taken]}}).pending_since is None
    assert parse.pod({**pod(node=None), "status": {"phase": "Pending"}}).pending_since is None


def test_the_time_when_traffic_was_stopped_is_read_back_as_it_was_written() -> None:
    at = datetime(2026, 11, 22, 12, 0, 0, 250_000, tzinfo=UTC)
    body = pod()
    body["metadata"]["annotations"] = traffic_stop(at)["annotations"]
    assert parse.pod(body).traffic_stopped_at == at


@pytest.mark.parametrize("written", ["", "yesterday", "nan", "1e99", "99999999999999999.000"])
def test_an_invalid_time_of_stopped_traffic_is_ignored(written: str) -> None:
    body = pod()
    body["metadata"]["annotations"] = {TRAFFIC_STOPPED_AT: written}
    assert parse.pod(body).traffic_stopped_at is None


def test_a_pod_that_pulls_the_image_before_the_start_check_is_recognized() -> None:
    for pull in (True, False):
        start = FirstStart(InitialClusterState.EXISTING, peers=(MEMBERS[1],), cluster_id=7, pull_image_first=pull)
        body = pod()
        body["spec"] = member_pod(IDENTITY, a_spec(), MEMBER, start=start, start_check=START_CHECK)["spec"]
        assert parse.pod(body).pulls_image_first is pull
