"""What waits while other clusters use up the operator's limit on defragmentations and rotations, and what doesn't."""

from dataclasses import replace
from datetime import timedelta

import pytest

from etcd_operator.controllers.probe import is_stable
from etcd_operator.plan.model import KeepCA
from etcd_operator.resources.kinds import Kind
from tests.builders import MEMBERS, NOW, Stage, an_observation, not_responding, without
from tests.unit.plan.decide import decide
from tests.unit.plan.maintained import CALM, MI, A, all_report, recorded
from tests.unit.plan.rotating import asked, ca_changes, ca_of, in_stage, seen, settled, written
from tests.unit.plan.test_ca import hibernated
from tests.unit.plan.test_defragmentation import COMPACTED, FRAGMENTED, FULL, ROUND, annotated
from tests.unit.plan.test_stalls import later, stall

STABLE = an_observation(Stage.STABLE)


def behind_others(observed):
    return replace(observed, limit_reached=10)


@pytest.mark.parametrize(
    ("observed", "what"),
    [
        (FRAGMENTED, "defragmentation"),
        (annotated(FRAGMENTED, "1"), "defragmentation"),
        (recorded(FRAGMENTED, round=ROUND), "defragmentation"),
        (asked(STABLE), "rotation"),
        (settled(in_stage(1)), "rotation"),
    ],
)
def test_routine_work_waits_and_says_so(observed, what):
    plan = decide(behind_others(observed))
    assert (plan.action, plan.queued, plan.steps) == ("WaitForMaintenance", True, ())
    assert plan.record == observed.cluster.record
    assert plan.message.startswith(f"the {what} is waiting: other clusters come first")
    assert decide(observed).action in {"Defragment", "UpdateCAs"}


@pytest.mark.parametrize(
    "observed",
    [
        CALM,
        FULL,
        COMPACTED,
        all_report(CALM, db_size=950 * MI, db_size_in_use=100 * MI),
        without(FRAGMENTED, Kind.POD, A),
        without(asked(STABLE), Kind.POD, A),
        hibernated(asked(STABLE)),
    ],
)
def test_repairs_and_urgent_work_do_not_wait(observed):
    assert decide(behind_others(observed)) == decide(observed)


def test_the_rotation_of_a_ca_that_is_about_to_expire_does_not_wait():
    observed = written(replace(asked(STABLE), at=ca_of(STABLE).expires_at - timedelta(days=6)))
    assert ca_changes(behind_others(observed)) == ca_changes(observed)
    assert not decide(behind_others(observed)).queued


def test_a_queued_defragmentation_does_not_hide_the_wait_of_a_rotation():
    rotating = all_report(in_stage(1, asked(CALM)), db_size=600 * MI, db_size_in_use=100 * MI)
    observed = behind_others(seen(rotating, handshakes={}))
    plan = decide(observed)
    assert (plan.action, plan.queued, plan.steps) == ("UpdateCAs", True, ())
    assert not is_stable(observed, plan)


@pytest.mark.parametrize(
    ("observed", "action"),
    [
        (not_responding(CALM, MEMBERS[2]), "WaitForMembers"),
        (not_responding(CALM, *MEMBERS[:3]), "WaitForMembers"),
        (not_responding(annotated(FRAGMENTED, "1"), MEMBERS[2]), "WaitForMaintenance"),
    ],
)
def test_a_queued_rotation_does_not_hide_an_unreachable_member(observed, action):
    queued = behind_others(asked(observed))
    plan = decide(queued)
    assert (plan.action, plan.queued) == (action, True)
    assert plan.message.startswith(decide(observed).message)
    assert "the operator can't reach" in stall(later(queued, 60))


def test_the_copy_of_the_client_ca_does_not_wait_for_the_queue():
    plan = decide(behind_others(replace(FRAGMENTED, kept_cas={})))
    assert ([type(step) for step in plan.steps], plan.queued) == ([KeepCA], True)


def test_a_long_wait_in_the_queue_is_no_stall():
    observed = behind_others(FRAGMENTED)
    plan = decide(observed)
    since = (NOW - timedelta(hours=5)).isoformat()
    status = {"sizing": {}, "plan": {"action": plan.action, "message": plan.message, "unchangedSince": since}}
    assert decide(replace(observed, cluster=replace(observed.cluster, status=status))) == plan
