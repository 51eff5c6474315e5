"""Scenarios in which `spec.storage` changes: volumes are expanded, or members are replaced to get other volumes.

Replacing three members takes many steps. So only a few of these scenarios are disturbed.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_operator.api.conditions import BlockReason
from etcd_operator.resources.kinds import Kind
from tests.simulation import events, membership, outcomes, storage, triggers
from tests.simulation.invariants import require
from tests.simulation.nodes import Nodes
from tests.simulation.scenario import NAMESPACE, Event, Scenario, spec

if TYPE_CHECKING:
    from collections.abc import Callable

    from etcd_operator.kube.port import Json
    from tests.simulation.world import World

GROWING, FAST = "growing", "fast"
"""StorageClasses besides the default one. Only GROWING allows volume expansion."""

_GROWING: Json = {"storage": {"storageClassName": GROWING}}
_REPLACING: Json = {"storage": {"resize": "Replace"}}
_TOO_LARGE = "2Ti"


def classes(world: World) -> None:
    """Create the StorageClasses that the scenarios use."""
    world.server.create(Kind.STORAGE_CLASS, "", storage.storage_class(GROWING, expands=True))
    world.server.create(Kind.STORAGE_CLASS, "", storage.storage_class(FAST))


def _unread(world: World) -> None:
    """Create the StorageClasses, but don't let the operator read them."""
    classes(world)
    world.server.forbidden = frozenset({Kind.STORAGE_CLASS})


def _room_for_two(world: World) -> None:
    classes(world)
    world.nodes.replace_all("node-0", "node-1", room=1)


def storage_changed(*, when: Callable[[World], bool], **change: str) -> Event:
    """The user changes `spec.storage`."""
    words = ", ".join(f"{name} {value}" for name, value in change.items())
    return events.change(f"storage changes to {words}", {"storage": change}, when=when)


def _larger(size: str = "16Gi", *, when: Callable[[World], bool]) -> Event:
    return storage_changed(size=size, when=when)


def _changed(
    name: str,
    *script: Event,
    end: Callable[[World], None],
    first: Json | None = None,
    before: Callable[[World], None] = classes,
    disturbed: bool = True,
) -> Scenario:
    wanted = spec({"recovery": {"replaceAfter": "60s"}, **(first or {})})
    after = len(script) if disturbed else len(script) + 1  # more events than there are
    return Scenario(name, end, wanted, script, before, disturbed_after=after, settle_time=membership.SETTLE_TIME)


def _does_not_grow(number: int, *, when: Callable[[World], bool]) -> Event:
    """From now on, expanding the volume of a member fails."""

    def do(world: World) -> None:
        world.nodes.stuck = frozenset({world.members[number]})

    return Event(f"the volume of member {number} can't be expanded", when, do)


def _sizes(world: World) -> list[tuple[int, int]]:
    """Return the requested size and the capacity of each member's claim, in GiB."""
    claims = [world.server.get(Kind.CLAIM, NAMESPACE, member) for member in world.members]
    return [(storage.requested_bytes(claim) >> 30, storage.volume_bytes(claim) >> 30) for claim in claims]


def _one_has_grown(world: World) -> bool:
    return (16, 16) in _sizes(world)


def _one_is_stuck(world: World) -> None:
    """Require that the first volume has grown, the second one is reported as stuck, and the third one was not tried."""
    require(world, _sizes(world) == [(16, 16), (16, 8), (8, 8)], f"the claims request and have {_sizes(world)}")
    reported = [(block["action"], block["reason"]) for block in world.status["plan"]["blocked"]]
    require(
        world,
        reported == [(f"expand {world.members[1]}", BlockReason.VOLUME_UNAVAILABLE)],
        f"the status reports {reported}",
    )
    require(world, not world.calls, f"I13: still writes: {[str(call) for call in world.calls]}")
    outcomes.serves(world)


def _others_have_grown(world: World) -> None:
    """Require that all volumes have grown, except that of the first member, which has none yet."""
    require(world, _sizes(world) == [(8, 0), (16, 16), (16, 16)], f"the claims request and have {_sizes(world)}")
    outcomes.has_voters(world, members=3)


def _rejected(reason: BlockReason, *, count: int) -> Callable[[World], None]:
    """Return a check: all members keep running, and the status gives `reason` `count` times."""

    def end(world: World) -> None:
        outcomes.untouched(world)
        found = [block["reason"] for block in world.status["plan"]["blocked"]]
        require(world, found == [reason] * count, f"blocked by {found}")

    return end


