"""A restore neither starts empty nor takes an older backup while the wanted one may still come."""

from dataclasses import replace
from datetime import timedelta

import pytest

from etcd_operator.api.backup import BackupPhase
from etcd_operator.api.conditions import BlockReason
from etcd_operator.observation import Unknown
from etcd_operator.observe.running_backups import read_running_backups
from etcd_operator.resources.kinds import Kind
from tests.builders import NOW, Stage, a_backup, an_observation, deleting, having
from tests.unit.fakes import FakeKube
from tests.unit.plan.decide import block_reasons, decide, steps_of
from tests.unit.plan.in_place import SERVING, in_phase
from tests.unit.plan.test_restore import SEARCH, after_search, failure, found, requested

RUNNING = a_backup("last", phase=BackupPhase.TESTING, path="shop/orders/0d7c/last", location="s3://backups")
LATER = replace(RUNNING, created=NOW + timedelta(seconds=1))


def new(*running, **settings):
    observed = requested(an_observation(Stage.EMPTY), **settings)
    return replace(observed, cluster=replace(observed.cluster, created=NOW), running_backups=running)


@pytest.mark.parametrize("answer", [found(), failure("NotFound")])
def test_the_store_is_asked_again_after_a_running_backup(answer):
    assert decide(new(RUNNING)).steps == ()
    plan = decide(after_search(new(RUNNING, ifMissing="StartEmpty"), answer))
    assert (plan.record.voters, steps_of(plan)) == ((), {f"delete Pod {SEARCH}"})
    assert "waiting for the backup shop/orders/0d7c/last" in plan.message
    ended = after_search(new(ifMissing="StartEmpty"), answer)
    pod = ended.restore_pods[SEARCH]
    assert decide(having(ended, replace(pod, meta=deleting(pod.meta)))).record.voters == ()


@pytest.mark.parametrize(
    "backup",
    [
        LATER,
        replace(RUNNING, message="no member of etcd can give a snapshot"),
        replace(RUNNING, location="s3://others"),
        replace(RUNNING, path="shop/orders-2/0d7c/last"),
        replace(RUNNING, meta=deleting(RUNNING.meta)),
    ],
)
def test_other_backups_do_not_delay_a_restore(backup):
    assert decide(after_search(new(backup), found())).record.restore is not None


def test_a_backup_that_is_named_is_awaited_whenever_it_began():
    assert decide(new(LATER, path=LATER.path)).steps == ()


@pytest.mark.parametrize(("seconds", "waits"), [(-1, True), (1, False)])
def test_a_restore_in_place_waits_for_a_backup_from_before_its_request(seconds, waits):
    observed = in_phase(SERVING, "Preparing")
    (request,) = observed.restores
    request = replace(request, spec=replace(request.spec, source=replace(request.spec.source, path="shop/orders")))
    observed = replace(
        observed,
        cluster=replace(observed.cluster, created=request.created - timedelta(days=30)),
        restores=(request,),
        store=new().store,
        running_backups=(replace(RUNNING, created=request.created + timedelta(seconds=seconds)),),
    )
    assert (f"create Pod {SEARCH}" not in steps_of(decide(observed))) is waits


def test_unreadable_backups_delay_only_an_empty_start():
    observed = replace(new(ifMissing="StartEmpty"), running_backups=Unknown("forbidden"))
    assert decide(after_search(observed, found())).record.restore is not None
    plan = decide(after_search(observed, failure("NotFound")))
    assert (plan.record.voters, "can't be read: forbidden" in plan.blocked[0].message) == ((), True)


@pytest.mark.parametrize("path", ["shop/ordres", "shop/orders", "shop/orders/0d7c/typo", "imports/snapshot.db"])
def test_a_cluster_with_a_path_never_starts_empty(path):
    plan = decide(after_search(new(path=path, ifMissing="StartEmpty"), failure("NotFound")))
    assert (plan.record.voters, block_reasons(plan)) == ((), [BlockReason.BACKUP_NOT_FOUND])
    assert "correct bootstrap.restore.path" in plan.blocked[0].message


async def test_running_backups_of_earlier_clusters_are_read_with_their_paths():
    kube = FakeKube()
    for phase in BackupPhase:
        about = {"name": phase.lower(), "namespace": "shop", "creationTimestamp": "2026-11-22T11:00:00Z"}
        status = {"phase": str(phase), "clusterUID": "0d7c"}
        kube.put(Kind.BACKUP, {"metadata": about, "spec": {"clusterName": "orders"}, "status": status})
    running = await read_running_backups(kube, new().cluster, None)
    assert {each.path for each in running} == {"shop/orders/0d7c/saving", "shop/orders/0d7c/testing"}
    assert await read_running_backups(kube, new(path="shop/a=b,c.db").cluster, None) == ()
