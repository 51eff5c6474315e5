"""Pods and Jobs have no fixed user where the namespace assigns one, and keep it everywhere else."""

from copy import deepcopy

import pytest

from etcd_operator.act.execute import Executor, change_object
from etcd_operator.kube.errors import Refused
from etcd_operator.plan.model import Create
from etcd_operator.resources.kinds import Kind
from tests.builders import an_observation, with_spec
from tests.unit.fakes import FakeKube
from tests.unit.resources import test_backup_job, test_restore_pod
from tests.unit.resources.build import pod

IDS = {"runAsUser", "runAsGroup", "fsGroup"}
OVER_QUOTA = "exceeded quota: small, requested: pods=1, used: pods=3, limited: pods=3"
BODIES = [(Kind.POD, pod()), (Kind.POD, test_restore_pod.pod()), (Kind.JOB, test_backup_job.job())]


def namespace(*, assigns=True, then=None):
    """Return a namespace that rejects the default user. `then` is a later rejection of every Pod."""

    def admit(body):
        body = deepcopy(body)
        if body["kind"] != "Pod":
            return body
        if body["spec"]["securityContext"].get("runAsUser") == 65532:
            raise Refused("65532 is not in the range")
        if then:
            raise Refused(f'pods "{body["metadata"]["name"]}" is forbidden: {then}')
        for container in (*body["spec"].get("initContainers", ()), *body["spec"]["containers"]) if assigns else ():
            container["securityContext"]["runAsUser"] = 1000700000
        if assigns:
            body["spec"]["securityContext"].setdefault("fsGroup", 1000700000)
        return body

    return FakeKube(admit=admit)


async def created(kube, kind, body, chosen=()):
    """Create the object, and return the security context of its Pod."""
    await change_object(kube, "shop", Create(kind, body["metadata"]["name"], body, "test"), chosen)
    (stored,) = kube.objects.values()
    return stored["spec"].get("template", stored)["spec"]["securityContext"]


@pytest.mark.parametrize(("kind", "body"), BODIES)
async def test_the_default_user_stays_where_it_is_allowed(kind, body):
    assert (await created(FakeKube(), kind, body)).keys() >= IDS


@pytest.mark.parametrize(("kind", "body"), BODIES)
async def test_the_namespace_assigns_the_user_if_it_rejects_the_default(kind, body):
    context = await created(namespace(), kind, body)
    assert 65532 not in context.values()
    assert context["runAsNonRoot"]


async def test_ids_of_the_spec_stay():
    context = await created(namespace(), Kind.POD, pod(pod={"securityContext": {"fsGroup": 7}}), {"fsGroup"})
    assert {name: context[name] for name in IDS & context.keys()} == {"fsGroup": 7}


async def test_the_default_user_stays_if_the_spec_names_it():
    observed = with_spec(an_observation(), pod={"securityContext": {"runAsUser": 65532}})
    kube, body = namespace(), pod(pod={"securityContext": {"runAsUser": 65532}})
    with pytest.raises(Refused, match="65532 is not in the range"):
        await Executor(kube, None, observed).execute(Create(Kind.POD, body["metadata"]["name"], body, "test"))
    assert not kube.objects


async def test_no_pod_loses_its_fs_group_without_getting_another():
    def admit(body):
        if body["spec"]["securityContext"].get("fsGroup") == 65532:
            raise Refused("fsGroup is not in the range")
        return body

    kube = FakeKube(admit=admit)
    with pytest.raises(Refused, match="not in the range; set runAsUser, runAsGroup and fsGroup"):
        await created(kube, Kind.POD, pod(pod={"securityContext": {"runAsUser": 5000}}), {"runAsUser"})
    assert not kube.objects


async def test_no_pod_runs_as_the_user_of_its_image():
    kube = namespace(assigns=False)
    with pytest.raises(Refused, match=r"not in the range; set runAsUser, .* in pod\.securityContext"):
        await created(kube, Kind.POD, pod())
    assert not kube.objects


async def test_the_rejection_of_the_user_does_not_hide_another_one():
    with pytest.raises(Refused, match=r'^pods "orders-x7k2p" is forbidden: no team; and with the default user: 65532'):
        await created(namespace(then="no team"), Kind.POD, pod())


async def test_a_job_waits_while_a_quota_hides_whether_the_namespace_assigns_users():
    kube = namespace(then=OVER_QUOTA)
    with pytest.raises(Refused, match="exceeded quota"):
        await created(kube, Kind.JOB, test_backup_job.job())
    assert not kube.objects


async def test_a_job_whose_pods_are_rejected_for_another_reason_is_created():
    kube = FakeKube(faults={("dry run", None, None): Refused(OVER_QUOTA)})
    assert (await created(kube, Kind.JOB, test_backup_job.job())).keys() >= IDS


def test_the_context_of_the_spec_replaces_the_defaults_field_by_field():
    wanted = {"securityContext": {"runAsUser": 5000, "supplementalGroups": [7]}}
    for body in (pod(pod=wanted), test_restore_pod.pod(pod=wanted)):
        expected = {"runAsNonRoot": True, "fsGroup": 65532, **wanted["securityContext"]}
        assert body["spec"]["securityContext"].items() >= expected.items()
