"""Observations of an adoption, taken from the simulation: they have too many parts to be built by hand."""

import asyncio
from dataclasses import replace
from functools import cache

import pytest

from etcd_operator.controllers import cluster
from etcd_operator.observation import Unknown
from tests.builders import not_responding, with_record
from tests.simulation.kubernetes import merged
from tests.simulation.scenario import Scenario, nothing
from tests.simulation.source import Source
from tests.simulation.world import World
from tests.unit.plan.decide import decide

PLAIN = Source()
_LONGEST = 150


def world_with(source=PLAIN, stage="Hold", **change):
    """Return a world in which the EtcdCluster for this source has just been created."""
    scenario = Scenario("adoption", nothing, merged(source.spec(stage), change), before=source.start)
    return World.of(scenario, _loop())


@cache
def _loop():
    return asyncio.new_event_loop()


def observe(world):
    """Let the operator reconcile once, and return its observation and its plan."""
    seen, plan = [], cluster.plan

    def watched(observed, **named):
        seen.append((observed, plan(observed, **named)))
        return seen[-1][1]

    with pytest.MonkeyPatch.context() as patches:
        patches.setattr(cluster, "plan", watched)
        world.tick()
    return seen[0]


@cache
def _run(source, stage):
    """Return the reconciles so far, each with the world just before it, and the world after the last one."""
    return [], world_with(source, stage)


def _first(words, source, stage):
    moments, world = _run(source, stage)
    for number in range(_LONGEST):
        if number == len(moments):
            moments.append((world.copy(), *observe(world)))
        if words in moments[number][2].message:
            return moments[number]
    raise AssertionError(f"no plan says {words!r}: {[plan.message for *_, plan in moments]}")


def before(words, source=PLAIN, stage="Finish"):
    """Return the first observation of an undisturbed adoption whose plan has these words in its message."""
    return _first(words, source, stage)[1]


def world_before(words, source=PLAIN, stage="Finish"):
    """Return the world in which the operator is about to make that observation."""
    return _first(words, source, stage)[0].copy()


def says(observed, words):
    """Return whether the plan has these words in its message."""
    return words in decide(observed).message


def blockers(observed):
    """Return the plan's blockers as one text."""
    return "; ".join(f"{each.reason}: {each.message}" for each in decide(observed).blocked)


def with_source(observed, **changes):
    """Return `observed` with `changes` in what is known of the source."""
    return replace(observed, source=replace(observed.source, **changes))


def with_adoption(observed, **changes):
    """Return `observed` with `changes` in the record of the adoption."""
    return with_record(observed, adoption=replace(observed.cluster.record.adoption, **changes))


def with_settings(observed, **changes):
    """Return `observed` with `changes` in the parsed spec."""
    return replace(observed, cluster=replace(observed.cluster, spec=replace(observed.cluster.spec, **changes)))


def at_stage(observed, stage):
    """Return `observed` with this `adopt.stage`."""
    bootstrap = observed.cluster.spec.bootstrap
    return with_settings(observed, bootstrap=replace(bootstrap, adopt=replace(bootstrap.adopt, stage=stage)))


def listed(observed):
    """Return etcd's members."""
    assert not isinstance(observed.etcd.members, Unknown)
    return observed.etcd.members.members


def with_members(observed, members):
    """Return `observed` where etcd lists these members."""
    agreed = replace(observed.etcd.members, members=tuple(members))
    views = {
        name: view if isinstance(view.agreed, Unknown) else replace(view, agreed=agreed)
        for name, view in observed.etcd.views.items()
    }
    return replace(observed, etcd=replace(observed.etcd, views=views, members=agreed))


def with_stranger(observed, *, learner=False):
    """Return `observed` where etcd also lists a member that belongs to neither side."""
    entry = replace(listed(observed)[0], id=77, name="extra", peer_urls=("http://extra:2380",), is_learner=learner)
    return with_members(observed, (*listed(observed), entry))


def silent(observed, *names):
    """Return `observed` where these members of either side don't answer."""
    return not_responding(observed, *names)
