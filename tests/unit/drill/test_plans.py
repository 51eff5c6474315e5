"""Seeds choose all kinds of drills, and only those that can be carried out."""

import pytest

from e2e.drill.plans import Backups, Export, Fate, Mistake, Objects, Plan, Step, choose, named
from e2e.drill.site import spec_of

PLANS = [choose(seed) for seed in range(2000)]


def test_a_seed_always_gives_the_same_plan():
    assert [named(str(seed)) for seed in range(100)] == PLANS[:100]


def test_an_unknown_name_is_answered_with_the_known_ones():
    with pytest.raises(ValueError, match='no drill "stale": use a number, or one of stale-volume-in-export'):
        named("stale")


def test_every_choice_occurs():
    seen = {each for p in PLANS[:200] for each in (*p.fates, *p.past, p.backups, p.mistake, p.objects, p.export)}
    assert seen == {None, *Fate, *Step, *Backups, *Mistake, *Objects, *Export}
    for flag in ("bootstrap", "maintenance", "lagging", "noticed", "is_provable"):
        assert {getattr(plan, flag) for plan in PLANS[:200]} == {True, False}


def test_the_manifest_is_often_the_minimal_one():
    assert sum(spec_of(plan).keys() == {"replicas", "version"} for plan in PLANS) > len(PLANS) / 5


def test_each_plan_has_one_or_two_disasters():
    for plan in PLANS:
        assert len({*plan.fates, plan.objects, plan.mistake} - {Fate.INTACT, Objects.KEPT, None}) in {1, 2}, plan


def test_each_plan_leaves_a_copy():
    for plan in PLANS:
        has_volume = {Fate.INTACT, Fate.PUT_BACK, Fate.NODE_DELETED} & {*plan.fates}
        is_elsewhere = plan.export or plan.backups is Backups.STREAM or Step.BACKUP in plan.past
        assert is_elsewhere or (has_volume and plan.objects is not Objects.NAMESPACE_DELETED), plan


def test_only_what_was_exported_is_put_back_and_only_an_intact_member_lags():
    for plan in PLANS:
        assert (Step.EXPORT in plan.past) == bool(plan.export or Fate.PUT_BACK in plan.fates), plan
        assert not plan.lagging or (len(plan.fates), plan.fates[0]) == (3, Fate.INTACT), plan


@pytest.mark.parametrize(
    ("plan", "expected"),
    [
        (Plan(objects=Objects.STATUS_LOST), True),
        (Plan((Fate.INTACT, Fate.NODE_DELETED, Fate.EMPTIED), objects=Objects.CLUSTER_DELETED), True),
        (Plan((Fate.INTACT, Fate.ZONE_LOST, Fate.DELETED), Backups.STREAM), False),
        (Plan((Fate.INTACT, Fate.INTACT, Fate.PUT_BACK), objects=Objects.CLUSTER_DELETED), False),
        (Plan((Fate.INTACT, Fate.INTACT, Fate.PUT_BACK), objects=Objects.STATUS_LOST), True),
        (Plan((Fate.INTACT, Fate.INTACT, Fate.PUT_BACK), objects=Objects.STATUS_LOST, lagging=True), False),
        (Plan(objects=Objects.CLUSTER_DELETED, export=Export.WITH_PODS), False),
        (Plan(backups=Backups.STREAM, objects=Objects.NAMESPACE_DELETED), False),
    ],
    ids=str,
)
def test_proof_takes_a_majority_of_original_volumes_or_a_quorum_that_kept_running(plan, expected):
    assert plan.is_provable is expected