_READY = triggers.receives_traffic(3)
_NODE_OFF = events.on_node_of(0, "is off", Nodes.power_off, when=_READY)
_OTHER_CLASS = storage_changed(storageClassName=FAST, resize="Replace", when=_READY)

GROWN = (
    # Expanding takes several steps, and an operator that crashes between two of them must continue.
    _changed("volumes grow", _larger(when=_READY), end=outcomes.replaced(0), first=_GROWING),
    _changed(
        "the volume grows in a cluster with one member",
        _larger(when=triggers.receives_traffic(1)),
        end=outcomes.replaced(0, members=1),
        first={"replicas": 1, **_GROWING},
    ),
    _changed(
        "one volume can't be expanded",
        _does_not_grow(1, when=_READY),
        _larger(when=triggers.at_once),
        end=_one_is_stuck,
        first=_GROWING,
    ),
    _changed(
        "volumes grow while a member has no volume yet",
        events.stall_pods(0, when=triggers.claims_made),
        _larger(when=triggers.receives_traffic(2)),
        end=_others_have_grown,
        first=_GROWING,
    ),
    _changed(
        "volumes grow twice",
        _larger(when=_READY),
        _larger("20Gi", when=_one_has_grown),
        end=outcomes.replaced(0),
        first=_GROWING,
        disturbed=False,
    ),
    _changed(
        "volumes grow while the operator may not read StorageClasses",
        _larger(when=_READY),
        end=outcomes.replaced(0),
        first=_GROWING,
        before=_unread,
        disturbed=False,
    ),
    _changed(
        "volumes grow while a node is permanently off",
        _NODE_OFF,
        _larger(when=triggers.at_once),
        end=outcomes.replaced(1),
        first=_GROWING,
        disturbed=False,
    ),
    _changed(
        "3 to 5 with larger volumes",
        events.change("replicas and storage change", {"replicas": 5, "storage": {"size": "16Gi"}}, when=_READY),
        end=outcomes.replaced(0, members=5),
        first=_GROWING,
        disturbed=False,
    ),
    _changed(
        "3 to 0 to 3 with larger volumes",
        membership.resized(0, when=_READY),
        _larger(when=triggers.settled),
        membership.resized(3),
        end=outcomes.replaced(0),
        first=_GROWING,
        disturbed=False,
    ),
    _changed(
        "a full volume grows",
        events.fill_up(0, when=_READY),
        _larger(when=triggers.settled),
        end=outcomes.replaced(0),
        first=_GROWING,
        disturbed=False,
    ),
    _changed(
        "volumes can't grow to the new size, which is then reduced",
        _larger(_TOO_LARGE, when=_READY),
        _larger(when=triggers.settled),
        end=outcomes.replaced(0),
        first=_GROWING,
        disturbed=False,
    ),
    _changed(
        "volumes grow while no node has room for a member, then a node is added",
        _larger(when=triggers.receives_traffic(2)),
        events.change_nodes("a node is added", lambda nodes: nodes.add("node-2", room=1), when=triggers.settled),
        end=outcomes.healthy(3),
        first=_GROWING,
        before=_room_for_two,
        disturbed=False,
    ),
)

REFUSED = (
    _changed(
        "volumes can't grow to the new size, which is then reverted",
        _larger(_TOO_LARGE, when=_READY),
        _larger("8Gi", when=triggers.settled),
        end=outcomes.replaced(0),
        first=_GROWING,
    ),
    _changed(
        "a larger size is rejected",
        _larger(when=_READY),
        end=_rejected(BlockReason.VOLUME_REPLACEMENT_REQUIRED, count=3),
    ),
    _changed(
        "a larger size is rejected by Kubernetes",
        _larger(when=_READY),
        end=_rejected(BlockReason.REJECTED_BY_KUBERNETES, count=1),
        before=_unread,
    ),
    _changed(
        "another StorageClass is rejected",
        storage_changed(storageClassName=FAST, when=_READY),
        end=_rejected(BlockReason.VOLUME_REPLACEMENT_REQUIRED, count=3),
    ),
    _changed(
        "another StorageClass is rejected until members may be replaced",
        storage_changed(storageClassName=FAST, when=_READY),
        storage_changed(resize="Replace", when=triggers.settled),
        end=outcomes.replaced(3),
        disturbed=False,
    ),
    _changed(
        "a larger size is rejected, then reverted",
        _larger(when=_READY),
        _larger("8Gi", when=triggers.settled),
        end=outcomes.replaced(0),
    ),
)

