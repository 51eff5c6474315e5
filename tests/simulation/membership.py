"""Scenarios in which members change: the cluster is scaled, and lost members are replaced."""

from __future__ import annotations

from dataclasses import replace
from datetime import timedelta
from typing import TYPE_CHECKING

from etcd_operator.api.conditions import BlockReason
from etcd_operator.resources.kinds import Kind
from tests.simulation import events, outcomes, triggers
from tests.simulation.actual_state import actual_state
from tests.simulation.changes import Add, Remove
from tests.simulation.invariants import require
from tests.simulation.nodes import Nodes
from tests.simulation.scenario import NAME, NAMESPACE, Scenario, spec

if TYPE_CHECKING:
    from collections.abc import Callable

    from etcd_operator.kube.port import Json
    from tests.simulation.scenario import Event
    from tests.simulation.world import World

REPLACE_AFTER = timedelta(seconds=60)
SETTLE_TIME = REPLACE_AFTER + timedelta(seconds=60)
"""Longer than any delay in these scenarios."""

_REPLACE_SOON: Json = {"recovery": {"replaceAfter": "60s"}}


def resized(size: int, *, when: Callable[[World], bool] = triggers.settled) -> Event:
    """The user changes the number of members."""
    return events.change(f"replicas changes to {size}", {"replicas": size}, when=when)


def _scaled(*sizes: int, change: Json | None = None, suffix: str = "") -> Scenario:
    first, *others = sizes
    script = (resized(others[0], when=triggers.receives_traffic(first)), *(resized(size) for size in others[1:]))
    name = f"{' to '.join(map(str, sizes))}{suffix}"
    wanted = spec({"replicas": first, **(change or {})})
    return Scenario(name, outcomes.healthy(sizes[-1]), wanted, script, disturbed_after=len(script))


SCALED = (
    # An operator that crashes after it has added a member to etcd must still bring that member up.
    _scaled(3, 5),
    _scaled(5, 3),
    _scaled(1, 3),
    _scaled(3, 1),
    _scaled(1, 3, 1, 3),
    _scaled(3, 5, 3, 5),
    _scaled(3, 5, change={"tls": {"client": "Off", "peer": "Off"}}, suffix=" without TLS"),
)


def _with_images(suffix: str, count: int) -> Scenario:
    def have(world: World) -> None:
        world.nodes.add_image("example.com/etcd:v3.6.18", *sorted(world.nodes.power)[:count])

    return replace(_scaled(3, 5, suffix=suffix), before=have)


PULLED = (
    _with_images(" when every node has the image", 5),
    _with_images(" when only the members' nodes have the image", 3),
)


KEPT = Scenario(
    "3 to 5 to 3 to 5, whenScaled Retain",
    outcomes.healthy(5, kept=2),
    spec({"storage": {"whenScaled": "Retain"}}),
    (resized(5, when=triggers.receives_traffic(3)), resized(3), resized(5)),
    disturbed_after=2,
)


def _healed(name: str, loss: Event, *later: Event, end: Callable[[World], None] | None = None) -> Scenario:
    return Scenario(
        name,
        end or outcomes.replaced(1),
        spec(_REPLACE_SOON),
        (loss, *later),
        disturbed_after=1 + len(later),
        settle_time=SETTLE_TIME,
    )


def _nodes_off(*numbers: int) -> tuple[Event, ...]:
    return tuple(
        events.on_node_of(number, "is off", Nodes.power_off, when=triggers.receives_traffic(3)) for number in numbers
    )


