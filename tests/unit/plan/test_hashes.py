"""The claim of a member that leaves is deleted only if the members that stay were shown to have the same data."""

from dataclasses import replace
from datetime import timedelta

import pytest

from etcd_operator.observation.findings import Comparison
from etcd_operator.record import PendingCleanup, Removal, RemovalCause
from etcd_operator.record.maintenance import HashCheck
from etcd_operator.status.warnings import warnings
from tests.builders import (
    NOW,
    a_claim,
    a_member,
    having,
    listing,
    not_responding,
    not_serving_clients,
    with_record,
    with_status,
)
from tests.unit.plan.decide import decide, steps_of, with_state
from tests.unit.plan.maintained import AGREED, CALM, A, B, C, D, changed, found, recorded

SHRINKING = {
    "with maintenance": changed(CALM, replicas=1),
    "without maintenance": recorded(changed(CALM, replicas=1, maintenance=None), hashes=HashCheck()),
}


KEPT = (PendingCleanup(B, retain_volume=True),)


def after(observed):
    """Return `observed` with the record that the next plan saves."""
    return replace(observed, cluster=replace(observed.cluster, record=decide(observed).record))


def with_result(observed, groups=(), failure=""):
    comparison = Comparison(observed.cluster.record.maintenance.hashes, groups, failure)
    return after(found(observed, comparison=comparison))


def cleanup_after_removal(observed):
    return decide(listing(not_responding(observed, B), a_member(A), a_member(C))).record.pending_cleanup


@pytest.fixture(params=SHRINKING.values(), ids=SHRINKING.keys())
def chosen(request):
    observed = after(request.param)
    assert observed.cluster.record.removing.member == B
    return observed


def test_the_hashes_are_compared_before_the_member_loses_its_clients(chosen):
    assert steps_of(decide(chosen)) == {"compare all"}
    assert decide(not_serving_clients(chosen, C)).steps == ()


def test_the_claim_is_deleted_if_all_voters_agree(chosen):
    agreed = with_result(chosen, ((A, B, C),))
    assert steps_of(decide(agreed)) == {f"patch Pod {B}"}
    assert cleanup_after_removal(agreed) == (PendingCleanup(B, retain_volume=False),)


def test_an_agreement_without_a_member_that_stays_proves_nothing(chosen):
    assert cleanup_after_removal(with_result(chosen, ((A, B),))) == KEPT


def test_a_removal_that_an_earlier_release_has_saved_is_no_proof():
    saved = with_record(SHRINKING["without maintenance"], removing=Removal(B, RemovalCause.SCALE_DOWN, ""))
    assert steps_of(decide(saved)) == {"compare all"}
    assert cleanup_after_removal(saved) == KEPT


def test_the_claim_is_kept_without_a_comparison_if_the_crd_would_drop_its_result(chosen):
    outdated = with_status(chosen, {"plan": {}})
    assert steps_of(decide(outdated)) == {f"patch Pod {B}"}
    assert cleanup_after_removal(outdated) == KEPT


@pytest.mark.parametrize("days", [8, -1])
def test_a_proof_expires(chosen, days):
    agreed = with_result(chosen, ((A, B, C),))
    later = replace(agreed, at=NOW + timedelta(days=days))
    assert "compare all" in steps_of(decide(later))
    assert cleanup_after_removal(later) == KEPT
    removed = after(listing(not_responding(agreed, B), a_member(A), a_member(C)))
    assert decide(replace(removed, at=later.at)).record.pending_cleanup == KEPT


def test_the_member_leaves_and_its_claim_is_kept_if_the_comparison_fails(chosen):
    failed = with_result(chosen, failure="compacted")
    assert steps_of(decide(failed)) == {f"patch Pod {B}"}
    assert cleanup_after_removal(failed) == KEPT


def test_no_good_member_leaves_if_the_hashes_differ(chosen):
    assert after(with_result(chosen, ((B, C), (A,)))).cluster.record.removing is None


def test_an_earlier_failure_does_not_excuse_the_comparison():
    observed = recorded(SHRINKING["with maintenance"], hashes=replace(AGREED, failure="compacted"))
    assert after(observed).cluster.record.maintenance.hashes.failure == ""


def test_the_claim_of_a_member_that_is_only_down_is_kept():
    assert cleanup_after_removal(after(not_responding(SHRINKING["without maintenance"], B))) == KEPT


def test_a_pending_deletion_is_called_off_when_the_members_differ():
    pending = with_record(having(CALM, a_claim(D)), pending_cleanup=(PendingCleanup(D, retain_volume=False),))
    assert steps_of(decide(pending)) == {f"delete PersistentVolumeClaim {D}"}
    differ = recorded(pending, hashes=replace(AGREED, unchecked=(A,)))
    assert decide(differ).record.pending_cleanup == (PendingCleanup(D, retain_volume=True),)


def unused_volumes(observed):
    return "".join(each.message for each in warnings(observed) if each.reason == "UnusedVolumes")


def test_the_status_says_why_a_claim_is_kept():
    kept = having(CALM, a_claim(D))
    assert f"{D} is kept: the operator couldn't verify that the remaining members have the same data" in unused_volumes(
        kept
    )
    assert "differs" in unused_volumes(with_state(kept, D, "Damaged"))


def test_deleting_a_kept_claim_is_not_advised_while_it_may_be_needed():
    kept = having(CALM, a_claim(D))
    assert not unused_volumes(not_responding(kept))
    assert not unused_volumes(recorded(kept, hashes=replace(AGREED, groups=((A, B), (C,)))))
    assert not unused_volumes(with_record(CALM, voters=(A, B)))
