"""A cluster has bootstrapped when a quorum lists exactly its first members. Its ID is recorded once."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

import pytest

from etcd_operator.api.conditions import BlockReason
from etcd_operator.plan.model import Delete
from etcd_operator.record import PendingCleanup
from tests.builders import (
    CLUSTER_ID,
    MEMBERS,
    Stage,
    a_member,
    a_spec,
    an_observation,
    listing,
    not_responding,
    with_record,
    with_spec,
)
from tests.unit.plan.decide import decide

if TYPE_CHECKING:
    from etcd_operator.etcd.client import Member


def test_the_cluster_id_is_recorded_before_any_step_runs() -> None:
    plan = decide(an_observation(Stage.HEALTHY))
    assert plan.record.cluster_id == CLUSTER_ID
    assert plan.record.voters == MEMBERS[:3]
    assert plan.steps == ()
    assert plan.requeue_after == 0


def test_a_cluster_bootstraps_although_one_member_has_not_started() -> None:
    observed = not_responding(an_observation(Stage.HEALTHY), MEMBERS[2])
    late = a_member(MEMBERS[2], started=False)
    observed = listing(observed, a_member(MEMBERS[0]), a_member(MEMBERS[1]), late)
    assert decide(observed).record.bootstrapped


def test_a_cluster_without_tls_bootstraps() -> None:
    spec = a_spec(tls={"client": "Off", "peer": "Off"})
    assert decide(an_observation(Stage.HEALTHY, spec=spec)).record.bootstrapped


def test_a_cluster_has_not_bootstrapped_while_no_member_responds() -> None:
    assert not decide(an_observation(Stage.STARTED)).record.bootstrapped


OTHER = a_member("orders-zzzzz")
A, B, C = (a_member(name) for name in MEMBERS[:3])


@pytest.mark.parametrize(
    "members",
    [(A, B), (A, B, C, OTHER), (A, B, OTHER), (OTHER,)],
    ids=["one is missing", "one is unknown", "one is missing and one unknown", "only one, which is unknown"],
)
def test_a_cluster_has_not_bootstrapped_if_etcd_lists_other_members(members: tuple[Member, ...]) -> None:
    assert not decide(listing(an_observation(Stage.HEALTHY), *members)).record.bootstrapped


def test_members_of_an_abandoned_bootstrap_are_not_taken_for_the_new_cluster() -> None:
    abandoned = tuple(PendingCleanup(name, retain_volume=False) for name in MEMBERS[:3])
    observed = with_record(an_observation(Stage.HEALTHY), voters=MEMBERS[3:6], pending_cleanup=abandoned)
    plan = decide(observed)
    assert not plan.record.bootstrapped
    assert plan.blocked == ()


def test_a_recorded_cluster_id_never_changes() -> None:
    observed = listing(an_observation(Stage.STABLE), A, B, C, cluster_id=CLUSTER_ID + 1)
    assert decide(observed).record.cluster_id == CLUSTER_ID


def test_the_version_that_runs_is_recorded_at_bootstrap() -> None:
    observed = with_record(an_observation(Stage.HEALTHY), target_version="3.7.5", previous_version="3.5.37")
    record = decide(observed).record
    assert (record.target_version, record.previous_version) == ("3.6.18", None)
    unanswered = replace(observed, etcd=replace(observed.etcd, views={}))
    assert decide(unanswered).record.target_version == "3.7.5"


@pytest.mark.parametrize("replicas", [0, 1, 5])
def test_the_cluster_id_is_recorded_even_if_replicas_has_changed(replicas: int) -> None:
    plan = decide(with_spec(an_observation(Stage.HEALTHY), replicas=replicas))
    assert plan.record.cluster_id == CLUSTER_ID
    assert (plan.record.voters, plan.record.pending_cleanup, plan.steps) == (MEMBERS[:3], (), ())


def test_an_unreachable_cluster_with_a_leader_is_not_bootstrapped_again() -> None:
    observed = with_spec(not_responding(an_observation(Stage.HEALTHY)), replicas=5)
    plan = decide(observed)
    assert plan.record == observed.cluster.record
    assert not any(isinstance(step, Delete) for step in plan.steps)
    (block,) = plan.blocked
    assert (block.action, block.reason) == ("resize to 5 members", BlockReason.NO_QUORUM)
    assert block.message.startswith("3 members have bootstrapped, but none responds to the operator")
    assert decide(with_spec(observed, replicas=3)).blocked == ()
