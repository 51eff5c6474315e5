"""Scenarios of new clusters: sizes, TLS, changes before bootstrap, and what keeps members from starting."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_operator.api.conditions import BlockReason
from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.ownership import CLUSTER, CLUSTER_UID
from tests.simulation import events, outcomes, triggers
from tests.simulation.scenario import NAME, Scenario, spec

if TYPE_CHECKING:
    from collections.abc import Callable

    from tests.simulation.nodes import Nodes
    from tests.simulation.world import World

CREATED = tuple(Scenario(f"create {size}", outcomes.healthy(size), spec({"replicas": size})) for size in (1, 3, 5))

ENCRYPTED = tuple(
    Scenario(
        f"create {size} with tls.client {client} and tls.peer {peer}",
        outcomes.healthy(size),
        spec({"replicas": size, "tls": {"client": client, "peer": peer}}),
    )
    for size, client, peer in (
        (3, "Server", "Mutual"),
        (3, "Off", "Off"),
        (1, "Mutual", "Off"),
        (1, "Off", "Mutual"),
        (1, "Server", "Off"),
    )
)


def _resized(name: str, sizes: tuple[int, ...], when: Callable[[World], bool]) -> Scenario:
    first, *others = sizes
    script = tuple(events.change(f"replicas changes to {size}", {"replicas": size}, when=when) for size in others)
    return Scenario(f"{name}, before bootstrap", outcomes.healthy(sizes[-1]), spec({"replicas": first}), script)


RESIZED = (
    _resized("1 to 3 once names are recorded", (1, 3), triggers.named),
    _resized("5 to 3 once claims exist", (5, 3), triggers.claims_made),
    _resized("3 to 5 once Pods exist", (3, 5), triggers.pods_made),
    _resized("3 to 1 once etcd runs", (3, 1), triggers.running(1)),
    _resized("1 to 3 to 1", (1, 3, 1), triggers.claims_made),
)


def _without_image(world: World) -> None:
    world.nodes.missing_images = frozenset({"example.com/etcd:v3.6.15"})


def _room_for_two(nodes: Nodes) -> None:
    nodes.replace_all("node-0", "node-1", room=1)


def _add_node(nodes: Nodes) -> None:
    nodes.add("node-2", room=1)


def _quota_of_two_claims(world: World) -> None:
    world.server.limits = {Kind.CLAIM: 2}


CORRECTED = (
    Scenario(
        "created with an image that does not exist, then corrected",
        outcomes.healthy(3),
        spec({"version": "3.6.15"}),
        (events.change("version changes to 3.6.18", {"version": "3.6.18"}, when=triggers.settled),),
        before=_without_image,
        disturbed_after=1,
    ),
    Scenario(
        "created with an image that does not exist",
        outcomes.blocked(BlockReason.IMAGE),
        spec({"version": "3.6.15"}),
        before=_without_image,
        disturbed_after=1,
    ),
    Scenario(
        "the quota for claims is too small, then raised",
        outcomes.healthy(3),
        script=(events.quota({}, when=triggers.settled),),
        before=_quota_of_two_claims,
        disturbed_after=1,
    ),
    Scenario(
        "the quota for claims is too small",
        outcomes.blocked(BlockReason.REJECTED_BY_KUBERNETES),
        before=_quota_of_two_claims,
        disturbed_after=1,
    ),
    Scenario(
        "no node has room for the third member, then a node is added",
        outcomes.healthy(3),
        script=(events.change_nodes("a node is added", _add_node, when=triggers.settled),),
        before=lambda world: _room_for_two(world.nodes),
        disturbed_after=1,
    ),
    Scenario(
        "no node has room for the third member",
        outcomes.degraded(3, lost=1, reason=BlockReason.UNSCHEDULABLE),
        before=lambda world: _room_for_two(world.nodes),
        disturbed_after=1,
    ),
)


def _has_leader(world: World) -> bool:
    """Return whether the first members have elected a leader, but the cluster ID is not recorded yet."""
    return bool(world.etcd.leaders) and not world.bootstrapped


BOOTSTRAPPED = (
    *(
        Scenario(
            f"{first} to {then} after the first election, before the cluster ID is recorded",
            outcomes.hibernated(claims=first) if then == 0 else outcomes.healthy(then),
            spec({"replicas": first}),
            (events.change(f"replicas changes to {then}", {"replicas": then}, when=_has_leader),),
        )
        for first, then in ((3, 5), (3, 1), (3, 0), (1, 3))
    ),
    Scenario(
        "3 to 5 while the operator can't reach the members that have bootstrapped",
        outcomes.healthy(5),
        script=(
            events.hide_from_operator(0, 1, 2, when=triggers.pods_made),
            events.change("replicas changes to 5", {"replicas": 5}, when=triggers.settled),
            events.show_to_operator(when=triggers.settled),
        ),
        disturbed_after=1,
    ),
)


LATE = (
    Scenario(
        "the third member starts late",
        outcomes.healthy(3),
        script=(
            events.stall_pods(2, when=triggers.pods_made),
            events.resume_pods(when=triggers.receives_traffic(2)),
        ),
        disturbed_after=1,
    ),
    Scenario(
        "the third member starts while the operator is down",
        outcomes.healthy(3),
        script=(
            events.stall_pods(2, when=triggers.pods_made),
            events.operator_stops(when=triggers.bootstrapped),
            events.resume_pods(when=triggers.settled),
            events.operator_starts(when=triggers.settled),
        ),
        disturbed_after=1,
    ),
    Scenario(
        "the third member starts after its Pod was deleted",
        outcomes.healthy(3),
        script=(
            events.stall_pods(2, when=triggers.pods_made),
            events.delete_pods(2, when=triggers.receives_traffic(2)),
            events.resume_pods(when=triggers.settled),
        ),
        disturbed_after=1,
    ),
    Scenario(
        "the third member's Pod is deleted while there is no quorum",
        outcomes.healthy(3),
        script=(
            events.stall_pods(2, when=triggers.pods_made),
            events.cut_off(0, when=triggers.receives_traffic(2)),
            events.delete_pods(2, when=triggers.settled),
            events.resume_pods(when=triggers.settled),
            events.connect(when=triggers.settled),
        ),
        disturbed_after=2,
    ),
    *(
        Scenario(
            f"{what} starts while the operator is down, then its volume is emptied",
            outcomes.replaced(1),
            script=(
                events.stall_pods(2, when=triggers.pods_made),
                *start,
                events.restart_sandboxes(2, emptied=True, when=triggers.settled),
                events.operator_starts(when=triggers.settled),
            ),
            disturbed_after=2 + len(start),
        )
        for what, start in (
            (
                "the third member",
                (events.operator_stops(when=triggers.receives_traffic(2)), events.resume_pods(when=triggers.settled)),
            ),
            (
                "the third member's second Pod",
                (
                    events.delete_pods(2, when=triggers.receives_traffic(2)),
                    events.resume_pods(when=triggers.settled),
                    events.operator_stops(when=triggers.pod_recreated(2)),
                ),
            ),
        )
    ),
    Scenario(
        "the third member's Pod is evicted before it starts",
        outcomes.healthy(3),
        script=(
            events.stall_pods(2, when=triggers.pods_made),
            events.evict(2, when=triggers.receives_traffic(2)),
            events.resume_pods(when=triggers.settled),
        ),
        disturbed_after=1,
    ),
)


_DELETED_AT = (
    ("claims exist", triggers.claims_made),
    ("Pods exist", triggers.pods_made),
    ("etcd runs", triggers.running(1)),
    ("clients can connect", triggers.receives_traffic(3)),
)

DELETED = tuple(
    Scenario(
        f"deleted once {name}, whenDeleted {policy}",
        outcomes.deleted(claims=claims),
        spec({"storage": {"whenDeleted": policy}}),
        (events.delete_cluster(when=when),),
        disturbed_after=1,
    )
    for name, when in _DELETED_AT
    for policy, claims in (("Retain", 3), ("Delete", 0))
)


def _unowned(
    kind: Kind, name: str, labels: dict[str, str], *, when: Callable[[World], bool] = triggers.at_once
) -> Scenario:
    labelled = ("", " with one cluster label", " with all cluster labels")[len(labels)]
    return Scenario(
        f"an unowned {kind.value.kind} {name}{labelled} is in the way, then deleted",
        outcomes.healthy(3),
        script=(
            events.create_unowned(kind, name, labels, when=when),
            events.delete(kind, events.fixed(name), when=triggers.settled),
        ),
    )


UNOWNED = (
    _unowned(Kind.SERVICE, NAME, {}),
    _unowned(Kind.SERVICE, NAME, {CLUSTER: NAME}),
    _unowned(Kind.SECRET, f"{NAME}-client", {}),
    _unowned(
        Kind.SECRET,
        f"{NAME}-client",
        {CLUSTER: NAME, CLUSTER_UID: f"1-etcdcluster-{NAME}"},
        when=triggers.named,
    ),
    _unowned(Kind.SECRET, f"{NAME}-peer-ca", {}),
    Scenario(
        "an unowned Service is in the way",
        outcomes.blocked(BlockReason.NAME_CONFLICT),
        script=(events.create_unowned(Kind.SERVICE, NAME, {}, when=triggers.at_once),),
        disturbed_after=2,
    ),
)


PAUSED = tuple(
    Scenario(
        f"paused {name}, then resumed",
        outcomes.healthy(3),
        script=(
            events.change("paused", {"paused": True}, when=when),
            events.change("resumed", {"paused": False}, when=triggers.settled),
        ),
        disturbed_after=1,
    )
    for name, when in (
        ("immediately", triggers.at_once),
        ("once claims exist", triggers.claims_made),
        ("once Pods exist", triggers.pods_made),
    )
)
