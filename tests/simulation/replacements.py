"""Scenarios in which healthy members are replaced: on request, or to spread them better."""

from etcd_operator.api.conditions import BlockReason
from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.ownership import REPLACE
from tests.simulation import events, outcomes
from tests.simulation.invariants import require
from tests.simulation.maintenance import is_calm
from tests.simulation.nodes import ZONES
from tests.simulation.scenario import NAME, NAMESPACE, Event, Scenario, nothing, spec
from tests.simulation.triggers import at_once, has_learner, settled
from tests.spec import maintenance_settings


def request(number, *, when=is_calm):
    """A user asks for the replacement of a member. None withdraws the request."""

    def do(world):
        annotations = {REPLACE: None if number is None else world.members[number]}
        world.server.patch(Kind.CLUSTER, NAMESPACE, NAME, {"metadata": {"annotations": annotations}})

    return Event(f"a user asks to replace member {number}", when, do)


def cordon_all_but(*names):
    """Return a function that cordons all other nodes."""

    def do(world):
        for name in sorted(ZONES.keys() - {*names}):
            world.nodes.cordon(name)

    return do


def _nodes_return(*, room):
    """The cordoned nodes come back, with room for this number of Pods."""

    def do(world):
        events.every_node_on(when=at_once).do(world)
        for name in sorted(ZONES.keys() - {"node-0"}):
            world.server.patch(Kind.NODE, "", name, {"status": {"allocatable": {"pods": room}}}, status=True)

    return Event(f"the other nodes return with room for {room} Pods", is_calm, do)


def _nodes(world):
    return {world.server.get(Kind.POD, NAMESPACE, name)["spec"]["nodeName"] for name in world.members}


def _requested_has_left(members):
    def end(world):
        outcomes.replaced(1, members=members)(world)
        name = world.cluster["metadata"]["annotations"][REPLACE]
        require(world, name not in world.members, f"another member was replaced instead of {name}")

    return end


def _spread(world):
    outcomes.replaced(2)(world)
    require(world, len(_nodes(world)) == 3, f"the members run on {_nodes(world)}")


def _stays(*, attempts, words):
    """Return a check: the first members still share their node, and the warning says why."""

    def end(world):
        outcomes.replaced(attempts)(world)
        require(world, not world.history.removed, f"{world.history.removed} were removed from etcd")
        said = [each["message"] for each in world.status["warnings"] if each["reason"] == "UnevenSpread"]
        require(world, any(words in each for each in said), f"the warning is {said}")

    return end


def _waits_for_a_node(world):
    found = [each["reason"] for each in world.status["plan"]["blocked"]]
    require(world, found == [BlockReason.UNSCHEDULABLE], f"blocked by {found}")
    require(world, len(world.members) == 3 and not world.history.removed, "a member has left without a replacement")


def _scenario(name, end, *script, before=nothing, disturbed=True, **change):
    return Scenario(name, end, spec(change), script, before, disturbed_after=len(script) + (not disturbed))


def _crowded(name, end, *script, disturbed=True, **settings):
    maintenance = maintenance_settings(**{"rebalance": True, **settings})
    return _scenario(name, end, *script, before=cordon_all_but("node-0"), disturbed=disturbed, maintenance=maintenance)


_NO_NODE = Event("all nodes are cordoned", is_calm, cordon_all_but())
_DAY = events.time_passes(1, when=settled)
_NIGHT = {"schedule": "0 2 * * *", "duration": "3h", "timeZone": "Etc/UTC"}

ALL = (
    _scenario("a member is replaced on request", _requested_has_left(3), request(0)),
    _scenario("the only member is replaced on request", _requested_has_left(1), request(0), replicas=1),
    _scenario("a requested replacement finds no node", _waits_for_a_node, _NO_NODE, request(0), disturbed=False),
    _scenario(
        "a replacement is cancelled",
        outcomes.healthy(3),
        request(0),
        request(None, when=has_learner),
        disturbed=False,
    ),
    _crowded("members are rebalanced", _spread, _nodes_return(room=10), _DAY),
    _crowded(
        "rebalancing finds no better node, and tries once",
        _stays(attempts=1, words="which is no better"),
        _nodes_return(room=0),
        _DAY,
        events.operator_stops(when=settled),
        events.operator_starts(when=at_once),
        _DAY,
        _DAY,
    ),
    _crowded(
        "rebalancing waits for its window",
        _stays(attempts=0, words="in the maintenance window"),
        _nodes_return(room=10),
        _DAY,
        window=_NIGHT,
        disturbed=False,
    ),
    _crowded(
        "rebalancing is off",
        _stays(attempts=0, words="Set maintenance.rebalance"),
        _nodes_return(room=10),
        _DAY,
        rebalance=False,
        disturbed=False,
    ),
)