HEALED = (
    _healed("Pod and claim of a member deleted", events.delete_with_claims(0, when=triggers.receives_traffic(3))),
    _healed("a volume is lost", events.claims_lost(0, when=triggers.receives_traffic(3))),
    _healed("a member's log is corrupt", events.damage(0, when=triggers.receives_traffic(3))),
    _healed(
        "a volume with another member's data", events.copy_data(0, with_data_of=1, when=triggers.receives_traffic(3))
    ),
    _healed("a node is permanently off", *_nodes_off(0)),
    _healed(
        "a node is off until its member has been replaced", *_nodes_off(0), events.every_node_on(when=triggers.replaced)
    ),
    _healed("a node is deleted", events.on_node_of(0, "is deleted", Nodes.remove, when=triggers.receives_traffic(3))),
    _healed(
        "a node and its member are cut off until the member has been replaced",
        events.on_node_of(0, "is cut off", Nodes.cut_off, when=triggers.receives_traffic(3), apart=True),
        events.every_node_on(when=triggers.replaced),
    ),
)


def _on_separate_nodes(world: World) -> None:
    """Require that the new member runs on the node of the member that it has replaced."""
    outcomes.replaced(1)(world)
    nodes = [pod["spec"]["nodeName"] for pod in world.server.list(Kind.POD)]
    require(world, len(set(nodes)) == len(nodes), f"members share a node while another is free: {nodes}")


APART = Scenario(
    "a member is replaced when each of three nodes has one",
    _on_separate_nodes,
    spec(_REPLACE_SOON),
    (events.damage(1, when=triggers.receives_traffic(3)),),
    before=lambda world: world.nodes.replace_all("node-0", "node-1", "node-2", room=10),
    disturbed_after=1,
    settle_time=SETTLE_TIME,
)


REBOOT = Scenario(
    "a node is off and comes back in time",
    outcomes.replaced(0),
    spec(_REPLACE_SOON),
    (*_nodes_off(0), events.every_node_on(when=triggers.after(timedelta(seconds=30)))),
    disturbed_after=1,
    settle_time=SETTLE_TIME,
)


def _waits_for_quorum(world: World) -> None:
    outcomes.without_quorum(3, lost=1, reason=BlockReason.NO_QUORUM)(world)


NODE_NOT_REPORTING = Scenario(
    "a node stops reporting to Kubernetes, but its member serves",
    outcomes.untouched,
    spec(_REPLACE_SOON),
    (events.on_node_of(0, "stops reporting to Kubernetes", Nodes.cut_off, when=triggers.receives_traffic(3)),),
    disturbed_after=1,
    settle_time=SETTLE_TIME,
)

PAUSED = Scenario(
    "3 to 5, paused while a learner is syncing, then resumed",
    outcomes.healthy(5),
    script=(
        resized(5, when=triggers.receives_traffic(3)),
        events.change("paused", {"paused": True}, when=triggers.has_learner),
        events.change("resumed", {"paused": False}, when=triggers.settled),
    ),
    disturbed_after=2,
)

NO_QUORUM = (
    _healed("two nodes are off", *_nodes_off(0, 1), end=_waits_for_quorum),
    _healed(
        "two nodes are off and come back",
        *_nodes_off(0, 1),
        events.every_node_on(when=triggers.settled),
        end=outcomes.healthy(3),
    ),
    Scenario(
        "Pods and claims of two members deleted while the third member lags behind",
        outcomes.reports_last_revision,
        spec(_REPLACE_SOON),
        (
            events.cut_off(0, when=triggers.receives_traffic(3)),
            events.delete_with_claims(1, 2, when=triggers.receives_traffic(3)),
            events.connect(when=triggers.settled),
        ),
        disturbed_after=2,
        settle_time=SETTLE_TIME,
    ),
    Scenario(
        "Pods and claims of all members deleted",
        outcomes.reports_last_revision,
        spec(_REPLACE_SOON),
        (events.delete_with_claims(0, 1, 2, when=triggers.settled),),
        disturbed_after=1,
        settle_time=SETTLE_TIME,
    ),
)


