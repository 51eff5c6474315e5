"""Accidents at every moment of a restore in place, each with what the user does afterwards."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from etcd_operator.observe.parse import SELECTED_NODE
from etcd_operator.plan.restore_pods import NODE_LOST_AFTER
from etcd_operator.resources.kinds import Kind
from tests.simulation import admission, events, in_place, membership, outcomes, triggers
from tests.simulation import restore_requests as requests
from tests.simulation.in_place import NOTICED, phases
from tests.simulation.invariants import require
from tests.simulation.nodes import GRACE
from tests.simulation.restore_pods import readable
from tests.simulation.scenario import NAMESPACE, Event

if TYPE_CHECKING:
    from collections.abc import Callable

    from etcd_operator.kube.port import Json
    from tests.simulation.scenario import Scenario
    from tests.simulation.world import World

_BACK = events.every_node_on(when=triggers.after(NODE_LOST_AFTER + GRACE))


def _ends_well(world: World) -> None:
    """Require that every restore has ended, one of them as Complete unless all were deleted, and the best state."""
    if world.lineage.rewound:
        return
    found = phases(world)
    require(world, "inPlace" not in world.status, f"the restore hasn't ended: {world.status.get('inPlace')}")
    require(world, set(found.values()) <= {"Complete", "Rejected"}, f"the EtcdRestores are {found}")
    require(world, bool(world.lineage.completed) or not found, f"nothing is restored: the EtcdRestores are {found}")
    outcomes.best_possible(world)


def _followed_by(accident: Event, *later: Event) -> Event:
    """Return an accident after which the scenario has more events."""
    says = ", then ".join(event.says for event in (accident, *later))

    def do(world: World) -> None:
        accident.do(world)
        scenario = world.scenario
        world.scenario = replace(scenario, name=f"{scenario.name}: {says}", script=(*scenario.script, *later))

    return Event(says, accident.when, do)


def _first_claim(world: World) -> Json | None:
    """Return the claim of the first new member; None unless it is bound, and clients can't connect yet."""
    attempts = () if world.lineage.completed else world.lineage.attempts
    claim = world.server.find(Kind.CLAIM, NAMESPACE, attempts[0]) if attempts else None
    return claim if claim is not None and claim["status"]["phase"] == "Bound" else None


def _has_first_volume(world: World) -> bool:
    return _first_claim(world) is not None


def _first_volume_is_lost(world: World) -> None:
    about = _first_claim(world)["metadata"]
    world.etcd.remove_volume(about["uid"])
    world.server.patch(Kind.CLAIM, NAMESPACE, about["name"], {"status": {"phase": "Lost"}}, status=True)
    if (pod := world.server.find(Kind.POD, NAMESPACE, about["name"])) is not None:
        world.nodes.restart_sandbox(pod)


def _first_node_is_off(world: World) -> None:
    world.nodes.power_off(_first_claim(world)["metadata"]["annotations"][SELECTED_NODE])


def _cut_off(count: int) -> Event:
    """The nodes of the first `count` members of the old cluster are cut off. Their processes keep running."""

    def do(world: World) -> None:
        claims = (claim["metadata"] for claim in world.server.list(Kind.CLAIM))
        with_data = [about for about in claims if readable(world.etcd, about["uid"]) is not None]
        for about in with_data[:count]:
            world.nodes.cut_off(about["annotations"][SELECTED_NODE])

    return Event(f"{count} of the old members' nodes are cut off", triggers.changing, do)


def _rewound(part: float) -> Event:
    """Kubernetes gets the objects that it had after this part of the restore. Nodes and volumes stay as they are."""

    def do(world: World) -> None:
        earlier, server = world.snapshots[int(part * (len(world.snapshots) - 1))], world.server
        nodes = {key: body for key, body in server.objects.items() if key[0] is Kind.NODE}
        server.objects = earlier.objects | nodes
        world.lineage = replace(world.lineage, rewound=True, newest_write=world.history.acknowledged[-1])
        world.restart_operator()

    return Event(f"Kubernetes is put back to {part:.0%} of the restore", _has_new_writes, do)


def _has_new_writes(world: World) -> bool:
    written = set(world.history.acknowledged) - world.lineage.discarded
    return bool(written) and _after_the_end(world)


def _before_the_end(world: World) -> bool:
    return triggers.changing(world) and not world.lineage.completed


def _after_the_end(world: World) -> bool:
    return triggers.changing(world) and bool(world.lineage.completed)


def _is_preparing(world: World) -> bool:
    return _before_the_end(world) and not world.record.is_fenced


def _of_any_restore(source: Callable[[World], Json]) -> tuple[Event, ...]:
    return (
        requests.cancel(when=triggers.changing),
        requests.apply(source, name="second", when=_before_the_end),
        requests.apply_again(when=triggers.changing),
        _followed_by(_cut_off(1), _BACK),
        Event("the volume of the first new member is lost", _has_first_volume, _first_volume_is_lost),
        _followed_by(Event("the node of the first new member is off", _has_first_volume, _first_node_is_off), _BACK),
    )


def _during_restore_from_backup() -> tuple[Event, ...]:
    return (
        *_of_any_restore(requests.backup),
        _followed_by(_cut_off(2), _BACK),
        _followed_by(_cut_off(2), requests.list_stopped_nodes(when=NOTICED), _BACK),
        _followed_by(_cut_off(2), requests.list_stopped_nodes(when=NOTICED, truthfully=False), _BACK),
        _followed_by(_cut_off(2), requests.cancel(when=NOTICED), _BACK),
        requests.apply(requests.volumes, name="undo", when=_after_the_end),
        *(membership.resized(size, when=triggers.changing) for size in (1, 5)),
        _followed_by(membership.resized(0, when=triggers.changing), membership.resized(3, when=triggers.settled)),
        admission.policy_rejects_status_for_a_minute(when=_before_the_end),
        events.delete_with_claims(0, when=_is_preparing),
        *(_rewound(part / 4) for part in range(5)),
    )


def _operation(name: str, scenario: Scenario) -> Scenario:
    """Return the scenario with an end for all accidents."""
    return replace(scenario, name=name, end=_ends_well)


ALL = (
    (_operation("a restore in place from a backup", in_place.FROM_BACKUP), _during_restore_from_backup()),
    (_operation("a restore from volumes", in_place.FROM_VOLUMES), _of_any_restore(requests.volumes)),
)