REPLACED = (
    _changed(
        "members are replaced to get larger volumes", _larger(when=_READY), end=outcomes.replaced(3), first=_REPLACING
    ),
    _changed(
        "the only member is replaced to get a larger volume",
        _larger(when=triggers.receives_traffic(1)),
        end=outcomes.replaced(1, members=1),
        first={"replicas": 1, **_REPLACING},
    ),
    _changed(
        "members are replaced to change the StorageClass", _OTHER_CLASS, end=outcomes.replaced(3), disturbed=False
    ),
    _changed(
        "members are replaced to change the StorageClass, whenScaled Retain",
        _OTHER_CLASS,
        end=outcomes.healthy(3, kept=3),
        first={"storage": {"whenScaled": "Retain"}},
        disturbed=False,
    ),
    _changed(
        "another StorageClass is requested, then reverted while a learner is syncing",
        _OTHER_CLASS,
        storage_changed(storageClassName=storage.STANDARD, when=triggers.has_learner),
        end=outcomes.healthy(3),
    ),
    _changed(
        "another StorageClass is requested, then reverted while a member is being removed",
        _OTHER_CLASS,
        storage_changed(storageClassName=storage.STANDARD, when=triggers.removing),
        end=outcomes.healthy(3),
        disturbed=False,
    ),
    _changed(
        "members are replaced to get larger volumes, then this is reverted while a learner is syncing",
        _larger(when=_READY),
        storage_changed(size="8Gi", resize="Expand", when=triggers.has_learner),
        end=outcomes.healthy(3),
        first=_REPLACING,
        disturbed=False,
    ),
    _changed(
        "members are replaced to get larger volumes while a node is permanently off",
        _NODE_OFF,
        _larger(when=triggers.at_once),
        end=outcomes.healthy(3),
        first=_REPLACING,
        disturbed=False,
    ),
    _changed(
        "a node is lost while members are replaced to get larger volumes",
        _larger(when=_READY),
        events.on_node_of(0, "is off", Nodes.power_off, when=triggers.has_learner),
        end=outcomes.healthy(3, kept=None),
        first=_REPLACING,
        disturbed=False,
    ),
    *(
        _changed(
            f"{whose} volume is lost while members are replaced to get larger ones",
            _larger(when=_READY),
            events.delete_with_claims(number, when=triggers.has_learner),
            end=outcomes.healthy(3),
            first=_REPLACING,
            disturbed=False,
        )
        for whose, number in (("a voter's", 0), ("a learner's", 3))
    ),
    *(
        _changed(
            f"members are replaced to get larger volumes while scaling from {size} to {wanted}",
            events.change(
                "replicas and storage change",
                {"replicas": wanted, "storage": {"size": "16Gi"}},
                when=triggers.receives_traffic(size),
            ),
            end=outcomes.replaced(size, members=wanted),
            first={"replicas": size, **_REPLACING},
            disturbed=False,
        )
        for size, wanted in ((3, 5), (5, 3))
    ),
    _changed(
        "members are replaced to get larger volumes after one was full",
        events.fill_up(0, when=_READY),
        _larger(when=triggers.settled),
        end=outcomes.replaced(3, kept=1),
        first=_REPLACING,
        disturbed=False,
    ),
    _changed(
        "created with volumes that are too large to provision, then the size is reduced",
        _larger(when=triggers.settled),
        end=outcomes.replaced(3),
        first={"storage": {"size": _TOO_LARGE}},
    ),
    _changed(
        "new volumes are too large to provision, then the size is reduced",
        _larger(_TOO_LARGE, when=_READY),
        _larger(when=triggers.settled),
        end=outcomes.replaced(4),
        first=_REPLACING,
        disturbed=False,
    ),
    _changed(
        "new volumes are too large to provision, then the size is reverted",
        _larger(_TOO_LARGE, when=_READY),
        _larger("8Gi", when=triggers.settled),
        end=outcomes.replaced(1),
        first=_REPLACING,
    ),
)

ALL = (*GROWN, *REFUSED, *REPLACED)