WHILE_DOWN = (
    Scenario(
        "5 to 3 while two nodes are off",
        outcomes.healthy(3, kept=2),
        spec({**_REPLACE_SOON, "replicas": 5}),
        (
            *(
                events.on_node_of(number, "is off", Nodes.power_off, when=triggers.receives_traffic(5))
                for number in (0, 1)
            ),
            resized(3),
        ),
        disturbed_after=3,
        settle_time=SETTLE_TIME,
    ),
    Scenario(
        "3 to 5 while a node is permanently off",
        outcomes.healthy(5),
        spec(_REPLACE_SOON),
        (*_nodes_off(0), resized(5)),
        disturbed_after=2,
        settle_time=SETTLE_TIME,
    ),
    Scenario(
        "3 to 5 while a node is off that comes back in time",
        outcomes.healthy(5),
        spec(_REPLACE_SOON),
        (
            *_nodes_off(0),
            resized(5, when=triggers.at_once),
            events.every_node_on(when=triggers.after(timedelta(seconds=30))),
        ),
        disturbed_after=3,
        settle_time=SETTLE_TIME,
    ),
    *(
        Scenario(
            f"{size} to {wanted} while a node is permanently off",
            outcomes.healthy(wanted, kept=1),
            spec({**_REPLACE_SOON, "replicas": size}),
            (events.on_node_of(0, "is off", Nodes.power_off, when=triggers.receives_traffic(size)), resized(wanted)),
            disturbed_after=2,
            settle_time=SETTLE_TIME,
        )
        for size, wanted in ((5, 3), (3, 1))
    ),
)


def _leads_elsewhere(world: World) -> None:
    outcomes.healthy(3)(world)
    outcomes.no_leader_on_cordoned_node(world)


CORDONED = Scenario(
    "the leader's node is cordoned",
    _leads_elsewhere,
    script=(events.on_leaders_node("is cordoned", Nodes.cordon, when=triggers.receives_traffic(3)),),
    disturbed_after=1,
)


def _names_the_leader(world: World) -> None:
    _leads_elsewhere(world)
    (leader,) = world.etcd.leaders
    named = [member["name"] for member in world.status["members"] if member["leader"]]
    require(world, named == [leader.member], f"the status names {named}, but {leader.member} leads")


FORMER_LEADERS = Scenario(
    "the leader's node is cordoned while former leaders say that they lead",
    _names_the_leader,
    script=(
        events.followers_claim_to_lead(when=triggers.receives_traffic(3)),
        events.on_leaders_node("is cordoned", Nodes.cordon, when=triggers.receives_traffic(3)),
    ),
    disturbed_after=2,
)


def _forbid_nodes(world: World) -> None:
    world.server.forbidden = frozenset({Kind.NODE})


FORBIDDEN = Scenario(
    "a node is permanently off, but the operator can't read nodes",
    outcomes.blocked(BlockReason.NODES_FORBIDDEN),
    spec(_REPLACE_SOON),
    _nodes_off(0),
    before=_forbid_nodes,
    disturbed_after=1,
    settle_time=SETTLE_TIME,
)


def _unmanaged_learner(_: World) -> Add:
    return Add("http://elsewhere:2380", learner=True)


def _unmanaged_voter(_: World) -> Add:
    return Add("http://elsewhere:2380", learner=False)


def _learner_like_a_member(_: World) -> Add:
    return Add(f"https://{NAME}-zzzzz.{NAMESPACE}.svc:2380", learner=True)


def _remove_unmanaged(world: World) -> Remove:
    members = world.etcd.leaders[0].data.log.members
    return Remove(next(member.id for member in members if "elsewhere" in member.peer_urls[0]))


def _remove_last(world: World) -> Remove:
    members = world.etcd.leaders[0].data.log.members
    return Remove(next(member.id for member in members if f"//{world.members[2]}." in member.peer_urls[0]))


def _remove_unrecorded(world: World) -> Remove:
    known = actual_state(world)
    return Remove(next(known.members[name].id for name in sorted(known.voters) if name not in world.members))


