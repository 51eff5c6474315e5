"""Which revision a quorum must reach."""

from dataclasses import replace
from datetime import timedelta

import pytest

from etcd_operator.api.times import timestamp
from etcd_operator.record import Replaced, Rollback
from etcd_operator.status.last_known import HighestRevisions, LastKnownState
from tests.builders import IDENTITY, MEMBERS, NOW, Stage, an_observation, reporting, with_record, with_status

A, B, C = MEMBERS[:3]
STABLE = an_observation(Stage.STABLE)
HIGH = reporting(STABLE, C, revision=100)
LATER = NOW + timedelta(minutes=1)
ACCEPTED = Rollback(100, C, 1, since=NOW, behind=(A, B), held=(C,), accepted_at=NOW)


def expected(*observations, lease="{}", of=None):
    memory = LastKnownState()
    memory.ever.take_over(lease)
    for observed in observations:
        memory.learn(observed)
    found = memory.expected((of or observations[-1]).cluster)
    return found and found.revision


def test_it_is_the_highest_one_of_any_member():
    assert expected(HIGH, STABLE) == 100


def test_it_reaches_the_next_leader():
    ever = HighestRevisions()
    LastKnownState(ever).learn(HIGH)
    assert expected(lease=ever.text(max_bytes=1000)[0], of=STABLE) == 100


def test_the_status_has_it_if_the_lease_is_gone():
    saved = {"lastKnownRevision": {"revision": 100, "member": C, "at": timestamp(NOW)}}
    assert expected(of=with_status(STABLE, saved)) == 100


def test_that_of_a_cluster_that_a_restore_has_just_replaced_does_not_count():
    saved = {"lastKnownRevision": {"revision": 100, "member": "orders-older", "at": timestamp(NOW)}}
    restored = with_record(with_status(STABLE, saved), former_clusters=(Replaced(1, "uid", "3.6.18", 100),))
    assert expected(of=restored) is None


def test_that_of_an_earlier_release_does_not_count():
    lease = f'{{"{IDENTITY.uid}":[100,"{C}",1700000000]}}'
    assert expected(lease=lease, of=STABLE) is None
    assert expected(STABLE, lease=lease) == 1


def test_that_of_a_replaced_cluster_does_not_count():
    restored = with_record(STABLE, cluster_id=7)
    assert expected(HIGH, of=restored) is None
    assert expected(HIGH, restored) == 1


def test_an_accepted_rollback_starts_it_again_without_the_held_member():
    accepted = replace(with_record(HIGH, rollback=ACCEPTED), at=LATER)
    assert expected(HIGH, of=accepted) is None
    assert expected(HIGH, accepted) == 1
    assert expected(HIGH, accepted, reporting(accepted, A, revision=5), accepted) == 5


@pytest.mark.parametrize("hours", [-3, 3])
def test_what_an_accepted_rollback_gives_up_does_not_depend_on_the_clock(hours):
    at = NOW + timedelta(hours=hours)
    accepted = replace(with_record(HIGH, rollback=replace(ACCEPTED, accepted_at=at)), at=NOW)
    assert expected(HIGH, of=accepted) is None
    assert expected(HIGH, reporting(accepted, A, revision=5), of=accepted) == 5


def test_a_removed_member_that_still_runs_does_not_bring_back_what_was_given_up():
    accepted = with_record(HIGH, rollback=replace(ACCEPTED, held=()), voters=(A,))
    assert expected(HIGH, accepted) == 1
