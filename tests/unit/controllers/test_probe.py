"""Which clusters may be probed, and which answers of their members need a reconcile."""

from dataclasses import replace

import pytest

from etcd_operator.api.adoption import AdoptionPhase
from etcd_operator.api.cluster import PeerTLS
from etcd_operator.controllers.probe import LIST_EVERY, Baseline, is_stable
from etcd_operator.observation import Stream, Unknown
from etcd_operator.record.adoption import Adoption
from tests.builders import MEMBERS, Stage, an_observation, not_responding, reporting, with_record
from tests.unit.fakes import FakeEtcd
from tests.unit.plan.decide import decide

A, B, C = MEMBERS[:3]
STABLE = an_observation(Stage.STABLE)
REVISION = STABLE.etcd.views[A].status.revision


@pytest.fixture
def baseline():
    return Baseline.of(STABLE, 0.0, queued=False)


def in_stage(**changes):
    spec = STABLE.cluster.spec
    return replace(STABLE, cluster=replace(STABLE.cluster, spec=spec.in_stage(replace(spec.tls_stage, **changes))))


def members():
    etcd = FakeEtcd()
    etcd.statuses = {name: view.status for name, view in STABLE.etcd.views.items()}
    etcd.lists = {name: view.agreed for name, view in STABLE.etcd.views.items()}
    return etcd


def test_a_healthy_cluster_without_work_is_stable():
    assert is_stable(STABLE, decide(STABLE))


@pytest.mark.parametrize(
    "observed",
    [
        not_responding(STABLE, C),
        replace(STABLE, backups=Unknown("too many requests")),
        replace(STABLE, auth=Unknown("timed out")),
        replace(STABLE, stream=Stream()),
        with_record(STABLE, adoption=Adoption(AdoptionPhase.HOLDING, ())),
        with_record(STABLE, adoption=Adoption(AdoptionPhase.SECURING, ())),
        in_stage(peer=PeerTLS.PREPARED),
    ],
)
def test_a_plan_without_work_is_not_enough(observed):
    assert not is_stable(observed, decide(STABLE))


async def test_a_revision_below_the_highest_known_one_needs_a_reconcile(baseline):
    assert await baseline.ask(members(), REVISION) == STABLE.etcd.views
    assert await baseline.ask(members(), REVISION + 1) is None


async def test_without_writes_each_member_in_turn_has_to_confirm_the_same_member_list(baseline):
    etcd = members()
    etcd.lists[B] = replace(etcd.lists[B], members=etcd.lists[B].members[:2])
    del etcd.lists[C]
    assert [await baseline.ask(etcd, 0) is None for _ in range(4)] == [True, True, False, True]


@pytest.mark.parametrize(("applying", "found_after"), [((A, B, C), LIST_EVERY), ((A, B), 1)])
async def test_the_member_list_is_read_less_often_while_all_members_apply_writes(baseline, applying, found_after):
    etcd, unchanged = members(), []
    await baseline.ask(etcd, 0)
    etcd.lists.clear()
    for _ in range(found_after):
        for name in applying:
            etcd.statuses[name] = replace(etcd.statuses[name], revision=etcd.statuses[name].revision + 1)
        unchanged.append(await baseline.ask(etcd, 0) is not None)
    assert unchanged == [True] * (found_after - 1) + [False]


@pytest.mark.parametrize(
    ("change", "matters"),
    [
        ({"raft_term": 99}, True),
        ({"leader_id": 0}, True),
        ({"errors": ("alarm:CORRUPT",)}, True),
        ({"version": "3.7.5"}, True),
        ({"downgrade_to": "3.5.0"}, True),
        ({"revision": 10**6, "raft_index": 10**6, "db_size": 2**24}, False),
    ],
)
def test_writes_alone_need_no_reconcile(baseline, change, matters):
    assert baseline.matches(reporting(STABLE, B, **change)) is not matters