BY_HAND = (
    *(
        Scenario(
            f"an unmanaged {what} is added by hand, then removed",
            outcomes.healthy(3),
            script=(
                events.etcdctl("a user adds a member", add, when=triggers.connected_long_enough),
                events.etcdctl("a user removes that member", _remove_unmanaged, when=triggers.settled),
            ),
            disturbed_after=1,
        )
        for what, add in (("learner", _unmanaged_learner), ("voter", _unmanaged_voter))
    ),
    Scenario(
        "an unmanaged learner is added by hand",
        outcomes.blocked(BlockReason.UNMANAGED_MEMBER),
        script=(events.etcdctl("a user adds a learner", _unmanaged_learner, when=triggers.connected_long_enough),),
        disturbed_after=1,
    ),
    Scenario(
        "a learner with a peer URL like that of a member is added by hand",
        outcomes.healthy(3),
        script=(events.etcdctl("a user adds a learner", _learner_like_a_member, when=triggers.connected_long_enough),),
        disturbed_after=1,
    ),
    Scenario(
        "a member is removed by hand",
        outcomes.healthy(3, kept=1),
        script=(events.etcdctl("a user removes a member", _remove_last, when=triggers.connected_long_enough),),
        disturbed_after=1,
    ),
    Scenario(
        "a promoted member is removed by hand before it is recorded as a voter",
        outcomes.healthy(5, kept=1),
        script=(
            resized(5, when=triggers.receives_traffic(3)),
            events.operator_stops(when=triggers.unrecorded),
            events.etcdctl("a user removes a member", _remove_unrecorded, when=triggers.connected_long_enough),
            events.operator_starts(when=triggers.settled),
        ),
        disturbed_after=4,
    ),
)


def _room_for_three(world: World) -> None:
    world.nodes.replace_all("node-0", "node-1", "node-2", room=1)


def _add_two_nodes(nodes: Nodes) -> None:
    for name in ("node-3", "node-4"):
        nodes.add(name)


def _quota_of_four_claims(world: World) -> None:
    world.server.limits = {Kind.CLAIM: 4}


def _stuck(reason: BlockReason, *, members: int = 3) -> Callable[[World], None]:
    """Return a check: `members` voters serve, and the status gives `reason` for the missing ones."""

    def end(world: World) -> None:
        outcomes.blocked(reason)(world)
        outcomes.has_voters(world, members=members)

    return end


STUCK = (
    Scenario(
        "3 to 5 when no node has room",
        _stuck(BlockReason.UNSCHEDULABLE),
        script=(resized(5, when=triggers.receives_traffic(3)),),
        before=_room_for_three,
        disturbed_after=1,
    ),
    Scenario(
        "3 to 5 when no node has room, then back to 3",
        outcomes.healthy(3),
        script=(resized(5, when=triggers.receives_traffic(3)), resized(3)),
        before=_room_for_three,
        disturbed_after=2,
    ),
    Scenario(
        "3 to 5 when no node has room, then nodes are added",
        outcomes.healthy(5),
        script=(
            resized(5, when=triggers.receives_traffic(3)),
            events.change_nodes("two nodes are added", _add_two_nodes, when=triggers.settled),
        ),
        before=_room_for_three,
        disturbed_after=2,
    ),
    Scenario(
        "3 to 5 when the quota allows 4 claims",
        _stuck(BlockReason.REJECTED_BY_KUBERNETES, members=4),
        script=(resized(5, when=triggers.receives_traffic(3)),),
        before=_quota_of_four_claims,
        disturbed_after=1,
    ),
    Scenario(
        "3 to 5 when the quota allows 4 claims, then it is raised",
        outcomes.healthy(5),
        script=(resized(5, when=triggers.receives_traffic(3)), events.quota({}, when=triggers.settled)),
        before=_quota_of_four_claims,
        disturbed_after=2,
        settle_time=SETTLE_TIME,
    ),
    Scenario(
        "a learner starts late",
        outcomes.healthy(5),
        script=(
            resized(5, when=triggers.receives_traffic(3)),
            events.stall_pods(3, 4, when=triggers.has_learner),
            events.resume_pods(when=triggers.settled),
        ),
        disturbed_after=2,
    ),
    Scenario(
        "3 to 5, then back to 3 while a learner does not start",
        outcomes.healthy(3),
        script=(
            resized(5, when=triggers.receives_traffic(3)),
            events.stall_pods(3, 4, when=triggers.has_learner),
            resized(3),
            events.resume_pods(when=triggers.settled),
        ),
        disturbed_after=2,
    ),
    Scenario(
        "a learner catches up late",
        outcomes.healthy(5),
        script=(
            resized(5, when=triggers.receives_traffic(3)),
            events.stop_replication(3, 4, when=triggers.has_learner),
            events.resume_replication(when=triggers.settled),
        ),
        disturbed_after=2,
    ),
    Scenario(
        "new members serve clients long after they have joined",
        outcomes.healthy(5),
        script=(
            resized(5, when=triggers.receives_traffic(3)),
            events.stop_serving(3, 4, when=triggers.ready_to_join),
            events.resume_serving(when=triggers.settled),
        ),
        disturbed_after=2,
    ),
    Scenario(
        "1 to 3, and the second member serves clients long after it has joined",
        outcomes.healthy(3),
        spec({"replicas": 1}),
        (
            resized(3, when=triggers.receives_traffic(1)),
            events.stop_serving(1, when=triggers.ready_to_join),
            events.resume_serving(when=triggers.settled),
        ),
        disturbed_after=2,
    ),
    Scenario(
        "a volume is lost when no node has room for a replacement",
        outcomes.replaced(1),
        script=(events.claims_lost(0, when=triggers.receives_traffic(3)),),
        before=_room_for_three,
        disturbed_after=1,
    ),
)

