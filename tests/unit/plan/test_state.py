"""Cluster membership as etcd reports it."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

import pytest

from etcd_operator.observation import Unknown
from etcd_operator.plan.state import read_membership
from etcd_operator.record import PendingCleanup
from etcd_operator.resources.kinds import Kind
from tests.builders import (
    MEMBERS,
    Stage,
    a_member,
    a_pod,
    an_observation,
    having,
    led_by,
    listing,
    not_responding,
    not_serving_clients,
    reporting,
    with_learner,
    with_record,
    without,
)
from tests.unit.plan.decide import cluster_state

if TYPE_CHECKING:
    from etcd_operator.observation import Observation
    from etcd_operator.plan.state import Membership

STABLE = an_observation(Stage.STABLE)
A, B, C, D = MEMBERS[:4]
LISTED = tuple(a_member(name) for name in (A, B, C))


def read(observed: Observation) -> Membership:
    """Return the membership, which must be known."""
    found = read_membership(cluster_state(observed))
    assert found is not None
    return found


@pytest.mark.parametrize(
    "observed", [not_responding(STABLE), an_observation(Stage.HEALTHY)], ids=["no member list", "not bootstrapped"]
)
def test_membership_is_unknown_before_bootstrap_or_without_a_member_list(observed: Observation) -> None:
    assert read_membership(cluster_state(observed)) is None


def test_voters_that_report_the_id_that_etcd_lists_are_healthy() -> None:
    found = read(STABLE)
    assert found.in_quorum == {A, B, C}
    assert (found.size, found.leader, found.unmanaged) == (3, A, ())
    assert set(found.voters) == set(found.entries) == {A, B, C}


def test_a_healthy_member_whose_pod_is_stopping_does_not_count_as_remaining() -> None:
    found = read(having(STABLE, a_pod(C, deleting=True)))
    assert set(found.in_quorum) == {A, B, C}
    assert set(found.remaining) == {A, B}


def test_a_healthy_member_without_a_pod_counts_as_remaining() -> None:
    assert set(read(without(STABLE, Kind.POD, C)).remaining) == {A, B, C}


def test_a_member_that_does_not_respond_is_a_voter_but_not_healthy() -> None:
    found = read(not_responding(STABLE, C))
    assert found.in_quorum == {A, B}
    assert found.size == 3


def test_a_voter_whose_reads_work_is_healthy_before_it_serves_clients() -> None:
    found = read(not_serving_clients(STABLE, A))
    assert found.in_quorum == found.remaining == {A, B, C}
    assert found.serving == {B, C}
    assert found.leader is None


def test_the_metrics_port_does_not_count_if_a_member_responds_to_clients() -> None:
    observed = reporting(STABLE, C, member_id=1)
    views = {**observed.etcd.views, C: replace(observed.etcd.views[C], reads_ok=True)}
    assert read(replace(observed, etcd=replace(observed.etcd, views=views))).in_quorum == {A, B}


def test_a_member_that_never_started_is_not_healthy_although_its_reads_work() -> None:
    observed = not_serving_clients(listing(STABLE, *LISTED[:2], a_member(C, started=False)), C)
    assert read(observed).in_quorum == {A, B}
    assert not read(observed).reads_ok


def test_a_member_whose_reads_work_has_caught_up() -> None:
    found = read(not_serving_clients(STABLE, C))
    assert found.caught_up(C)
    assert not read(not_responding(STABLE, C)).caught_up(C)


def test_a_member_that_reaches_no_quorum_is_not_healthy() -> None:
    alone = replace(STABLE.etcd.views[C], agreed=Unknown("no leader"))
    observed = replace(STABLE, etcd=replace(STABLE.etcd, views={**STABLE.etcd.views, C: alone}))
    assert read(observed).in_quorum == {A, B}


def test_a_member_that_does_not_report_its_id_is_not_healthy() -> None:
    mute = replace(STABLE.etcd.views[C], status=Unknown("no answer"))
    observed = replace(STABLE, etcd=replace(STABLE.etcd, views={**STABLE.etcd.views, C: mute}))
    assert read(observed).in_quorum == {A, B}


def test_a_member_that_reports_another_members_id_is_not_healthy() -> None:
    assert read(reporting(STABLE, C, member_id=a_member(B).id)).in_quorum == {A, B}


def test_a_pod_that_responds_is_no_member_unless_etcd_lists_it() -> None:
    found = read(listing(STABLE, *LISTED[:2]))
    assert set(found.statuses) == {A, B}
    assert (found.size, set(found.in_quorum)) == (2, {A, B})


def test_a_learner_does_not_count_toward_the_quorum() -> None:
    found = read(with_learner(with_record(STABLE, joining=(D,)), D))
    assert (set(found.learners), found.size, set(found.in_quorum)) == ({D}, 3, {A, B, C})
    assert set(found.entries) == {A, B, C, D}


def test_an_unrecorded_learner_with_an_address_of_this_cluster_is_managed() -> None:
    found = read(with_learner(STABLE, D))
    assert (set(found.learners), found.unmanaged) == ({D}, ())


def test_an_unrecorded_voter_is_unmanaged_and_counts_as_a_voter() -> None:
    found = read(listing(STABLE, *LISTED, a_member(D)))
    assert [entry.name for entry in found.unmanaged] == [D]
    assert found.size == 4
    assert set(found.voters) == {A, B, C}


def test_a_voter_whose_cleanup_is_pending_is_managed() -> None:
    given_up = with_record(STABLE, pending_cleanup=(PendingCleanup(D, retain_volume=False),))
    found = read(listing(given_up, *LISTED, a_member(D)))
    assert (set(found.voters), found.unmanaged) == ({A, B, C, D}, ())


def test_a_joining_member_that_already_votes_is_managed() -> None:
    found = read(listing(with_record(STABLE, joining=(D,)), *LISTED, a_member(D)))
    assert (set(found.voters), found.unmanaged) == ({A, B, C, D}, ())


@pytest.mark.parametrize(("learner", "size"), [(True, 3), (False, 4)])
def test_a_member_with_another_address_is_unmanaged_and_counts_if_it_votes(*, learner: bool, size: int) -> None:
    unmanaged = replace(a_member("guest", learner=learner), peer_urls=("https://10.0.0.9:2380",))
    found = read(listing(STABLE, *LISTED, unmanaged))
    assert found.unmanaged == (unmanaged,)
    assert found.size == size


def test_the_leader_is_the_healthy_voter_that_reports_itself_as_leader() -> None:
    assert read(led_by(STABLE, B)).leader == B
    assert read(not_responding(led_by(STABLE, B), B)).leader is None


def test_the_leader_is_unknown_while_no_voter_reports_itself_as_leader() -> None:
    assert read(led_by(STABLE, D)).leader is None


@pytest.mark.parametrize(("applied", "caught_up"), [(1000, True), (900, True), (899, False), (0, False)])
def test_a_member_has_caught_up_with_nine_tenths_of_the_leaders_log(applied: int, *, caught_up: bool) -> None:
    observed = reporting(reporting(STABLE, A, raft_applied_index=1000), B, raft_applied_index=applied)
    assert read(observed).caught_up(B) is caught_up


def test_a_member_that_does_not_respond_has_not_caught_up() -> None:
    found = read(not_responding(STABLE, B))
    assert found.applied(B) == 0
    assert not found.caught_up(B)


def test_no_member_has_caught_up_while_the_leader_is_unknown() -> None:
    assert not read(led_by(STABLE, D)).caught_up(A)
