"""Scenarios in namespaces that limit Pods: the quota follows the limit, and no member stops for a rejected Pod."""

from datetime import timedelta

from etcd_operator.api.conditions import BlockReason
from etcd_operator.resources import admitted
from etcd_operator.resources.kinds import Kind
from tests.simulation import events, membership, outcomes, rollouts, triggers
from tests.simulation.invariants import require
from tests.simulation.scenario import NAMESPACE, Event, Scenario

_SERVING = triggers.receives_traffic(3)


def _limit_range(world):
    world.server.memory_limit = "512Mi"


def _three_pods(world):
    world.server.limits[Kind.POD] = 3


def _memory(limit, *, when):
    return events.change(
        f"the memory limit changes to {limit}", {"resources": {"limits": {"memory": limit}}}, when=when
    )


def _quota(mebibytes, *warnings):
    """Return a check that all members are healthy with this quota, and that the status has these warnings."""

    def end(world):
        outcomes.healthy(3)(world)
        quotas = {admitted.quota(pod["spec"]) for pod in world.server.list(Kind.POD)}
        require(world, quotas == {mebibytes * 2**20}, f"the quotas are {quotas}")
        found = tuple(each["reason"] for each in world.status.get("warnings", ()))
        require(world, found == warnings, f"the warnings are {found}")

    return end


def _nothing_stops(world):
    outcomes.blocked(BlockReason.REJECTED_BY_KUBERNETES)(world)
    require(world, _SERVING(world), "a member has lost its clients")
    outcomes.same_pods(world)


def _hold_claims(world):
    for name in world.members:
        world.server.patch(Kind.CLAIM, NAMESPACE, name, {"metadata": {"finalizers": ["example.com/keep"]}})


ALL = (
    Scenario(
        "another controller's finalizer holds the claims of removed members",
        outcomes.blocked(BlockReason.STALLED),
        script=(
            Event("the claims get a finalizer", _SERVING, _hold_claims),
            membership.resized(1, when=triggers.settled),
        ),
        disturbed_after=2,
        settle_time=timedelta(seconds=120),
    ),
    Scenario("a LimitRange limits the memory of a new cluster", _quota(256), before=_limit_range),
    Scenario(
        "a LimitRange appears, and the members restart",
        _quota(3840, "MemoryLimitTooLow"),
        script=(Event("a LimitRange appears", _SERVING, _limit_range), rollouts.snapshots(500, when=triggers.settled)),
        disturbed_after=2,
    ),
    Scenario(
        "a LimitRange rejects the next Pods",
        _nothing_stops,
        script=(Event("a LimitRange appears", _SERVING, _limit_range), _memory("1Gi", when=triggers.settled)),
        disturbed_after=2,
    ),
    Scenario(
        "members restart within a ResourceQuota that is used up",
        _quota(512),
        script=(_memory("1Gi", when=_SERVING),),
        before=_three_pods,
        disturbed_after=1,
    ),
)
