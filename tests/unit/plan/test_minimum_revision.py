"""A volume from an earlier time doesn't vote."""

from dataclasses import replace
from datetime import timedelta

import pytest

from etcd_operator.api.times import timestamp
from etcd_operator.observation import Cause, Problem
from etcd_operator.plan.facts.minimum_revision import minimum_revision, minimum_revision_texts
from etcd_operator.record import Rollback
from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.secret import MINIMUM_REVISION, MINIMUM_REVISION_AT
from etcd_operator.startcheck.check import MINIMUM_REVISION_VARIABLE, too_old, verdict_of
from tests.builders import NOW, having, not_responding, with_data, with_record, without
from tests.unit.plan.decide import cluster_state, created_body, decide
from tests.unit.plan.maintained import CALM, A, B, C, changed, found

ACCEPTED = Rollback(100, C, 90, NOW, behind=(A, B), accepted_at=NOW)


def saved(observed, *members, minutes=10):
    data = {MINIMUM_REVISION: b"100", MINIMUM_REVISION_AT: timestamp(NOW - timedelta(minutes=minutes)).encode()}
    return having(observed, *(with_data(observed.secrets[name], data) for name in members))


def refused(observed, *members):
    problem = Problem(Cause.DATA_LOST, "from an earlier time", revision=90)
    return having(
        saved(observed, *members), *(replace(CALM.pods[name], running=False, problem=problem) for name in members)
    )


@pytest.mark.parametrize(
    ("observed", "written"),
    [
        (CALM, "200"),
        (saved(CALM, A), None),
        (saved(CALM, A, minutes=60), "200"),
        (changed(CALM, maintenance=None), None),
        (with_record(changed(saved(CALM, A), maintenance=None), rollback=ACCEPTED), "0"),
    ],
    ids=["first", "recent", "hourly", "no maintenance", "accepted rollback"],
)
def test_the_secret_gets_a_revision_that_is_on_disk(observed, written):
    state = cluster_state(found(observed, on_disk={A: 200}))
    assert minimum_revision_texts(state, A).get(MINIMUM_REVISION) == written


def test_each_new_pod_runs_the_start_check_with_it():
    (check,) = created_body(decide(without(not_responding(CALM, B), Kind.POD, B)), "Pod", B)["spec"]["initContainers"]
    assert [each["name"] for each in check["env"]] == [MINIMUM_REVISION_VARIABLE]


@pytest.mark.parametrize(("revision", "passes"), [(100, True), (None, True), (99, False)])
def test_the_start_check_refuses_only_a_lower_revision(revision, passes):
    verdict = too_old(A, revision, minimum=100)
    assert verdict is None if passes else verdict_of(verdict.to_json()).revision == revision


def test_with_a_quorum_the_member_is_replaced_and_its_claim_is_kept():
    record = decide(refused(not_responding(CALM, B), B)).record
    assert (record.rollback, record.removing.member, record.removing.retain_volume) == (None, B, True)


def test_without_one_the_cluster_is_rolled_back():
    rollback = decide(refused(not_responding(CALM), A, B)).record.rolled_back
    assert (rollback.expected, rollback.found, rollback.behind, rollback.held) == (100, 90, (A, B), (C,))


def test_refusals_from_before_an_acceptance_are_no_new_rollback():
    assert not decide(with_record(refused(not_responding(CALM), A, B), rollback=ACCEPTED)).record.rolled_back


def test_a_member_whose_refusal_no_longer_counts_is_not_replaced():
    assert decide(with_record(refused(not_responding(CALM, B), B), rollback=ACCEPTED)).record.removing is None


@pytest.mark.parametrize(("after", "counts"), [(None, False), ("another", False), (timestamp(ACCEPTED.since), True)])
@pytest.mark.parametrize("hours", [-3, 3])
def test_a_revision_counts_only_if_it_was_saved_after_the_acceptance_whatever_the_clock_said(after, counts, hours):
    saved = {"minimum-revision": "7", "minimum-revision-at": timestamp(NOW + timedelta(hours=hours))}
    texts = {key: text and text.encode() for key, text in (saved | {"minimum-revision-after": after}).items()}
    observed = with_record(having(CALM, with_data(CALM.secrets[A], texts)), rollback=ACCEPTED)
    assert minimum_revision(cluster_state(observed), A) == 7 * counts
