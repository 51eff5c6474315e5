"""Scenarios of accidents in a running cluster: lost volumes, deleted objects, a lost status, expired certificates."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_operator.api.conditions import BlockReason
from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.ownership import CLUSTER, CLUSTER_UID, MEMBER, SERVING
from tests.simulation import events, membership, outcomes, triggers
from tests.simulation.invariants import require
from tests.simulation.scenario import NAME, NAMESPACE, Scenario, spec

if TYPE_CHECKING:
    from collections.abc import Callable

    from tests.simulation.nodes import Nodes
    from tests.simulation.scenario import Event
    from tests.simulation.world import World

_RESTARTS = (
    ("container restarted in place", events.restart_containers),
    ("sandbox recreated", events.restart_sandboxes),
    ("Pod deleted", events.delete_pods),
)


def _emptied(count: int, name: str, restart: Callable[..., Event], *, operator_up: bool) -> Scenario:
    numbers = range(count)
    end = outcomes.replaced(1) if count == 1 else outcomes.without_quorum(3, lost=count, reason=BlockReason.DATA_LOST)
    loss = restart(*numbers, when=triggers.receives_traffic(3), emptied=True)
    if operator_up:
        script: tuple[Event, ...] = (loss,)
    else:
        stops = events.operator_stops(when=triggers.receives_traffic(3))
        starts = events.operator_starts(when=triggers.settled)
        script = (stops, restart(*numbers, when=triggers.settled, emptied=True), starts)
    state = "up" if operator_up else "down"
    title = f"{count} of 3 volumes emptied, {name}, operator {state}"
    return Scenario(title, end, script=script, disturbed_after=1)


EMPTIED = tuple(
    _emptied(count, name, restart, operator_up=operator_up)
    for count in (1, 2, 3)
    for name, restart in _RESTARTS
    for operator_up in (True, False)
)

LAGGING_MEMBER = Scenario(
    "2 of 3 volumes emptied while the third member lags behind",
    outcomes.without_quorum(3, lost=2, reason=BlockReason.DATA_LOST),
    script=(
        events.cut_off(0, when=triggers.receives_traffic(3)),
        events.restart_sandboxes(1, 2, when=triggers.receives_traffic(3), emptied=True),
        events.connect(when=triggers.settled),
    ),
    disturbed_after=1,
)


def _all_off(nodes: Nodes) -> None:
    for name in nodes.power:
        nodes.power_off(name)


def _all_on(nodes: Nodes) -> None:
    for name in nodes.power:
        nodes.power_on(name)


INTACT = (
    Scenario(
        "all nodes are powered off and on, operator down",
        outcomes.replaced(0),
        script=(
            events.operator_stops(when=triggers.receives_traffic(3)),
            events.change_nodes("all nodes are powered off", _all_off, when=triggers.settled),
            events.change_nodes("all nodes are powered on", _all_on, when=triggers.settled),
            events.operator_starts(when=triggers.settled),
        ),
        disturbed_after=3,
    ),
    Scenario(
        "all nodes are powered off and on, operator up",
        outcomes.replaced(0),
        script=(
            events.change_nodes("all nodes are powered off", _all_off, when=triggers.receives_traffic(3)),
            events.change_nodes("all nodes are powered on", _all_on, when=triggers.settled),
        ),
        disturbed_after=1,
    ),
    *(
        Scenario(
            f"{count} of 3 Pods deleted by hand",
            outcomes.replaced(0),
            script=(events.delete_pods(*range(count), when=triggers.receives_traffic(3)),),
            disturbed_after=1,
        )
        for count in (1, 2, 3)
    ),
    Scenario(
        "a Pod is evicted",
        outcomes.replaced(0),
        script=(events.evict(0, when=triggers.receives_traffic(3)),),
        disturbed_after=1,
    ),
    *(
        Scenario(
            f"the {kind.value.kind} {name.says} is deleted by hand",
            outcomes.replaced(0),
            script=(events.delete(kind, name, when=triggers.receives_traffic(3)),),
            disturbed_after=1,
        )
        for kind, name in (
            (Kind.SERVICE, events.fixed(NAME)),
            (Kind.SERVICE, events.member(0)),
            (Kind.BUDGET, events.fixed(NAME)),
            (Kind.SECRET, events.fixed(f"{NAME}-client")),
            (Kind.SECRET, events.fixed(f"{NAME}-operator")),
            (Kind.SECRET, events.member(0)),
        )
    ),
    *(
        Scenario(
            f"the {kind.value.kind} {name.says} is edited by hand: {', '.join(part)}",
            outcomes.replaced(0),
            script=(events.edit(kind, name, part, when=triggers.receives_traffic(3)),),
            disturbed_after=1,
        )
        for kind, name, part in (
            (Kind.SERVICE, events.fixed(NAME), {"selector": {"app": "theirs"}}),
            (Kind.SERVICE, events.fixed(NAME), {"publishNotReadyAddresses": True}),
            (Kind.SERVICE, events.member(0), {"ports": [{"name": "peer", "port": 2380, "targetPort": 9}]}),
            (Kind.BUDGET, events.fixed(NAME), {"selector": None, "maxUnavailable": 3, "minAvailable": None}),
        )
    ),
    *(
        Scenario(
            f"the label {label} is removed from a Pod",
            outcomes.replaced(0),
            script=(events.unlabel(0, label, when=triggers.receives_traffic(3)),),
            disturbed_after=1,
        )
        for label in (SERVING, MEMBER)
    ),
    Scenario(
        "all labels are removed from a Pod, then the Pod is deleted",
        outcomes.replaced(0),
        script=(
            events.unlabel(0, CLUSTER, CLUSTER_UID, MEMBER, SERVING, when=triggers.receives_traffic(3)),
            events.delete_pods(0, when=triggers.settled),
        ),
        disturbed_after=1,
    ),
    Scenario(
        "a claim in use is deleted by hand",
        outcomes.blocked(BlockReason.DATA_LOST),
        script=(events.delete(Kind.CLAIM, events.member(0), when=triggers.receives_traffic(3)),),
        disturbed_after=1,
    ),
    Scenario(
        "a claim and its Pod are deleted by hand",
        outcomes.replaced(1),
        script=(
            events.delete(Kind.CLAIM, events.member(0), when=triggers.receives_traffic(3)),
            events.delete_pods(0, when=triggers.settled),
        ),
        disturbed_after=1,
    ),
)


def _same_volumes(end: Callable[[World], None]) -> Callable[[World], None]:
    """Return `end` with another check: every claim is still the first one of its member."""

    def check(world: World) -> None:
        end(world)
        made = {claim["metadata"]["uid"] for claim in world.server.list(Kind.CLAIM)}
        first = {f"persistentvolumeclaim-{member}-1" for member in world.history.named}
        require(world, made == first, f"the claims are {sorted(made)}")

    return check


def _full(*numbers: int) -> tuple[Event, ...]:
    return tuple(events.fill_up(number, when=triggers.receives_traffic(3)) for number in numbers)


FULL = (
    Scenario(
        "a volume is full",
        _same_volumes(outcomes.degraded(3, lost=1, reason=BlockReason.CRASHING)),
        spec({"recovery": {"replaceAfter": "60s"}}),
        _full(0),
        disturbed_after=1,
        settle_time=membership.SETTLE_TIME,
    ),
    Scenario(
        "two volumes are full",
        _same_volumes(outcomes.without_quorum(3, lost=2, reason=BlockReason.CRASHING)),
        script=_full(0, 1),
        disturbed_after=2,
    ),
    *(
        Scenario(
            f"{name} full, then space is freed",
            _same_volumes(outcomes.replaced(0)),
            script=(*_full(*numbers), events.free_space(when=triggers.settled)),
            disturbed_after=1 + len(numbers),
        )
        for name, numbers in (("a volume is", (0,)), ("two volumes are", (0, 1)))
    ),
)


STATUS_LOST = (
    *(
        Scenario(
            f"status.membership is removed once {name}, then restored",
            outcomes.healthy(3),
            script=(
                events.wipe_status("membership", when=when),
                events.restore_record(when=triggers.settled),
            ),
            disturbed_after=1,
        )
        for name, when in (
            ("claims exist", triggers.claims_made),
            ("Pods exist", triggers.pods_made),
            ("clients can connect", triggers.receives_traffic(3)),
        )
    ),
    Scenario(
        "everything in the status except the cluster ID is removed",
        outcomes.blocked(BlockReason.STATUS_LOST),
        script=(
            events.wipe_status(
                "membership", "members", "plan", "conditions", "phase", when=triggers.receives_traffic(3)
            ),
        ),
        disturbed_after=1,
    ),
)


def _without_ca(world: World) -> None:
    """Require that members keep running with their certificates, and that the status reports the lost CA.

    If a late request has restored the CA, the cluster must be healthy.
    """
    secrets = (f"{NAME}-peer-ca", f"{NAME}-client-ca")
    if all(world.server.find(Kind.SECRET, NAMESPACE, name) is not None for name in secrets):
        outcomes.healthy(3)(world)
        return
    outcomes.blocked(BlockReason.CA_UNUSABLE)(world)
    outcomes.serves(world)


CA_LOST = tuple(
    Scenario(
        f"the {usage} CA is deleted, then a Pod",
        _without_ca,
        script=(
            events.delete(Kind.SECRET, events.fixed(f"{NAME}-{usage}-ca"), when=triggers.receives_traffic(3)),
            events.delete_pods(0, when=triggers.settled),
        ),
        disturbed_after=1,
    )
    for usage in ("peer", "client")
)


FIRST_UID = f"1-etcdcluster-{NAME}"
"""The UID of the first EtcdCluster in a simulation."""

RECREATED = tuple(
    Scenario(
        f"deleted and recreated with the same name, whenDeleted {policy}",
        outcomes.healthy(3),
        spec({"storage": {"whenDeleted": policy}, "bootstrap": {"replaces": [FIRST_UID]}}),
        (events.delete_cluster(when=triggers.receives_traffic(3)), events.create_again(when=triggers.cluster_gone)),
        disturbed_after=1,
    )
    for policy in ("Retain", "Delete")
)

NOT_RECREATED = Scenario(
    "deleted and recreated with the same name next to volumes that the spec doesn't name",
    outcomes.blocked(BlockReason.EARLIER_VOLUMES),
    script=(events.delete_cluster(when=triggers.receives_traffic(3)), events.create_again(when=triggers.cluster_gone)),
    disturbed_after=1,
)


def _renewed(world: World) -> None:
    outcomes.healthy(3)(world)
    outcomes.same_pods(world)


RENEWED = (
    Scenario(
        "certificates are renewed",
        _renewed,
        script=(
            events.time_passes(250, when=triggers.receives_traffic(3)),
            events.time_passes(250, when=triggers.receives_traffic(3)),
        ),
        disturbed_after=1,
    ),
    Scenario(
        "certificates expire while the operator is down",
        _renewed,
        script=(
            events.operator_stops(when=triggers.receives_traffic(3)),
            events.time_passes(400, when=triggers.settled),
            events.operator_starts(when=triggers.settled),
        ),
        disturbed_after=2,
    ),
)


def _policy(first: str, then: str, *, claims: int) -> Scenario:
    return Scenario(
        f"whenDeleted changes to {then}, then the cluster is deleted",
        outcomes.deleted(claims=claims),
        spec({"storage": {"whenDeleted": first}}),
        (
            events.change(
                f"whenDeleted changes to {then}", {"storage": {"whenDeleted": then}}, when=triggers.receives_traffic(3)
            ),
            events.delete_cluster(when=triggers.settled),
        ),
        disturbed_after=1,
    )


POLICIES = (_policy("Retain", "Delete", claims=0), _policy("Delete", "Retain", claims=3))
