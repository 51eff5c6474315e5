"""How changes are sent to etcd, and when they aren't."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

import pytest

from etcd_operator.act.execute import Executor
from etcd_operator.act.membership import CHANGE_WITHIN, MembershipExecutor, StaleStepError
from etcd_operator.etcd.errors import Refusal, RefusedError, UnreachableError
from etcd_operator.etcd.fence import NotLeadingError
from etcd_operator.observation import Unknown
from etcd_operator.plan.model import AddLearner, Downgrade, MoveLeader, Promote, Remove
from tests.builders import MEMBERS, Stage, a_member, a_member_list, a_status, an_observation, led_by, not_responding
from tests.unit.fakes import FakeEtcd, FakeKube

if TYPE_CHECKING:
    from etcd_operator.etcd.client import Member
    from etcd_operator.observation import Observation

EtcdStep = AddLearner | Promote | Remove | MoveLeader | Downgrade

A, B, C = MEMBERS[:3]
LISTED = tuple(a_member(name) for name in (A, B, C))
SEEN = an_observation(Stage.STABLE)
URL = "https://orders-fffff.shop.svc:2380"

STEPS: dict[str, tuple[EtcdStep, tuple[str, str | int]]] = {
    "a learner is added": (AddLearner(MEMBERS[3], URL, "it is ready to join"), ("add learner", URL)),
    "a learner is promoted": (Promote(MEMBERS[3], 7, "it has caught up"), ("promote", 7)),
    "a member is removed": (Remove(C, 8, "it left"), ("remove", 8)),
    "leadership moves": (MoveLeader(B, 9, "its node is cordoned"), ("move leader", 9)),
    "a downgrade is enabled": (Downgrade(A, "3.6", "3.6.18 is requested"), ("downgrade", "3.6")),
    "a downgrade is cancelled": (Downgrade(A, None, "3.7.5 is requested"), ("downgrade", "")),
}
LEADER_STEPS = {what: STEPS[what] for what in STEPS if what not in ("a learner is added", "a member is removed")}
each_leader_step = pytest.mark.parametrize(("step", "call"), LEADER_STEPS.values(), ids=LEADER_STEPS)
OTHER_STEPS = {what: step for what, step in STEPS.items() if what not in LEADER_STEPS}
each_other_step = pytest.mark.parametrize(("step", "call"), OTHER_STEPS.values(), ids=OTHER_STEPS)
each_step = pytest.mark.parametrize(("step", "call"), STEPS.values(), ids=STEPS)


def an_etcd(*members: Member, leader: str = A) -> FakeEtcd:
    """Return an etcd with these members at the time of the step."""
    members = members or LISTED
    agreed, leads = a_member_list(*members), a_member(leader)
    return FakeEtcd(
        statuses={member.name: a_status(member, leader=leads) for member in LISTED},
        lists={member.name: agreed for member in LISTED},
    )


async def do(etcd: FakeEtcd, step: EtcdStep, *, observed: Observation = SEEN, left: float = 10.0) -> None:
    """Execute one step that was planned from `observed`, with `left` seconds until the Lease expires."""
    members = MembershipExecutor(etcd, observed, lambda: left)
    await Executor(FakeKube(), members, observed).execute(step)


@each_step
async def test_each_change_is_sent_once_to_the_leader(step: EtcdStep, call: tuple[str, str | int]) -> None:
    etcd = an_etcd(leader=B)
    await do(etcd, step, observed=led_by(SEEN, B))
    assert etcd.changes == [(B, *call)]


CHANGED: dict[str, tuple[Member, ...]] = {
    "a member was removed": LISTED[:2],
    "a learner was added": (*LISTED, a_member(MEMBERS[3], learner=True, started=False)),
    "a member was replaced": (*LISTED[:2], a_member(MEMBERS[3])),
    "a voter is listed as a learner": (*LISTED[:2], replace(LISTED[2], is_learner=True)),
    "a member has not started": (*LISTED[:2], a_member(C, started=False)),
    "a member has another peer URL": (*LISTED[:2], replace(LISTED[2], peer_urls=(URL,))),
    "a member has another ID": (*LISTED[:2], replace(LISTED[2], id=4711)),
}


@each_step
@pytest.mark.parametrize("now", CHANGED.values(), ids=CHANGED)
async def test_no_change_is_sent_if_the_member_list_has_changed_since_the_plan(
    step: EtcdStep, call: tuple[str, str | int], now: tuple[Member, ...]
) -> None:
    etcd = an_etcd(*now)
    with pytest.raises(StaleStepError, match="member list has changed"):
        await do(etcd, step)
    assert etcd.changes == []
    assert call


async def test_the_order_and_the_client_urls_of_the_member_list_do_not_matter() -> None:
    etcd = an_etcd(*(replace(member, client_urls=("https://elsewhere:2379",)) for member in reversed(LISTED)))
    await do(etcd, Remove(C, 8, "it left"))
    assert len(etcd.changes) == 1


@each_leader_step
async def test_no_change_is_sent_if_there_is_a_new_leader(step: EtcdStep, call: tuple[str, str | int]) -> None:
    etcd = an_etcd(leader=C)
    with pytest.raises(StaleStepError, match=f"{A} is no longer the leader"):
        await do(etcd, step)
    assert etcd.changes == []
    assert call


WITHOUT_QUORUM = replace(SEEN.etcd.views[A], agreed=Unknown("no leader"))
LEADERLESS: dict[str, Observation] = {
    "the leader does not respond": not_responding(SEEN, A),
    "the leader is not a member": led_by(SEEN, MEMBERS[3]),
    "the leader finds no quorum": replace(
        SEEN, etcd=replace(SEEN.etcd, views={A: WITHOUT_QUORUM, B: SEEN.etcd.views[B], C: SEEN.etcd.views[C]})
    ),
}


@each_leader_step
@pytest.mark.parametrize(
    "observed", [*LEADERLESS.values(), not_responding(SEEN)], ids=[*LEADERLESS, "no member responds"]
)
async def test_a_change_for_the_leader_is_not_sent_if_the_leader_is_unavailable(
    step: EtcdStep, call: tuple[str, str | int], observed: Observation
) -> None:
    etcd = an_etcd()
    with pytest.raises(StaleStepError, match="leader doesn't respond"):
        await do(etcd, step, observed=observed)
    assert (etcd.changes, etcd.asked) == ([], [])
    assert call


@each_other_step
@pytest.mark.parametrize("observed", LEADERLESS.values(), ids=LEADERLESS)
async def test_other_changes_are_sent_to_a_healthy_member_if_the_leader_is_unavailable(
    step: EtcdStep, call: tuple[str, str | int], observed: Observation
) -> None:
    etcd = an_etcd()
    await do(etcd, step, observed=observed)
    assert [change[1:] for change in etcd.changes] == [call]
    assert observed.etcd.views[etcd.changes[0][0]].healthy


@each_other_step
async def test_no_change_is_sent_while_no_member_is_healthy(step: EtcdStep, call: tuple[str, str | int]) -> None:
    etcd = an_etcd()
    with pytest.raises(StaleStepError):
        await do(etcd, step, observed=not_responding(SEEN))
    assert etcd.changes == []
    assert call


async def test_no_change_is_sent_if_the_member_list_is_unknown() -> None:
    etcd = an_etcd()
    unread = replace(SEEN, etcd=replace(SEEN.etcd, members=Unknown("no quorum")))
    with pytest.raises(StaleStepError, match="member list has changed"):
        await do(etcd, Remove(C, 8, "it left"), observed=unread)
    assert etcd.changes == []


@each_step
@pytest.mark.parametrize("left", [CHANGE_WITHIN, CHANGE_WITHIN - 0.1, 0.0])
async def test_no_change_is_sent_if_the_lease_could_expire_before_it_ends(
    step: EtcdStep, call: tuple[str, str | int], left: float
) -> None:
    etcd = an_etcd()
    with pytest.raises(NotLeadingError, match=f"{type(step).__name__} {step.member}"):
        await do(etcd, step, left=left)
    assert etcd.changes == []
    assert call


async def test_the_lease_is_checked_after_the_reads() -> None:
    etcd = an_etcd()
    members = MembershipExecutor(etcd, SEEN, lambda: 1.0 if etcd.asked else 10.0)
    with pytest.raises(NotLeadingError):
        await members.execute(Promote(C, 8, "it has caught up"))
    assert etcd.changes == []


async def test_a_change_fails_if_the_leader_no_longer_responds() -> None:
    with pytest.raises(UnreachableError):
        await do(FakeEtcd(), Remove(C, 8, "it left"))


UNHEALTHY_CLUSTER = RefusedError("orders-bbbbb", "unhealthy cluster", reason=Refusal.UNHEALTHY_CLUSTER)


@each_other_step
async def test_another_member_is_asked_if_the_leader_reports_an_unhealthy_cluster(
    step: EtcdStep, call: tuple[str, str | int]
) -> None:
    etcd = an_etcd(leader=B)
    etcd.refusal, etcd.rejecting_changes = UNHEALTHY_CLUSTER, {B}
    await do(etcd, step, observed=led_by(SEEN, B))
    assert etcd.changes == [(B, *call), (A, *call)]


@each_other_step
async def test_an_unhealthy_cluster_is_reported_after_all_members_were_asked(
    step: EtcdStep, call: tuple[str, str | int]
) -> None:
    etcd = an_etcd()
    etcd.refusal = UNHEALTHY_CLUSTER
    with pytest.raises(RefusedError, match="unhealthy cluster"):
        await do(etcd, step)
    assert etcd.changes == [(name, *call) for name in (A, B, C)]


@each_leader_step
async def test_a_change_for_the_leader_is_not_repeated_on_another_member(
    step: EtcdStep, call: tuple[str, str | int]
) -> None:
    etcd = an_etcd()
    etcd.refusal = UNHEALTHY_CLUSTER
    with pytest.raises(RefusedError, match="unhealthy cluster"):
        await do(etcd, step)
    assert etcd.changes == [(A, *call)]


@each_step
async def test_other_rejections_by_etcd_are_reported_at_once(step: EtcdStep, call: tuple[str, str | int]) -> None:
    etcd = an_etcd()
    etcd.refusal = RefusedError("orders-bbbbb", "too many learners", reason=Refusal.TOO_MANY_LEARNERS)
    with pytest.raises(RefusedError, match="too many learners"):
        await do(etcd, step)
    assert etcd.changes == [(A, *call)]
