"""The stages of an event, and when they are reached."""

from typing import Any

from e2e.bench.baseline import APP
from e2e.bench.stages import CHANGE, CREATION, stage_times
from e2e.support.kube import Kind
from e2e.support.watch import Change
from etcd_operator.resources.ownership import MEMBER


def pod(name: str, *, uid: str = "", **parts: Any) -> dict[str, Any]:
    labels = {APP: "orders", MEMBER: name}
    return {"metadata": {"name": name, "uid": uid or name, "labels": labels}, "spec": {}, "status": {}, **parts}


def cluster(**status: Any) -> dict[str, Any]:
    return {"metadata": {"name": "orders", "uid": "orders"}, "status": status}


def test_a_stage_is_reached_when_the_last_member_reaches_it() -> None:
    seen = [
        Change(10.5, Kind.POD, pod("a")),
        Change(11.0, Kind.POD, pod("b")),
        Change(12.0, Kind.POD, pod("a", spec={"nodeName": "node-1"})),
        Change(12.5, Kind.POD, pod("b", spec={"nodeName": "node-2"})),
    ]
    assert stage_times(seen, CREATION, since=10.0) == {"pods_created": 1.0, "pods_scheduled": 2.5}


def test_only_the_first_time_that_an_object_reaches_a_stage_counts() -> None:
    seen = [Change(moment, Kind.POD, pod("a")) for moment in (10.5, 19.0)]
    assert stage_times(seen, CREATION, since=10.0) == {"pods_created": 0.5}


def test_a_stage_that_was_reached_before_the_event_does_not_count() -> None:
    seen = [Change(9.0, Kind.POD, pod("a")), Change(11.0, Kind.POD, pod("a", spec={"nodeName": "node-1"}))]
    assert stage_times(seen, CHANGE, since=10.0) == {"pods_scheduled": 1.0}


def test_a_recreated_pod_with_the_same_name_counts() -> None:
    seen = [
        Change(9.0, Kind.POD, pod("a", uid="old")),
        Change(11.0, Kind.POD, pod("a", uid="old"), gone=True),
        Change(11.5, Kind.POD, pod("a", uid="new")),
    ]
    assert stage_times(seen, CHANGE, since=10.0) == {"pods_created": 1.5, "pods_gone": 1.0}


def test_a_stage_counts_again_if_the_object_left_it_before_the_event() -> None:
    seen = [
        Change(8.0, Kind.CLUSTER, cluster(membership={"joining": ["orders-a"]})),
        Change(9.0, Kind.CLUSTER, cluster(membership={"voters": ["orders-a"]})),
        Change(10.25, Kind.CLUSTER, cluster(membership={"joining": ["orders-b"]})),
    ]
    assert stage_times(seen, CHANGE, since=10.0) == {"joining_recorded": 0.25}


def test_a_running_start_check_has_not_ended() -> None:
    def change(at: float, state: dict[str, Any]) -> Change:
        containers = [{"name": "start-check", "state": state}]
        return Change(at, Kind.POD, pod("a", status={"initContainerStatuses": containers}))

    seen = [change(11.0, {"running": {}}), change(12.0, {"terminated": {"exitCode": 0}})]
    assert stage_times(seen, CREATION, since=10.0)["start_check_ended"] == 2.0
    assert stage_times(seen, CHANGE, since=10.0)["start_check_running"] == 1.0


def test_a_restart_of_etcd_counts_even_if_the_container_ran_before_the_event() -> None:
    def change(at: float, restarts: int) -> Change:
        containers = [{"name": "etcd", "state": {"running": {}}, "restartCount": restarts}]
        return Change(at, Kind.POD, pod("a", status={"containerStatuses": containers}))

    assert stage_times([change(9.0, 0), change(11.0, 1)], CHANGE, since=10.0) == {"etcd_restarted": 1.0}


def test_the_client_secret_is_not_the_secret_of_a_member() -> None:
    secret = {"metadata": {"name": "orders-client", "uid": "s", "labels": {APP: "orders"}}}
    assert stage_times([Change(11.0, Kind.SECRET, secret)], CREATION, since=10.0) == {}