REVERTED = Scenario(
    "5 to 3, then immediately back to 5",
    outcomes.replaced(0, members=5),
    spec({"replicas": 5}),
    (resized(3, when=triggers.receives_traffic(5)), resized(5, when=triggers.removing)),
    disturbed_after=2,
)

REVERTED_WHILE_SYNCING = Scenario(
    "3 to 5, then back to 3 while a learner is syncing",
    outcomes.healthy(3),
    script=(resized(5, when=triggers.receives_traffic(3)), resized(3, when=triggers.has_learner)),
    disturbed_after=1,
)

VOLUME_LOST_BEFORE_JOINING = Scenario(
    "a member that is ready to join loses its volume",
    outcomes.healthy(5),
    script=(resized(5, when=triggers.receives_traffic(3)), events.claims_lost(3, when=triggers.ready_to_join)),
    disturbed_after=2,
)

EVICTED = Scenario(
    "a member that is ready to join is evicted",
    outcomes.healthy(5),
    script=(resized(5, when=triggers.receives_traffic(3)), events.evict(3, when=triggers.ready_to_join)),
    disturbed_after=2,
)


def _has_two_members(world: World) -> bool:
    return triggers.settled(world) and triggers.receives_traffic(2)(world)


def _two_serve(world: World) -> None:
    """Require that two members serve, and that the status says why there is no third one."""
    outcomes.blocked(BlockReason.UNSCHEDULABLE)(world)
    require(world, len(world.members) == 2, f"the voters are {world.members}")
    outcomes.clients_reach_ready_members(world)
    require(world, world.write(b"the end", b""), "L1: the application cannot write")


CROWDED_OUT = Scenario(
    "1 to 3 with room for two, then the first Pod is deleted and a joining member takes its place",
    _two_serve,
    spec({"replicas": 1}),
    (resized(3, when=triggers.receives_traffic(1)), events.delete_pods(0, when=_has_two_members)),
    before=lambda world: world.nodes.replace_all("node-0", "node-1", room=1),
    disturbed_after=2,
)

ALL = (
    *SCALED,
    CROWDED_OUT,
    *PULLED,
    REVERTED,
    REVERTED_WHILE_SYNCING,
    EVICTED,
    VOLUME_LOST_BEFORE_JOINING,
    KEPT,
    PAUSED,
    *HEALED,
    APART,
    REBOOT,
    NODE_NOT_REPORTING,
    *NO_QUORUM,
    *WHILE_DOWN,
    CORDONED,
    FORMER_LEADERS,
    FORBIDDEN,
    *BY_HAND,
    *STUCK,
)
