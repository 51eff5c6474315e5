"""One ordered list picks the disruption that happens now."""

from dataclasses import replace

import pytest

from etcd_operator.api.conditions import Action
from etcd_operator.plan import disruptions
from etcd_operator.plan.model import MoveLeader, Plan
from tests.builders import Stage, an_observation
from tests.unit.plan.decide import cluster_state

STATE = cluster_state(an_observation(Stage.STABLE))
WAITS = Plan(Action.ADD_MEMBER, "waits", STATE.record)
ACTS = replace(WAITS, steps=(MoveLeader("a", 1, "first"),))
LATER = replace(WAITS, steps=(MoveLeader("b", 2, "later"),))
UNDER_WAY = replace(WAITS, under_way=True)


@pytest.mark.parametrize(
    ("proposed", "chosen"),
    [
        ([None, None], []),
        ([None, LATER], [LATER]),
        ([ACTS, LATER], [ACTS]),
        ([WAITS, ACTS, LATER], [WAITS, ACTS]),
        ([UNDER_WAY, LATER], [UNDER_WAY]),
    ],
)
def test_the_first_proposal_that_acts_or_is_under_way_wins(proposed, chosen, monkeypatch):
    monkeypatch.setattr(disruptions, "DISRUPTIONS", [lambda _, plan=plan: plan for plan in proposed])
    assert disruptions.disruptions(replace(STATE)) == chosen  # a copy, because the result is cached for each state
