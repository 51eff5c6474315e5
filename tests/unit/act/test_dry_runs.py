"""A member loses its clients and its Pod only if Kubernetes will admit its next Pod."""

from dataclasses import replace
from itertools import count

import pytest

from etcd_operator.act.dry_runs import SLOW_RESULT_LASTS, DryRuns
from etcd_operator.act.execute import Executor
from etcd_operator.act.membership import MembershipExecutor
from etcd_operator.act.resource_quota import fits_instead_of
from etcd_operator.kube.errors import Refused, ServerFailed
from etcd_operator.resources.kinds import Kind
from tests.builders import MEMBERS, Stage, a_pod, an_observation, having, object_json, with_spec
from tests.unit.fakes import FakeEtcd, FakeKube
from tests.unit.plan.decide import decide

CHANGED = with_spec(an_observation(Stage.STABLE), resources={"requests": {"memory": "9Gi"}})
WITHOUT_TRAFFIC = having(CHANGED, a_pod(MEMBERS[1]))
BOTH_STEPS = pytest.mark.parametrize(("observed", "verb"), [(CHANGED, "patch"), (WITHOUT_TRAFFIC, "delete")])


async def restart(kube, observed, dry_runs=None):
    """Carry out the next step of the rolling restart."""
    (step,) = decide(observed).steps
    stored = kube.put(Kind.POD, object_json(Kind.POD, step.target))
    step = replace(step, target=replace(step.target, resource_version=stored["metadata"]["resourceVersion"]))
    members = MembershipExecutor(FakeEtcd(), observed, lambda: 10.0)
    await Executor(kube, members, observed, dry_runs or DryRuns(lambda: 0.0)).execute(step)


def verbs(kube):
    return [verb for verb, _, _ in kube.writes]


def at_most_8gi(body):
    if body["spec"]["containers"][0]["resources"]["requests"]["memory"] == "9Gi":
        raise Refused("maximum memory usage per Container is 8Gi")
    return body


@BOTH_STEPS
async def test_a_member_stops_if_its_next_pod_is_admitted(observed, verb):
    kube = FakeKube()
    await restart(kube, observed)
    assert verbs(kube) == [verb]


@pytest.mark.parametrize("observed", [CHANGED, WITHOUT_TRAFFIC])
async def test_a_member_keeps_running_if_its_next_pod_is_rejected(observed):
    kube = FakeKube(admit=at_most_8gi)
    with pytest.raises(Refused, match=r"it keeps running, because its next Pod would be rejected: maximum .* 8Gi$"):
        await restart(kube, observed)
    assert verbs(kube) == []


async def test_a_member_keeps_running_while_a_webhook_fails():
    kube = FakeKube(faults={("dry run", None, None): ServerFailed("failed calling webhook")})
    with pytest.raises(ServerFailed):
        await restart(kube, WITHOUT_TRAFFIC)
    assert verbs(kube) == []


async def test_a_full_quota_does_not_prevent_a_restart():
    full = Refused("exceeded quota: small, requested: pods=1, used: pods=3, limited: pods=3")
    kube = FakeKube(faults={("dry run", None, None): full})
    await restart(kube, WITHOUT_TRAFFIC)
    assert verbs(kube) == ["delete"]


@pytest.mark.parametrize(("seconds", "second_time"), [(5, ["delete"]), (SLOW_RESULT_LASTS, [])])
async def test_after_a_slow_dry_run_the_cluster_is_observed_again(seconds, second_time):
    kube, dry_runs = FakeKube(), DryRuns(count(step=seconds).__next__)
    await restart(kube, WITHOUT_TRAFFIC, dry_runs)
    assert verbs(kube) == []
    await restart(kube, WITHOUT_TRAFFIC, dry_runs)
    assert verbs(kube) == second_time


async def test_a_slow_dry_run_says_nothing_about_another_pod():
    kube, dry_runs = FakeKube(admit=at_most_8gi), DryRuns(count(step=5).__next__)
    await restart(kube, with_spec(WITHOUT_TRAFFIC, resources={"requests": {"memory": "1Gi"}}), dry_runs)
    with pytest.raises(Refused):
        await restart(kube, WITHOUT_TRAFFIC, dry_runs)


def uses(memory, **more):
    return {"resources": {"requests": {"memory": memory}, "limits": {"cpu": "500m"}}, **more}


OLD = {"initContainers": [uses("1Gi", restartPolicy="Always"), uses("1Gi")], "containers": [uses("1Gi")]}


@pytest.mark.parametrize(
    ("name", "requested", "used", "limited", "fits"),
    [
        ("count/pods", "1", "3", "3", True),
        ("pods", "1", "4", "3", False),
        ("memory", "2Gi", "6Gi", "6Gi", True),
        ("requests.memory", "2049Mi", "6Gi", "6Gi", False),
        ("limits.cpu", "1", "3", "3", True),
        ("limits.cpu", "1001m", "3", "3", False),
        ("limits.memory", "1Gi", "0", "0", False),
        ("pods", "1x", "3", "3", False),
    ],
)
def test_the_room_of_the_old_pod_counts_for_the_new_one(name, requested, used, limited, fits):
    words = f"exceeded quota: q, requested: {name}={requested}, used: {name}={used}, limited: {name}={limited}"
    assert fits_instead_of(Refused(words), OLD) is fits
